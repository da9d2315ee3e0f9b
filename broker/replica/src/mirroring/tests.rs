#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::path::Path;
use std::sync::Arc;

use machine::replica::mirror::{Promotion, Stage};
use machine::replica::{Membership, Rules};
use model::batch::{Batch, Builder, DELIVER_AT};
use model::{BrokerId, Epoch, Offset, TopicPartition};

use super::*;
use crate::{Opening, Timing, Watermarks};

const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: 1000,
    synced_only: false,
};

/// The only replica of a mirror.
fn opened(directory: &Path, stage: Stage) -> Local {
    let membership = Membership {
        leader: Some(BrokerId(1)),
        leader_epoch: Epoch(3),
        replicas: vec![BrokerId(1)],
        in_sync: vec![BrokerId(1)],
        ..Membership::default()
    };
    let mut local = Opening {
        this: BrokerId(1),
        partition: TopicPartition::default(),
        directory: directory.join("log"),
        membership: &membership,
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
    enter(&mut local, stage);
    local.assign(membership, RULES, None, 0);
    local
}

fn enter(local: &mut Local, stage: Stage) {
    let phase_epoch = 0;
    local.set_mirroring(Some(Mirroring { phase_epoch, stage }));
}

fn promoted(end: i64) -> Stage {
    Stage::Promoted(Promotion {
        end: Offset(end),
        own_from: None,
    })
}

fn copy(local: &mut Local, bytes: &bytes::Bytes) {
    let copies = Copies {
        leader_epoch: Epoch(3),
        from: local.log().end_offset(),
        batches: vec![Batch::parse(bytes).unwrap()],
    };
    local.admit_copies(copies, 1000, 1).unwrap();
    local.write(0);
}

#[test]
fn a_copy_far_beyond_the_end_keeps_its_offset_and_crc_across_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = opened(directory.path(), Stage::Following);
    let mut builder = Builder::new(Offset(1 << 40)).leader_epoch(Epoch(77));
    builder.push(7, None, Some(b"a"));
    let source = builder.build().unwrap();
    copy(&mut local, &source);
    local.close().unwrap();
    let local = opened(directory.path(), Stage::Following);
    let read = local
        .reader()
        .read(local.log().start_offset(), 1 << 20)
        .unwrap();
    assert_eq!(read, [batch::place(source, Offset(1 << 40), Epoch(3))]);
}

#[test]
fn a_fail_over_is_indexed_and_its_producer_is_forgotten_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = opened(directory.path(), Stage::Following);
    let mut builder = Builder::new(Offset(10)).producer(4, 0, 0).transactional();
    builder.push(7, None, None);
    copy(&mut local, &builder.build().unwrap());
    assert_eq!(local.last_stable_offset(), Offset(10));
    enter(&mut local, Stage::FailingOver);
    local.admit_aborts(8);
    local.write(0);
    assert_eq!(local.last_stable_offset(), Offset(12));
    drop(local);
    let local = opened(directory.path(), promoted(12));
    let aborted = local.aborted().overlapping(Offset(0)..Offset(12)).unwrap();
    assert_eq!((aborted.len(), aborted[0].first_offset), (1, Offset(10)));
    assert!(local.machine().producers().is_empty());
}

#[test]
fn a_delayed_record_is_handed_over_only_after_the_promotion() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = opened(directory.path(), Stage::Following);
    let mut builder = Builder::default();
    builder.push_with_headers(7, None, None, &[(DELIVER_AT.as_bytes(), Some(b"50"))]);
    copy(&mut local, &batch::hold(builder.build().unwrap()));
    local.hand_over(0, 100, false);
    assert_eq!((local.held().0, local.log().end_offset()), (1, Offset(1)));
    enter(&mut local, promoted(1));
    local.hand_over(0, 100, false);
    assert_eq!((local.held().0, local.log().end_offset()), (0, Offset(2)));
}
