//! A shard's member gives disk space back within seconds of an acknowledgement, without further writes.
//!
//! Both the write-ahead log and the body log shrink only behind a snapshot. Under load the bytes of new entries cause
//! snapshots. This task causes one whenever it frees enough.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use broker_raft::{Footprint, Group};
use broker_runtime::clock::sleep;
use broker_runtime::task::spawn_blocking;
use machine::queue::Volume;
use model::ShardId;
use tokio::sync::Mutex;

use super::body_log::reclaim::Usage;
use super::body_log::{BodyLog, SEGMENT_BYTES};
use super::{Shard, snapshot};
use crate::garbage::{Estimate, busy_slack_bytes};
use crate::pacing::CleaningPace;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// A pass that has failed may have read a whole segment.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Less garbage is not worth a snapshot.
const SLACK_BYTES: u64 = 1 << 20;
/// A shard is quiet while its entries of one interval have fewer bytes.
const QUIET_BYTES: u64 = 1 << 20;
/// About what a ledger's receipt takes in a snapshot for another member.
const RECEIPT_BYTES: u64 = 40;

/// A member's messages and disk use at one check.
#[derive(Clone, Copy, Debug, Default)]
struct Holdings {
    volume: Volume,
    receipts: u64,
    raft: Footprint,
    bodies: Usage,
    /// Bytes of the entries since the last check.
    written_bytes: u64,
    /// A pass has met damage, and another would meet it again.
    is_damaged: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Plan {
    takes_snapshot: bool,
    /// At the next check, when the snapshot is durable.
    frees_bodies: bool,
    cleans_bodies: bool,
    /// The bytes of entries to keep behind the snapshot, if there are more.
    kept_log_bytes: Option<u64>,
}

impl Holdings {
    fn plan(self) -> Plan {
        let Self {
            volume,
            raft,
            bodies,
            ..
        } = self;
        let slack_bytes = SLACK_BYTES + busy_slack_bytes(self.written_bytes, SEGMENT_BYTES);
        let remaining_bytes = bodies.stored_bytes - bodies.releasable_bytes;
        let cleans_bodies = !self.is_damaged
            && bodies
                .estimate
                .is_cleaning_due(remaining_bytes, volume, slack_bytes);
        let frees_files = bodies.releasable_bytes > slack_bytes + 2 * raft.snapshot_bytes;

        // A member that lacks a purged entry needs the whole state, so a large state keeps more entries.
        let state_bytes = bodies.estimate.live_bytes(volume)
            + self.receipts * RECEIPT_BYTES
            + raft.snapshot_bytes;
        let kept_bytes = SLACK_BYTES.max(state_bytes / 4);
        let purges = self.written_bytes < QUIET_BYTES && raft.log_bytes > 2 * kept_bytes;
        let frees_bodies = cleans_bodies || frees_files;
        let is_known = bodies.knows_needs && (bodies.knows_positions || !cleans_bodies);
        let for_bodies =
            frees_bodies && !bodies.is_being_sent && (raft.is_snapshot_old || !is_known);
        Plan {
            takes_snapshot: for_bodies
                || (purges && raft.is_snapshot_old)
                || bodies.is_snapshot_whole,
            frees_bodies,
            cleans_bodies,
            kept_log_bytes: purges.then_some(kept_bytes),
        }
    }
}

/// About the size of the shard's snapshot for another broker.
pub(crate) fn whole_bytes(shard: &Shard) -> u64 {
    let ledgers = shard.state.ledgers.values();
    let receipts: u64 = ledgers.map(|ledger| ledger.horizon.receipts()).sum();
    Estimate::default().live_bytes(snapshot::volume(&shard.state)) + receipts * RECEIPT_BYTES
}

pub(crate) struct Reclaimer {
    shard: ShardId,
    log: Arc<BodyLog>,
    pace: CleaningPace,
    /// [`Footprint::added_bytes`] at the last check.
    added_bytes: u64,
    /// [`Plan::frees_bodies`] of the last check.
    frees_bodies: bool,
    /// The least position at the last pass that met damage. Passes resume when the shard no longer needs it.
    damaged_from: Option<u64>,
    /// The least position at the last check.
    first: u64,
    /// A broker's shards take turns, because each step of a pass needs free space.
    turn: Arc<Mutex<()>>,
}

impl Reclaimer {
    pub(crate) fn of(shard: &Shard, turn: Arc<Mutex<()>>) -> Self {
        Self {
            shard: shard.id,
            log: shard.log.clone(),
            pace: CleaningPace::new(&shard.links),
            added_bytes: 0,
            frees_bodies: false,
            damaged_from: None,
            first: 0,
            turn,
        }
    }

    /// Runs on every member, for as long as it is one.
    pub(crate) async fn run(mut self, group: Group) {
        let mut applied = group.applied();
        // The channel of a group in memory is closed.
        while applied.has_changed().is_ok() {
            sleep(CHECK_INTERVAL).await;
            applied.mark_unchanged();
            let is_done = self.check(&group).await.unwrap_or(false);
            if is_done && applied.changed().await.is_err() {
                return;
            }
        }
    }

    async fn free_bodies(&mut self) {
        let (log, turn) = (self.log.clone(), self.turn.lock().await);
        let pace = self.pace.clone();
        let freed = spawn_blocking(move || log.reclaim(&pace)).await;
        drop(turn);
        if let Ok(Err(error)) = freed {
            tracing::warn!(shard = %self.shard, error = &error as &dyn std::error::Error, "settled messages of a shard remain on the disk");
            self.damaged_from = error.is_damage().then_some(self.first);
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns whether nothing is left to do before the next entry. `None` if the shard was busy or has stopped.
    async fn check(&mut self, group: &Group) -> Option<bool> {
        if self.frees_bodies {
            self.free_bodies().await;
            if self.damaged_from.is_some() {
                group.report_damage();
            }
        }
        let (volume, first, receipts) = group.inspect(|shard: &Shard| {
            let ledgers = shard.state.ledgers.values();
            let receipts = ledgers.map(|ledger| ledger.horizon.receipts()).sum();
            let state = &shard.state;
            (
                snapshot::volume(state),
                snapshot::least_position(state),
                receipts,
            )
        })?;
        self.first = first;
        let (raft, is_damaged) = (group.footprint(), self.damaged_from == Some(first));
        let written_bytes =
            raft.added_bytes - std::mem::replace(&mut self.added_bytes, raft.added_bytes);
        let log = self.log.clone();
        // A snapshot holds the body log's lock while it syncs.
        let planned = spawn_blocking(move || {
            let is_open = log.reopen();
            let bodies = log.usage(first);
            let plan = Holdings {
                volume,
                receipts,
                raft,
                bodies,
                written_bytes,
                is_damaged,
            }
            .plan();
            log.ask_for_positions(plan.cleans_bodies);
            (plan, is_open)
        });
        let (plan, is_open) = planned.await.ok()?;
        self.frees_bodies = plan.frees_bodies;
        if let Some(kept_bytes) = plan.kept_log_bytes {
            group.purge(kept_bytes).await.ok()?;
        }
        if plan.takes_snapshot {
            group.begin_snapshot().await.ok()?;
        }
        Some(is_open && plan == Plan::default() && written_bytes == 0)
    }
}
