//! HTTP connections of clients, within limits: one that has not logged in shall be in nobody's way.

use std::time::Duration;

use axum::{Extension, Router};
use broker_auth::{Bound, Security};
use broker_net::{self as net, Bounds, Connections, http};
use tokio_util::sync::CancellationToken;

/// Each is a `millrace.management.*` key of the broker's configuration.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// `millrace.management.connections.max`: connections open at once; the next one is closed unanswered.
    pub connections_max: usize,
    /// `millrace.management.connections.per.ip.max`: of these, from one address.
    pub connections_per_address_max: usize,
    /// `millrace.management.idle.timeout.ms`: from the accept, or the last answer, to the whole headers of a request,
    /// and the longest time in which nothing of an answer is taken.
    pub idle_timeout: Duration,
}

/// Few enough that they leave most of 1,024 descriptors to queues and logs, and that one address leaves some to
/// others. Clients keep connections open, and ask every 15, 30 or 60 seconds: they are not cut just then.
impl Default for Config {
    fn default() -> Self {
        Self {
            connections_max: 256,
            connections_per_address_max: 128,
            idle_timeout: Duration::from_secs(75),
        }
    }
}

impl Config {
    /// What is not given has its default.
    pub fn of(broker: &broker_config::Config) -> Self {
        let own = Self::default();
        Self {
            connections_max: broker
                .setting_or("millrace.management.connections.max", own.connections_max),
            connections_per_address_max: broker.setting_or(
                "millrace.management.connections.per.ip.max",
                own.connections_per_address_max,
            ),
            idle_timeout: broker.millis_or("millrace.management.idle.timeout.ms", own.idle_timeout),
        }
    }
}

/// Serves `router` until `stop`, then finishes the requests under way. The limits count over all `listeners`.
pub(super) async fn serve(
    listeners: Vec<Bound>,
    router: Router,
    config: Config,
    security: &Security,
    stop: CancellationToken,
) {
    let bounds = Bounds {
        total_max: config.connections_max,
        per_address_max: config.connections_per_address_max,
        ..Bounds::default()
    };
    let connections = Connections::new(bounds);
    let pending = security.pending_logins(&connections);
    let accepting = listeners.into_iter().map(|(socket, listener)| {
        let server = http::Server {
            transport: listener.transport.clone(),
            on_failed_handshake: security.on_failed_handshake(&listener),
            pending: listener.protocol.has_tls().then(|| pending.clone()),
            handshake_timeout: security.limits().login_timeout,
            idle_timeout: config.idle_timeout,
            stop: stop.clone(),
        };
        let proxies = listener.proxies.clone();
        let router = router.clone().layer(Extension(listener));
        let door = security.door().clone();
        net::accept(
            socket,
            proxies,
            connections.clone(),
            stop.clone(),
            move |stream, peer| door.pass(server.clone().run(stream, peer, router.clone())),
        )
    });
    futures::future::join_all(accepting).await;
}

#[cfg(test)]
mod tests;
