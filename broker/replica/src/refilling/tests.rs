#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::path::Path;

use machine::replica::{Ack, Admission};
use model::Epoch;
use model::batch::{Batch, Builder, DELIVER_AT, HELD_OFFSET};

use super::*;
use crate::tiering::tests::{RULES, follower, led_by, range, tier, waiting_from};

const END: i64 = 9;

fn record(mut builder: Builder, value: &str, headers: &[(&str, &str)]) -> Bytes {
    let headers = headers
        .iter()
        .map(|(k, v)| (k.as_bytes(), Some(v.as_bytes())));
    builder.push_with_headers(7, None, Some(value.as_bytes()), &Vec::from_iter(headers));
    builder.build().unwrap()
}

/// The store's batch. The markers of both transactions were behind the store's end.
fn stored(offset: i64) -> Bytes {
    let at = Builder::new(Offset(offset)).leader_epoch(Epoch(3));
    let held = |at, value, due| batch::hold(record(at, value, &[(DELIVER_AT, due)]));
    match offset {
        4 => held(at, "waiting", "50"),
        5 => held(at, "released", "20"),
        6 => {
            let headers = [(DELIVER_AT, "20"), (HELD_OFFSET, "5")];
            record(at.handed_over(), "released", &headers)
        }
        7 => held(at.producer(7, 0, 0).transactional(), "aborted", "60"),
        _ => held(at.producer(8, 0, 0).transactional(), "committed", "70"),
    }
}

fn elected(directory: &Path, epoch: i32) -> Local {
    let mut local = follower(directory);
    local.set_tier(waiting_from(4, tier(0, END, 3)));
    local.assign(led_by(2, epoch), RULES, None, 0);
    local
}

/// Gives at most so many answers.
fn answer(local: &mut Local, answers: usize) {
    for _ in 0..answers {
        let Some((_, from)) = local.lacks_records() else {
            return;
        };
        assert!(!local.machine().is_leading());
        let answer = match from.0 {
            END => Refill::End(vec![Aborted {
                producer_id: 7,
                first_offset: Offset(7),
                marker_offset: Offset(END + 5),
            }]),
            offset => Refill::Batches(vec![stored(offset)]),
        };
        local.refill(from, answer, (0, 0));
        local.refill(from, Refill::Batches(vec![stored(from.0)]), (0, 0));
    }
}

/// The values that are released behind the store's end when all are due.
fn released(local: &mut Local) -> Vec<Bytes> {
    local.hand_over(0, 100, false);
    let runs = local.log().read(Offset(END), usize::MAX).unwrap();
    let batches = runs.into_iter().flat_map(|run| batch::split(run).unwrap());
    let batches = batches.filter(|batch| !batch.header.is_control());
    let records = batches.flat_map(|batch| batch.records());
    records.map(|of| of.unwrap().value.unwrap()).collect()
}

#[test]
fn each_waiting_record_of_the_store_is_released_once_wherever_the_refill_is_interrupted() {
    for answers in 0..8 {
        let directory = tempfile::tempdir().unwrap();
        let mut local = elected(directory.path(), 5);
        answer(&mut local, answers);
        local.hand_over(0, 100, false);
        drop(local);
        let mut local = elected(directory.path(), 6);
        answer(&mut local, usize::MAX);
        assert!(local.machine().is_leading());
        assert_eq!(released(&mut local), ["waiting", "committed"], "{answers}");
        assert!(local.machine().producers().transactions().open().is_empty());
    }
}

#[test]
fn a_replica_takes_no_write_during_a_refill_and_stops_it_for_another_leader() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = elected(directory.path(), 5);
    answer(&mut local, 2);
    local.assign(led_by(2, 5), RULES, None, 0);
    assert_eq!(local.lacks_records().map(|of| of.1), Some(Offset(6)));
    let next = Batch::parse(&record(Builder::default(), "next", &[])).unwrap();
    let admission = local.admit(next, Ack::Leader, 0, 0, 0);
    assert!(matches!(admission, Admission::Refused(_)));
    local.assign(led_by(1, 6), RULES, None, 0);
    assert_eq!(local.lacks_records(), None);
}

#[test]
fn an_abandoned_refill_leads_from_the_end_of_the_store() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = elected(directory.path(), 5);
    answer(&mut local, 2);
    local.abandon_refill(0);
    assert!(local.machine().is_leading());
    assert_eq!((range(&local), local.held().0), ((END, END), 0));
}
