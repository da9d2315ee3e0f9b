//! Reads and searches over a store in memory, and the rules of the cache.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod cache;

use std::sync::Arc;
use std::time::Duration;

use archive::{Chunk, Manifest, Slab, Store};
use bytes::Bytes;
use commitlog::headers_in;
use machine::metadata::tier::Tier;
use model::archive::{LogKey, ManifestRef};
use model::batch::txn::Aborted;
use model::batch::{self, Builder};
use model::{Epoch, Offset, TopicId, TopicPartition};
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;

use super::cache::Log;
use super::footer::Extra;
use super::loading::Stored;
use super::piece::Part;
use super::{Precision, Remote, Stores, Surroundings};
use crate::{Limit, Pool, Read, ReadError};

const TIMELINE: Uuid = Uuid::from_u128(1);
const LOG: Log = Log {
    partition: TopicPartition {
        topic: TopicId(Uuid::from_u128(2)),
        partition: 0,
    },
    epoch: Epoch(3),
};
const PLENTY: usize = 64 << 20;

/// Two records, each with ten times its offset as its time.
fn pair(first: i64) -> Bytes {
    let mut builder = Builder::new(Offset(first)).leader_epoch(Epoch(1));
    builder.push(first * 10, None, Some(&[0; 5000]));
    builder.push(first * 10 + 10, None, Some(&[0; 5000]));
    builder.build().unwrap()
}

/// Ten offsets in five batches.
fn block(from: i64) -> Chunk {
    chunk(&(from..from + 10).step_by(2).map(pair).collect::<Vec<_>>())
}

pub(crate) fn chunk(batches: &[Bytes]) -> Chunk {
    let bytes = Bytes::from(batches.concat());
    let headers: Vec<_> = headers_in(&bytes).collect();
    Chunk {
        from: headers[0].base_offset.0,
        to: headers.last().unwrap().next_offset().0,
        max_time_ms: headers.iter().map(|of| of.max_timestamp).max().unwrap(),
        bytes,
    }
}

pub(crate) async fn slab(store: &Store, chunks: Vec<Chunk>, aborted: &[Aborted]) -> Slab {
    let extra = Extra {
        is_stable: true,
        epochs: vec![(Epoch(1), Offset(chunks[0].from))],
        aborted: aborted.to_vec(),
        ..Extra::default()
    };
    let mut writer = store.timeline(TIMELINE).slabs(0).begin();
    for chunk in chunks {
        writer.put(chunk).await.unwrap();
    }
    writer.finish(1, extra.encode()).await.unwrap()
}

pub(crate) async fn manifest(store: &Store, slabs: Vec<Slab>) -> ManifestRef {
    let log = LogKey::Partition(LOG.partition);
    let job = store.timeline(TIMELINE).slabs(0);
    job.manifest(&Manifest { log, slabs }).await.unwrap()
}

/// Slabs of three blocks each, from offset 0 on.
async fn slabs(store: &Store, count: i64) -> Vec<Slab> {
    let mut slabs = Vec::new();
    for from in (0..count).map(|n| n * 30) {
        let blocks = vec![block(from), block(from + 10), block(from + 20)];
        slabs.push(slab(store, blocks, &[]).await);
    }
    slabs
}

#[derive(Clone)]
struct Rig {
    remote: Arc<Remote>,
    stored: Stored,
}

impl Rig {
    async fn new(store: &Store, slabs: Vec<Slab>, bytes_max: usize) -> Self {
        let stores = Stores {
            own: Some(store.clone()),
            parent: None,
        };
        Self::over(stores, TIMELINE, manifest(store, slabs).await, bytes_max)
    }

    fn over(stores: Stores, timeline: Uuid, manifest: ManifestRef, bytes_max: usize) -> Self {
        let surroundings = Surroundings {
            timeline: Box::new(move || Some(timeline)),
            fetch_rate: Box::new(|| None),
        };
        Self {
            remote: Remote::new(stores, bytes_max, surroundings),
            stored: Stored {
                log: LOG,
                manifest,
                offsets: Offset(0)..Offset(manifest.end),
            },
        }
    }

