//! An MQTT message, to and from the stored form.
//!
//! The properties follow RabbitMQ's conversions. What they cannot hold is in the message's original:
//!
//! ```text
//! flags (QoS, retain, has sender, has expiry) | sender: u64? | expires at, in ms: i64? | forwarded properties
//! ```

mod conversion;
#[cfg(test)]
mod tests;

use amqp_wire::{Properties, Value};
use broker_queue::Delivery;
use broker_queue::message::Original;
use broker_vhost::publish::Routed;
use broker_vhost::publisher::{Converted, Publisher};
use broker_vhost::topology::Client;
use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use mqtt_wire::{Forwarded, Qos};

use crate::names;

const QOS: u8 = 3;
const RETAIN: u8 = 4;
const SENDER: u8 = 8;
const EXPIRY: u8 = 16;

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
        let expiry_s = self
            .expires_at_ms
            .and_then(|_| self.expiry_s(broker_runtime::clock::wall_ms()));
        let converted = Converted {
            exchange,
            routing_key: &names::swap(&self.topic),
            properties: &conversion::properties(self, expiry_s),
            body: self.payload.clone(),
            original: self.original(),
        };
        publisher.route(client, converted, self.qos != Qos::AtMostOnce)
    }

    /// `None` if the delivery mode says all.
    fn original(&self) -> Option<Original> {
        let is_plain = self.qos != Qos::ExactlyOnce
            && !self.retain
            && self.sender.is_none()
            && self.expires_at_ms.is_none()
            && self.forwarded.is_empty();
        (!is_plain).then(|| {
            let mut metadata = BytesMut::with_capacity(17 + self.forwarded.len());
            self.put_metadata(&mut metadata);
            Original {
                protocol: Original::MQTT,
                metadata: metadata.freeze(),
            }
        })
    }

    pub(crate) fn put_metadata(&self, out: &mut BytesMut) {
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        out.put_u8(
            self.qos.number()
                | flag(self.retain, RETAIN)
                | flag(self.sender.is_some(), SENDER)
                | flag(self.expires_at_ms.is_some(), EXPIRY),
        );
        if let Some(sender) = self.sender {
            out.put_u64(sender);
        }
        if let Some(at_ms) = self.expires_at_ms {
            out.put_i64(at_ms);
        }
        out.put_slice(&self.forwarded);
    }

    /// A message without topic and payload. `None` if [`Self::put_metadata`] did not write `metadata`.
    pub(crate) fn of_metadata(mut metadata: Bytes) -> Option<Self> {
        let flags = metadata.try_get_u8().ok()?;
        let sender = (flags & SENDER != 0)
            .then(|| metadata.try_get_u64())
            .transpose()
            .ok()?;
        let expires_at_ms = (flags & EXPIRY != 0)
            .then(|| metadata.try_get_i64())
            .transpose()
            .ok()?;
        Forwarded::is_valid(&metadata).then_some(())?;
        Some(Self {
            qos: Qos::from_number(flags & QOS)?,
            retain: flags & RETAIN != 0,
            sender,
            expires_at_ms,
            forwarded: metadata,
            ..Self::default()
        })
    }
}

impl Arrived {
    /// `exchange` is that of MQTT.
    pub(crate) fn of(delivery: &Delivery, exchange: &str, now_ms: i64) -> Self {
        let stored = delivery.message.unpack();
        let original = stored.original.filter(|of| of.protocol == Original::MQTT);
        let mut copied_to = Vec::new();
        let mut message = original
            .and_then(|of| Message::of_metadata(of.metadata))
            .unwrap_or_else(|| {
                let properties = Properties::parse(stored.properties).unwrap_or_default();
                if let Some(Value::Array(keys)) =
                    properties.headers.as_ref().and_then(|of| of.get("CC"))
                {
                    copied_to.extend(keys.iter().filter_map(Value::as_text).map(names::swap));
                }
                let seconds = stored
                    .expiration
                    .map(|ms| u32::try_from(ms / 1_000).unwrap_or(u32::MAX));
                Message {
                    qos: if stored.persistent {
                        Qos::AtLeastOnce
                    } else {
                        Qos::AtMostOnce
                    },
                    expires_at_ms: Message::expiry(seconds, || now_ms),
                    forwarded: conversion::forwarded(&properties),
                    ..Message::default()
                }
            });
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
