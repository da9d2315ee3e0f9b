//! An AMQP 0-9-1 client: a connection to any broker, with one channel.

pub(crate) mod queue;
mod socket;

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use amqp_wire::method::{Method, basic, channel, connection};
use amqp_wire::{Properties, Table, Value, content};
use bytes::{Bytes, BytesMut};
use serde_json::json;
use simulated_os::{net, random, time};

use self::socket::Socket;
use super::{ADDRESS, admin, back_off};
use crate::check::{self, ensure};
use crate::cluster::{AMQP_PORT, Broker, Cluster};

const USER: &str = "amqp";
const PASSWORD: &str = "password";
const CHANNEL: u16 = 1;
const FRAME_MAX: u32 = 4_096;
/// The reply codes that blame the client.
const CLIENT_ERRORS: [u16; 7] = [406, 501, 502, 503, 504, 505, 540];

/// Each error ends the connection.
#[derive(Debug)]
pub(crate) enum Error {
    Lost,
    TimedOut,
    /// The broker has closed the channel or the connection.
    Closed(u16, String),
    /// The broker has cancelled the consumer.
    Cancelled,
}

pub(crate) struct Delivery {
    pub(crate) tag: u64,
    pub(crate) is_redelivered: bool,
    pub(crate) headers: Table,
    pub(crate) body: Bytes,
}

/// A frame that a broker sends without a request.
pub(crate) enum Event {
    Delivered(Delivery),
    Confirmed {
        tag: u64,
        is_multiple: bool,
        is_ack: bool,
    },
    Returned,
}

/// Dropping it closes the socket, as the crash of a client does.
pub(crate) struct Connection {
    pub(crate) broker: i32,
    /// For the answer to a method.
    pub(crate) timeout: Duration,
    socket: Socket,
    events: VecDeque<Event>,
}

enum Incoming {
    Event(Event),
    Answer(Method),
}

pub(crate) async fn create_user(cluster: &Cluster) {
    let all = json!({"configure": ".*", "write": ".*", "read": ".*"});
    let user = json!({"password": PASSWORD, "grants": {"permissions": {"/": all}}});
    admin::insist(cluster, "PUT", &format!("/v1/users/{USER}"), &user).await;
}

impl Connection {
    /// Waits until any broker accepts the user of [`create_user`].
    pub(crate) async fn open(cluster: &Cluster) -> Self {
        loop {
            let attempt = Self::try_open(cluster.any_broker());
            if let Some(Ok(connection)) = time::timeout(Duration::from_secs(3), attempt).await {
                return connection;
            }
            back_off().await;
        }
    }

    async fn try_open(broker: &Broker) -> Result<Self, Error> {
        let stream = net::connect(ADDRESS, broker.address(AMQP_PORT)).await;
        let heartbeat = *random::pick(&[2, 10, 60]);
        let mut opened = Self {
            broker: broker.id,
            timeout: Duration::from_secs(*random::pick(&[3, 15, 60])),
            socket: Socket::new(stream.map_err(|_| Error::Lost)?, heartbeat),
            events: VecDeque::new(),
        };
        opened.answer().await?;
        opened.send_on(0, login());
        opened.answer().await?;
        let tune = connection::TuneOk {
            channel_max: CHANNEL,
            frame_max: FRAME_MAX,
            heartbeat,
        };
        opened.send_on(0, tune);
        let open = connection::Open {
            virtual_host: "/".into(),
            ..Default::default()
        };
        opened.send_on(0, open);
        opened.answer().await?;
        opened.call(channel::Open::default()).await?;
        Ok(opened)
    }

    pub(crate) fn send(&self, method: impl Into<Method>) {
        self.send_on(CHANNEL, method);
    }

    /// Keeps the events that arrive before the answer.
    pub(crate) async fn call(&mut self, method: impl Into<Method>) -> Result<Method, Error> {
        self.send(method);
        let answer = time::timeout(self.timeout, self.answer()).await;
        answer.unwrap_or(Err(Error::TimedOut))
    }

    /// A mandatory, persistent message.
    pub(crate) fn publish(&self, exchange: &str, routing_key: &str, headers: Table, body: &[u8]) {
        let method = basic::Publish {
            exchange: exchange.into(),
            routing_key: routing_key.into(),
            mandatory: true,
            ..Default::default()
        };
        let properties = Properties {
            delivery_mode: Some(2),
            headers: (!headers.is_empty()).then_some(headers),
            ..Default::default()
        };
        let mut encoded = BytesMut::new();
        properties.write(&mut encoded);
        self.socket
            .write(|out| content::write(out, CHANNEL, FRAME_MAX as usize, &method, &encoded, body));
    }

