//! Lets the compaction of a topic go as far as every group has finished its records.
//!
//! An unread record counts as unfinished, because it could fail after the release. Past the bound of
//! [`broker_partition::CompactionDue`], failed records become dead letters first, and a group no longer keeps its other records.

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::SharePartition;
use model::Offset;

use crate::Error;
use crate::guard::{Guarded, NotReady};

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
    let mut needed = 0;
    let is_ready = |partition: &mut SharePartition, names: &_, rules: &_| {
        let first = partition.first_unfinished();
        needed = first.max(overdue);
        first >= overdue || partition.expire_failed(overdue, names, rules)
    };
    guarded.complete(&hosted, overdue, is_ready).await?;
    Ok(Offset(needed))
}
