//! The earliest time at which retention or compaction may have taken a record.

use std::cell::Cell;
use std::time::Duration;

use futures::future::{join, join_all};
use simulated_os::time;

use super::ledger::{Entry, Ledger};
use super::shape::Cleanup;
use crate::cluster::{Broker, Cluster};
use crate::workload::clocks::Clocks;

const SAMPLE: Duration = Duration::from_millis(5);
/// A broker looks at its disk once a second.
const DISK_VIEW_AGE_MAX: Duration = Duration::from_millis(1_500);

pub(super) struct Cleaning {
    cleanup: Cleanup,
    clocks: Clocks,
    retention: Cell<Option<Retention>>,
    /// No broker has taken its disk for full since then.
    full_until: Cell<Duration>,
}

#[derive(Clone, Copy)]
struct Retention {
    since: Duration,
    age: Duration,
}

impl Cleaning {
    pub(super) fn new(cleanup: Cleanup) -> Self {
        Self {
            cleanup,
            clocks: Clocks::default(),
            retention: Cell::default(),
            full_until: Cell::default(),
        }
    }

    /// Never returns.
    pub(super) async fn watch(&self, cluster: &Cluster) {
        let disks = cluster.brokers.iter().map(|broker| self.watch_disk(broker));
        join(self.clocks.watch(cluster), join_all(disks)).await;
    }

    /// Before the request is sent.
    pub(super) fn begin_retention(&self, age_ms: u64) {
        let (since, age) = (time::now(), Duration::from_millis(age_ms));
        self.retention.set(Some(Retention { since, age }));
    }

    /// The largest difference so far between two clocks that brokers have followed.
    pub(super) fn clock_spread(&self) -> Duration {
        self.clocks.spread()
    }

    /// Retention has not touched the record before this time.
    pub(super) fn due(&self, entry: &Entry) -> Duration {
        let ahead = Duration::from_millis(self.clocks.ahead_ms.get().unsigned_abs());
        self.retention.get().map_or(Duration::MAX, |retention| {
            (retention.since).max((entry.made + retention.age).saturating_sub(ahead))
        })
    }

    /// Whether a disk was full after the record had become due or was replaced.
    pub(super) fn met_full_disk(&self, ledger: &Ledger, offset: usize) -> bool {
        let (entry, later) = (&ledger.entries[offset], &ledger.entries[offset + 1..]);
        let removable = match self.cleanup {
            Cleanup::Nothing => None,
            Cleanup::Retention => Some(self.due(entry)),
            Cleanup::Compaction => later
                .iter()
                .find(|later| later.key == entry.key)
                .map(|later| later.made),
        };
        removable.is_some_and(|since| since < self.full_until.get())
    }

    /// Each full disk of a scenario has less than an eighth of the reserve.
    async fn watch_disk(&self, broker: &Broker) {
        let mut left = Duration::ZERO;
        loop {
            if broker.host.disk.free_bytes.get().is_some() {
                left = DISK_VIEW_AGE_MAX;
            } else if !broker.is_paused() {
                left = left.saturating_sub(SAMPLE);
            }
            if !left.is_zero() {
                self.full_until.set(time::now());
            }
            time::sleep(SAMPLE).await;
        }
    }
}