    async fn read_until(
        &self,
        offset: i64,
        max_bytes: usize,
        limit: i64,
    ) -> Result<Part, ReadError> {
        let read = Read {
            offset: Offset(offset),
            max_bytes,
            limit: Limit::LastStable,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        let woken = Arc::new(Notify::new());
        loop {
            let waker = woken.clone();
            let wake = move || waker.notify_one();
            match self.remote.piece(&self.stored, read.offset, wake) {
                Err(ReadError::Loading) => {}
                piece => {
                    return self
                        .remote
                        .read(&self.stored, &*piece?, &read, Offset(limit));
                }
            }
            // Readers of one offset share the waker of the first.
            let _woken = tokio::time::timeout(Duration::from_millis(100), woken.notified()).await;
        }
    }

    async fn read(&self, offset: i64) -> Result<Part, ReadError> {
        self.read_until(offset, usize::MAX, i64::MAX).await
    }

    async fn failure(&self, offset: i64) -> String {
        match self.read(offset).await {
            Err(ReadError::Store(why)) => why,
            other => panic!("{other:?}"),
        }
    }

    async fn first_at(&self, timestamp: i64, precision: Precision) -> Option<i64> {
        let pool = Pool::new(1);
        let found = self
            .remote
            .first_at(&self.stored, timestamp, precision, &pool);
        found.await.unwrap().map(|found| found.offset.0)
    }
}

fn firsts(part: &Part) -> Vec<i64> {
    headers_in(&part.run).map(|of| of.base_offset.0).collect()
}

#[tokio::test]
async fn a_read_has_whole_batches_within_its_bytes_and_its_limit() {
    let store = Store::in_memory();
    let rig = Rig::new(&store, slabs(&store, 1).await, PLENTY).await;
    let size = pair(0).len();
    for (offset, max_bytes, limit, expected) in [
        (13, usize::MAX, 30, &[12, 14, 16, 18][..]),
        (19, usize::MAX, 30, &[18]),
        (10, 1, 30, &[10]),
        (10, 3 * size - 1, 30, &[10, 12]),
        (10, usize::MAX, 15, &[10, 12]),
        (14, usize::MAX, 15, &[]),
    ] {
        let part = rig.read_until(offset, max_bytes, limit).await.unwrap();
        assert_eq!(firsts(&part), expected, "{offset} {max_bytes} {limit}");
    }
}

#[tokio::test]
async fn delayed_batches_and_emptied_blocks_become_markers() {
    let store = Store::in_memory();
    let emptied = Chunk {
        from: 4,
        to: 9,
        max_time_ms: -1,
        bytes: Bytes::new(),
    };
    let chunks = vec![chunk(&[batch::hold(pair(0)), pair(2)]), emptied];
    let rig = Rig::new(&store, vec![slab(&store, chunks, &[]).await], PLENTY).await;
    let spans = |part: Part| {
        let span = |of: batch::Header| (of.base_offset.0, of.next_offset().0, of.is_control());
        headers_in(&part.run).map(span).collect::<Vec<_>>()
    };
    assert_eq!(
        spans(rig.read(0).await.unwrap()),
        [(0, 2, true), (2, 4, false)]
    );
    assert_eq!(spans(rig.read(5).await.unwrap()), [(5, 9, true)]);
}

#[tokio::test]
async fn a_read_names_the_aborts_that_overlap_it_wherever_their_markers_are() {
    let store = Store::in_memory();
    let aborted = [(1, 0, 4), (2, 2, 500), (3, 12, 14), (4, 18, 21)].map(|of| Aborted {
        producer_id: of.0,
        first_offset: Offset(of.1),
        marker_offset: Offset(of.2),
    });
    let slab = slab(&store, vec![block(0), block(10)], &aborted).await;
    let rig = Rig::new(&store, vec![slab], PLENTY).await;
    let part = rig.read_until(10, usize::MAX, 16).await.unwrap();
    assert_eq!(part.aborted, aborted[1..3]);
}

#[tokio::test]
async fn readers_share_each_load_and_the_next_blocks_come_unasked() {
    let store = Store::in_memory();
    let slabs = slabs(&store, 2).await;
    let rig = Rig::new(&store, slabs.clone(), PLENTY).await;
    let reads = futures::future::join_all((20..30).map(|offset| rig.read(offset))).await;
    assert!(reads.iter().all(Result::is_ok));
    while rig.remote.cache.lock().find(LOG, Offset(30)).is_none() {
        tokio::task::yield_now().await;
    }
    for offset in [30, 40, 50] {
        assert_eq!(rig.read(offset).await.unwrap().next.0, offset + 10);
    }
    let loaded = rig.remote.metrics.loaded_bytes.get();
    assert_eq!(loaded, slabs[0].bytes / 3 + slabs[1].bytes);

    assert!(!rig.remote.sweep(Instant::now() + Duration::from_secs(3600)));
    assert_eq!(rig.remote.cached_bytes(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn many_readers_get_through_a_cache_of_one_block() {
    let store = Store::in_memory();
    let rig = Rig::new(&store, slabs(&store, 2).await, 0).await;
    let reader = |number| {
        let mut rig = rig.clone();
        rig.stored.log.partition.partition = number;
        tokio::spawn(async move {
            let mut offset = 0;
            while offset < 60 {
                offset = rig.read_until(offset, 1, 60).await.unwrap().next.0;
                assert!(rig.remote.cache.lock().used_bytes() <= 64 << 10);
            }
        })
    };
    for reader in (0..40).map(reader).collect::<Vec<_>>() {
        reader.await.unwrap();
    }
}

#[tokio::test]
async fn a_missing_slab_a_bad_batch_and_a_hole_are_named_and_stop_no_other_range() {
    let store = Store::in_memory();
    let mut changed = pair(20).to_vec();
    changed[100] ^= 1;
    let missing = slab(&Store::in_memory(), vec![block(10)], &[]).await;
    let damaged = slab(&store, vec![chunk(&[changed.into()])], &[]).await;
    let first = slab(&store, vec![block(0)], &[]).await;
    let last = slab(&store, vec![block(30)], &[]).await;
    let rig = Rig::new(&store, vec![first, missing, damaged, last], PLENTY).await;
    for (offset, cause, end) in [
        (10, format!("{} is missing", missing.object), 20),
        (20, format!("{} is damaged", damaged.object), 22),
        (22, "offsets 22 to 29".to_owned(), 30),
    ] {
        let why = rig.failure(offset).await;
        assert!(why.contains(&cause), "{why}");
        assert!(why.ends_with(&format!("before offset {end}")), "{why}");
    }
    assert!(rig.read(0).await.is_ok() && rig.read(30).await.is_ok());
}

#[tokio::test]
async fn damage_is_kept_until_its_records_can_be_read_again() {
    let store = Store::in_memory();
    let missing = slab(&Store::in_memory(), vec![block(0)], &[]).await;
    let rig = Rig::new(&store, vec![missing], PLENTY).await;
    let why = rig.failure(4).await;
    let whole = manifest(&store, slabs(&store, 1).await).await;
    let broken = rig.stored.manifest;
    for (start, manifest, is_kept) in [(0, broken, true), (6, broken, true), (6, whole, false)] {
        let tier = Some(Tier {
            start: Offset(start),
            manifest: Some(manifest),
        });
        rig.remote.recheck(|_| tier, |_, _| true).await;
        let kept = rig.remote.damages.lock().first(|_| tier);
        assert_eq!(kept.map(|of| of.why), is_kept.then(|| why.clone()));
    }
}

#[tokio::test]
async fn inherited_objects_come_from_whichever_store_has_them() {
    let (own, parent) = (Store::in_memory(), Store::in_memory());
    let slabs = vec![
        slab(&parent, vec![block(0)], &[]).await,
        slab(&own, vec![block(10)], &[]).await,
    ];
    let manifest = manifest(&parent, slabs).await;
    let stores = Stores {
        own: Some(own),
        parent: Some(parent),
    };
    let rig = Rig::over(stores, Uuid::from_u128(9), manifest, PLENTY);
    assert!(rig.read(0).await.is_ok() && rig.read(10).await.is_ok());
    let rig = Rig::over(Stores::default(), TIMELINE, manifest, PLENTY);
    assert!(rig.failure(0).await.contains("millrace.object.store.url"));
}

#[tokio::test]
async fn a_search_by_time_loads_one_block_and_finds_nothing_below_the_start() {
    let store = Store::in_memory();
    let mut rig = Rig::new(&store, slabs(&store, 2).await, PLENTY).await;
    assert_eq!(rig.first_at(425, Precision::Block).await, Some(40));
    assert_eq!(rig.remote.estimate_time(&rig.stored, Offset(33)), Some(330));
    assert_eq!(rig.first_at(591, Precision::Record).await, None);
    assert_eq!(rig.remote.metrics.loaded_bytes.get(), 0);

    assert_eq!(rig.first_at(425, Precision::Record).await, Some(43));
    let loaded = rig.remote.metrics.loaded_bytes.get();
    assert_eq!(loaded, block(40).bytes.len() as u64);
    rig.stored.offsets.start = Offset(15);
    assert_eq!(rig.first_at(0, Precision::Record).await, Some(15));
}

#[tokio::test]
async fn the_newest_time_is_not_that_of_a_deleted_record() {
    let (store, pool) = (Store::in_memory(), Pool::new(1));
    let mut builder = Builder::new(Offset(0));
    builder.push(900, None, None).push(500, None, None);
    let chunks = vec![chunk(&[builder.build().unwrap()]), block(2)];
    let mut rig = Rig::new(&store, vec![slab(&store, chunks, &[]).await], PLENTY).await;
    for (start, since, expected) in [
        (0, 0, Some(900)),
        (1, 0, Some(500)),
        (2, 0, Some(110)),
        (1, 501, None),
    ] {
        rig.stored.offsets.start = Offset(start);
        let newest = rig.remote.newest_time(&rig.stored, since, &pool).await;
        assert_eq!(newest, Ok(expected), "{start} {since}");
    }
}

#[tokio::test]
async fn a_load_waits_for_the_rate_until_the_limit_is_lifted() {
    let (limiter, rate) = (super::RateLimiter::default(), std::cell::Cell::new(Some(1)));
    limiter.admit(1 << 20, || rate.get()).await;
    let mut second = Box::pin(limiter.admit(1, || rate.get()));
    assert!(futures::poll!(&mut second).is_pending());
    rate.set(None);
    second.await;
}
