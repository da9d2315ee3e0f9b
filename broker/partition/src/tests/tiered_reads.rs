//! A replica's reads across its local start.

use machine::metadata::tier::Tier;

use super::*;
use crate::tier::tests::{chunk, manifest, slab};
use crate::tier::{Precision, Stores};

/// A leader of six records with the times 10, 60, 30, 40, 50 and 20. The store has the first `stored`, and the local
/// log begins at offset 4. Clients see the log from offset 1 on.
async fn tiered(stored: usize) -> (Cluster, Handle) {
    let (mut cluster, store) = (Cluster::start(1).await, archive::Store::in_memory());
    cluster.stop(1).await;
    let broker = cluster.brokers.get_mut(&1).unwrap();
    let parts = Parts {
        config: forgetful(),
        settings: BTreeMap::new(),
        directory: broker.directory.path().to_owned(),
        left: Shutdown::Unclean,
        metadata: cluster.metadata.clone(),
        mesh: broker.mesh.clone(),
        stores: Stores {
            own: None,
            parent: Some(store.clone()),
        },
        telemetry: Telemetry::default(),
    };
    broker.partitions = start(parts).unwrap();
    let partition = cluster.topic(&[1], &[("retention.ms", "-1")]).await;
    let handle = cluster.handle(1, partition);
    for time in [10, 60, 30, 40, 50, 20] {
        let mut builder = Builder::default();
        builder.push(time, None, Some(b"v"));
        let batch = append(builder.build().unwrap(), Acks::All);
        handle.append(batch).await.unwrap();
    }
    let runs = handle.read(from(0, Limit::LogEnd)).unwrap().batches;
    let batches = batch::split(runs.concat().into()).unwrap();
    let batches: Vec<Bytes> = batches.into_iter().map(|batch| batch.bytes).collect();
    let slab = slab(&store, vec![chunk(&batches[..stored])], &[]).await;
    let tier = Tier {
        start: Offset(1),
        manifest: Some(manifest(&store, vec![slab]).await),
    };
    handle.delete_records(Offset(4)).await.unwrap();
    handle.0.tier.store(Some(Arc::new(tier)));
    (cluster, handle)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_below_the_local_start_is_woken_when_its_block_is_there() {
    let (_cluster, handle) = tiered(5).await;
    let (read, mut progress) = (from(1, Limit::LastStable), handle.progress());
    assert_eq!(handle.read_cached(read).err(), Some(ReadError::Loading));
    let data = loop {
        progress.changed().await.unwrap();
        match handle.read(read) {
            Err(ReadError::Loading) => {}
            outcome => break outcome.unwrap(),
        }
    };
    let firsts = commitlog::headers_in(&data.batches[0]).map(|header| header.base_offset.0);
    assert_eq!(firsts.collect::<Vec<_>>(), [1, 2, 3, 4]);
    assert_eq!(
        (data.log_start, data.high_watermark),
        (Offset(1), Offset(6))
    );
    let local = handle.read(from(5, Limit::LastStable)).unwrap();
    assert_eq!(local.log_start, Offset(1));
    let (start, end) = (Offset(1), Offset(6));
    let deleted = handle.read(from(0, Limit::LastStable)).err();
    assert_eq!(deleted, Some(ReadError::OffsetOutOfRange { start, end }));
}

#[tokio::test(flavor = "multi_thread")]
async fn searches_cover_the_store_and_the_local_log() {
    let (_cluster, handle) = tiered(4).await;
    let readers = Pool::new(1);
    for (time, expected) in [(0, Some(1)), (60, Some(1)), (61, None)] {
        let found = handle.search_time(time, Precision::Record, &readers).await;
        assert_eq!(found.unwrap().map(|found| found.offset.0), expected);
    }
    let newest = handle.search_newest(&readers).await.unwrap().unwrap();
    assert_eq!((newest.offset, newest.timestamp), (Offset(1), 60));

    let start = Offset(2);
    let trimmed = handle.tier().map(|tier| Arc::new(Tier { start, ..tier }));
    handle.0.tier.store(trimmed);
    let newest = handle.search_newest(&readers).await.unwrap().unwrap();
    assert_eq!((newest.offset, newest.timestamp), (Offset(4), 50));
    let found = handle.search_time(45, Precision::Record, &readers).await;
    assert_eq!(found.unwrap().unwrap().offset, Offset(4));
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_between_the_store_and_the_local_log_are_an_error_and_not_out_of_range() {
    let (_cluster, handle) = tiered(2).await;
    let readers = Pool::new(1);
    let read = handle.read_anywhere(from(3, Limit::HighWatermark), &readers);
    let why = read.await.unwrap_err();
    assert!(matches!(&why, ReadError::Store(why) if why.ends_with("before offset 4")));
    let search = handle.search_time(61, Precision::Record, &readers).await;
    assert_eq!(search, Err(why));
}
