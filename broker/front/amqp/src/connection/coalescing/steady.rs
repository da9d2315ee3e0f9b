//! Finds a publisher that sends at its own pace, however late its confirms are. Pure: the caller gives the time.
//!
//! At a moderate rate each of its messages is confirmed before the next arrives, and so pays for a whole sync. Its reads are
//! therefore held beyond the confirm. That would slow a publisher that waits for confirms, so the rate is compared with and without.

use std::ops::RangeInclusive;
use std::time::Duration;

use tokio::time::Instant;

/// Publishes each second. Below, a hold gathers too few. Above, enough arrive during a sync.
const RATES: RangeInclusive<f64> = 2_000.0..=20_000.0;

/// How long the rate is measured without these holds, and how long they then last.
const MEASURE: Duration = Duration::from_millis(100);
const GATHER: Duration = Duration::from_secs(4);

/// The publisher must have had the publishes of this much time unconfirmed at once. That shows room for two holds.
const WINDOW_SECONDS: f64 = 0.004;

/// A publisher whose reads bring so many publishes on average needs no hold.
const PUBLISHES_PER_READ_MAX: f64 = 8.0;

/// The holds end when the publisher is `LAG_MAX` behind this share of its measured rate.
const SHARE_MIN: f64 = 0.95;
const LAG_MAX: Duration = Duration::from_millis(25);

/// The next measurement waits for this long after holds that ended early. The time doubles.
const REST_FIRST: Duration = Duration::from_millis(100);
const REST_MAX: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Steady {
    phase: Phase,
    /// The most publishes that were ever unconfirmed at once.
    window: usize,
    next_rest: Duration,
}

#[derive(Debug)]
enum Phase {
    New,
    Resting { until: Instant },
    Measuring(Measured),
    Gathering(Gathering),
}

#[derive(Debug)]
struct Measured {
    since: Instant,
    reads: usize,
    publishes: usize,
    /// Some publish did not wait for the confirm of the one before it.
    overlaps: bool,
}

#[derive(Debug)]
struct Gathering {
    until: Instant,
    /// The longest average time between two publishes that keeps up.
    gap: Duration,
    /// When the publishes so far were due at that rate. Never in the future.
    due: Instant,
}

impl Default for Steady {
    fn default() -> Self {
        Self {
            phase: Phase::New,
            window: 0,
            next_rest: REST_FIRST,
        }
    }
}

impl Steady {
    /// A read has brought only `publishes` of one channel, which now has `unconfirmed`. Returns whether to hold the next read.
    pub(super) fn read(&mut self, publishes: usize, unconfirmed: usize, now: Instant) -> bool {
        // A publisher that stops at the same number again has probably filled its window.
        let is_full = unconfirmed == self.window;
        self.window = self.window.max(unconfirmed);
        match &mut self.phase {
            Phase::Resting { until } if now < *until => {}
            Phase::New | Phase::Resting { .. } => self.phase = Phase::measuring(now),
            Phase::Measuring(measured) => {
                measured.reads += 1;
                measured.publishes += publishes;
                measured.overlaps |= unconfirmed > 1;
                if now >= measured.since + MEASURE {
                    self.phase = measured.next_phase(self.window, now);
                }
            }
            Phase::Gathering(gathering) => {
                let publishes = u32::try_from(publishes).unwrap_or(u32::MAX);
                gathering.due = now.min(gathering.due + gathering.gap * publishes);
                if is_full || now > gathering.due + LAG_MAX {
                    self.rest(now);
                } else if now >= gathering.until {
                    // The publisher might be faster without the holds by now.
                    self.next_rest = REST_FIRST;
                    self.phase = Phase::measuring(now);
                }
            }
        }
        matches!(self.phase, Phase::Gathering(_))
    }

    /// A read has brought something else. The client may wait for an answer to it.
    pub(super) fn interrupt(&mut self, now: Instant) {
        match self.phase {
            Phase::Gathering(_) => self.rest(now),
            Phase::Measuring(_) => self.phase = Phase::New,
            Phase::New | Phase::Resting { .. } => {}
        }
    }

    fn rest(&mut self, now: Instant) {
        let until = now + self.next_rest;
        self.phase = Phase::Resting { until };
        self.next_rest = (self.next_rest * 2).min(REST_MAX);
    }
}

impl Phase {
    fn measuring(since: Instant) -> Self {
        Self::Measuring(Measured {
            since,
            reads: 0,
            publishes: 0,
            overlaps: false,
        })
    }
}

impl Measured {
    fn next_phase(&self, window: usize, now: Instant) -> Phase {
        let publishes = self.publishes as f64;
        let rate = publishes / now.saturating_duration_since(self.since).as_secs_f64();
        let has_room = self.overlaps && window as f64 >= rate * WINDOW_SECONDS;
        if has_room
            && RATES.contains(&rate)
            && publishes < PUBLISHES_PER_READ_MAX * self.reads as f64
        {
            Phase::Gathering(Gathering {
                until: now + GATHER,
                gap: Duration::from_secs_f64(1.0 / (rate * SHARE_MIN)),
                due: now,
            })
        } else {
            Phase::measuring(now)
        }
    }
}

#[cfg(test)]
mod tests;
