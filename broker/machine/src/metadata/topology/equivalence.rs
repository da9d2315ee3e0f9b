//! Whether a declaration agrees with what is there: RabbitMQ's 406, to the letter.

use super::super::command::Refusal;
use super::super::image::{Exchange, ExchangeKind, Queue, QueueKind};
use super::{SHOWN_TOPIC, SOURCE_TOPIC, retention, stream_bounds};
use crate::queue::MAX_PARKED;
use crate::routing::{checks, delayed_message, filter};
use crate::value::{Table, Value};

/// Arguments that are compared; unknown ones never matter.
pub(super) const QUEUE_ARGUMENTS: [&str; 10] = [
    "x-expires",
    "x-message-ttl",
    "x-dead-letter-exchange",
    "x-dead-letter-routing-key",
    "x-max-length",
    "x-max-length-bytes",
    "x-overflow",
    "x-single-active-consumer",
    "x-group-key",
    "x-queue-type",
];
const CLASSIC_ARGUMENTS: [&str; 1] = ["x-max-priority"];
const QUORUM_ARGUMENTS: [&str; 10] = [
    retention::AGE,
    retention::BYTES,
    MAX_PARKED,
    SOURCE_TOPIC,
    "x-source-offset",
    filter::KEY,
    filter::HEADERS,
    "x-delivery-limit",
    "x-quorum-initial-group-size",
    "x-dead-letter-strategy",
];
const STREAM_ARGUMENTS: [&str; 4] = [
    "x-max-age",
    "x-stream-max-segment-size-bytes",
    "x-initial-cluster-size",
    SHOWN_TOPIC,
];

pub fn exchanges(vhost: &str, present: &Exchange, asked: &Exchange) -> Result<(), Refusal> {
    let subject = format!("exchange '{}' in vhost '{vhost}'", present.name);
    let kinds = (kind_name(asked.kind), kind_name(present.kind));
    same(&subject, "type", kinds.0, kinds.1)?;
    same(&subject, "durable", asked.durable, present.durable)?;
    same(
        &subject,
        "auto_delete",
        asked.auto_delete,
        present.auto_delete,
    )?;
    same(&subject, "internal", asked.internal, present.internal)?;
    asked_checks(&subject, &asked.arguments, &present.arguments)?;
    for name in ["alternate-exchange", delayed_message::TYPE] {
        same_argument(&subject, name, &asked.arguments, &present.arguments)?;
    }
    Ok(())
}

/// A client need not repeat a check, but it must not believe in one that the object lacks.
fn asked_checks(subject: &str, asked: &Table, present: &Table) -> Result<(), Refusal> {
    if !asked.contains_key(checks::CHECK) {
        return Ok(());
    }
    checks::ARGUMENTS
        .iter()
        .try_for_each(|name| same_argument(subject, name, asked, present))
}

pub fn queues(present: &Queue, asked: &Queue, quorum: bool) -> Result<(), Refusal> {
    let subject = format!("queue '{}' in vhost '{}'", present.name, present.vhost);
    same(&subject, "durable", asked.durable, present.durable)?;
    same(
        &subject,
        "auto_delete",
        asked.auto_delete,
        present.auto_delete,
    )?;
    let (kind, of_kind): (_, &[&str]) = match present.kind {
        _ if has_both_types(present) && quorum => ("quorum", &QUORUM_ARGUMENTS),
        _ if has_both_types(present) => ("classic", &CLASSIC_ARGUMENTS),
        QueueKind::Classic { .. } => ("classic", &CLASSIC_ARGUMENTS),
        QueueKind::Quorum { .. } => ("quorum", &QUORUM_ARGUMENTS),
        QueueKind::Stream { .. } => ("stream", &STREAM_ARGUMENTS),
    };
    let asked_kind = match asked.kind {
        QueueKind::Stream { .. } => "stream",
        _ if quorum => "quorum",
        _ => "classic",
    };
    same(&subject, "x-queue-type", asked_kind, kind)?;
    if !present.is_overridden(checks::CHECK) {
        asked_checks(&subject, &asked.arguments, &present.arguments)?;
    }
    // A client need not repeat a stream's tiering, but it must not believe in one that the stream lacks.
    let tiering = stream_bounds::TIERING;
    if kind == "stream" && asked.arguments.contains_key(tiering) && !present.is_overridden(tiering)
    {
        same_argument(&subject, tiering, &asked.arguments, &present.arguments)?;
    }
    for name in QUEUE_ARGUMENTS.iter().chain(of_kind) {
        if *name != "x-queue-type" && !present.is_overridden(name) {
            same_argument(&subject, name, &asked.arguments, &present.arguments)?;
        }
    }
    Ok(())
}

