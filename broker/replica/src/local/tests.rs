#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use machine::replica::{Ack, Admission};
use model::{TopicId, batch::Builder};

use super::*;
use crate::{Opening, producers};

fn ids(list: &[i32]) -> Vec<BrokerId> {
    list.iter().copied().map(BrokerId).collect()
}

/// Broker 1 leads in that epoch, broker 2 follows.
fn led(epoch: i32) -> Membership {
    Membership {
        leader: Some(BrokerId(1)),
        leader_epoch: Epoch(epoch),
        partition_epoch: epoch,
        replicas: ids(&[1, 2]),
        in_sync: ids(&[1, 2]),
        ..Membership::default()
    }
}

const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: 1000,
    synced_only: false,
};

/// Its log is in `log` of the directory, and synced at every MiB.
fn opened(directory: &Path) -> Local {
    let mut local = Opening {
        this: BrokerId(1),
        partition: TopicPartition {
            topic: TopicId::default(),
            partition: 0,
        },
        directory: directory.join("log"),
        membership: &led(0),
        rules: RULES,
        log: commitlog::Config::default(),
        timing: Timing {
            sync_ms: 100,
            sync_bytes: 1 << 20,
            sync_timeout_ms: 10_000,
        },
        watermarks: Arc::new(Watermarks::load(directory)),
        damaged: false,
        wall_ms: 0,
    }
    .open()
    .unwrap();
    local.assign(led(3), RULES, None, 0);
    local
}

#[test]
fn logs_written_at_different_times_are_due_at_once() {
    let timing = Timing {
        sync_ms: 100,
        sync_bytes: 1 << 20,
        sync_timeout_ms: 10_000,
    };
    for (written_ms, due_ms) in [(0, 100), (1, 100), (99, 100), (100, 200)] {
        assert_eq!(timing.sync_due_ms(written_ms), due_ms);
    }
}

#[test]
fn log_is_in_one_sync_at_a_time_and_the_next_has_all_that_came_meanwhile() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = opened(directory.path());
    let append = |local: &mut Local, now_ms| {
        let mut builder = Builder::default();
        builder.push(7, None, None);
        let batch = Batch::parse(&builder.build().unwrap()).unwrap();
        local.admit(batch, Ack::Leader, now_ms, now_ms, 9);
        let mut effects = local.write(now_ms);
        effects.extend(local.write(now_ms + 100));
        let syncs = effects.into_iter().filter_map(|effect| match effect {
            Effect::Sync(task) => Some(task),
            _ => None,
        });
        syncs.collect::<Vec<_>>()
    };
    let mut first = append(&mut local, 1000);
    assert_eq!(first.len(), 1);
    for now_ms in [2000, 3000] {
        assert!(append(&mut local, now_ms).is_empty());
    }
    local.synced(first.remove(0).run(), 4000);
    assert_eq!(local.reader().synced_offset(), Offset(1));
    let mut next = append(&mut local, 5000);
    assert_eq!(next.remove(0).run().unwrap(), Offset(4));
    assert!(next.is_empty());
}

#[test]
fn producers_are_written_down_as_the_log_grows_and_that_there_are_none() {
    for is_idempotent in [true, false] {
        let directory = tempfile::tempdir().unwrap();
        let mut local = opened(directory.path());
        let batches = i32::try_from(UNCOUNTED_BYTES_MAX >> 20).unwrap() + i32::from(is_idempotent);
        for sequence in 0..batches {
            let mut builder = Builder::default();
            if is_idempotent {
                builder = builder.producer(5, 0, sequence);
            }
            builder.push(7, None, Some(&[0; 1 << 20]));
            let batch = Batch::parse(&builder.build().unwrap()).unwrap();
            local.admit(batch, Ack::Leader, 0, 1000, 9);
            for effect in local.write(0) {
                if let Effect::Sync(task) = effect {
                    local.synced(task.run(), 0);
                }
            }
        }
        let written = std::fs::read(directory.path().join("log/producers")).unwrap();
        assert_eq!(written[..8], local.log().end_offset().0.to_be_bytes());
        let known = producers::recount(
            &directory.path().join("log"),
            local.reader(),
            local.aborted(),
            Offset(0),
        )
        .unwrap();
        assert_eq!(&known.producers, local.machine().producers());
        assert_eq!(known.producers.is_empty(), !is_idempotent);
        assert_eq!(known.bytes, 0);
    }
}

#[test]
fn what_was_admitted_and_never_written_is_not_written_down_of_its_producer() {
    let directory = tempfile::tempdir().unwrap();
    let batch = |sequence| {
        let mut builder = Builder::default().producer(5, 0, sequence);
        builder.push(7, None, None);
        Batch::parse(&builder.build().unwrap()).unwrap()
    };
    let mut local = opened(directory.path());
    local.admit(batch(0), Ack::Leader, 0, 1000, 9);
    local.write(0);
    local.admit(batch(1), Ack::Leader, 0, 1000, 9);
    if let Some(prepared) = local.prepare_close() {
        prepared.put(false);
    }
    local.close().unwrap();
    let again = opened(directory.path()).admit(batch(1), Ack::Leader, 0, 1000, 9);
    assert!(matches!(again, Admission::Write { .. }));
}

#[test]
fn position_that_was_compared_in_another_epoch_is_not_counted() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = opened(directory.path());
    let mut builder = Builder::default();
    builder.push(7, None, None);
    let batch = Batch::parse(&builder.build().unwrap()).unwrap();
    let admitted = local.admit(batch, Ack::InSync, 0, 1000, 9);
    assert!(matches!(admitted, Admission::Write { .. }));
    local.write(0);
    let at = Position {
        next: Offset(1),
        held: Offset(1),
    };
    // What it had under an earlier leadership may since have been cut here, and other records stand there.
    local.follower_at(BrokerId(2), (Epoch(2), 0), at, 0);
    assert_eq!(local.machine().high_watermark(), Offset(0));
    let effects = local.follower_at(BrokerId(2), (Epoch(3), 0), at, 0);
    assert_eq!(local.machine().high_watermark(), Offset(1));
    assert!(matches!(
        effects[..],
        [Effect::Answer {
            token: 9,
            outcome: Ok(())
        }]
    ));
}
