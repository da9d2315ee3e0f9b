//! Cordons, factors, cancels and schedules, case by case.

use model::ShardId;

use super::{
    Assignment, BrokerId, Cluster, Command, Level, Request, Scope, brokers, spread, upkeep,
};
use crate::metadata::command::Reassignment;
use crate::metadata::rebalance::{Cause, State, ZONE_OUTAGE_MS};
use crate::metadata::shard::Change;
use crate::placement::holdings::{Holdings, irreplaceable};
use crate::placement::{voters, zones};

fn run(cluster: &Cluster) -> Option<(Cause, State)> {
    cluster
        .image
        .rebalance
        .run
        .map(|run| (run.cause, run.state))
}

fn moving(cluster: &Cluster) -> usize {
    cluster
        .partitions()
        .iter()
        .filter(|(_, p)| p.is_moving())
        .count()
}

#[test]
fn three_brokers_become_six_and_three_again_with_a_replica_in_each_zone() {
    let mut cluster = Cluster::new("abc");
    cluster.topic("t", 24, 3);
    cluster.queue("work", true, 0);
    assert_eq!(run(&cluster), None);
    cluster.grow("abc");
    assert_eq!(run(&cluster), Some((Cause::ScaleOut, State::Waiting)));
    cluster.queue("mail", false, 4);
    let spread_over_zones = |cluster: &Cluster| {
        let partitions = cluster.partitions().into_iter().map(|(_, p)| p.replicas);
        let shards = cluster.image.shards.values().map(|s| s.members.clone());
        partitions
            .chain(shards)
            .all(|replicas| cluster.zones(&replicas) == "abc")
    };
    cluster.carry_out(Scope::Balance);
    assert_eq!(cluster.counts(), [12; 6]);
    assert!(spread_over_zones(&cluster));
    let held = Holdings::of(&cluster.image, BrokerId(4));
    assert_eq!((held.shards, held.queues), (4, 1));

    cluster.cordon(&[3, 4, 5]).unwrap();
    let remove = Request::RemoveBroker {
        broker: BrokerId(4),
    };
    assert!(
        cluster
            .request(remove.clone())
            .unwrap_err()
            .contains("still holds 12 partitions")
    );
    cluster.carry_out(Scope::Required);
    assert_eq!(cluster.counts(), [24; 3]);
    assert_eq!(cluster.load(|position, _| u64::from(position == 0)), [8; 3]);
    assert!(spread_over_zones(&cluster));
    assert!(
        cluster
            .request(remove.clone())
            .unwrap_err()
            .contains("still runs")
    );
    cluster.set_up(4, false);
    cluster.request(remove).unwrap();
    assert!(!cluster.image.brokers.contains_key(&BrokerId(4)));
    assert_eq!(Vec::from_iter(cluster.image.cordoned), brokers(&[3, 5]));
}

#[test]
fn a_cordon_that_breaks_a_factor_or_a_rule_is_refused_with_the_names() {
    let mut cluster = Cluster::new("aabc");
    cluster.topic("wide", 1, 3);
    cluster
        .create("pinned", spread(1, 1), &[(zones::REQUIRED, "c")])
        .unwrap();
    cluster.topic("narrow", 1, 1);
    cluster.queue("work", true, 0);
    assert_eq!(
        cluster.cordon(&[2, 3]).unwrap_err(),
        "2 brokers would remain: topic pinned requires zone c, which has no broker; topic wide needs 3 brokers for its \
         replication factor, and has 2; quorum queue work in vhost / needs 3 brokers"
    );
    assert!(cluster.image.cordoned.is_empty());
    cluster.cordon(&[1]).unwrap();
    let topic = cluster.topic("later", 9, 3);
    assert!(
        cluster.image.topics[&topic]
            .partitions
            .iter()
            .all(|p| !p.replicas.contains(&BrokerId(1)))
    );
    let manual = Assignment::Manual(vec![brokers(&[1])]);
    assert!(
        cluster
            .create("manual", manual, &[])
            .unwrap_err()
            .contains("cordoned")
    );
}

