//! A message as a record, and a record as a message.
//!
//! A record has all that Kafka clients look at: the routing key as its key, the body as its value, and each
//! header of the message as text. One more header, [`ENVELOPE`], keeps the properties as they were published,
//! so that an AMQP consumer gets just these. Records without it come from Kafka clients: they get the
//! properties that their parts make up.

mod edits;

use amqp_wire::{Properties, ShortStr, Table, Value};
use broker_queue_store::envelope::{self, NAME as ENVELOPE};
use broker_queue_store::values;
use bytes::Bytes;
use machine::value;
use model::Offset;
use model::batch::{Builder, DELIVER_AT, Record};

use super::start::STREAM_OFFSET;
use crate::message::Message;

/// Header of a message with the key of its record, where that is no routing key: longer than 255 bytes, or
/// not UTF-8.
const RECORD_KEY: &str = "x-record-key";
/// Header with the partition, of a topic that has more than one.
const PARTITION: &str = "x-stream-partition";

/// Bytes of record headers that a message takes over: all its properties go in one frame. What is left of them
/// is left out.
const HEADERS_BYTES_MAX: usize = 96 << 10;

/// Where a record lies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    pub offset: Offset,
    /// Given where there are others.
    pub partition: Option<i32>,
}

/// Adds the record of a message. `timestamp` is when it came, in milliseconds since 1970.
pub(super) fn push(builder: &mut Builder, timestamp: i64, message: &Message) {
    let mut headers = message.headers();
    if let Some(deaths) = &message.deaths {
        headers.extend(deaths.headers());
    }
    headers.remove(ENVELOPE);
    if let Some(delay_ms) = message.delay_ms {
        let due = timestamp.saturating_add_unsigned(delay_ms);
        headers.insert(DELIVER_AT.to_owned(), value::Value::Int(due));
    }
    let envelope = envelope::encode(message);
    let texts: Vec<(&str, Option<Bytes>)> = headers
        .iter()
        .map(|(name, value)| (name.as_str(), text(value)))
        .collect();
    let texts = texts
        .iter()
        .map(|(name, value)| (name.as_bytes(), value.as_deref()));
    let headers: Vec<_> = texts
        .chain([(ENVELOPE.as_bytes(), Some(&envelope[..]))])
        .collect();
    let key = message.routing_key.as_bytes();
    let key = (!key.is_empty()).then_some(key);
    builder.push_with_headers(timestamp, key, Some(&message.body), &headers);
}

/// As [`push`], for a message that a queue retains. Its headers are in the envelope only, where none of them makes
/// the record wait.
pub(super) fn push_retained(builder: &mut Builder, timestamp: i64, message: &Message) {
    let envelope = envelope::encode(message);
    let headers = [(ENVELOPE.as_bytes(), Some(&envelope[..]))];
    builder.push_with_headers(timestamp, None, Some(&message.body), &headers);
}

/// What a Kafka consumer reads of a header: text, numbers in decimals, JSON of what has parts.
fn text(value: &value::Value) -> Option<Bytes> {
    use value::Value as V;
    Some(match value {
        V::Void => return None,
        V::Bytes(bytes) => Bytes::copy_from_slice(bytes),
        V::String(text) => Bytes::copy_from_slice(text.as_bytes()),
        V::Bool(_)
        | V::Int(_)
        | V::Float(_)
        | V::Decimal { .. }
        | V::Timestamp(_)
        | V::Array(_)
        | V::Table(_) => match values::json::of(value) {
            serde_json::Value::String(text) => text.into(),
            json => json.to_string().into(),
        },
    })
}

/// The message of a record, with a header that says where it lies.
pub(crate) fn message(record: Record, place: Place) -> Message {
    let (mut message, mut properties) = parts(record);
    let headers = properties.headers.get_or_insert_default();
    headers.set(STREAM_OFFSET, Value::I64(place.offset.0));
    if let Some(partition) = place.partition {
        headers.set(PARTITION, Value::I32(partition));
    }
    message.properties = properties.to_bytes();
    message
}

/// The message of a record as it was published.
pub fn published(record: Record) -> Message {
    let (mut message, properties) = parts(record);
    message.properties = properties.to_bytes();
    message
}

/// All but the properties in the message itself.
fn parts(record: Record) -> (Message, Properties) {
    let published = record.headers.iter().rev().find(|(key, _)| key == ENVELOPE);
    let published = published.and_then(|(_, value)| envelope::decode(value.clone()?));
    let published = published.map(|(mut message, mut properties)| {
        let room = HEADERS_BYTES_MAX.saturating_sub(message.properties.len());
        if edits::follow(&record, &mut properties.headers, room) {
            // Consumers of its own protocol would get the former headers.
            message.drop_protocol_metadata();
        }
        (message, properties)
    });
    let (mut message, properties) = published.unwrap_or_else(|| of_kafka(&record));
    message.body = record.value.unwrap_or_default();
    // It has waited in the log.
    message.delay_ms = None;
    // Any producer can write the envelope header.
    message.stamp = None;
    (message, properties)
}

/// What the parts of a record make up that a Kafka client produced.
fn of_kafka(record: &Record) -> (Message, Properties) {
    let mut table = Table::default();
    let mut bytes = 0;
    for (name, value) in &record.headers {
        let size = name.len() + value.as_ref().map_or(0, Bytes::len);
        if bytes + size > HEADERS_BYTES_MAX {
            break;
        }
        bytes += size;
        let name = ShortStr::truncated(&String::from_utf8_lossy(name));
        let value = value.clone().map_or(Value::Void, Value::LongStr);
        table.0.push((name, value));
    }
    let key = record.key.clone().unwrap_or_default();
    let routing_key = std::str::from_utf8(&key).ok();
    let routing_key = routing_key.filter(|key| key.len() <= ShortStr::LEN_MAX);
    if routing_key.is_none() && bytes + key.len() <= HEADERS_BYTES_MAX {
        table.set(RECORD_KEY, Value::Binary(key.clone()));
    }
    let message = Message {
        routing_key: routing_key.unwrap_or_default().into(),
        persistent: true,
        ..Message::default()
    };
    let properties = Properties {
        headers: Some(table),
        delivery_mode: Some(2),
        timestamp: u64::try_from(record.timestamp / 1_000).ok(),
        ..Properties::default()
    };
    (message, properties)
}

#[cfg(test)]
mod tests;
