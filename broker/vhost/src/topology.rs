//! Exchanges, queues and bindings: looks in the image, lets the metadata group change it.
//!
//! Rules that RabbitMQ checks before it changes anything are checked here, on the image of this
//! broker; what may race is decided again where the command is applied.

mod audit;
pub mod exchange;
pub mod queue;
mod stranded;
mod stream;

use std::sync::Arc;

use amqp_wire::ShortStr;
use broker_auth::{Login, Origin};
use broker_metadata as metadata;
use broker_queue::{Owner, arguments};
use machine::access::Action;
use machine::access::acl::Operation;
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::image::{Binding, Destination, Exchange, Queue, Vhost};
use model::BrokerId;

use super::Front;
use super::access::{Access, Denied, Resource};
use super::outage::Outage;

/// Who asks: one connection, logged in and in a virtual host.
pub struct Client {
    pub front: Arc<Front>,
    pub vhost: Arc<str>,
    pub user: String,
    pub access: Access,
    /// Owner of the connection's exclusive queues.
    pub owner: Owner,
}

/// Why a topology method changed nothing. Texts are RabbitMQ's.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no queue '{name}' in vhost '{vhost}'")]
    NoQueue { name: String, vhost: Arc<str> },
    #[error("no exchange '{name}' in vhost '{vhost}'")]
    NoExchange { name: String, vhost: Arc<str> },
    #[error("no previously declared queue")]
    NoQueueDeclared,
    #[error("{what} name '{name}' contains reserved prefix 'amq.*'")]
    Reserved { what: &'static str, name: String },
    #[error("operation not permitted on the default exchange")]
    DefaultExchange,
    #[error("deletion of system exchange '{name}' in vhost '{vhost}' not allowed")]
    SystemExchange { name: String, vhost: Arc<str> },
    #[error(
        "cannot obtain exclusive access to locked queue '{name}' in vhost '{vhost}'. It could be originally declared on another connection or the exclusive property value does not match that of the original declaration."
    )]
    Locked { name: String, vhost: Arc<str> },
    #[error("{0}")]
    InvalidArgument(String),
    #[error("invalid property '{property}' for queue '{name}' in vhost '{vhost}'")]
    InvalidProperty {
        property: &'static str,
        name: String,
        vhost: Arc<str>,
    },
    #[error("unknown exchange type '{kind}'")]
    UnknownKind { kind: String },
    /// Of that type.
    #[error("Cannot declare a server-named queue for type {0}")]
    ServerNamed(&'static str),
    #[error("exchange '{name}' in vhost '{vhost}' in use")]
    ExchangeInUse { name: String, vhost: Arc<str> },
    #[error("queue '{name}' in vhost '{vhost}' in use")]
    QueueInUse { name: String, vhost: Arc<str> },
    #[error("queue '{name}' in vhost '{vhost}' not empty")]
    QueueNotEmpty { name: String, vhost: Arc<str> },
    /// Other properties than what is there has, mostly.
    #[error("{0}")]
    Refused(#[from] Refusal),
    #[error(transparent)]
    Denied(#[from] Denied),
    #[error(transparent)]
    Outage(#[from] Outage),
    /// Told as the [`Outage`] of the method that asked.
    #[error(transparent)]
    Metadata(#[from] metadata::Unavailable),
}

impl From<arguments::Invalid> for Error {
    fn from(invalid: arguments::Invalid) -> Self {
        Self::InvalidArgument(invalid.to_string())
    }
}

// === impl Client ===

impl Client {
    /// `vhost` is the answer of [`Front::admit`].
    pub fn new(front: Arc<Front>, origin: Origin, login: Login, vhost: Arc<str>) -> Self {
        Self {
            owner: front.queues.owner(),
            vhost,
            user: login.name.clone(),
            access: Access::new(&front, origin, login),
            front,
        }
    }

    /// The virtual host as it is now; empty if it was deleted under the connection.
    pub fn vhost(&self) -> Arc<Vhost> {
        let image = self.front.metadata.image();
        image.vhosts.get(&self.vhost).cloned().unwrap_or_default()
    }

    /// Is there such a broker in the cluster?
    pub fn knows(&self, broker: BrokerId) -> bool {
        let metadata = &self.front.metadata;
        broker == metadata.this_broker() || metadata.image().brokers.contains_key(&broker)
    }

    async fn submit(&self, command: Command) -> Result<Reply, Error> {
        self.may_attach_check(&command)?;
        let described = audit::described(&command).filter(|_| self.front.security.is_audited());
        let audited = described.map(|(method, name)| self.begin_change(method, &name));
        let reply = self.front.metadata.submit_for_client(command).await;
        if let Some(audited) = audited {
            let outcome = match &reply {
                Ok(Reply::Refused(_)) => "refused",
                Ok(_) => "ok",
                Err(_) => "unknown",
            };
            audited.finish(outcome);
        }
        match reply? {
            Reply::Refused(refusal) => Err(Error::Refused(refusal)),
            reply => Ok(reply),
        }
    }

    /// Precedes a removal, which succeeds if its object is absent. An old image may lack an object that exists.
    async fn confirm_absence(&self, is_present: bool) -> Result<(), Error> {
        if !is_present {
            Box::pin(self.front.metadata.prepare_change()).await?;
            Box::pin(self.front.metadata.confirm_image()).await?;
        }
        Ok(())
    }

    /// The queue named `name`, if this connection may use it.
    pub fn queue(&self, name: &str) -> Result<Arc<Queue>, Error> {
        let vhost = self.vhost();
        let Some(queue) = vhost.queues.get(name) else {
            return Err(self.no_queue(name));
        };
        self.unlocked(queue)?;
        Ok(queue.clone())
    }

    /// Refuses an exclusive queue of another connection, and a queue that a restore is filling.
    fn unlocked(&self, queue: &Queue) -> Result<(), Error> {
        if self.front.metadata.image().restore.is_filling(queue.id) {
            return Err(Error::Refused(Refusal::Locked(format!(
                "queue '{}' in vhost '{}' is being restored; wait until `millrace restore status` shows it as done",
                queue.name, self.vhost
            ))));
        }
        match queue.exclusive {
            Some(owner) if owner != self.owner.id() => Err(self.locked(&queue.name)),
            _ => Ok(()),
        }
    }

    fn locked(&self, name: &str) -> Error {
        Error::Locked {
            name: name.to_owned(),
            vhost: self.vhost.clone(),
        }
    }

    fn exchange(&self, name: &str) -> Result<Arc<Exchange>, Error> {
        let found = self.vhost().exchanges.get(name).cloned();
        found.ok_or_else(|| self.no_exchange(name))
    }

    fn no_queue(&self, name: &str) -> Error {
        Error::NoQueue {
            name: name.to_owned(),
            vhost: self.vhost.clone(),
        }
    }

    fn no_exchange(&self, name: &str) -> Error {
        Error::NoExchange {
            name: name.to_owned(),
            vhost: self.vhost.clone(),
        }
    }
}

/// A binding that a method asks for or wants gone.
pub struct BindingRequest {
    pub source: String,
    pub destination: Destination,
    pub routing_key: String,
    pub arguments: machine::value::Table,
}

impl BindingRequest {
    fn is_met(&self, vhost: &Vhost) -> bool {
        let binding = Binding {
            source: self.source.as_str().into(),
            destination: self.destination.clone(),
            routing_key: self.routing_key.as_str().into(),
            arguments: self.arguments.clone(),
        };
        let bindings = vhost.bindings.get(&binding.source);
        bindings.is_some_and(|bindings| bindings.contains(&binding))
    }
}

/// Makes a binding; one that is there already is fine.
pub async fn bind(client: &Client, request: BindingRequest) -> Result<(), Error> {
    let source = check_ends(client, &request)?;
    if let Destination::Queue(name) = &request.destination {
        client.may_reach_topic(Operation::Write, &*client.queue(name)?)?;
    }
    arguments::check_binding(&source, &request.arguments)?;
    client.access.note_binding(&request, true);
    if request.is_met(&client.vhost()) {
        return Ok(());
    }
    let destination = request.destination.clone();
    let bound = client
        .submit(Command::Bind {
            vhost: client.vhost.to_string(),
            source: request.source,
            destination: request.destination,
            routing_key: request.routing_key,
            arguments: request.arguments,
        })
        .await?;
    if bound == (Reply::Declared { created: true }) {
        let queues = &client.front.queues;
        queues
            .replay_history(&client.vhost, &source.name, &destination)
            .await;
    }
    Ok(())
}

/// Removes a binding; one that is not there, or whose ends are not there, is fine, whoever owns the queue.
pub async fn unbind(client: &Client, request: BindingRequest) -> Result<(), Error> {
    client.access.note_binding(&request, false);
    let is_present = request.is_met(&client.vhost());
    client.confirm_absence(is_present).await?;
    match check_ends(client, &request) {
        Ok(_) => {}
        Err(Error::NoQueue { .. } | Error::NoExchange { .. }) => return Ok(()),
        Err(Error::Locked { .. }) if !request.is_met(&client.vhost()) => return Ok(()),
        Err(error) => return Err(error),
    }
    let BindingRequest {
        source,
        destination,
        routing_key,
        arguments,
    } = request;
    let command = Command::Unbind {
        vhost: client.vhost.to_string(),
        source,
        destination,
        routing_key,
        arguments,
    };
    match client.submit(command).await {
        Ok(_) | Err(Error::Refused(Refusal::NotFound(_))) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Both ends are there, and this connection's to bind; the answer is the source.
fn check_ends(client: &Client, request: &BindingRequest) -> Result<Arc<Exchange>, Error> {
    if request.source.is_empty() {
        return Err(Error::DefaultExchange);
    }
    client.may(
        Action::Write,
        match &request.destination {
            Destination::Queue(name) => Resource::Queue(name),
            Destination::Exchange(name) => Resource::Exchange(name),
        },
    )?;
    client.may(Action::Read, Resource::Exchange(&request.source))?;
    let vhost = client.vhost();
    if let Some(source) = vhost.exchanges.get(request.source.as_str()) {
        client.may_by_topic(&vhost, Action::Read, source, &request.routing_key)?;
    }
    match &request.destination {
        Destination::Queue(name) => {
            client.queue(name)?;
        }
        Destination::Exchange(name) if name.is_empty() => return Err(Error::DefaultExchange),
        Destination::Exchange(name) => {
            client.exchange(name)?;
        }
    }
    client.exchange(&request.source)
}

/// A name as RabbitMQ takes it: without carriage returns and line feeds.
pub fn name(text: &ShortStr) -> String {
    text.replace(['\r', '\n'], "")
}
