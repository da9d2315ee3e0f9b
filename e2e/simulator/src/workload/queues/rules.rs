//! The rules for deliveries and dead letters. Most compare only holds, because any other delivery may be a late copy.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Queue;
use super::history::{History, Hold, Letter, Message, Settlement};
use super::shape::{Kind, Shape};
use crate::check::{self, Excuse, ensure};

pub(crate) const LATE_COPY: Excuse = Excuse {
    name: "an acknowledged message came again after a slow answer",
    page: "durability.md",
    words: "After a longer silence, an acknowledged message can come again.",
};

pub(crate) const CLOCK_STEP: Excuse = Excuse {
    name: "a timer of a queue is early by no more than a step of a clock that a broker has followed",
    page: "durability.md",
    words: "**messages can expire early**; delays and consumer timeouts end early too",
};

pub(super) const OLD_DISK: Excuse = Excuse {
    name: "a classic queue on an older disk repeated a first delivery",
    page: "disaster-recovery.md",
    words: "Its classic queues have the messages of the copy, so acknowledged messages come again.",
};

pub(crate) const OLD_OVERFLOW: Excuse = Excuse {
    name: "a fed queue pushed records out before an upgrade",
    page: "streams.md",
    words: "That is the default below feature level 11.",
};

/// Brokers count in milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

struct Judge<'a> {
    queue: &'a Queue,
    shape: &'a Shape,
    history: &'a History,
}

pub(crate) fn judge(queue: &Queue) {
    let (shape, history) = (&queue.shape, &*queue.history.borrow());
    let judge = Judge {
        queue,
        shape,
        history,
    };
    for (number, message) in history.messages.iter().enumerate() {
        let name = &format!("message {number} of {}", shape.name);
        judge.refusal(name, message);
        judge.flags(name, message);
        let holds = Vec::from_iter(history.holds(message));
        for (at, earlier) in holds.iter().enumerate() {
            check::count(format!("queues: proven {:?}", earlier.settlement));
            for later in &holds[at + 1..] {
                judge.return_of(name, earlier, later);
            }
        }
        for letter in &message.letters {
            judge.letter(name, message, letter);
        }
        judge.count_late_copies(message);
    }
    judge.order_of_publishers();
    if shape.is_ordered_by_key {
        judge.order_of_keys();
    }
}

