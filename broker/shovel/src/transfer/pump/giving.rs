//! A pump's work at its destination.

use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::Instant;

use super::Pump;
use crate::client::Error;
use crate::transfer::Destination;
use crate::transfer::outlet::{Answer, Outlet};

/// How long after a refusal messages are published one at a time.
const ONE_AT_A_TIME_FOR: Duration = Duration::from_secs(3);
/// The longest wait before an attempt that may be a duplicate.
const REPEAT_WAIT_MAX: Duration = Duration::from_secs(600);

const NACKED: &str =
    "the destination refuses a message with basic.nack; its queue may be full or unavailable";
const UNROUTABLE: &str = "the destination has no route for a message; bind a queue that takes it";
const MAY_BE_KEPT: &str = "its exchange may have passed it on all the same, so the waits between attempts grow to 10 minutes; restart to try at once";

impl Pump {
    pub(super) async fn open_destination(&mut self) {
        let now = Instant::now();
        let is_due = self.refusal_retry.waits_until(now).is_none();
        if self.needs_declaration && is_due && !self.window.has_in_flight() {
            self.outlet = None;
            self.window.lose_destination();
        }
        if self.outlet.is_some() || self.destination_retry.waits_until(now).is_some() {
            return;
        }
        self.needs_declaration = false;
        match Outlet::open(&self.plan.destination).await {
            Ok(outlet) => {
                self.destination = outlet.peer();
                self.outlet = Some(outlet);
                self.destination_failure = None;
                if self.window.is_empty() {
                    self.destination_retry.succeed();
                }
            }
            Err(error) => self.lose_destination(&error),
        }
    }

    pub(super) fn publish(&mut self, now: Instant) {
        let is_careful = self.is_careful(now);
        let Some(outlet) = self.outlet.as_mut() else {
            return;
        };
        if outlet.is_blocked() || self.refusal_retry.waits_until(now).is_some() {
            return;
        }
        let mut published = Ok(());
        while published.is_ok()
            && outlet.has_room()
            && !(is_careful && self.window.has_in_flight())
            && let Some((sequence, message)) = self.window.send_next()
        {
            published = outlet.publish(sequence, message);
        }
        outlet.flush();
        if let Err(error) = published {
            self.lose_destination(&error);
        }
    }

    pub(super) fn is_careful(&self, now: Instant) -> bool {
        self.refusal.is_some() || self.careful_until.is_some_and(|until| now < until)
    }

    /// Takes `first` and the answers that have come with it.
    pub(super) fn take_answers(&mut self, first: Result<Answer, Error>) {
        let mut next = Some(first);
        while let Some(answer) = next {
            match answer {
                Ok(Answer::Returned(message)) => self.window.mark_returned(&message),
                Ok(Answer::Confirm {
                    sequence,
                    is_multiple,
                    is_ack,
                }) => self.confirm(sequence, is_multiple, is_ack),
                Err(error) => self.lose_destination(&error),
            }
            next = (self.outlet.as_mut()).and_then(|outlet| outlet.receive().now_or_never());
        }
    }

    fn confirm(&mut self, sequence: u64, is_multiple: bool, is_ack: bool) {
        let verdict = self.window.confirm(sequence, is_multiple, is_ack);
        if verdict.has_nacked || verdict.has_returned {
            self.needs_declaration |= verdict.has_returned;
            let why = if verdict.has_nacked {
                NACKED
            } else {
                UNROUTABLE
            };
            // This broker's front passes a repeated message only to the queues that lack it.
            let is_remote = matches!(&self.plan.destination, Destination::Amqp { dialer, .. } if !dialer.is_local());
            if verdict.may_be_kept && is_remote {
                self.refuse(format!("{why}; {MAY_BE_KEPT}"));
                self.refusal_retry
                    .fail_up_to(REPEAT_WAIT_MAX, Instant::now());
            } else {
                self.refuse(why.to_owned());
                self.refusal_retry.fail(Instant::now());
            }
        } else if verdict.has_accepted {
            self.destination_retry.succeed();
            self.refusal_retry.succeed();
            if self.refusal.take().is_some() {
                self.careful_until = Some(Instant::now() + ONE_AT_A_TIME_FOR);
            }
        }
    }

    fn refuse(&mut self, why: String) {
        if !self.is_careful(Instant::now()) {
            tracing::warn!(name = self.plan.name, why, "messages stay at the source");
        }
        self.refusal = Some(why);
    }

    /// A server that closes the channel of a publish refuses that message, as for a missing exchange or permission.
    fn lose_destination(&mut self, error: &Error) {
        let why = format!("destination: {error}");
        let is_refusal =
            matches!(error, Error::Closed { code: 311..=313 | 403..=406, .. } | Error::Unusable(_));
        self.refusal = self.refusal.take().filter(|_| is_refusal);
        if is_refusal && self.window.has_in_flight() {
            self.refuse(why.clone());
        }
        self.outlet = None;
        self.window.lose_destination();
        self.destination_failure = Some(why);
        self.destination_retry.fail(Instant::now());
    }
}
