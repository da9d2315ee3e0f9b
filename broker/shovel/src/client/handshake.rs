//! From an open socket to an open virtual host.

use amqp_wire::method::{Method, connection};
use amqp_wire::session::FRAME_MIN;
use amqp_wire::{Table, Value, frame};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::connection::Socket;
use super::{Error, Peer, Uri, printable};

const FRAME_BYTES_MAX: u32 = 131_072;
const CHANNELS_MAX: u16 = 2047;
/// As in RabbitMQ's client. Heartbeats cannot be turned off, because nothing else notices a silent server.
const HEARTBEAT_S: u16 = 10;

const CAPABILITIES: [&str; 6] = [
    "publisher_confirms",
    "exchange_exchange_bindings",
    "basic.nack",
    "consumer_cancel_notify",
    "connection.blocked",
    "authentication_failure_close",
];

pub(super) struct Opened {
    pub(super) socket: Socket,
    /// Bytes that came after `connection.open-ok`.
    pub(super) input: BytesMut,
    pub(super) tuning: connection::TuneOk,
    pub(super) peer: Peer,
}

struct Exchange {
    socket: Socket,
    input: BytesMut,
}

pub(super) async fn shake(socket: Socket, uri: &Uri, name: &str) -> Result<Opened, Error> {
    use connection::Method as M;
    let input = BytesMut::new();
    let mut exchange = Exchange { socket, input };
    exchange.write(&frame::PROTOCOL_HEADER).await?;
    let M::Start(start) = exchange.receive().await? else {
        return Err(unexpected("connection.start"));
    };
    exchange.send(log_in(uri, &start, name)?.into()).await?;
    let M::Tune(tune) = exchange.receive().await? else {
        return Err(unexpected("connection.tune"));
    };
    let tuning = tuned(&tune, uri)?;
    exchange.send(tuning.clone().into()).await?;
    let vhost = uri.vhost.as_deref().unwrap_or("/");
    let open = connection::Open {
        virtual_host: vhost.into(),
        ..connection::Open::default()
    };
    exchange.send(open.into()).await?;
    let M::OpenOk(_) = exchange.receive().await? else {
        return Err(unexpected("connection.open-ok"));
    };
    Ok(Opened {
        socket: exchange.socket,
        input: exchange.input,
        tuning,
        peer: peer(uri, vhost, &start.server_properties),
    })
}

fn unexpected(wanted: &str) -> Error {
    Error::Protocol(format!("it sends another method in place of {wanted}"))
}

fn log_in(uri: &Uri, start: &connection::Start, name: &str) -> Result<connection::StartOk, Error> {
    let (mechanism, response) = if uri.is_external {
        ("EXTERNAL", String::new())
    } else {
        let user = uri.user.as_deref().unwrap_or("guest");
        let password = uri.password.as_ref().map_or("guest", |own| own.expose());
        ("PLAIN", format!("\0{user}\0{password}"))
    };
    let mut offered = start.mechanisms.split(|byte| *byte == b' ');
    if !offered.any(|offered| offered == mechanism.as_bytes()) {
        let why = format!("the server does not offer the mechanism {mechanism}");
        return Err(Error::Unusable(why));
    }
    let capabilities = CAPABILITIES.map(|name| (name.into(), Value::Bool(true)));
    let mut client_properties = Table::default();
    client_properties.set("product", "Millrace".into());
    client_properties.set("version", env!("CARGO_PKG_VERSION").into());
    client_properties.set("connection_name", name.to_owned().into());
    client_properties.set("capabilities", Value::Table(Table(capabilities.into())));
    Ok(connection::StartOk {
        client_properties,
        mechanism: mechanism.into(),
        response: Bytes::from(response),
        locale: "en_US".into(),
    })
}

/// 0 is the server's word for no limit.
fn tuned(tune: &connection::Tune, uri: &Uri) -> Result<connection::TuneOk, Error> {
    let frame_max = match tune.frame_max {
        0 => FRAME_BYTES_MAX,
        bytes if bytes < FRAME_MIN => {
            return Err(Error::Protocol(format!("its frame_max is {bytes}")));
        }
        bytes => bytes.min(FRAME_BYTES_MAX),
    };
    let channel_max = match tune.channel_max {
        0 => CHANNELS_MAX,
        channels => channels.min(CHANNELS_MAX),
    };
    let heartbeat = uri.heartbeat_s.filter(|seconds| *seconds > 0);
    Ok(connection::TuneOk {
        channel_max,
        frame_max,
        heartbeat: heartbeat.unwrap_or(HEARTBEAT_S),
    })
}

fn peer(uri: &Uri, vhost: &str, properties: &Table) -> Peer {
    let text = |name| {
        let text = properties.get(name)?.as_text()?;
        Some(printable(&amqp_wire::ShortStr::truncated(text)))
    };
    let product = ["product", "version"].into_iter().filter_map(text);
    Peer {
        uri: uri.public.clone(),
        vhost: vhost.to_owned(),
        cluster_name: text("cluster_name"),
        product: product.collect::<Vec<_>>().join(" "),
    }
}

impl Exchange {
    async fn send(&mut self, method: Method) -> Result<(), Error> {
        let mut out = BytesMut::new();
        method.write(&mut out, 0);
        self.write(&out).await
    }

    async fn write(&mut self, bytes: &[u8]) -> Result<(), Error> {
        let lost = |error: std::io::Error| Error::Lost(error.to_string());
        self.socket.write_all(bytes).await.map_err(lost)?;
        self.socket.flush().await.map_err(lost)
    }

    async fn receive(&mut self) -> Result<connection::Method, Error> {
        loop {
            let Ok(frame) = frame::split(&mut self.input, FRAME_BYTES_MAX as usize) else {
                let why =
                    "the server does not speak AMQP 0-9-1; check the port, and amqp:// or amqps://";
                return Err(Error::Unusable(why.to_owned()));
            };
            match frame {
                None => self.read().await?,
                Some(frame) if frame.kind == frame::Kind::Heartbeat => {}
                Some(frame) => return connection_method(frame),
            }
        }
    }

    async fn read(&mut self) -> Result<(), Error> {
        self.input.reserve(4096);
        match self.socket.read_buf(&mut self.input).await {
            Ok(0) => Err(Error::Lost(
                "the server hangs up in the handshake; check the login, and amqp:// or amqps://"
                    .to_owned(),
            )),
            Ok(_) => Ok(()),
            Err(error) => Err(Error::Lost(error.to_string())),
        }
    }
}

fn connection_method(frame: frame::Frame) -> Result<connection::Method, Error> {
    match (frame.kind, Method::parse(frame.payload)) {
        (frame::Kind::Method, Ok(Method::Connection(connection::Method::Close(close)))) => {
            Err(Error::closed(close.reply_code, &close.reply_text))
        }
        (frame::Kind::Method, Ok(Method::Connection(method))) => Ok(method),
        _ => Err(unexpected("the handshake")),
    }
}
