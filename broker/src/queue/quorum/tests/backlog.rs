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
