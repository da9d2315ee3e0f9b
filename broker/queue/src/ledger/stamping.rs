//! Stamps the copy of a message that goes to a queue with a ledger, and marks a message that a ledger sets aside.

use std::borrow::Cow;

use amqp_wire::{Properties, Value};
use broker_contract::{Parts, Stamper};
use bytes::Bytes;
use machine::ledger::{Event, Outcome, SourceRecord, Stamp};
use machine::metadata::image::{Queue, QueueKind};
use model::batch::Record;

use super::call;
use crate::links::Links;
use crate::message::Message;
use crate::pack::{Pack, Packer};

/// The check of a larger body hands its thread's other tasks to another thread.
const INLINE_BYTES_MAX: usize = 64 << 10;
const INTENT: &str = "millrace-intent";
const OUTCOME: &str = "millrace-outcome";
const REASON: &str = "millrace-reason";
/// Milliseconds since 1970.
const REFUSED_AT: &str = "millrace-refused-at";

/// Shows a message to a check.
pub fn with_parts<T>(message: &Message, check: impl FnOnce(&Parts<'_>) -> T) -> T {
    let properties = Properties::parse(message.properties.clone()).unwrap_or_default();
    let headers = properties.headers.iter().flat_map(|headers| &headers.0);
    let headers = headers.filter_map(|(name, value)| {
        let value = match value {
            Value::LongStr(bytes) | Value::Binary(bytes) => Cow::from(&bytes[..]),
            Value::Timestamp(seconds) => seconds.to_string().into_bytes().into(),
            other => other.as_int()?.to_string().into_bytes().into(),
        };
        Some((name.as_str().as_bytes(), value))
    });
    let parts = Parts {
        key: Some(message.routing_key.as_bytes()).filter(|key| !key.is_empty()),
        value: Some(&message.body),
        content_type: properties
            .content_type
            .as_ref()
            .map(|text| text.as_str().as_bytes()),
        headers: headers.collect(),
    };
    if message.body.len() > INLINE_BYTES_MAX {
        return broker_contract::run_blocking(|| check(&parts));
    }
    check(&parts)
}

/// The same pack for a queue without a ledger.
pub(crate) fn for_queue(links: &Links, queue: &Queue, messages: &Pack) -> Pack {
    let is_quorum = matches!(queue.kind, QueueKind::Quorum { .. });
    let stamper =
        is_quorum.then(|| Stamper::of_queue(&links.ledgers().checks, &links.image(), queue));
    let Some(stamper) = stamper.flatten() else {
        return messages.clone();
    };
    let mut packer = Packer::default();
    for message in messages.iter() {
        let mut message = message.unpack();
        let place = [&*message.exchange, &*message.routing_key].join("/");
        stamp(&stamper, &mut message, place, None);
        packer.push(&message);
    }
    packer.seal().unwrap_or_else(|| messages.clone())
}

pub(crate) fn stamp(
    stamper: &Stamper,
    message: &mut Message,
    place: String,
    record: Option<SourceRecord>,
) -> Event {
    let stamp = Stamp {
        record,
        ..with_parts(message, |parts| stamper.stamp(parts, place))
    };
    if let Some(intent) = intent(stamper, &stamp.event) {
        change_headers(message, |headers| headers.set(INTENT, text(&intent)));
    }
    message.stamp = Some(call::encode(&stamp).into());
    stamp.event
}

/// The message of a record for a consumer. An inbox gets the record's own parts too.
pub(crate) fn stamp_record(
    stamper: &Stamper,
    message: &mut Message,
    topic: &str,
    partition: i32,
    record: &Record,
) -> Event {
    let own = stamper.consumer().group.is_some().then(|| SourceRecord {
        partition: partition.unsigned_abs(),
        timestamp: record.timestamp,
        key: record.key.as_deref().map(Vec::from),
        headers: record
            .headers
            .iter()
            .map(|(name, value)| (name.to_vec(), value.as_deref().map(Vec::from)))
            .collect(),
        is_null: record.value.is_none(),
    });
    stamp(
        stamper,
        message,
        format!("{topic}/{partition}/{}", record.offset),
        own,
    )
}

pub(super) fn of_claim(stamper: &Stamper, event: Bytes, is_cloud_event: bool) -> (Message, Event) {
    let content_type = if is_cloud_event {
        "application/cloudevents+json"
    } else {
        "application/json"
    };
    let properties = Properties {
        content_type: Some(content_type.into()),
        delivery_mode: Some(2),
        ..Properties::default()
    };
    let mut message = Message {
        properties: properties.to_bytes(),
        body: event,
        persistent: true,
        ..Message::default()
    };
    let event = stamp(stamper, &mut message, "http".to_owned(), None);
    (message, event)
}

pub(super) fn intent(stamper: &Stamper, event: &Event) -> Option<String> {
    let consumer = stamper.consumer();
    consumer
        .external
        .then(|| broker_contract::intent(&consumer.name, event))
}

/// The message as the `.refused` queue keeps it. It neither waits nor expires there.
pub(crate) fn set_aside(
    mut message: Message,
    outcome: Outcome,
    reason: Option<&str>,
    now_ms: i64,
) -> Message {
    change_headers(&mut message, |headers| {
        headers.set(OUTCOME, text(outcome.as_str()));
        headers.set(REASON, text(reason.unwrap_or(outcome.as_str())));
        headers.set(REFUSED_AT, Value::I64(now_ms));
    });
    Message {
        expiration: None,
        delay_ms: None,
        priority: None,
        ..message
    }
}

/// Undoes [`set_aside`], and returns its time.
pub(super) fn take_back(message: &mut Message) -> Option<i64> {
    let mut refused_at = None;
    change_headers(message, |headers| {
        headers.remove(OUTCOME);
        headers.remove(REASON);
        refused_at = headers.remove(REFUSED_AT).and_then(|value| value.as_int());
    });
    refused_at
}

fn change_headers(message: &mut Message, change: impl FnOnce(&mut amqp_wire::Table)) {
    if let Ok(mut properties) = Properties::parse(message.properties.clone()) {
        change(properties.headers.get_or_insert_default());
        message.properties = properties.to_bytes();
    }
}

fn text(text: &str) -> Value {
    Value::LongStr(Bytes::copy_from_slice(text.as_bytes()))
}
