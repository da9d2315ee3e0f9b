//! Reads the dead letters, and judges how each record has ended.

use std::collections::{BTreeMap, BTreeSet};

use model::batch::Record;
use simulated_os::trace;

use super::ledger::{Entry, Ledger};
use super::shape::Cleanup;
use super::{LETTERS_TOPIC, Scene};
use crate::check::{self, Excuse, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::{Client, Partition};
use crate::fault::Kind;

pub(super) const UNFINISHED_AT_RETENTION: Excuse = Excuse {
    name: "retention has deleted a record that was not known to be protected",
    page: "internals/groups.md",
    words: "The count includes unread records and records in flight.",
};

pub(super) const NO_COPY: Excuse = Excuse {
    name: "an empty dead letter of a group without a policy",
    page: "internals/groups.md",
    words: "The copy of the key and the value is left out if the record has been deleted",
};

pub(super) const FULL_DISK: Excuse = Excuse {
    name: "cleaning has taken an unfinished record in a scenario with a full disk",
    page: "ordering.md",
    words: "So do retention and compaction on a broker that has less than an eighth of its",
};

pub(super) async fn judge(scene: &Scene) {
    let partition = Partition {
        topic: LETTERS_TOPIC.into(),
        index: 0,
    };
    let mut client = Client::new(&scene.world.cluster, "reader");
    let (_, letters) = client.read_all(&partition, Uncommitted).await;
    for ledger in &scene.ledgers {
        let ledger = ledger.borrow();
        let index = Some(i64::from(ledger.partition.index));
        let mut reasons = BTreeMap::new();
        for letter in &letters {
            if number(letter, "__dlq.errors.partition") == index {
                reasons.extend(check_letter(scene, &ledger, letter));
            }
        }
        let partition = &ledger.partition;
        trace::note(
            "share-groups",
            format_args!("{partition} has the dead letters {reasons:?}"),
        );
        check_ends(scene, &ledger, &reasons);
    }
}

/// Returns the offset of its record, and its reason.
fn check_letter<'a>(
    scene: &Scene,
    ledger: &Ledger,
    letter: &'a Record,
) -> Option<(usize, &'a str)> {
    let (shape, offset) = (
        &scene.shape,
        number(letter, "__dlq.errors.offset")? as usize,
    );
    let entry = ledger.entries.get(offset)?;
    let reason = header(letter, "millrace-reason").unwrap_or_else(|| {
        match header(letter, "__dlq.errors.message") {
            Some("Offset rejected by client.") => "rejected",
            _ => "delivery_limit",
        }
    });
    check::count(format!("share-groups: dead letter, {reason}"));
    let count = number(letter, "__dlq.errors.delivery.count");
    let is_due = match reason {
        "rejected" => entry.was_rejected,
        "delivery_limit" => count >= Some(shape.attempts.into()),
        "discarded" => shape.parks,
        "expired" => shape.cleanup == Cleanup::Retention || had_full_disk(scene),
        _ => false,
    };
    ensure!(
        is_due,
        "a dead letter has a true reason",
        "{letter:?} is for {entry:?}"
    );
    if letter.key.as_ref() != Some(&entry.key) || letter.value.as_ref() != Some(&entry.value) {
        match letter.value {
            None if shape.cleanup == Cleanup::Retention && !shape.has_policy => {
                check::excuse(&NO_COPY);
            }
            None if had_full_disk(scene) => check::excuse(&FULL_DISK),
            _ => check::fail(
                "a dead letter has the key and the value of its record",
                format_args!("{letter:?} is for {entry:?}"),
            ),
        }
    }
    Some((offset, reason))
}

fn check_ends(scene: &Scene, ledger: &Ledger, reasons: &BTreeMap<usize, &str>) {
    let shape = &scene.shape;
    let mut stopped_keys = BTreeSet::new();
    for (offset, entry) in ledger.entries.iter().enumerate() {
        if let Some(reason) = reasons.get(&offset) {
            if shape.parks || (shape.is_ordered && *reason == "expired") {
                stopped_keys.insert(&entry.key);
            }
            continue;
        }
        if entry.was_accepted && entry.overtaken_by.is_none() {
            continue;
        }
        let is_held_back = stopped_keys.contains(&entry.key)
            && offset < ledger.end_before_retention
            && entry.first_delivered.is_none();
        let is_protected = is_held_back || has_failed_before_retention(scene, entry);
        let detail = format!("{} at {offset}: {entry:?}", ledger.partition);
        if shape.cleanup == Cleanup::Retention && !is_protected {
            check::excuse(&UNFINISHED_AT_RETENTION);
        } else if had_full_disk(scene) {
            check::excuse(&FULL_DISK);
        } else if entry.was_accepted {
            check::fail("a key keeps its order", detail);
        } else {
            check::fail("a share record ends as accepted or a dead letter", detail);
        }
    }
}

/// A later confirmation proves nothing, because an acknowledgement of a deleted record is no error.
fn has_failed_before_retention(scene: &Scene, entry: &Entry) -> bool {
    let times = entry.failed.zip(scene.retention_since.get());
    scene.shape.has_policy && times.is_some_and(|(failed, since)| failed < since)
}

/// It matters only to a topic that is cleaned.
fn had_full_disk(scene: &Scene) -> bool {
    let mut faults = scene.world.scenario.faults.iter();
    scene.shape.cleanup != Cleanup::Nothing && faults.any(|fault| fault.kind == Kind::FullDisk)
}

fn header<'a>(letter: &'a Record, name: &str) -> Option<&'a str> {
    let (_, value) = letter.headers.iter().find(|(key, _)| key == name)?;
    str::from_utf8(value.as_ref()?).ok()
}

fn number(letter: &Record, name: &str) -> Option<i64> {
    header(letter, name)?.parse().ok()
}
