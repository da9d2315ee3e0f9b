#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use machine::delivery::Delay;
use machine::replica::{Membership, Rules};
use model::{BrokerId, TopicId, TopicPartition, batch::Builder};

use super::*;
use crate::serving::{Looked, Source, Standing, look};
use crate::{Opening, Timing};

const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: 1000,
    synced_only: true,
};

/// Broker 2 follows broker 1 in epoch 0.
fn follower(directory: &std::path::Path) -> Local {
    let membership = Membership {
        leader: Some(BrokerId(1)),
        leader_epoch: Epoch(0),
        partition_epoch: 0,
        replicas: vec![BrokerId(1), BrokerId(2)],
        in_sync: vec![BrokerId(1), BrokerId(2)],
        ..Membership::default()
    };
    let mut local = Opening {
        this: BrokerId(2),
        partition: TopicPartition {
            topic: TopicId::default(),
            partition: 0,
        },
        directory: directory.join("log"),
        membership: &membership,
        rules: RULES,
        log: commitlog::Config::default(),
        timing: Timing {
            sync_ms: 100,
            sync_bytes: 1 << 20,
            sync_timeout_ms: 10_000,
        },
        watermarks: std::sync::Arc::new(crate::Watermarks::load(directory)),
        damaged: false,
        wall_ms: 0,
    }
    .open()
    .unwrap();
    let effects = local.assign(membership, RULES, None, 0);
    for effect in effects {
        if let Effect::Sync(task) = effect {
            local.synced(task.run(), 0);
        }
    }
    local
}

/// A batch of three records that begins at `base`.
fn batch(base: i64) -> Bytes {
    let mut builder = Builder::new(Offset(base)).leader_epoch(Epoch(0));
    for _ in 0..3 {
        builder.push(7, None, None);
    }
    builder.build().unwrap()
}

fn records(from: i64, batches: &[i64], log_start: i64) -> Answer {
    Answer::Records {
        from: Offset(from),
        high_watermark: Offset(30),
        log_start: Offset(log_start),
        batches: batches.iter().map(|base| batch(*base)).collect(),
        gaps: Default::default(),
    }
}

#[test]
fn log_that_is_to_begin_inside_a_batch_takes_it_whole_and_begins_there() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    let reset = Answer::Reset {
        from: Offset(0),
        start: Offset(25),
    };
    assert!(local.fetched(Epoch(0), reset, 0).0);
    assert!(local.fetched(Epoch(0), records(25, &[24, 27], 25), 0).0);
    let log = local.log();
    assert_eq!(
        (log.start_offset(), log.end_offset()),
        (Offset(25), Offset(30))
    );
    assert_eq!(log.read(Offset(25), 1).unwrap(), [batch(24)]);
}

#[test]
fn emptied_follower_agrees_with_a_leader_that_lacks_its_last_epoch() {
    let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [mut local, mut leader] = directories.each_ref().map(|one| follower(one.path()));
    for (replica, epoch) in [(&mut local, 5), (&mut leader, 4)] {
        let mut builder = Builder::new(Offset(0)).leader_epoch(Epoch(epoch));
        builder.push(7, None, None);
        replica.log.append(&[builder.build().unwrap()]).unwrap();
        replica.log.delete_before(Offset(1)).unwrap();
    }
    let look = |local: &Local| {
        let standing = Standing::of(local.reader(), Epoch(6), false);
        look(leader.reader(), &standing, 1, Source::Disk, || Offset(1))
    };
    let Looked::Answer(answer @ Answer::Diverging { .. }) = look(&local) else {
        panic!("the leader does not know epoch 5");
    };
    assert!(local.fetched(Epoch(0), answer, 0).0);
    assert!(matches!(look(&local), Looked::Nothing));
    assert_eq!(local.log().end_offset(), Offset(1));
}

#[test]
fn cached_batch_does_not_keep_the_answer_that_it_came_in() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    let own = batch(0);
    let mut frame = own.to_vec();
    frame.resize(1 << 20, 0);
    let frame = Bytes::from(frame);
    let answer = Answer::Records {
        from: Offset(0),
        high_watermark: Offset(3),
        log_start: Offset(0),
        batches: vec![frame.slice(..own.len())],
        gaps: Default::default(),
    };
    assert!(local.fetched(Epoch(0), answer, 0).0);
    assert!(frame.is_unique());
    assert_eq!(local.log().read(Offset(0), 1).unwrap(), [own]);
}

#[test]
fn what_a_crash_left_unsynced_is_synced_without_another_write() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    assert!(local.fetched(Epoch(0), records(0, &[0], 0), 0).0);
    drop(local);
    let local = follower(directory.path());
    assert_eq!(local.machine().position().held, Offset(3));
}

#[test]
fn records_that_come_twice_are_taken_once_and_the_newer_watermark_with_them() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    let told = |high_watermark| Answer::Records {
        from: Offset(0),
        high_watermark: Offset(high_watermark),
        log_start: Offset(0),
        batches: vec![batch(0)],
        gaps: Default::default(),
    };
    for (epoch, watermark, known) in [(0, 0, 0), (0, 3, 3), (0, 1, 3), (1, 2, 3)] {
        assert!(local.fetched(Epoch(epoch), told(watermark), 0).0);
        assert_eq!(local.machine().high_watermark(), Offset(known));
        assert_eq!(local.log().end_offset(), Offset(3));
    }
}

#[test]
fn cut_inside_a_batch_leaves_nothing_noted_beyond_where_the_log_ends() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    let some = records(0, &[0, 3, 6], 0);
    assert!(local.fetched(Epoch(0), some, 0).0);
    // All that is there is due and stays so.
    let delay = Delay {
        ms: 1000,
        due_up_to_ms: Some(7),
    };
    local.delay_delivery(delay, 7);
    assert_eq!(local.delivering.due.readable_end(Offset(9)), Offset(9));
    let partition = local.partition;
    local.watermarks.note(partition, Offset(9));
    let diverging = Answer::Diverging {
        from: Offset(9),
        known: (Epoch(0), Offset(4)),
    };
    assert!(local.fetched(Epoch(0), diverging, 0).0);
    assert_eq!(local.log.end_offset(), Offset(3));
    assert_eq!(local.delivering.due.readable_end(Offset(9)), Offset(3));
    assert_eq!(local.watermarks.of(partition), Some(Offset(3)));
}

/// A leader sends zeros for the part of a file range that it cannot read.
#[test]
fn batches_that_end_in_zeros_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = follower(directory.path());
    let whole = [batch(0), batch(3)].concat();
    for sent in 0..whole.len() {
        let mut run = whole.clone();
        run[sent..].fill(0);
        if run == whole {
            continue;
        }
        let answer = Answer::Records {
            from: Offset(0),
            high_watermark: Offset(6),
            log_start: Offset(0),
            batches: vec![run.into()],
            gaps: Default::default(),
        };
        assert!(!local.fetched(Epoch(0), answer, 0).0, "{sent}");
        assert_eq!(local.log().end_offset(), Offset(0));
    }
}
