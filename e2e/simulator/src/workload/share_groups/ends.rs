//! Judges how each record of one partition has ended.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Scene;
use super::ledger::{Entry, Ledger};
use super::shape::Cleanup;
use crate::check::{self, Excuse};

pub(super) const UNREAD: Excuse = Excuse {
    name: "retention has deleted an unread record that waited behind no failure",
    page: "internals/groups.md",
    words: "The count includes unread records",
};

pub(super) const IN_FLIGHT: Excuse = Excuse {
    name: "retention has deleted a delivered record that had not failed when it became due",
    page: "internals/groups.md",
    words: "The count includes unread records and records in flight.",
};

pub(super) const NO_POLICY: Excuse = Excuse {
    name: "retention has deleted a record of a group without a policy",
    page: "internals/groups.md",
    words: "batches that compaction has removed, records that retention has deleted",
};

pub(super) const EXHAUSTED_DISK: Excuse = Excuse {
    name: "a disk was full after an unfinished record had become due or was replaced",
    page: "ordering.md",
    words: "So do retention and compaction on a broker that has less than an eighth of its",
};

/// `reasons` has those of the dead letters, by the offset of their record.
pub(super) fn judge(scene: &Scene, ledger: &Ledger, reasons: &BTreeMap<usize, &str>) {
    // A key's records that were stored before this time have waited behind a failure.
    let mut stopped_until = BTreeMap::new();
    for (offset, entry) in ledger.entries.iter().enumerate() {
        if let Some(reason) = reasons.get(&offset) {
            if let Some(until) = stops_key_until(scene, entry, reason) {
                stopped_until.entry(&entry.key).or_insert(until);
            }
            continue;
        }
        if entry.was_accepted && entry.overtaken.is_none() {
            continue;
        }
        let times = entry.stored.zip(stopped_until.get(&entry.key));
        let has_waited = times.is_some_and(|(stored, until)| stored < *until);
        let detail = format!("{} at {offset}: {entry:?}", ledger.partition);
        if let Some(excuse) = retention_excuse(scene, entry, has_waited) {
            check::excuse(excuse);
        } else if scene.cleaning.met_full_disk(ledger, offset) {
            check::excuse(&EXHAUSTED_DISK);
        } else if entry.was_accepted || is_overtaken_in_log(scene, entry) {
            check::fail("a key keeps its order", detail);
        } else {
            check::fail("a share record ends as accepted or a dead letter", detail);
        }
    }
}

/// For a record with a dead letter. With retention nobody releases a parked key.
fn stops_key_until(scene: &Scene, entry: &Entry, reason: &str) -> Option<Duration> {
    match reason {
        "expired" if scene.shape.is_ordered => Some(scene.cleaning.due(entry)),
        _ => scene.shape.parks.then_some(Duration::MAX),
    }
}

/// A later confirmation of a failure proves nothing, because an acknowledgement of a deleted record is no error.
fn retention_excuse(scene: &Scene, entry: &Entry, has_waited: bool) -> Option<&'static Excuse> {
    if scene.shape.cleanup != Cleanup::Retention || is_overtaken_in_log(scene, entry) {
        return None;
    }
    let due = scene.cleaning.due(entry);
    match entry.first_delivered {
        _ if !scene.shape.has_policy => Some(&NO_POLICY),
        None => (!has_waited).then_some(&UNREAD),
        Some(_) => (entry.failed.is_none_or(|at| at >= due)).then_some(&IN_FLIGHT),
    }
}

fn is_overtaken_in_log(scene: &Scene, entry: &Entry) -> bool {
    (entry.overtaken).is_some_and(|at| at < scene.cleaning.due(entry))
}
