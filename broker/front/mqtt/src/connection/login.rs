//! From accept to CONNACK, in bounded time and memory.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use broker_auth::{Login, Origin};
use broker_net::socket::{Read, Socket};
use broker_net::{Certificate, PendingLogin};
use broker_vhost::listening::{self, Accepted, Opened};
use broker_vhost::login::Claim;
use broker_vhost::revocation::{self, Revocation};
use broker_vhost::slow::Pace;
use broker_vhost::topology::Client;
use bytes::BytesMut;
use machine::metadata::image::Image;
use machine::value::Value;
use mqtt_wire::{Auth, ConnAck, Connect, Encoder, Reason, Version, Violation};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::{Aliases, Connection, End, Output, tracked};
use crate::inbound::Inbound;
use crate::outbound::{Outbound, Saved};
use crate::sessions::{self, Command, LocalOwner};
use crate::statistics::Traffic;
use crate::subscriptions::Subscriptions;
use crate::{Mqtt, names, scope};

/// The limit of a CONNECT.
const CONNECT_BYTES_MAX: usize = 64 << 10;

const SUBPROTOCOLS: &[&str] = &["mqtt", "mqttv3.1"];

/// The authentication method whose data is a token. With it a client can renew its token.
const TOKEN_METHOD: &str = "OAUTH2-JWT";

/// A client that has logged in and may enter its virtual host.
struct Admitted {
    socket: Socket,
    local: SocketAddr,
    connect: Connect,
    client: Client,
    client_id: String,
}

/// `None` if the client was refused or has left.
pub(super) async fn open(
    mqtt: Arc<Mqtt>,
    accepted: Accepted,
) -> Option<(Box<Connection>, LocalOwner)> {
    let mqtt = &mqtt;
    let Accepted {
        socket,
        origin,
        pending,
        stop,
    } = accepted;
    let (front, peer) = (&mqtt.front, origin.address);
    let access_changes = revocation::watch_changes(front);
    let admitting = async {
        let opened = listening::open(front, socket, &origin, SUBPROTOCOLS).await?;
        admit(mqtt, opened, &origin, pending.as_ref()).await
    };
    let deadline = Instant::now() + front.config.handshake_timeout;
    let admitting = listening::guard_handshake(pending.as_ref(), deadline, Box::pin(admitting));
    let admitted = match stop.run_until_cancelled(admitting).await? {
        Ok(admitted) => admitted
            .inspect_err(
                |error| tracing::debug!(%peer, %error, "MQTT connection lost before its login"),
            )
            .ok()??,
        Err(_elapsed) => {
            tracing::info!(%peer, "MQTT login took too long");
            return None;
        }
    };
    let Admitted {
        socket,
        local,
        connect,
        client,
        client_id,
    } = admitted;
    let Some((local_owner, owner)) = mqtt.sessions.enter() else {
        let fenced = Violation::new(
            Reason::SERVER_UNAVAILABLE,
            "this broker is fenced; connect to another one",
        );
        refuse(socket, connect.encoder(), &fenced, peer).await;
        return None;
    };
    let config = &mqtt.config;
    let expiry_s = match connect.version {
        Version::V5 => connect
            .session_expiry_s
            .unwrap_or(0)
            .min(config.session_expiry_max_s),
        _ if connect.clean_start => 0,
        _ => config.session_expiry_max_s,
    };
    let mut connection = Box::new(Connection {
        mqtt: mqtt.clone(),
        key: sessions::key(&scope::of(&client), &client_id),
        number: owner.connection,
        expiry_s,
        renews_token: connect.auth_method.is_some(),
        token_will: None,
        has_lost_will: false,
        is_bridge: connect.is_bridge,
        output: Output::default(),
        encoder: connect.encoder(),
        aliases: Aliases::new(config.topic_aliases_max, connect.topic_aliases_max),
        pace: Pace::new(front),
        revocation: Revocation::new(&client, access_changes.clone()),
        access_changes,
        tracked: tracked::track(&client, &client_id, &connect, (&socket, local)),
        silence_max: (connect.keep_alive_s > 0)
            .then(|| Duration::from_millis(u64::from(connect.keep_alive_s) * 1_500)),
        received_at: Instant::now(),
        received_bytes: 0,
        traffic: Traffic::default(),
        pause: None,
        queues: None,
        publisher: None,
        rests_at: None,
        inbound: Inbound::default(),
        deferred: VecDeque::new(),
        last_retained: crate::retained::LastWrite::None,
        subscriptions: Subscriptions::new(&client_id, false, Vec::new()),
        member: None,
        replays: VecDeque::new(),
        reports_at: None,
        outbound: Outbound::resumed(window(mqtt, &connect), Saved::default()).0,
        client_id: client_id.into(),
        client,
        socket,
    });
    match Box::pin(connection.begin(&connect, owner, &stop)).await {
        Ok(()) => Some((connection, local_owner)),
        Err(refusal) => {
            Box::pin(connection.leave_refused(*refusal, &stop)).await;
            None
        }
    }
}

