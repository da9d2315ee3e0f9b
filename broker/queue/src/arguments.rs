//! Are the arguments of a queue, exchange or binding ones that it can have? (as RabbitMQ's
//! `rabbit_amqqueue:check_arguments_type_and_value`, whose words these are)

use api::admin::OVERRIDABLE_ARGUMENTS;
use machine::age::age_ms;
use machine::metadata::command::Command;
use machine::metadata::image::{Exchange, ExchangeKind, Image, Queue, QueueKind};
use machine::metadata::topology::equivalence::{text_of, type_name};
use machine::metadata::topology::{SOURCE_TOPIC, overrides, retention, stream_bounds};
use machine::queue::{Config, Kind, MAX_PARKED, NACK_COUNTS};
use machine::routing::checks::SchemaCheck;
use machine::routing::filter::{self, Filter};
use machine::routing::headers::has_known_mode;
use machine::value::{Table, Value};

use crate::SOURCE_OFFSET;
use crate::stream::{self, Start};

/// An argument that is refused, with RabbitMQ's text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(String);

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
    /// As `7D`.
    Age,
    /// The code that reads the value checks it.
    Any,
}

const NATURAL: Rule = Rule::Integer(0, i64::MAX, "value_too_large");
const POSITIVE: Rule = Rule::Integer(1, i64::MAX, "value_too_large");
const EXPIRES: Rule = Rule::Integer(1, TTL_MS_MAX, "value_too_large");
const TTL: Rule = Rule::Integer(0, TTL_MS_MAX, "value_too_large");
const PRIORITY: Rule = Rule::Integer(0, 255, "max_value_exceeded");
const QUEUE_TYPE: Rule = Rule::Word(&["classic", "quorum", "stream"], |kind| {
    format!("\"unsupported queue type '{kind}'\"")
});
const STRATEGY: Rule = Rule::Word(&["at-most-once", "at-least-once"], |_| {
    "invalid_dlx_strategy".to_owned()
});
const OVERFLOW: Rule = Rule::Word(
    &["drop-head", "reject-publish", "reject-publish-dlx"],
    |_| "invalid_overflow".to_owned(),
);
const MODE: Rule = Rule::Word(&["default", "lazy"], |mode| {
    format!("\"unsupported queue mode '{mode}'\"")
});
/// The last three are old names that RabbitMQ still takes, and that its Go client sends. They do not place a queue.
const LOCATORS: &[&str] = &[
    "client-local",
    "balanced",
    "random",
    "least-leaders",
    "min-masters",
];
const LOCATOR: Rule = Rule::Word(LOCATORS, |_| "invalid_queue_locator_arg".to_owned());

/// Queue types, by the names that RabbitMQ's errors give them.
const CLASSIC: &str = "rabbit_classic_queue";
const QUORUM: &str = "rabbit_quorum_queue";
const STREAM: &str = "rabbit_stream_queue";

const ALL: &[&str] = &[CLASSIC, QUORUM, STREAM];
const QUEUES: &[&str] = &[CLASSIC, QUORUM];

const DEAD_LETTER_EXCHANGE: &str = "x-dead-letter-exchange";
const DEAD_LETTER_ROUTING_KEY: &str = "x-dead-letter-routing-key";

