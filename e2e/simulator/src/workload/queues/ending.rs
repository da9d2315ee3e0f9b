//! Empties a queue after the faults, and finds the end of each confirmed message.

use std::time::Duration;

use serde_json::Value;
use simulated_os::time;

use super::consumer::{self, Habits};
use super::history::{Message, Settlement};
use super::{Queue, letters, parking};
use crate::check::{self, Excuse, ensure};
use crate::client::{admin, amqp};
use crate::world::Phase;

pub(super) const LOST_DISK: Excuse = Excuse {
    name: "a classic queue lost messages with its disk",
    page: "durability.md",
    words: "Its classic queues lose their messages.",
};

pub(super) const NEW_COUNTER: Excuse = Excuse {
    name: "a restart or a conversion began the count of drops again",
    page: "reference/metrics.md",
    words: "The broker that hosts or leads a queue reports it.",
};

/// Longer than two of the longest heartbeat intervals, after which a broker ends a silent consumer.
const DRAIN_MAX: Duration = Duration::from_secs(200);
/// An empty queue may still be publishing its dead letters.
const LETTER_WAIT: Duration = Duration::from_secs(20);
const COUNTS: [&str; 5] = ["ready", "unacked", "delayed", "parked", "held"];

pub(crate) async fn drain(queue: &Queue) {
    let wait = match queue.may_drop() || queue.has_lost_disk() {
        true => LETTER_WAIT / 4,
        false => LETTER_WAIT,
    };
    drain_until(queue, wait, async || missing(queue).is_empty()).await;
}

/// Consumes until the queue is empty, and either `is_complete` or has been empty for `wait`.
pub(crate) async fn drain_until(
    queue: &Queue,
    wait: Duration,
    is_complete: impl AsyncFn() -> bool,
) {
    queue.world.await_phase(Phase::Reading).await;
    let (began, mut busy_at) = (time::now(), time::now());
    let path = amqp::queue::path(&queue.shape.name);
    loop {
        parking::release_all(queue).await;
        consumer::subscribe(queue, &Habits::RELIABLE).await;
        letters::read(queue).await;
        let state = admin::get(&queue.world.cluster, &path).await;
        if state["ready"].is_null() || COUNTS.iter().any(|count| state[count].as_u64() > Some(0)) {
            busy_at = time::now();
        } else if is_complete().await || time::now() > busy_at + wait {
            return;
        }
        if time::now() > began + DRAIN_MAX {
            return check::fail("a queue drains after the faults", state);
        }
    }
}

pub(crate) async fn account(queue: &Queue) {
    let (missing, name) = (missing(queue), &queue.shape.name);
    if missing.is_empty() {
        return;
    } else if queue.has_lost_disk() {
        return check::excuse(&LOST_DISK);
    }
    let rule = "a confirmed message is acknowledged, a dead letter or a counted drop";
    ensure!(queue.may_drop(), rule, "{name} has lost {missing:?}");
    let counted = counted_drops(queue).await;
    let history = queue.history.borrow();
    let mut processes = history.first_processes.iter();
    let has_restart = processes.any(|first| {
        first
            .as_ref()
            .is_none_or(|process| process.status().is_some())
    });
    if missing.len() as u64 <= counted {
        check::count("queues: counted drop");
    } else if has_restart || queue.shape.is_converted {
        check::excuse(&NEW_COUNTER);
    } else {
        check::fail(
            rule,
            format_args!("{name} counts {counted} drops, and lacks {missing:?}"),
        );
    }
}

/// The confirmed messages whose end no client has seen.
pub(crate) fn missing(queue: &Queue) -> Vec<usize> {
    let history = queue.history.borrow();
    let is_given_up = |message: &Message| {
        message.has(Settlement::Reject) || history.discarded_keys.contains(&message.key)
    };
    let has_ended = |message: &Message| {
        let is_dropped = !queue.shape.has_letter_queue && is_given_up(message);
        message.has(Settlement::Ack) || !message.letters.is_empty() || is_dropped
    };
    let messages = history.messages.iter().enumerate();
    let owed =
        messages.filter(|(_, message)| message.confirmed_at.is_some() && !has_ended(message));
    owed.map(|(number, _)| number).collect()
}

/// The messages that a length limit or a TTL has dropped, by the metrics of all brokers.
async fn counted_drops(queue: &Queue) -> u64 {
    let (label, mut sum) = (format!("queue=\"{}\"", queue.shape.name), 0);
    for broker in &queue.world.cluster.brokers {
        let metrics = admin::call(broker, "GET", "/metrics", &Value::Null).await;
        let metrics = metrics.unwrap_or_default();
        sum += (metrics.as_str().unwrap_or_default().lines())
            .filter(|line| line.starts_with("millrace_queue_dropped_messages_total{"))
            .filter(|line| line.contains(&label) && !line.contains("reason=\"rejected\""))
            .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .sum::<u64>();
    }
    sum
}

impl Queue {
    pub(super) fn has_lost_disk(&self) -> bool {
        (self.home.as_ref()).is_some_and(|home| home.disk_losses.get() > 0)
    }

    fn may_drop(&self) -> bool {
        !self.shape.has_letter_queue && (self.shape.drops_head() || self.shape.ttl_ms.is_some())
    }
}
