//! Finds or makes the node at the broker's end of a link.

use std::sync::Arc;

use amqp_wire::ShortStr;
use amqp_wire::method::queue::Declare;
use amqp10_wire::Condition;
use amqp10_wire::Value;
use amqp10_wire::address::{Address, Legacy, MANAGEMENT};
use amqp10_wire::performative::{Attach, STATES, SettleMode, Source, Terminus};
use broker_queue::Caller;
use broker_vhost::access::{Resource, Subscribed};
use broker_vhost::direct_reply::Token;
use broker_vhost::publish;
use broker_vhost::topology::{self, BindingRequest, Client};
use machine::access::Action;
use machine::metadata::image::{Destination, Queue};
use uuid::Uuid;

use crate::fault::Fault;
use crate::link::Target;

pub(crate) const TEMPORARY_QUEUE: &str = "temporary-queue";
pub(crate) const VOLATILE_QUEUE: &str = "rabbitmq:volatile-queue";
/// Bytes of a container id and a link name that still become a part of a queue's name.
const NAMES_BYTES_MAX: usize = 150;

pub(crate) enum Node {
    Target(Target),
    /// The queue of a source, and its binding if the source is an exchange.
    Source(String, Option<Box<Subscribed>>),
    Temporary(Arc<Queue>),
    DirectReplies,
    Management,
}

pub(crate) struct Resolver {
    pub client: Arc<Client>,
    pub hosts: Caller,
    pub container_id: String,
    pub takes_address_v1: bool,
}

impl Resolver {
    pub(crate) async fn resolve(&self, attach: &Attach<'_>) -> Result<Node, Fault> {
        check_features(attach)?;
        let terminus = match attach.is_receiver {
            true => attach.source.map(|source| source.terminus),
            false => attach.target.map(|target| target.terminus),
        };
        let terminus =
            terminus.ok_or_else(|| refused("a receiver needs a source, and a sender a target"))?;
        match terminus.address {
            _ if terminus.dynamic => self.dynamic(attach, &terminus).await,
            Some(MANAGEMENT) if attach.properties.get("paired") == Some(Value::Bool(true)) => {
                Ok(Node::Management)
            }
            Some(MANAGEMENT) => Err(Fault::link(
                Condition::InvalidField,
                "Link property 'paired' is not set to boolean value 'true'",
            )),
            Some(address) if attach.is_receiver => self.source(address, &terminus).await,
            Some(address) => self.target(address, &terminus).await.map(Node::Target),
            None if attach.is_receiver => Err(refused("a source needs the address /queues/QUEUE")),
            None => Ok(Node::Target(Target::Anonymous)),
        }
    }

    async fn dynamic(&self, attach: &Attach<'_>, terminus: &Terminus<'_>) -> Result<Node, Fault> {
        let is_volatile = attach.is_receiver
            && attach.sender_settles == SettleMode::Settled
            && (terminus.durable, terminus.timeout_s) == (0, 0)
            && terminus.expiry_policy == Some("link-detach");
        match terminus.address {
            None if is_volatile && terminus.has_capability(VOLATILE_QUEUE) => {
                Ok(Node::DirectReplies)
            }
            None if terminus.has_capability(TEMPORARY_QUEUE) => {
                if !attach.is_receiver {
                    self.check_exchange("")?;
                }
                let (names, random) = (
                    format!("{}-{}", self.container_id, attach.name),
                    Uuid::new_v4().simple(),
                );
                let name = match names.len() <= NAMES_BYTES_MAX && !names.contains(char::is_control)
                {
                    true => format!("amq.dyn-{names}-{random}"),
                    false => format!("amq.dyn.gen-{random}"),
                };
                Ok(Node::Temporary(
                    topology::queue::declare_temporary(&self.client, &name).await?,
                ))
            }
            _ => Err(Fault::link(
                Condition::NotImplemented,
                format!(
                    "a dynamic terminus has no address, and the capability {TEMPORARY_QUEUE} or {VOLATILE_QUEUE}; the latter needs a settled receiver that expires on link-detach"
                ),
            )),
        }
    }

    async fn source(&self, address: &str, terminus: &Terminus<'_>) -> Result<Node, Fault> {
        if Address::is_version_2(address) {
            return match Address::parse(address) {
                Some(Address::Queue(name)) => Ok(Node::Source(name.into_owned(), None)),
                _ => Err(bad_address(address)),
            };
        }
        match self.legacy(address)? {
            Legacy::Queue(name) => Ok(Node::Source(name, None)),
            Legacy::NewQueue(name) => Ok(Node::Source(self.declare(&name, terminus).await?, None)),
            Legacy::Exchange {
                name,
                key: Some(key),
            } if key.len() <= ShortStr::LEN_MAX => {
                self.client.may(Action::Read, Resource::Exchange(&name))?;
                self.find_exchange(&name)?;
                let queue = self.declare("", terminus).await?;
                let binding = BindingRequest {
                    source: name.clone(),
                    destination: Destination::Queue(queue.as_str().into()),
                    routing_key: key.clone(),
                    arguments: machine::value::Table::new(),
                };
                topology::bind(&self.client, binding).await?;
                self.client.front.metadata.await_others().await;
                let exchange = name;
                Ok(Node::Source(
                    queue,
                    Some(Box::new(Subscribed { exchange, key })),
                ))
            }
            Legacy::Exchange { .. } => Err(bad_address(address)),
        }
    }