/// The deliveries that the client may have unfinished.
pub(super) fn window(mqtt: &Mqtt, connect: &Connect) -> u16 {
    mqtt.config
        .prefetch
        .min(connect.receive_max.unwrap_or(u16::MAX))
}

async fn admit(
    mqtt: &Mqtt,
    opened: Opened,
    origin: &Origin,
    pending: Option<&PendingLogin>,
) -> io::Result<Option<Admitted>> {
    let Opened {
        mut socket,
        local,
        certificate,
    } = opened;
    let connect = loop {
        match mqtt_wire::decode_connect(&mut socket.input, CONNECT_BYTES_MAX) {
            Ok(Some(connect)) => break connect,
            Ok(None) => {}
            Err(violation) => {
                let unknown = (violation.reason == Reason::UNSUPPORTED_PROTOCOL_VERSION)
                    .then_some(Version::V311);
                match mqtt_wire::announced_version(&socket.input).or(unknown) {
                    Some(version) => {
                        refuse(socket, Encoder::new(version), &violation, origin.address).await
                    }
                    None => {
                        tracing::info!(peer = %origin.address, %violation, "the client does not speak MQTT")
                    }
                }
                return Ok(None);
            }
        }
        socket.readable().await?;
        if socket.try_read_little()? == Read::End {
            return Ok(None);
        }
    };
    pending.inspect(|pending| pending.progress());
    match identify(mqtt, &connect, origin, (local.port(), certificate.as_ref())).await {
        Ok((client, client_id)) => {
            pending.inspect(|pending| pending.finish());
            Ok(Some(Admitted {
                socket,
                local,
                connect,
                client,
                client_id,
            }))
        }
        Err(violation) => {
            refuse(socket, connect.encoder(), &violation, origin.address).await;
            Ok(None)
        }
    }
}

pub(super) async fn refuse(
    socket: Socket,
    encoder: Encoder,
    violation: &Violation,
    peer: SocketAddr,
) {
    tracing::info!(%peer, reason = ?violation.text, "MQTT connection refused");
    let mut output = BytesMut::new();
    encoder.conn_ack(
        &ConnAck::refusal(violation.reason, &violation.text),
        &mut output,
    );
    socket.finish(output).await;
}

async fn identify(
    mqtt: &Mqtt,
    connect: &Connect,
    origin: &Origin,
    (port, certificate): (u16, Option<&Certificate>),
) -> Result<(Client, String), Violation> {
    let front = &mqtt.front;
    front
        .check_level("MQTT")
        .map_err(|text| Violation::new(Reason::SERVER_UNAVAILABLE, text))?;
    let client_id = match connect.client_id.as_str() {
        "" => Uuid::new_v4().simple().to_string(),
        // Queue names lose their line breaks, so two such clients could share a queue.
        given if given.len() > names::CLIENT_ID_BYTES_MAX || given.contains(['\r', '\n']) => {
            let text = format!(
                "a client id has at most {} bytes, and no line break",
                names::CLIENT_ID_BYTES_MAX
            );
            return Err(Violation::new(Reason::CLIENT_IDENTIFIER_NOT_VALID, text));
        }
        given => given.to_owned(),
    };
    if connect
        .will
        .as_ref()
        .is_some_and(|will| will.topic.len() > names::BYTES_MAX)
    {
        let text = format!(
            "the topic of the will is longer than the limit of {} bytes",
            names::BYTES_MAX
        );
        return Err(Violation::new(Reason::TOPIC_NAME_INVALID, text));
    }
    let given = connect.user_name.as_ref().map(mqtt_wire::Text::as_str);
    let (named_vhost, user) = match given.and_then(|given| given.rsplit_once(':')) {
        Some((vhost, user)) => (Some(vhost), Some(user)),
        None => (None, given),
    };
    let claim = claim(mqtt, connect, user, certificate)?;
    let wrong = || Violation::new(Reason::BAD_USER_NAME_OR_PASSWORD, "the login was refused");
    let mut login: Login = front
        .log_in(origin, "mqtt", claim)
        .await
        .ok_or_else(wrong)?;
    login.client_id = Some(names::in_permissions(&client_id).into());
    let image = front.metadata.image();
    let by_certificate = matches!(claim, Claim::Certificate(_))
        .then(|| mapped(&image, "mqtt_default_vhosts", &login.name));
    let vhost = (named_vhost.or_else(|| by_certificate.flatten()))
        .or_else(|| mapped(&image, "mqtt_port_to_vhost_mapping", &port.to_string()))
        .unwrap_or(&mqtt.config.vhost);
    let vhost = front.admit(&login, vhost).await.map_err(|text| {
        let reason = match image.vhosts.contains_key(vhost) {
            false => Reason::BAD_USER_NAME_OR_PASSWORD,
            true if login.enters(&image, vhost) => Reason::QUOTA_EXCEEDED,
            true => Reason::NOT_AUTHORIZED,
        };
        Violation::new(reason, text)
    })?;
    Ok((
        Client::new(front.clone(), origin.clone(), login, vhost),
        client_id,
    ))
}

