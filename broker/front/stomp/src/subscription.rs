//! The queue and consumer options in the headers of SUBSCRIBE and SEND.

use amqp_wire::method::queue::Declare;
use amqp_wire::{Table, Value};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use bytes::Bytes;
use md5::{Digest as _, Md5};
use stomp_wire::destination::TEMP_QUEUE_PREFIX;
use stomp_wire::{Command, Destination, Frame};
use uuid::Uuid;

use crate::error::Error;
use crate::header::{invalid, number, short};

const ID_BYTES_MAX: usize = 1024;

const TEXT_ARGUMENTS: [&str; 4] = [
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-max-age",
    "x-queue-type",
];
const NUMBER_ARGUMENTS: [&str; 7] = [
    "x-expires",
    "x-max-length",
    "x-max-length-bytes",
    "x-max-priority",
    "x-message-ttl",
    "x-stream-filter-size-bytes",
    "x-stream-max-segment-size-bytes",
];

/// RabbitMQ's consumer tag: `T_` and the id, or `Q_` and the destination of a subscription without an id.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Tag(pub(crate) Bytes);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Ack {
    #[default]
    Auto,
    Cumulative,
    Individual,
}

/// How a subscription consumes.
#[derive(Debug, Default)]
pub(crate) struct Options {
    pub(crate) ack: Ack,
    /// 0 is no limit.
    pub(crate) prefetch: u16,
    pub(crate) arguments: Table,
}

// === impl Tag ===

impl Tag {
    /// The subscription that SUBSCRIBE or UNSUBSCRIBE names.
    pub(crate) fn of(frame: &Frame) -> Result<Self, Error> {
        let command = frame.command.name();
        match (frame.header("id"), frame.header("destination")) {
            (Some(id), _) if id.starts_with(TEMP_QUEUE_PREFIX.as_bytes()) => {
                let detail = format!("{command} 'id' may not start with {TEMP_QUEUE_PREFIX}\n");
                Err(Error::new("Invalid id", detail))
            }
            (Some(id), _) if id.len() > ID_BYTES_MAX => {
                Err(invalid("id", &format!("at most {ID_BYTES_MAX} bytes")))
            }
            (Some(id), _) => Ok(Self([b"T_", id].concat().into())),
            (None, _) if is_durable(frame) => {
                let detail = "Header 'id' is required for durable subscriptions";
                Err(Error::new("Missing Header", detail))
            }
            (None, Some(destination)) => Ok(Self([b"Q_", destination].concat().into())),
            (None, None) => {
                let detail = format!("{command} must include a 'destination' or 'id' header");
                Err(Error::new("Missing destination or id", detail))
            }
        }
    }

    pub(crate) fn of_temp_queue(name: &str) -> Self {
        Self(format!("T_{TEMP_QUEUE_PREFIX}{name}").into())
    }

    pub(crate) fn id(&self) -> Option<&[u8]> {
        self.0.strip_prefix(b"T_")
    }

    /// The id, or the destination.
    pub(crate) fn name(&self) -> &[u8] {
        &self.0[2..]
    }

    /// The subscription's name in error texts.
    pub(crate) fn describe(&self) -> String {
        let header = self.id().map_or("destination", |_| "id");
        format!("\"{header}='{}'\"", String::from_utf8_lossy(self.name()))
    }
}

// === impl Options ===

impl Options {
    pub(crate) fn of(frame: &Frame) -> Result<Self, Error> {
        let ack = match frame.header("ack") {
            None | Some(b"auto") => Ack::Auto,
            Some(b"client") => Ack::Cumulative,
            Some(b"client-individual") => Ack::Individual,
            Some(_) => return Err(invalid("ack", "auto, client or client-individual")),
        };
        let prefetch = frame.header("prefetch-count").unwrap_or(b"0");
        let prefetch =
            u16::try_from(number::<u64>("prefetch-count", prefetch)?).unwrap_or(u16::MAX);
        let mut arguments = Table::default();
        if let Some(offset) = frame.header("x-stream-offset") {
            arguments.set("x-stream-offset", stream_offset(offset)?);
        }
        if let Some(filters) = frame.header("x-stream-filter") {
            let filters = filters.split(|byte| *byte == b',').map(text).collect();
            arguments.set("x-stream-filter", Value::Array(filters));
        }
        if let Some(matches) = frame.flag("x-stream-match-unfiltered") {
            arguments.set("x-stream-match-unfiltered", Value::Bool(matches));
        }
        if let Some(priority) = frame.header("x-priority") {
            arguments.set("x-priority", Value::I64(number("x-priority", priority)?));
        }
        Ok(Self {
            ack,
            prefetch,
            arguments,
        })
    }
}

