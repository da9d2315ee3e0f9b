//! HTTP connections of clients, within limits: one that has not logged in shall be in nobody's way.

use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use broker_net::{self as net, Bounds, Connections};
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use rustix::net::sockopt::set_tcp_user_timeout;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use tower_service::Service as _;

/// Bytes of a request's headers, and of what is read or written at once.
const BUFFER_BYTES_MAX: usize = 64 << 10;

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
    listeners: Vec<TcpListener>,
    router: Router,
    config: Config,
    stop: CancellationToken,
) {
    let connections = Connections::new(Bounds {
        total_max: config.connections_max,
        per_address_max: config.connections_per_address_max,
        ..Bounds::default()
    });
    let accepting = listeners.into_iter().map(|listener| {
        let (router, stopped) = (router.clone(), stop.clone());
        let served = move |stream, peer| {
            let (router, stopped) = (router.clone(), stopped.clone());
            run(stream, peer, router, config.idle_timeout, stopped)
        };
        net::accept(listener, connections.clone(), stop.clone(), served)
    });
    futures::future::join_all(accepting).await;
}

async fn run(
    stream: TcpStream,
    peer: SocketAddr,
    router: Router,
    idle_timeout: Duration,
    stop: CancellationToken,
) {
    // For an answer that is not read.
    let idle_ms = u32::try_from(idle_timeout.as_millis()).unwrap_or(u32::MAX);
    if let Err(error) = set_tcp_user_timeout(&stream, idle_ms) {
        tracing::debug!(%peer, %error, "connection ended before it began");
        return;
    }
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(ConnectInfo(peer));
        // A router is always ready.
        router.clone().call(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(idle_timeout)
        .max_buf_size(BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = stop.cancelled() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%peer, %error, "connection ended");
    }
}

#[cfg(test)]
mod tests;
