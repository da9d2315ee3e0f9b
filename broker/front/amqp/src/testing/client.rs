//! A client that says exactly what a test wants said.

use std::net::SocketAddr;

use amqp_wire::content::{self, Header};
use amqp_wire::frame::{self, Frame, Kind};
use amqp_wire::method::{Method, basic, channel, connection};
use amqp_wire::{Content, Properties};
use broker_net::Stream;
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

pub struct Client {
    stream: Stream,
    input: BytesMut,
}

impl Client {
    pub async fn connect(address: SocketAddr) -> Self {
        let mut client = Self::connect_as(address, "guest:guest", "/").await;
        client.hear().await;
        client.open(1).await;
        client
    }

    /// Up to the answer to open.
    pub async fn connect_as(address: SocketAddr, login: &str, vhost: &str) -> Self {
        let (user, password) = login.split_once(':').unwrap();
        let mut client = Self::log_in_as(address, user, password, true).await;
        client.enter(vhost).await;
        client
    }

    /// From the answer to start-ok up to the answer to open.
    pub async fn enter(&mut self, vhost: &str) {
        let Method::Connection(connection::Method::Tune(_)) = self.hear().await else {
            panic!("expected tune");
        };
        let tune_ok = connection::TuneOk {
            channel_max: 2047,
            frame_max: 131_072,
            heartbeat: 0,
        };
        self.say(0, tune_ok).await;
        let open = connection::Open {
            virtual_host: vhost.into(),
            ..connection::Open::default()
        };
        self.say(0, open).await;
    }

    /// Up to the answer to start-ok.
    pub async fn log_in(address: SocketAddr, password: &str, notified: bool) -> Self {
        Self::log_in_as(address, "guest", password, notified).await
    }

    /// Up to the broker's start.
    pub async fn dial(address: SocketAddr) -> Self {
        Self::over(Stream::plain(TcpStream::connect(address).await.unwrap()).unwrap()).await
    }

    /// As [`Self::dial`], on an open connection.
    pub async fn over(stream: Stream) -> Self {
        let mut client = Self {
            stream,
            input: BytesMut::new(),
        };
        client.raw(&frame::PROTOCOL_HEADER).await;
        client
    }

    async fn log_in_as(address: SocketAddr, user: &str, password: &str, notified: bool) -> Self {
        let mut client = Self::dial(address).await;
        client
            .start("PLAIN", &format!("\0{user}\0{password}"), notified)
            .await;
        client
    }

    /// Hears the broker's start, and answers it.
    pub async fn start(&mut self, mechanism: &str, response: &str, notified: bool) {
        self.hear().await;
        let capabilities = [
            "authentication_failure_close",
            "consumer_cancel_notify",
            "connection.blocked",
        ]
        .map(|name| (name.into(), amqp_wire::Value::Bool(notified)));
        let capabilities = amqp_wire::Table(capabilities.to_vec());
        let start_ok = connection::StartOk {
            client_properties: amqp_wire::Table(vec![(
                "capabilities".into(),
                amqp_wire::Value::Table(capabilities),
            )]),
            mechanism: mechanism.into(),
            response: Bytes::from(response.to_owned()),
            locale: "en_US".into(),
        };
        self.say(0, start_ok).await;
    }

    pub async fn open(&mut self, number: u16) {
        self.say(number, channel::Open::default()).await;
        self.hear().await;
    }

    pub async fn raw(&mut self, bytes: &[u8]) {
        self.stream.writer.write_all(bytes).await.unwrap();
        self.stream.writer.flush().await.unwrap();
    }

    pub async fn say(&mut self, channel: u16, method: impl Into<Method>) {
        let mut out = BytesMut::new();
        method.into().write(&mut out, channel);
        self.raw(&out).await;
    }

    /// Says something on channel 1 and hears the answer.
    pub async fn ask(&mut self, method: impl Into<Method>) -> Method {
        self.say(1, method).await;
        self.hear().await
    }

    pub async fn publish(&mut self, publish: basic::Publish, properties: &Properties, body: &[u8]) {
        let mut out = BytesMut::new();
        let properties = properties.to_bytes();
        content::write(&mut out, 1, 131_072, &publish, &properties, body);
        self.raw(&out).await;
    }

    /// The next frame; `None` at the end of the stream.
    pub async fn frame(&mut self) -> Option<Frame> {
        loop {
            if let Some(frame) = frame::split(&mut self.input, 1 << 20).unwrap() {
                return Some(frame);
            }
            if self.stream.reader.read_buf(&mut self.input).await.unwrap() == 0 {
                return None;
            }
        }
    }

    pub async fn hear(&mut self) -> Method {
        let frame = self.frame().await.unwrap();
        assert_eq!(frame.kind, Kind::Method);
        Method::parse(frame.payload).unwrap()
    }

    /// The content that follows a method.
    pub async fn content(&mut self) -> Content {
        let header = Header::parse(self.frame().await.unwrap().payload).unwrap();
        let mut body = BytesMut::new();
        while (body.len() as u64) < header.body_size {
            body.extend_from_slice(&self.frame().await.unwrap().payload);
        }
        Content {
            properties: header.properties,
            body: body.freeze(),
        }
    }

    /// The next delivery and its body.
    pub async fn delivery(&mut self) -> (basic::Deliver, Content) {
        match self.hear().await {
            Method::Basic(basic::Method::Deliver(deliver)) => (deliver, self.content().await),
            other => panic!("expected a delivery, got {other:?}"),
        }
    }
}
