//! An MQTT client. It keeps its unfinished exchanges from one connection to the next, also on another broker.

mod connection;
mod packet;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use mqtt_wire::{Ack, AckKind, Packet, Publish, Qos, Version};
use serde_json::{Value, json};
use simulated_os::random;

pub(crate) use self::connection::Closed;
use self::connection::Connection;
use self::packet::{Incoming, USER};
pub(crate) use self::packet::{Login, PASSWORD, Will};
use crate::check;
use crate::client::admin;
use crate::cluster::{Broker, Cluster};

const SUBSCRIBE_ID: u16 = u16::MAX;

pub(crate) struct Device {
    pub(crate) login: Login,
    connection: Option<Connection>,
    outgoing: VecDeque<Outgoing>,
    /// The ids of deliveries with QoS 2 that the broker has not released.
    received: BTreeSet<u16>,
    last_id: u16,
}

struct Outgoing {
    publish: Publish,
    /// The PUBREC has come.
    is_received: bool,
}

pub(crate) enum Event {
    Message(Publish),
    /// The PUBACK or the PUBREC has come.
    Acknowledged(Publish),
    Refused(Publish),
    Subscribed,
}

pub(crate) async fn create_user(cluster: &Cluster) {
    let user = json!({"password": PASSWORD, "grants": {"permissions": all_permissions()}});
    admin::insist(cluster, "PUT", &format!("/v1/users/{USER}"), &user).await;
}

pub(crate) fn all_permissions() -> Value {
    json!({"/": {"configure": ".*", "write": ".*", "read": ".*"}})
}

impl Login {
    pub(crate) fn draw(id: &str, is_persistent: bool) -> Self {
        Self {
            id: id.to_owned(),
            user: USER.to_owned(),
            version: *random::pick(&[Version::V311, Version::V5]),
            is_persistent,
            keep_alive_s: *random::pick(&[2, 10]),
            will: None,
        }
    }
}

impl Device {
    pub(crate) fn new(login: Login) -> Self {
        Self {
            login,
            connection: None,
            outgoing: VecDeque::new(),
            received: BTreeSet::new(),
            last_id: 0,
        }
    }

    /// Returns whether the broker had the session. It repeats the unfinished publishes of a persistent one.
    pub(crate) async fn connect(&mut self, broker: &Broker) -> Result<bool, Closed> {
        // The former connection may stay open until the new one has taken the session over.
        let _former = self.connection.take().filter(|_| random::one_in(2));
        let (mut connection, is_present) = Connection::open(broker, &self.login).await?;
        if !self.login.is_persistent {
            self.outgoing.clear();
            self.received.clear();
        }
        for outgoing in &mut self.outgoing {
            outgoing.publish.dup = true;
            match outgoing.is_received {
                true => {
                    connection
                        .ack(AckKind::PubRel, outgoing.publish.packet_id)
                        .await
                }
                false => connection.publish(&outgoing.publish).await,
            }
        }
        self.connection = Some(connection);
        Ok(is_present)
    }

    /// With a DISCONNECT. To vanish, drop the device.
    pub(crate) async fn disconnect(&mut self) {
        if let Some(mut connection) = self.connection.take() {
            connection.send(packet::DISCONNECT).await;
        }
    }

    pub(crate) fn unfinished(&self) -> usize {
        self.outgoing.len()
    }

    pub(crate) async fn publish(&mut self, mut publish: Publish) {
        if publish.qos != Qos::AtMostOnce {
            publish.packet_id = self.next_id();
            self.outgoing.push_back(Outgoing {
                publish: publish.clone(),
                is_received: false,
            });
        }
        if let Some(connection) = &mut self.connection {
            connection.publish(&publish).await;
        }
    }

    pub(crate) async fn begin_subscription(
        &mut self,
        filter: &str,
        qos: Qos,
    ) -> Result<(), Closed> {
        let request = packet::subscribe(self.login.version, SUBSCRIBE_ID, filter, qos);
        self.connection.as_mut().ok_or(Closed)?.send(&request).await;
        Ok(())
    }

