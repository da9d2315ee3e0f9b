//! The filter set of a source. Only streams take filters, and the client is told which of them apply.

use std::sync::Arc;

use amqp10_wire::filter::{Expressions, Subject};
use amqp10_wire::{Descriptor, Items, Value};
use broker_queue::Message;
use broker_queue::stream::{Filter, Predicate, STREAM_OFFSET, Selection, Start};
use broker_runtime::clock::wall_ms;
use broker_vhost::stream;
use machine::value::{Table, Value as Argument};

use crate::convert;
use crate::fault::Fault;

const VALUES: &str = "x-stream-filter";
const MATCH_UNFILTERED: &str = "x-stream-match-unfiltered";

#[derive(Default)]
pub(crate) struct Filters<'a> {
    /// The entries of the set that apply.
    pub applied: Vec<(Value<'a>, Value<'a>)>,
    /// RabbitMQ's own filters, as arguments of `basic.consume`.
    pub arguments: Table,
    /// A start that is finer than the argument's seconds.
    start_ms: Option<i64>,
    expressions: Expressions,
}

impl<'a> Filters<'a> {
    pub(crate) fn of(set: Items<'a>) -> Self {
        let mut filters = Self::default();
        for (name, filter) in set.pairs() {
            if filters.take_argument(filter).is_none()
                && let Err(ignored) = filters.expressions.add(filter)
            {
                let reason = ignored.to_string();
                tracing::warn!(name = ?name.as_text(), ?reason, "an AMQP 1.0 filter is not applied, so its receiver gets more messages");
                continue;
            }
            filters.applied.push((name, filter));
        }
        filters
    }

    /// `None` if it is none of RabbitMQ's own filters, or repeats one.
    fn take_argument(&mut self, filter: Value<'_>) -> Option<()> {
        let Value::Described(filter) = filter else {
            return None;
        };
        let Descriptor::Name(descriptor) = filter.descriptor() else {
            return None;
        };
        let text = |value: Value<'_>| Some(Argument::String(value.as_text()?.to_owned()));
        let value = filter.value();
        let (name, argument) = match (descriptor.strip_prefix(b"rabbitmq:stream-")?, value) {
            (b"offset-spec", Value::Timestamp(ms)) => (
                STREAM_OFFSET,
                Argument::Timestamp(u64::try_from(ms / 1_000).ok()?),
            ),
            (b"offset-spec", _) => match value.as_integer() {
                Some(offset @ 0..) => (
                    STREAM_OFFSET,
                    Argument::Int(offset.try_into().unwrap_or(i64::MAX)),
                ),
                _ => (STREAM_OFFSET, text(value)?),
            },
            (b"filter", Value::List(values) | Value::Array(values)) => (
                VALUES,
                Argument::Array(values.iter().filter_map(text).collect()),
            ),
            (b"filter", _) => (VALUES, Argument::Array(vec![text(value)?])),
            (b"match-unfiltered", Value::Bool(is)) => (MATCH_UNFILTERED, Argument::Bool(is)),
            _ => return None,
        };
        if self.arguments.contains_key(name) {
            return None;
        }
        if let Value::Timestamp(ms) = value {
            self.start_ms = Some(ms);
        }
        self.arguments.insert(name.to_owned(), argument);
        Some(())
    }

    /// An empty filter value counts as none, as in RabbitMQ. Its Go client publishes such values.
    fn values(&self) -> Option<Filter> {
        let mut arguments = self.arguments.clone();
        if arguments.get(MATCH_UNFILTERED) == Some(&Argument::Bool(true))
            && let Some(Argument::Array(values)) = arguments.get_mut(VALUES)
        {
            values.push(Argument::String(String::new()));
        }
        Filter::of(&arguments)
    }

    /// The part of a stream that the consumer reads.
    pub(crate) fn selection(&self, mqtt_exchange: &Arc<str>) -> Result<Selection, Fault> {
        let start =
            Start::of(&self.arguments, STREAM_OFFSET, wall_ms()).map_err(stream::Error::from)?;
        let (expressions, mqtt_exchange) = (self.expressions.clone(), mqtt_exchange.clone());
        let admits = move |message: &Message| {
            convert::with_sections(message, &mqtt_exchange, |sections| {
                expressions.admits(Subject {
                    sections,
                    priority: message.priority,
                    now_ms: wall_ms(),
                })
            })
        };
        Ok(Selection {
            start: self.start_ms.map_or(start, Start::Time),
            filter: self.values(),
            predicate: (!self.expressions.is_empty()).then(|| Predicate::new(admits)),
        })
    }
}
