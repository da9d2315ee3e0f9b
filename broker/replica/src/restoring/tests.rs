#![allow(clippy::unwrap_used)]

use std::path::Path;

use model::TopicId;
use model::batch::{Builder, DELIVER_AT};

use super::*;

const PARTITION: TopicPartition = TopicPartition {
    topic: TopicId(uuid::Uuid::nil()),
    partition: 0,
};

fn records(builder: Builder, count: usize) -> Bytes {
    let mut builder = builder.leader_epoch(Epoch(3));
    for _ in 0..count {
        builder.push(1, Some(b"k"), Some(b"v"));
    }
    builder.build().unwrap()
}

fn plain(offset: i64, count: usize) -> Bytes {
    records(Builder::new(Offset(offset)), count)
}

fn of_transaction(offset: i64, id: i64) -> Bytes {
    let builder = Builder::new(Offset(offset)).producer(id, 0, 0);
    records(builder.transactional(), 1)
}

fn abort(offset: i64, id: i64) -> Bytes {
    let marker = Marker {
        producer: Producer { id, epoch: 0 },
        is_commit: false,
        coordinator_epoch: 0,
        raises_epoch: false,
    };
    batch::place(marker.batch(1), Offset(offset), Epoch(3))
}

/// Restores a log, and opens it as a broker does after a crash.
fn restored(data: &Path, start: i64, write: impl FnOnce(&mut Restoring)) -> Local {
    let (directory, watermarks) = (data.join("log"), Arc::new(Watermarks::load(data)));
    let mut log = Restoring::begin(
        PARTITION,
        directory.clone(),
        Config::default(),
        watermarks.clone(),
        Offset(start),
    )
    .unwrap();
    write(&mut log);
    let (rules, timing) = (log.local.rules, log.local.timing);
    log.finish().unwrap();
    watermarks.store();
    let opening = Opening {
        this: BrokerId(1),
        partition: PARTITION,
        directory,
        membership: &Membership::default(),
        rules,
        log: Config::default(),
        timing,
        watermarks: Arc::new(Watermarks::load(data)),
        damaged: false,
        wall_ms: 0,
    };
    opening.open().unwrap()
}

/// The start, the last stable offset, the high watermark and the end.
fn offsets(local: &Local) -> [i64; 4] {
    let (log, machine) = (local.log(), local.machine());
    let (stable, committed) = (local.last_stable_offset(), machine.high_watermark());
    [log.start_offset(), stable, committed, log.end_offset()].map(|offset| offset.0)
}

fn aborted(local: &Local) -> Vec<(i64, i64)> {
    let aborted = local.aborted().overlapping(Offset(0)..Offset(100)).unwrap();
    let named = aborted.iter().map(|a| (a.producer_id, a.marker_offset.0));
    named.collect()
}

#[test]
fn an_empty_log_goes_on_at_its_offset() {
    let data = tempfile::tempdir().unwrap();
    assert_eq!(offsets(&restored(data.path(), 70, |_| {})), [70; 4]);
}

#[test]
fn a_log_may_start_inside_a_batch_or_inside_a_gap() {
    for first in [8, 12] {
        let data = tempfile::tempdir().unwrap();
        let batches = vec![plain(first, 4), plain(40, 2)];
        let local = restored(data.path(), 10, |log| log.append(batches.clone()).unwrap());
        assert_eq!(offsets(&local), [10, 42, 42, 42]);
        let read = local.reader().read(Offset(10), 1 << 20).unwrap();
        assert_eq!(read.concat(), batches.concat());
    }
}

#[test]
fn transactions_and_producers_are_known_without_reading_the_log() {
    let data = tempfile::tempdir().unwrap();
    let batches = vec![of_transaction(0, 7), abort(1, 7), of_transaction(2, 8)];
    let local = restored(data.path(), 0, |log| log.append(batches).unwrap());
    assert_eq!(offsets(&local), [0, 2, 3, 3]);
    assert_eq!(aborted(&local), [(7, 1)]);
    assert_eq!(local.machine().producers().len(), 2);
    assert_eq!(local.uncounted_bytes, 0);
}

#[test]
fn a_detached_log_has_ended_its_transactions_and_knows_no_producer() {
    let data = tempfile::tempdir().unwrap();
    let local = restored(data.path(), 0, |log| {
        let open = [9, 7, 8].into_iter().zip(0..);
        log.append(open.map(|(id, at)| of_transaction(at, id)).collect())
            .unwrap();
        log.detach(|producer| producer.id == 8, 5).unwrap();
    });
    assert_eq!(offsets(&local), [0, 6, 6, 6]);
    assert_eq!(aborted(&local), [(7, 3), (9, 5)]);
    assert!(local.machine().producers().is_empty());
}

#[test]
fn a_delayed_record_still_waits() {
    let data = tempfile::tempdir().unwrap();
    let mut delayed = Builder::new(Offset(1)).leader_epoch(Epoch(3));
    let due = [(DELIVER_AT.as_bytes(), Some(b"9000".as_slice()))];
    delayed.push_with_headers(1, None, Some(b"v"), &due);
    let batches = vec![plain(0, 1), batch::hold(delayed.build().unwrap())];
    let local = restored(data.path(), 0, |log| log.append(batches).unwrap());
    assert_eq!((local.held().0, local.hidden_upto()), (1, Offset(2)));
}
