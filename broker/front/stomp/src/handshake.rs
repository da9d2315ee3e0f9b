//! From accept to CONNECTED, in bounded time and bytes.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use broker_auth::{Login, Origin};
use broker_net::socket::Service;
use broker_net::{Certificate, PendingLogin};
use broker_runtime::clock::wall_ms;
use broker_vhost::Front;
use broker_vhost::listening::{self, Accepted};
use broker_vhost::login::Claim;
use broker_vhost::topology::Client;
use broker_vhost::tracking::{self, Tracked, Which};
use machine::value::Value;
use stomp_wire::{Command, Decoder, Frame, HeartBeats, Limits, Version};
use tokio::time::Instant;
use uuid::Uuid;

use crate::error::Error;
use crate::framed::Framed;
use crate::subscription::generated_name;
use crate::{Config, header};

/// All that a client may send up to the end of CONNECT.
const LOGIN_BYTES_MAX: usize = 64 << 10;
const HEAD_BYTES_MAX: usize = 128 << 10;
const HEADERS_MAX: usize = 256;

const SERVICE: Service = Service {
    subprotocols: &["v12.stomp", "v11.stomp", "v10.stomp"],
    needs_subprotocol: false,
    takes_text: true,
};

/// A client that has logged in. CONNECTED is in its output.
pub(crate) struct Connected {
    pub(crate) framed: Framed,
    pub(crate) decoder: Decoder,
    pub(crate) client: Client,
    pub(crate) tracked: Tracked,
    pub(crate) session_id: String,
}

struct Handshake<'a> {
    front: &'a Arc<Front>,
    config: &'a Config,
    origin: Origin,
    local: SocketAddr,
    certificate: Option<Certificate>,
    pending: Option<&'a PendingLogin>,
    framed: Framed,
}

/// `None` if the client was refused, was too slow, or left.
pub(crate) async fn open(
    accepted: Accepted,
    front: &Arc<Front>,
    config: &Config,
) -> Option<Connected> {
    let Accepted {
        socket,
        origin,
        pending,
        stop,
    } = accepted;
    let peer = origin.address;
    let shaking = async {
        let opened = listening::open_service(front, socket, &origin, SERVICE).await?;
        let handshake = Handshake {
            front,
            config,
            origin,
            local: opened.local,
            certificate: opened.certificate,
            pending: pending.as_ref(),
            framed: Framed::new(front, opened.socket, config.prefers_text, stop.clone()),
        };
        handshake.run().await
    };
    let timeout = front.config.handshake_timeout;
    let deadline = Instant::now() + timeout;
    let guarded = listening::guard_handshake(pending.as_ref(), deadline, Box::pin(shaking));
    match stop.run_until_cancelled(guarded).await? {
        Ok(Ok(connected)) => return connected,
        Ok(Err(error)) => tracing::debug!(%peer, %error, "STOMP connection lost in its handshake"),
        Err(_elapsed) => tracing::info!(%peer, ?timeout, "STOMP handshake took too long"),
    }
    None
}

fn bad_connect(detail: impl std::fmt::Display) -> Error {
    Error::new("Bad CONNECT", detail)
}

