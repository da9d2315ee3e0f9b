//! Accepts the connections of a front.

use std::sync::Arc;

use broker_auth::{Bound, Origin};
use broker_net::{self as net, Bounds, Connections, PendingLogin};
use futures::future::{BoxFuture, join_all};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use super::Front;

/// A connection before its TLS handshake.
pub struct Accepted {
    pub socket: TcpStream,
    pub origin: Origin,
    /// Its place among the clients that have not logged in. Only a listener with TLS counts them.
    pub pending: Option<PendingLogin>,
    /// Cancelled when the broker stops, or closes its door to clients.
    pub stop: CancellationToken,
}

/// Accepts until `stop`, and returns when every connection has ended. `bounds` count over all `listeners`.
pub fn serve<F: Future<Output = ()> + Send + 'static>(
    listeners: Vec<Bound>,
    front: Arc<Front>,
    bounds: Bounds,
    stop: CancellationToken,
    run: impl Fn(Accepted) -> F + Clone + Send + Sync + 'static,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let connections = Connections::new(bounds);
        let pending = front.security.pending_logins(&connections);
        let accepting = listeners.into_iter().map(|(socket, listener)| {
            let (front, stop, pending) = (front.clone(), stop.clone(), pending.clone());
            let run = run.clone();
            net::accept(
                socket,
                listener.proxies.clone(),
                connections.clone(),
                stop.clone(),
                move |socket, address| {
                    let has_tls = listener.protocol.has_tls();
                    let own = stop.child_token();
                    let running = run(Accepted {
                        socket,
                        origin: Origin {
                            listener: listener.clone(),
                            address,
                        },
                        pending: has_tls.then(|| pending.enter(address.ip())),
                        stop: own.clone(),
                    });
                    front.metadata.door().escort(running, move || own.cancel())
                },
            )
        });
        join_all(accepting).await;
    })
}
