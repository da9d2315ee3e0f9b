//! Reads the dead letters, and judges their reasons and contents.

use std::collections::BTreeMap;

use model::batch::Record;
use simulated_os::trace;

use super::ledger::Ledger;
use super::shape::Cleanup;
use super::{Scene, ends};
use crate::check::{self, Excuse, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::{Client, Partition};

pub(super) const NO_COPY: Excuse = Excuse {
    name: "an empty dead letter of a group without a policy",
    page: "internals/groups.md",
    words: "The copy of the key and the value is left out if the record has been deleted",
};

pub(super) const TIGHT_DISK: Excuse = Excuse {
    name: "a replaced record has become a dead letter on a full disk",
    page: "ordering.md",
    words: "or the disk is nearly full. The failed and held records that a later record replaces then become dead letters.",
};

pub(super) async fn judge(scene: &Scene) {
    let partition = Partition {
        topic: scene.shape.letters_topic().into(),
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
        ends::judge(scene, &ledger, &reasons);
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
    let met_full_disk = scene.cleaning.met_full_disk(ledger, offset);
    let is_due = match reason {
        "rejected" => entry.was_rejected,
        "delivery_limit" => count >= Some(shape.attempts.into()),
        "discarded" => shape.parks,
        "expired" if shape.cleanup == Cleanup::Compaction && met_full_disk => {
            check::excuse(&TIGHT_DISK);
            true
        }
        "expired" => shape.cleanup == Cleanup::Retention,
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
            None if met_full_disk => check::excuse(&ends::EXHAUSTED_DISK),
            _ => check::fail(
                "a dead letter has the key and the value of its record",
                format_args!("{letter:?} is for {entry:?}"),
            ),
        }
    }
    Some((offset, reason))
}

fn header<'a>(letter: &'a Record, name: &str) -> Option<&'a str> {
    let (_, value) = letter.headers.iter().find(|(key, _)| key == name)?;
    str::from_utf8(value.as_ref()?).ok()
}

fn number(letter: &Record, name: &str) -> Option<i64> {
    header(letter, name)?.parse().ok()
}
