//! A record or a message as a dead letter of the admin API.

use std::hash::Hasher as _;

use api::admin::{Letter, LetterPosition, Payload};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker_coordinator_machine::letter::Facts;
use broker_queue::Message;
use broker_queue_store::values::json;
use model::batch::Record;
use siphasher::sip::SipHasher13;

const EXCERPT_BYTES: usize = 200;

/// The parts of a letter that cost a copy.
#[derive(Clone, Copy)]
pub(crate) struct Detail {
    pub(crate) headers: bool,
    pub(crate) body: bool,
}

pub(crate) fn of_record(partition: i32, record: &Record, detail: Detail) -> Letter {
    let facts = Facts::of(record);
    let headers = record.headers.iter().filter(|_| detail.headers);
    Letter {
        position: LetterPosition {
            partition,
            offset: record.offset.0,
        },
        time_ms: record.timestamp,
        source_position: facts.origin.as_ref().map(|origin| LetterPosition {
            partition: origin.partition,
            offset: origin.offset,
        }),
        source: facts.origin.map(|origin| origin.topic),
        group: facts.group,
        attempts: facts.attempts.map(i64::from),
        reason: facts.cause.map(|cause| cause.name().to_owned()),
        error: facts.error,
        key: record.key.as_deref().map(payload),
        bytes: record.value.as_ref().map_or(0, |value| value.len() as u64),
        headers: headers
            .map(|(name, value)| {
                (
                    String::from_utf8_lossy(name).into_owned(),
                    value.as_deref().map(payload),
                )
            })
            .collect(),
        body: record.value.as_deref().filter(|_| detail.body).map(payload),
        ..Letter::default()
    }
}

pub(crate) fn of_message(place: i64, message: &Message, detail: Detail) -> Letter {
    let death = message
        .deaths
        .as_ref()
        .and_then(|deaths| deaths.entries.first());
    let mut headers = Vec::new();
    if detail.headers {
        let mut table = message.headers();
        table.extend(message.deaths.iter().flat_map(|deaths| deaths.headers()));
        headers.extend(table.iter().map(|(name, value)| {
            let text = match json::of(value) {
                serde_json::Value::String(text) => text,
                other => other.to_string(),
            };
            (name.clone(), Some(Payload::Text(text)))
        }));
    }
    let key = death
        .and_then(|death| death.routing_keys.first())
        .unwrap_or(&message.routing_key);
    Letter {
        position: LetterPosition {
            partition: 0,
            offset: place,
        },
        time_ms: death.map_or(0, |death| death.time_ms),
        source: death.map(|death| death.queue.to_string()),
        reason: death.map(|death| death.reason.as_str().to_owned()),
        key: Some(Payload::Text(key.to_string())),
        bytes: message.body.len() as u64,
        headers,
        body: detail.body.then(|| payload(&message.body)),
        ..Letter::default()
    }
}

/// Covers only what a queue never changes, so a listing and a delivery of one message give the same id.
pub(crate) fn id(message: &Message) -> String {
    let mut hasher = SipHasher13::new();
    let mut add = |part: &[u8]| {
        hasher.write(&(part.len() as u64).to_be_bytes());
        hasher.write(part);
    };
    for part in [
        message.exchange.as_bytes(),
        message.routing_key.as_bytes(),
        &message.properties,
        &message.body,
    ] {
        add(part);
    }
    for death in message.deaths.iter().flat_map(|deaths| &deaths.entries) {
        add(death.queue.as_bytes());
        add(death.reason.as_str().as_bytes());
        add(&death.count.to_be_bytes());
        add(&death.time_ms.to_be_bytes());
        death
            .routing_keys
            .iter()
            .for_each(|key| add(key.as_bytes()));
    }
    format!("{:016x}", hasher.finish())
}

pub(crate) fn excerpt(body: &[u8]) -> Payload {
    let start = body.get(..EXCERPT_BYTES).unwrap_or(body);
    match std::str::from_utf8(start) {
        // The cut has split a character.
        Err(error) if error.error_len().is_none() && start.len() < body.len() => {
            payload(start.split_at(error.valid_up_to()).0)
        }
        _ => payload(start),
    }
}

pub(crate) fn payload(bytes: &[u8]) -> Payload {
    match std::str::from_utf8(bytes) {
        Ok(text) => Payload::Text(text.to_owned()),
        Err(_) => Payload::Base64(STANDARD.encode(bytes)),
    }
}

pub(crate) fn bytes_of(payload: Payload) -> Option<Vec<u8>> {
    match payload {
        Payload::Text(text) => Some(text.into_bytes()),
        Payload::Base64(encoded) => STANDARD.decode(encoded).ok(),
    }
}
