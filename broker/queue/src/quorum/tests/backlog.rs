//! Snapshots of a shard with a backlog.

use super::*;

const MESSAGES: usize = 20_000;

/// A consumer holds some, so that a member that is restored packs the others differently.
fn filled(broker: &Broker, level: i16) -> Shard {
    let mut shard = shard(broker);
    let publishes = (1..).take(MESSAGES).map(publish).collect();
    let adopt = Command::Adopt { level }.encode();
    apply(
        &mut shard,
        &entry(1, vec![adopt, declare(), batch(1, 1, publishes)]),
    );
    // In a batch of its own: a snapshot has the last reply, which would be all the confirms.
    apply(
        &mut shard,
        &entry(2, vec![batch(1, 2, vec![consume(1, 7)])]),
    );
    shard
}

#[tokio::test]
async fn it_is_packed_once_every_member_can_read_that() {
    let broker = Broker::new();
    assert!(own_snapshot(&filled(&broker, 5)).len() > MESSAGES * 16);
    assert!(own_snapshot(&filled(&broker, 6)).len() < MESSAGES);
}

#[tokio::test]
async fn members_that_pack_differently_are_equal() {
    let broker = Broker::new();
    let (original, mut restored) = (filled(&broker, 6), shard(&broker));
    restored.restore(&mut &*bytes_of(&original)).unwrap();
    assert!(own_snapshot(&original) != own_snapshot(&restored));
    let digest = |shard: &Shard| snapshot::digest(&shard.state).unwrap();
    assert_eq!(digest(&original), digest(&restored));
    assert!(bytes_of(&original) == bytes_of(&restored));
}

#[tokio::test]
async fn bodies_that_are_read_ahead_count_as_memory_and_give_way() {
    let broker = Broker::new();
    let mut shard = filled(&broker, 6);
    own_snapshot(&shard);
    shard.state.bodies.leave(shard.log.reach(), 0);
    let budget = shard.links.budget().clone();
    let tick = |shard: &mut Shard, index| apply(shard, &entry(index, vec![Command::Tick.encode()]));
    tick(&mut shard, 3);
    assert_eq!(budget.used_bytes(), 0);

    for position in 0..100 {
        shard.body(position).unwrap();
    }
    tick(&mut shard, 4);
    assert!(budget.used_bytes() > 0);
    budget.set_bytes_max(1);
    tick(&mut shard, 5);
    assert_eq!((budget.used_bytes(), shard.ahead.bytes()), (0, 0));
}
