//! A stored message as a consumer of AMQP 1.0 gets it. Nothing here can fail.

use amqp_wire::{Properties as Stored, Table, Value as Field};
use amqp10_wire::message::{
    self, ANNOTATIONS, APPLICATION_PROPERTIES, Header, Properties, Sections,
};
use amqp10_wire::{Value, Writer, address};
use broker_queue::message::Original;
use broker_queue::{Message, Packed};
use bytes::{Bytes, BytesMut};
use uuid::Uuid;

use super::annotations::{History, Names};
use super::of_mqtt::OfMqtt;
use super::values::{distinct, milliseconds, write_field};
use super::{ENCODED_BODY, URN};

/// The queue's facts about one delivery.
#[derive(Clone, Copy, Default)]
pub(crate) struct Occasion {
    pub is_of_stream: bool,
    pub redelivered: bool,
    pub delivery_count: u32,
    pub acquired_count: u32,
}

/// A message of another protocol.
struct Foreign {
    stored: Stored,
    headers: Table,
}

/// Appends all sections of the message.
#[inline]
pub(crate) fn write(message: &Packed, occasion: Occasion, mqtt_exchange: &str, out: &mut BytesMut) {
    write_with(
        message,
        occasion,
        mqtt_exchange,
        out,
        BytesMut::extend_from_slice,
    );
}

/// As [`write()`], but `put` appends each part of the stored body.
#[inline]
pub(crate) fn write_with(
    message: &Packed,
    occasion: Occasion,
    mqtt_exchange: &str,
    out: &mut BytesMut,
    mut put: impl FnMut(&mut BytesMut, &[u8]),
) {
    let (head, payload) = message.open();
    let of_mqtt = message.original(Original::MQTT).and_then(OfMqtt::parse);
    let history = History::of(message, &head, occasion);
    let header = Header {
        durable: head.is_persistent(),
        priority: head.priority,
        ttl_ms: (head
            .expiration
            .filter(|_| !head.has_died() && of_mqtt.is_none()))
        .map(|ms| ms.try_into().unwrap_or(u32::MAX)),
        first_acquirer: !occasion.redelivered && occasion.delivery_count == 0 && !head.has_died(),
        delivery_count: history.delivery_count(),
    };
    header.write(out);
    if let Some(skeleton) = message.original(Original::AMQP_1_0)
        && let Ok(sections) = Sections::parse_skeleton(skeleton, payload)
    {
        Writer::new(out).descriptor(ANNOTATIONS).map(|to| {
            let names = history.write(to, &head);
            for (name, value) in sections.annotations.pairs() {
                if !name.as_text().is_some_and(|name| names.has(name)) {
                    to.value(name).value(value);
                }
            }
        });
        return sections.write_bare_with(payload, out, put);
    }
    if let Some(of_mqtt) = of_mqtt {
        Writer::new(out).descriptor(ANNOTATIONS).map(|to| {
            let names = history.write(to, &head);
            of_mqtt.write_annotations(to, &names);
        });
        of_mqtt.write_properties(mqtt_exchange, out);
        message::write_data_head(out, payload.len());
        return put(out, payload);
    }
    let foreign = Foreign::new(Bytes::copy_from_slice(head.properties));
    Writer::new(out).descriptor(ANNOTATIONS).map(|to| {
        let names = history.write(to, &head);
        foreign.write_annotations(to, &names);
    });
    foreign.write_properties(out);
    if foreign.stored.kind.as_deref() != Some(ENCODED_BODY) || !message::is_encoded_body(payload) {
        message::write_data_head(out, payload.len());
    }
    put(out, payload);
}

/// Shows `look` the properties and the application properties with which the message would be delivered.
pub(crate) fn with_sections(
    message: &Message,
    mqtt_exchange: &str,
    look: impl FnOnce(&Sections<'_>) -> bool,
) -> bool {
    let original = |protocol| {
        message
            .original
            .as_ref()
            .filter(|of| of.protocol == protocol)
    };
    if let Some(original) = original(Original::AMQP_1_0)
        && let Ok(sections) = Sections::parse_skeleton(&original.metadata, &message.body)
    {
        return look(&sections);
    }
    let mut metadata = BytesMut::new();
    match original(Original::MQTT).and_then(|of| OfMqtt::parse(&of.metadata)) {
        Some(of_mqtt) => of_mqtt.write_properties(mqtt_exchange, &mut metadata),
        None => Foreign::new(message.properties.clone()).write_properties(&mut metadata),
    }
    look(&Sections::parse_metadata(&metadata).unwrap_or_default())
}

impl Foreign {
    fn new(properties: Bytes) -> Self {
        let mut stored = Stored::parse(properties).unwrap_or_default();
        Self {
            headers: stored.headers.take().unwrap_or_default(),
            stored,
        }
    }

    /// Headers whose names begin with `x-` are annotations.
    fn write_annotations(&self, to: &mut Writer<'_>, taken: &Names<'_>) {
        const TYPE: &str = "x-basic-type";
        let kind = self.stored.kind.as_deref().filter(|_| !taken.has(TYPE));
        if let Some(kind) = kind {
            to.symbol(TYPE).string(kind);
        }
        let copies = self
            .headers
            .get("CC")
            .filter(|keys| matches!(keys, Field::Array(_)) && !taken.has("x-cc"));
        if let Some(keys) = copies {
            write_field(to.symbol("x-cc"), keys);
        }
        for (name, field) in distinct(&self.headers) {
            let is_used = match name {
                TYPE => kind.is_some(),
                "x-cc" => copies.is_some(),

                _ => false,
            };
            if name.starts_with("x-") && name.is_ascii() && !is_used && !taken.has(name) {
                write_field(to.symbol(name), field);
            }
        }
    }

    /// The properties, and the other simple headers as application properties.
    fn write_properties(&self, out: &mut BytesMut) {
        let stored = &self.stored;
        let reply_to = stored.reply_to.as_deref().map(address::of_queue);
        let properties = Properties {
            message_id: identifier(stored.message_id.as_deref()),
            user_id: stored.user_id.as_deref().map(str::as_bytes),
            reply_to: reply_to.as_deref(),
            correlation_id: identifier(stored.correlation_id.as_deref()),
            content_type: stored
                .content_type
                .as_deref()
                .filter(|text| text.is_ascii()),
            content_encoding: stored
                .content_encoding
                .as_deref()
                .filter(|text| text.is_ascii()),
            creation_time: stored.timestamp.map(milliseconds),
            group_id: stored.app_id.as_deref(),
            ..Properties::default()
        };
        properties.write(out);
        let is_simple = |field: &Field| !matches!(field, Field::Array(_) | Field::Table(_));
        let entries = distinct(&self.headers)
            .filter(|(name, field)| !name.starts_with("x-") && is_simple(field));
        let mut entries = entries.peekable();
        if entries.peek().is_some() {
            Writer::new(out)
                .descriptor(APPLICATION_PROPERTIES)
                .map(|to| {
                    entries.for_each(|(name, field)| write_field(to.string(name), field));
                });
        }
    }
}

pub(super) fn identifier(id: Option<&str>) -> Value<'_> {
    let uuid = id
        .and_then(|id| id.strip_prefix(URN))
        .filter(|uuid| uuid.len() == uuid::fmt::Hyphenated::LENGTH);
    match uuid.and_then(|uuid| Uuid::try_parse(uuid).ok()) {
        Some(uuid) => Value::Uuid(uuid.into_bytes()),
        None => id.map_or(Value::Null, Value::String),
    }
}