impl Handshake<'_> {
    async fn run(mut self) -> io::Result<Option<Connected>> {
        let settings = &self.front.config;
        let mut decoder = Decoder::new(Limits {
            head_bytes_max: HEAD_BYTES_MAX,
            headers_max: HEADERS_MAX,
            body_bytes_max: usize::try_from(settings.message_bytes_max).unwrap_or(usize::MAX),
        });
        let admitted = match self.first_frame(&mut decoder).await? {
            Ok(frame) => self.connect(frame).await,
            Err(error) => Err(error),
        };
        let mut framed = self.framed;
        let (client, tracked) = match admitted {
            Ok(admitted) => admitted,
            Err(error) => {
                tracing::info!(peer = %self.origin.address, detail = ?error.detail, "STOMP handshake failed");
                framed.send_error(&error, None);
                framed.finish().await;
                return Ok(None);
            }
        };
        let session_id = generated_name("session", Uuid::new_v4().as_bytes());
        let (version, heart_beats) = (framed.version, framed.heart_beats);
        decoder.version = Some(version);
        framed.send("CONNECTED", b"", |frame| {
            frame.header(
                "server",
                format!("{}/{}", settings.product, settings.version),
            );
            frame.header("session", &session_id);
            frame.header("heart-beat", heart_beats.answer());
            frame.header("version", version.as_str());
        });
        Ok(Some(Connected {
            framed,
            decoder,
            client,
            tracked,
            session_id,
        }))
    }

    async fn first_frame(&mut self, decoder: &mut Decoder) -> io::Result<Result<Frame, Error>> {
        let framed = &mut self.framed;
        self.pending.inspect(|pending| pending.progress());
        loop {
            framed.socket.readable().await?;
            framed.read(true)?;
            let decoded = decoder.decode(&mut framed.socket.input);
            let ahead = match decoded {
                Ok(Some(_)) => framed.socket.input.len(),
                _ => 0,
            };
            if framed.received_bytes > (LOGIN_BYTES_MAX + ahead) as u64 {
                let detail =
                    format!("A client may send at most {LOGIN_BYTES_MAX} bytes before its login");
                return Ok(Err(bad_connect(detail)));
            }
            if let Some(frame) = decoded.transpose() {
                return Ok(frame.map_err(Error::from));
            }
        }
    }

    async fn connect(&mut self, mut frame: Frame) -> Result<(Client, Tracked), Error> {
        if !matches!(frame.command, Command::Connect | Command::Stomp) {
            return Err(Error::new(
                "Illegal command",
                "You must log in using CONNECT first",
            ));
        }
        self.framed.version =
            Version::negotiate(frame.header("accept-version")).ok_or_else(|| {
                Error::new(
                    "Version mismatch",
                    format!("Supported versions are {}\n", Version::SUPPORTED),
                )
            })?;
        if self.framed.version == Version::V10 {
            frame.trim_values();
        }
        self.framed.heart_beats = HeartBeats::parse(frame.header("heart-beat").unwrap_or(b"0,0"))
            .ok_or_else(|| {
            header::invalid(
                "heart-beat",
                "two numbers of milliseconds, such as 10000,10000",
            )
        })?;
        let login = self.log_in(&frame).await?;
        self.pending.inspect(|pending| pending.finish());
        let front = self.front;
        front.check_level("STOMP").map_err(bad_connect)?;
        let vhost = frame.header("host").unwrap_or(self.config.vhost.as_bytes());
        let vhost = String::from_utf8_lossy(vhost);
        let name = front.admit(&login, &vhost).await.map_err(|limit| {
            let image = front.metadata.image();
            if image.vhosts.contains_key(&*vhost) && login.enters(&image, &vhost) {
                return bad_connect(limit);
            }
            bad_connect(format!("Virtual host '{vhost}' access denied"))
        })?;
        let client = Client::new(front.clone(), self.origin.clone(), login, name);
        let tracked = self.track(&client);
        let user = &client.user;
        if let Some(limit) = front.user_limit(user, "max-channels")
            && front
                .tracking
                .count_channels(Which::OfUser(user.clone()))
                .await as u64
                > limit
        {
            return Err(bad_connect(format!(
                "number of channels opened for user '{user}' has reached the maximum allowed user limit of ({limit})"
            )));
        }
        Ok((client, tracked))
    }

    async fn log_in(&self, frame: &Frame) -> Result<Login, Error> {
        let named = frame.header("login").map(String::from_utf8_lossy);
        let certificate = self
            .certificate
            .as_ref()
            .filter(|_| self.config.allows_certificate_login);
        let anonymous = self
            .front
            .config
            .anonymous
            .as_ref()
            .filter(|_| self.config.allows_anonymous);
        let (user, claim): (&str, _) = match (named.as_deref(), certificate, anonymous) {
            (Some(user), ..) => {
                let password = frame.header("passcode").unwrap_or_default();
                (user, Claim::Password { user, password })
            }
            (None, Some(certificate), _) => (&certificate.subject, Claim::Certificate(certificate)),
            (None, None, Some(anonymous)) => {
                let (user, password) = (&*anonymous.user, &*anonymous.password);
                (user, Claim::Password { user, password })
            }
            (None, None, None) => {
                return Err(bad_connect(
                    "Access refused: send the headers 'login' and 'passcode'",
                ));
            }
        };
        let login = self.front.log_in(&self.origin, "stomp", claim).await;
        login.ok_or_else(|| bad_connect(format!("Access refused for user '{user}'")))
    }

    /// The connection is listed with one channel, as in RabbitMQ.
    fn track(&self, client: &Client) -> Tracked {
        let framed = &self.framed;
        let web = if framed.socket.is_websocket() {
            "Web "
        } else {
            ""
        };
        let protocol = format!("{web}STOMP {}", framed.version.as_str().replace('.', "-"));
        let heartbeat_s = framed.heart_beats.interval().unwrap_or_default().as_secs();
        let product = (
            "product".to_owned(),
            Value::String("STOMP client".to_owned()),
        );
        let tracked = self.front.tracking.enter(tracking::Connection {
            client_properties: [product].into_iter().collect(),
            channel_max: 1,
            heartbeat_s: u16::try_from(heartbeat_s).unwrap_or(u16::MAX),
            ..tracking::Connection::of(client, self.local, protocol, wall_ms())
        });
        tracked.set_channels(1);
        tracked
    }
}
