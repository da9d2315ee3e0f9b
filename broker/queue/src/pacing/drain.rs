//! Decides the pauses of one consumer that takes a backlog.
//!
//! The publishers may use other brokers, so this broker's writes do not say how fast the backlog grows. The backlog is
//! measured instead, and the consumer pauses only while it [gains](Gain) on the publishers.

#[cfg(test)]
mod tests;

use std::time::Duration;

use broker_runtime::background::{Kind, Pacer, STEP_BYTES};
use broker_runtime::clock::{now, timeout};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::links::Links;

/// What the handling of a message costs, in bytes of the budget.
const MESSAGE_BYTES: usize = 256;
/// Smaller deliveries add up to a step. A slow consumer needs longer for a step than any pause would take.
const STEP_BYTES_MIN: usize = 128 << 10;
/// The least time between two measurements, with a backlog and without one.
const BACKLOG_INTERVAL: Duration = Duration::from_millis(250);
const LIVE_INTERVAL: Duration = Duration::from_secs(1);
/// A measurement that takes longer finds no backlog.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(1);
/// An older measurement causes no pause.
const MEASUREMENT_EXPIRES: Duration = Duration::from_secs(2);

pub(crate) struct Drain {
    pacer: Pacer,
    step_bytes: usize,
    /// Since the last measurement began.
    unmeasured_bytes: usize,
    taken_messages: u64,
    /// When the last measurement began.
    asked_at: Option<Instant>,
    /// The measurement under way, with `taken_messages` at its start.
    measuring: Option<(u64, oneshot::Receiver<Option<u64>>)>,
    /// `None` without a backlog.
    gain: Option<Gain>,
}

/// Whether a backlog falls by at least half of what its consumer takes. That consumer is twice as fast as the publishers.
#[derive(Clone, Copy, Debug)]
struct Gain {
    backlog: u64,
    taken_messages: u64,
    /// Messages by which the backlog has fallen beyond that half. Pauses end until a negative lead is made up.
    lead: i128,
}

impl Gain {
    fn new(backlog: u64, taken_messages: u64) -> Self {
        Self {
            backlog,
            taken_messages,
            lead: 0,
        }
    }

    fn may_pause(self) -> bool {
        self.lead >= 0
    }

    fn next(self, backlog: u64, taken_messages: u64) -> Self {
        let taken = i128::from(taken_messages - self.taken_messages);
        let gained = i128::from(self.backlog) - i128::from(backlog) - taken / 2;
        // While the consumer makes no pause, a backlog that grows does not lower the lead.
        let gained = if self.may_pause() {
            gained
        } else {
            gained.max(0)
        };
        Self {
            backlog,
            taken_messages,
            // A small lead absorbs the deliveries that are under way during a measurement.
            lead: (self.lead + gained).min(taken),
        }
    }
}

impl Drain {
    pub(crate) fn new(links: &Links, kind: Kind) -> Self {
        Self {
            pacer: links.background().pacer(kind),
            step_bytes: 0,
            unmeasured_bytes: 0,
            taken_messages: 0,
            asked_at: None,
            measuring: None,
            gain: None,
        }
    }

    /// Counts messages that the consumer has taken.
    pub(crate) fn add(&mut self, messages: usize, bytes: usize) {
        let bytes = bytes + messages * MESSAGE_BYTES;
        self.step_bytes += bytes;
        self.unmeasured_bytes += bytes;
        self.taken_messages += messages as u64;
    }

    /// Until when the consumer is to take nothing more. It never pauses during an alarm, which it may help to end.
    pub(crate) fn pause(&mut self, links: &Links) -> Option<Instant> {
        if self.step_bytes < STEP_BYTES_MIN {
            return None;
        }
        let (bytes, now) = (std::mem::take(&mut self.step_bytes), now());
        self.collect();
        if now - self.asked_at? >= MEASUREMENT_EXPIRES {
            self.gain = None;
        }
        if !self.gain?.may_pause() || links.pressure().episode().is_some() {
            self.pacer.count(bytes);
            return None;
        }
        let pause = self.pacer.after(bytes);
        (!pause.is_zero()).then(|| now + pause)
    }

    pub(crate) fn wants_measurement(&self) -> bool {
        let interval = match self.gain {
            Some(_) => BACKLOG_INTERVAL,
            None => LIVE_INTERVAL,
        };
        self.unmeasured_bytes >= STEP_BYTES
            && self.measuring.is_none()
            && self.asked_at.is_none_or(|at| now() - at >= interval)
    }

    /// Runs `backlog` beside the consumer. It returns the messages that wait, or `None` if the consumer is not to pause.
    pub(crate) fn measure(
        &mut self,
        links: &Links,
        backlog: impl Future<Output = Option<u64>> + Send + 'static,
    ) {
        let (measured, measuring) = oneshot::channel();
        self.measuring = Some((self.taken_messages, measuring));
        (self.asked_at, self.unmeasured_bytes) = (Some(now()), 0);
        links.spawn(async move {
            let backlog = timeout(MEASURE_TIMEOUT, backlog).await;
            // The consumer may have ended.
            let _ended = measured.send(backlog.ok().flatten());
        });
    }

    /// Takes the result of the measurement if it is done.
    fn collect(&mut self) {
        let Some((taken_messages, measuring)) = &mut self.measuring else {
            return;
        };
        let (taken_messages, backlog) = match measuring.try_recv() {
            Err(oneshot::error::TryRecvError::Empty) => return,
            measured => (*taken_messages, measured.ok().flatten()),
        };
        self.measuring = None;
        self.gain = backlog.map(|backlog| match self.gain {
            Some(gain) => gain.next(backlog, taken_messages),
            None => Gain::new(backlog, taken_messages),
        });
    }
}
