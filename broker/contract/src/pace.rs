//! Decides whether the check of a JSON payload with patterns may run on a worker of the runtime.
//!
//! The worst case of a pattern is far above its usual cost, and a batch of small records can add up to seconds.
//! So a check leaves the worker if it alone may be long, or if recent checks by its schema were slow.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use crate::run_blocking;

/// A match visits about this many states in a tenth of a second.
const INLINE_STATES_MAX: usize = 1 << 22;
/// Beyond this a check can take many seconds.
const SHARED_STATES_MAX: usize = 1 << 28;
/// A check is slow if it takes more than a microsecond for each byte, and for this many more.
const GRACE_BYTES: usize = 100;
/// The checks that leave the worker after a slow one.
const CHECKS_AFTER_SLOW: u32 = 64;

/// Of one schema.
pub(crate) struct Pace {
    /// See [`schema::Schema::pattern_weight`].
    weight: usize,
    blocking_checks_left: AtomicU32,
}

impl Pace {
    pub(crate) fn new(weight: usize) -> Self {
        Self {
            weight,
            blocking_checks_left: AtomicU32::new(0),
        }
    }

    /// Whether a payload of this size must not hold up those of other schemas.
    pub(crate) fn may_take_seconds(&self, bytes: usize) -> bool {
        bytes.saturating_mul(self.weight) > SHARED_STATES_MAX
    }

    pub(crate) fn run<T>(&self, bytes: usize, check: impl FnOnce() -> T) -> T {
        if self.weight == 0 {
            return check();
        }
        let timed = || {
            let began = Instant::now();
            let checked = check();
            self.note(bytes, began.elapsed());
            checked
        };
        match self.leaves_worker(bytes) {
            true => run_blocking(timed),
            false => timed(),
        }
    }

    fn leaves_worker(&self, bytes: usize) -> bool {
        bytes.saturating_mul(self.weight) > INLINE_STATES_MAX
            || self.blocking_checks_left.load(Ordering::Relaxed) > 0
    }

    /// A lost update changes only how long the schema counts as slow.
    fn note(&self, bytes: usize, taken: Duration) {
        let left = &self.blocking_checks_left;
        if taken.as_micros() > (bytes + GRACE_BYTES) as u128 {
            left.store(CHECKS_AFTER_SLOW, Ordering::Relaxed);
        } else if let Some(fewer) = left.load(Ordering::Relaxed).checked_sub(1) {
            left.store(fewer, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_leaves_the_worker_if_it_may_be_long_or_follows_a_slow_one() {
        let pace = Pace::new(300);
        assert_eq!(
            [2_800, 60_000].map(|bytes| pace.leaves_worker(bytes)),
            [false, true]
        );
        assert_eq!(
            [60_000, 1 << 20].map(|bytes| pace.may_take_seconds(bytes)),
            [false, true]
        );
        pace.note(2_800, Duration::from_millis(10));
        for _ in 0..CHECKS_AFTER_SLOW {
            assert!(pace.leaves_worker(1));
            pace.note(2_800, Duration::from_micros(50));
        }
        assert!(!pace.leaves_worker(2_800));
    }
}
