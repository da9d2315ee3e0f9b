//! The AMQP 0-9-1 front: unmodified RabbitMQ clients in, queues and exchanges of the cluster behind.
//!
//! Owns connections, channels, confirms, consumers' tags and the translation of every inner error to a
//! reply code ([`reply_code`], nowhere else). What the protocol says of any broker is in
//! [`amqp_wire::session`]; what a queue does is in [`broker_queue`]; which queues a key reaches is in
//! `machine::routing`; what exists is in the metadata image.
//!
//! ```text
//! socket -> connection -> publish | consume | topology -> queue::Session => hosts => queue::Events
//!        <- one write per wake-up <----------------------------------------------'
//! ```
#![deny(unsafe_code)]

mod access;
mod channel;
mod checks;
mod config;
mod confirms;
mod connection;
mod consume;
mod direct;
mod direct_reply;
mod in_process;
mod memory_charge;
mod metrics;
mod outage;
mod publish;
mod reply_code;
mod stream;
mod topology;
pub mod tracking;
mod transaction;
mod unacked;

use std::sync::Arc;

use broker_auth::{Bound, Origin, Security};
use broker_metadata as metadata;
use broker_net::{self as net, Bounds, Connections, Room};
use broker_peer::Mesh;
use broker_queue::Queues;
use futures::future::BoxFuture;
use prometheus_client::registry::Registry;

use tokio_util::sync::CancellationToken;

pub use config::Config;
pub use direct::{Direct, Got, NewExchange};
pub use direct_reply::Replies;
pub use in_process::connect_in_process;
pub use metrics::Metrics;
pub use tracking::Tracking;

/// What all connections share.
pub struct Front {
    pub config: Config,
    pub metadata: metadata::Handle,
    pub queues: Queues,
    pub security: Security,
    pub metrics: Metrics,
    pub replies: Replies,
    pub tracking: Tracking,
    /// For what clients have begun to send.
    pub contents: Arc<Room>,
    /// Memory of the publishes in open transactions.
    pub uncommitted_bytes: Arc<std::sync::atomic::AtomicUsize>,
    /// Memory of the frames that wait behind slow methods.
    pub waiting_bytes: Arc<std::sync::atomic::AtomicUsize>,
    /// `cluster_name` of the server properties.
    pub cluster_name: String,
}

impl Front {
    /// The front of one broker, by its configuration. Its metrics go into `registry`.
    pub fn new(
        broker: &broker_config::Config,
        config: Config,
        metadata: metadata::Handle,
        queues: Queues,
        mesh: Mesh,
        security: Security,
        registry: &mut Registry,
    ) -> Self {
        let metrics = Metrics::default();
        metrics.register(registry);
        Self {
            contents: Room::new(config.contents_bytes_max),
            uncommitted_bytes: Arc::default(),
            waiting_bytes: Arc::default(),
            config,
            metadata,
            queues,
            security,
            tracking: Tracking::start(mesh.clone()),
            replies: Replies::start(mesh, metrics.clone()),
            metrics,
            cluster_name: broker.cluster_id.clone(),
        }
    }
}

/// Accepts until `stop`, then closes every connection with 320 and returns when all are gone. Limits
/// count over all `listeners`.
pub fn serve(
    listeners: Vec<Bound>,
    front: Arc<Front>,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let config = &front.config;
        let bounds = Bounds {
            total_max: config.connections_max,
            per_address_max: config.connections_per_address_max,
            ..Bounds::default()
        };
        let connections = Connections::new(bounds);
        let pending = front.security.pending_logins(&connections);
        let accepting = listeners.into_iter().map(|(socket, listener)| {
            let (front, stop, pending) = (front.clone(), stop.clone(), pending.clone());
            net::accept(
                socket,
                listener.proxies.clone(),
                connections.clone(),
                stop.clone(),
                move |stream, address| {
                    let pending = listener
                        .protocol
                        .has_tls()
                        .then(|| pending.enter(address.ip()));
                    let origin = Origin {
                        listener: listener.clone(),
                        address,
                    };
                    let arrival = connection::Arrival::Socket(stream);
                    let own = stop.child_token();
                    let run = connection::run(arrival, origin, pending, front.clone(), own.clone());
                    front.metadata.door().escort(run, move || own.cancel())
                },
            )
        });
        futures::future::join_all(accepting).await;
    })
}

#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;
