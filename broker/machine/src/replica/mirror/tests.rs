#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use model::batch::txn::Producer;
use model::batch::{Builder, place};

use super::*;
use crate::replica::producers::Producers;
use crate::replica::transactions::Writer;
use crate::replica::{Admission, Effect, Ends, Membership, Rules};

const OWN: i64 = 1 << 50;

fn led_by(leader: i32, epoch: i32) -> Membership {
    Membership {
        leader: Some(BrokerId(leader)),
        leader_epoch: Epoch(epoch),
        partition_epoch: epoch,
        replicas: vec![BrokerId(1), BrokerId(2)],
        in_sync: vec![BrokerId(leader)],
        eligible: Vec::new(),
    }
}

fn enter(replica: &mut Replica, phase_epoch: u32, stage: Stage) {
    replica.set_mirroring(Some(Mirroring { phase_epoch, stage }));
}

fn promoted(end: i64) -> Stage {
    Stage::Promoted(Promotion {
        end: Offset(end),
        own_from: Some(OWN),
    })
}

/// The replica of broker 1 in a mirror that follows its source.
fn mirror(leader: i32) -> Replica {
    let rules = Rules {
        in_sync_min: 1,
        lag_max_ms: 1000,
        synced_only: false,
    };
    let (ends, producers) = (Ends::default(), Producers::default());
    let mut replica = Replica::new(BrokerId(1), rules, ends, Offset(0), producers);
    enter(&mut replica, 0, Stage::Following);
    replica.assign(led_by(leader, 0), 0);
    replica
}

fn finish(mut builder: Builder) -> Batch {
    builder.push(7, None, None);
    Batch::parse(&builder.build().unwrap()).unwrap()
}

fn record(offset: i64, producer: i64, sequence: i32) -> Batch {
    finish(Builder::new(Offset(offset)).producer(producer, 0, sequence))
}

fn transactional(offset: i64, producer: i64) -> Batch {
    let builder = Builder::new(Offset(offset)).producer(producer, 0, 0);
    finish(builder.transactional())
}

fn abort(offset: i64, id: i64, coordinator_epoch: i32) -> Batch {
    let marker = Marker {
        producer: Producer { id, epoch: 0 },
        is_commit: false,
        coordinator_epoch,
        raises_epoch: false,
    };
    Batch::parse(&place(marker.batch(7), Offset(offset), Epoch(0))).unwrap()
}

fn copy(replica: &mut Replica, from: i64, batches: Vec<Batch>) -> Result<Vec<Effect>, Refusal> {
    let end = batches.last().unwrap().header.next_offset();
    let copies = Copies {
        leader_epoch: replica.membership().leader_epoch,
        from: Offset(from),
        batches,
    };
    replica.admit_copies(&copies, 1000, 1)?;
    Ok(replica.written(end, 0))
}

fn produce(replica: &mut Replica, producer: i64, sequence: i32) -> Admission {
    let header = record(0, producer, sequence).header;
    replica.admit(&header, Ack::InSync, 0, 1000, 2)
}

#[test]
fn copies_keep_their_offsets_and_skip_the_checks_of_producers() {
    let mut replica = mirror(1);
    let batches = vec![
        record(5, 3, 40),
        record(9, 3, 2),
        transactional(10, 4),
        abort(20, 4, 9),
        transactional(21, 4),
        abort(22, 4, 1),
        transactional(30, 5),
    ];
    let answer = Effect::Answer {
        token: 1,
        outcome: Ok(()),
    };
    assert_eq!(copy(&mut replica, 0, batches), Ok(vec![answer]));
    assert_eq!(replica.high_watermark(), Offset(31));
    assert_eq!(replica.last_stable_offset(), Offset(30));
    let aborts = replica.take_aborts();
    let firsts: Vec<_> = aborts.iter().map(|of| of.aborted.first_offset.0).collect();
    assert_eq!(firsts, [10, 21]);
}

#[test]
fn copies_that_do_not_continue_the_log_are_refused() {
    let mut replica = mirror(1);
    copy(&mut replica, 0, vec![record(0, -1, -1)]).unwrap();
    let behind_lost = copy(&mut replica, 5, vec![record(5, -1, -1)]);
    assert_eq!(behind_lost, Err(Refusal::NotLeader));
    let overlapping = copy(&mut replica, 1, vec![record(4, 3, 0), record(4, 3, 1)]);
    assert!(matches!(overlapping, Err(Refusal::Storage(_))));
    assert!(replica.producers().is_empty());
}

