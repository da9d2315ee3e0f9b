//! The queues, bindings and consumers behind a connection's subscriptions.
//!
//! Nothing is written that is there already, so a session that resumes unchanged writes no metadata.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use amqp_wire::method::queue::Declare;
use amqp_wire::{Table, Value};
use broker_queue::{ChannelId, Consumer, Delivery, Events, Outcome, Receipt, Session};
use broker_vhost::topology::{self, BindingRequest};
use broker_vhost::{Metrics, consumer};
use futures::future::try_join_all;
use machine::metadata::command::Command;
use machine::metadata::image::{Binding, Destination, Queue};
use mqtt_wire::{Reason, Violation};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::end::violation;
use super::resending::Returned;
use super::{Connection, REST_AFTER};
use crate::subscriptions::{Source, Subscription};
use crate::{names, statistics};

const EXPIRES: &str = "x-expires";

/// The longest `x-expires`: ten years. A queue of a longer session has none.
const EXPIRY_S_MAX: u32 = 315_360_000;

/// The least time for which the queue of a group outlives its last member.
const GROUP_EXPIRY_S_MIN: u32 = 5;

/// The connection's queue session, with its consumers and unsettled deliveries.
pub(super) struct QueueSession {
    pub(super) session: Session,
    pub(super) events: Events,
    pub(super) channel: ChannelId,
    pub(super) consumers: Vec<Consuming>,
    /// Messages that their queues have delivered, and that are not sent yet. The prefetch bounds them.
    pub(super) pending: VecDeque<Delivery>,
    /// To be acknowledged with the next flush.
    pub(super) acknowledged: Vec<Receipt>,
    /// Deliveries that have had their PUBREC. They are acknowledged when the session is saved.
    pub(super) received: Vec<Receipt>,
    /// `pending` has redelivered messages, which another session may have taken.
    pub(super) has_returns: bool,
    /// The questions about such messages that the coordinators have not answered yet. Never an empty set.
    pub(super) inquiries: Option<JoinSet<Vec<Returned>>>,
    /// The deliveries go back to their queues only when the coordinator has the end of the connection.
    pub(super) outlasts_disconnect: bool,
    has_consumed: bool,
}

pub(super) struct Consuming {
    pub(super) consumer: Consumer,
    pub(super) queue: Arc<Queue>,
    /// The group and the filter. `None` for the session's queue.
    pub(super) shared: Option<(Box<str>, Box<str>)>,
}

impl QueueSession {
    pub(super) fn flush(&mut self, metrics: &Metrics) {
        if !self.acknowledged.is_empty() {
            consumer::settle(
                &mut self.session,
                self.acknowledged.drain(..),
                Outcome::Ack,
                metrics,
            );
        }
        self.session.flush();
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.has_consumed
    }

    pub(super) fn session_queue(&self) -> Option<&Consuming> {
        self.consumers
            .iter()
            .find(|consuming| consuming.shared.is_none())
    }
}

impl Connection {
    pub(super) fn queues(&mut self) -> &mut QueueSession {
        self.queues.get_or_insert_with(|| {
            let (mut session, events) = self.client.front.open_session();
            self.rests_at
                .get_or_insert_with(|| Instant::now() + REST_AFTER);
            Box::new(QueueSession {
                channel: session.open_channel(),
                session,
                events,
                consumers: Vec::new(),
                pending: VecDeque::new(),
                acknowledged: Vec::new(),
                received: Vec::new(),
                has_returns: false,
                inquiries: None,
                outlasts_disconnect: false,
                has_consumed: false,
            })
        })
    }

    pub(super) fn session_queue(&self) -> Option<Arc<Queue>> {
        self.client
            .vhost()
            .queues
            .get(&*names::session_queue(&self.client_id))
            .cloned()
    }

    /// The queue's bindings from the exchange of MQTT.
    pub(super) fn bindings_of(&self, queue: &Queue) -> Vec<Arc<Binding>> {
        let vhost = self.client.vhost();
        let bindings = vhost.bindings.get(&self.mqtt.config.exchange);
        let own = bindings.and_then(|of| {
            of.by_destination()
                .get(&Destination::Queue(queue.name.clone()))
        });
        own.into_iter()
            .flat_map(|list| list.iter().cloned())
            .collect()
    }

