//! The serving side: accepts brokers of this cluster, runs the handlers, answers.

mod order;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use broker_net::{PendingLogin, PendingLogins};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use model::BrokerId;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;

pub(super) use self::order::ConnectionOrder;
use super::connection::{self, Inbox, Outbox};
use super::frame::{Greeting, Header, Kind, VERSION};
use super::{Config, Handlers, Identity, Part, Service};

/// Connections that have not greeted yet: more than a cluster has brokers.
const PENDING_MAX: usize = 256;

/// Told which peer has connected, and from where.
pub(super) type Knock = Arc<dyn Fn(BrokerId, IpAddr) + Send + Sync>;

/// Accepts for as long as it is polled.
pub(super) async fn accept(
    listener: TcpListener,
    identity: Arc<Identity>,
    config: Arc<Config>,
    handlers: Arc<Handlers>,
    knock: Knock,
    order: Arc<ConnectionOrder>,
) {
    let pending = PendingLogins::new(PENDING_MAX);
    loop {
        match listener.accept().await {
            Ok((stream, remote)) => {
                let serving = serve(
                    (stream, remote, pending.enter(remote.ip())),
                    Arc::clone(&identity),
                    Arc::clone(&config),
                    Arc::clone(&handlers),
                    Arc::clone(&knock),
                    Arc::clone(&order),
                );
                tokio::spawn(async move {
                    if let Err(error) = serving.await {
                        tracing::debug!(%remote, %error, "peer connection closed");
                    }
                });
            }
            Err(error) => {
                // Out of descriptors, most likely: give others time to close some.
                tracing::warn!(%error, "cannot accept a peer");
                tokio::time::sleep(config.heartbeat).await;
            }
        }
    }
}

async fn serve(
    (socket, remote, pending): (TcpStream, SocketAddr, PendingLogin),
    identity: Arc<Identity>,
    config: Arc<Config>,
    handlers: Arc<Handlers>,
    knock: Knock,
    order: Arc<ConnectionOrder>,
) -> io::Result<()> {
    let greeting = async {
        let securing = config.security.accept(socket);
        let mut stream = timeout(connection::GREETING_TIMEOUT, securing).await??;
        let theirs = connection::await_greeting(&mut stream).await?;
        io::Result::Ok((stream, theirs))
    };
    let Some((mut stream, theirs)) = pending.unless_evicted(greeting).await.transpose()? else {
        return Ok(());
    };
    drop(pending);
    let admitted = if theirs.cluster_id != identity.cluster_id {
        Err("it belongs to another cluster")
    } else if theirs.to != identity.broker {
        Err("it looks for another broker")
    } else if theirs.version != VERSION {
        Err("it speaks another version")
    } else {
        Ok(order.add(theirs.from))
    };
    // Answered either way: the other side reports what it found here.
    let ours = Greeting {
        version: VERSION,
        from: identity.broker,
        to: theirs.from,
        incarnation: identity.incarnation,
        cluster_id: identity.cluster_id.clone(),
    };
    connection::send_greeting(&mut stream, &ours).await?;
    let position = match admitted {
        Ok(position) => position,
        Err(reason) => {
            tracing::warn!(peer = %theirs.from, cluster = %theirs.cluster_id, reason, "peer refused");
            return Ok(());
        }
    };
    let forbidden = config.security.forbids(stream.is_tls());
    let replaced = position.replaced();
    tokio::pin!(forbidden, replaced);
    let outbox = Outbox::start(stream.writer, config.queue_bytes_max);
    let mut inbox = Inbox::new(stream.reader, config.frame_bytes_max);
    let mut first = match &config.vetting {
        Some(vetting) => {
            super::vetting::answer(&**vetting, theirs.from, &outbox, &mut inbox).await?
        }
        None => None,
    };
    knock(theirs.from, remote.ip().to_canonical());
    let calls = Arc::new(Semaphore::new(config.calls_max));
    loop {
        while let Some((header, payload)) = first
            .take()
            .map_or_else(|| inbox.buffered(), |frame| Ok(Some(frame)))?
        {
            if !position.admit_frame() {
                return Ok(());
            }
            match header.kind {
                Kind::Call => {
                    let Ok(slot) = Arc::clone(&calls).acquire_owned().await else {
                        return Ok(());
                    };
                    // A newer connection may have begun during the wait.
                    if !position.admit_frame() {
                        return Ok(());
                    }
                    let answering = answer(theirs.from, header, payload, &handlers, outbox.clone());
                    tokio::spawn(async move {
                        answering.await;
                        drop(slot);
                    });
                }
                Kind::Message => deliver(theirs.from, header.service, payload, &handlers),
                Kind::Ping => {
                    if outbox.put_sign(Kind::Pong).is_err() {
                        return Ok(());
                    }
                }
                Kind::Reply | Kind::Refused | Kind::Pong => {}
            }
        }
        tokio::select! {
            filled = inbox.fill() => filled?,
            () = &mut replaced => return Ok(()),
            () = &mut forbidden => return Ok(()),
        }
    }
}