#[test]
fn only_a_promoted_mirror_takes_other_writes() {
    let marker = abort(0, 4, 1);
    for (stage, is_ending) in [
        (Stage::Following, false),
        (Stage::Stopped, false),
        (Stage::Promoting, true),
        (Stage::FailingOver, true),
    ] {
        let mut replica = mirror(1);
        enter(&mut replica, 1, stage);
        let refused = Admission::Refused(Refusal::Mirror { is_ending });
        assert_eq!(produce(&mut replica, -1, -1), refused);
        let writer = Writer::Marker(Marker::of(&marker).unwrap());
        let admitted = replica.admit_from(&marker.header, writer, Ack::InSync, (0, 9), 3);
        assert_eq!(admitted, refused);
    }
    let mut replica = mirror(1);
    enter(&mut replica, 1, promoted(0));
    assert!(copy(&mut replica, 0, vec![record(0, -1, -1)]).is_err());
    let admitted = produce(&mut replica, -1, -1);
    assert!(matches!(admitted, Admission::Write { .. }));
}

#[test]
fn a_seal_lasts_for_its_promotion_and_a_new_leader_seals_itself() {
    let mut replica = mirror(1);
    replica.seal();
    assert!(replica.takes_copies());
    enter(&mut replica, 1, Stage::Promoting);
    replica.seal();
    enter(&mut replica, 1, Stage::Promoting);
    assert!(copy(&mut replica, 0, vec![record(0, -1, -1)]).is_err());
    enter(&mut replica, 3, Stage::Promoting);
    assert!(replica.takes_copies());
    replica.assign(led_by(1, 2), 0);
    assert!(!replica.takes_copies());
}

#[test]
fn the_end_is_final_once_every_electable_follower_has_reported() {
    let mut replica = mirror(1);
    assert!(!replica.is_end_final());
    enter(&mut replica, 1, Stage::FailingOver);
    let in_sync = vec![BrokerId(1), BrokerId(2)];
    replica.assign(
        Membership {
            in_sync,
            ..led_by(1, 1)
        },
        0,
    );
    assert!(!replica.is_end_final());
    replica.position_of(BrokerId(2), replica.position(), 0);
    assert!(replica.is_end_final());
}

#[test]
fn promotion_forgets_the_producers_of_the_source_and_keeps_the_forwarded_ones() {
    let mut replica = mirror(1);
    copy(&mut replica, 0, vec![record(0, 3, 0), record(1, OWN, 0)]).unwrap();
    enter(&mut replica, 1, promoted(2));
    assert!(matches!(
        produce(&mut replica, OWN, 0),
        Admission::Duplicate(_)
    ));
    assert!(matches!(
        produce(&mut replica, 3, 0),
        Admission::Write { .. }
    ));
    enter(&mut replica, 1, promoted(2));
    let Admission::Duplicate(placed) = produce(&mut replica, 3, 0) else {
        panic!("a batch from after the promotion was forgotten");
    };
    assert_eq!(placed.base_offset, Offset(2));
}

#[test]
fn a_batch_does_not_overtake_one_that_the_mirror_has_refused() {
    let mut replica = mirror(1);
    copy(&mut replica, 0, vec![record(0, 3, 7)]).unwrap();
    produce(&mut replica, 3, 0);
    enter(&mut replica, 1, promoted(1));
    assert!(matches!(produce(&mut replica, 3, 1), Admission::Refused(_)));
}

#[test]
fn a_follower_forgets_the_same_whenever_it_learns_of_the_promotion() {
    let log = [record(0, 3, 0), record(1, 4, 0), record(2, 3, 0)];
    let known_after = |learns_at: usize| {
        let mut replica = mirror(2);
        for (n, batch) in log.iter().enumerate() {
            replica.observe_copied(&batch.header);
            let end = batch.header.next_offset();
            let ends = Ends {
                end,
                ..Ends::default()
            };
            replica.copied(ends, end);
            if n == learns_at {
                enter(&mut replica, 1, promoted(2));
            }
        }
        replica.producers().clone()
    };
    let mut expected = Producers::default();
    expected.observe(&log[2].header);
    for learns_at in 0..log.len() {
        assert_eq!(known_after(learns_at), expected, "{learns_at}");
    }
}

#[test]
fn a_fail_over_aborts_each_open_transaction_once() {
    let mut replica = mirror(1);
    let open = vec![transactional(0, 3), transactional(5, 4)];
    copy(&mut replica, 0, open).unwrap();
    assert!(replica.admit_aborts(9).is_empty());
    enter(&mut replica, 1, Stage::FailingOver);
    let markers = replica.admit_aborts(9);
    let offsets: Vec<_> = markers.iter().map(|of| of.header.base_offset.0).collect();
    assert_eq!(offsets, [6, 7]);
    replica.written(Offset(8), 0);
    assert_eq!(replica.last_stable_offset(), Offset(8));
    assert!(replica.admit_aborts(9).is_empty());
}

#[test]
fn a_source_cannot_open_transactions_without_bound() {
    let mut replica = mirror(1);
    let count = i64::try_from(OPEN_MAX).unwrap() + 1;
    let open = (0..count).map(|n| transactional(n, n)).collect();
    assert!(copy(&mut replica, 0, open).is_err());
    let ended = (0..count).flat_map(|n| [transactional(2 * n, n), abort(2 * n + 1, n, 0)]);
    assert!(copy(&mut replica, 0, ended.collect()).is_ok());
}
