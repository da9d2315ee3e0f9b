#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::{io, sync::atomic::AtomicBool};

use commitlog::{Codec, Config, Log, Means, Policy};
use model::{
    Epoch,
    batch::{Batch, Builder},
};
use tempfile::TempDir;

use super::*;

const BATCHES: i64 = 30;

fn batch(offset: i64, epoch: i32) -> Bytes {
    let mut builder = Builder::new(Offset(offset)).leader_epoch(Epoch(epoch));
    builder.push(1000, Some(b"k"), Some(&[7; 1000]));
    builder.build().unwrap()
}

fn batches(offsets: std::ops::Range<i64>) -> Vec<u8> {
    offsets.flat_map(|offset| batch(offset, 0)).collect()
}

/// So many batches from `from` on.
fn wanted(from: i64, count: usize) -> Wanted {
    Wanted {
        partition: TopicPartition::default(),
        from: Offset(from),
        limit: Offset(BATCHES),
        bytes_max: count * batch(0, 0).len(),
    }
}

struct Fixture {
    ahead: ReadAhead,
    log: Log,
    _dir: TempDir,
}

impl Fixture {
    /// With memory for reading so many batches ahead.
    fn new(count: usize) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let config = Config {
            tail_bytes_max: 0,
            segment_bytes: wanted(0, 20).bytes_max as u64,
            compaction: Some(Policy {
                dirty_ratio_min: 0.0,
                lag_min_ms: 0,
                lag_max_ms: i64::MAX,
                tombstones_ms: 0,
            }),
            ..Config::default()
        };
        let mut log = Log::open(dir.path(), config).unwrap().0;
        let all: Vec<_> = (0..BATCHES).map(|offset| batch(offset, 0)).collect();
        log.append(&all).unwrap();
        Self {
            ahead: ReadAhead::new(wanted(0, count).bytes_max, Buffers::new(0)),
            log,
            _dir: dir,
        }
    }

    /// A consumer has got `wanted`, from the disk or from the page cache.
    fn served(&self, wanted: Wanted, is_cold: bool) {
        let reader = self.log.reader();
        let read = reader.read_until(wanted.from, wanted.limit, wanted.bytes_max);
        let fetched = Fetched {
            is_cold,
            ..read.unwrap().into()
        };
        self.ahead.continue_after(&reader, wanted, &fetched);
    }

    /// Waits until the pool has read all that was begun.
    fn settle(&self) {
        for listed in self.ahead.slots.lock().values() {
            listed.slot.fetched.wait();
        }
    }

    fn take(&self, wanted: Wanted) -> Option<Vec<u8>> {
        let taken = self.ahead.take(&self.log.reader(), wanted);
        taken.map(|fetched| fetched.batches.concat())
    }
}

#[test]
fn read_after_a_cold_one_is_done_before_it_is_asked_for_and_serves_once() {
    let f = Fixture::new(10);
    f.served(wanted(0, 5), true);
    f.settle();
    assert_eq!(f.take(wanted(4, 5)), None);
    assert_eq!(f.take(wanted(5, 5)), Some(batches(5..10)));
    assert_eq!(f.take(wanted(5, 5)), None);
    assert_eq!(f.ahead.used_bytes().get(), batches(5..10).len() as u64);
}

#[test]
fn nothing_is_read_ahead_after_a_cached_read_or_at_the_limit() {
    let f = Fixture::new(10);
    f.served(wanted(0, 5), false);
    f.served(wanted(BATCHES - 5, 5), true);
    assert!(f.ahead.slots.lock().is_empty());
}

#[test]
fn fetch_with_lower_bounds_gets_the_batches_within_them() {
    let f = Fixture::new(20);
    f.served(wanted(0, 5), true);
    assert_eq!(f.take(wanted(5, 2)), Some(batches(5..7)));
    f.served(wanted(0, 5), true);
    let below = Wanted {
        limit: Offset(8),
        ..wanted(5, 5)
    };
    assert_eq!(f.take(below), Some(batches(5..8)));
}

#[test]
fn small_part_of_a_read_does_not_keep_its_buffer() {
    let run = Bytes::from(batches(0..10));
    for (count, is_shared) in [(1, false), (9, true)] {
        let (kept, _) = fitting(std::slice::from_ref(&run), wanted(0, count)).unwrap();
        assert_eq!(kept[0].as_ptr() == run.as_ptr(), is_shared);
        assert_eq!(kept[0], run[..wanted(0, count).bytes_max]);
    }
}

#[test]
fn fetch_that_could_get_more_reads_by_itself() {
    let f = Fixture::new(20);
    f.served(wanted(0, 5), true);
    assert_eq!(f.take(wanted(5, 6)), None);
    let below = Wanted {
        limit: Offset(7),
        ..wanted(0, 5)
    };
    f.served(below, true);
    assert_eq!(f.take(wanted(5, 5)), None);
}

#[test]
fn batches_that_a_truncation_has_replaced_are_not_served() {
    let mut f = Fixture::new(10);
    f.served(wanted(0, 5), true);
    f.settle();
    f.log.truncate_to(Offset(8)).unwrap();
    let others: Vec<_> = (8..BATCHES).map(|offset| batch(offset, 1)).collect();
    f.log.append(&others).unwrap();
    assert_eq!(f.take(wanted(5, 5)), None);
}

struct Uncompressed;

impl Codec for Uncompressed {
    fn inflate(&self, batch: &Batch) -> io::Result<Bytes> {
        Ok(batch.payload())
    }

    fn deflate(&self, _: u8, _: &[u8]) -> io::Result<Bytes> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[test]
fn batches_that_were_read_before_a_compaction_are_not_served() {
    let mut f = Fixture::new(10);
    f.log.sync().unwrap();
    f.served(wanted(0, 5), true);
    f.settle();
    let means = Means {
        codec: &Uncompressed,
        keys_bytes_max: 1 << 20,
        producers: HashMap::new(),
        aborted: &|_| Ok(Vec::new()),
        stop: &AtomicBool::new(false),
        pace: &|_| (),
    };
    let task = f.log.begin_compaction(Offset(BATCHES), 2000).unwrap();
    let done = task.unwrap().run(&means).unwrap().unwrap();
    f.log.finish_compaction(done).unwrap();
    assert_eq!(f.take(wanted(5, 5)), None);
}

#[tokio::test]
async fn memory_is_bounded_and_comes_back_at_the_second_sweep() {
    let f = Fixture::new(10);
    for from in [0, 5, 10] {
        f.served(wanted(from, 5), true);
    }
    f.ahead.sweep();
    assert_eq!(f.ahead.slots.lock().len(), 2);
    f.ahead.sweep();
    assert!(f.ahead.slots.lock().is_empty());
    let all = u32::try_from(wanted(0, 10).bytes_max).unwrap();
    let free = f.ahead.free_bytes.acquire_many(all);
    let free = tokio::time::timeout(std::time::Duration::from_secs(60), free).await;
    assert!(free.is_ok());
}
