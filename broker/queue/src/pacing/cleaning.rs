//! Pauses the thread that cleans the log of a classic queue or a shard.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_runtime::background::{Kind, Pacer, STEP_BYTES};

use crate::links::Links;
use crate::pressure::disk::DiskUse;

/// A driver or a shard waits for a step that it has stopped, so a pause is slept in parts of this length.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(2);

#[derive(Clone)]
pub(crate) struct CleaningPace {
    pacer: RefCell<Pacer>,
    uncounted_bytes: Cell<usize>,
    disk: Arc<DiskUse>,
}

impl CleaningPace {
    pub(crate) fn new(links: &Links) -> Self {
        Self {
            pacer: RefCell::new(links.background().pacer(Kind::Compaction)),
            uncounted_bytes: Cell::new(0),
            disk: links.pressure().disk().clone(),
        }
    }

    /// Counts bytes that a step has read, and blocks for the pause. It never pauses below twice the disk's reserve.
    pub(crate) fn after_read(&self, bytes: usize, stop: &AtomicBool) {
        self.uncounted_bytes.set(self.uncounted_bytes.get() + bytes);
        if self.uncounted_bytes.get() < STEP_BYTES {
            return;
        }
        let (mut pacer, bytes) = (self.pacer.borrow_mut(), self.uncounted_bytes.take());
        if self.disk.spare_bytes() == 0 {
            pacer.count(bytes);
            return;
        }
        let mut left = pacer.after(bytes);
        while !left.is_zero() && !stop.load(Ordering::Relaxed) {
            std::thread::sleep(left.min(STOP_CHECK_INTERVAL));
            left = left.saturating_sub(STOP_CHECK_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use model::BrokerId;

    use super::*;
    use crate::Config;

    #[tokio::test]
    async fn cleaning_does_not_pause_while_the_disk_is_short() {
        let links = Arc::new(Links::new(BrokerId(1), Config::default(), None));
        links.background().pin_lowest();
        let (pace, go_on) = (CleaningPace::new(&links), AtomicBool::new(false));
        pace.after_read(STEP_BYTES, &go_on);
        let before = links.background().usage(Kind::Compaction);
        assert!(before.paused > Duration::ZERO);

        let reserve_bytes = links.disk_free_bytes_min();
        reserve_bytes.store(u64::MAX / 4, Ordering::Relaxed);
        let (weak, dir) = (Arc::downgrade(&links), std::env::temp_dir());
        let is_short = links.pressure().disk().is_short(&weak, &dir).await;
        assert_eq!(is_short, Some(true));
        pace.after_read(STEP_BYTES, &go_on);
        let after = links.background().usage(Kind::Compaction);
        assert_eq!(after.bytes, 2 * before.bytes);
        assert_eq!(after.paused, before.paused);
    }
}
