#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use bytes::Bytes;
use model::batch::txn::Producer;
use model::batch::{Builder, DELIVER_AT};

use super::*;
use crate::dump::{Dumped, Object, Sink};

/// The bodies, with the state of their transactions, and `!` for damage.
#[derive(Default)]
struct Seen(Vec<String>);

impl Sink for Seen {
    fn message(&mut self, _: Dumped) -> io::Result<()> {
        unreachable!("a partition has records")
    }

    fn damage(&mut self, _: String) {
        self.0.push("!".to_owned());
    }

    fn note(&mut self, _: String) {}
}

impl Output for Seen {
    fn begin(&mut self, _: Object) {}

    fn record(&mut self, _: i32, record: Record, state: Option<Uncommitted>) -> io::Result<()> {
        let body = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
        self.0
            .push(state.map_or_else(|| body.clone(), |state| format!("{body}:{state:?}")));
        Ok(())
    }

    fn end_partition(&mut self, _: i32, _: Range<i64>) {}

    fn end(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Each batch has one record.
fn check(batches: &[Bytes], expected: &str) {
    let mut bytes = Vec::new();
    for (offset, batch) in (0_i64..).zip(batches) {
        bytes.extend(offset.to_be_bytes());
        bytes.extend(&batch[8..]);
    }
    let (dir, mut seen) = (tempfile::tempdir().unwrap(), Seen::default());
    std::fs::write(dir.path().join(format!("{:020}.log", 0)), bytes).unwrap();
    read(
        dir.path(),
        false,
        &mut seen,
        &mut |output, record, state| output.record(0, record, state),
    )
    .unwrap();
    assert_eq!(seen.0.join(" "), expected);
}

fn built(mut builder: Builder, body: &str, headers: &[(&str, &str)]) -> Bytes {
    let headers: Vec<_> = headers
        .iter()
        .map(|(name, value)| (name.as_bytes(), Some(value.as_bytes())))
        .collect();
    builder.push_with_headers(1, None, Some(body.as_bytes()), &headers);
    builder.build().unwrap()
}

fn written(producer: i64, body: &str) -> Bytes {
    built(
        Builder::default().producer(producer, 0, 0).transactional(),
        body,
        &[],
    )
}

fn marker(id: i64, is_commit: bool) -> Bytes {
    let marker = Marker {
        producer: Producer { id, epoch: 0 },
        is_commit,
        coordinator_epoch: 0,
        raises_epoch: false,
    };
    marker.batch(1)
}

fn flipped(batch: &Bytes) -> Bytes {
    let mut bytes = batch.to_vec();
    *bytes.last_mut().unwrap() ^= 1;
    bytes.into()
}

#[test]
fn each_record_has_the_outcome_of_its_own_transaction() {
    let plain = built(Builder::default(), "plain", &[]);
    let log = [
        written(1, "a"),
        written(2, "b"),
        marker(1, false),
        written(1, "c"),
        plain,
        marker(1, true),
        written(1, "d"),
    ];
    check(&log, "a:Aborted b:Undecided c plain d:Undecided");
}

#[test]
fn a_lost_marker_commits_nothing() {
    let log = [
        written(1, "a"),
        flipped(&marker(1, false)),
        written(1, "b"),
        marker(1, true),
    ];
    check(&log, "a:Undecided ! b");
}

#[test]
fn a_lost_batch_of_records_leaves_its_transaction_committed() {
    let log = [
        written(1, "a"),
        flipped(&written(1, &"x".repeat(50))),
        marker(1, true),
    ];
    check(&log, "a !");
}

#[test]
fn a_delayed_record_comes_once_whether_it_waits_or_was_handed_over() {
    let held = |body, due| batch::hold(built(Builder::default(), body, &[(DELIVER_AT, due)]));
    let handed = |body, due, offset| {
        built(
            Builder::default().handed_over(),
            body,
            &[(DELIVER_AT, due), (HELD_OFFSET, offset)],
        )
    };
    let log = [
        held("late", "90"),
        held("soon", "20"),
        handed("soon", "20", "1"),
        held("overdue", "10"),
    ];
    check(&log, "late soon overdue");
}
