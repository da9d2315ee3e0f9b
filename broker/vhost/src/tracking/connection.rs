//! An open connection as others see it.

use std::net::SocketAddr;

use broker_auth::Proof;
use machine::value::{Table, Value};
use model::BrokerId;
use serde::{Deserialize, Serialize};

use crate::topology::Client;

/// The client property with which a client names its connection.
pub(super) const GIVEN_NAME: &str = "connection_name";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Connection {
    pub broker: BrokerId,
    /// Among all connections of this life of its broker.
    pub number: u64,
    /// `peer -> local`, as RabbitMQ names them.
    pub name: String,
    pub peer: SocketAddr,
    pub local: SocketAddr,
    pub vhost: String,
    pub user: String,
    pub mechanism: String,
    /// As RabbitMQ shows it, such as `MQTT 5-0`. `None` is AMQP 0-9-1.
    #[serde(default)]
    pub protocol: Option<String>,
    #[serde(default)]
    pub has_tls: bool,
    pub client_properties: Table,
    pub channel_max: u16,
    pub frame_max: u64,
    pub heartbeat_s: u16,
    pub connected_at_ms: i64,
    /// `None` when the connection did not say so in time.
    pub activity: Option<Activity>,
}

/// What a connection is at.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Activity {
    /// It publishes, and some broker is short of memory or disk.
    pub blocked: bool,
    pub received_bytes: u64,
    pub sent_bytes: u64,
    pub channels: Vec<Channel>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Channel {
    pub number: u16,
    /// `basic.qos` for consumers that come later, and for the whole channel; 0 = no limit.
    pub prefetch: u16,
    pub window: u16,
    pub confirms: bool,
    pub transactional: bool,
    pub unacked: usize,
    pub unconfirmed: usize,
    /// Publishes and acknowledgements that wait for a commit.
    pub uncommitted: usize,
    pub acks_uncommitted: usize,
    pub consumers: Vec<Consumer>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Consumer {
    pub tag: String,
    pub queue: String,
    pub no_ack: bool,
    pub exclusive: bool,
    pub prefetch: u16,
    pub arguments: Table,
    /// `None` from a broker of release 0.2.0.
    #[serde(default)]
    pub key: Option<machine::queue::ConsumerKey>,
}

impl Connection {
    /// Describes a client that has connected just now. The front adds the client's properties and the negotiated limits.
    pub fn of(client: &Client, local: SocketAddr, protocol: String, now_ms: i64) -> Self {
        let origin = &client.access.permissions.origin;
        let mechanism = match client.access.login().proof {
            Proof::Certificate => "EXTERNAL",
            _ => "PLAIN",
        };
        Self {
            broker: client.front.metadata.this_broker(),
            number: 0,
            name: format!("{} -> {local}", origin.address),
            peer: origin.address,
            local,
            vhost: client.vhost.to_string(),
            user: client.user.clone(),
            mechanism: mechanism.to_owned(),
            protocol: Some(protocol),
            has_tls: origin.listener.protocol.has_tls(),
            client_properties: Table::new(),
            channel_max: 0,
            frame_max: 0,
            heartbeat_s: 0,
            connected_at_ms: now_ms,
            activity: None,
        }
    }

    /// `connection_name` of its client properties.
    pub fn client_given_name(&self) -> Option<&String> {
        match self.client_properties.get(GIVEN_NAME) {
            Some(Value::String(name)) => Some(name),
            _ => None,
        }
    }

    /// What `rabbitmqctl` calls it, in place of an Erlang process.
    pub fn pid(&self) -> String {
        format!("<{}.{}.0>", self.broker.0, self.number)
    }
}
