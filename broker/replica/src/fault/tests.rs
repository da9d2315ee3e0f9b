#![allow(clippy::unwrap_used)]

use std::{
    fs::File,
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use machine::replica::{Ack, Admission, Membership, Rules};
use model::{
    BrokerId, Epoch, Offset, TopicId, TopicPartition,
    batch::{Batch, Builder},
};

use super::*;
use crate::{Answer, Opening, SyncTask, Timing, Watermarks};

const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: 1000,
    synced_only: false,
};

/// Has no room for records while that is set.
#[derive(Debug, Default)]
struct Full(AtomicBool);

impl commitlog::Disk for Full {
    fn reserve(&self, _directory: &Path, _bytes: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_file(&self, path: &Path, _file: &File) -> io::Result<()> {
        let records = path.extension().is_some_and(|extension| extension == "log");
        if records && self.0.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn sync_directory(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }
}

fn agreed(leader: i32, epoch: i32, in_sync: &[i32]) -> Membership {
    let ids = |list: &[i32]| list.iter().copied().map(BrokerId).collect();
    Membership {
        leader: Some(BrokerId(leader)),
        leader_epoch: Epoch(epoch),
        partition_epoch: epoch,
        replicas: ids(&[1, 2, 3]),
        in_sync: ids(in_sync),
        ..Membership::default()
    }
}

/// One record of a producer.
fn batch(sequence: i32) -> Batch {
    let mut builder = Builder::new(Offset(sequence.into()))
        .leader_epoch(Epoch(0))
        .producer(9, 0, sequence);
    builder.push(7, None, None);
    Batch::parse(&builder.build().unwrap()).unwrap()
}

/// The replica of broker 2.
fn open(directory: &Path, disk: Arc<Full>) -> Local {
    Opening {
        this: BrokerId(2),
        partition: TopicPartition {
            topic: TopicId::default(),
            partition: 0,
        },
        directory: directory.join("log"),
        membership: &agreed(1, 0, &[1]),
        rules: RULES,
        log: commitlog::Config {
            resources: commitlog::Resources {
                disk,
                ..commitlog::Resources::default()
            },
            ..commitlog::Config::default()
        },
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
    .unwrap()
}

#[test]
fn batch_that_went_with_a_cut_which_found_no_room_is_taken_when_it_comes_again() {
    let directory = tempfile::tempdir().unwrap();
    let disk = Arc::new(Full::default());
    let mut local = open(directory.path(), disk.clone());
    local.assign(agreed(1, 0, &[1]), RULES, None, 0);
    let records = Answer::Records {
        from: Offset(0),
        high_watermark: Offset(1),
        log_start: Offset(0),
        batches: (0..3).map(|sequence| batch(sequence).bytes).collect(),
        gaps: Default::default(),
    };
    assert!(local.fetched(Epoch(0), records, 0).0);
    disk.0.store(true, Ordering::Relaxed);
    let diverging = Answer::Diverging {
        from: Offset(3),
        known: (Epoch(0), Offset(1)),
    };
    assert!(!local.fetched(Epoch(0), diverging, 0).0);
    assert!(local.fault().is_some());
    disk.0.store(false, Ordering::Relaxed);
    local.tick(LOOK_AGAIN_MS, |_| true);
    assert!(local.fault().is_none());
    assert_eq!(local.log().end_offset(), Offset(1));
    local.assign(agreed(2, 1, &[2]), RULES, None, LOOK_AGAIN_MS);
    let again = local.admit(batch(1), Ack::InSync, LOOK_AGAIN_MS, 9999, 1);
    assert!(matches!(again, Admission::Write { .. }), "{again:?}");
}

#[test]
fn follower_asks_for_a_repair_when_damage_prevents_a_cut() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = open(directory.path(), Arc::default());
    local.assign(agreed(1, 0, &[1]), RULES, None, 0);
    let records = Answer::Records {
        from: Offset(0),
        high_watermark: Offset(1),
        log_start: Offset(0),
        batches: (0..4).map(|sequence| batch(sequence).bytes).collect(),
        gaps: Default::default(),
    };
    assert!(local.fetched(Epoch(0), records, 0).0);
    let segment = directory.path().join("log/00000000000000000000.log");
    let mut bytes = std::fs::read(&segment).unwrap();
    *bytes.get_mut(2 * batch(0).bytes.len() - 1).unwrap() ^= 1;
    std::fs::write(&segment, bytes).unwrap();
    let diverging = Answer::Diverging {
        from: Offset(4),
        known: (Epoch(0), Offset(3)),
    };
    let (is_used, effects) = local.fetched(Epoch(0), diverging, 0);
    assert!(!is_used && matches!(effects[..], [Effect::Damaged(Offset(1))]));
    assert_eq!(local.log().end_offset(), Offset(4));
    assert!(local.log().hole_at(Offset(1)).unwrap().is_some());
}

/// A leader whose sync began at 100 ms and has not ended.
fn syncing(directory: &Path, in_sync: &[i32]) -> (Local, SyncTask) {
    let mut local = open(directory, Arc::default());
    let rules = Rules {
        lag_max_ms: 60_000,
        ..RULES
    };
    local.assign(agreed(2, 0, in_sync), rules, None, 0);
    local.admit(batch(0), Ack::InSync, 0, 60_000, 1);
    local.write(0);
    let Some(Effect::Sync(task)) = local.write(100).pop() else {
        panic!("no sync has begun");
    };
    (local, task)
}

fn resigns(local: &mut Local, now_ms: i64) -> bool {
    let effects = local.tick(now_ms, |_| true);
    effects.iter().any(|e| matches!(e, Effect::Resign { .. }))
}

#[test]
fn replica_whose_sync_stalls_gives_way_and_is_back_only_if_that_ends_well() {
    for ends_well in [true, false] {
        let directory = tempfile::tempdir().unwrap();
        let (mut local, task) = syncing(directory.path(), &[1, 2, 3]);
        assert!(!resigns(&mut local, 10_099));
        assert_eq!(local.next_deadline(), Some(10_100));
        assert!(resigns(&mut local, 10_100));
        local.assign(agreed(1, 1, &[1]), RULES, None, 10_200);
        local.tick(20_000, |_| true);
        assert_eq!(local.followed(), None);
        let failure = Error::Io {
            doing: "sync",
            path: directory.path().into(),
            source: io::Error::other("a bad sector"),
        };
        local.synced(if ends_well { task.run() } else { Err(failure) }, 20_000);
        local.tick(20_000 + LOOK_AGAIN_MS, |_| true);
        assert_eq!(local.followed().is_some(), ends_well);
    }
}

#[test]
fn the_time_limit_judges_one_call_to_the_disk() {
    let directory = tempfile::tempdir().unwrap();
    let (mut local, _task) = syncing(directory.path(), &[1, 2, 3]);
    local.disk_answered(8_000);
    assert!(!resigns(&mut local, 10_100));
    assert_eq!(local.next_deadline(), Some(18_000));
    local.disk_answered(8_000);
    assert!(resigns(&mut local, 18_000));
}

#[test]
fn replica_that_is_needed_goes_on_though_its_sync_stalls() {
    let directory = tempfile::tempdir().unwrap();
    let (mut local, _task) = syncing(directory.path(), &[1, 2]);
    assert!(!resigns(&mut local, 20_000));
    assert!(local.fault().is_none());
}

#[test]
fn replica_that_was_giving_way_stays_when_another_has_left_first() {
    let directory = tempfile::tempdir().unwrap();
    let (mut local, _task) = syncing(directory.path(), &[1, 2, 3]);
    assert!(resigns(&mut local, 10_100));
    let rules = Rules {
        in_sync_min: 2,
        ..RULES
    };
    let effects = local.assign(agreed(1, 1, &[1, 2]), rules, None, 10_200);
    assert!(!effects.iter().any(|e| matches!(e, Effect::Resign { .. })));
    assert!(!resigns(&mut local, 20_000));
    assert_eq!(local.followed(), Some(BrokerId(1)));
}

#[test]
fn replica_comes_back_by_itself_after_a_lack_of_descriptors_but_not_after_a_disk_error() {
    const EIO: i32 = 5;
    const EMFILE: i32 = 24;
    for (errno, comes_back) in [(EMFILE, true), (EIO, false)] {
        let directory = tempfile::tempdir().unwrap();
        let (mut local, _never_run) = syncing(directory.path(), &[2]);
        let error = Error::io("open segment", "0.log")(io::Error::from_raw_os_error(errno));
        local.synced(Err(error), 200);
        assert!(local.fault().is_some());
        local.tick(200 + LOOK_AGAIN_MS, |_| true);
        assert_eq!(local.fault().is_none(), comes_back, "errno {errno}");
        assert_eq!(local.log().end_offset(), Offset(1));
    }
}
