//! How much goes through a queue, for whoever watches it: counts, and rates over the last seconds.
//!
//! No timer runs for it: the window that rates are taken over moves on when something happens, and when
//! somebody looks.

use serde::{Deserialize, Serialize};

use super::protocol::{Op, Outcome, Stats};

/// Shortest time that rates are taken over, in milliseconds: how often RabbitMQ samples.
const WINDOW_MS: i64 = 5_000;

/// Messages, as their host has counted them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub published: u64,
    /// To consumers.
    pub delivered: u64,
    /// By `basic.get`.
    pub got: u64,
    /// Of these two, not for the first time.
    pub redelivered: u64,
    pub acknowledged: u64,
}

/// Messages a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Rates {
    pub published: f64,
    pub delivered: f64,
    pub got: f64,
    pub redelivered: f64,
    pub acknowledged: f64,
    /// By how much there are more of them; less than 0 when there are fewer.
    pub ready: f64,
    pub unacked: f64,
    #[serde(default)]
    pub delayed: f64,
    #[serde(default)]
    pub parked: f64,
}

/// What is known of one queue now, and what it was before.
#[derive(Debug)]
pub(super) struct Traffic {
    pub(super) stats: Stats,
    pub(super) counts: Counts,
    /// When they were so.
    known_ms: i64,
    /// What rates are measured from.
    since: Mark,
    /// What they are measured from next.
    next: Mark,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    at_ms: i64,
    stats: Stats,
    counts: Counts,
}

impl Counts {
    pub(super) fn delivered(&mut self, again: bool) {
        self.delivered += 1;
        self.redelivered += u64::from(again);
    }

    pub(super) fn got(&mut self, again: bool) {
        self.got += 1;
        self.redelivered += u64::from(again);
    }

    /// Counts what an operation acknowledges.
    pub(super) fn settled(&mut self, op: &Op) {
        if let Op::Settle {
            positions,
            outcome: Outcome::Ack,
            ..
        } = op
        {
            self.acknowledged += positions.len() as u64;
        }
    }
}

impl Traffic {
    pub(super) fn new(now_ms: i64, stats: &Stats, counts: &Counts) -> Self {
        let mark = Mark {
            at_ms: now_ms,
            stats: *stats,
            counts: *counts,
        };
        Self {
            stats: *stats,
            counts: *counts,
            known_ms: now_ms,
            since: mark,
            next: mark,
        }
    }

    pub(super) fn observe(&mut self, now_ms: i64, stats: &Stats, counts: &Counts) {
        self.move_on(now_ms);
        self.stats = *stats;
        self.counts = *counts;
        self.known_ms = now_ms;
    }

    pub(super) fn rates(&mut self, now_ms: i64) -> Rates {
        // Nothing has changed since.
        self.known_ms = now_ms;
        self.move_on(now_ms);
        let elapsed_ms = (now_ms - self.since.at_ms).max(WINDOW_MS);
        let (now, then) = (&self.counts, &self.since.counts);
        let (has, had) = (&self.stats, &self.since.stats);
        let per_second = |now: u64, then: u64| {
            let more = i128::from(now) - i128::from(then);
            more as f64 * 1_000.0 / elapsed_ms as f64
        };
        Rates {
            published: per_second(now.published, then.published).max(0.0),
            delivered: per_second(now.delivered, then.delivered).max(0.0),
            got: per_second(now.got, then.got).max(0.0),
            redelivered: per_second(now.redelivered, then.redelivered).max(0.0),
            acknowledged: per_second(now.acknowledged, then.acknowledged).max(0.0),
            ready: per_second(has.ready, had.ready),
            unacked: per_second(has.unacked, had.unacked),
            delayed: per_second(has.delayed, had.delayed),
            parked: per_second(has.parked, had.parked),
        }
    }

    /// Sets the next mark when the last one is old enough. After a long quiet time everything is measured from
    /// its end, so that a burst is seen as one.
    fn move_on(&mut self, now_ms: i64) {
        let age_ms = now_ms - self.next.at_ms;
        if age_ms < WINDOW_MS {
            return;
        }
        let is_quiet = age_ms >= 2 * WINDOW_MS;
        let mark = Mark {
            at_ms: if is_quiet { now_ms } else { self.known_ms },
            stats: self.stats,
            counts: self.counts,
        };
        self.since = if is_quiet { mark } else { self.next };
        self.next = mark;
    }
}

#[cfg(test)]
mod tests;
