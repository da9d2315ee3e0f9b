//! Queues that are closed for their deletion.

use machine::metadata::seal::{Conditions, LEVEL};
use uuid::Uuid;

use super::*;
use crate::fence::DeletionFence;

const SEAL: Uuid = Uuid::from_u128(1);

fn close() -> Op {
    let conditions = Conditions {
        if_empty: true,
        ..Conditions::default()
    };
    let fence = DeletionFence {
        seal: SEAL,
        conditions,
    };
    Op::Close { call: 1, fence }
}

fn after(broker: &Broker, level: i16, ops: Vec<Op>) -> Shard {
    let mut shard = shard(broker);
    let commands = vec![
        Command::Adopt { level }.encode(),
        declare(),
        batch(1, 1, ops),
    ];
    apply(&mut shard, &entry(1, commands));
    shard
}

fn confirms(shard: &mut Shard, index: u64) -> bool {
    let published = batch(1, index, vec![publish(index)]);
    let answers = responses(apply(shard, &entry(index, vec![published])));
    matches!(answers[..], [Response::Confirmed { .. }])
}

#[tokio::test]
async fn every_member_refuses_publishes_until_the_seal_is_lifted() {
    let broker = Broker::new();
    let (mut original, mut restored) = (after(&broker, LEVEL.0, vec![close()]), shard(&broker));
    restored.restore(&mut &*bytes_of(&original)).unwrap();
    for shard in [&mut original, &mut restored] {
        assert!(!confirms(shard, 2));
        let reopen = |seal| vec![Command::Reopen { seal }.encode()];
        apply(shard, &entry(3, reopen(Uuid::nil())));
        assert!(!confirms(shard, 4));
        apply(shard, &entry(5, reopen(SEAL)));
        assert!(confirms(shard, 6));
    }
}

#[tokio::test]
async fn a_queue_with_a_message_or_at_an_older_level_stays_open() {
    let broker = Broker::new();
    assert!(confirms(
        &mut after(&broker, LEVEL.0, vec![publish(1), close()]),
        2
    ));
    assert!(confirms(&mut after(&broker, 10, vec![close()]), 2));
}

#[tokio::test]
async fn a_late_publish_is_confirmed_only_after_an_unconditional_deletion() {
    let broker = Broker::new();
    for (ops, is_confirmed) in [(vec![close()], false), (Vec::new(), true)] {
        let mut shard = after(&broker, LEVEL.0, ops);
        apply(
            &mut shard,
            &entry(2, vec![Command::Remove { queue: 7 }.encode()]),
        );
        assert_eq!(confirms(&mut shard, 3), is_confirmed);
    }
}
