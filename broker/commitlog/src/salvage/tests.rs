#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use model::batch::{self, Builder};

use super::*;
use crate::{Config, Log, Shutdown};

const BATCHES: i64 = 9;
const PER_SEGMENT: usize = 3;

fn batch_of(offset: i64, value: &[u8]) -> Bytes {
    let mut builder = Builder::new(Offset(offset));
    builder.push(1_000 + offset, None, Some(value));
    builder.build().unwrap()
}

fn plain(offset: i64) -> Bytes {
    batch_of(offset, b"value")
}

fn open(dir: &Path) -> Log {
    let config = Config {
        segment_bytes: (plain(0).len() * PER_SEGMENT) as u64,
        opened_after: Shutdown::Unclean,
        ..Config::default()
    };
    Log::open(dir, config).unwrap().0
}

/// Three segments, of which the one at `base` is changed.
fn damaged(base: i64, change: impl FnOnce(&mut Vec<u8>)) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path());
    log.append(&Vec::from_iter((0..BATCHES).map(plain)))
        .unwrap();
    log.close().unwrap();
    let path = dir.path().join(files::segment(Offset(base), "log"));
    let mut bytes = fs::read(&path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
    dir
}

/// Salvages, and returns the offsets that are gone. Each of them must be in the report.
fn lost(dir: &Path) -> Vec<i64> {
    let damages = salvage(dir, |_| true, |_| Vec::new()).unwrap();
    assert!(damages.iter().all(|damage| damage.original.exists()));
    let mut log = open(dir);
    log.append(&[plain(1_000)]).unwrap();
    let (mut lost, mut from) = (Vec::from_iter(0..BATCHES), log.start_offset());
    while from < log.end_offset() {
        let runs = log.read(from, 1 << 20).unwrap().into_iter();
        for batch in runs.flat_map(|run| batch::split(run).unwrap()) {
            lost.retain(|offset| *offset != batch.header.base_offset.0);
            from = batch.header.next_offset();
        }
    }
    for offset in &lost {
        let is_told = |damage: &Damage| damage.offsets.contains(&Offset(*offset));
        assert!(damages.iter().any(is_told), "{offset}: {damages:?}");
    }
    lost
}

#[test]
fn a_changed_byte_costs_only_its_batch() {
    let size = plain(0).len();
    // In the base offset, the length, the magic, the checksum and the record.
    for within in [0, 6, 9, 11, 16, 18, size - 2] {
        for offset in [0, 4, 5, 7] {
            let nth = usize::try_from(offset).unwrap() % PER_SEGMENT;
            let dir = damaged(offset / 3 * 3, |bytes| bytes[nth * size + within] ^= 0x40);
            assert_eq!(lost(dir.path()), [offset], "byte {within}");
        }
    }
}

#[test]
fn a_segment_that_is_cut_or_blank_costs_no_other() {
    let size = plain(0).len();
    assert_eq!(lost(damaged(3, |bytes| bytes.fill(0)).path()), [3, 4, 5]);
    assert_eq!(lost(damaged(6, |bytes| bytes.fill(0)).path()), [6, 7, 8]);
    assert_eq!(lost(damaged(3, Vec::clear).path()), [3, 4, 5]);
    assert_eq!(lost(damaged(6, |b| b.truncate(size)).path()), [7, 8]);
    let dir = damaged(0, |bytes| bytes.truncate(size + 20));
    fs::remove_file(dir.path().join(files::RECOVERY_POINT)).unwrap();
    assert_eq!(lost(dir.path()), [1, 2]);
}

#[test]
fn the_report_says_when_the_lost_records_were_written() {
    let size = plain(0).len();
    let dir = damaged(3, |bytes| bytes[size * 3 - 2] ^= 1);
    let damages = salvage(dir.path(), |_| true, |_| Vec::new()).unwrap();
    let expected = Damage {
        offsets: Offset(5)..Offset(6),
        after_ms: Some(1_004),
        before_ms: Some(1_006),
        bytes: size as u64,
        original: dir.path().join("00000000000000000003.damaged-1"),
    };
    assert_eq!(damages, [expected]);
    assert_eq!(salvage(dir.path(), |_| true, |_| Vec::new()).unwrap(), []);
}

#[test]
fn a_batch_inside_a_damaged_record_is_not_taken_for_one_of_the_log() {
    let mut outer = batch_of(0, &plain(0)).to_vec();
    outer[18] ^= 1;
    let bytes = Bytes::from([&outer[..], &plain(1)].concat());
    let intact = intact_batches(&bytes, &(Offset(0)..Offset(2)), &|_| true);
    assert_eq!(Vec::from_iter(intact.iter().map(|of| of.0)), [outer.len()]);
}