    /// Sets up the queues and bindings of these subscriptions, on every broker. A session's queue that exists is consumed in any case.
    pub(super) async fn provide(
        &mut self,
        subscriptions: &[Subscription],
    ) -> Result<(), Violation> {
        if subscriptions.iter().any(Subscription::wants_statistics) {
            self.reports_at
                .get_or_insert_with(|| Instant::now() + statistics::INTERVAL);
        }
        let filters = |source| {
            let of_source = subscriptions
                .iter()
                .filter(|subscription| self.subscriptions.source(subscription) == source);
            of_source
                .map(|subscription| &*subscription.filter)
                .collect::<Vec<_>>()
        };
        let (fanned, queued) = (filters(Source::FanOut), filters(Source::SessionQueue));
        if !fanned.is_empty() {
            self.join_fan_out(&fanned)
                .await
                .map_err(|text| Violation::new(Reason::IMPLEMENTATION_SPECIFIC_ERROR, text))?;
        }
        let is_stored = self.subscriptions.is_stored;
        if !queued.is_empty() || (is_stored && self.session_queue().is_some()) {
            let name = names::session_queue(&self.client_id);
            let queue = self
                .find_or_declare(&name, is_stored.then_some(self.expiry_s))
                .await?;
            if is_stored && self.expiry_s > 0 {
                self.set_expiry(&queue, self.expiry_s).await?;
            }
            self.bind(&queue, &queued).await?;
            self.consume(&queue, None).await?;
        }
        for subscription in subscriptions {
            let (Some(group), filter) = (&subscription.group, &subscription.filter) else {
                continue;
            };
            let expiry_s = self.expiry_s.max(GROUP_EXPIRY_S_MIN);
            let queue = self
                .find_or_declare(&names::group_queue(group, filter), Some(expiry_s))
                .await?;
            if self.extends_group(&queue) {
                self.set_expiry(&queue, expiry_s).await?;
            }
            self.bind(&queue, &[filter]).await?;
            self.consume(&queue, Some((group.clone(), filter.clone())))
                .await?;
        }
        if !subscriptions.is_empty() {
            self.client.front.metadata.await_others().await;
        }
        Ok(())
    }

    /// Whether this connection gives the lasting queue of its session another expiry.
    pub(super) fn changes_expiry(&self, queue: &Queue) -> bool {
        queue.exclusive.is_none()
            && self.expiry_s > 0
            && expiry_ms(queue) != expires_ms(self.expiry_s)
    }

    /// Whether this connection gives the queue of a group a longer expiry.
    pub(super) fn extends_group(&self, queue: &Queue) -> bool {
        let wanted = expires_ms(self.expiry_s.max(GROUP_EXPIRY_S_MIN));
        expiry_ms(queue).is_some_and(|present| wanted.is_none_or(|wanted| wanted > present))
    }

    /// Gives up what only these former subscriptions have needed.
    pub(super) async fn withdraw(&mut self, former: &[Subscription]) -> Result<(), Violation> {
        let present = &self.subscriptions;
        let fanned: HashSet<&str> = present.of(Source::FanOut).map(|of| &*of.filter).collect();
        self.member
            .take_if(|member| !member.retain(|filter| fanned.contains(filter)));
        if let Some(queues) = &mut self.queues {
            let is_left = |of: &mut Consuming| {
                of.shared
                    .as_ref()
                    .is_some_and(|(group, filter)| present.get(Some(group), filter).is_none())
            };
            for consuming in queues.consumers.extract_if(.., is_left) {
                queues.session.cancel(consuming.consumer);
                self.client.front.metrics.consumers.dec();
            }
        }
        let (Some(queue), client) = (self.session_queue(), &self.client) else {
            return Ok(());
        };
        let queued = former
            .iter()
            .filter(|of| present.source(of) == Source::SessionQueue);
        let mut keys: HashMap<String, bool> = queued
            .map(|of| (names::binding_key(&of.filter), of.is_suspended))
            .collect();
        for kept in present.of(Source::SessionQueue) {
            keys.remove(&names::binding_key(&kept.filter));
        }
        let (bindings, mut unbinds) = (self.bindings_of(&queue), Vec::new());
        for binding in &bindings {
            if let Some(is_suspended) = keys.get(&*binding.routing_key) {
                unbinds.push(self.unbind(BindingRequest::from(&**binding), *is_suspended));
            }
        }
        if !try_join_all(unbinds).await?.is_empty() {
            client.front.metadata.await_others().await;
        }
        Ok(())
    }

    /// The broker removes the binding of a suspended subscription itself, because the user has no right to its key.
    async fn unbind(&self, request: BindingRequest, is_suspended: bool) -> Result<(), Violation> {
        if !is_suspended {
            return topology::unbind(&self.client, request)
                .await
                .map_err(violation);
        }
        let command = Command::Unbind {
            vhost: self.client.vhost.to_string(),
            source: request.source,
            destination: request.destination,
            routing_key: request.routing_key,
            arguments: request.arguments,
        };
        let submitted = self.client.front.metadata.submit_for_client(command).await;
        submitted
            .map(drop)
            .map_err(|error| violation(topology::Error::from(error)))
    }

