#![allow(clippy::unwrap_used)]

use std::path::Path;

use machine::metadata::tier::TieredProducers;
use machine::replica::producers::Producers;
use machine::replica::{Ack, Admission, Refusal};
use model::batch::txn::{Marker, Producer};
use model::batch::{Batch, Builder};
use model::{Epoch, Offset};

use crate::tiering::tests::{RULES, follower, led_by, tier};
use crate::{Answer, Local};

const ID: i64 = 7;
const A_YEAR_MS: i64 = 365 * 86_400_000;
const WAITS: Admission = Admission::Refused(Refusal::NotLeader);
const BOUND: TieredProducers = TieredProducers {
    end: Offset(6),
    ids_below: ID + 1,
};

/// The log has the sequence `n` of the producer `ID` at the offset `n`.
fn batch(id: i64, epoch: i16, sequence: i32) -> Batch {
    let mut builder = Builder::new(Offset(sequence.into()))
        .leader_epoch(Epoch(3))
        .producer(id, epoch, sequence);
    builder.push(0, None, Some(b"v"));
    Batch::parse(&builder.build().unwrap()).unwrap()
}

fn footer() -> Producers {
    let mut producers = Producers::default();
    (0..6).for_each(|sequence| producers.observe(&batch(ID, 0, sequence).header));
    producers
}

fn start_over(local: &mut Local, start: Offset) {
    let from = Offset(0);
    assert!(local.fetched(Epoch(3), Answer::Reset { from, start }, 0).0);
}

/// A leader that has copied `batches` from `start` on. The store has the offsets 0 to 5.
fn leader(directory: &Path, start: i64, batches: Vec<bytes::Bytes>) -> Local {
    let mut local = follower(directory);
    local.set_tier(tier(0, 6, 3));
    start_over(&mut local, Offset(start));
    let answer = Answer::Records {
        from: Offset(start),
        high_watermark: Offset(6),
        log_start: Offset(start),
        batches,
        gaps: Default::default(),
    };
    assert!(local.fetched(Epoch(3), answer, 0).0);
    local.assign(led_by(2, 4), RULES, None, 0);
    local
}

fn admit(local: &mut Local, batch: Batch) -> Admission {
    local.admit(batch, Ack::Leader, A_YEAR_MS, i64::MAX, 0)
}

fn assert_recognises(local: &mut Local, sequence: i32) {
    let admission = admit(local, batch(ID, 0, sequence));
    let at = Offset(sequence.into());
    assert!(
        matches!(admission, Admission::Duplicate(placed) if placed.base_offset == at),
        "{admission:?}"
    );
}

#[test]
fn an_emptied_leader_waits_for_the_producer_of_a_retry_however_long_it_takes() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = leader(directory.path(), 6, Vec::new());
    // The store may also have a later epoch.
    for (epoch, sequence) in [(0, 5), (1, 0)] {
        assert_eq!(admit(&mut local, batch(ID, epoch, sequence)), WAITS);
    }
    local.inherit(footer(), Offset(6));
    assert_recognises(&mut local, 5);
}

#[test]
fn a_producer_above_a_bound_of_all_uncounted_records_does_not_wait() {
    let end = Offset(5);
    for (bound, id, writes) in [
        (Some(BOUND), ID + 1, true),
        (Some(BOUND), ID, false),
        (Some(TieredProducers { end, ..BOUND }), ID + 1, false),
        (None, ID + 1, false),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let mut local = leader(directory.path(), 6, Vec::new());
        local.set_tiered_producers(bound);
        let admission = admit(&mut local, batch(id, 0, 0));
        assert_eq!(matches!(admission, Admission::Write { .. }), writes);
    }
}

#[test]
fn a_producer_of_the_local_log_waits_only_with_an_older_batch() {
    let directory = tempfile::tempdir().unwrap();
    let copied = [4, 5].map(|sequence| batch(ID, 0, sequence).bytes);
    let mut local = leader(directory.path(), 4, copied.into());
    assert_recognises(&mut local, 4);
    assert_eq!(admit(&mut local, batch(ID, 0, 2)), WAITS);
    let next = admit(&mut local, batch(ID, 0, 6));
    assert!(matches!(next, Admission::Write { .. }));
    local.inherit(footer(), Offset(4));
    (2..6).for_each(|sequence| assert_recognises(&mut local, sequence));
}

#[test]
fn a_producer_with_only_a_local_marker_waits_unless_its_epoch_is_newer() {
    let marker = Marker {
        producer: Producer { id: ID, epoch: 0 },
        is_commit: true,
        coordinator_epoch: 0,
        raises_epoch: false,
    };
    let copied = vec![model::batch::place(marker.batch(0), Offset(6), Epoch(3))];
    let directory = tempfile::tempdir().unwrap();
    let mut local = leader(directory.path(), 6, copied);
    assert_eq!(admit(&mut local, batch(ID, 0, 0)), WAITS);
    let bumped = admit(&mut local, batch(ID, 1, 0));
    assert!(matches!(bumped, Admission::Write { .. }));
}

#[test]
fn only_a_leader_with_all_producers_gives_their_bound() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = leader(directory.path(), 6, Vec::new());
    assert_eq!(local.next_tiered_producers(), None);
    local.inherit(footer(), Offset(6));
    let (end, ids_below) = (Offset(5), ID + 2);
    for (known, next) in [
        (None, Some(BOUND)),
        (Some(TieredProducers { end, ..BOUND }), Some(BOUND)),
        (Some(TieredProducers { ids_below, ..BOUND }), Some(BOUND)),
        (Some(BOUND), None),
    ] {
        local.set_tiered_producers(known);
        assert_eq!(local.next_tiered_producers(), next);
    }
}

#[test]
fn a_follower_with_old_metadata_still_asks_for_its_producers_after_a_restart() {
    for old_tier in [None, tier(0, 2, 3)] {
        let directory = tempfile::tempdir().unwrap();
        let mut local = follower(directory.path());
        local.set_tier(old_tier);
        start_over(&mut local, Offset(4));
        if let Some(producers) = local.prepare_close() {
            producers.put(false);
        }
        local.set_tier(tier(0, 6, 3));
        local.close().unwrap();
        let mut local = follower(directory.path());
        local.set_tier(tier(0, 6, 3));
        assert_eq!(local.lacks_producers().map(|of| of.1), Some(Offset(4)));
    }
}