    /// `None` if there is no event until `deadline`.
    pub(crate) async fn next_event(&mut self, deadline: Duration) -> Result<Option<Event>, Error> {
        if let Some(event) = self.events.pop_front() {
            return Ok(Some(event));
        }
        match time::timeout(deadline.saturating_sub(time::now()), self.receive()).await {
            None => Ok(None),
            Some(Ok(Incoming::Event(event))) => Ok(Some(event)),
            Some(Ok(Incoming::Answer(method))) => {
                check::fail("an answer has a request", method.name());
                Err(Error::Lost)
            }
            Some(Err(error)) => Err(error),
        }
    }

    pub(crate) async fn close(mut self) -> Result<(), Error> {
        self.send_on(0, connection::Close::default());
        let answer = time::timeout(self.timeout, self.answer()).await;
        answer.unwrap_or(Err(Error::TimedOut)).map(drop)
    }

    fn send_on(&self, channel: u16, method: impl Into<Method>) {
        self.socket.write(|out| method.into().write(out, channel));
    }

    async fn answer(&mut self) -> Result<Method, Error> {
        loop {
            match self.receive().await? {
                Incoming::Event(event) => self.events.push_back(event),
                Incoming::Answer(method) => return Ok(method),
            }
        }
    }

    /// Cancelling it loses nothing.
    async fn receive(&mut self) -> Result<Incoming, Error> {
        use {basic::Method as B, channel::Method as Ch, connection::Method as Co};
        loop {
            let (method, headers, body) = self.socket.read().await?;
            let delivered = |tag, is_redelivered| {
                Event::Delivered(Delivery {
                    tag,
                    is_redelivered,
                    headers,
                    body,
                })
            };
            let confirmed = |tag, is_multiple, is_ack| Event::Confirmed {
                tag,
                is_multiple,
                is_ack,
            };
            return Ok(Incoming::Event(match &method {
                Method::Basic(B::Deliver(deliver)) => {
                    delivered(deliver.delivery_tag, deliver.redelivered)
                }
                Method::Basic(B::GetOk(got)) => {
                    self.events
                        .push_back(delivered(got.delivery_tag, got.redelivered));
                    return Ok(Incoming::Answer(method));
                }
                Method::Basic(B::Ack(ack)) => confirmed(ack.delivery_tag, ack.multiple, true),
                Method::Basic(B::Nack(nack)) => confirmed(nack.delivery_tag, nack.multiple, false),
                Method::Basic(B::Return(_)) => Event::Returned,
                Method::Basic(B::Cancel(_)) => return Err(Error::Cancelled),
                Method::Channel(Ch::Close(close)) => {
                    return Err(closed(close.reply_code, &close.reply_text));
                }
                Method::Connection(Co::Close(close)) => {
                    return Err(closed(close.reply_code, &close.reply_text));
                }
                Method::Connection(Co::Blocked(_) | Co::Unblocked(_)) => continue,
                _ => return Ok(Incoming::Answer(method)),
            }));
        }
    }
}

fn login() -> connection::StartOk {
    let capabilities = ["consumer_cancel_notify", "connection.blocked", "basic.nack"];
    let capabilities = capabilities.map(|name| (name.into(), Value::Bool(true)));
    let capabilities = Value::Table(Table(capabilities.into()));
    connection::StartOk {
        client_properties: Table(vec![("capabilities".into(), capabilities)]),
        mechanism: "PLAIN".into(),
        response: format!("\0{USER}\0{PASSWORD}").into(),
        locale: "en_US".into(),
    }
}

fn closed(code: u16, text: &str) -> Error {
    // These get 406 too: a consumer of a stream without a leader, and a deletion whose condition does not hold.
    let states = ["does not have a running leader", "not empty", "in use"];
    ensure!(
        !CLIENT_ERRORS.contains(&code) || states.iter().any(|state| text.ends_with(state)),
        "a valid request is accepted",
        "{code} {text}"
    );
    Error::Closed(code, text.to_owned())
}

impl Delivery {
    pub(crate) fn number(&self, header: &str) -> Option<i64> {
        self.headers.get(header)?.as_int()
    }

    pub(crate) fn text(&self, header: &str) -> Option<&str> {
        self.headers.get(header)?.as_text()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost => f.write_str("a lost connection"),
            Self::TimedOut => f.write_str("a timeout"),
            Self::Closed(code, text) => write!(f, "{code} {text}"),
            Self::Cancelled => f.write_str("basic.cancel"),
        }
    }
}
