//! Moves during which brokers fail.

use super::{Assignment, BrokerId, Cluster, Command, Partition, Request, Scope, brokers, upkeep};
use crate::placement::holdings::Holdings;
use crate::placement::voters;

fn only_partition(cluster: &Cluster) -> Partition {
    cluster.partitions().remove(0).1
}

/// Follows up as if the brokers `overdue` had been down for long. Returns the number of commands.
fn follow_up(cluster: &mut Cluster, overdue: &[i32]) -> usize {
    let commands = upkeep::follow_up(&cluster.image, &|id| overdue.contains(&id.0));
    for command in commands.clone() {
        cluster.done(command);
    }
    commands.len()
}

/// A partition grows from broker 0 to three replicas. One new replica catches up, and the two other brokers fail.
/// Returns the cluster, the complete replica and the incomplete one.
fn with_only_a_new_replica_complete(configs: &[(&str, &str)]) -> (Cluster, i32, i32) {
    let mut cluster = Cluster::new("aaaaa");
    let manual = Assignment::Manual(vec![brokers(&[0])]);
    let topic = cluster.create("t", manual, configs).unwrap();
    let factor = 3;
    cluster
        .request(Request::SetFactor { topic, factor })
        .unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 1);
    let adding = only_partition(&cluster).adding;
    let (complete, incomplete) = (adding[0].0, adding[1].0);
    cluster.set_up(incomplete, false);
    cluster.catch_up();
    cluster.set_up(0, false);
    assert_eq!(only_partition(&cluster).isr, brokers(&[complete]));
    (cluster, complete, incomplete)
}

#[test]
fn a_cancel_never_drops_the_only_complete_replica() {
    for unclean in ["true", "false"] {
        let configs = [("unclean.leader.election.enable", unclean)];
        let (mut cluster, complete, _) = with_only_a_new_replica_complete(&configs);
        let id = cluster.partitions()[0].0;
        for is_up in [true, false] {
            cluster.set_up(complete, is_up);
            let before = only_partition(&cluster);
            let partitions = vec![(id.topic, id.partition)];
            cluster
                .request(Request::CancelMoves { partitions })
                .unwrap();
            assert_eq!(only_partition(&cluster), before, "{unclean} {is_up}");
        }
    }
}

#[test]
fn a_move_that_cannot_be_cancelled_is_reported_and_then_gets_another_target() {
    let (mut cluster, complete, incomplete) = with_only_a_new_replica_complete(&[]);
    assert_eq!(follow_up(&mut cluster, &[0, incomplete]), 0);
    assert_eq!(
        cluster.plan(Scope::Required).blocked.sentences(),
        ["partition t-0: waiting for broker 0, which is down; start it or cordon it"]
    );
    cluster.cordon(&[0, incomplete]).unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 1);
    cluster.catch_up();
    let partition = only_partition(&cluster);
    assert_eq!((partition.isr.len(), partition.replicas.len()), (3, 3));
    assert!(partition.isr.contains(&BrokerId(complete)));
}

#[test]
fn a_shard_with_a_dead_member_does_not_hold_up_the_other_shards() {
    for has_begun in [false, true] {
        let mut cluster = Cluster::new("aaaaa");
        cluster.queue("work", true, 0);
        cluster.cordon(&[4]).unwrap();
        let mut plan = cluster.plan(Scope::Required);
        let first = plan.shards[0].clone();
        cluster.start(&mut plan, 0);
        if has_begun {
            follow_up(&mut cluster, &[]);
        }
        let dead = first.from.iter().find(|id| id.0 != 4).unwrap().0;
        cluster.set_up(dead, false);
        assert_eq!(follow_up(&mut cluster, &[]), 0, "a restart is awaited");
        follow_up(&mut cluster, &[dead]);
        let (shard, epoch) = (first.shard, cluster.image.shards[&first.shard].epoch);
        cluster.done(Command::EndShardChange { shard, epoch });
        follow_up(&mut cluster, &[dead]);
        assert_eq!(upkeep::moving(&cluster.image), 0);
        assert_eq!(cluster.image.shards[&shard].members, first.from);
        let blocked = cluster.plan(Scope::Required).blocked.sentences().concat();
        assert!(
            blocked.contains(&format!("waiting for broker {dead}")),
            "{blocked}"
        );
    }
}

#[test]
fn a_queue_whose_home_stays_down_gives_up_its_move() {
    let mut cluster = Cluster::new("aa");
    cluster.queue("mail", false, 1);
    cluster.cordon(&[1]).unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 0);
    cluster.set_up(1, false);
    assert_eq!(follow_up(&mut cluster, &[]), 0);
    follow_up(&mut cluster, &[1]);
    assert!(Holdings::of(&cluster.image, BrokerId(0)).is_empty());
    let blocked = cluster.plan(Scope::Required).blocked.sentences().concat();
    assert!(
        blocked.contains("only on broker 1, which is down"),
        "{blocked}"
    );
}

#[test]
fn a_vote_stays_while_the_other_voters_have_no_active_majority() {
    let mut cluster = Cluster::new("abc");
    cluster.cordon(&[2]).unwrap();
    let next = |cluster: &Cluster| voters::removable(&cluster.image, &brokers(&[0, 1, 2]));
    cluster.set_up(1, false);
    assert_eq!(next(&cluster), None);
    cluster.set_up(1, true);
    assert_eq!(next(&cluster), Some(BrokerId(2)));

    let mut cluster = Cluster::new("abcab");
    cluster.cordon(&[4]).unwrap();
    cluster.set_up(1, false);
    let highest = voters::removable(&cluster.image, &brokers(&[0, 1, 2, 3]));
    assert_eq!(highest, Some(BrokerId(3)));
}
