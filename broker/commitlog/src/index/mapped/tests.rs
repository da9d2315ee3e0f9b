#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::path::PathBuf;

use model::Offset;

use super::*;
use crate::{
    Config, Log,
    index::{Index, Moment, Place},
    log::{files, tests::one},
};

fn place(n: u32) -> Place {
    Place {
        relative: n * 10,
        position: n * 4096,
    }
}

fn sealed(path: PathBuf, count: u32) -> Index<Place> {
    let mut index = Index::empty(path);
    (0..count).for_each(|n| index.push(place(n)).unwrap());
    index.write().unwrap();
    index.seal();
    index
}

fn shorten(path: &Path, bytes: u64) {
    let file = File::options().write(true).open(path).unwrap();
    file.set_len(bytes).unwrap();
}

/// As the kernel lists them.
fn mappings_below(dir: &Path) -> usize {
    let dir = dir.canonicalize().unwrap();
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    maps.matches(dir.to_str().unwrap()).count()
}

#[test]
fn every_key_is_found_in_the_mapping() {
    for count in [1, 2, 511, 512, 513, 1024, 3000] {
        let dir = tempfile::tempdir().unwrap();
        let mut index = sealed(dir.path().join("a.index"), count);
        for key in (0..count * 10 + 20).step_by(5) {
            let expected = place((key / 10).min(count - 1));
            assert_eq!(index.search(key).unwrap(), Some(expected), "{count}");
        }
        assert_eq!(mappings_below(dir.path()), 1);
    }
}

#[test]
fn time_entries_that_span_pages_are_found() {
    let dir = tempfile::tempdir().unwrap();
    let moment = |n: u32| Moment {
        timestamp: 100 + i64::from(n),
        relative: n,
    };
    let mut index = Index::empty(dir.path().join("a.timeindex"));
    (0..2000).for_each(|n| index.push(moment(n)).unwrap());
    index.write().unwrap();
    index.seal();
    assert_eq!(index.search(99).unwrap(), None);
    for n in 0..2000 {
        assert_eq!(index.search(moment(n).timestamp).unwrap(), Some(moment(n)));
    }
    assert_eq!(mappings_below(dir.path()), 1);
}

#[test]
fn file_that_is_shortened_under_its_mapping_is_an_error_and_no_signal() {
    // Empty, at a page's end, inside a page, and inside the last page.
    for entries_left in [0, 1024, 1100, 2990] {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.index");
        sealed(path.clone(), 3000);
        let (mapped, mappings) = (Mapped::<Place>::new(3000), Descriptors::new(4));
        let last = || mapped.floor(&path, u32::MAX, &mappings);
        assert_eq!(last().unwrap(), Some(place(2999)));
        shorten(&path, entries_left * 8);
        assert!(last().is_err(), "{entries_left}");
        // So is a file that is short when it is mapped.
        mapped.close();
        assert!(last().is_err(), "{entries_left}");
    }
}

#[test]
fn search_goes_on_with_the_file_when_the_mapping_fails() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.index");
    let mut index = sealed(path.clone(), 3000);
    assert_eq!(index.search(u32::MAX).unwrap(), Some(place(2999)));
    shorten(&path, 1100 * 8);
    let found = index.search(u32::MAX).unwrap();
    assert_eq!(found, Some(place(1099)));
    assert_eq!(mappings_below(dir.path()), 0);
}

#[test]
fn index_that_changes_is_unmapped_first() {
    let dir = tempfile::tempdir().unwrap();
    let mut index = sealed(dir.path().join("a.index"), 3000);
    index.search(0).unwrap();
    index.truncate(|p| p.relative < 100).unwrap();
    assert_eq!(mappings_below(dir.path()), 0);
    assert_eq!(index.search(u32::MAX).unwrap(), Some(place(9)));

    index.seal();
    index.search(0).unwrap();
    index.push(place(10)).unwrap();
    assert_eq!(index.search(u32::MAX).unwrap(), Some(place(10)));
    assert_eq!(mappings_below(dir.path()), 0);
}

#[test]
fn mappings_are_bounded_and_the_least_recently_used_go() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.index");
    sealed(path.clone(), 10);
    let mappings = Descriptors::new(8);
    let all: Vec<_> = (0..100).map(|_| Mapped::<Place>::new(10)).collect();
    for mapped in all.iter().chain(&all) {
        for mapped in [&all[0], mapped] {
            assert_eq!(mapped.floor(&path, 50, &mappings).unwrap(), Some(place(5)));
        }
        assert!(mappings_below(dir.path()) <= 8);
        assert!(all[0].is_mapped());
    }
}

#[test]
fn log_maps_the_indexes_of_closed_segments_until_they_are_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        segment_bytes: 10 * one(0, 0, 0).len() as u64,
        index_interval_bytes: 100,
        tail_bytes_max: 0,
        ..Config::default()
    };
    let mut log = Log::open(dir.path(), config.clone()).unwrap().0;
    let batches: Vec<_> = (0..25).map(|n| one(n, 0, 1000 + n)).collect();
    log.append(&batches).unwrap();
    let finds_all = |log: &Log| {
        for (n, batch) in (0..).zip(&batches) {
            assert_eq!(log.reader().read(Offset(n), 1).unwrap()[0], batch);
            let by_time = log.reader().batch_for_time(1000 + n).unwrap();
            assert_eq!(by_time.unwrap().bytes, batch);
        }
    };
    finds_all(&log);
    assert_eq!(mappings_below(dir.path()), 4);
    log.close().unwrap();

    let mut log = Log::open(dir.path(), config).unwrap().0;
    finds_all(&log);
    assert!(mappings_below(dir.path()) >= 4);
    for extension in files::INDEX_EXTENSIONS {
        shorten(&dir.path().join(files::segment(Offset(0), extension)), 0);
    }
    finds_all(&log);
    log.reset_to(Offset(100)).unwrap();
    assert_eq!(mappings_below(dir.path()), 0);
}
