//! Accepts the connections of a front.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use broker_auth::{Bound, Origin};
use broker_net::socket::{Service, Socket};
use broker_net::{self as net, Bounds, Certificate, Connections, PendingLogin};
use futures::future::{BoxFuture, join_all};
use tokio::net::TcpStream;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout_at};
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

/// A connection that is ready for the first bytes of its protocol.
pub struct Opened {
    pub socket: Socket,
    pub local: SocketAddr,
    /// The client's verified certificate, if it may serve as a login.
    pub certificate: Option<Certificate>,
}

/// [`open_service`] for a protocol that needs binary frames and one of `subprotocols`.
pub fn open<'a>(
    front: &'a Front,
    socket: TcpStream,
    origin: &'a Origin,
    subprotocols: &'static [&'static str],
) -> BoxFuture<'a, io::Result<Opened>> {
    let service = Service {
        subprotocols,
        needs_subprotocol: true,
        takes_text: false,
    };
    open_service(front, socket, origin, service)
}

/// Runs the TLS handshake and the WebSocket upgrade, if the listener has them. The caller sets the deadline.
pub fn open_service<'a>(
    front: &'a Front,
    socket: TcpStream,
    origin: &'a Origin,
    service: Service,
) -> BoxFuture<'a, io::Result<Opened>> {
    Box::pin(async move {
        let stream = (origin.listener.transport.open(socket).await)
            .inspect_err(|error| front.security.handshake_failed(origin, error))?;
        let (local, mut certificate) = (stream.local, stream.certificate());
        let mut socket = Socket::new(stream);
        if origin.listener.is_websocket {
            let (config, local_pages) =
                (&front.config, [broker_net::socket::LOCAL_PAGES.to_owned()]);
            // Any page in a browser on this machine could log in as the guest.
            let reaches_guest =
                config.has_loopback_guest && origin.address.ip().to_canonical().is_loopback();
            let origins = match &config.websocket_origins[..] {
                [] if reaches_guest => &local_pages,
                listed => listed,
            };
            // A browser shows its page only the status of the refusal.
            let upgraded = socket
                .upgrade(&service, origins)
                .await
                .inspect_err(|error| {
                    if error.kind() == io::ErrorKind::InvalidInput {
                        tracing::info!(client = %origin.address, %error, "a WebSocket is refused");
                    }
                })?;
            socket = upgraded.socket;
            certificate = certificate.filter(|_| !upgraded.is_cross_site);
        }
        Ok(Opened {
            socket,
            local,
            certificate,
        })
    })
}

/// Runs `handshake` until `deadline`. A client that is evicted from the pending logins gives `None`, as a refused one does.
pub async fn guard_handshake<T>(
    pending: Option<&PendingLogin>,
    deadline: Instant,
    handshake: impl Future<Output = io::Result<Option<T>>> + Unpin,
) -> Result<io::Result<Option<T>>, Elapsed> {
    let guarded = async {
        match pending {
            Some(pending) => pending.unless_evicted(handshake).await.unwrap_or(Ok(None)),
            None => handshake.await,
        }
    };
    timeout_at(deadline, guarded).await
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
        let connections = Connections::within(bounds, &broker_runtime::memory::PROCESS);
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
