//! RabbitMQ's conversion of an MQTT message. The stored properties would lose long names and values on the way.

use std::collections::BTreeSet;

use amqp10_wire::message::{APPLICATION_PROPERTIES, Properties};
use amqp10_wire::{Value, Writer, address};
use bytes::BytesMut;
use mqtt_wire::{Forwarded, Metadata};

use super::annotations::Names;
use super::outbound::identifier;

/// An MQTT message's properties. If user properties share a name, only the first counts.
pub(super) struct OfMqtt<'a>(Forwarded<'a>);

impl<'a> OfMqtt<'a> {
    pub(super) fn parse(original: &'a [u8]) -> Option<Self> {
        let mut forwarded = Forwarded::parse(Metadata::parse(original)?.forwarded).ok()?;
        let mut names = BTreeSet::new();
        forwarded.user.retain(|(name, _)| names.insert(*name));
        Some(Self(forwarded))
    }

    pub(super) fn write_annotations(&self, to: &mut Writer<'_>, taken: &Names<'_>) {
        for (name, text) in &self.0.user {
            if name.starts_with("x-") && name.is_ascii() && !taken.has(name) {
                to.symbol(name).string(text);
            }
        }
    }

    /// `exchange` is `millrace.mqtt.exchange`.
    pub(super) fn write_properties(&self, exchange: &str, out: &mut BytesMut) {
        let reply_to = self
            .0
            .response_topic
            .map(|topic| address::of_exchange(exchange, &mqtt_wire::topic::swap(topic)));
        let correlation_id =
            self.0
                .correlation_data
                .map(|data| match identifier(str::from_utf8(data).ok()) {
                    uuid @ Value::Uuid(_) => uuid,
                    _ => Value::Binary(data),
                });
        let properties = Properties {
            reply_to: reply_to.as_deref(),
            correlation_id: correlation_id.unwrap_or_default(),
            content_type: self.0.content_type.filter(|text| text.is_ascii()),
            ..Properties::default()
        };
        properties.write(out);
        let mut entries = self
            .0
            .user
            .iter()
            .filter(|(name, _)| !name.starts_with("x-"))
            .peekable();
        if entries.peek().is_some() {
            Writer::new(out)
                .descriptor(APPLICATION_PROPERTIES)
                .map(|to| {
                    for (name, text) in entries {
                        to.string(name).string(text);
                    }
                });
        }
    }
}
