//! Which messages of a stream a consumer wants (RabbitMQ: `rabbit_stream_queue`, `filter_spec`).
//!
//! RabbitMQ passes over whole chunks and lets some other messages through. Here each message is looked at.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use machine::value::{Table, Value};

use crate::message::Message;

/// Argument of a consumer: a value, or a list of them.
const VALUES: &str = "x-stream-filter";
/// Argument of a consumer that wants the messages without a value too.
const MATCH_UNFILTERED: &str = "x-stream-match-unfiltered";
/// Header in which a message has its value.
const VALUE: &str = "x-stream-filter-value";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    values: BTreeSet<String>,
    match_unfiltered: bool,
}

impl Filter {
    /// What the arguments of a consumer ask for; `None` when it wants everything. Values of other types are ignored,
    /// as in RabbitMQ.
    pub fn of(arguments: &Table) -> Option<Self> {
        let values = match arguments.get(VALUES)? {
            Value::String(value) => BTreeSet::from([value.clone()]),
            Value::Array(values) => values.iter().filter_map(text).cloned().collect(),
            _ => return None,
        };
        Some(Self {
            values,
            match_unfiltered: arguments.get(MATCH_UNFILTERED) == Some(&Value::Bool(true)),
        })
    }

    pub(super) fn admits(&self, headers: &Table) -> bool {
        let value = headers.get(VALUE).and_then(text);
        value.map_or(self.match_unfiltered, |value| self.values.contains(value))
    }
}

/// A front's own test of a message. It runs on a worker of the runtime, so its work for one message must be bounded.
#[derive(Clone)]
pub struct Predicate(Arc<dyn Fn(&Message) -> bool + Send + Sync>);

impl Predicate {
    pub fn new(admits: impl Fn(&Message) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(admits))
    }

    pub(super) fn admits(&self, message: &Message) -> bool {
        (self.0)(message)
    }
}

impl fmt::Debug for Predicate {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("Predicate")
    }
}

fn text(value: &Value) -> Option<&String> {
    match value {
        Value::String(text) => Some(text),
        _ => None,
    }
}
