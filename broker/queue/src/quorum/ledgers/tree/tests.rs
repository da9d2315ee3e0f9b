#![allow(clippy::unwrap_used)]

use std::ops::Range;

use machine::ledger::State;
use tempfile::TempDir;

use super::*;

const NEW: Range<u64> = 1_000_000..1_010_000;

fn key(number: u64) -> Key {
    broker_contract::key("s", &number.to_string())
}

fn receipt(number: u64) -> Entry {
    Entry {
        identity: u32::MAX,
        version: 1,
        state: State::Recorded {
            number,
            at_ms: i64::MAX,
            token: u64::MAX,
        },
    }
}

/// As a snapshot does it. The receipts below `first` have expired.
fn flush(tree: &Tree, generation: u64, numbers: Range<u64>, first: u64) {
    let mut run: Vec<_> = numbers.map(|at| (key(at), Some(receipt(at)))).collect();
    run.sort_unstable_by_key(|(key, _)| *key);
    tree.ingest(generation, run.into_iter().map(Ok)).unwrap();
    tree.compact(first).unwrap();
    tree.renew_filter().unwrap();
}

fn assert_has(tree: &Tree, numbers: Range<u64>) {
    for number in numbers {
        assert_eq!(tree.get(&key(number)).unwrap(), Some(receipt(number)));
    }
}

/// Of 10,000 new keys.
fn looked_up_in_runs(tree: &Tree) -> usize {
    NEW.filter(|number| tree.filter.may_have(&key(*number)))
        .count()
}

#[test]
fn few_new_keys_reach_the_runs_of_a_growing_tree() {
    let (dir, resources) = (TempDir::new().unwrap(), Resources::new(1 << 30));
    let tree = Tree::open(dir.path(), &resources).unwrap();
    for at in 0..10 {
        flush(&tree, at + 1, at * 4_000..(at + 1) * 4_000, 0);
        assert!(looked_up_in_runs(&tree) < 200, "generation {at}");
    }
    assert_has(&tree, 0..40_000);
    assert!(resources.filters.used_bytes() < 3 * 40_000);
}

#[test]
fn a_tree_that_is_opened_again_finds_its_keys_before_and_after_it_has_a_filter() {
    let (dir, resources) = (TempDir::new().unwrap(), Resources::new(1 << 30));
    let tree = Tree::open(dir.path(), &resources).unwrap();
    flush(&tree, 1, 0..2_000, 0);
    let ends = [[0; 16], [0xff; 16]];
    let run = ends.into_iter().map(|key| Ok((key, Some(receipt(0)))));
    tree.ingest(2, run).unwrap();
    drop(tree);
    assert_eq!(resources.filters.used_bytes(), 0);

    let tree = Tree::open(dir.path(), &resources).unwrap();
    assert_has(&tree, 0..2_000);
    flush(&tree, 3, 2_000..3_000, 0);
    assert!(looked_up_in_runs(&tree) < 200);
    assert_has(&tree, 0..3_000);
    for key in ends {
        assert_eq!(tree.get(&key).unwrap(), Some(receipt(0)));
    }
}

#[test]
fn expired_receipts_leave_the_filter() {
    let (dir, resources) = (TempDir::new().unwrap(), Resources::new(1 << 30));
    let tree = Tree::open(dir.path(), &resources).unwrap();
    for at in 0..30 {
        flush(&tree, at + 1, at * 2_000..(at + 1) * 2_000, at * 2_000);
    }
    assert_has(&tree, 58_000..60_000);
    assert!(looked_up_in_runs(&tree) < 200);
    assert!(resources.filters.used_bytes() < 60_000);
}

#[test]
fn trees_find_their_keys_when_their_filters_lack_room() {
    let resources = Resources::new(64 << 10);
    let dirs = [TempDir::new().unwrap(), TempDir::new().unwrap()];
    let open = |dir: &TempDir| Tree::open(dir.path(), &resources).unwrap();
    let trees: Vec<Tree> = dirs.iter().map(open).collect();
    for at in 0..5 {
        for tree in &trees {
            flush(tree, at + 1, at * 6_000..(at + 1) * 6_000, 0);
            assert_has(tree, at * 6_000..at * 6_000 + 500);
            assert_has(tree, 0..500);
            assert!(resources.filters.used_bytes() <= 12 << 10);
        }
    }
}

#[test]
fn a_large_tree_is_rewritten_once_for_16_generations() {
    let (dir, resources) = (TempDir::new().unwrap(), Resources::new(1 << 30));
    let tree = Tree::open(dir.path(), &resources).unwrap();
    let spread = |at: u64| (u128::from(at) * (u128::MAX / 400_000)).to_be_bytes();
    let run = (0..400_000).map(|at| Ok((spread(at), Some(receipt(at)))));
    tree.ingest(1, run).unwrap();
    tree.compact(0).unwrap();
    assert!(tree.tree.disk_space() >= LARGE_BYTES);
    for at in 1..=16 {
        flush(&tree, at + 1, at * 10..(at + 1) * 10, 0);
        assert_eq!(tree.tree.l0_run_count() as u64, at % 16);
    }
    assert_has(&tree, 10..170);
}

#[test]
fn the_longest_entry_has_room() {
    let entry = Entry {
        version: i32::MIN,
        ..receipt(u64::MAX)
    };
    let mut buffer = [0; ENTRY_BYTES_MAX];
    assert_eq!(encode(&entry, &mut buffer).unwrap(), call::encode(&entry));
}