/// Whether the type that is asked for by name is the queue's. For fronts, which then need not ask for the
/// change: a command that names a type unknown to the machine means a classic queue.
pub fn queue_type(present: &Queue, asked: &Table) -> Result<(), Refusal> {
    let current = match present.kind {
        QueueKind::Classic { .. } => "classic",
        QueueKind::Quorum { .. } => "quorum",
        QueueKind::Stream { .. } => "stream",
    };
    let received = match asked.get("x-queue-type") {
        None => return Ok(()),
        Some(Value::String(kind)) => kind.clone(),
        Some(other) => text_of(other),
    };
    if has_both_types(present) && matches!(received.as_str(), "classic" | "quorum") {
        return Ok(());
    }
    let subject = format!("queue '{}' in vhost '{}'", present.name, present.vhost);
    same(&subject, "x-queue-type", received.as_str(), current)
}

/// From the start of its conversion on, clients may declare a queue as classic or as quorum.
fn has_both_types(queue: &Queue) -> bool {
    queue.converting_to.is_some() || queue.was_classic()
}

fn same<T: PartialEq + std::fmt::Display>(
    subject: &str,
    name: &str,
    asked: T,
    present: T,
) -> Result<(), Refusal> {
    if asked == present {
        return Ok(());
    }
    Err(Refusal::Inequivalent(format!(
        "inequivalent arg '{name}' for {subject}: received '{asked}' but current is '{present}'"
    )))
}

fn same_argument(subject: &str, name: &str, asked: &Table, present: &Table) -> Result<(), Refusal> {
    let (asked, present) = (asked.get(name), present.get(name));
    if asked == present {
        return Ok(());
    }
    if let (Some(Value::Int(asked)), Some(Value::Int(present))) = (asked, present) {
        return same(subject, name, *asked, *present);
    }
    if let (Some(Value::String(asked)), Some(Value::String(present))) = (asked, present) {
        return same(subject, name, asked, present);
    }
    if let (Some(Value::Bool(asked)), Some(Value::Bool(present))) = (asked, present) {
        return same(subject, name, asked, present);
    }
    // Only where one is missing, or the types differ, is the type said.
    Err(Refusal::Inequivalent(format!(
        "inequivalent arg '{name}' for {subject}: received {} but current is {}",
        described(asked),
        described(present)
    )))
}

fn described(value: Option<&Value>) -> String {
    match value {
        None => "none".to_owned(),
        Some(value) => format!(
            "the value '{}' of type '{}'",
            text_of(value),
            type_name(value)
        ),
    }
}

/// A value as it stands in an error.
pub fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Int(n) => n.to_string(),
        Value::Bool(b) => b.to_string(),
        Value::Float(f) => f.to_string(),
        Value::Timestamp(t) => t.to_string(),
        Value::Void => "undefined".to_owned(),
        Value::Decimal { scale, unscaled } => format!("{scale},{unscaled}"),
        Value::Bytes(bytes) => format!("{} bytes", bytes.len()),
        Value::Array(items) => list(items.iter().map(typed)),
        Value::Table(table) => {
            let fields = table.iter();
            list(fields.map(|(name, value)| format!("<<\"{name}\">>,{}", typed(value))))
        }
    }
}

/// Erlang's list of tuples, as RabbitMQ prints arrays and tables.
fn list(tuples: impl Iterator<Item = String>) -> String {
    let tuples: Vec<String> = tuples.map(|tuple| format!("{{{tuple}}}")).collect();
    format!("[{}]", tuples.join(","))
}

fn typed(value: &Value) -> String {
    match value {
        Value::String(text) => format!("longstr,<<\"{text}\">>"),
        other => format!("{},{}", type_name(other), text_of(other)),
    }
}

/// What RabbitMQ calls the type of a field (`rabbit_binary_parser`).
pub fn type_name(value: &Value) -> &'static str {
    match value {
        Value::String(_) => "longstr",
        Value::Int(n) if i32::try_from(*n).is_ok() => "signedint",
        Value::Int(_) => "long",
        Value::Bool(_) => "bool",
        Value::Float(_) => "double",
        Value::Timestamp(_) => "timestamp",
        Value::Void => "void",
        Value::Decimal { .. } => "decimal",
        Value::Bytes(_) => "binary",
        Value::Array(_) => "array",
        Value::Table(_) => "table",
    }
}

fn kind_name(kind: ExchangeKind) -> &'static str {
    match kind {
        ExchangeKind::Direct => "direct",
        ExchangeKind::Fanout => "fanout",
        ExchangeKind::Topic => "topic",
        ExchangeKind::Headers => "headers",
        ExchangeKind::ConsistentHash => "x-consistent-hash",
        ExchangeKind::ModulusHash => "x-modulus-hash",
        ExchangeKind::Random => "x-random",
        ExchangeKind::LocalRandom => "x-local-random",
        ExchangeKind::DelayedMessage => "x-delayed-message",
        ExchangeKind::RecentHistory => "x-recent-history",
    }
}
