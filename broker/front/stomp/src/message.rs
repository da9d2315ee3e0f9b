//! RabbitMQ's mapping between the headers of a frame and the properties of a stored message.

use std::fmt::Display;
use std::io::Write as _;

use amqp_wire::{Properties, Table, Value};
use stomp_wire::{Encoder, Frame, destination};

use crate::error::Error;
use crate::header::{number, short};

const PERSISTENT: u8 = 2;

/// The broker sets these in MESSAGE. A publisher's header of the same name would let it pose as another delivery.
const RESERVED: [&str; 6] = [
    "subscription",
    "destination",
    "message-id",
    "redelivered",
    "ack",
    "content-length",
];

/// The properties of a SEND. Every header that is no property is kept as text, also `receipt` and `content-length`.
pub(crate) fn properties(frame: &Frame) -> Result<Properties, Error> {
    let mut properties = Properties::default();
    let mut headers = Vec::new();
    for (name, value) in &frame.headers {
        let name = short("the name of a header", name)?;
        let text = || short(&name, value).map(Some);
        match name.as_str() {
            "destination" => {}
            "message-id" => {
                let detail = "'message-id' is not allowed on 'SEND'.\n";
                return Err(Error::new("Invalid header", detail));
            }
            "content-type" => properties.content_type = text()?,
            "content-encoding" => properties.content_encoding = text()?,
            "persistent" => {
                properties.delivery_mode =
                    (frame.flag("persistent") == Some(true)).then_some(PERSISTENT);
            }
            "priority" => properties.priority = Some(number(&name, value)?),
            "correlation-id" => properties.correlation_id = text()?,
            "reply-to" => properties.reply_to = text()?,
            "expiration" => properties.expiration = text()?,
            "amqp-message-id" => properties.message_id = text()?,
            "timestamp" => properties.timestamp = Some(number(&name, value)?),
            "type" => properties.kind = text()?,
            "user-id" => properties.user_id = text()?,
            "app-id" => properties.app_id = text()?,
            _ => headers.push((name, Value::LongStr(value.clone()))),
        }
    }
    properties.headers = Some(Table(headers));
    Ok(properties)
}

/// Writes the headers of MESSAGE that come from the message. A table entry is left out unless it is text or a signed
/// integer of 32 or 64 bits. `scratch` saves an allocation for each number.
pub(crate) fn write_headers(
    properties: &Properties,
    frame: &mut Encoder<'_>,
    scratch: &mut Vec<u8>,
) {
    let reply_to = properties.reply_to.as_deref().map(destination::reply_to);
    let is_persistent = properties.delivery_mode == Some(PERSISTENT);
    let texts = [
        ("content-type", properties.content_type.as_deref()),
        ("content-encoding", properties.content_encoding.as_deref()),
        ("persistent", is_persistent.then_some("true")),
        ("correlation-id", properties.correlation_id.as_deref()),
        ("reply-to", reply_to.as_deref()),
        ("expiration", properties.expiration.as_deref()),
        ("amqp-message-id", properties.message_id.as_deref()),
        ("type", properties.kind.as_deref()),
        ("user-id", properties.user_id.as_deref()),
        ("app-id", properties.app_id.as_deref()),
    ];
    let numbers = [
        (
            "persistent",
            properties
                .delivery_mode
                .filter(|_| !is_persistent)
                .map(u64::from),
        ),
        ("priority", properties.priority.map(u64::from)),
        ("timestamp", properties.timestamp),
    ];
    for (name, value) in properties.headers.iter().flat_map(|table| &table.0) {
        let name = name.as_str();
        // Only the property `user_id` is checked against the login. Some clients trim the name of a header.
        let is_taken = name.trim() == "user-id"
            || RESERVED.contains(&name.trim())
            || texts
                .iter()
                .any(|(known, text)| text.is_some() && *known == name)
            || numbers
                .iter()
                .any(|(known, number)| number.is_some() && *known == name);
        match value {
            _ if is_taken => continue,
            Value::LongStr(text) => frame.header(name, text),
            Value::I32(number) => frame.header(name, display(number, scratch)),
            Value::I64(number) => frame.header(name, display(number, scratch)),
            _ => continue,
        };
    }
    for (name, text) in texts {
        if let Some(text) = text {
            frame.header(name, text);
        }
    }
    for (name, number) in numbers {
        if let Some(number) = number {
            frame.header(name, display(number, scratch));
        }
    }
}

fn display(value: impl Display, scratch: &mut Vec<u8>) -> &[u8] {
    scratch.clear();
    write!(scratch, "{value}").expect("a vector takes every write");
    scratch
}

#[cfg(test)]
pub(crate) mod tests;