    /// Waits for the SUBACK, and returns the messages that came before it.
    pub(crate) async fn subscribe(
        &mut self,
        filter: &str,
        qos: Qos,
    ) -> Result<Vec<Publish>, Closed> {
        self.begin_subscription(filter, qos).await?;
        let mut messages = Vec::new();
        loop {
            match self.next(Duration::MAX).await? {
                Some(Event::Subscribed) => return Ok(messages),
                Some(Event::Message(message)) => messages.push(message),
                _ => {}
            }
        }
    }

    /// Answers the broker until there is an event. `None` at the deadline.
    pub(crate) async fn next(&mut self, deadline: Duration) -> Result<Option<Event>, Closed> {
        loop {
            let connection = self.connection.as_mut().ok_or(Closed)?;
            let event = match connection.next(deadline).await? {
                None => return Ok(None),
                Some(Incoming::SubAck { is_granted: true }) => Some(Event::Subscribed),
                Some(Incoming::Both(Packet::Publish(message))) => self.receive(message).await,
                Some(Incoming::Both(Packet::PubRel(ack))) => {
                    self.received.remove(&ack.packet_id);
                    self.ack(AckKind::PubComp, ack.packet_id).await;
                    None
                }
                Some(Incoming::Both(Packet::PubAck(ack))) => self.finish(ack).map(outcome(ack)),
                Some(Incoming::Both(Packet::PubRec(ack))) => self.release(ack).await,
                Some(Incoming::Both(Packet::PubComp(ack))) => self.finish(ack).and(None),
                Some(_) => return Err(Closed),
            };
            if event.is_some() {
                return Ok(event);
            }
        }
    }

    async fn receive(&mut self, message: Publish) -> Option<Event> {
        let id = message.packet_id;
        let is_new = message.qos != Qos::ExactlyOnce || self.received.insert(id);
        match message.qos {
            Qos::AtMostOnce => {}
            Qos::AtLeastOnce => self.ack(AckKind::PubAck, id).await,
            Qos::ExactlyOnce => self.ack(AckKind::PubRec, id).await,
        }
        is_new.then_some(Event::Message(message))
    }

    async fn release(&mut self, ack: Ack) -> Option<Event> {
        if ack.reason.is_error() {
            return self.finish(ack).map(Event::Refused);
        }
        let at = self.position(ack)?;
        self.outgoing[at].is_received = true;
        self.ack(AckKind::PubRel, ack.packet_id).await;
        Some(Event::Acknowledged(self.outgoing[at].publish.clone()))
    }

    fn finish(&mut self, ack: Ack) -> Option<Publish> {
        Some(self.outgoing.remove(self.position(ack)?)?.publish)
    }

    fn position(&self, ack: Ack) -> Option<usize> {
        let mut ids = self
            .outgoing
            .iter()
            .map(|exchange| exchange.publish.packet_id);
        ids.position(|id| id == ack.packet_id).or_else(|| {
            let id = &self.login.id;
            check::fail(
                "an answer is well formed",
                format_args!("{id} gets {ack:?}"),
            );
            None
        })
    }

    /// The ids come round soon, so that the broker must have forgotten a finished one.
    fn next_id(&mut self) -> u16 {
        loop {
            self.last_id = self.last_id % 8 + 1;
            if self
                .outgoing
                .iter()
                .all(|exchange| exchange.publish.packet_id != self.last_id)
            {
                return self.last_id;
            }
        }
    }

    async fn ack(&mut self, kind: AckKind, id: u16) {
        if let Some(connection) = &mut self.connection {
            connection.ack(kind, id).await;
        }
    }
}

fn outcome(ack: Ack) -> fn(Publish) -> Event {
    match ack.reason.is_error() {
        true => Event::Refused,
        false => Event::Acknowledged,
    }
}