impl Judge<'_> {
    fn refusal(&self, name: &str, message: &Message) {
        let settings = &self.queue.world.scenario.settings;
        let wait_ms = settings.get("millrace.amqp.publish.wait.ms");
        if !message.is_refused
            || self.shape.kind == Kind::Classic
            || wait_ms.is_some_and(|ms| ms != "0")
        {
            return;
        }
        ensure!(
            self.shape.length_max.or(self.shape.parked_max).is_some(),
            "a quorum queue refuses only at a limit",
            "{name} got a nack"
        );
        ensure!(
            message.deliveries.is_empty() && message.letters.is_empty(),
            "a quorum queue does not keep a refused message",
            "{name} got a nack"
        );
    }

    fn flags(&self, name: &str, message: &Message) {
        let mut fresh = message
            .deliveries
            .iter()
            .filter(|delivery| !delivery.is_redelivered);
        if let (Some(first), Some(second)) = (fresh.next(), fresh.next()) {
            match self.queue.has_lost_disk() {
                true => check::excuse(&OLD_DISK),
                false => check::fail(
                    "only one copy of a message lacks the flag redelivered",
                    format_args!("{name}: {first}; {second}"),
                ),
            }
        }
        for delivery in &message.deliveries {
            ensure!(
                (self.shape.failures_max()).is_none_or(|limit| delivery.failures <= limit),
                "no delivery exceeds the delivery limit",
                "{name}: {delivery}"
            );
        }
    }

    fn return_of(&self, name: &str, earlier: &Hold<'_>, later: &Hold<'_>) {
        let (first, second) = (earlier.delivery, later.delivery);
        if !self.history.have_one_host(first, second) {
            return;
        }
        let detail = format!("{name}: {first}; {second}");
        let can_park = self.shape.parked_max.is_some();
        ensure!(
            earlier.until <= second.seen_at,
            "no consumer gets a message that another holds",
            "{detail}"
        );
        match earlier.settlement {
            Settlement::Ack => check::fail("an acknowledged message does not return", detail),
            Settlement::Reject => {
                ensure!(can_park, "a rejected message does not return", "{detail}")
            }
            // A release starts the count again, and at once.
            _ if can_park && self.shape.failures_max().is_some() => {}
            settlement => {
                let has_failed = settlement == Settlement::Fail;
                let failures = first.failures + i64::from(has_failed);
                ensure!(
                    self.shape.kind == Kind::Classic || can_park || second.failures >= failures,
                    "a quorum queue counts each failed delivery",
                    "{detail}"
                );
                let retry = self.shape.retry;
                if let Some(delay) = retry.and_then(|retry| retry.delay(has_failed, failures)) {
                    check::count("queues: delayed retry");
                    self.timer(earlier.until + delay, second.seen_at, &detail);
                }
            }
        }
    }

    fn letter(&self, name: &str, message: &Message, Letter { reason, seen_at }: &Letter) {
        let shape = self.shape;
        let has_cause = match reason.as_str() {
            "rejected" => {
                message.has(Settlement::Reject)
                    || self.history.discarded_keys.contains(&message.key)
            }
            "delivery_limit" => shape.failures_max().is_some(),
            "maxlen" if shape.had_old_overflow => return check::excuse(&OLD_OVERFLOW),
            "maxlen" => shape
                .overflow
                .is_some_and(|overflow| overflow != "reject-publish"),
            "expired" => shape.ttl_ms.is_some(),
            _ => false,
        };
        ensure!(has_cause, "a dead letter has a cause", "{name}: {reason}");
        if let ("expired", Some(ttl_ms)) = (reason.as_str(), shape.ttl_ms) {
            let due = message.sent_at + Duration::from_millis(ttl_ms);
            self.timer(due, *seen_at, &format!("{name} has expired"));
        }
        let mut holds = self.history.holds(message);
        ensure!(
            shape.kind == Kind::Classic || holds.all(|hold| hold.settlement != Settlement::Ack),
            "an acknowledged message is no dead letter",
            "{name}: {reason}"
        );
    }

    fn timer(&self, due: Duration, seen_at: Duration, detail: &str) {
        if seen_at + ROUNDING >= due {
        } else if seen_at + ROUNDING + self.queue.clocks.spread() >= due {
            check::excuse(&CLOCK_STEP);
        } else {
            let early = due - seen_at;
            let rule = "no retry and no expiry is early";
            check::fail(rule, format_args!("{detail}, {early:?} early"));
        }
    }

    fn count_late_copies(&self, message: &Message) {
        for delivery in &message.deliveries {
            let answered_until = self.history.subscriptions[delivery.subscription].answered_until;
            if let Some((Settlement::Ack, at)) = delivery.settled
                && at <= answered_until
                && self.history.hold(delivery).is_none()
                && message.deliveries.iter().any(|later| later.seen_at > at)
            {
                check::excuse(&LATE_COPY);
            }
        }
    }

    fn order_of_publishers(&self) {
        for (consumer, subscription) in self.history.subscriptions.iter().enumerate() {
            let mut newest = BTreeMap::new();
            for &number in &subscription.fresh {
                let message = &self.history.messages[number];
                let key = self.shape.is_ordered_by_key.then_some(message.key);
                let before = newest.insert((message.publisher, key), number);
                ensure!(
                    before <= Some(number),
                    "first deliveries keep the order of their publisher",
                    "consumer {consumer} of {} got {number} after {before:?}",
                    self.shape.name
                );
            }
        }
    }

    fn order_of_keys(&self) {
        let messages = Vec::from_iter(self.history.messages.iter().enumerate());
        for (number, first) in &messages {
            let followers = messages[number + 1..].iter().filter(|(_, next)| {
                let is_later = first.confirmed_at.is_some_and(|at| at < next.sent_at);
                next.key == first.key && (is_later || next.publisher == first.publisher)
            });
            let Some(last) = self.history.holds(first).last() else {
                continue;
            };
            for (later, next) in followers {
                let mut deliveries = next.deliveries.iter();
                if let Some(early) = deliveries.find(|delivery| {
                    delivery.seen_at < last.until
                        && self.history.have_one_host(delivery, last.delivery)
                }) {
                    let (name, held) = (&self.shape.name, last.delivery);
                    check::fail(
                        "a message waits for the earlier ones of its key",
                        format_args!("{name}: message {number}: {held}; message {later}: {early}"),
                    );
                }
            }
        }
    }
}
