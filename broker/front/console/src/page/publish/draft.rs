//! A message as the first content of the form.

use std::collections::BTreeMap;

use api::admin::{Arguments, Decoded, Message, Payload};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::SCHEMA;
use crate::page::message::single::{self, SHOWN_BYTES_MAX};
use crate::view::indent_json;

/// The prefixes of the headers that brokers add.
const BROKER_HEADERS: [&str; 6] = [
    "x-death",
    "x-first-death-",
    "x-last-death-",
    "x-delivery-count",
    "x-acquired-count",
    "x-stream-offset",
];
const KEY_SCHEMA_HEADER: &str = "__key_schema_id";
const BODY_SCHEMA_HEADER: &str = "__value_schema_id";

/// The parts of a message that a form can hold exactly.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) key: String,
    pub(super) key_encoding: &'static str,
    pub(super) body: String,
    pub(super) encoding: &'static str,
    /// The bytes behind the JSON of a part that a schema has decoded. Absent if a header has its schema id.
    pub(super) encoded_key: Option<Payload>,
    pub(super) encoded_body: Option<Payload>,
    pub(super) headers: BTreeMap<String, String>,
    pub(super) properties: Arguments,
    /// The headers whose texts are JSON.
    typed: Vec<String>,
    pub(super) is_partial: bool,
}

impl Draft {
    pub(super) fn of(mut message: Message) -> Self {
        let is_whole_record = message.amqp.is_none() && !message.cut;
        let json = |decoded: Option<Decoded>| {
            decoded
                .filter(|decoded| is_whole_record && is_by_schema(decoded))
                .map(|decoded| decoded.text)
        };
        let (key_json, body_json) = (json(message.decoded_key), json(message.decoded));
        // An encoding writes the schema id before the bytes, so the header with the old id must go.
        let mut own_bytes = |json: &Option<String>, header: &str, bytes: &Option<Payload>| {
            json.as_ref()?;
            let count = message.headers.len();
            message.headers.retain(|(name, _)| name != header);
            bytes.clone().filter(|_| message.headers.len() == count)
        };
        let encoded_key = own_bytes(&key_json, KEY_SCHEMA_HEADER, &message.key);
        let encoded_body = own_bytes(&body_json, BODY_SCHEMA_HEADER, &message.body);
        message
            .headers
            .retain(|(name, _)| !BROKER_HEADERS.iter().any(|prefix| name.starts_with(prefix)));
        let texts = message
            .headers
            .iter()
            .filter_map(|(name, value)| match value {
                Some(Payload::Text(text)) => Some((name.clone(), text.clone())),
                _ => None,
            });
        let headers: BTreeMap<_, _> = texts.collect();

        let base64 = |payload: &Payload| ("base64", STANDARD.encode(single::raw(payload)));
        let (key_encoding, key) = match (key_json, &message.key) {
            (Some(json), _) => (SCHEMA, json),
            (_, Some(Payload::Text(text))) if api::escape::line(text) == *text => {
                ("text", text.clone())
            }
            (_, Some(other)) => base64(other),
            (_, None) => ("text", String::new()),
        };
        let (encoding, body) = match (body_json, message.body) {
            (Some(json), _) => (SCHEMA, indent_json(&json)),
            (_, None) => ("none", String::new()),
            _ if message.bytes > SHOWN_BYTES_MAX.into() => ("text", String::new()),
            (_, Some(Payload::Text(text))) if api::escape::lines(&text) == text => ("text", text),
            (_, Some(other)) => base64(&other),
        };
        let amqp = message.amqp.unwrap_or_default();
        Self {
            is_partial: message.cut || headers.len() < message.headers.len(),
            key,
            key_encoding,
            body,
            encoding,
            encoded_key,
            encoded_body,
            headers,
            properties: amqp.properties,
            typed: amqp.typed_headers,
        }
    }

    pub(super) fn typed_headers(&self) -> Arguments {
        let value = |name, text: &str| {
            serde_json::from_str(text)
                .ok()
                .filter(|_| self.typed.contains(name))
                .unwrap_or_else(|| json!(text))
        };
        self.headers
            .iter()
            .map(|(name, text)| (name.clone(), value(name, text)))
            .collect()
    }
}

/// A field of a form cannot hold control or direction characters.
fn is_by_schema(decoded: &Decoded) -> bool {
    matches!(&*decoded.format, "avro" | "protobuf" | "json-schema")
        && api::escape::line(&decoded.text) == decoded.text
}
