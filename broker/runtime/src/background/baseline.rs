//! Learns the latency that live traffic has without background work. Pure.
//!
//! A window's highest latency varies widely also then. So the baseline is a high percentile of recent windows, and not their mean.

use std::time::Duration;

const WINDOWS: usize = 32;
/// A window is slow above `baseline * TOLERANCE + SLACK`.
const TOLERANCE: f64 = 1.25;
const SLACK: Duration = Duration::from_millis(2);

#[derive(Debug, Default)]
pub(super) struct Baseline {
    quiet: Recent,
    /// Windows with background work.
    busy: Recent,
}

/// The highest latencies of the last windows.
#[derive(Clone, Copy, Debug, Default)]
struct Recent {
    worst: [Duration; WINDOWS],
    count: usize,
}

impl Baseline {
    /// Whether a window with this highest latency is slow. Also learns from it.
    pub(super) fn judge(&mut self, worst: Duration, is_quiet: bool) -> bool {
        worst > self.learn(worst, is_quiet).mul_f64(TOLERANCE) + SLACK
    }

    /// Learns from a window with this highest latency, and returns the baseline.
    pub(super) fn learn(&mut self, worst: Duration, is_quiet: bool) -> Duration {
        if is_quiet {
            self.quiet.push(worst);
        } else {
            self.busy.push(worst);
            // Background work lowers no latency, so the baseline is from a heavier live load.
            if self.busy.count >= WINDOWS && self.busy.high() < self.quiet.high() / 2 {
                self.quiet = std::mem::take(&mut self.busy);
            }
        }
        self.quiet.high()
    }
}

impl Recent {
    fn push(&mut self, worst: Duration) {
        self.worst[self.count % WINDOWS] = worst;
        self.count += 1;
    }

    /// The 90th percentile, or zero without a window.
    fn high(mut self) -> Duration {
        let known = self.count.min(WINDOWS);
        self.worst[..known].sort_unstable();
        self.worst[known.saturating_sub(1 + known / 10)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn learned(latencies_ms: &[u32]) -> Baseline {
        let mut baseline = Baseline::default();
        for ms in latencies_ms.iter().cycle().take(WINDOWS) {
            baseline.judge(MS * *ms, true);
        }
        baseline
    }

    #[test]
    fn usual_spikes_are_not_blamed_on_background_work() {
        let mut baseline = learned(&[1, 1, 1, 20]);
        assert!(!baseline.judge(MS * 20, false));
        assert!(baseline.judge(MS * 30, false));
    }

    #[test]
    fn one_stall_does_not_raise_the_baseline() {
        let mut baseline = learned(&[1]);
        baseline.judge(MS * 500, true);
        assert!(baseline.judge(MS * 10, false));
    }

    #[test]
    fn baseline_falls_beside_steady_background_work() {
        let mut baseline = learned(&[50]);
        assert!(!baseline.judge(MS * 20, false));
        for _ in 0..WINDOWS {
            baseline.judge(MS, false);
        }
        assert!(baseline.judge(MS * 20, false));
    }
}