/// Each known argument, the queue types that take it, and its values, in the order in which RabbitMQ checks them.
/// The other types refuse the argument. Unknown arguments are ignored.
const ARGUMENTS: &[(&str, &[&str], Rule)] = &[
    ("x-queue-type", ALL, QUEUE_TYPE),
    ("x-expires", QUEUES, EXPIRES),
    ("x-message-ttl", QUEUES, TTL),
    (DEAD_LETTER_EXCHANGE, QUEUES, Rule::Text),
    (DEAD_LETTER_ROUTING_KEY, QUEUES, Rule::Text),
    ("x-dead-letter-strategy", &[QUORUM], STRATEGY),
    ("x-max-length", QUEUES, NATURAL),
    ("x-max-length-bytes", ALL, NATURAL),
    ("x-max-in-memory-length", &[QUORUM], NATURAL),
    ("x-max-in-memory-bytes", &[QUORUM], NATURAL),
    ("x-max-priority", &[CLASSIC], PRIORITY),
    ("x-overflow", QUEUES, OVERFLOW),
    ("x-queue-mode", &[CLASSIC], MODE),
    ("x-queue-version", &[CLASSIC], Rule::Version),
    ("x-single-active-consumer", QUEUES, Rule::Boolean),
    ("x-consumer-timeout", &[QUORUM], NATURAL),
    ("x-consumer-disconnected-timeout", &[QUORUM], NATURAL),
    ("x-quorum-initial-group-size", &[QUORUM], POSITIVE),
    ("x-max-age", &[STREAM], Rule::Age),
    ("x-stream-max-segment-size-bytes", &[STREAM], NATURAL),
    ("x-stream-filter-size-bytes", &[STREAM], NATURAL),
    ("x-initial-cluster-size", &[STREAM], POSITIVE),
    ("x-queue-leader-locator", ALL, LOCATOR),
    ("x-queue-master-locator", &[CLASSIC], Rule::Any),
    ("x-delivery-limit", &[QUORUM], Rule::Any),
    ("x-delayed-retry-type", &[QUORUM], Rule::Any),
    ("x-delayed-retry-min", &[QUORUM], Rule::Any),
    ("x-delayed-retry-max", &[QUORUM], Rule::Any),
    // RabbitMQ does not know the rest.
    ("x-delayed-retry-multiplier", &[QUORUM], Rule::Any),
    ("x-delayed-retry-jitter", &[QUORUM], Rule::Any),
    (NACK_COUNTS, &[QUORUM], Rule::Boolean),
    (MAX_PARKED, &[QUORUM], Rule::Any),
    (SOURCE_TOPIC, &[QUORUM], Rule::Text),
    (SOURCE_OFFSET, &[QUORUM], Rule::Any),
    (filter::KEY, &[QUORUM], Rule::Any),
    (filter::HEADERS, &[QUORUM], Rule::Any),
    (retention::AGE, &[QUORUM], Rule::Any),
    (retention::BYTES, &[QUORUM], Rule::Any),
    (stream_bounds::TIERING, &[STREAM], Rule::Boolean),
    (
        stream_bounds::TIERING_DELETE_ON_DISABLE,
        &[STREAM],
        Rule::Boolean,
    ),
    (stream_bounds::TIERING_LOCAL_BYTES, &[STREAM], NATURAL),
    (stream_bounds::TIERING_LOCAL_MS, &[STREAM], NATURAL),
];

/// Checks the values of the arguments that the queue type takes, then refuses those of other types.
fn check_known(subject: &str, queue_type: &str, arguments: &Table) -> Result<(), Invalid> {
    check_exchange_name(subject, DEAD_LETTER_EXCHANGE, arguments)?;
    check_schema(subject, arguments)?;
    let mut foreign = None;
    for (argument, types, rule) in ARGUMENTS {
        let Some(value) = arguments.get(*argument) else {
            continue;
        };
        if !types.contains(&queue_type) {
            foreign.get_or_insert(argument);
            continue;
        }
        rule.check(value)
            .map_err(|why| invalid(subject, argument, &why))?;
        if *argument == DEAD_LETTER_ROUTING_KEY && !arguments.contains_key(DEAD_LETTER_EXCHANGE) {
            return Err(invalid(subject, argument, "routing_key_but_no_dlx_defined"));
        }
    }
    match foreign {
        None => Ok(()),
        Some(argument) => Err(Invalid(format!(
            "invalid arg '{argument}' for {subject} of queue type {queue_type}"
        ))),
    }
}

fn check_schema(subject: &str, arguments: &Table) -> Result<(), Invalid> {
    SchemaCheck::of(arguments)
        .map(drop)
        .map_err(|fault| invalid(subject, fault.name, fault.reason))
}

fn invalid(subject: &str, argument: &str, why: &str) -> Invalid {
    Invalid(format!("invalid arg '{argument}' for {subject}: {why}"))
}

/// Whether the queue exists with exactly these arguments, overridden ones aside. Its declaration is then not checked again: an older build
/// may have accepted arguments that a new queue cannot have.
pub fn are_stored(image: &Image, vhost: &str, name: &str, arguments: &Table) -> bool {
    let queue = image
        .vhosts
        .get(vhost)
        .and_then(|vhost| vhost.queues.get(name));
    queue.is_some_and(|queue| {
        // A classic queue may be declared with or without its type.
        let is_compared =
            |(name, _): &(&String, &Value)| *name != "x-queue-type" && !queue.is_overridden(name);
        let stored = queue.arguments.iter().filter(is_compared);
        stored.eq(arguments.iter().filter(is_compared))
    })
}