#[test]
fn the_offsets_topic_and_empty_shards_shrink_with_the_cluster_and_grow_again() {
    let mut cluster = Cluster::new("abc");
    cluster.topic("__consumer_offsets", 4, 3);
    cluster.queue("work", true, 0);
    cluster.done(Command::DeleteQueue {
        vhost: "/".to_owned(),
        name: "work".to_owned(),
    });
    cluster.cordon(&[1, 2]).unwrap();
    cluster.carry_out(Scope::Required);
    assert!(
        cluster
            .partitions()
            .iter()
            .all(|(_, p)| p.replicas == brokers(&[0]))
    );
    assert!(
        cluster
            .image
            .shards
            .values()
            .all(|s| s.members == brokers(&[0]) && !s.is_shrunk())
    );
}

#[test]
fn an_uncordon_takes_the_moves_back_and_schedules_a_rebalance() {
    let mut cluster = Cluster::new("abca");
    cluster.topic("t", 8, 3);
    cluster.queue("mail", false, 3);
    let replicas = |cluster: &Cluster| cluster.counts();
    let before = replicas(&cluster);
    cluster.cordon(&[3]).unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 2);
    assert_eq!((moving(&cluster), upkeep::moving(&cluster.image)), (2, 3));
    cluster
        .request(Request::Uncordon {
            broker: BrokerId(3),
        })
        .unwrap();
    assert_eq!((moving(&cluster), replicas(&cluster)), (0, before));
    assert_eq!(cluster.image.vhosts["/"].queues["mail"].moving_to, None);
    assert_eq!(run(&cluster), Some((Cause::ScaleOut, State::Waiting)));
}

#[test]
fn a_reassignment_of_a_client_is_neither_changed_nor_cancelled() {
    let mut cluster = Cluster::new("aa");
    let manual = Assignment::Manual(vec![brokers(&[0]); 9]);
    let topic = cluster.create("t", manual, &[]).unwrap();
    cluster.grow("a");
    cluster.request(Request::Start { id: None }).unwrap();
    let mut stale = cluster.plan(Scope::Balance);
    let partition = stale.partitions[0].partition;
    cluster.done(Command::ReassignPartitions {
        partitions: vec![Reassignment {
            topic,
            partition,
            replicas: Some(brokers(&[1, 2])),
        }],
        allow_factor_change: true,
    });
    let theirs = cluster.partitions()[partition as usize].clone();
    assert!(
        cluster
            .plan(Scope::Balance)
            .partitions
            .iter()
            .all(|m| m.partition != partition)
    );
    cluster.start(&mut stale, 100);
    assert_eq!(moving(&cluster), 6);
    cluster.request(Request::Cancel).unwrap();
    assert_eq!(moving(&cluster), 1);
    assert_eq!(cluster.partitions()[partition as usize], theirs);
    assert_eq!(run(&cluster), Some((Cause::Request, State::Cancelled)));

    cluster.cordon(&[2]).unwrap();
    assert_eq!(
        cluster.plan(Scope::Required).blocked.sentences(),
        [format!(
            "partition t-{partition}: waiting for a reassignment that a client started"
        )]
    );
}

#[test]
fn a_factor_grows_without_raising_the_in_sync_requirement_and_shrinks_to_replicas_in_sync() {
    let mut cluster = Cluster::new("abc");
    let topic = cluster.topic("t", 6, 1);
    let set = |cluster: &mut Cluster, factor| cluster.request(Request::SetFactor { topic, factor });
    assert!(
        set(&mut cluster, 4)
            .unwrap_err()
            .contains("needs 4 brokers")
    );
    set(&mut cluster, 3).unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 100);
    assert!(
        cluster
            .partitions()
            .iter()
            .all(|(_, p)| (p.replicas.len(), p.in_sync_max()) == (3, 1))
    );
    cluster.catch_up();
    assert!(
        cluster
            .partitions()
            .iter()
            .all(|(_, p)| (p.isr.len(), p.in_sync_max()) == (3, 3))
    );
    assert!(cluster.image.rebalance.factors.is_empty());

    cluster.configure("t", "min.insync.replicas", "2").unwrap();
    assert!(
        set(&mut cluster, 1)
            .unwrap_err()
            .contains("min.insync.replicas 2")
    );
    let mut degraded = cluster.clone();
    set(&mut cluster, 2).unwrap();
    cluster.carry_out(Scope::Required);
    assert_eq!(cluster.counts(), [4; 3]);
    degraded.set_up(1, false);
    set(&mut degraded, 2).unwrap();
    degraded.carry_out(Scope::Required);
    assert_eq!(degraded.counts(), [6, 0, 6]);
}

