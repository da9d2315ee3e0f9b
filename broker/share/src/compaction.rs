//! Lets the compaction of a topic go as far as every group has finished its records.
//!
//! An unread record counts as unfinished, because it could fail after the release. Past the bound of
//! [`broker_partition::CompactionDue`], failed records that a later one replaces become dead letters first, and a group no longer keeps its other records.

use std::collections::{BTreeMap, BTreeSet};

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{Key, SharePartition};
use model::Offset;

use crate::Error;
use crate::guard::{Guarded, NotReady};

const READ_BYTES: usize = 1 << 20;
/// The search for later records has to fit into a group's time. If it needs more reads, every failed record counts as replaced.
const READS_MAX: usize = 512;

pub(crate) async fn release(guarded: &Guarded) -> Result<(), NotReady> {
    let Some(due) = guarded.replica.compaction_due() else {
        return Ok(());
    };
    let mut below = due.wanted;
    for group in &guarded.groups {
        let asking = first_needed(guarded, group, due.overdue.0);
        if let Some(needed) = guarded.wait_for(group, asking).await? {
            below = below.min(needed);
        }
    }
    guarded.replica.release_compaction(below);
    Ok(())
}

/// Returns when the stored state agrees, so the next leader needs no earlier record either.
async fn first_needed(guarded: &Guarded, group: &GroupId, overdue: i64) -> Result<Offset, Error> {
    let hosted = guarded.shares.loaded(group, &guarded.replica).await?;
    let expiring = hosted.change(|partition| partition.expiring(overdue));
    let kept = unreplaced(guarded, &expiring.ok_or(Error::Unloaded)?, overdue).await?;
    let mut needed = 0;
    let is_ready = |partition: &mut SharePartition, names: &_, rules: &_| {
        let first = partition.first_unfinished();
        needed = first.max(overdue);
        first >= overdue || partition.expire_failed_except(overdue, &kept, names, rules)
    };
    guarded.complete(&hosted, overdue, is_ready).await?;
    Ok(Offset(needed))
}

/// Those of the ascending `offsets` whose keys have no later record below `end`.
async fn unreplaced(guarded: &Guarded, offsets: &[i64], end: i64) -> Result<BTreeSet<i64>, Error> {
    let (leaders, partition) = (&guarded.shares.0.leaders, guarded.replica.partition());
    let mut next = offsets.first().copied().unwrap_or(end);
    let mut newest = BTreeMap::new();
    for _ in 0..READS_MAX {
        if next >= end {
            return Ok(newest.into_values().collect());
        }
        let run = leaders.read(partition, Offset(next), READ_BYTES).await;
        let run = run.map_err(|_| Error::NotLeader)?;
        if run.is_at_end() {
            return Err(Error::NotLeader);
        }
        next = run.next_offset().0;
        // Compaction removes a record without a key, and in the end a tombstone.
        for record in run.filter(|record| record.offset.0 < end && record.key.is_some()) {
            let key = Key::of(record.key.as_deref());
            newest.remove(&key);
            if record.value.is_some() && offsets.binary_search(&record.offset.0).is_ok() {
                newest.insert(key, record.offset.0);
            }
        }
    }
    Ok(BTreeSet::new())
}
