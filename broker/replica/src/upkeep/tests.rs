#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;

use commitlog::Log;
use machine::replica::{Ack, Admission, Refusal};
use model::batch::{Batch, Builder};
use model::{Epoch, Offset};

use crate::tiering::tests::{RULES, follower, led_by};

/// One producer has written each sequence at that offset.
fn batch(sequence: i32) -> Batch {
    let mut builder = Builder::new(Offset(sequence.into()))
        .leader_epoch(Epoch(3))
        .producer(7, 0, sequence);
    builder.push(0, None, Some(b"v"));
    Batch::parse(&builder.build().unwrap()).unwrap()
}

/// Writes three batches, and damages the second.
fn write_damaged_log(directory: &Path) {
    let path = directory.join("log");
    let config = commitlog::Config {
        segment_bytes: batch(0).bytes.len() as u64,
        ..Default::default()
    };
    let (mut log, _) = Log::open(&path, config).unwrap();
    for sequence in 0..3 {
        log.append(&[batch(sequence).bytes]).unwrap();
    }
    log.close().unwrap();
    let segment = path.join("00000000000000000001.log");
    let mut bytes = fs::read(&segment).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(segment, bytes).unwrap();
}

#[test]
fn damage_that_is_met_alone_in_sync_is_met_again_at_the_next_start() {
    let directory = tempfile::tempdir().unwrap();
    write_damaged_log(directory.path());
    for _start in 0..2 {
        let mut local = follower(directory.path());
        local.assign(led_by(2, 4), RULES, None, 0);
        assert_eq!(local.damaged_at(), [Offset(1)]);
        if let Some(producers) = local.prepare_close() {
            producers.put(false);
        }
        local.close().unwrap();
    }
}

#[test]
fn a_damaged_log_opens_after_its_first_transaction_and_a_crash() {
    let directory = tempfile::tempdir().unwrap();
    write_damaged_log(directory.path());
    drop(follower(directory.path()));
    let (mut log, _) = Log::open(&directory.path().join("log"), Default::default()).unwrap();
    let builder = Builder::new(Offset(3)).leader_epoch(Epoch(3));
    let mut builder = builder.producer(8, 0, 0).transactional();
    builder.push(0, None, Some(b"v"));
    log.append(&[builder.build().unwrap()]).unwrap();
    log.close().unwrap();
    for _start in 0..2 {
        let local = follower(directory.path());
        assert_eq!(local.damaged_at(), [Offset(1)]);
        assert!(local.machine.producers().has_transactions());
        local.prepare_close().unwrap().put(false);
        local.close().unwrap();
    }
}

#[test]
fn a_repaired_batch_is_counted_after_a_crash_at_any_step() {
    for is_written_down in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        write_damaged_log(directory.path());
        let mut local = follower(directory.path());
        let hole = local.log().hole_at(Offset(1)).unwrap().unwrap();
        if is_written_down {
            local.patch(&hole, &batch(1).bytes).unwrap();
        } else {
            local.log.patch(&hole, &batch(1).bytes).unwrap();
        }
        drop(local);

        let mut local = follower(directory.path());
        local.assign(led_by(2, 4), RULES, None, 0);
        assert_eq!(local.damaged_at(), []);
        assert!(!directory.path().join("log/producers-skipped").exists());
        let retry = local.admit(batch(1), Ack::Leader, 0, i64::MAX, 0);
        assert!(matches!(retry, Admission::Duplicate(_)), "{retry:?}");
    }
}

#[test]
fn the_retry_of_a_damaged_batch_waits_for_the_repair_and_is_then_recognised() {
    let directory = tempfile::tempdir().unwrap();
    write_damaged_log(directory.path());
    let mut local = follower(directory.path());
    let mut membership = led_by(2, 4);
    membership.in_sync.clone_from(&membership.replicas);
    local.assign(membership, RULES, None, 0);
    assert_eq!(local.damaged_at(), [Offset(1)]);
    let hole = local.log().hole_at(Offset(1));
    local.set_repairing(true);
    let early = local.admit(batch(1), Ack::Leader, 0, i64::MAX, 0);
    assert_eq!(early, Admission::Refused(Refusal::NotLeader));

    local
        .patch(&hole.unwrap().unwrap(), &batch(1).bytes)
        .unwrap();
    let late = local.admit(batch(1), Ack::Leader, 0, i64::MAX, 0);
    assert!(
        matches!(late, Admission::Duplicate(placed) if placed.base_offset == Offset(1)),
        "{late:?}"
    );
}