fn claim<'a>(
    mqtt: &'a Mqtt,
    connect: &'a Connect,
    user: Option<&'a str>,
    certificate: Option<&'a Certificate>,
) -> Result<Claim<'a>, Violation> {
    if let Some(method) = &connect.auth_method {
        return match connect
            .auth_data
            .as_deref()
            .filter(|_| method.as_str() == TOKEN_METHOD)
        {
            Some(token) => Ok(Claim::Token(token)),
            None => {
                let text = format!(
                    "the only authentication method is {TOKEN_METHOD}, with a token as its data"
                );
                Err(Violation::new(Reason::BAD_AUTHENTICATION_METHOD, text))
            }
        };
    }
    let config = &mqtt.config;
    let certificate = certificate.filter(|_| config.allows_certificates);
    let anonymous = mqtt
        .front
        .config
        .anonymous
        .as_ref()
        .filter(|_| config.allows_anonymous);
    match (user, connect.password.as_deref(), certificate, anonymous) {
        (Some(user), Some(password), _, _) => Ok(Claim::Password { user, password }),
        (None, None, Some(certificate), _) => Ok(Claim::Certificate(certificate)),
        (None, None, None, Some(of)) => Ok(Claim::Password {
            user: &of.user,
            password: &of.password,
        }),
        _ => {
            mqtt.front.metrics.attempts.count("mqtt", false);
            Err(Violation::new(
                Reason::BAD_USER_NAME_OR_PASSWORD,
                "the client must give a user name and a password",
            ))
        }
    }
}

/// A virtual host from one of RabbitMQ's global parameters.
fn mapped<'a>(image: &'a Image, parameter: &str, key: &str) -> Option<&'a str> {
    let Value::Table(mapping) = image.parameters.get("global")?.get(parameter)? else {
        return None;
    };
    match mapping.get(key)? {
        Value::String(vhost) => Some(vhost),
        _ => None,
    }
}

impl Connection {
    pub(super) fn accept(&mut self, connect: &Connect, session_present: bool) {
        let config = &self.mqtt.config;
        let conn_ack = ConnAck {
            session_present,
            session_expiry_s: Some(self.expiry_s),
            packet_bytes_max: u32::try_from(config.packet_bytes_max).ok(),
            assigned_client_id: connect.client_id.is_empty().then_some(&self.client_id),
            topic_aliases_max: config.topic_aliases_max,
            auth_method: self.renews_token.then_some(TOKEN_METHOD),
            ..ConnAck::default()
        };
        self.encoder.conn_ack(&conn_ack, self.output.buffer());
    }

    /// AUTH.
    pub(super) async fn renew_token(&mut self, auth: &Auth) -> Result<(), End> {
        let has_method = auth
            .method
            .as_ref()
            .is_some_and(|method| method.as_str() == TOKEN_METHOD);
        if !(self.renews_token && has_method && auth.reason == Reason::RE_AUTHENTICATE) {
            let text = format!(
                "AUTH only renews the token of a client that has connected with the method {TOKEN_METHOD}"
            );
            return Err(End::refused(Reason::PROTOCOL_ERROR, text));
        }
        self.revocation
            .renew(&self.client, auth.data.as_deref().unwrap_or_default())
            .await?;
        let (wills, client) = (&self.mqtt.wills, &self.client);
        if self
            .token_will
            .take_if(|will| !wills.is_allowed(client, will))
            .is_some()
        {
            self.has_lost_will = true;
            let discard = Command::DiscardWill {
                connection: self.number,
            };
            let discarding = self.mqtt.sessions.ask(&self.key, discard);
            timeout(self.client.front.config.operation_timeout, discarding).await?;
        }
        self.review_access().await?;
        self.encoder
            .auth(Reason::SUCCESS, TOKEN_METHOD, None, self.output.buffer());
        Ok(())
    }
}
