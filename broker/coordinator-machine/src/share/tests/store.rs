//! Fencing of the durable state.

use model::{Epoch, TopicId};

use super::*;

fn run(store: &mut StateStore, command: Command) -> Reply {
    let (records, reply) = store.decide(&"g".into(), command, 0);
    records.into_iter().for_each(|record| store.apply(record));
    reply
}

fn open(store: &mut StateStore, epoch: i32) -> (Fence, i64) {
    match run(
        store,
        Command::Open {
            partition: place(0),
            leader_epoch: Epoch(epoch),
            topic_partitions: Some(1),
        },
    ) {
        Reply::Opened(fence, stored, _) => (fence, stored.start),
        other => panic!("{other:?}"),
    }
}

fn write(store: &mut StateStore, fence: Fence, sequence: i32, start: i64) -> Reply {
    run(
        store,
        Command::Write {
            partition: place(0),
            fence,
            sequence,
            stored: Stored::starting_at(start),
        },
    )
}

#[test]
fn state_is_created_only_on_request() {
    let mut store = StateStore::default();
    let command = Command::Open {
        partition: place(0),
        leader_epoch: Epoch(0),
        topic_partitions: None,
    };
    assert_eq!(run(&mut store, command), Reply::Absent);
    assert_eq!(open(&mut store, 0).1, Stored::NO_START);
}

#[test]
fn a_later_opening_fences_the_writer() {
    let mut store = StateStore::default();
    let (first, _) = open(&mut store, 1);
    let (second, _) = open(&mut store, 1);
    assert_eq!(write(&mut store, first, 1, 10), Reply::FencedState);
    assert_eq!(write(&mut store, second, 1, 20), Reply::Done);
    assert_eq!(open(&mut store, 2).1, 20);
    assert_eq!(write(&mut store, second, 2, 30), Reply::FencedLeader);
    let command = Command::Open {
        partition: place(0),
        leader_epoch: Epoch(1),
        topic_partitions: Some(1),
    };
    assert_eq!(run(&mut store, command), Reply::FencedLeader);
}

#[test]
fn a_delayed_write_changes_nothing_also_where_the_sequence_wraps() {
    let mut store = StateStore::default();
    let (fence, _) = open(&mut store, 0);
    for (sequence, start) in [(i32::MAX, 10), (i32::MIN, 20), (i32::MAX, 10)] {
        assert_eq!(write(&mut store, fence, sequence, start), Reply::Done);
    }
    assert_eq!(open(&mut store, 0).1, 20);
}

#[test]
fn altering_and_deleting_fence_the_writer() {
    let mut store = StateStore::default();
    let (fence, _) = open(&mut store, 3);
    run(&mut store, Command::Alter(vec![(place(0), 7)]));
    assert_eq!(write(&mut store, fence, 1, 10), Reply::FencedState);
    let (fence, start) = open(&mut store, 3);
    assert_eq!(start, 7);
    assert_eq!(store.removals(|topic| topic != TopicId::default()), []);
    assert_eq!(store.removals(|_| true).len(), 1);
    run(&mut store, Command::DeleteTopics(vec![TopicId::default()]));
    assert_eq!(write(&mut store, fence, 1, 10), Reply::FencedState);
    assert_eq!(store, StateStore::default());
}

#[test]
fn a_partition_that_is_added_later_starts_at_its_first_record() {
    let mut store = StateStore::default();
    let starts = [(1, 2), (0, 3), (2, 3)].map(|(partition, count)| {
        let command = Command::Open {
            partition: place(partition),
            leader_epoch: Epoch(0),
            topic_partitions: Some(count),
        };
        match run(&mut store, command) {
            Reply::Opened(_, stored, _) => stored.start,
            other => panic!("{other:?}"),
        }
    });
    assert_eq!(starts, [Stored::NO_START, Stored::NO_START, 0]);
}
