//! Are the arguments of a queue, exchange or binding ones that it can have? (as RabbitMQ's
//! `rabbit_amqqueue:check_arguments_type_and_value`, whose words these are)

use machine::metadata::image::{Exchange, ExchangeKind};
use machine::metadata::topology::equivalence::{text_of, type_name};
use machine::metadata::topology::{SOURCE_TOPIC, retention};
use machine::queue::{Config, Kind, MAX_PARKED};
use machine::routing::filter::{self, Filter};
use machine::routing::headers::has_known_mode;
use machine::value::{Table, Value};

use super::Error;
use crate::queue::SOURCE_OFFSET;
use crate::queue::stream::Start;

/// The longest time to live, of messages and queues, in milliseconds: ten years.
const TTL_MS_MAX: i64 = 315_360_000_000;

/// What the value of an argument can be.
enum Rule {
    /// Both ends included, and what a greater one is refused with.
    Integer(i64, i64, &'static str),
    /// Of classic queues. There is one here, whichever of RabbitMQ's two is asked for.
    Version,
    Boolean,
    /// Any of these, or else a reason.
    Word(&'static [&'static str], fn(&str) -> String),
    Text,
}

const NATURAL: Rule = Rule::Integer(0, i64::MAX, "value_too_large");
const POSITIVE: Rule = Rule::Integer(1, i64::MAX, "value_too_large");

/// Arguments of queues whose values are looked at, in RabbitMQ's order.
const RULES: &[(&str, Rule)] = &[
    ("x-expires", Rule::Integer(1, TTL_MS_MAX, "value_too_large")),
    (
        "x-message-ttl",
        Rule::Integer(0, TTL_MS_MAX, "value_too_large"),
    ),
    ("x-dead-letter-routing-key", Rule::Text),
    (
        "x-dead-letter-strategy",
        Rule::Word(&["at-most-once", "at-least-once"], |_| {
            "invalid_dlx_strategy".to_owned()
        }),
    ),
    ("x-max-length", NATURAL),
    ("x-max-length-bytes", NATURAL),
    (
        "x-max-priority",
        Rule::Integer(0, 255, "max_value_exceeded"),
    ),
    (
        "x-overflow",
        Rule::Word(
            &["drop-head", "reject-publish", "reject-publish-dlx"],
            |_| "invalid_overflow".to_owned(),
        ),
    ),
    (
        "x-queue-mode",
        Rule::Word(&["default", "lazy"], |mode| {
            format!("\"unsupported queue mode '{mode}'\"")
        }),
    ),
    ("x-queue-version", Rule::Version),
    ("x-single-active-consumer", Rule::Boolean),
    (
        "x-queue-type",
        Rule::Word(&["classic", "quorum", "stream"], |kind| {
            format!("\"unsupported queue type '{kind}'\"")
        }),
    ),
    ("x-quorum-initial-group-size", POSITIVE),
    (SOURCE_TOPIC, Rule::Text),
    (
        "x-queue-leader-locator",
        Rule::Word(&["client-local", "balanced"], |_| {
            "invalid_queue_locator_arg".to_owned()
        }),
    ),
];

const CLASSIC_ONLY: &[&str] = &["x-max-priority", "x-queue-mode", "x-queue-version"];

const QUORUM_ONLY: &[&str] = &[
    "x-delivery-limit",
    "x-quorum-initial-group-size",
    "x-quorum-target-group-size",
    "x-dead-letter-strategy",
    "x-consumer-timeout",
    "x-consumer-disconnected-timeout",
    "x-delayed-retry-type",
    "x-delayed-retry-min",
    "x-delayed-retry-max",
    "x-delayed-retry-multiplier",
    "x-delayed-retry-jitter",
    MAX_PARKED,
    SOURCE_TOPIC,
    SOURCE_OFFSET,
    filter::KEY,
    filter::HEADERS,
    retention::AGE,
    retention::BYTES,
];

/// Those of streams are checked where they become a topic's (`queue::stream`).
const STREAM_ONLY: &[&str] = &[
    "x-max-age",
    "x-stream-max-segment-size-bytes",
    "x-stream-filter-size-bytes",
    "x-initial-cluster-size",
];

