//! From the protocol header to an open virtual host. The caller bounds the time.

use std::io;
use std::sync::Arc;

use amqp10_wire::frame::{self, AMQP_HEADER, Kind, SASL_HEADER};
use amqp10_wire::performative::{Open, Performative, reply};
use amqp10_wire::sasl::{self, Code, Request};
use amqp10_wire::{Condition, Error};
use broker_auth::{Login, Origin};
use broker_net::socket::Socket;
use broker_net::{Certificate, PendingLogin};
use broker_queue_store::values;
use broker_runtime::clock::wall_ms;
use broker_vhost::listening::Opened;
use broker_vhost::login::Claim;
use broker_vhost::topology::Client;
use broker_vhost::{Front, input, node, tracking};
use bytes::{BufMut as _, Bytes, BytesMut};

use crate::{Config, convert};

/// Bytes of a SASL frame, unless `millrace.login.bytes.max` allows more.
const LOGIN_FRAME_BYTES: u32 = 8 << 10;
const LOGIN_FRAME_BYTES_MAX: u32 = 64 << 10;
/// The shortest idle timeout that a client may ask for.
const IDLE_TIMEOUT_MS_MIN: u32 = 1_000;

/// A connection that is open.
pub(crate) struct Welcomed {
    pub socket: Socket,
    pub client: Client,
    pub negotiated: Negotiated,
    pub described: tracking::Connection,
}

/// The values that were negotiated in `open`.
pub(crate) struct Negotiated {
    pub container_id: String,
    /// The size limit of the frames that the broker sends.
    pub frame_max: u32,
    pub channel_max: u16,
    /// The client wants a frame at least this often. 0 is never.
    pub idle_timeout_ms: u32,
}

struct Shake<'a> {
    socket: Socket,
    out: BytesMut,
    front: &'a Arc<Front>,
    origin: Origin,
    pending: Option<&'a PendingLogin>,
}

/// Why a handshake ends without a connection.
enum Stop {
    Lost(io::Error),
    /// The client still gets what is in the output.
    Refused(Error),
}

/// `None` if the client was refused.
pub(crate) async fn shake(
    opened: Opened,
    origin: Origin,
    pending: Option<&PendingLogin>,
    front: &Arc<Front>,
    config: &Config,
) -> io::Result<Option<Welcomed>> {
    let mut shake = Shake {
        socket: opened.socket,
        out: BytesMut::new(),
        front,
        origin,
        pending,
    };
    let shaken = async {
        let (login, mechanism) = shake.log_in(opened.certificate.as_ref()).await?;
        let (vhost, negotiated, client_properties) = shake.open(&login, config).await?;
        Ok((login, mechanism, vhost, negotiated, client_properties))
    };
    let (login, mechanism, vhost, negotiated, mut client_properties) = match shaken.await {
        Ok(shaken) => shaken,
        Err(Stop::Lost(error)) => return Err(error),
        Err(Stop::Refused(error)) => {
            tracing::info!(peer = %shake.origin.address, ?error, "AMQP 1.0 handshake failed");
            shake.socket.finish(shake.out).await;
            return Ok(None);
        }
    };
    shake.socket.write_all(&mut shake.out).await?;
    let client = Client::new(front.clone(), shake.origin, login, vhost);
    // The management API shows it as a field of the connection.
    let container_id = machine::value::Value::String(negotiated.container_id.clone());
    client_properties.insert("container_id".to_owned(), container_id);
    let described = tracking::Connection {
        mechanism: mechanism.to_owned(),
        client_properties,
        channel_max: negotiated.channel_max,
        frame_max: negotiated.frame_max.into(),
        heartbeat_s: front.config.heartbeat_s,
        ..tracking::Connection::of(&client, opened.local, "AMQP 1-0".to_owned(), wall_ms())
    };
    Ok(Some(Welcomed {
        socket: shake.socket,
        client,
        negotiated,
        described,
    }))
}

