use bytes::Bytes;
use model::archive::{ManifestRef, ObjectName, PointRef};
use model::{ShardId, TopicId, TopicPartition};
use uuid::Uuid;

use super::super::spool::Spool;
use super::*;

const PARTITION: LogKey = LogKey::Partition(TopicPartition {
    topic: TopicId(Uuid::nil()),
    partition: 0,
});
const SHARD: LogKey = LogKey::Shard(ShardId(0));
const CLASSIC: LogKey = LogKey::Classic(1);
/// The point that the broker holds.
const POINT: u64 = 10;
const NEXT: Move = Move::Pieces { first: POINT + 1 };
const CHECKED: Move = Move::Read { epoch: Some(3) };

/// Pieces from the point `since` on have the range from `from` to `end`, and slabs have the rest.
fn head(from: i64, end: i64, since: u64) -> Head {
    let object = ObjectName {
        timeline: Uuid::nil(),
        deadline_ms: from,
        id: Uuid::nil(),
    };
    Head {
        start: 0,
        end,
        epoch: 3,
        state: Bytes::new(),
        has_base: false,
        manifest: (from > 0).then_some(ManifestRef {
            object,
            start: 0,
            end: from,
            epoch: 3,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        }),
        from,
        since: Some(PointRef {
            number: since,
            time_ms: 0,
        }),
        bytes: 1,
        wanted: None,
    }
}

fn based(head: Head) -> Head {
    Head {
        has_base: true,
        ..head
    }
}

fn held(head: &Head, spooled: u64) -> Held {
    let spool = Spool {
        id: Uuid::nil(),
        bytes: spooled,
    };
    Held::of(head, head.start, Place::Spool(spool))
}

fn moved(log: LogKey, (before, after): (&Head, &Head), point: Option<u64>) -> Move {
    let target = Target {
        log,
        head: after,
        local_from: None,
    };
    decide(target, Some(&held(before, 1)), point)
}

#[test]
fn a_partition_is_continued_without_a_check_only_by_an_unbroken_chain_of_uploads() {
    let before = head(0, 100, 5);
    for (after, expected) in [
        (head(0, 100, 5), Move::Keep),
        (head(0, 120, 5), NEXT),
        (head(100, 120, 13), Move::Pieces { first: 13 }),
        // The slabs have passed the log's end.
        (head(110, 120, 11), CHECKED),
        // The log was uploaded again, as after an unclean election.
        (head(0, 120, 11), CHECKED),
        (head(0, 90, 11), Move::Fresh),
    ] {
        assert_eq!(moved(PARTITION, (&before, &after), Some(POINT)), expected);
    }
    let replaced = Head {
        epoch: 4,
        ..head(0, 100, 11)
    };
    assert_eq!(moved(PARTITION, (&before, &replaced), Some(POINT)), CHECKED);
}

#[test]
fn only_partitions_are_continued_in_another_timeline() {
    let (before, after) = (head(0, 100, 5), head(0, 120, 1));
    assert_eq!(moved(PARTITION, (&before, &after), None), CHECKED);
    assert_eq!(moved(CLASSIC, (&before, &before), None), Move::Fresh);
    let (before, after) = (based(before), based(after));
    assert_eq!(moved(SHARD, (&before, &after), None), Move::Fresh);
}

#[test]
fn a_new_base_replaces_the_log() {
    let before = based(head(50, 100, 5));
    for log in [PARTITION, SHARD] {
        let after = |from| based(head(from, 120, 5));
        assert_eq!(moved(log, (&before, &after(50)), Some(POINT)), NEXT);
        assert_eq!(moved(log, (&before, &after(90)), Some(POINT)), Move::Fresh);
    }
}

#[test]
fn a_log_that_retention_or_the_tier_has_overtaken_begins_again() {
    let (held, after) = (held(&head(0, 100, 5), 1), head(0, 120, 5));
    let moved = |start, local_from| {
        let head = &Head {
            start,
            ..after.clone()
        };
        let target = Target {
            log: PARTITION,
            head,
            local_from,
        };
        decide(target, Some(&held), Some(POINT))
    };
    assert_eq!([moved(99, None), moved(0, Some(99))], [NEXT; 2]);
    assert_eq!([moved(100, None), moved(0, Some(100))], [Move::Fresh; 2]);
    assert_eq!(moved(120, None), Move::Drop);
}

#[test]
fn a_classic_queue_begins_again_when_a_message_is_back_or_most_of_its_spool_is_settled() {
    let with = |positions: &[u64], head: Head| {
        let mut live = Live::default();
        positions.iter().for_each(|position| live.add(*position));
        let state = live.encode();
        Head { state, ..head }
    };
    let before = with(&[7, 8], head(0, 100, 5));
    let moved = |positions: &[u64], spooled| {
        let target = Target {
            log: CLASSIC,
            head: &with(positions, head(0, 120, 5)),
            local_from: None,
        };
        decide(target, Some(&held(&before, spooled)), Some(POINT))
    };
    assert_eq!(moved(&[8, 110], 1), NEXT);
    assert_eq!(moved(&[6, 8, 110], 1), Move::Fresh);
    assert_eq!(moved(&[8, 110], 2 << 20), Move::Fresh);
}
