//! The AMQP 1.0 front. It gets its connections from the AMQP port, after their protocol header.
//!
//! It owns sessions, links, credit and the conversion of messages. Rights, topology and routing are in [`broker_vhost`], and
//! the bytes of the protocol in [`amqp10_wire`]. Each link is one channel of the connection's [`broker_queue::Session`].
//!
//! ```text
//! socket -> connection -> session -> attach | publish | settle | management -> queue::Session => hosts
//!        <- one write per wake-up <- session::deliver <- outbox <- queue::Events <=================='
//! ```
#![deny(unsafe_code)]

mod assembly;
mod connection;
mod context;
mod convert;
mod fault;
mod filters;
mod handshake;
mod link;
mod management;
mod routing;
mod session;
mod terminus;

use std::sync::Arc;

use broker_vhost::Front;
use broker_vhost::hand_over::HandOver;

/// The keys that only this front reads. It shares the others with AMQP 0-9-1.
#[derive(Clone, Debug)]
pub struct Config {
    /// `millrace.amqp.address.v1`
    pub takes_address_v1: bool,
    /// `millrace.amqp.sessions.max`: of one connection.
    pub sessions_max: u16,
    /// `millrace.amqp.links.max`: of one session.
    pub links_max: u32,
    /// `millrace.mqtt.exchange`: the response topic of an MQTT message is an address in it.
    pub mqtt_exchange: Arc<str>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            takes_address_v1: false,
            sessions_max: 64,
            links_max: 256,
            mqtt_exchange: "amq.topic".into(),
        }
    }
}

impl Config {
    pub fn from_broker(broker: &broker_config::Config) -> Self {
        let own = Self::default();
        let mqtt_exchange = broker.setting("millrace.mqtt.exchange");
        Self {
            takes_address_v1: broker.is_set("millrace.amqp.address.v1"),
            sessions_max: broker.setting_or("millrace.amqp.sessions.max", own.sessions_max),
            links_max: broker.setting_or("millrace.amqp.links.max", own.links_max),
            mqtt_exchange: mqtt_exchange.map_or(own.mqtt_exchange, |name| name.trim().into()),
        }
    }
}

/// The callback that the front of the AMQP port runs for each connection of AMQP 1.0.
pub fn hand_over(front: Arc<Front>, config: Config) -> HandOver {
    let config = Arc::new(config);
    HandOver::new(move |greeted| Box::pin(connection::run(greeted, front.clone(), config.clone())))
}