    /// Has the queue deleted when it has had no consumer for so long.
    pub(super) async fn set_expiry(&self, queue: &Queue, expiry_s: u32) -> Result<(), Violation> {
        let wanted = expires_ms(expiry_s);
        if expiry_ms(queue) == wanted {
            return Ok(());
        }
        let value = wanted.map_or(machine::value::Value::Void, machine::value::Value::Int);
        topology::queue::override_argument(&self.client, queue, EXPIRES, value)
            .await
            .map_err(violation)
    }

    async fn join_fan_out(&mut self, filters: &[&str]) -> Result<(), String> {
        let member = match &mut self.member {
            Some(member) => member,
            none => none.insert(
                self.mqtt
                    .fanouts
                    .join(&self.mqtt, &self.client.vhost)
                    .await?,
            ),
        };
        member.subscribe(filters).await
    }

    /// A quorum queue with that expiry, or an exclusive queue without one.
    async fn find_or_declare(
        &mut self,
        name: &str,
        expiry_s: Option<u32>,
    ) -> Result<Arc<Queue>, Violation> {
        if let Ok(queue) = self.client.queue(name) {
            return Ok(queue);
        }
        let mut arguments = Table::default();
        if let Some(expiry_s) = expiry_s {
            arguments.set("x-queue-type", Value::LongStr("quorum".into()));
            // A device on a bad network may reconnect many times before it acknowledges a message.
            arguments.set("x-delivery-limit", Value::I64(-1));
            // A session that has resumed with an expiry of 0 deletes its queue itself, unless its broker dies.
            if let Some(ms) = expires_ms(expiry_s.max(1)) {
                arguments.set(EXPIRES, Value::I64(ms));
            }
        }
        if expiry_s.is_some() && *name == names::session_queue(&self.client_id) {
            // The consumer of a dead broker must give its messages back before the next one gets later ones.
            arguments.set("x-single-active-consumer", Value::Bool(true));
        }
        let declare = Declare {
            queue: name.into(),
            durable: expiry_s.is_some(),
            exclusive: expiry_s.is_none(),
            no_wait: true,
            arguments,
            ..Declare::default()
        };
        let hosts = self.queues().session.caller();
        let declared = Box::pin(topology::queue::declare(&self.client, &hosts, &declare)).await;
        // Another member of a group may have been first, with another expiry.
        self.client
            .queue(name)
            .map_err(|missing| violation(declared.err().unwrap_or(missing)))
    }

    async fn bind(&self, queue: &Queue, filters: &[&str]) -> Result<(), Violation> {
        let bindings = self.bindings_of(queue);
        let bound: HashSet<&str> = bindings
            .iter()
            .map(|binding| &*binding.routing_key)
            .collect();
        let keys = filters.iter().map(|filter| names::binding_key(filter));
        let missing = keys.filter(|key| !bound.contains(key.as_str()));
        let request = |routing_key| BindingRequest {
            source: self.mqtt.config.exchange.to_string(),
            destination: Destination::Queue(queue.name.clone()),
            routing_key,
            arguments: machine::value::Table::new(),
        };
        let binds: Vec<_> = missing
            .map(|key| topology::bind(&self.client, request(key)))
            .collect();
        try_join_all(binds).await.map(drop).map_err(violation)
    }

    async fn consume(
        &mut self,
        queue: &Queue,
        shared: Option<(Box<str>, Box<str>)>,
    ) -> Result<(), Violation> {
        let prefetch = self.outbound.window();
        self.queues();
        let Some(queues) = self
            .queues
            .as_mut()
            .filter(|queues| queues.consumers.iter().all(|of| of.shared != shared))
        else {
            return Ok(());
        };
        let wanted = consumer::Wanted {
            no_ack: false,
            exclusive: false,
            prefetch,
            arguments: &Table::default(),
        };
        let (queue, attaching) = consumer::attach(
            &self.client,
            &mut queues.session,
            queues.channel,
            &queue.name,
            &wanted,
        )
        .map_err(violation)?;
        queues.has_consumed = true;
        attaching
            .attached
            .await
            .map_err(|error| violation(consumer::refused(&queue, &error)))?;
        queues.consumers.reserve_exact(1);
        queues.consumers.push(Consuming {
            consumer: attaching.consumer,
            queue,
            shared,
        });
        self.client.front.metrics.consumers.inc();
        Ok(())
    }
}

fn expires_ms(expiry_s: u32) -> Option<i64> {
    (expiry_s <= EXPIRY_S_MAX).then(|| i64::from(expiry_s) * 1_000)
}

fn expiry_ms(queue: &Queue) -> Option<i64> {
    match queue.own_arguments().get(EXPIRES)? {
        machine::value::Value::Int(ms) => Some(*ms),
        _ => None,
    }
}
