//! Whether this broker is short of disk.
//!
//! A shard frees space only behind a snapshot, and a snapshot first writes the bodies that only the write-ahead log has.
//! Their space therefore counts as used already.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_runtime::disk::{CheckSchedule, Disk};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::links::Links;

/// The longest time between two checks.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The writes of this broker's queues.
#[derive(Default)]
pub(crate) struct DiskUse {
    schedule: CheckSchedule,
    claimed_bytes: AtomicU64,
    /// The complement of [`Self::spare_bytes`], so that there is no limit before the first check.
    unspare_bytes: AtomicU64,
}

/// Disk space that one shard will need. Ends when dropped.
pub(crate) struct Claim {
    disk: Arc<DiskUse>,
    bytes: u64,
}

impl DiskUse {
    pub(crate) fn count(&self, written_bytes: usize) {
        if written_bytes > 0 {
            self.schedule.count(written_bytes);
        }
    }

    /// The free space above twice the reserve, at the last check. A backup may keep old data in it.
    pub(crate) fn spare_bytes(&self) -> u64 {
        !self.unspare_bytes.load(Ordering::Relaxed)
    }

    /// Returns when the next check is due, which is at `latest` or before.
    pub(super) async fn due(&self, latest: Instant) {
        self.schedule.due(latest - Instant::now()).await;
    }

    /// `None` if the disk does not answer, or the broker stops.
    pub(crate) async fn is_short(&self, links: &Weak<Links>, dir: &Path) -> Option<bool> {
        let (reserve_bytes, is_wal_full) = links.upgrade().map(|links| {
            let reserve_bytes = links.disk_free_bytes_min().load(Ordering::Relaxed);
            (reserve_bytes, links.is_wal_full())
        })?;
        self.schedule.restart(reserve_bytes);
        let claimed_bytes = self.claimed_bytes.load(Ordering::Relaxed);
        let path = dir.to_owned();
        let disk = spawn_blocking(move || Disk::holding(&path)).await.ok()?;
        let disk = disk.inspect_err(|error| {
            tracing::warn!(dir = %dir.display(), %error, "free disk space cannot be read");
        });
        let free_bytes = disk.ok()?.free_bytes.saturating_sub(claimed_bytes);
        let spare_bytes = free_bytes.saturating_sub(reserve_bytes.saturating_mul(2));
        let spare_bytes = if is_wal_full { 0 } else { spare_bytes };
        self.unspare_bytes.store(!spare_bytes, Ordering::Relaxed);
        // A reserve may be set below the size of a log file. Consumers need the rest of the last file.
        Some(is_wal_full || free_bytes < reserve_bytes)
    }
}

impl Claim {
    pub(crate) fn on(disk: &Arc<DiskUse>) -> Self {
        Self {
            disk: disk.clone(),
            bytes: 0,
        }
    }

    pub(crate) fn set(&mut self, bytes: usize) {
        let change = (bytes as u64).wrapping_sub(self.bytes);
        self.disk.claimed_bytes.fetch_add(change, Ordering::Relaxed);
        self.bytes = bytes as u64;
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.set(0);
    }
}
