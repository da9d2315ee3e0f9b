//! Warns of slow syncs, at most once in [`WARN_INTERVAL`] for each kind of file.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

const WARN_INTERVAL: Duration = Duration::from_secs(30);

/// Small syncs, on which every election and every commit waits.
pub static WAL: Monitor = Monitor::new("write-ahead log", Duration::from_millis(150));
/// These syncs may cover many megabytes.
pub static PARTITIONS: Monitor = Monitor::new("partitions", Duration::from_secs(1));
pub static QUEUES: Monitor = Monitor::new("classic queues", Duration::from_secs(1));

pub struct Monitor {
    files: &'static str,
    threshold: Duration,
    state: Mutex<State>,
}

struct State {
    warned: Option<Instant>,
    /// Slow syncs since the last warning, and the longest of them.
    count: u64,
    longest: Duration,
}

impl Monitor {
    const fn new(files: &'static str, threshold: Duration) -> Self {
        let state = Mutex::new(State {
            warned: None,
            count: 0,
            longest: Duration::ZERO,
        });
        Self {
            files,
            threshold,
            state,
        }
    }

    /// Runs `sync` and measures it.
    pub fn time<T>(&self, sync: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let outcome = sync();
        if let Some((count, longest)) = self.record(began, Instant::now()) {
            tracing::warn!(
                files = self.files,
                count,
                longest_ms = longest.as_millis(),
                "slow disk syncs delay acknowledgements and elections; check the latency and the IOPS limit of the volume"
            );
        }
        outcome
    }

    /// The number of slow syncs and the longest, when a warning is due.
    fn record(&self, began: Instant, ended: Instant) -> Option<(u64, Duration)> {
        let took = ended - began;
        if took < self.threshold {
            return None;
        }
        let state = &mut *self.state.lock();
        state.count += 1;
        state.longest = state.longest.max(took);
        if state.warned.is_some_and(|at| ended < at + WARN_INTERVAL) {
            return None;
        }
        state.warned = Some(ended);
        let count = std::mem::take(&mut state.count);
        Some((count, std::mem::take(&mut state.longest)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_slow_sync_is_reported_at_once_and_later_ones_together() {
        let seconds = Duration::from_secs;
        let (monitor, origin) = (Monitor::new("test", seconds(2)), Instant::now());
        let sync = |from, to| monitor.record(origin + seconds(from), origin + seconds(to));
        assert_eq!(sync(0, 1), None);
        assert_eq!(sync(1, 3), Some((1, seconds(2))));
        assert_eq!(sync(3, 8), None);
        assert_eq!(sync(40, 42), Some((2, seconds(5))));
    }
}
