//! RabbitMQ's conversion of an AMQP 1.0 message. The stored properties would lose types and long names on the way.

use std::borrow::Cow;

use amqp10_wire::Value;
use amqp10_wire::address::Address;
use amqp10_wire::message::Sections;
use bytes::{Bytes, BytesMut};
use mqtt_wire::Forwarded;
use uuid::Uuid;

use super::conversion::scientific;
use crate::names;

/// The content type of a body that is still encoded.
const ENCODED_BODY: &str = "message/vnd.rabbitmq.amqp";

/// The encoded MQTT properties. `exchange` is `millrace.mqtt.exchange`.
pub(super) fn forwarded(sections: &Sections<'_>, exchange: &str) -> Bytes {
    let properties = &sections.properties;
    let response_topic = properties
        .reply_to
        .and_then(Address::parse)
        .and_then(|address| {
            let (named, key) = address.route();
            (named == exchange && !key.is_empty()).then(|| names::swap(key))
        });
    let correlation_data: Option<Cow<'_, [u8]>> = match properties.correlation_id {
        Value::Null => None,
        Value::Binary(bytes) => Some(bytes.into()),
        other => text(other).map(|text| text.into_owned().into_bytes().into()),
    };
    let annotations = sections
        .annotations
        .pairs()
        .filter(|(name, _)| name.as_text().is_some_and(|name| name.starts_with("x-")));
    let entries = annotations.chain(sections.application_properties.pairs());
    let user: Vec<_> = entries
        .filter_map(|(name, value)| Some((name.as_text()?, text(value)?)))
        .collect();
    let forwarded = Forwarded {
        content_type: if sections.has_data() {
            properties.content_type
        } else {
            Some(ENCODED_BODY)
        },
        response_topic: response_topic.as_deref(),
        correlation_data: correlation_data.as_deref(),
        user: user.iter().map(|(name, text)| (*name, &**text)).collect(),
        ..Forwarded::default()
    };
    let mut encoded = BytesMut::new();
    forwarded.write(&mut encoded);
    encoded.freeze()
}

/// `None` for a value that is compound or is binary.
fn text(value: Value<'_>) -> Option<Cow<'_, str>> {
    Some(match value {
        Value::String(text) | Value::Symbol(text) => text.into(),
        Value::Null => "".into(),
        Value::Bool(value) => value.to_string().into(),
        Value::Timestamp(ms) => (ms / 1_000).to_string().into(),
        Value::F32(number) => scientific(number.into()).into(),
        Value::F64(number) => scientific(number).into(),
        Value::Uuid(bytes) => Uuid::from_bytes(bytes).urn().to_string().into(),
        other => other.as_integer()?.to_string().into(),
    })
}
