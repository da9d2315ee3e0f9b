//! The lines of a dump. `topic/input.rs` and `publish/json.rs` read them.

use api::admin::Payload;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use broker::dump::{Dumped, Record, Uncommitted};
use serde::Serialize;
use serde_json::{Map, Value};

#[derive(Serialize)]
pub(super) struct RecordLine {
    partition: i32,
    offset: i64,
    time_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    transaction: Option<&'static str>,
    key: Option<Payload>,
    headers: Vec<(String, Option<Payload>)>,
    body: Option<Payload>,
}

#[derive(Serialize)]
pub(super) struct MessageLine<'a> {
    position: u64,
    time_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dead_letter: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delay_ms: Option<u64>,
    exchange: &'a str,
    routing_key: &'a str,
    properties: Map<String, Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    encoded_properties: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    converted_headers: Vec<String>,
    body: Payload,
}

impl RecordLine {
    pub(super) fn of(partition: i32, record: &Record, state: Option<Uncommitted>) -> Self {
        let headers = record.headers.iter();
        Self {
            partition,
            offset: record.offset.0,
            time_ms: Some(record.timestamp).filter(|time_ms| *time_ms >= 0),
            transaction: state.map(|state| match state {
                Uncommitted::Aborted => "aborted",
                Uncommitted::Undecided => "undecided",
            }),
            key: record.key.as_deref().map(payload),
            headers: headers
                .map(|(name, value)| {
                    (
                        String::from_utf8_lossy(name).into_owned(),
                        value.as_deref().map(payload),
                    )
                })
                .collect(),
            body: record.value.as_deref().map(payload),
        }
    }
}

impl<'a> MessageLine<'a> {
    pub(super) fn of(dumped: &'a Dumped) -> Self {
        let (message, properties) = (&dumped.message, dumped.properties());
        Self {
            position: dumped.position,
            time_ms: dumped.time_ms,
            dead_letter: dumped.dead_letter.map(|reason| reason.as_str()),
            delay_ms: message.delay_ms,
            exchange: &message.exchange,
            routing_key: &message.routing_key,
            properties: properties.json,
            encoded_properties: properties.encoded.map(|bytes| STANDARD.encode(bytes)),
            converted_headers: properties.converted_headers,
            body: payload(&message.body),
        }
    }
}

/// JSON takes six bytes for most control characters, so a text with one is written in base64.
fn payload(bytes: &[u8]) -> Payload {
    let is_long = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    match str::from_utf8(bytes) {
        Ok(text) if !bytes.iter().any(is_long) => Payload::Text(text.to_owned()),
        _ => Payload::Base64(STANDARD.encode(bytes)),
    }
}
