//! Which bodies a member removes from its disk.

use super::*;
use crate::pacing::CleaningPace;

/// A shard whose body log has 900 messages. A consumer holds the first, and the others are purged.
fn pinned(broker: &Broker) -> (Shard, Vec<u8>) {
    let mut shard = shard_in(broker, "bodies");
    let adopt = Command::Adopt { level: 9 }.encode();
    let publishes = batch(1, 1, (1..=900).map(publish).collect());
    apply(&mut shard, &entry(1, vec![adopt, declare(), publishes]));
    let snapshot = own_snapshot(&shard);
    shard.snapshot_ended(true);
    let purge = batch(1, 2, vec![consume(1, 1), Op::Purge { call: 2 }]);
    apply(&mut shard, &entry(2, vec![purge]));
    shard.log.ask_for_positions(true);
    (shard, snapshot)
}

fn reclaim(shard: &Shard) {
    shard.log.reclaim(&CleaningPace::new(&shard.links)).unwrap();
}

fn stored_bytes(shard: &Shard) -> u64 {
    shard.log.usage(0).stored_bytes
}

fn restarted(broker: &Broker, before: Shard, snapshot: &[u8]) -> Shard {
    drop(before);
    let mut shard = shard_in(broker, "bodies");
    shard.restore(&mut &*snapshot).unwrap();
    shard
}

#[tokio::test]
async fn one_old_message_pins_no_later_body() {
    let broker = Broker::new();
    let (mut shard, _) = pinned(&broker);
    let (before, snapshot) = (stored_bytes(&shard), own_snapshot(&shard));
    shard.snapshot_ended(true);
    reclaim(&shard);
    assert!(stored_bytes(&shard) < before / 100);
    let mut shard = restarted(&broker, shard, &snapshot);
    assert_eq!(text(&shard.body(0).unwrap()), "1");
}

#[tokio::test]
async fn a_snapshot_that_is_not_durable_frees_no_body() {
    let broker = Broker::new();
    let (mut shard, durable) = pinned(&broker);
    for _ in 0..2 {
        own_snapshot(&shard);
        reclaim(&shard);
        shard.snapshot_ended(false);
        reclaim(&shard);
    }
    let mut shard = restarted(&broker, shard, &durable);
    assert_eq!(text(&shard.body(899).unwrap()), "900");
}

#[tokio::test]
async fn a_pass_keeps_the_bodies_of_a_later_snapshot() {
    let broker = Broker::new();
    let (mut shard, _) = pinned(&broker);
    own_snapshot(&shard);
    shard.snapshot_ended(true);
    apply(&mut shard, &entry(3, vec![batch(1, 3, vec![publish(901)])]));
    let later = own_snapshot(&shard);
    reclaim(&shard);
    assert!(stored_bytes(&shard) < 1_000);
    let mut shard = restarted(&broker, shard, &later);
    assert_eq!(text(&shard.body(900).unwrap()), "901");
}

#[tokio::test]
async fn a_snapshot_from_another_member_is_to_be_replaced_by_one_without_bodies() {
    let broker = Broker::new();
    let mut other = shard(&broker);
    other.restore(&mut &*bytes_of(&pinned(&broker).0)).unwrap();
    assert!(other.log.usage(0).is_snapshot_whole);
    own_snapshot(&other);
    other.snapshot_ended(true);
    assert!(!other.log.usage(0).is_snapshot_whole);
}