#[test]
fn moves_wait_for_a_broker_that_is_down_until_it_is_cordoned() {
    let mut cluster = Cluster::new("abcabc");
    cluster.topic("t", 12, 3);
    cluster.queue("work", true, 0);
    cluster.set_up(0, false);
    assert_eq!(
        cluster.plan(Scope::Balance).blocked.sentences(),
        ["the rebalance: waiting for broker 0, which is down; start it or cordon it"]
    );
    cluster.cordon(&[3]).unwrap();
    assert!(
        cluster.plan(Scope::Required).is_empty(),
        "zone a would lose its replicas"
    );
    cluster
        .request(Request::Uncordon {
            broker: BrokerId(3),
        })
        .unwrap();
    cluster.cordon(&[0]).unwrap();
    cluster.carry_out(Scope::Required);
    assert!(Holdings::of(&cluster.image, BrokerId(0)).is_empty());
    assert!(
        cluster
            .image
            .shards
            .values()
            .all(|s| cluster.zones(&s.members) == "abc")
    );
}

#[test]
fn a_move_to_a_broker_that_stays_down_is_cancelled() {
    let mut cluster = Cluster::new("a");
    cluster.topic("t", 2, 1);
    cluster.queue("work", true, 0);
    cluster.grow("a");
    cluster.request(Request::Start { id: None }).unwrap();
    cluster.start(&mut cluster.plan(Scope::Balance), 1);
    for command in upkeep::follow_up(&cluster.image, &|_| false) {
        cluster.done(command);
    }
    cluster.set_up(1, false);
    assert_eq!(upkeep::follow_up(&cluster.image, &|_| false), []);
    for _ in 0..2 {
        for command in upkeep::follow_up(&cluster.image, &|id| id == BrokerId(1)) {
            cluster.done(command);
        }
        for (shard, state) in cluster.image.shards.clone() {
            cluster.done(Command::EndShardChange {
                shard,
                epoch: state.epoch,
            });
        }
    }
    assert_eq!(upkeep::moving(&cluster.image), 0);
    assert!(Holdings::of(&cluster.image, BrokerId(1)).is_empty());
}

#[test]
fn an_administrator_takes_a_shard_move_over() {
    let mut cluster = Cluster::new("abc");
    cluster.queue("work", true, 0);
    cluster.grow("a");
    cluster.request(Request::Start { id: None }).unwrap();
    cluster.start(&mut cluster.plan(Scope::Balance), 1);
    let shard: ShardId = *cluster.image.rebalance.shards.keys().next().unwrap();
    cluster.done(Command::ChangeShard {
        shard,
        change: Change::Add(BrokerId(3)),
    });
    cluster.catch_up();
    cluster.catch_up();
    assert_eq!(cluster.image.shards[&shard].members.len(), 4);
}

#[test]
fn a_zone_causes_a_rebalance_after_a_long_outage_or_a_placement_without_it() {
    let returned = |away_ms, places| {
        let mut cluster = Cluster::new("abcab");
        cluster.topic("t", 3, 3);
        cluster.set_up(2, false);
        if places {
            cluster.topic("meanwhile", 3, 3);
        }
        cluster.now_ms += away_ms;
        cluster.set_up(2, true);
        cluster
    };
    assert_eq!(run(&returned(ZONE_OUTAGE_MS - 1, false)), None);
    let waiting = Some((Cause::ZoneReturned, State::Waiting));
    assert_eq!(run(&returned(ZONE_OUTAGE_MS, false)), waiting);
    let mut cluster = returned(1, true);
    assert_eq!(run(&cluster), waiting);
    let in_each_zone = |c: &Cluster| {
        c.partitions()
            .iter()
            .filter(|(_, p)| c.zones(&p.replicas) == "abc")
            .count()
    };
    assert_eq!(in_each_zone(&cluster), 3);
    cluster.carry_out(Scope::Balance);
    assert_eq!(in_each_zone(&cluster), 6);
}

