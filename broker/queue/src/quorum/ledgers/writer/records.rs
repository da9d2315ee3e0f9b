//! The records of a journal and of an inbox.

use machine::ledger::{NoteRef, Stamp, Terms};
use model::batch::Builder;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::ledger::call;
use crate::pack::Packed;

/// Most lines fit, so their buffer does not grow.
const LINE_BYTES: usize = 512;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    key: &'a str,
    outcome: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'a str>,
    source: &'a str,
    id: &'a str,
    input_schema_version: Option<i32>,
    result_version: u32,
    place: &'a str,
    time_ms: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<&'a RawValue>,
}

pub(super) fn push_note(builder: &mut Builder, terms: &Terms, note: &NoteRef<'_>) {
    let key = [terms.consumer.as_str(), note.source, note.id].join(":");
    let line = Line {
        key: &key,
        outcome: note.outcome.as_str(),
        reason: note.reason,
        source: note.source,
        id: note.id,
        input_schema_version: Some(note.version).filter(|version| *version != 0),
        result_version: terms.result_version,
        place: note.place,
        time_ms: note.at_ms,
        result: note.result.and_then(|json| serde_json::from_str(json).ok()),
    };
    let mut value = Vec::with_capacity(LINE_BYTES);
    if serde_json::to_writer(&mut value, &line).is_err() {
        value.clear();
    }
    builder.push(note.at_ms, Some(key.as_bytes()), Some(&value));
}

pub(super) fn push_gap(builder: &mut Builder) {
    builder.push(
        broker_runtime::clock::wall_ms(),
        None,
        Some(br#"{"outcome":"lost"}"#),
    );
}

/// A member copies an event's headers to its failure report, where these would pass for the member's own statements.
fn is_of_a_failure(header: &[u8]) -> bool {
    const OWN: [&[u8]; 6] = [
        b"millrace-source",
        b"millrace-error",
        b"millrace-permanent",
        b"millrace-reason",
        b"millrace-ordered",
        b"millrace-replayed",
    ];
    const STARTS: [&[u8]; 3] = [b"__dlq.errors.", b"__connect.errors.", b"kafka_dlt-"];
    OWN.contains(&header) || STARTS.iter().any(|start| header.starts_with(start))
}

/// The record as its topic has it.
pub(super) fn push_event(builder: &mut Builder, message: &Packed) {
    let (_, body) = message.split();
    let stamp: Option<Stamp> = message.stamp().and_then(|stamp| call::decode(&stamp).ok());
    let Some(record) = stamp.and_then(|stamp| stamp.record) else {
        // A client has put it into the `.refused` queue, and a replay has admitted it.
        return crate::ledger::with_parts(&message.unpack(), |parts| {
            let content_type = parts
                .content_type
                .map(|value| (&b"content-type"[..], Some(value)));
            let headers = parts
                .headers
                .iter()
                .filter(|(name, _)| *name != model::batch::DELIVER_AT.as_bytes())
                .filter(|(name, _)| *name != model::batch::AMQP_ENVELOPE.as_bytes())
                .filter(|(name, _)| !is_of_a_failure(name));
            let headers: Vec<_> = headers
                .map(|(name, value)| (*name, Some(&**value)))
                .chain(content_type)
                .collect();
            builder.push_with_headers(
                broker_runtime::clock::wall_ms(),
                None,
                parts.value,
                &headers,
            );
        });
    };
    // A record that is held back would not get its offset now. Its time has come in the source topic already.
    let headers = record
        .headers
        .iter()
        .filter(|(name, _)| name != model::batch::DELIVER_AT.as_bytes())
        .filter(|(name, _)| !is_of_a_failure(name));
    let headers: Vec<_> = headers
        .map(|(name, value)| (&name[..], value.as_deref()))
        .collect();
    builder.push_with_headers(
        record.timestamp,
        record.key.as_deref(),
        (!record.is_null).then_some(body),
        &headers,
    );
}
