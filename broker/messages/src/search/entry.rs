//! A record of a topic or a message of a queue, in one form.

use amqp_wire::Properties;
use api::admin::{AmqpDetails, Decoded, Message};
use broker_contract::Parts;
use broker_queue::browse::Shown;
use broker_queue::stream;
use broker_queue_store::values;
use bytes::Bytes;
use machine::value::Value;
use model::Offset;
use model::batch::Record;

use crate::decode::Body;
use crate::payload::Cutter;

/// Headers of a message that is cut.
const CUT_HEADERS_MAX: usize = 256;

pub(super) struct Entry {
    pub(super) record: Record,
    amqp: Option<(Shown, Properties)>,
}

impl Entry {
    pub(super) fn of_topic(record: Record) -> Self {
        Self { record, amqp: None }
    }

    /// A record as AMQP consumers get it.
    pub(super) fn of_stream(record: Record) -> Self {
        let (place, timestamp) = (record.offset.0, record.timestamp);
        let mut entry = Self::of_queue(Shown {
            place,
            redelivered: false,
            delivery_count: 0,
            message: stream::published(record),
        });
        entry.record.timestamp = timestamp;
        entry
    }

    pub(super) fn of_queue(shown: Shown) -> Self {
        let message = &shown.message;
        let properties = Properties::parse(message.properties.clone()).unwrap_or_default();
        let mut headers = properties
            .headers
            .as_ref()
            .map(values::from_wire)
            .unwrap_or_default();
        if let Some(deaths) = &message.deaths {
            headers.extend(deaths.headers());
        }
        let time_ms = properties
            .timestamp
            .and_then(|seconds| i64::try_from(seconds).ok()?.checked_mul(1_000));
        let record = Record {
            offset: Offset(shown.place),
            timestamp: time_ms.unwrap_or(-1),
            key: Some(Bytes::copy_from_slice(message.routing_key.as_bytes())),
            value: Some(message.body.clone()),
            headers: headers
                .into_iter()
                .map(|(name, value)| (name.into(), header_bytes(value)))
                .collect(),
        };
        Self {
            record,
            amqp: Some((shown, properties)),
        }
    }

    pub(super) fn parts(&self) -> Parts<'_> {
        let content_type = self
            .amqp
            .as_ref()
            .and_then(|(_, properties)| properties.content_type.as_ref());
        Parts {
            content_type: content_type.map(|text| text.as_str().as_bytes()),
            ..Parts::of(&self.record)
        }
    }

    /// False for a routing key, which is always text.
    pub(super) fn has_record_key(&self) -> bool {
        self.amqp.is_none()
    }

    pub(super) fn bytes(&self) -> usize {
        let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = self
            .record
            .headers
            .iter()
            .map(|(name, value)| name.len() + length(value));
        length(&self.record.key) + length(&self.record.value) + headers.sum::<usize>()
    }

    /// The message and its size in memory.
    pub(super) fn show(
        &self,
        partition: i32,
        mut decoded_key: Option<Decoded>,
        body: Option<Body<'_>>,
        bytes_max: Option<u32>,
    ) -> (Message, usize) {
        let record = &self.record;
        let (bytes_max, headers_max) = bytes_max.map_or((usize::MAX, usize::MAX), |bytes| {
            (bytes as usize, CUT_HEADERS_MAX)
        });
        let mut cutter = Cutter {
            bytes_max,
            has_cut: record.headers.len() > headers_max,
            kept_bytes: size_of::<Message>(),
        };
        let headers = record
            .headers
            .iter()
            .take(headers_max)
            .map(|(name, value)| {
                (
                    cutter.text(&String::from_utf8_lossy(name)),
                    value.as_ref().map(|value| cutter.payload(value)),
                )
            });
        let headers = headers.collect();
        let mut decoded = body.map(|body| body.into_decoded(bytes_max));
        for decoded in decoded.iter_mut().chain(&mut decoded_key) {
            decoded.text = cutter.text(&decoded.text);
        }
        let message = Message {
            partition,
            offset: record.offset.0,
            time_ms: Some(record.timestamp).filter(|time_ms| *time_ms >= 0),
            key: record.key.as_ref().map(|key| cutter.payload(key)),
            headers,
            body: record.value.as_ref().map(|value| cutter.payload(value)),
            bytes: record.value.as_ref().map_or(0, Bytes::len) as u64,
            cut: cutter.has_cut,
            decoded,
            decoded_key,
            amqp: self.amqp.as_ref().map(|(shown, properties)| AmqpDetails {
                exchange: shown.message.exchange.to_string(),
                redelivered: shown.redelivered,
                delivery_count: shown.delivery_count,
                properties: values::json::properties(properties).into_iter().collect(),
                typed_headers: typed_headers(shown.message.headers()),
            }),
        };
        (message, cutter.kept_bytes)
    }
}

fn header_bytes(value: Value) -> Option<Bytes> {
    match value {
        Value::Void => None,
        Value::Bytes(bytes) => Some(bytes.into()),
        Value::String(text) => Some(text.into()),
        other => Some(values::json::of(&other).to_string().into()),
    }
}

fn typed_headers(headers: machine::value::Table) -> Vec<String> {
    let typed = headers
        .into_iter()
        .filter(|(_, value)| !matches!(value, Value::Void | Value::Bytes(_) | Value::String(_)));
    typed.map(|(name, _)| name).collect()
}
