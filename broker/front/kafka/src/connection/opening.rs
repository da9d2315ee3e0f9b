//! From an accepted socket to a session: SNI routing, the TLS handshake, and the client's certificate or SASL login.

use std::sync::Arc;

use broker_auth::{Login, Origin};
use broker_config::listener::Protocol;
use broker_net::tls::{self, Hello};
use broker_net::{PendingLogin, Stream, Writer};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::frames::Frames;
use super::{Closed, login};
use crate::session::Session;
use crate::{Front, forwarding};

pub(super) enum Opened {
    Here(Box<Frames>, Writer, Arc<Session>),
    /// The client's socket, and the one to the broker that it has named.
    Forwarded(TcpStream, TcpStream),
}

pub(super) async fn open(
    socket: TcpStream,
    origin: Origin,
    front: &Arc<Front>,
) -> Result<Opened, Closed> {
    if origin.listener.protocol == Protocol::Plaintext {
        let stream = Stream::plain(socket)?;
        let frames = Frames::new(stream.reader, &front.requests, &front.limits.load());
        let session = Session::new(front, origin, Login::anonymous(), None);
        return Ok(Opened::Here(Box::new(frames), stream.writer, session));
    }
    let opening = timeout(
        front.security.limits().login_timeout,
        Box::pin(route(socket, origin, front)),
    );
    match front.stop.run_until_cancelled(opening).await {
        Some(Ok(opened)) => opened,
        Some(Err(_)) | None => Err(Closed::LoginTooSlow),
    }
}

async fn route(
    mut socket: TcpStream,
    mut origin: Origin,
    front: &Arc<Front>,
) -> Result<Opened, Closed> {
    let mut pending = front.pending_logins.enter(origin.address.ip());
    let mut hello = Vec::new();
    if origin.listener.routes_by_sni {
        if waiting(&pending, tls::begins(&socket)).await? {
            let read = waiting(&pending, Hello::read(&mut socket)).await?;
            let (image, this) = (front.metadata.image(), front.config.node_id);
            let named = read.server_name.and_then(|name| {
                forwarding::named_broker(&image, this, &origin.listener.name, &name)
            });
            if let Some(to) = named {
                let broker =
                    waiting(&pending, front.forwarder.dial(to, &origin, &read.bytes)).await?;
                return Ok(Opened::Forwarded(socket, broker));
            }
            hello = read.bytes;
        } else {
            origin.address = waiting(&pending, front.forwarder.redeem(&mut socket)).await?;
            pending.finish();
            pending = front.pending_logins.enter(origin.address.ip());
        }
    }
    let stream = match origin.listener.transport.tls() {
        Some(tls) => {
            let report = |error: &std::io::Error| front.security.handshake_failed(&origin, error);
            let accepting = async { tls.accept(socket, &hello).await.inspect_err(report) };
            waiting(&pending, accepting).await?
        }
        None => Stream::plain(socket)?,
    };
    waiting(&pending, identify(stream, origin, front, &pending)).await
}

async fn identify(
    stream: Stream,
    origin: Origin,
    front: &Arc<Front>,
    pending: &PendingLogin,
) -> Result<Opened, Closed> {
    let (certificate, limits) = (stream.certificate(), front.limits.load_full());
    let has_chain = !stream.chain.is_empty();
    let (mut frames, mut writer) = (
        Frames::new(stream.reader, &front.login_requests, &limits),
        stream.writer,
    );
    let session = if origin.listener.protocol.has_sasl() {
        frames.limit(
            &front.login_requests,
            front.security.limits().login_bytes_max,
        );
        let session = login::first(&mut frames, &mut writer, origin.clone(), front, pending).await;
        session.inspect_err(|closed| {
            if let Closed::Frame(super::frames::FrameError::Length(bytes)) = closed
                && usize::try_from(*bytes)
                    .is_ok_and(|bytes| bytes > front.security.limits().login_bytes_max)
            {
                front.security.login_too_large(&origin, *bytes);
            }
        })?
    } else {
        let login = match certificate {
            Some(certificate) => {
                front
                    .security
                    .log_in_by_certificate(&origin, &certificate)
                    .await
            }
            None if has_chain => None,
            None => Some(Login::anonymous()),
        };
        Session::new(front, origin, login.ok_or(Closed::LoginFailed)?, None)
    };
    frames.limit(&front.requests, limits.frame_bytes_max);
    Ok(Opened::Here(Box::new(frames), writer, session))
}

/// One step of a handshake, which a flood of other handshakes may end.
async fn waiting<T, E>(
    pending: &PendingLogin,
    step: impl Future<Output = Result<T, E>>,
) -> Result<T, Closed>
where
    Closed: From<E>,
{
    let done = pending
        .unless_evicted(step)
        .await
        .ok_or(Closed::Evicted)??;
    pending.progress();
    Ok(done)
}
