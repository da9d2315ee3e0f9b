//! Decides the rate of consumers that are behind. Pure.
//!
//! A user waits for such a consumer, so it has no limit until live writes repeatedly take much longer than usual.

use std::time::Duration;

use super::baseline::Baseline;
use super::control::{CUT, RATE_MIN};

/// A window is very slow above `baseline * TOLERANCE + SLACK`.
const TOLERANCE: u32 = 3;
/// A consumer that keeps the cores or the disk busy adds some milliseconds on any machine.
const SLACK: Duration = Duration::from_millis(25);
/// So many of the last eight windows start the limit. One stall of the disk makes one or two windows very slow.
const VERY_SLOW_WINDOWS: u32 = 3;
const RAISE: f64 = 1.1;

#[derive(Debug, Default)]
pub(super) struct ConsumerLimit {
    /// Bytes each second. `None` is no limit.
    rate: Option<f64>,
    /// The latency without these consumers.
    baseline: Baseline,
    /// One bit for each of the last windows, set if it was very slow beside these consumers.
    very_slow: u8,
}

impl ConsumerLimit {
    pub(super) fn rate(&self) -> Option<f64> {
        self.rate
    }

    /// Ends a window with live traffic. `worst` is its highest latency, and `used` the consumers' bytes each second.
    pub(super) fn close_window(&mut self, worst: Duration, used: f64) {
        let is_quiet = used <= RATE_MIN || self.rate.is_some_and(|rate| rate <= RATE_MIN);
        let is_very_slow = worst > self.baseline.learn(worst, is_quiet) * TOLERANCE + SLACK;
        let is_blamed = is_very_slow && !is_quiet;
        self.very_slow = (self.very_slow << 1) | u8::from(is_blamed);
        self.rate = match self.rate {
            Some(rate) if is_very_slow => Some((rate.min(used) * CUT).max(RATE_MIN)),
            // The limit ends when the consumers use less than half of it.
            Some(rate) => Some(rate * RAISE).filter(|raised| *raised <= 2.0 * used),
            // The first limit takes nothing from the consumers, so that the other work yields first.
            None => (is_blamed && self.very_slow.count_ones() >= VERY_SLOW_WINDOWS).then_some(used),
        };
    }

    /// Ends the limit, because the broker is idle.
    pub(super) fn lift(&mut self) {
        (self.rate, self.very_slow) = (None, 0);
    }

    #[cfg(any(test, feature = "testing"))]
    pub(super) fn pin_lowest(&mut self) {
        self.rate = Some(RATE_MIN);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FULL: f64 = 250.0 * RATE_MIN;

    /// The limit after windows with these latencies, beside consumers at full speed. The baseline is `quiet_ms`.
    fn after(quiet_ms: u64, latencies_ms: &[u64]) -> ConsumerLimit {
        let mut limit = ConsumerLimit::default();
        limit.close_window(Duration::from_millis(quiet_ms), 0.0);
        for ms in latencies_ms {
            limit.close_window(Duration::from_millis(*ms), FULL);
        }
        limit
    }

    #[test]
    fn limit_begins_above_three_times_the_baseline_plus_the_slack() {
        assert_eq!(after(2, &[31; 20]).rate(), None);
        assert_eq!(after(2, &[32; 3]).rate(), Some(FULL));
        assert_eq!(after(40, &[145; 20]).rate(), None);
        assert_eq!(after(40, &[146; 3]).rate(), Some(FULL));
    }

    #[test]
    fn rare_stalls_set_no_limit_and_frequent_ones_do() {
        let rare = [900, 900, 2, 2, 2, 2, 2, 2, 900, 900];
        assert_eq!(after(2, &rare).rate(), None);
        assert_eq!(after(2, &[900, 2, 2, 900, 2, 2, 900]).rate(), Some(FULL));
    }

    #[test]
    fn stalls_before_the_consumers_began_do_not_count() {
        let mut limit = after(2, &[]);
        for _ in 0..30 {
            limit.close_window(Duration::from_millis(2), 0.0);
        }
        for used in [0.0, 0.0, FULL] {
            limit.close_window(Duration::from_millis(900), used);
        }
        assert_eq!(limit.rate(), None);
    }

    #[test]
    fn limit_falls_while_the_harm_lasts_and_ends_after_it() {
        assert_eq!(after(2, &[900; 4]).rate(), Some(FULL * CUT));
        assert_eq!(after(2, &[900; 19]).rate(), Some(RATE_MIN));
        let mut limit = after(2, &[900; 4]);
        for _ in 0..12 {
            assert!(limit.rate().is_some());
            limit.close_window(Duration::from_millis(2), FULL);
        }
        assert_eq!(limit.rate(), None);
    }
}