#[test]
fn a_request_runs_once_for_its_id() {
    let mut cluster = Cluster::new("a");
    let start = |id: &str| Request::Start {
        id: Some(id.to_owned()),
    };
    cluster.request(start("first")).unwrap();
    cluster.request(Request::Cancel).unwrap();
    cluster.request(start("first")).unwrap();
    assert_eq!(run(&cluster), Some((Cause::Request, State::Cancelled)));
    cluster.request(start("second")).unwrap();
    assert_eq!(run(&cluster), Some((Cause::Request, State::Running)));
}

#[test]
fn a_cluster_at_level_8_stores_nothing_new() {
    let mut cluster = Cluster::new("");
    cluster.image.level = Level(8);
    cluster.grow("ab");
    cluster.topic("t", 2, 2);
    cluster.grow("c");
    cluster.set_up(1, false);
    assert!(cluster.cordon(&[2]).unwrap_err().contains("needs level 9"));
    assert!(
        cluster
            .configure("t", zones::LEADER, "a")
            .unwrap_err()
            .contains("needs level 9")
    );
    let stored = serde_json::to_string(&cluster.image).unwrap();
    for field in ["cordoned", "rebalance", "owners", "moved_for"] {
        assert!(!stored.contains(field), "{field}");
    }
}

#[test]
fn an_image_with_moves_under_way_is_stored_whole() {
    let mut cluster = Cluster::new("abca");
    cluster.topic("t", 4, 3);
    cluster.queue("work", true, 0);
    let topic = cluster.topic("u", 4, 1);
    cluster
        .request(Request::SetFactor { topic, factor: 2 })
        .unwrap();
    cluster.cordon(&[3]).unwrap();
    cluster.start(&mut cluster.plan(Scope::Required), 2);
    cluster.set_up(1, false);
    let stored = serde_json::to_vec(&cluster.image).unwrap();
    assert_eq!(
        serde_json::from_slice::<super::Image>(&stored).unwrap(),
        cluster.image
    );
}

#[test]
fn votes_leave_last_and_the_quorum_ends_odd() {
    let mut cluster = Cluster::new("abc");
    cluster.topic("t", 3, 1);
    let next = |cluster: &Cluster, voters: &[i32]| {
        voters::removable(&cluster.image, &brokers(voters)).map(|id| id.0)
    };
    assert_eq!(next(&cluster, &[0, 1]), None, "an administrator's choice");
    voters::check_cordon(&cluster.image, &brokers(&[0, 1, 2]), &brokers(&[2])).unwrap();
    cluster.cordon(&[2]).unwrap();
    assert_eq!(next(&cluster, &[0, 1, 2]), None);
    cluster.carry_out(Scope::Required);
    assert_eq!(
        [&[0, 1, 2][..], &[0, 1], &[0]].map(|voters| next(&cluster, voters)),
        [Some(2), Some(1), None]
    );

    let five = Cluster::new("abcab");
    let refused = voters::check_cordon(&five.image, &brokers(&[0, 1, 2]), &brokers(&[1]));
    assert!(refused.unwrap_err().contains("2 of the 3 voters"));
}

#[test]
fn a_disk_is_irreplaceable_for_what_no_other_active_broker_has() {
    let mut cluster = Cluster::new("abc");
    cluster
        .create("both", Assignment::Manual(vec![brokers(&[2, 1])]), &[])
        .unwrap();
    cluster.queue("work", true, 0);
    let lost = |cluster: &Cluster| irreplaceable(&cluster.image, &brokers(&[0, 1, 2]), BrokerId(2));
    assert_eq!(lost(&cluster), [""; 0]);
    cluster
        .create("alone", Assignment::Manual(vec![brokers(&[2])]), &[])
        .unwrap();
    cluster.queue("mail", false, 2);
    assert_eq!(
        lost(&cluster),
        ["partition alone-0", "queue mail in vhost /"]
    );
    cluster.set_up(1, false);
    assert_eq!(
        lost(&cluster)[..3],
        ["the metadata", "partition both-0", "partition alone-0"]
    );
    assert_eq!(lost(&cluster).len(), 4 + cluster.image.shards.len());
}
