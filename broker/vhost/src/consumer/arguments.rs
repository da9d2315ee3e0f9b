//! Arguments of `basic.consume` (RabbitMQ: `rabbit_amqqueue:check_consume_arguments`, whose words these are).

#[cfg(test)]
mod tests;

use amqp_wire::{Table, Value};
use broker_queue::stream::STREAM_OFFSET;
use broker_queue_store::values;
use machine::metadata::image::{Queue, QueueKind};

const PRIORITY: &str = "x-priority";
const TIMEOUT: &str = "x-consumer-timeout";
const STREAM_FILTER: &str = "x-stream-filter";
const MATCH_UNFILTERED: &str = "x-stream-match-unfiltered";

/// What the consumer's queue does not take.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid arg '{name}' for {queue}{why}")]
pub struct Invalid {
    name: &'static str,
    /// With its virtual host.
    queue: String,
    why: String,
}

impl Invalid {
    fn new(name: &'static str, queue: &Queue, why: String) -> Self {
        let queue = format!("queue '{}' in vhost '{}'", queue.name, queue.vhost);
        Self { name, queue, why }
    }
}

/// Refuses the arguments that only consumers of other queue types take.
pub(super) fn check_type(queue: &Queue, arguments: &Table) -> Result<(), Invalid> {
    let (kind, foreign): (_, &[&'static str]) = match queue.kind {
        QueueKind::Classic { .. } => (
            "rabbit_classic_queue",
            &[TIMEOUT, STREAM_OFFSET, STREAM_FILTER, MATCH_UNFILTERED],
        ),
        QueueKind::Quorum { .. } => (
            "rabbit_quorum_queue",
            &[STREAM_OFFSET, STREAM_FILTER, MATCH_UNFILTERED],
        ),
        QueueKind::Stream { .. } => ("rabbit_stream_queue", &[PRIORITY, TIMEOUT]),
    };
    match foreign.iter().find(|name| arguments.get(name).is_some()) {
        Some(name) => Err(Invalid::new(name, queue, format!(" of queue type {kind}"))),
        None => Ok(()),
    }
}

pub(super) fn priority(queue: &Queue, arguments: &Table) -> Result<i32, Invalid> {
    let Some(priority) = integer(PRIORITY, queue, arguments)? else {
        return Ok(0);
    };
    let clamped = priority.clamp(i32::MIN.into(), i32::MAX.into());
    Ok(i32::try_from(clamped).unwrap_or_default())
}

/// Milliseconds for which the consumer may keep a delivery, 0 = as long as it likes. `None`: what its queue says.
pub(super) fn timeout_ms(queue: &Queue, arguments: &Table) -> Result<Option<u64>, Invalid> {
    let Some(timeout_ms) = integer(TIMEOUT, queue, arguments)? else {
        return Ok(None);
    };
    let negative = |_| Invalid::new(TIMEOUT, queue, format!(": {{value_negative,{timeout_ms}}}"));
    u64::try_from(timeout_ms).map(Some).map_err(negative)
}

fn integer(name: &'static str, queue: &Queue, arguments: &Table) -> Result<Option<i64>, Invalid> {
    let Some(value) = arguments.get(name) else {
        return Ok(None);
    };
    let other = |value: &Value| {
        let kind = values::type_name(value);
        Invalid::new(name, queue, format!(": \"expected integer, got {kind}\""))
    };
    value.as_int().map(Some).ok_or_else(|| other(value))
}
