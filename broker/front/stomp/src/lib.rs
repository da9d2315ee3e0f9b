//! The STOMP front: STOMP 1.0 to 1.2 over TCP and WebSockets, with RabbitMQ's destinations and headers.
//!
//! Owns connections, subscriptions, receipts and transactions. Frames are in [`stomp_wire`]. Rights, topology and routing
//! are in [`broker_vhost`]. A message needs no original, because its headers map to the stored form and back.
//!
//! ```text
//! framed -> connection -> message | subscription -> queue::Session => hosts => queue::Events
//!        <- replies, in the order of their frames <-------------------------------'
//! ```
#![forbid(unsafe_code)]

mod connection;
mod error;
mod framed;
mod handshake;
mod header;
mod message;
mod replies;
mod subscription;
mod transaction;
mod unacked;

use std::sync::Arc;

use broker_auth::Bound;
use broker_net::Bounds;
use broker_vhost::{Front, listening};
use futures::future::BoxFuture;
use prometheus_client::registry::Registry;
use tokio_util::sync::CancellationToken;

/// The `millrace.stomp.*` keys. The limits of messages, consumers and transactions are those of [`broker_vhost::Config`].
#[derive(Clone, Debug)]
pub struct Config {
    /// The virtual host of a client without a `host` header.
    vhost: String,
    connections_max: usize,
    connections_per_address_max: usize,
    /// A client without a `login` header is the anonymous user.
    allows_anonymous: bool,
    /// A client without a `login` header is the user in its certificate.
    allows_certificate_login: bool,
    /// A frame that is UTF-8 goes into a text message of a WebSocket.
    prefers_text: bool,
}

impl Config {
    pub fn from_broker(broker: &broker_config::Config) -> Self {
        const CONNECTIONS_MAX: usize = 100_000;
        let text = |key| broker.setting(key).map(str::trim);
        Self {
            vhost: text("millrace.stomp.vhost").unwrap_or("/").to_owned(),
            connections_max: broker.setting_or("millrace.stomp.connections.max", CONNECTIONS_MAX),
            connections_per_address_max: broker
                .setting_or("millrace.stomp.connections.per.ip.max", CONNECTIONS_MAX),
            allows_anonymous: broker.is_set("millrace.stomp.anonymous"),
            allows_certificate_login: broker.is_set("millrace.stomp.certificate.login"),
            prefers_text: text("millrace.stomp.websocket.frames") != Some("binary"),
        }
    }
}

pub fn register_metrics(front: &Front, registry: &mut Registry) {
    let connections = front.metrics.stomp_connections.clone();
    registry.register(
        "millrace_stomp_connections",
        "STOMP connections open now",
        connections,
    );
}

/// Accepts until `stop`, then closes every connection with an ERROR frame and returns when all are gone. Limits count
/// over all `listeners`.
pub fn serve(
    listeners: Vec<Bound>,
    front: Arc<Front>,
    config: Config,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    let bounds = Bounds {
        total_max: config.connections_max,
        per_address_max: config.connections_per_address_max,
        ..Bounds::default()
    };
    let config = Arc::new(config);
    listening::serve(listeners, front.clone(), bounds, stop, move |accepted| {
        connection::run(accepted, front.clone(), config.clone())
    })
}

#[cfg(test)]
mod tests;
