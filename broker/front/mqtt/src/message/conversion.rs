//! RabbitMQ's conversions between the properties of MQTT 5 and those of AMQP 0-9-1.

use std::borrow::Cow;

use amqp_wire::{Properties, ShortStr, Table, Value};
use bytes::{Bytes, BytesMut};
use mqtt_wire::{Forwarded, Qos};

use super::Message;
use crate::names;

const RESPONSE_TOPIC: &str = "x-reply-to-topic";
const CORRELATION_DATA: &str = "x-correlation-id";

/// The longest time to live that a queue takes: ten years.
const EXPIRY_S_MAX: u32 = 315_360_000;

pub(super) fn properties(message: &Message, now_ms: impl FnOnce() -> i64) -> Properties {
    let published_ms = message.expires_at_ms.map(|_| now_ms());
    let expiry_s = published_ms.and_then(|now_ms| message.expiry_s(now_ms));
    let expiration =
        expiry_s.map(|seconds| (u64::from(seconds.min(EXPIRY_S_MAX)) * 1_000).to_string());
    let mut properties = Properties {
        delivery_mode: Some(if message.qos == Qos::AtMostOnce { 1 } else { 2 }),
        expiration: expiration.as_deref().map(ShortStr::from),
        timestamp: published_ms.and_then(|ms| u64::try_from(ms / 1_000).ok()),
        ..Properties::default()
    };
    if message.forwarded.is_empty() {
        return properties;
    }
    let forwarded = Forwarded::parse(&message.forwarded).unwrap_or_default();
    let is_short = |text: &&str| text.len() <= ShortStr::LEN_MAX && !text.contains('\0');
    let value = |bytes: &[u8]| Value::LongStr(Bytes::copy_from_slice(bytes));
    properties.content_type = forwarded
        .content_type
        .filter(|text| is_short(text) && text.is_ascii())
        .map(ShortStr::from);
    let mut headers: Vec<(&str, Value)> = Vec::new();
    if let Some(data) = forwarded.correlation_data {
        match str::from_utf8(data).ok().filter(is_short) {
            Some(id) => properties.correlation_id = Some(id.into()),
            None => headers.push((CORRELATION_DATA, value(data))),
        }
    }
    if let Some(topic) = forwarded.response_topic {
        headers.push((RESPONSE_TOPIC, value(names::swap(topic).as_bytes())));
    }
    // As headers, `CC` and `BCC` would be routing keys.
    let user = forwarded
        .user
        .iter()
        .filter(|(name, _)| is_short(name) && !matches!(*name, "CC" | "BCC"));
    headers.extend(user.map(|(name, text)| (*name, value(text.as_bytes()))));
    headers.sort_by_key(|(name, _)| *name);
    headers.dedup_by_key(|(name, _)| *name);
    if !headers.is_empty() {
        properties.headers = Some(Table(
            headers
                .into_iter()
                .map(|(name, value)| (name.into(), value))
                .collect(),
        ));
    }
    properties
}

/// The encoded MQTT properties of a message from another protocol.
pub(super) fn forwarded(properties: &Properties) -> Bytes {
    let mut forwarded = Forwarded {
        content_type: properties.content_type.as_deref(),
        correlation_data: properties.correlation_id.as_deref().map(str::as_bytes),
        ..Forwarded::default()
    };
    let (mut response_topic, mut user) = (None, Vec::new());
    for (name, value) in properties.headers.iter().flat_map(|headers| &headers.0) {
        match (name.as_str(), value) {
            (RESPONSE_TOPIC, Value::LongStr(_)) => {
                response_topic = value.as_text().map(names::swap)
            }
            (CORRELATION_DATA, Value::LongStr(data) | Value::Binary(data))
                if forwarded.correlation_data.is_none() =>
            {
                forwarded.correlation_data = Some(data);
            }
            (name, value) => user.extend(text(value).map(|text| (name, text))),
        }
    }
    forwarded.response_topic = response_topic.as_deref();
    forwarded.user = user.iter().map(|(name, text)| (*name, &**text)).collect();
    let mut encoded = BytesMut::new();
    forwarded.write(&mut encoded);
    encoded.freeze()
}

/// `None` for a value that is compound or is binary.
pub(super) fn text(value: &Value) -> Option<Cow<'_, str>> {
    Some(match value {
        Value::LongStr(_) => value.as_text()?.into(),
        Value::Void => "".into(),
        Value::Bool(value) => value.to_string().into(),
        Value::Timestamp(seconds) => seconds.to_string().into(),
        Value::F32(number) => scientific(f64::from(*number)).into(),
        Value::F64(number) => scientific(*number).into(),
        other => other.as_int()?.to_string().into(),
    })
}

/// As Erlang prints a float: 20 decimals, and an exponent with a sign and at least two digits.
pub(super) fn scientific(number: f64) -> String {
    let printed = format!("{number:.20e}");
    match printed
        .split_once('e')
        .and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?)))
    {
        Some((digits, exponent)) => format!("{digits}e{exponent:+03}"),
        None => printed,
    }
}
