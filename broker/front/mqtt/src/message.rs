//! An MQTT message, to and from the stored form.
//!
//! The properties follow RabbitMQ's conversions. What they cannot hold is in the message's original, as [`Metadata`].

mod conversion;
mod ledger;
mod of_amqp10;
#[cfg(test)]
mod tests;

use amqp_wire::{Properties, Value};
use amqp10_wire::message::Sections;
use broker_queue::Delivery;
use broker_queue::message::Original;
use broker_vhost::publish::Routed;
use broker_vhost::publisher::{Converted, Publisher};
use broker_vhost::topology::Client;
use bytes::{Bytes, BytesMut};
use mqtt_wire::{Metadata, Qos};

use crate::names;

/// A message between a publisher's packet and a subscriber's.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Message {
    pub(crate) topic: String,
    pub(crate) qos: Qos,
    pub(crate) retain: bool,
    /// The hash of the publisher's client id, if it has a subscription with No Local.
    pub(crate) sender: Option<u64>,
    /// Milliseconds since 1970.
    pub(crate) expires_at_ms: Option<i64>,
    /// The encoded properties that a subscriber gets unchanged.
    pub(crate) forwarded: Bytes,
    pub(crate) payload: Bytes,
}

/// A message that a queue has delivered.
#[derive(Debug)]
pub(crate) struct Arrived {
    pub(crate) message: Message,
    /// The topics of its `CC` and `BCC` keys, by which it may have been routed.
    pub(crate) copied_to: Vec<String>,
    /// Whether its publisher named the exchange of MQTT. Otherwise no filter has chosen it.
    pub(crate) is_by_filter: bool,
}

impl Message {
    /// The expiry of a message that is published at `now_ms`.
    pub(crate) fn expiry(seconds: Option<u32>, now_ms: impl FnOnce() -> i64) -> Option<i64> {
        seconds.map(|seconds| now_ms().saturating_add(i64::from(seconds) * 1_000))
    }

    /// The seconds that are left, rounded up.
    pub(crate) fn expiry_s(&self, now_ms: i64) -> Option<u32> {
        let left_ms = self
            .expires_at_ms?
            .saturating_sub(now_ms)
            .max(0)
            .cast_unsigned();
        Some(u32::try_from(left_ms.div_ceil(1_000)).unwrap_or(u32::MAX))
    }

    pub(crate) fn size(&self) -> usize {
        self.topic.len() + self.forwarded.len() + self.payload.len()
    }

    /// Checks the message and finds its queues.
    pub(crate) fn route(
        &self,
        (client, publisher): (&Client, &mut Publisher),
        exchange: &str,
    ) -> Result<Routed, broker_vhost::Error> {
        let converted = Converted {
            exchange,
            routing_key: &names::swap(&self.topic),
            properties: &conversion::properties(self, broker_runtime::clock::wall_ms),
            body: self.payload.clone(),
            original: self.original(),
        };
        publisher.route(client, converted, self.qos != Qos::AtMostOnce)
    }

    /// `None` if the delivery mode alone describes the message.
    fn original(&self) -> Option<Original> {
        let is_plain = self.qos != Qos::ExactlyOnce
            && !self.retain
            && self.sender.is_none()
            && self.expires_at_ms.is_none()
            && self.forwarded.is_empty();
        (!is_plain).then(|| {
            let mut metadata = BytesMut::new();
            self.put_metadata(&mut metadata);
            Original {
                protocol: Original::MQTT,
                metadata: metadata.freeze(),
            }
        })
    }

    pub(crate) fn put_metadata(&self, out: &mut BytesMut) {
        let Self {
            qos,
            retain,
            sender,
            expires_at_ms,
            ..
        } = *self;
        Metadata {
            qos,
            retain,
            sender,
            expires_at_ms,
            forwarded: &self.forwarded,
        }
        .write(out);
    }

    /// A message without topic and payload. `None` if [`Self::put_metadata`] did not write `metadata`.
    pub(crate) fn of_metadata(metadata: &Bytes) -> Option<Self> {
        let Metadata {
            qos,
            retain,
            sender,
            expires_at_ms,
            forwarded,
        } = Metadata::parse(metadata)?;
        Some(Self {
            qos,
            retain,
            sender,
            expires_at_ms,
            forwarded: metadata.slice_ref(forwarded),
            ..Self::default()
        })
    }
}

impl Arrived {
    /// `exchange` is `millrace.mqtt.exchange`.
    pub(crate) fn of(delivery: &Delivery, exchange: &str) -> Self {
        let stored = delivery.message.unpack();
        let original = |protocol| {
            Some(
                &stored
                    .original
                    .as_ref()
                    .filter(|of| of.protocol == protocol)?
                    .metadata,
            )
        };
        let mut copied_to = Vec::new();
        let mut message = original(Original::MQTT)
            .and_then(Message::of_metadata)
            .unwrap_or_else(|| {
                let properties = Properties::parse(stored.properties.clone()).unwrap_or_default();
                if let Some(Value::Array(keys)) =
                    properties.headers.as_ref().and_then(|of| of.get("CC"))
                {
                    copied_to.extend(keys.iter().filter_map(Value::as_text).map(names::swap));
                }
                let sections = original(Original::AMQP_1_0)
                    .and_then(|of| Sections::parse_skeleton(of, &stored.body).ok());
                Message {
                    qos: if stored.persistent {
                        Qos::AtLeastOnce
                    } else {
                        Qos::AtMostOnce
                    },
                    forwarded: match sections {
                        Some(sections) => of_amqp10::forwarded(&sections, exchange),
                        None => conversion::forwarded(&properties),
                    },
                    ..Message::default()
                }
            });
        if stored.original.is_some()
            && let Some(forwarded) = ledger::with_headers(&message.forwarded, &stored.properties)
        {
            message.forwarded = forwarded;
        }
        let blind_copies = stored.blind_copies.as_deref().unwrap_or_default();
        copied_to.extend(blind_copies.iter().map(|key| names::swap(key)));
        if stored.deaths.is_some() {
            message.expires_at_ms = None;
        }
        message.topic = names::swap(&stored.routing_key);
        message.payload = stored.body;
        Self {
            message,
            copied_to,
            is_by_filter: *stored.exchange == *exchange,
        }
    }

    /// Every topic by which a filter may match it.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.message.topic)
            .chain(&self.copied_to)
            .map(String::as_str)
    }
}
