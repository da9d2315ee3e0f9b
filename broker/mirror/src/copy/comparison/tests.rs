use model::Epoch;
use model::batch::txn::Producer;
use model::batch::{Builder, Kept, place};

use super::super::testing::{batch, build, in_epoch};
use super::Difference::{Changed, Extra, Missing};
use super::*;

fn compared(is_compacted: bool, ours: &[Batch], theirs: &[Batch]) -> Comparison {
    let mut comparison = Comparison::new(is_compacted);
    comparison.ours.extend(ours.iter().cloned());
    comparison.theirs.extend(theirs.iter().cloned());
    comparison.advance((true, true));
    comparison
}

fn differences(is_compacted: bool, ours: &[Batch], theirs: &[Batch]) -> Vec<(Difference, i64)> {
    let found = compared(is_compacted, ours, theirs).finish();
    found
        .into_iter()
        .map(|(kind, (_, first))| (kind, first.0))
        .collect()
}

fn without(batch: &Batch, offset: i64) -> Batch {
    let kept = Kept::of(&batch.header, &batch.payload(), |of| of.offset.0 != offset).unwrap();
    Batch::parse(&kept.build(kept.payload())).unwrap()
}

#[test]
fn only_the_leader_epoch_may_differ() {
    assert_eq!(differences(false, &[in_epoch(1, 5)], &[in_epoch(9, 5)]), []);
    let ours = [batch(0, &["a=1"]), batch(1, &["a=2"]), batch(3, &["a=4"])];
    let theirs = [batch(1, &["a=9"]), batch(2, &["a=3"]), batch(3, &["a=4"])];
    assert_eq!(
        differences(false, &ours, &theirs),
        [(Missing, 2), (Extra, 0), (Changed, 1)]
    );
}

#[test]
fn a_side_waits_for_the_other_until_that_has_ended() {
    let mut comparison = Comparison::new(false);
    comparison.ours.push_back(batch(0, &["a=1"]));
    comparison.advance((true, false));
    comparison.theirs.push_back(batch(0, &["a=1"]));
    comparison.advance((true, true));
    assert_eq!((comparison.shared, comparison.finish().len()), (1, 0));
}

#[test]
fn compaction_explains_only_a_record_whose_key_comes_again() {
    let (first, later) = (batch(0, &["a=1", "b=1"]), batch(2, &["a=2"]));
    let whole = [first.clone(), later.clone()];
    assert_eq!(
        differences(true, &whole, &[without(&first, 0), later.clone()]),
        []
    );
    assert_eq!(
        differences(true, &[without(&first, 1), later.clone()], &whole),
        [(Missing, 1)]
    );
    let changed = [batch(0, &["a=1", "b=9"]), later];
    assert_eq!(differences(true, &changed, &whole), [(Changed, 1)]);
}

#[test]
fn a_missed_tombstone_is_a_difference() {
    let (record, tombstone) = (batch(0, &["a=1"]), batch(1, &["a"]));
    assert_eq!(differences(true, &[record.clone(), tombstone], &[]), []);
    assert_eq!(differences(true, &[record], &[]), [(Extra, 0)]);
}

#[test]
fn a_tombstone_on_one_side_is_a_difference_while_compaction_cannot_have_removed_it() {
    const HOUR_MS: i64 = 3_600_000;
    let tombstone = |hour: i64| {
        let mut builder = Builder::new(Offset(0));
        builder.push(hour * HOUR_MS, Some(b"a"), None);
        build(builder, &[])
    };
    let kinds = |ours: &[Batch], theirs: &[Batch]| {
        let mut comparison = Comparison::new(true);
        comparison.tombstone_age = TombstoneAge {
            now_ms: 100 * HOUR_MS,
            retention_ms: 24 * HOUR_MS,
        };
        comparison.ours.extend(ours.iter().cloned());
        comparison.theirs.extend(theirs.iter().cloned());
        comparison.advance((true, true));
        comparison.finish().into_keys().collect::<Vec<_>>()
    };
    assert_eq!(kinds(&[], &[tombstone(99)]), [Missing]);
    assert_eq!(kinds(&[tombstone(77)], &[]), [Extra]);
    assert_eq!(kinds(&[], &[tombstone(76)]), []);
    assert_eq!(kinds(&[], &[tombstone(101)]), []);
    let later = batch(1, &["a=1"]);
    assert_eq!(
        kinds(
            std::slice::from_ref(&later),
            &[tombstone(99), later.clone()]
        ),
        []
    );
    let young = tombstone(99);
    let kept = Kept::of(&young.header, &young.payload(), |_| true).unwrap();
    let kept = kept.with_horizon(98 * HOUR_MS).unwrap();
    assert_eq!(
        kinds(&[], &[Batch::parse(&kept.build(kept.payload())).unwrap()]),
        []
    );
}

#[test]
fn a_batch_is_a_copy_only_if_a_shared_record_proves_it() {
    let whole = batch(0, &["a=1", "b=1"]);
    assert!(is_copy(&in_epoch(1, 5), &in_epoch(9, 5)));
    assert!(is_copy(&whole, &without(&whole, 1)));
    assert!(!is_copy(&whole, &batch(0, &["a=1", "b=2"])));
    assert!(!is_copy(&without(&whole, 0), &without(&whole, 1)));
}

#[test]
fn a_batch_behind_the_range_explains_a_record() {
    let mut comparison = compared(true, &[batch(0, &["a=1"])], &[]);
    assert!(comparison.needs_later_batches());
    comparison.explain_by(&batch(7, &["a=2"]));
    assert!(comparison.finish().is_empty());
}

/// One record at `offset`, and its marker.
fn transaction(offset: i64, record: &str, is_commit: bool) -> [Batch; 2] {
    let data = Builder::new(Offset(offset))
        .producer(4, 0, 0)
        .transactional();
    let marker = Marker {
        producer: Producer { id: 4, epoch: 0 },
        is_commit,
        coordinator_epoch: 0,
        raises_epoch: false,
    };
    let marker = place(marker.batch(7), Offset(offset + 1), Epoch(0));
    [build(data, &[record]), Batch::parse(&marker).unwrap()]
}

#[test]
fn an_abort_explains_its_records_and_a_commit_does_not() {
    for (is_commit, expected) in [(false, vec![]), (true, vec![(Missing, 0)])] {
        let theirs = transaction(0, "a=1", is_commit);
        assert_eq!(differences(true, &theirs[1..], &theirs), expected);
    }
}

#[test]
fn a_record_of_a_transaction_explains_an_earlier_one_only_after_its_commit() {
    for later in ["a=2", "a"] {
        let [data, commit] = transaction(1, later, true);
        let committed = [batch(0, &["a=1"]), data, commit];
        assert_eq!(differences(true, &committed[1..], &committed), []);
        let open = &committed[..2];
        assert_eq!(differences(true, &open[1..], open), [(Missing, 0)]);
        let [data, abort] = transaction(1, later, false);
        let aborted = [batch(0, &["a=1"]), data, abort];
        for from in 1..=3 {
            assert_eq!(
                differences(true, &aborted[from..], &aborted),
                [(Missing, 0)]
            );
        }
    }
}

#[test]
fn batches_agree_if_the_records_that_both_have_are_equal() {
    let whole = batch(0, &["a=1", "b=1"]);
    assert!(agree(&whole, &without(&whole, 1)));
    assert!(!agree(&whole, &batch(0, &["a=1", "b=2"])));
    assert!(!agree(&whole, &batch(0, &["a=1", "b=1", "c=1"])));
}