pub(super) fn check_queue(
    vhost: &str,
    name: &str,
    quorum: bool,
    arguments: &Table,
) -> Result<(), Error> {
    let subject = format!("queue '{name}' in vhost '{vhost}'");
    let refuse = |argument: &str, why: &str| {
        let text = format!("invalid arg '{argument}' for {subject}: {why}");
        Err(Error::InvalidArgument(text))
    };
    check_exchange_name(&subject, "x-dead-letter-exchange", arguments)?;
    for (argument, rule) in RULES {
        if let Some(value) = arguments.get(*argument)
            && let Err(why) = rule.check(value)
        {
            return refuse(argument, &why);
        }
    }
    let has = |argument: &str| arguments.contains_key(argument);
    if has("x-dead-letter-routing-key") && !has("x-dead-letter-exchange") {
        return refuse(
            "x-dead-letter-routing-key",
            "routing_key_but_no_dlx_defined",
        );
    }
    let (kind, kind_name, foreign) = if quorum {
        (Kind::Quorum, "rabbit_quorum_queue", CLASSIC_ONLY)
    } else {
        (Kind::Classic, "rabbit_classic_queue", QUORUM_ONLY)
    };
    let mut foreign = foreign.iter().chain(STREAM_ONLY);
    if let Some(argument) = foreign.find(|argument| has(argument)) {
        let text = format!("invalid arg '{argument}' for {subject} of queue type {kind_name}");
        return Err(Error::InvalidArgument(text));
    }
    if let Err(invalid) = Start::of(arguments, SOURCE_OFFSET, 0) {
        return Err(Error::InvalidArgument(format!("{invalid} ({subject})")));
    }
    if let Err(invalid) = Filter::of(arguments) {
        return refuse(invalid.name, invalid.reason);
    }
    if let Err(invalid) = retention::Bounds::of(arguments) {
        return refuse(invalid.name, invalid.reason);
    }
    match Config::from_arguments(kind, arguments) {
        Ok(_) => Ok(()),
        Err(invalid) => refuse(invalid.name, invalid.reason),
    }
}

impl Rule {
    fn check(&self, value: &Value) -> Result<(), String> {
        let unacceptable = || Err(format!("{{unacceptable_type,{}}}", type_name(value)));
        match (self, value) {
            (Self::Integer(min, max, above), Value::Int(number)) => match number {
                0 if *min > 0 => Err("{value_zero,0}".to_owned()),
                _ if number < min => Err(format!("{{value_negative,{number}}}")),
                _ if number > max => Err(format!("{{{above},{number}}}")),
                _ => Ok(()),
            },
            (Self::Integer(..), _) => {
                let kind = type_name(value);
                Err(format!("\"expected integer, got {kind}\""))
            }
            (Self::Version, Value::Int(1 | 2)) => Ok(()),
            (Self::Version, _) => {
                NATURAL.check(value)?;
                Err(format!(
                    "\"unsupported queue version '{}'\"",
                    text_of(value)
                ))
            }
            (Self::Word(known, why), Value::String(word)) => {
                if known.contains(&word.as_str()) {
                    Ok(())
                } else {
                    Err(why(word))
                }
            }
            (Self::Boolean, Value::Bool(_)) | (Self::Text, Value::String(_)) => Ok(()),
            (Self::Boolean | Self::Word(..) | Self::Text, _) => unacceptable(),
        }
    }
}

pub(super) fn check_exchange(vhost: &str, name: &str, arguments: &Table) -> Result<(), Error> {
    let subject = format!("exchange '{name}' in vhost '{vhost}'");
    check_exchange_name(&subject, "alternate-exchange", arguments)
}

fn check_exchange_name(subject: &str, argument: &str, arguments: &Table) -> Result<(), Error> {
    match arguments.get(argument) {
        None | Some(Value::String(_)) => Ok(()),
        Some(other) => Err(Error::InvalidArgument(format!(
            "invalid type '{}' for arg '{argument}' in {subject}",
            type_name(other)
        ))),
    }
}

/// Only exchanges that match headers look at a binding's arguments.
pub(super) fn check_binding(source: &Exchange, arguments: &Table) -> Result<(), Error> {
    let delayed = source.arguments.get("x-delayed-type");
    let headers = match source.kind {
        ExchangeKind::DelayedMessage => delayed == Some(&Value::String("headers".to_owned())),
        kind => kind == ExchangeKind::Headers,
    };
    if !headers {
        return Ok(());
    }
    let why = match arguments.get("x-match") {
        None => return Ok(()),
        Some(_) if has_known_mode(arguments) => return Ok(()),
        Some(Value::String(mode)) => {
            format!(
                "Invalid x-match field value <<\"{mode}\">>; expected all, any, all-with-x, or any-with-x"
            )
        }
        Some(other) => {
            let (kind, value) = (type_name(other), text_of(other));
            format!("Invalid x-match field type {kind} (value {value}); expected longstr")
        }
    };
    Err(Error::InvalidArgument(why))
}

#[cfg(test)]
mod tests;