/// What concerns the stream's topic is checked in `queue::stream`.
fn check_stream(vhost: &str, name: &str, arguments: &Table) -> Result<(), Invalid> {
    let subject = format!("queue '{name}' in vhost '{vhost}'");
    check_known(&subject, STREAM, arguments)?;
    match arguments.get("x-stream-filter-size-bytes") {
        Some(Value::Int(size)) if !(16..=255).contains(size) => Err(Invalid(
            "Invalid value for  x-stream-filter-size-bytes".to_owned(),
        )),
        _ => Ok(()),
    }
}

/// The command that declares a stream queue, after all checks of its arguments.
///
/// # Errors
/// [`Invalid`], with the text for the client.
pub fn stream_command(
    image: &Image,
    vhost: &str,
    name: &str,
    arguments: Table,
    defaults: stream::Defaults,
) -> Result<Command, Invalid> {
    if !are_stored(image, vhost, name, &arguments) {
        check_stream(vhost, name, &arguments)?;
    }
    stream::command(image, vhost, name, arguments, defaults)
        .map_err(|invalid| Invalid(invalid.to_string()))
}

pub fn check_queue(
    vhost: &str,
    name: &str,
    quorum: bool,
    arguments: &Table,
) -> Result<(), Invalid> {
    let subject = format!("queue '{name}' in vhost '{vhost}'");
    let refuse = |argument: &str, why: &str| Err(invalid(&subject, argument, why));
    let (kind, queue_type) = if quorum {
        (Kind::Quorum, QUORUM)
    } else {
        (Kind::Classic, CLASSIC)
    };
    check_known(&subject, queue_type, arguments)?;
    if let Err(invalid) = Start::of(arguments, SOURCE_OFFSET, 0) {
        return Err(Invalid(format!("{invalid} ({subject})")));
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

/// Checks the overridable arguments that `queue` would have with `asked`, as a declaration is checked.
///
/// # Errors
/// [`Invalid`], which names the argument.
pub fn check_overrides(queue: &Queue, asked: &Table) -> Result<(), Invalid> {
    let (vhost, name) = (&*queue.vhost, &*queue.name);
    let is_overridable = |argument: &str| OVERRIDABLE_ARGUMENTS.contains(&argument);
    if let Some(argument) = asked.keys().find(|argument| !is_overridable(argument)) {
        return Err(Invalid(format!(
            "'{argument}' cannot change while a queue exists; only these can: {}",
            OVERRIDABLE_ARGUMENTS.join(", ")
        )));
    }
    let mut arguments = overrides::applied(&queue.arguments, asked);
    arguments.retain(|argument, _| is_overridable(argument));
    match queue.kind {
        // Also where an older build has accepted arguments that are refused today.
        _ if asked.is_empty() => Ok(()),
        QueueKind::Classic { .. } => check_queue(vhost, name, false, &arguments),
        QueueKind::Quorum { .. } => check_queue(vhost, name, true, &arguments),
        QueueKind::Stream { owned: true, .. } => check_stream(vhost, name, &arguments),
        QueueKind::Stream { owned: false, .. } => Err(Invalid(format!(
            "stream '{name}' in vhost '{vhost}' shows a topic that is not its own; change the configs of that topic instead"
        ))),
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
            (Self::Age, Value::String(age)) => match age_ms(age) {
                Some(_) => Ok(()),
                None => Err("invalid_max_age".to_owned()),
            },
            (Self::Boolean, Value::Bool(_)) | (Self::Text, Value::String(_)) | (Self::Any, _) => {
                Ok(())
            }
            (Self::Boolean | Self::Word(..) | Self::Text | Self::Age, _) => unacceptable(),
        }
    }
}

pub fn check_exchange(vhost: &str, name: &str, arguments: &Table) -> Result<(), Invalid> {
    let subject = format!("exchange '{name}' in vhost '{vhost}'");
    check_schema(&subject, arguments)?;
    check_exchange_name(&subject, "alternate-exchange", arguments)
}

fn check_exchange_name(subject: &str, argument: &str, arguments: &Table) -> Result<(), Invalid> {
    match arguments.get(argument) {
        None | Some(Value::String(_)) => Ok(()),
        Some(other) => Err(Invalid(format!(
            "invalid type '{}' for arg '{argument}' in {subject}",
            type_name(other)
        ))),
    }
}

/// Only exchanges that match headers look at a binding's arguments.
pub fn check_binding(source: &Exchange, arguments: &Table) -> Result<(), Invalid> {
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
    Err(Invalid(why))
}

#[cfg(test)]
mod tests;
