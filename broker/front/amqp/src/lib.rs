//! The AMQP 0-9-1 front: unmodified RabbitMQ clients in, queues and exchanges of the cluster behind.
//!
//! Owns connections, channels, confirms and consumers' tags. Rights, topology and the routing of a
//! publish are in [`broker_vhost`]. What the protocol says of any broker is in
//! [`amqp_wire::session`]; what a queue does is in [`broker_queue`]; which queues a key reaches is in
//! `machine::routing`; what exists is in the metadata image.
//!
//! ```text
//! socket -> connection -> publish | consume | topology -> queue::Session => hosts => queue::Events
//!        <- one write per wake-up <----------------------------------------------'
//! ```
#![deny(unsafe_code)]

mod channel;
mod confirms;
mod connection;
mod consume;
mod in_process;
mod repeats;
mod reply_code;
mod transaction;
mod unacked;
mod wire;

use std::sync::Arc;

use broker_auth::Bound;
use broker_net::Bounds;
use broker_vhost::hand_over::HandOver;
use broker_vhost::{Config, Front, listening};
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

pub use in_process::connect_in_process;

/// Accepts until `stop`, then closes every connection with 320 and returns when all are gone. Limits
/// count over all `listeners`, and include the connections of AMQP 1.0, which `amqp_1_0` runs.
pub fn serve(
    listeners: Vec<Bound>,
    front: Arc<Front>,
    amqp_1_0: HandOver,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    let Config {
        connections_max,
        connections_per_address_max,
        ..
    } = front.config;
    let bounds = Bounds {
        total_max: connections_max,
        per_address_max: connections_per_address_max,
        ..Bounds::default()
    };
    listening::serve(listeners, front.clone(), bounds, stop, move |accepted| {
        let arrival = connection::Arrival::Socket(accepted.socket, amqp_1_0.clone());
        let (origin, pending) = (accepted.origin, accepted.pending);
        connection::run(arrival, origin, pending, front.clone(), accepted.stop)
    })
}

#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;
