//! Cuts, and what leaders keep for a backup or in a held cluster.

use machine::metadata::restore::{self, cluster};

use super::*;
use crate::backup::Backup;

const LONG: Duration = Duration::from_secs(3600);

/// Retention and compaction are always due, and each of these batches has a segment of its own.
fn eager() -> Config {
    Config {
        sweep_ms: 10,
        compact_every_ms: 10,
        ..forgetful()
    }
}

const DELETED: [(&str, &str); 2] = [("retention.bytes", "1"), ("segment.bytes", "16384")];
const COMPACTED: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0"),
    ("delete.retention.ms", "0"),
    ("segment.bytes", "16384"),
];

async fn fill_segments(handle: &Handle, count: usize) {
    for _ in 0..count {
        put(handle, &"v".repeat(10_000)).await;
    }
}

/// The offset of each record.
fn offsets(handle: &Handle) -> Vec<i64> {
    let start = handle.status().log_start.0;
    let runs = handle.read(from(start, Limit::LogEnd)).unwrap().batches;
    let batches = runs.into_iter().flat_map(|run| batch::split(run).unwrap());
    let records = batches.flat_map(|batch| batch.records());
    records.map(|record| record.unwrap().offset.0).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_has_the_appends_before_it_and_none_that_waited_for_it() {
    let cluster = Cluster::start(2).await;
    let mut handles = Vec::new();
    for replicas in [[1, 2], [1, 2], [2, 1]] {
        let partition = cluster.topic(&replicas, &[]).await;
        put(&cluster.handle(replicas[0], partition), "before").await;
        handles.push(cluster.handle(1, partition));
    }
    let (backup, barrier) = (Backup::begin(cluster.roster(1)), cluster.metadata.barrier());
    let cut = barrier.close(LONG);
    let mut late = Box::pin(put(&handles[0], "after"));
    assert!(futures::poll!(&mut late).is_pending());
    assert!(barrier.open(cut));
    late.await;

    assert!(backup.pass(cut).await);
    let ends = |cut| {
        let leaders = backup.leaders_at(cut);
        let end = |of: &Handle| leaders.iter().find(|(replica, _)| replica.is(of));
        Vec::from_iter(handles.iter().map(|of| end(of).map(|(_, at)| at.end.0)))
    };
    assert_eq!(ends(cut), [Some(1), Some(1), None]);
    put(&handles[1], "after").await;
    assert_eq!(ends(cut), [Some(1), Some(1), None]);

    let next = barrier.close(LONG);
    assert!(barrier.open(next) && backup.pass(next).await);
    assert_eq!(ends(next), [Some(2), Some(2), None]);
    assert!(!backup.pass(cut).await);
    assert_eq!(ends(cut), [None; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_stops_at_what_is_not_stored_or_is_being_read() {
    let (cluster, partition, handle) = lone(eager(), &DELETED).await;
    let backup = Backup::begin(cluster.roster(1));
    let start_after_sweep = async || {
        handle.release_retention(Offset(i64::MAX));
        handle.producers().await;
        handle.status().log_start.0
    };
    fill_segments(&handle, 6).await;
    assert_eq!(start_after_sweep().await, 0);
    backup.stored(partition, Offset(2));
    assert_eq!(start_after_sweep().await, 2);
    let mut excerpt = backup.excerpt(partition, None).unwrap();
    excerpt.keep_from(Offset(3));
    backup.stored(partition, Offset(4));
    assert_eq!(start_after_sweep().await, 3);
    drop(excerpt);
    assert_eq!(start_after_sweep().await, 4);
    drop(backup);
    assert_eq!(start_after_sweep().await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_does_not_wait_for_the_store_near_a_full_disk() {
    let config = Config {
        disk_free_bytes_min: u64::MAX,
        ..eager()
    };
    let (cluster, partition, handle) = lone(config, &DELETED).await;
    let _backup = Backup::begin(cluster.roster(1));
    // Only a coordinator may still write.
    let batches = vec![values(&[&"v".repeat(10_000)]); 3];
    handle.append_own(batches, LONG).await.unwrap();
    cluster.until(1, partition, |s| s.log_start.0 == 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn delete_records_does_not_wait_for_the_store() {
    let (cluster, partition, handle) = lone(forgetful(), &[]).await;
    let backup = Backup::begin(cluster.roster(1));
    fill_segments(&handle, 2).await;
    let mut excerpt = backup.excerpt(partition, None).unwrap();
    excerpt.keep_from(Offset(0));
    assert_eq!(handle.delete_records(Offset(1)).await, Ok(Offset(1)));
    let read = excerpt.read(Offset(0)..Offset(2), 1).await;
    assert!(matches!(read, Err(ReadError::OffsetOutOfRange { .. })));
}

#[tokio::test(flavor = "multi_thread")]
async fn compaction_stops_at_what_is_not_stored_and_shows_in_an_excerpt() {
    let (cluster, partition, handle) = lone(eager(), &COMPACTED).await;
    let backup = Backup::begin(cluster.roster(1));
    fill_segments(&handle, 6).await;
    let excerpt = backup.excerpt(partition, None).unwrap();
    assert!(!excerpt.is_rewritten());
    backup.stored(partition, Offset(3));
    cluster.until(1, partition, |s| s.size_bytes < 45_000).await;
    assert_eq!(offsets(&handle), [2, 3, 4, 5]);
    assert!(excerpt.is_rewritten());
}

/// A lone broker whose cluster was restored and is held.
async fn held(config: Config) -> Cluster {
    let mut image = Image::genesis();
    image.level = restore::LEVEL;
    image.restore.cluster = Some(Arc::new(cluster::Attempt {
        id: Uuid::nil(),
        keys: String::new(),
        store: String::new(),
        source: restore::Source {
            timeline: Uuid::nil(),
            point: model::archive::PointRef {
                number: 1,
                time_ms: 0,
            },
            cluster_id: String::new(),
            behind: 0,
            first_behind: Vec::new(),
        },
        brokers: Vec::new(),
        parts: 0,
        bytes: 0,
        phase: cluster::Phase::Held,
    }));
    Cluster::start_on(image, 1, config).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_cluster_keeps_old_records_and_producers_until_it_is_finished() {
    let config = Config {
        producers_expire_ms: -60_000,
        ..eager()
    };
    let cluster = held(config).await;
    let partition = cluster.topic(&[1], &DELETED).await;
    let handle = cluster.handle(1, partition);
    handle.append(append(producer(0), Acks::All)).await.unwrap();
    fill_segments(&handle, 3).await;
    let after_sweep = async || {
        handle.release_retention(Offset(i64::MAX));
        let producers = handle.producers().await.unwrap();
        (handle.status().log_start.0, producers.len())
    };
    assert_eq!(after_sweep().await, (0, 1));
    cluster.submit(cluster::Request::Finish.into()).await;
    assert_eq!(after_sweep().await, (3, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_cluster_compacts_but_keeps_its_tombstones() {
    let cluster = held(eager()).await;
    let partition = cluster.topic(&[1], &COMPACTED).await;
    let handle = cluster.handle(1, partition);
    let mut tombstone = Builder::default();
    tombstone.push(clock::wall_ms(), Some(b"deleted"), None);
    let tombstone = append(tombstone.build().unwrap(), Acks::All);
    handle.append(tombstone).await.unwrap();
    // The first compaction sets the tombstone's delete horizon, and the next one would remove it.
    let compact = async || {
        fill_segments(&handle, 3).await;
        cluster.until(1, partition, |s| s.size_bytes < 25_000).await;
    };
    compact().await;
    compact().await;
    assert_eq!(offsets(&handle), [0, 5, 6]);
    cluster.submit(cluster::Request::Finish.into()).await;
    compact().await;
    assert_eq!(offsets(&handle), [8, 9]);
}
