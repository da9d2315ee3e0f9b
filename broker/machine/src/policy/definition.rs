//! What may be in the definition of a policy, and how it meets the arguments of a declaration.

use super::{Held, Subject};
use crate::age::age_ms;
use crate::metadata::policy::{Author, Policy};
use crate::value::{Table, Value};

/// How a value that comes from two places is decided.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meeting {
    /// The declaration wins over a policy, an operator over a user.
    First,
    /// The smaller number.
    Smaller,
    /// The smaller number, but where one is negative and so no limit: the greater.
    SmallerLimit,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Any,
    /// Not negative.
    Number,
    /// Greater than 0.
    Positive,
    Integer,
    Boolean,
    Text,
    /// As `7D`.
    Age,
    OneOf(&'static [&'static str]),
}

struct Setting {
    name: &'static str,
    form: Form,
    meeting: Meeting,
    of: &'static [Subject],
    /// Operators may set it.
    bounds: bool,
}

const QUEUES: &[Subject] = &[Subject::ClassicQueue, Subject::QuorumQueue];
const QUORUM: &[Subject] = &[Subject::QuorumQueue];
const STREAMS: &[Subject] = &[Subject::Stream];
const QUEUES_AND_STREAMS: &[Subject] =
    &[Subject::ClassicQueue, Subject::QuorumQueue, Subject::Stream];
const EXCHANGES: &[Subject] = &[Subject::Exchange];
const EVERYTHING: &[Subject] = &[
    Subject::ClassicQueue,
    Subject::QuorumQueue,
    Subject::Stream,
    Subject::Exchange,
];
/// Read from the definitions of others, and without a meaning here.
const NOBODY: &[Subject] = &[];

const fn setting(
    name: &'static str,
    form: Form,
    meeting: Meeting,
    of: &'static [Subject],
    bounds: bool,
) -> Setting {
    Setting {
        name,
        form,
        meeting,
        of,
        bounds,
    }
}

const OVERFLOW: Form = Form::OneOf(&["drop-head", "reject-publish", "reject-publish-dlx"]);
const STRATEGY: Form = Form::OneOf(&["at-most-once", "at-least-once"]);
const RETRIES: Form = Form::OneOf(&["disabled", "all", "failed", "returned"]);
const LOCATOR: Form = Form::OneOf(&["client-local", "balanced"]);

/// The keys that federate a queue or an exchange. A policy has at most one.
pub const FEDERATION_KEYS: [&str; 3] = [
    "federation-upstream",
    "federation-upstream-set",
    "federation-upstream-pattern",
];