    async fn target(&self, address: &str, terminus: &Terminus<'_>) -> Result<Target, Fault> {
        let target = match Address::parse(address) {
            Some(Address::Queue(name)) => Target::Queue(name.into_owned()),
            Some(Address::Exchange { name, key }) => Target::Exchange {
                name: name.into_owned(),
                key: Some(key.into_owned()),
            },
            None if Address::is_version_2(address) => return Err(bad_address(address)),
            None => match self.legacy(address)? {
                Legacy::Queue(name) => Target::Queue(name),
                Legacy::NewQueue(name) => Target::Queue(self.declare(&name, terminus).await?),
                Legacy::Exchange { name, key } => Target::Exchange { name, key },
            },
        };
        self.check_exchange(target.exchange().unwrap_or_default())?;
        if let Target::Queue(name) = &target {
            self.find_queue(name).await?;
        }
        Ok(target)
    }

    fn legacy(&self, address: &str) -> Result<Legacy, Fault> {
        if !self.takes_address_v1 {
            return Err(refused(format!(
                "amqp_address_v1_not_permitted: '{address}'; use /queues/QUEUE or /exchanges/EXCHANGE/KEY, or set millrace.amqp.address.v1=true"
            )));
        }
        Legacy::parse(address).ok_or_else(|| bad_address(address))
    }

    /// A queue of that name is used as it is. An empty name makes a new one.
    async fn declare(&self, name: &str, terminus: &Terminus<'_>) -> Result<String, Fault> {
        if name.len() > ShortStr::LEN_MAX || name.contains(['\r', '\n']) {
            return Err(bad_address(name));
        }
        if self.client.vhost().queues.contains_key(name) {
            self.client.may(Action::Configure, Resource::Queue(name))?;
            return Ok(name.to_owned());
        }
        let declare = Declare {
            queue: name.into(),
            durable: terminus.durable > 0,
            ..Declare::default()
        };
        let declared = topology::queue::declare(&self.client, &self.hosts, &declare).await?;
        Ok(declared.name.to_string())
    }

    async fn find_queue(&self, name: &str) -> Result<(), Fault> {
        let (client, vhost) = (&self.client, self.client.vhost.clone());
        let exists = match Token::parse(name) {
            Some(token) => client.front.replies.exists(&vhost, token).await,
            None => client.vhost().queues.contains_key(name),
        };
        let name = name.to_owned();
        exists
            .then_some(())
            .ok_or_else(|| topology::Error::NoQueue { name, vhost }.into())
    }

    /// Returns whether the exchange is internal.
    fn find_exchange(&self, name: &str) -> Result<bool, Fault> {
        let found = self
            .client
            .vhost()
            .exchanges
            .get(name)
            .map(|found| found.internal);
        let (name, vhost) = (name.to_owned(), self.client.vhost.clone());
        let found = found.or_else(|| name.is_empty().then_some(false));
        found.ok_or_else(|| topology::Error::NoExchange { name, vhost }.into())
    }

    fn check_exchange(&self, name: &str) -> Result<(), Fault> {
        self.client.may(Action::Write, Resource::Exchange(name))?;
        if self.find_exchange(name)? {
            let (name, vhost) = (name.to_owned(), self.client.vhost.clone());
            return Err(publish::Error::InternalExchange { name, vhost }.into());
        }
        Ok(())
    }
}

fn check_features(attach: &Attach<'_>) -> Result<(), Fault> {
    let is_known = |outcome: &str| STATES[1..].iter().any(|(_, name)| *name == outcome);
    let knows_outcomes = |source: Source<'_>| source.outcomes.symbols().all(is_known);
    let lacking = if attach.target.is_some_and(|target| target.is_coordinator) {
        "Transactions not supported"
    } else if attach.resumes {
        "Link recovery not supported"
    } else if attach.receiver_settles_second && attach.sender_settles != SettleMode::Settled {
        "rcv-settle-mode second not supported"
    } else if !attach.source.is_none_or(knows_outcomes) {
        "Outcomes other than accepted, rejected, released and modified not supported"
    } else {
        return Ok(());
    };
    Err(Fault::link(Condition::NotImplemented, lacking))
}

fn refused(why: impl std::fmt::Display) -> Fault {
    Fault::link(Condition::InvalidField, format!("Attach refused: {why}"))
}

fn bad_address(address: &str) -> Fault {
    refused(format!(
        "bad_address: '{address}'; a source is /queues/QUEUE, and a target may also be /exchanges/EXCHANGE/KEY, with percent-encoded names"
    ))
}
