//! AMQP values as JSON. One that JSON has no word for (bytes, decimals, times) is shown as text and is never read
//! back: only scalars, lists and objects can be declared so.
//!
//! They nest no deeper than AMQP's own: a deeper table could not be told to any client.

use amqp_wire::table::DEPTH_MAX;
use machine::value::{Table, Value};
use serde_json::{Map, Value as Json};

pub fn of(value: &Value) -> Json {
    match value {
        Value::Void => Json::Null,
        Value::Bool(b) => Json::Bool(*b),
        Value::Int(n) => Json::from(*n),
        Value::Float(f) => Json::from(*f),
        Value::Decimal { scale, unscaled } => Json::from(format!("{unscaled}e-{scale}")),
        Value::String(text) => Json::from(text.as_str()),
        Value::Bytes(bytes) => Json::from(String::from_utf8_lossy(bytes)),
        Value::Timestamp(seconds) => Json::from(*seconds),
        Value::Array(values) => values.iter().map(of).collect(),
        Value::Table(table) => object(table),
    }
}

pub fn object(table: &Table) -> Json {
    table.iter().map(|(k, v)| (k.clone(), of(v))).collect()
}

/// `None` where AMQP cannot carry it: a number beyond 64 bits, or what nests too deep.
pub fn value(json: &Json) -> Option<Value> {
    value_within(json, 1)
}

/// As [`value`], for one in a table or list of that depth, the outermost table counted.
fn value_within(json: &Json, depth: usize) -> Option<Value> {
    let inner = depth + 1;
    if inner > DEPTH_MAX && (json.is_array() || json.is_object()) {
        return None;
    }
    Some(match json {
        Json::Null => Value::Void,
        Json::Bool(b) => Value::Bool(*b),
        Json::Number(n) => match n.as_i64() {
            Some(n) => Value::Int(n),
            None if n.is_f64() => Value::Float(n.as_f64()?),
            None => return None,
        },
        Json::String(text) => Value::String(text.clone()),
        Json::Array(values) => {
            let values = values.iter().map(|value| value_within(value, inner));
            Value::Array(values.collect::<Option<_>>()?)
        }
        Json::Object(map) => Value::Table(table_at(map, inner)?),
    })
}

/// `None` when it holds a value that AMQP cannot carry.
pub fn table(map: &Map<String, Json>) -> Option<Table> {
    table_at(map, 1)
}

fn table_at(map: &Map<String, Json>, depth: usize) -> Option<Table> {
    map.iter()
        .map(|(name, json)| Some((name.clone(), value_within(json, depth)?)))
        .collect()
}

/// The properties that are set, by their names in the management API. Without the headers.
pub fn properties(properties: &amqp_wire::Properties) -> Map<String, Json> {
    let texts = [
        ("content_type", &properties.content_type),
        ("content_encoding", &properties.content_encoding),
        ("correlation_id", &properties.correlation_id),
        ("reply_to", &properties.reply_to),
        ("expiration", &properties.expiration),
        ("message_id", &properties.message_id),
        ("type", &properties.kind),
        ("user_id", &properties.user_id),
        ("app_id", &properties.app_id),
        ("cluster_id", &properties.cluster_id),
    ];
    let numbers = [
        ("delivery_mode", properties.delivery_mode.map(u64::from)),
        ("priority", properties.priority.map(u64::from)),
        ("timestamp", properties.timestamp),
    ];
    let texts = texts
        .into_iter()
        .filter_map(|(name, text)| Some((name.to_owned(), text.as_ref()?.as_str().into())));
    let numbers = numbers
        .into_iter()
        .filter_map(|(name, number)| Some((name.to_owned(), number?.into())));
    texts.chain(numbers).collect()
}
