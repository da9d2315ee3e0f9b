//! Delays the retention of a topic until no group has a failed record among the records to delete.
//!
//! The partition keeps the records meanwhile ([`broker_partition::Handle::retention_due`]), so their dead letters are whole.

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::Deletion;

use crate::guard::{Guarded, NotReady};
use crate::{Cursor, Error};

pub(crate) async fn release(guarded: &Guarded) -> Result<(), NotReady> {
    let Some(below) = guarded.replica.retention_due() else {
        return Ok(());
    };
    let deletion = Deletion {
        end: below.0,
        // A new leader's high watermark may be far below the acknowledged records.
        log_end: guarded.replica.progress().borrow().log_end.0,
    };
    // Every group goes on reading while one of them makes retention wait.
    if guarded.groups.len() > 1 {
        for group in &guarded.groups {
            let writing = write_letters(guarded, group, deletion);
            guarded.wait_for(group, writing).await?;
        }
    }
    for group in &guarded.groups {
        let preparing = prepare(guarded, group, deletion);
        guarded.wait_for(group, preparing).await?;
    }
    guarded.replica.release_retention(below);
    Ok(())
}

/// The group's failed records become dead letters.
async fn write_letters(
    guarded: &Guarded,
    group: &GroupId,
    deletion: Deletion,
) -> Result<(), Error> {
    let hosted = guarded.shares.loaded(group, &guarded.replica).await?;
    let writing = guarded.complete(&hosted, deletion.end, |partition, names, rules| {
        partition.expire_stopped(deletion, names, rules)
    });
    writing.await
}

/// The group gives up all other records too.
async fn prepare(guarded: &Guarded, group: &GroupId, deletion: Deletion) -> Result<(), Error> {
    let Guarded {
        shares, replica, ..
    } = guarded;
    let hosted = shares.loaded(group, replica).await?;
    let mut cursor = Cursor::pinned(shares.clone(), hosted.clone(), replica.clone());
    loop {
        let mut is_prepared = false;
        let preparing = guarded.complete(&hosted, deletion.end, |partition, names, rules| {
            is_prepared = partition.prepare_deletion(deletion, names, rules);
            is_prepared || partition.awaits_unread(deletion.end)
        });
        preparing.await?;
        if is_prepared {
            return Ok(());
        }
        // A group at its limits, or without members, has not read all records of its stopped keys.
        if !cursor
            .expire_unread(&shares.settings(group), deletion.end)
            .await?
        {
            cursor.changed().await;
        }
    }
}
