//! The AMQP 0-9-1 properties of a message that is published by AMQP 1.0.

use amqp_wire::{Properties, ShortStr, Table, Value as Field};
use amqp10_wire::address::{self, Address};
use amqp10_wire::message::Sections;
use amqp10_wire::{Condition, Error, Items, Value};
use bytes::Bytes;

use super::ENCODED_BODY;
use super::values::{field, short, urn};

/// It fails only for an `x-cc` that is not a list of routing keys.
#[inline]
pub(crate) fn properties(sections: &Sections<'_>) -> Result<Properties, Error> {
    let (given, annotations) = (&sections.properties, sections.annotations);
    let mut headers = Vec::new();
    for (name, value) in annotations.pairs() {
        if let Value::Symbol(name) = name {
            headers.extend(annotation_header(name, value)?);
        }
    }
    let message_id = identifier(given.message_id, "x-message-id", &mut headers);
    let correlation_id = identifier(given.correlation_id, "x-correlation-id", &mut headers);
    for (name, value) in sections.application_properties.pairs() {
        // As headers, these two would be routing keys.
        let name = name.as_text().filter(|name| !matches!(*name, "CC" | "BCC"));
        headers.extend(name.and_then(short).zip(field(value)));
    }
    headers.sort_by(|(one, _), (other, _)| one.as_str().cmp(other.as_str()));
    headers.dedup_by(|(later, _), (first, _)| later == first);

    let basic = |name| annotations.get(name);
    let octet = |name| basic(name)?.as_integer()?.try_into().ok();
    let header = sections.header.unwrap_or_default();
    let is_durable = sections.header.map_or_else(
        || octet("x-basic-delivery-mode") == Some(2),
        |header| header.durable,
    );
    let user_id = given.user_id.and_then(|id| str::from_utf8(id).ok());
    Ok(Properties {
        content_type: given.content_type.and_then(short),
        content_encoding: given.content_encoding.and_then(short),
        headers: (!headers.is_empty()).then_some(Table(headers)),
        delivery_mode: is_durable.then_some(2),
        priority: header.priority.or_else(|| octet("x-basic-priority")),
        correlation_id,
        reply_to: given.reply_to.and_then(reply_to),
        expiration: match header.ttl_ms {
            Some(ttl_ms) => short(&ttl_ms.to_string()),
            None => basic("x-basic-expiration")
                .and_then(Value::as_text)
                .and_then(short),
        },
        message_id,
        timestamp: given
            .creation_time
            .and_then(|ms| u64::try_from(ms / 1_000).ok()),
        kind: match sections.has_data() {
            true => basic("x-basic-type")
                .and_then(Value::as_text)
                .and_then(short),
            false => Some(ShortStr::from_static(ENCODED_BODY)),
        },
        user_id: user_id.filter(|id| !id.contains('\0')).and_then(short),
        app_id: given.group_id.and_then(short),
        cluster_id: None,
    })
}

fn annotation_header(name: &str, value: Value<'_>) -> Result<Option<(ShortStr, Field)>, Error> {
    let is_key =
        |key: Value<'_>| matches!(key, Value::String(key) if key.len() <= ShortStr::LEN_MAX);
    let (name, field) = match (name, value) {
        ("x-cc", Value::List(keys)) if keys.iter().all(is_key) => ("CC", field(value)),
        ("x-cc", _) => {
            let text = "bad value for 'x-cc' message-annotation: it must be a list of strings of at most 255 bytes";
            return Err(Condition::InvalidField.because(text));
        }
        ("x-opt-rabbitmq-received-time", Value::Timestamp(ms)) => {
            ("timestamp_in_ms", Some(Field::I64(ms)))
        }
        ("x-opt-deaths", Value::Array(deaths)) => (
            "x-death",
            Some(Field::Array(deaths.iter().filter_map(death).collect())),
        ),
        ("x-opt-deaths" | "x-death" | "x-exchange" | "x-routing-key", _) => return Ok(None),
        _ if name.starts_with("x-") && !name.starts_with("x-basic-") => (name, field(value)),
        _ => return Ok(None),
    };
    Ok(short(name).zip(field))
}

/// An entry of `x-opt-deaths` that a client publishes again, as an entry of `x-death`.
fn death(entry: Value<'_>) -> Option<Field> {
    let entry: Items<'_> = match entry {
        Value::Map(entry) => entry,
        _ => return None,
    };
    let mut table = Table::default();
    if let Some(ttl) = entry.get("ttl").and_then(Value::as_integer) {
        table.set("original-expiration", ttl.to_string().into());
    }
    for name in [
        "count",
        "reason",
        "queue",
        "time",
        "exchange",
        "routing-keys",
    ] {
        table.set(
            name,
            field(entry.get(if name == "time" { "first-time" } else { name })?)?,
        );
    }
    Some(Field::Table(table))
}

/// An id that is no short string goes into the header `name`.
fn identifier(
    id: Value<'_>,
    name: &'static str,
    headers: &mut Vec<(ShortStr, Field)>,
) -> Option<ShortStr> {
    let header = match id {
        Value::Uuid(bytes) => return short(&urn(bytes)),
        Value::U64(number) => return short(&number.to_string()),
        Value::String(text) if text.len() <= ShortStr::LEN_MAX => return short(text),
        Value::Binary(bytes) => Field::Binary(Bytes::copy_from_slice(bytes)),
        Value::String(_) => field(id)?,
        _ => return None,
    };
    headers.push((ShortStr::from_static(name), header));
    None
}

/// The address of a queue becomes its name.
fn reply_to(given: &str) -> Option<ShortStr> {
    match Address::parse(given) {
        Some(Address::Queue(name)) => short(&name),
        None if given.starts_with(&address::of_queue("")) => None,
        _ => short(given),
    }
}