fn stream_offset(value: &[u8]) -> Result<Value, Error> {
    if let Some(offset) = value.strip_prefix(b"offset=") {
        number("x-stream-offset", offset).map(Value::I64)
    } else if let Some(seconds) = value.strip_prefix(b"timestamp=") {
        number("x-stream-offset", seconds).map(Value::Timestamp)
    } else {
        Ok(text(value))
    }
}

fn text(value: &[u8]) -> Value {
    Value::LongStr(Bytes::copy_from_slice(value))
}

/// `persistent` is the former name of `durable` in SUBSCRIBE and UNSUBSCRIBE.
pub(crate) fn is_durable(frame: &Frame) -> bool {
    frame.flag("durable") == Some(true) || frame.flag("persistent") == Some(true)
}

/// The queue that `frame` declares for `destination`, if any. `exists` tells whether there is a queue of some name.
pub(crate) fn declaration(
    frame: &Frame,
    destination: &Destination,
    exists: impl Fn(&str) -> bool,
) -> Result<Option<Declare>, Error> {
    let is_subscribe = frame.command == Command::Subscribe;
    let (queue, durable, exclusive, auto_delete) = match destination {
        Destination::Queue(name) => {
            let former = frame.flag("persistent").filter(|_| is_subscribe);
            let durable = frame.flag("durable").or(former).unwrap_or(true);
            (name.as_str().into(), durable, !durable, !durable)
        }
        Destination::Topic(key) | Destination::Exchange { key, .. } if is_subscribe => {
            let durable = is_durable(frame);
            let name = match (frame.header("x-queue-name"), frame.header("id")) {
                (Some(name), _) => short("x-queue-name", name)?,
                (None, Some(id)) if durable => durable_name(key, id, exists).as_str().into(),
                (None, _) => generated_name("stomp-subscription", Uuid::new_v4().as_bytes())
                    .as_str()
                    .into(),
            };
            let exclusive = !durable && matches!(destination, Destination::Exchange { .. });
            (name, durable, exclusive, true)
        }
        _ => return Ok(None),
    };
    let mut arguments = Table::default();
    for name in TEXT_ARGUMENTS {
        if let Some(value) = frame.header(name) {
            arguments.set(name, text(value.trim_ascii()));
        }
    }
    for name in NUMBER_ARGUMENTS {
        if let Some(value) = frame.header(name) {
            arguments.set(name, Value::I64(number(name, value)?));
        }
    }
    Ok(Some(Declare {
        queue,
        durable,
        exclusive: frame.flag("exclusive").unwrap_or(exclusive),
        auto_delete: frame.flag("auto-delete").unwrap_or(auto_delete),
        arguments,
        ..Declare::default()
    }))
}

pub(crate) fn generated_name(prefix: &str, bytes: &[u8]) -> String {
    format!("{prefix}-{}", BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

/// RabbitMQ's name, so that a subscriber finds the queue that was moved here from RabbitMQ.
///
/// It hashes the pair of key and id in Erlang's external term format. Up to 4.2 both are strings, and later binaries.
fn durable_name(key: &str, id: &[u8], exists: impl Fn(&str) -> bool) -> String {
    const PAIR: &[u8] = b"\x83h\x02";
    let name = |head: fn(u16) -> Vec<u8>| {
        let term =
            |text: &[u8]| [&head(u16::try_from(text.len()).unwrap_or(u16::MAX)), text].concat();
        let pair = [PAIR, &term(key.as_bytes()), &term(id)].concat();
        generated_name("stomp-subscription", &Md5::digest(pair))
    };
    let of_binaries = name(|len| [&b"m\0\0"[..], &len.to_be_bytes()].concat());
    if exists(&of_binaries) {
        return of_binaries;
    }
    name(|len| match len {
        0 => b"j".to_vec(),
        _ => [&b"k"[..], &len.to_be_bytes()].concat(),
    })
}

#[cfg(test)]
mod tests;
