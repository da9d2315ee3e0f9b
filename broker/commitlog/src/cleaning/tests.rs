#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod shortage;

use std::{collections::BTreeSet, fs, path::Path};

use model::batch::Builder;
use proptest::prelude::*;

use super::*;
use crate::{Config, Log, log::tests::many};

static GO_ON: AtomicBool = AtomicBool::new(false);

impl Needed for BTreeSet<i64> {
    fn any_in(&self, offsets: Range<Offset>) -> bool {
        self.range(offsets.start.0..offsets.end.0).next().is_some()
    }
}

fn open(dir: &Path, segment_bytes: u64) -> Log {
    let config = Config {
        segment_bytes,
        index_interval_bytes: 100,
        tail_bytes_max: 0,
        ..Config::default()
    };
    Log::open(dir, config).unwrap().0
}

/// Batches of 5 records, and 6 batches in a segment.
fn filled(dir: &Path, records: i64) -> Log {
    let mut log = open(dir, 900);
    for offset in (0..records).step_by(5) {
        log.append(&[many(offset, 0, 1, 5)]).unwrap();
    }
    log
}

fn stored(log: &Log) -> Vec<i64> {
    let mut offsets = Vec::new();
    let note = |batch: &Batch| offsets.extend(batch.records().map(|r| r.unwrap().offset.0));
    log.reader().batches(log.start_offset(), note).unwrap();
    offsets
}

fn step(log: &mut Log, left: &Range<Offset>, needed: &BTreeSet<i64>) -> Option<Cleaned> {
    let cleaning = log.begin_cleaning(left).unwrap()?;
    Some(cleaning.run(needed, &GO_ON).unwrap().unwrap())
}

fn pass(log: &mut Log, needed: &BTreeSet<i64>) {
    let mut left = log.begin_pass().unwrap();
    while let Some(cleaned) = step(log, &left, needed) {
        left.start = log.finish_cleaning(cleaned).unwrap().unwrap();
    }
}

fn file_bytes(dir: &Path) -> u64 {
    let files = fs::read_dir(dir).unwrap().map(|file| file.unwrap());
    let segments = files.filter(|file| file.file_name().to_str().unwrap().contains(".log"));
    segments.map(|file| file.metadata().unwrap().len()).sum()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn a_pass_leaves_exactly_the_needed_records_also_after_a_restart(
        first in prop::collection::btree_set(0..200_i64, 0..200),
        divisor in 1..9_i64,
    ) {
        let dir = tempfile::tempdir().unwrap();
        let mut log = filled(dir.path(), 200);
        let second = first.iter().copied().filter(|n| n % divisor == 0).collect();
        for needed in [first, second] {
            pass(&mut log, &needed);
            prop_assert_eq!(stored(&log), Vec::from_iter(needed.iter().copied()));
            prop_assert_eq!(log.size_bytes(), file_bytes(dir.path()));
            drop(log);
            log = open(dir.path(), 900);
            prop_assert_eq!(stored(&log), Vec::from_iter(needed));
            prop_assert_eq!(log.end_offset(), Offset(200));
        }
    }
}

#[test]
fn segments_whose_records_are_all_needed_are_not_rewritten() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), 180);
    pass(&mut log, &(0..180).collect());
    assert_eq!(log.reader().compactions(), 0);
    pass(&mut log, &(1..180).collect());
    assert_eq!(log.reader().compactions(), 1);
}

#[test]
fn a_step_is_dropped_if_its_segments_have_changed_or_the_log_was_opened_again() {
    let dir = tempfile::tempdir().unwrap();
    let (mut log, needed) = (filled(dir.path(), 100), BTreeSet::from([99]));
    let left = log.begin_pass().unwrap();
    let cleaned = step(&mut log, &left, &needed).unwrap();
    log.release_before(Offset(40)).unwrap();
    assert_eq!(log.finish_cleaning(cleaned).unwrap(), None);
    let cleaned = step(&mut log, &left, &needed).unwrap();
    let mut log = open(dir.path(), 900);
    assert_eq!(log.finish_cleaning(cleaned).unwrap(), None);
    assert_eq!(stored(&log), Vec::from_iter(30..100));
}

#[test]
fn a_stopped_step_leaves_no_file() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), 100);
    let left = log.begin_pass().unwrap();
    let cleaning = log.begin_cleaning(&left).unwrap().unwrap();
    let stopped = cleaning.run(&BTreeSet::from([0]), &AtomicBool::new(true));
    assert!(stopped.unwrap().is_none());
    assert!(!dir.path().join("compaction").exists());
    assert_eq!(stored(&log).len(), 100);
}

#[test]
fn an_emptied_log_keeps_its_offsets() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), 100);
    log.release_all().unwrap();
    assert_eq!(file_bytes(dir.path()), 0);
    drop(log);
    let log = open(dir.path(), 900);
    assert_eq!(
        log.start_offset()..log.end_offset(),
        Offset(100)..Offset(100)
    );
}

#[test]
#[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
fn space_comes_back_on_a_disk_without_a_free_block() {
    let dir = tempfile::tempdir().unwrap();
    let fill = |name: &str| assert!(fs::write(dir.path().join(name), vec![1; 24 << 20]).is_err());
    let place = dir.path().join("log");
    let mut log = open(&place, 1 << 20);
    for offset in 0..40 {
        let mut batch = Builder::new(Offset(offset));
        let value = vec![7; 200_000];
        // The second segment has a tombstone, so it has to wait for the first.
        batch.push(0, Some(b"key"), (offset != 7).then_some(&value[..]));
        log.append(&[batch.build().unwrap()]).unwrap();
    }
    log.sync().unwrap();
    fill("first");
    pass(&mut log, &BTreeSet::from([0, 39]));
    assert_eq!(stored(&log).first(), Some(&0));
    assert!(log.size_bytes() < 2 << 20, "{}", log.size_bytes());
    fill("second");
    log.release_all().unwrap();
    drop(log);
    assert_eq!(file_bytes(&place), 0);
    assert_eq!(open(&place, 1 << 20).end_offset(), Offset(40));
}
