//! When a group is snapshotted: by the bytes of its log, since entries differ in size by thousands, and more
//! seldom where snapshots are large.

use std::sync::Arc;

use futures::future::BoxFuture;
use openraft::rt::WatchReceiver;
use parking_lot::Mutex;

use super::applier::Applier;
use super::wal::log::Log;
use super::{Group, ProposeError, Raft, StateMachine};

/// Entries applied between two checks of the log's size. Large entries cause an earlier check.
const LOOK_EVERY: u64 = 64;

/// Lower limit of the byte thresholds for checking and purging.
const LARGE_BYTES_MIN: u64 = 1 << 20;

/// How much longer the log of a group with a large state may become.
const RARELY: u64 = 4;

/// What a group takes on this broker's disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// Of the entries that are not purged.
    pub log_bytes: u64,
    /// Of all entries since the broker started.
    pub added_bytes: u64,
    /// Of the last snapshot that this broker took.
    pub snapshot_bytes: u64,
    /// Entries were applied after the last snapshot.
    pub is_snapshot_old: bool,
}

impl Group {
    /// Nothing for a group in memory.
    pub fn footprint(&self) -> Footprint {
        let Some(replicated) = &self.replicated else {
            return Footprint::default();
        };
        let snapshot = replicated.raft.metrics().borrow_watched().snapshot;
        let applied = *replicated.applier.applied().borrow();
        let log = replicated.applier.log().lock();
        Footprint {
            is_snapshot_old: snapshot.is_none_or(|snapshot| snapshot.index < applied),
            log_bytes: log.bytes(),
            added_bytes: log.added_bytes(),
            snapshot_bytes: replicated.applier.snapshot_bytes(),
        }
    }

    /// As [`Self::begin_snapshot`], and waits for the next snapshot. Does nothing if the last one has every applied entry.
    pub fn await_snapshot(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            let Some(replicated) = &self.replicated else {
                return Ok(());
            };
            let mut metrics = replicated.raft.metrics();
            let before = metrics.borrow_and_update().snapshot;
            if !self.footprint().is_snapshot_old {
                return Ok(());
            }
            self.begin_snapshot().await?;
            while metrics.borrow_and_update().snapshot == before {
                let changed = metrics.changed().await;
                changed.map_err(|_closed| ProposeError::Stopped)?;
            }
            Ok(())
        })
    }

    /// Reads the group's machine between two entries. `None` if it is busy, and for a group in memory.
    pub fn inspect<M: StateMachine, T>(&self, read: impl Fn(&M) -> T) -> Option<T> {
        let mut found = None;
        let applier = &self.replicated.as_ref()?.applier;
        applier.inspect(&mut |machine| found = machine.downcast_ref().map(&read));
        found
    }

    /// Purges the oldest entries until `kept_bytes` are left, as far as the snapshot has them. Does not wait for that.
    pub fn purge(&self, kept_bytes: u64) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            let Some(replicated) = &self.replicated else {
                return Ok(());
            };
            let Some(upto) = replicated.applier.log().lock().excess(kept_bytes) else {
                return Ok(());
            };
            let purged = replicated.raft.trigger().purge_log(upto).await;
            purged.map_err(|_fatal| ProposeError::Stopped)
        })
    }
}

/// Triggers snapshots of one group for as long as it runs.
pub(super) async fn supervise(
    raft: Raft,
    applier: Applier,
    log: Arc<Mutex<Log>>,
    snapshot_log_bytes: u64,
) {
    let mut applied = applier.applied();
    let mut looked = (*applied.borrow(), log.lock().added_bytes());
    let kept_bytes_max = snapshot_log_bytes.saturating_mul(RARELY);
    let large_bytes = snapshot_log_bytes.max(LARGE_BYTES_MIN);
    // The entries that are kept behind a snapshot do not count towards the next one.
    let mut snapshotted_bytes = 0;
    while applied.changed().await.is_ok() {
        let reached = (*applied.borrow_and_update(), log.lock().added_bytes());
        if reached.0 < looked.0 + LOOK_EVERY && reached.1 - looked.1 < large_bytes {
            continue;
        }
        looked = reached;
        let due_bytes = (applier.snapshot_bytes() * 2).clamp(snapshot_log_bytes, kept_bytes_max);
        if reached.1 - snapshotted_bytes >= due_bytes {
            snapshotted_bytes = reached.1;
            if raft.trigger().snapshot().await.is_err() {
                return;
            }
        }
        // openraft keeps a number of entries behind a snapshot, whatever their size. It purges nothing that is not
        // in a snapshot.
        let excess = log.lock().excess(kept_bytes_max.max(LARGE_BYTES_MIN));
        if let Some(upto) = excess
            && raft.trigger().purge_log(upto).await.is_err()
        {
            return;
        }
    }
}