impl Shake<'_> {
    /// The login and its mechanism.
    async fn log_in(
        &mut self,
        certificate: Option<&Certificate>,
    ) -> Result<(Login, &'static str), Stop> {
        self.exchange_headers(SASL_HEADER).await?;
        let front = self.front;
        let anonymous = front.config.anonymous.as_ref();
        let offered = [
            Some("PLAIN"),
            certificate.map(|_| "EXTERNAL"),
            anonymous.map(|_| "ANONYMOUS"),
        ];
        let offered: Vec<&'static str> = offered.into_iter().flatten().collect();
        sasl::write_mechanisms(&mut self.out, &offered);

        let size_max = front.security.limits().amqp_login_bytes_max;
        let size_max = size_max.map_or(LOGIN_FRAME_BYTES, |bytes| bytes.min(LOGIN_FRAME_BYTES_MAX));
        let init = self.sasl_frame(size_max).await?;
        let Ok(Request::Init {
            mechanism,
            mut response,
        }) = Request::parse(&init)
        else {
            return Err(self.refuse_login("expected sasl-init"));
        };
        let Some(mechanism) = offered.into_iter().find(|known| *known == mechanism) else {
            return Err(self.refuse_login("unknown authentication mechanism"));
        };
        let late_response;
        if mechanism == "PLAIN" && response.is_none() {
            sasl::write_empty_challenge(&mut self.out);
            late_response = self.sasl_frame(size_max).await?;
            if let Ok(Request::Response(given)) = Request::parse(&late_response) {
                response = Some(given);
            }
        }
        let by_password = |(user, password)| Claim::Password { user, password };
        let claim = match mechanism {
            "PLAIN" => response.and_then(sasl::plain).map(by_password),
            "EXTERNAL" => certificate.map(Claim::Certificate),
            _ => anonymous.map(|login| by_password((&login.user, &login.password))),
        };
        let Some(claim) = claim else {
            return Err(self.refuse_login("a PLAIN response is not identity, user and password"));
        };
        let Some(login) = front.log_in(&self.origin, "amqp10", claim).await else {
            return Err(self.refuse_login("login refused"));
        };
        self.pending.inspect(|pending| pending.finish());
        sasl::write_outcome(&mut self.out, Code::Ok);
        Ok((login, mechanism))
    }

    async fn sasl_frame(&mut self, size_max: u32) -> Result<Bytes, Stop> {
        let frame = self.frame(Kind::Sasl, size_max).await;
        if let Err(Stop::Refused(_)) = frame {
            sasl::write_outcome(&mut self.out, Code::Auth);
        }
        frame
    }

    fn refuse_login(&mut self, why: &str) -> Stop {
        sasl::write_outcome(&mut self.out, Code::Auth);
        Stop::Refused(Condition::UnauthorizedAccess.because(why))
    }

    /// A refusal is an `open` and a `close` with the reason. The answer has the virtual host and the client's properties.
    async fn open(
        &mut self,
        login: &Login,
        config: &Config,
    ) -> Result<(Arc<str>, Negotiated, machine::value::Table), Stop> {
        self.exchange_headers(AMQP_HEADER).await?;
        let body = self.frame(Kind::Amqp, self.front.config.frame_max).await;
        let mut channel_max = config.sessions_max.saturating_sub(1);
        let opened = async {
            let body = body?;
            let Performative::Open(open) = Performative::parse(&body).map_err(Error::from)? else {
                return Err(Condition::IllegalState
                    .because("the first frame must be open")
                    .into());
            };
            channel_max = channel_max.min(open.channel_max);
            let vhost = admit(self.front, login, &open).await?;
            let negotiated = Negotiated {
                container_id: open.container_id.to_owned(),
                frame_max: open.frame_max,
                channel_max,
                idle_timeout_ms: open.idle_timeout_ms,
            };
            Ok((
                vhost,
                negotiated,
                values::from_wire(&convert::table(open.properties)),
            ))
        };
        let opened = opened.await;
        self.write_open(channel_max);
        if let Err(Stop::Refused(error)) = &opened {
            reply::close(&mut self.out, Some(&error.clone().fitted(frame::SIZE_MIN)));
        }
        opened
    }

    fn write_open(&mut self, channel_max: u16) {
        let (front, own) = (self.front, &self.front.config);
        let node = node::name(&front.metadata.image(), front.metadata.this_broker());
        let open = reply::Open {
            container_id: &front.cluster_name,
            frame_max: own.frame_max,
            channel_max,
            // Half of the real timeout, as section 2.4.5 advises.
            idle_timeout_ms: u32::from(own.heartbeat_s) * 500,
            capabilities: &["LINK_PAIR_V1_0", "ANONYMOUS-RELAY"],
            properties: &[
                ("node", &node),
                ("product", &own.product),
                ("version", &own.version),
                ("platform", "Millrace"),
                ("cluster_name", &front.cluster_name),
            ],
        };
        reply::open(&mut self.out, &open);
    }

    /// A client that sends another header gets the expected one, and then the close.
    async fn exchange_headers(&mut self, expected: [u8; 8]) -> Result<(), Stop> {
        while self.socket.input.len() < expected.len() {
            self.read().await?;
        }
        self.out.put_slice(&expected);
        match self.socket.input.split_to(expected.len()) == expected[..] {
            true => Ok(()),
            false => Err(Condition::NotAllowed
                .because("wrong protocol header; SASL is required")
                .into()),
        }
    }

    /// The body of the next frame that has one.
    async fn frame(&mut self, kind: Kind, size_max: u32) -> Result<Bytes, Stop> {
        loop {
            let Some(frame) = frame::peek(&self.socket.input, kind, size_max)? else {
                self.read().await?;
                continue;
            };
            let body = self
                .socket
                .input
                .split_to(frame.size)
                .split_off(frame.body_at);
            if !body.is_empty() {
                self.pending.inspect(|pending| pending.progress());
                return Ok(body.freeze());
            }
        }
    }

    async fn read(&mut self) -> io::Result<()> {
        self.socket.write_all(&mut self.out).await?;
        // `readable` does not yield while the client keeps sending.
        tokio::task::consume_budget().await;
        self.socket.readable().await?;
        input::read(&mut self.socket, true).map(drop)
    }
}

async fn admit(front: &Front, login: &Login, open: &Open<'_>) -> Result<Arc<str>, Error> {
    let level = front.check_level("AMQP 1.0");
    level.map_err(|why| Condition::PreconditionFailed.because(why))?;
    if open.frame_max < frame::SIZE_MIN {
        return Err(Condition::FrameSizeTooSmall.because(format!(
            "max_frame_size ({}) < minimum maximum frame size ({})",
            open.frame_max,
            frame::SIZE_MIN
        )));
    }
    if (1..IDLE_TIMEOUT_MS_MIN).contains(&open.idle_timeout_ms) {
        return Err(Condition::NotAllowed.because(format!(
            "idle-time-out ({} ms) < minimum idle-time-out ({IDLE_TIMEOUT_MS_MIN} ms)",
            open.idle_timeout_ms
        )));
    }
    let vhost = open.hostname.and_then(|name| name.strip_prefix("vhost:"));
    let vhost = vhost.unwrap_or("/");
    front.admit(login, vhost).await.map_err(|why| {
        match login.enters(&front.metadata.image(), vhost) {
            true => Condition::ResourceLimitExceeded.because(why),
            false => Condition::UnauthorizedAccess.because(why),
        }
    })
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        Self::Lost(error)
    }
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Refused(error)
    }
}
