//! How long a message waits that came back, before it is delivered again: a little longer each time it fails.
//!
//! `x-delayed-retry-type`, `-min` and `-max` are RabbitMQ's (its guide on quorum queues, "Delayed Retry").
//! `x-delayed-retry-multiplier` is LavinMQ's: without it delays grow by `-min` each time, with 1 they do not
//! grow, with more each is so many times the last. `x-delayed-retry-jitter` is our own: up to so many percent
//! longer, so that what failed together does not come back together.

use serde::{Deserialize, Serialize};

use super::config::{InvalidArgument, Kind, number, refuse};
use super::ready::Message;
use crate::value::{Table, Value};

const TYPE: &str = "x-delayed-retry-type";
const MIN: &str = "x-delayed-retry-min";
const MAX: &str = "x-delayed-retry-max";
const MULTIPLIER: &str = "x-delayed-retry-multiplier";
const JITTER: &str = "x-delayed-retry-jitter";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    of: Of,
    min_ms: u64,
    max_ms: u64,
    multiplier: Option<u64>,
    jitter_percent: u64,
}

/// Which returns are delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Of {
    All,
    /// Those that count as failed deliveries.
    Failed,
    /// The others.
    Returned,
}

impl Retry {
    /// `None` unless there is a type that is not `disabled`, and a minimum.
    pub(super) fn from_arguments(
        kind: Kind,
        arguments: &Table,
    ) -> Result<Option<Self>, InvalidArgument> {
        let known = [TYPE, MIN, MAX, MULTIPLIER, JITTER];
        if kind == Kind::Classic {
            return match known.into_iter().find(|name| arguments.contains_key(*name)) {
                Some(name) => refuse(name, "for quorum queues only"),
                None => Ok(None),
            };
        }
        let min_ms = number(arguments, MIN, 1)?;
        let max_ms = number(arguments, MAX, 1)?.unwrap_or(u64::MAX);
        let multiplier = number(arguments, MULTIPLIER, 1)?;
        let jitter_percent = number(arguments, JITTER, 0)?.unwrap_or(0);
        if jitter_percent > 100 {
            return refuse(JITTER, "not in 0..100");
        }
        let of = match arguments.get(TYPE) {
            None => return Ok(None),
            Some(Value::String(of)) => match of.as_str() {
                "disabled" => return Ok(None),
                "all" => Of::All,
                "failed" => Of::Failed,
                "returned" => Of::Returned,
                _ => return refuse(TYPE, "not one of disabled, all, failed, returned"),
            },
            Some(_) => return refuse(TYPE, "not a string"),
        };
        Ok(min_ms.map(|min_ms| Self {
            of,
            min_ms,
            max_ms,
            multiplier,
            jitter_percent,
        }))
    }

    /// Milliseconds that a message waits which has just come back, as a failed delivery or not.
    pub(super) fn delay_ms(&self, message: &Message, failed: bool) -> Option<u64> {
        let applies = match self.of {
            Of::All => true,
            Of::Failed => failed,
            Of::Returned => !failed,
        };
        if !applies {
            return None;
        }
        let times = message.delivery_count.max(1);
        let delay = match self.multiplier {
            None => self.min_ms.saturating_mul(u64::from(times)),
            Some(multiplier) => self
                .min_ms
                .saturating_mul(multiplier.saturating_pow(times - 1)),
        };
        let delay = delay.min(self.max_ms);
        // Not at random: all members of a shard come to the same.
        let spread = message.position ^ (u64::from(message.acquired_count) << 48);
        let spread = spread.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        let longest = delay / 100 * self.jitter_percent;
        // Wraps past about 50 days of jitter, which only shortens the jitter. Members of earlier releases wrap too.
        Some(delay.saturating_add(longest.wrapping_mul(spread) >> 32))
    }
}
