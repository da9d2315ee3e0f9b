//! From accept to an open virtual host, in bounded time.

use std::sync::Arc;
use std::time::Duration;

use amqp_wire::session::{Closed, Config, Event, Session as Wire};
use amqp_wire::{Exception, ReplyCode};
use broker_auth::{Login, Origin};
use broker_net::{PendingLogin, Stream};
use broker_vhost::hand_over::{HandOver, is_amqp_1_0};
use broker_vhost::listening;
use broker_vhost::login::Claim;
use tokio::net::TcpStream;

use super::clock::Clock;
use broker_net::socket::{Parts, Read, Socket};
use broker_vhost::Front;
use broker_vhost::topology::Client;

/// A connection before its handshake.
pub(crate) enum Arrival {
    Socket(TcpStream, HandOver),
    /// The broker knows the user already.
    InProcess(Box<(Stream, Login)>),
}

pub(super) enum Shaken {
    Opened(Box<Opened>),
    /// The client speaks AMQP 1.0.
    Foreign(HandOver, Box<(listening::Opened, Origin)>),
}

/// A connection that is open.
pub(super) struct Opened {
    pub(super) socket: Socket,
    pub(super) wire: Wire,
    pub(super) client: Client,
    pub(super) local: std::net::SocketAddr,
}

pub(super) fn wire_config(front: &Front) -> Config {
    let config = &front.config;
    Config {
        channel_max: config.channel_max,
        frame_max: config.frame_max,
        heartbeat_s: config.heartbeat_s,
        message_bytes_max: config.message_bytes_max,
        product: config.product.clone(),
        version: config.version.clone(),
        about: vec![
            ("platform".into(), "Millrace".into()),
            ("cluster_name".into(), front.cluster_name.clone()),
            ("information".into(), "AMQP 0-9-1 front of Millrace".into()),
        ],
        anonymous: config.anonymous.clone(),
        ..Config::default()
    }
}

/// `None`: the client was refused, or left.
pub(super) async fn shake(
    arrival: Arrival,
    origin: Origin,
    pending: Option<&PendingLogin>,
    front: Arc<Front>,
    clock: &Clock,
) -> std::io::Result<Option<Shaken>> {
    let (stream, mut known, hand_over) = match arrival {
        Arrival::Socket(stream, to) => {
            (origin.listener.transport.open(stream).await, None, Some(to))
        }
        Arrival::InProcess(both) => {
            let (stream, login) = *both;
            (Ok(stream), Some(login), None)
        }
    };
    let stream = stream.inspect_err(|error| front.security.handshake_failed(&origin, error))?;
    let (peer, local, certificate) = (origin.address, stream.local, stream.certificate());
    let mut socket = Socket::new(stream);
    if let Some(hand_over) = hand_over {
        while is_amqp_1_0(&socket.input).is_none() {
            if let Some(pending) = pending.filter(|_| socket.input.is_empty()) {
                pending.progress();
            }
            socket.readable().await?;
            if socket.try_read_little()? == Read::End {
                return Ok(None);
            }
        }
        if is_amqp_1_0(&socket.input) == Some(true) {
            let opened = listening::Opened {
                socket,
                local,
                certificate,
            };
            return Ok(Some(Shaken::Foreign(hand_over, Box::new((opened, origin)))));
        }
    }
    let mut config = Config {
        offers_external: certificate.is_some(),
        ..wire_config(&front)
    };
    if let Some(bytes) = front.security.limits().amqp_login_bytes_max {
        config.handshake_frame_max = bytes;
    }
    let mut wire = Wire::new(config, clock.now_ms());
    let mut login: Option<Login> = None;
    loop {
        if let Some(pending) = pending.filter(|_| socket.input.is_empty()) {
            pending.progress();
        }
        while let Some(event) = wire.receive(&mut socket.input) {
            match event {
                Event::Login(_) | Event::ExternalLogin => {
                    login = match known.take() {
                        None => log_in(&front, &origin, &event, certificate.as_ref()).await,
                        known => known,
                    };
                    if login.is_some() {
                        pending.inspect(|pending| pending.finish());
                        wire.accept_login();
                    } else if let Some(Event::Closed { linger_ms, .. }) = wire.refuse_login() {
                        tokio::time::sleep(Duration::from_millis(linger_ms)).await;
                        return Ok(None);
                    }
                }
                Event::Open { vhost } => {
                    // Nobody opens one who has not logged in.
                    let Some(login) = login.clone() else {
                        return Ok(None);
                    };
                    let name = match front.admit(&login, &vhost).await {
                        Ok(name) => name,
                        Err(text) => {
                            let error = Exception::new(ReplyCode::NotAllowed, text);
                            wire.fail(0, error.caused_by_ids(10, 40));
                            continue;
                        }
                    };
                    wire.accept_open();
                    let client = Client::new(front, origin, login, name);
                    return Ok(Some(Shaken::Opened(Box::new(Opened {
                        socket,
                        wire,
                        client,
                        local,
                    }))));
                }
                Event::Closed {
                    reason: Closed::ByClient { .. },
                    ..
                } => {
                    // The handshake's timeout bounds the wait.
                    socket
                        .await_client_close(Parts::default(), wire.output().split())
                        .await;
                    return Ok(None);
                }
                Event::Closed { reason, linger_ms } => {
                    tracing::info!(%peer, ?reason, "AMQP handshake failed");
                    tokio::time::sleep(Duration::from_millis(linger_ms)).await;
                    let output = wire.output().split();
                    socket.finish(output).await;
                    return Ok(None);
                }
                _ => {}
            }
        }
        socket.write_all(wire.output()).await?;
        socket.readable().await?;
        if socket.try_read()? == Read::End {
            return Ok(None);
        }
    }
}

/// A failure returns after the delay that slows guessing.
async fn log_in(
    front: &Front,
    origin: &Origin,
    event: &Event,
    certificate: Option<&broker_net::Certificate>,
) -> Option<Login> {
    let claim = match event {
        Event::Login(given) => Claim::Password {
            user: &given.user,
            password: &given.password,
        },
        _ => Claim::Certificate(certificate?),
    };
    front.log_in(origin, "amqp091", claim).await
}
