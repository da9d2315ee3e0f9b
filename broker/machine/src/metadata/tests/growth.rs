//! Shards and the offsets topic follow the number of brokers.

use model::{BrokerId, ShardId};

use super::{Cluster, brokers, spread};
use crate::metadata::command::Command;
use crate::metadata::feature::Level;
use crate::metadata::growth::{grow_shards, grow_topic, short_partitions, short_shards};
use crate::metadata::shard::Change;

const FIRST: ShardId = ShardId(0);

/// Shards on the brokers in `racks`.
fn with_shards(racks: &[&str]) -> Cluster {
    let mut cluster = Cluster::with_racks(racks);
    cluster.image.level = Level(8);
    cluster.apply(Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "work".to_owned(),
        quorum: true,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Default::default(),
    });
    cluster
}

fn add(cluster: &mut Cluster, id: i32, rack: &str) {
    cluster.register(id, rack, u128::from(id.unsigned_abs()));
    cluster.unfence(id);
}

fn carry_out(cluster: &mut Cluster, command: Command) {
    let Command::ChangeShard { shard, .. } = command else {
        panic!("{command:?}");
    };
    cluster.done(command);
    let epoch = cluster.image.shards[&shard].epoch;
    cluster.done(Command::EndShardChange { shard, epoch });
}

/// Carries out what is planned until nothing is; the first shard's members then.
fn settle(cluster: &mut Cluster, size: usize) -> Vec<BrokerId> {
    while let Some(command) = grow_shards(&cluster.image, size).pop() {
        carry_out(cluster, command);
    }
    let mut members = cluster.image.shards[&FIRST].members.clone();
    members.sort_unstable();
    members
}

fn by_hand(cluster: &mut Cluster, change: Change) {
    let shard = FIRST;
    carry_out(cluster, Command::ChangeShard { shard, change });
}

#[test]
fn shards_grow_to_three_and_to_five_when_asked() {
    let mut cluster = with_shards(&["a"]);
    add(&mut cluster, 1, "b");
    assert_eq!(settle(&mut cluster, 3), brokers(&[0]), "two need both");
    for (id, rack) in [(2, "a"), (3, "b"), (4, "c")] {
        add(&mut cluster, id, rack);
    }
    assert_eq!(settle(&mut cluster, 1), brokers(&[0]), "switched off");
    assert_eq!(short_shards(&cluster.image, 3).count(), 8);
    settle(&mut cluster, 3);
    for shard in cluster.image.shards.values() {
        let rack = |id| cluster.image.brokers[id].rack.as_deref().unwrap();
        let mut racks: Vec<_> = shard.members.iter().map(rack).collect();
        racks.sort_unstable();
        assert_eq!(racks, ["a", "b", "c"]);
    }
    assert_eq!(short_shards(&cluster.image, 3).count(), 0);
    assert_eq!(settle(&mut cluster, 5), brokers(&[0, 1, 2, 3, 4]));
}

#[test]
fn a_shard_waits_until_it_can_reach_its_target() {
    let mut cluster = with_shards(&["a"]);
    add(&mut cluster, 1, "b");
    add(&mut cluster, 2, "c");
    cluster.fence(2);
    assert_eq!(settle(&mut cluster, 3), brokers(&[0]));
    cluster.unfence(2);
    assert_eq!(settle(&mut cluster, 3), brokers(&[0, 1, 2]));
}

#[test]
fn a_shard_of_two_gets_its_third_member() {
    let mut cluster = with_shards(&["a", "b"]);
    add(&mut cluster, 2, "c");
    assert_eq!(settle(&mut cluster, 3), brokers(&[0, 1, 2]));
}

#[test]
fn a_shard_that_was_shrunk_by_hand_stays_so() {
    let mut cluster = with_shards(&["a", "b", "c"]);
    add(&mut cluster, 3, "a");
    by_hand(&mut cluster, Change::Remove(BrokerId(2)));
    by_hand(&mut cluster, Change::Remove(BrokerId(1)));
    by_hand(&mut cluster, Change::Add(BrokerId(3)));
    assert_eq!(settle(&mut cluster, 3), brokers(&[0, 3]));
    by_hand(&mut cluster, Change::Add(BrokerId(1)));
    add(&mut cluster, 4, "b");
    assert_eq!(settle(&mut cluster, 5), brokers(&[0, 1, 2, 3, 4]));
}

#[test]
fn a_shard_that_an_older_build_has_shrunk_stays_so() {
    let mut cluster = with_shards(&["a", "b", "c"]);
    by_hand(&mut cluster, Change::Remove(BrokerId(2)));
    let shard = cluster.image.shards.get_mut(&FIRST).unwrap();
    std::sync::Arc::make_mut(shard).shrunk = None;
    assert_eq!(settle(&mut cluster, 3), brokers(&[0, 1]));
}

#[test]
fn a_topic_gets_the_replicas_that_it_lacks_once() {
    let mut cluster = Cluster::with_racks(&["a"]);
    let id = cluster.create("offsets", spread(4, 1));
    let plan = |cluster: &Cluster| grow_topic(&cluster.image, &cluster.image.topics[&id], 3);
    add(&mut cluster, 1, "b");
    assert_eq!(plan(&cluster), None);
    add(&mut cluster, 2, "c");
    cluster.apply(plan(&cluster).unwrap());
    for number in 0..4 {
        let partition = cluster.partition(id, number);
        assert_eq!(partition.leader, Some(BrokerId(0)));
        assert_eq!(partition.adding, brokers(&[1, 2]));
    }
    assert_eq!(plan(&cluster), None);
    assert_eq!(short_partitions(&cluster.image.topics[&id], 3), 4);
}
