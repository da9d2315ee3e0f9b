//! When to check the free space of a disk. A timer alone lets a fast writer use up the reserve between two checks.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::timeout;

/// Writes cause so many checks while they use the size of the reserve.
const CHECKS_PER_RESERVE: u64 = 16;
/// Bounds of the bytes that are written between two checks.
const STEP_BYTES: (u64, u64) = (256 << 10, 8 << 20);

/// Counts the bytes that are written, and wakes the one task that checks the disk.
#[derive(Debug, Default)]
pub struct CheckSchedule {
    /// Until the next check. 0 while one is due.
    left_bytes: AtomicU64,
    due: Notify,
}

impl CheckSchedule {
    /// Call it once for each batch.
    pub fn count(&self, written_bytes: usize) {
        let written_bytes = written_bytes as u64;
        let take = |left: u64| (left > 0).then(|| left.saturating_sub(written_bytes));
        let before = self
            .left_bytes
            .try_update(Ordering::Relaxed, Ordering::Relaxed, take);
        if before.is_ok_and(|left| left <= written_bytes) {
            self.due.notify_one();
        }
    }

    /// Starts the count anew. Call it before each check.
    pub fn restart(&self, reserve_bytes: u64) {
        let step = (reserve_bytes / CHECKS_PER_RESERVE).clamp(STEP_BYTES.0, STEP_BYTES.1);
        self.left_bytes.store(step, Ordering::Relaxed);
    }

    /// Returns when enough was written, or after `interval`.
    pub async fn due(&self, interval: Duration) {
        let _elapsed = timeout(interval, self.due.notified()).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(2);

    #[tokio::test(start_paused = true)]
    async fn a_sixteenth_of_the_reserve_causes_a_check_before_the_timer() {
        let schedule = CheckSchedule::default();
        for (reserve_bytes, writes, expected) in [
            (16 << 20, [1 << 19, (1 << 19) - 1], INTERVAL),
            (16 << 20, [1 << 19, 1 << 19], Duration::ZERO),
            (16 << 20, [2 << 20, 2 << 20], Duration::ZERO),
            (1, [0, 100 << 10], INTERVAL),
            (u64::MAX, [4 << 20, 4 << 20], Duration::ZERO),
        ] {
            schedule.restart(reserve_bytes);
            for bytes in writes {
                schedule.count(bytes);
            }
            let began = Instant::now();
            schedule.due(INTERVAL).await;
            assert_eq!(began.elapsed(), expected, "{writes:?} of {reserve_bytes}");
        }
    }
}
