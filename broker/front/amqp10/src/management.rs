//! RabbitMQ's management over links: HTTP requests and responses as messages.
//!
//! A missing permission ends the session. Every other refusal is a status with a text.

mod bindings;
mod exchanges;
mod queues;

use std::borrow::Cow;

use amqp_wire::{ReplyCode, ShortStr, Table};
use amqp10_wire::message::{self, APPLICATION_PROPERTIES, Properties, VALUE};
use amqp10_wire::{Condition, Error, Items, Value, Writer, address};
use broker_queue::Caller;
use broker_vhost::Error as Refusal;
use broker_vhost::topology::{self, Client};
use bytes::{Bytes, BytesMut};
use tokio::time::timeout;

use crate::{convert, fault};

/// Bytes of a request. Its arguments must fit a frame of AMQP 0-9-1, and a token is smaller still.
const REQUEST_BYTES_MAX: usize = 128 << 10;
const TOKENS: &str = "/auth/tokens";

pub(crate) struct Request<'a> {
    id: Value<'a>,
    method: &'a str,
    target: &'a str,
    body: Value<'a>,
}

struct Response {
    status: u16,
    /// One encoded value.
    body: BytesMut,
}

enum Failure {
    Status(u16, String),
    Denied(Error),
}

type Answer = Result<Response, Failure>;

pub(crate) async fn carry_out(
    client: &Client,
    hosts: &Caller,
    request: &[u8],
) -> Result<Bytes, Error> {
    let request = Request::parse(request)?;
    let answering = async {
        let response = request.route(client, hosts).await?;
        if request.method != "GET" {
            // The client may use the change through any broker.
            client.front.metadata.await_others().await;
        }
        Ok(response)
    };
    let late = |_| Err(Failure::Status(503, "the operation timed out".to_owned()));
    let response = match timeout(client.front.config.operation_timeout, answering)
        .await
        .unwrap_or_else(late)
    {
        Ok(response) => response,
        Err(Failure::Status(status, text)) => Response::with(status, |to| to.string(&text)),
        Err(Failure::Denied(error)) => return Err(error),
    };
    Ok(request.reply(&response))
}

impl<'a> Request<'a> {
    pub(crate) fn parse(message: &'a [u8]) -> Result<Self, Error> {
        if message.len() > REQUEST_BYTES_MAX {
            let text = format!("a management request has at most {REQUEST_BYTES_MAX} bytes");
            return Err(Condition::MessageSizeExceeded.because(text));
        }
        let (properties, body) = message::request(message)?;
        let Properties {
            message_id: id,
            subject: Some(method),
            to: Some(target),
            reply_to: Some("$me"),
            ..
        } = properties
        else {
            let text = "a management request has its method in 'subject', its path in 'to', and '$me' in 'reply-to'";
            return Err(Condition::InvalidField.because(text));
        };
        Ok(Self {
            id,
            method,
            target,
            body,
        })
    }

    /// The token, if the request renews the connection's.
    pub(crate) fn token(&self) -> Option<&'a [u8]> {
        match (self.method, self.target, self.body) {
            ("PUT", TOKENS, Value::Binary(token)) => Some(token),
            _ => None,
        }
    }

    /// The reply 204.
    pub(crate) fn done(&self) -> Bytes {
        self.reply(&Response::done())
    }

    async fn route(&self, client: &Client, hosts: &Caller) -> Answer {
        let (path, query) = self.target.split_once('?').unwrap_or((self.target, ""));
        let segments: Vec<&str> = path.splitn(5, '/').collect();
        match (self.method, &segments[..]) {
            ("GET", ["", "queues", queue]) => queues::get(client, hosts, &decoded(queue)?).await,
            ("PUT", ["", "queues", queue]) => {
                queues::declare(client, hosts, &decoded(queue)?, self.body).await
            }
            ("DELETE", ["", "queues", queue]) => {
                queues::delete(client, hosts, &decoded(queue)?).await
            }
            ("DELETE", ["", "queues", queue, "messages"]) => {
                queues::purge(client, hosts, &decoded(queue)?).await
            }
            ("PUT", ["", "exchanges", exchange]) => {
                exchanges::declare(client, &decoded(exchange)?, self.body).await
            }
            ("DELETE", ["", "exchanges", exchange]) => {
                exchanges::delete(client, &decoded(exchange)?).await
            }
            ("POST", ["", "bindings"]) => bindings::add(client, self.body).await,
            ("GET", ["", "bindings"]) => bindings::list(client, query),
            ("DELETE", ["", "bindings", binding]) => bindings::remove(client, binding).await,
            ("PUT", _) if path == TOKENS => Err(bad("a token must be a binary")),
            (method, _) => Err(Failure::Status(
                404,
                format!("no management operation {method} {path}"),
            )),
        }
    }

    fn reply(&self, response: &Response) -> Bytes {
        let mut out = BytesMut::new();
        let status = response.status.to_string();
        let properties = Properties {
            subject: Some(&status),
            correlation_id: self.id,
            ..Properties::default()
        };
        properties.write(&mut out);
        let mut to = Writer::new(&mut out);
        to.descriptor(APPLICATION_PROPERTIES).map(|to| {
            to.string("http:response").string("1.1");
        });
        to.descriptor(VALUE);
        out.extend_from_slice(&response.body);
        out.freeze()
    }
}