/// Starts the handler at once, so that calls begin in order; the future waits for its answer.
fn answer(
    from: BrokerId,
    header: Header,
    request: Bytes,
    handlers: &Handlers,
    outbox: Outbox,
) -> impl Future<Output = ()> + Send + 'static {
    let (service, correlation) = (header.service, header.correlation);
    let handler = Service::from_byte(service).and_then(|service| handlers.get(service));
    let started = handler.and_then(|handler| {
        begin(from, service, || {
            match handler.sends_files() && !outbox.is_tls() {
                true => Started::Parts(handler.call_with_files(from, request)),
                false => Started::Bytes(handler.call(from, request)),
            }
        })
    });
    async move {
        let reply = match started {
            Some(Started::Bytes(reply)) => finish(from, service, reply).await,
            Some(Started::Parts(reply)) => match finish(from, service, reply).await {
                Some(parts) => {
                    let _gone = outbox.put_parts(service, correlation, parts).await;
                    return;
                }
                None => None,
            },
            None => None,
        };
        let (kind, payload) = match reply {
            Some(reply) => (Kind::Reply, reply),
            None => (Kind::Refused, Bytes::new()),
        };
        // The caller's connection may be gone.
        let _gone = outbox.put(kind, service, correlation, payload).await;
    }
}

enum Started {
    Bytes(BoxFuture<'static, Bytes>),
    Parts(BoxFuture<'static, Vec<Part>>),
}

/// Runs a handler; `None` inside = it panicked, `None` outside = there is none or it panicked at once.
pub(super) fn call(
    handlers: &Handlers,
    from: BrokerId,
    service: u8,
    request: Bytes,
) -> Option<impl Future<Output = Option<Bytes>> + Send + 'static> {
    let handler = handlers.get(Service::from_byte(service)?)?;
    let future = begin(from, service, || handler.call(from, request))?;
    Some(finish(from, service, future))
}

/// `None` if the handler panicked.
fn begin<T>(from: BrokerId, service: u8, call: impl FnOnce() -> T) -> Option<T> {
    std::panic::catch_unwind(AssertUnwindSafe(call))
        .inspect_err(|_| tracing::error!(peer = %from, service, "handler panicked"))
        .ok()
}

/// `None` if the handler panicked.
async fn finish<T>(from: BrokerId, service: u8, reply: BoxFuture<'static, T>) -> Option<T> {
    AssertUnwindSafe(reply)
        .catch_unwind()
        .await
        .inspect_err(|_| tracing::error!(peer = %from, service, "handler panicked"))
        .ok()
}

/// Hands a one-way message over; whether anyone took it.
pub(super) fn deliver(from: BrokerId, service: u8, message: Bytes, handlers: &Handlers) {
    let Some(handler) = Service::from_byte(service).and_then(|s| handlers.get(s)) else {
        return;
    };
    if std::panic::catch_unwind(AssertUnwindSafe(|| handler.message(from, message))).is_err() {
        tracing::error!(peer = %from, service, "handler panicked");
    }
}