const SETTINGS: &[Setting] = &[
    setting(
        "alternate-exchange",
        Form::Text,
        Meeting::First,
        EXCHANGES,
        false,
    ),
    setting(
        "consumer-timeout",
        Form::Number,
        Meeting::First,
        QUORUM,
        false,
    ),
    setting(
        "dead-letter-exchange",
        Form::Text,
        Meeting::First,
        QUEUES,
        false,
    ),
    setting(
        "dead-letter-routing-key",
        Form::Text,
        Meeting::First,
        QUEUES,
        false,
    ),
    setting(
        "dead-letter-strategy",
        STRATEGY,
        Meeting::First,
        QUORUM,
        false,
    ),
    setting(
        "delayed-retry-max",
        Form::Positive,
        Meeting::First,
        QUORUM,
        false,
    ),
    setting(
        "delayed-retry-min",
        Form::Positive,
        Meeting::First,
        QUORUM,
        false,
    ),
    setting("delayed-retry-type", RETRIES, Meeting::First, QUORUM, false),
    setting(
        "delivery-limit",
        Form::Integer,
        Meeting::SmallerLimit,
        QUORUM,
        true,
    ),
    setting("expires", Form::Positive, Meeting::Smaller, QUEUES, true),
    // These choose upstreams, and are no arguments. Level 10 is checked where a policy is set.
    setting(
        FEDERATION_KEYS[0],
        Form::Text,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting(
        FEDERATION_KEYS[1],
        Form::Text,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting(
        FEDERATION_KEYS[2],
        Form::Text,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting("max-age", Form::Age, Meeting::First, STREAMS, false),
    setting(
        "max-in-memory-bytes",
        Form::Number,
        Meeting::Smaller,
        NOBODY,
        true,
    ),
    setting(
        "max-in-memory-length",
        Form::Number,
        Meeting::Smaller,
        NOBODY,
        true,
    ),
    setting("max-length", Form::Number, Meeting::Smaller, QUEUES, true),
    setting(
        "max-length-bytes",
        Form::Number,
        Meeting::Smaller,
        QUEUES_AND_STREAMS,
        true,
    ),
    setting("message-ttl", Form::Number, Meeting::Smaller, QUEUES, true),
    setting("nack-counts", Form::Boolean, Meeting::First, QUORUM, true),
    setting("overflow", OVERFLOW, Meeting::First, QUEUES, true),
    // No argument of a queue that is there: the metadata look it up for a new one.
    setting(
        "queue-leader-locator",
        LOCATOR,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting("queue-mode", Form::Text, Meeting::First, NOBODY, false),
    setting("queue-version", Form::Number, Meeting::First, NOBODY, true),
    setting(
        "schema-check",
        Form::OneOf(&["none", "id", "payload"]),
        Meeting::First,
        EVERYTHING,
        false,
    ),
    setting(
        "schema-mode",
        Form::OneOf(&["enforce", "observe"]),
        Meeting::First,
        EVERYTHING,
        false,
    ),
    setting(
        "schema-subject",
        Form::Text,
        Meeting::First,
        EVERYTHING,
        false,
    ),
    setting(
        "stream-max-segment-size-bytes",
        Form::Number,
        Meeting::First,
        STREAMS,
        false,
    ),
    setting(
        "target-group-size",
        Form::Number,
        Meeting::First,
        NOBODY,
        true,
    ),
    setting("tiering", Form::Boolean, Meeting::First, STREAMS, false),
    setting(
        "tiering-delete-on-disable",
        Form::Boolean,
        Meeting::First,
        STREAMS,
        false,
    ),
    setting(
        "tiering-local-bytes",
        Form::Number,
        Meeting::First,
        STREAMS,
        false,
    ),
    setting(
        "tiering-local-ms",
        Form::Number,
        Meeting::First,
        STREAMS,
        false,
    ),
    // Of classic queues that were mirrored; definitions of old clusters still have them.
    setting("ha-mode", Form::Text, Meeting::First, NOBODY, false),
    setting("ha-sync-mode", Form::Text, Meeting::First, NOBODY, false),
    setting("ha-params", Form::Any, Meeting::First, NOBODY, false),
    setting(
        "ha-sync-batch-size",
        Form::Any,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting(
        "ha-promote-on-failure",
        Form::Any,
        Meeting::First,
        NOBODY,
        false,
    ),
    setting(
        "ha-promote-on-shutdown",
        Form::Any,
        Meeting::First,
        NOBODY,
        false,
    ),
];

/// Why a definition is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDefinition {
    #[error("Validation failed\n\n[{0}] are not recognised policy settings\n")]
    Unknown(String),
    #[error("Validation failed\n\n'{0}' is not a setting that an operator policy can have\n")]
    NotForOperators(String),
    #[error("Validation failed\n\n'{name}' {why}\n")]
    Value { name: &'static str, why: String },
    #[error("Validation failed\n\nno policy provided\n")]
    Empty,
}

/// Is this a definition that a policy may have?
pub fn check(author: Author, definition: &Table) -> Result<(), InvalidDefinition> {
    if definition.is_empty() {
        return Err(InvalidDefinition::Empty);
    }
    let unknown = definition.keys().filter(|name| setting_of(name).is_none());
    // As RabbitMQ writes them.
    let unknown: Vec<String> = unknown.map(|name| format!("<<\"{name}\">>")).collect();
    if !unknown.is_empty() {
        return Err(InvalidDefinition::Unknown(unknown.join(",")));
    }
    for (name, value) in definition {
        let Some(setting) = setting_of(name) else {
            continue;
        };
        if author == Author::Operator && !setting.bounds {
            return Err(InvalidDefinition::NotForOperators(name.clone()));
        }
        if let Some(why) = fault(setting.form, value) {
            let name = setting.name;
            return Err(InvalidDefinition::Value { name, why });
        }
    }
    let mut federating = (FEDERATION_KEYS.into_iter()).filter(|key| definition.contains_key(*key));
    if let (Some(first), Some(name)) = (federating.next(), federating.next()) {
        let why = format!("cannot be specified together with '{first}'");
        return Err(InvalidDefinition::Value { name, why });
    }
    Ok(())
}

/// The arguments of a declaration with those of the policies that hold.
pub(super) fn merged(own: &Table, subject: Subject, held: &Held) -> Table {
    // The arguments of a stream only fill in what the policies leave open.
    let mut arguments = match subject {
        Subject::Stream => Table::new(),
        _ => own.clone(),
    };
    // The operator's first: a user's policy may not take its place.
    let policies = [&held.operator, &held.user];
    for policy in policies.into_iter().flatten() {
        add(&mut arguments, subject, policy, own);
    }
    for (name, value) in own {
        if !arguments.contains_key(name) {
            arguments.insert(name.clone(), value.clone());
        }
    }
    arguments
}

impl Held {
    /// The definitions of both policies as one, whatever they mean to the queue.
    pub fn definition(&self) -> Table {
        let mut definition = Table::new();
        let policies = [&self.operator, &self.user].into_iter().flatten();
        for (name, value) in policies.flat_map(|policy| &policy.definition) {
            let meeting = setting_of(name).map_or(Meeting::First, |setting| setting.meeting);
            let value = match definition.get(name) {
                Some(present) => met(meeting, present, value),
                None => value.clone(),
            };
            definition.insert(name.clone(), value);
        }
        definition
    }
}

fn add(arguments: &mut Table, subject: Subject, policy: &Policy, own: &Table) {
    for (name, value) in &policy.definition {
        let Some(setting) = setting_of(name).filter(|setting| setting.of.contains(&subject)) else {
            continue;
        };
        if fault(setting.form, value).is_some() {
            continue;
        }
        let argument = match subject {
            Subject::Exchange if !name.starts_with("schema-") => name.clone(),
            _ => format!("x-{name}"),
        };
        if name == "dead-letter-routing-key" && own.contains_key("x-dead-letter-exchange") {
            // It belongs to the policy's own exchange.
            continue;
        }
        let value = match arguments.get(&argument) {
            Some(present) => met(setting.meeting, present, value),
            None => value.clone(),
        };
        arguments.insert(argument, value);
    }
}

fn met(meeting: Meeting, present: &Value, policy: &Value) -> Value {
    let (Value::Int(a), Value::Int(b)) = (present, policy) else {
        return present.clone();
    };
    match meeting {
        Meeting::First => present.clone(),
        Meeting::Smaller => Value::Int(*a.min(b)),
        Meeting::SmallerLimit if *a < 0 || *b < 0 => Value::Int(*a.max(b)),
        Meeting::SmallerLimit => Value::Int(*a.min(b)),
    }
}

fn setting_of(name: &str) -> Option<&'static Setting> {
    SETTINGS.iter().find(|setting| setting.name == name)
}

fn fault(form: Form, value: &Value) -> Option<String> {
    let right = match (form, value) {
        (Form::Number, Value::Int(number)) => *number >= 0,
        (Form::Positive, Value::Int(number)) => *number > 0,
        (Form::Integer, Value::Int(_)) | (Form::Text, Value::String(_)) => true,
        (Form::Boolean, Value::Bool(_)) => true,
        (Form::Age, Value::String(age)) => age_ms(age).is_some(),
        (Form::OneOf(choices), Value::String(choice)) => choices.contains(&choice.as_str()),
        _ => false,
    };
    if right {
        return None;
    }
    Some(match form {
        Form::Any => return None,
        Form::Number => "must be a whole number, 0 or more".to_owned(),
        Form::Positive => "must be a whole number greater than 0".to_owned(),
        Form::Integer => "must be a whole number".to_owned(),
        Form::Boolean => "must be true or false".to_owned(),
        Form::Text => "must be a string".to_owned(),
        Form::Age => "must be an age such as 90s, 15m, 2h or 7D".to_owned(),
        Form::OneOf(choices) => format!("must be one of {}", choices.join(", ")),
    })
}