impl Response {
    fn with(
        status: u16,
        value: impl for<'w, 'o> FnOnce(&'w mut Writer<'o>) -> &'w mut Writer<'o>,
    ) -> Self {
        let mut body = BytesMut::new();
        value(&mut Writer::new(&mut body));
        Self { status, body }
    }

    fn done() -> Self {
        Self::with(204, |to| to.null())
    }
}

impl<E: Into<Refusal>> From<E> for Failure {
    fn from(refusal: E) -> Self {
        use machine::metadata::command::Refusal::Inequivalent;
        use topology::Error as E;
        let refusal = refusal.into();
        if fault::is_denial(&refusal) {
            return Self::Denied(fault::error(&refusal));
        }
        let status = match (&refusal, refusal.code()) {
            (Refusal::Topology(E::Refused(Inequivalent(_))), _) => 409,
            (Refusal::Topology(E::NoQueue { .. }), _) => 404,
            (_, ReplyCode::AccessRefused) => 403,
            (_, ReplyCode::InternalError) => 503,
            _ => 400,
        };
        Self::Status(status, refusal.to_string())
    }
}

fn bad(text: impl ToString) -> Failure {
    Failure::Status(400, text.to_string())
}

fn decoded(segment: &str) -> Result<Cow<'_, str>, Failure> {
    let name = address::decode(segment)
        .ok_or_else(|| bad(format!("'{segment}' is not percent-encoded UTF-8")))?;
    checked_name(&name)?;
    Ok(name)
}

fn checked_name(name: &str) -> Result<&str, Failure> {
    if name.contains(['\r', '\n']) {
        return Err(bad(format!(
            "Bad name '{name}': line feed and carriage return characters not allowed"
        )));
    }
    checked_key(name)
}

fn checked_key(key: &str) -> Result<&str, Failure> {
    match key.len() <= ShortStr::LEN_MAX {
        true => Ok(key),
        false => Err(bad(format!(
            "a name or a key has at most {} bytes",
            ShortStr::LEN_MAX
        ))),
    }
}

/// The body of a request: a map that has only known keys.
struct Form<'a>(Items<'a>);

impl<'a> Form<'a> {
    fn of(body: Value<'a>, known: &[&str]) -> Result<Self, Failure> {
        let Value::Map(entries) = body else {
            return Err(bad("the body of the request must be a map"));
        };
        let mut names = entries
            .pairs()
            .map(|(name, _)| name.as_text().unwrap_or_default());
        match names.find(|name| !known.contains(name)) {
            Some(name) => Err(bad(format!(
                "bad property '{name}'; expected {}",
                known.join(", ")
            ))),
            None => Ok(Self(entries)),
        }
    }

    fn flag(&self, name: &str, default: bool) -> Result<bool, Failure> {
        match self.0.get(name) {
            None => Ok(default),
            Some(Value::Bool(is)) => Ok(is),
            Some(_) => Err(bad(format!("the property '{name}' must be a boolean"))),
        }
    }

    fn text(&self, name: &str) -> Result<Option<&'a str>, Failure> {
        let text = |value: Value<'a>| {
            value
                .as_text()
                .ok_or_else(|| bad(format!("the property '{name}' must be a string")))
        };
        self.0.get(name).map(text).transpose()
    }

    /// An argument that cannot be kept is refused, because it may ask for a protection.
    fn arguments(&self) -> Result<Table, Failure> {
        match self.0.get("arguments").unwrap_or_default() {
            Value::Null => Ok(Table::default()),
            Value::Map(entries) => Some(convert::table(entries))
                .filter(|table| table.0.len() * 2 == entries.len())
                .ok_or_else(|| bad("unsupported argument: AMQP 0-9-1 has no such name or type")),
            _ => Err(bad("the property 'arguments' must be a map")),
        }
    }
}
