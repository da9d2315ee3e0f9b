//! Members of shards, and where queues go.

use model::{BrokerId, ShardId};

use super::{Cluster, brokers};
use crate::metadata::command::Command;
use crate::metadata::feature::Level;
use crate::metadata::image::{Queue, QueueKind};
use crate::metadata::policy::{ApplyTo, Author, Policy};
use crate::metadata::shard::Change::{self, Add, Remove};
use crate::metadata::shard::Shard;
use crate::metadata::topology::locator::unmet_group_size;
use crate::value::Value;

const FIRST: ShardId = ShardId(0);
const NEW: BrokerId = BrokerId(3);

/// Shards on the brokers 0 to 2; broker 3 came later.
fn cluster() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
    cluster.image.level = Level(5);
    locate(&mut cluster, true, "balanced");
    cluster.register(NEW.0, "a", 3);
    cluster.unfence(NEW.0);
    cluster
}

/// Where one more queue goes that broker 1 declares.
fn locate(cluster: &mut Cluster, quorum: bool, locator: &str) -> QueueKind {
    let locator = ("x-queue-leader-locator", Value::String(locator.into()));
    declare(cluster, quorum, locator).kind
}

fn declare(cluster: &mut Cluster, quorum: bool, argument: (&str, Value)) -> Queue {
    let name = cluster.image.index.to_string();
    cluster.apply(Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: name.clone(),
        quorum,
        home: BrokerId(1),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: [(argument.0.to_owned(), argument.1)].into(),
    });
    Queue::clone(&cluster.image.vhosts["/"].queues[name.as_str()])
}

fn ask(change: Change) -> Command {
    Command::ChangeShard {
        shard: FIRST,
        change,
    }
}

fn carry_out(cluster: &mut Cluster, shard: ShardId, change: Change) {
    cluster.done(Command::ChangeShard { shard, change });
    let epoch = cluster.image.shards[&shard].epoch;
    cluster.done(Command::EndShardChange { shard, epoch });
}

fn first(cluster: &Cluster) -> &Shard {
    &cluster.image.shards[&FIRST]
}

#[test]
fn a_broker_carries_a_shard_before_it_is_a_member() {
    let mut cluster = cluster();
    cluster.done(ask(Add(NEW)));
    assert_eq!(first(&cluster).members, brokers(&[0, 1, 2]));
    assert!(first(&cluster).is_carried_by(NEW));
    carry_out(&mut cluster, FIRST, Add(NEW));
    let shard = first(&cluster);
    assert_eq!(shard.members, brokers(&[0, 1, 2, 3]));
    assert_eq!((shard.change, shard.epoch), (None, 1));
    assert_eq!(
        shard.directory(BrokerId(0)),
        None,
        "an empty log is no new one any more"
    );
}

#[test]
fn a_change_that_was_called_off_is_not_ended_by_who_carried_it_out() {
    let mut cluster = cluster();
    cluster.done(ask(Add(NEW)));
    cluster.done(ask(Remove(NEW)));
    cluster.done(Command::EndShardChange {
        shard: FIRST,
        epoch: 1,
    });
    assert_eq!(first(&cluster).change, Some(Remove(NEW)));
    assert!(first(&cluster).is_carried_by(NEW), "it may have a vote");
    cluster.done(Command::EndShardChange {
        shard: FIRST,
        epoch: 2,
    });
    assert!(!first(&cluster).is_carried_by(NEW));
}

#[test]
fn what_would_stop_a_shard_or_never_end_is_refused() {
    let check = |cluster: &mut Cluster, change, expected: &str| {
        let why = cluster.refused(ask(change)).to_string();
        assert!(why.contains(expected), "{why}");
    };
    let cluster = &mut cluster();
    check(cluster, Add(BrokerId(9)), "not currently registered");
    cluster.fence(2);
    check(cluster, Add(NEW), "member 2 of shard 0 is down");
    check(cluster, Remove(BrokerId(1)), "no majority without broker 1");
    cluster.fence(1);
    check(cluster, Remove(BrokerId(1)), "start member 2, or see");
    check(cluster, Remove(BrokerId(2)), "start member 1, or see");
    cluster.unfence(1);
    cluster.done(ask(Remove(BrokerId(2))));
    check(cluster, Add(NEW), "broker 2 is joining or leaving");
    carry_out(cluster, FIRST, Remove(BrokerId(2)));
    check(cluster, Add(BrokerId(2)), "broker 2 is down");
    cluster.fence(1);
    check(cluster, Remove(BrokerId(1)), "no majority that could agree");
    cluster.unfence(1);
    carry_out(cluster, FIRST, Remove(BrokerId(1)));
    check(cluster, Remove(BrokerId(0)), "the last member");
}

#[test]
fn leaders_are_spread_over_the_members_that_there_are() {
    let mut cluster = cluster();
    for (change, expected) in [
        (Add(NEW), [2, 2, 2, 2]),
        (Remove(BrokerId(0)), [0, 2, 3, 3]),
    ] {
        let mut led = [0; 4];
        for shard in (0..8).map(ShardId) {
            carry_out(&mut cluster, shard, change);
            led[usize::try_from(cluster.image.shards[&shard].preferred.0).unwrap()] += 1;
        }
        led[1..].sort_unstable();
        assert_eq!(led, expected);
    }
}

#[test]
fn queues_go_where_their_locator_says_from_level_5_on() {
    let mut cluster = cluster();
    for _ in 0..8 {
        let QueueKind::Quorum { shard } = locate(&mut cluster, true, "client-local") else {
            panic!("no quorum queue");
        };
        assert_eq!(cluster.image.shards[&shard].preferred, BrokerId(1));
    }
    let on = |id| QueueKind::Classic { home: BrokerId(id) };
    cluster.fence(2);
    assert_eq!(locate(&mut cluster, false, "client-local"), on(1));
    assert_eq!(locate(&mut cluster, false, "balanced"), on(0));
    assert_eq!(locate(&mut cluster, false, "balanced"), on(3));
    cluster.image.level = Level(4);
    assert_eq!(locate(&mut cluster, false, "balanced"), on(1));
}

#[test]
fn the_locator_of_a_policy_wins_from_level_7_on() {
    let mut cluster = cluster();
    let set = |cluster: &mut Cluster, apply_to, locator: &str| {
        let locator = Value::String(locator.to_owned());
        cluster.done(Command::SetPolicy {
            vhost: "/".to_owned(),
            author: Author::User,
            policy: Policy {
                name: "p".into(),
                pattern: "".into(),
                apply_to,
                priority: 0,
                definition: [("queue-leader-locator".to_owned(), locator)].into(),
            },
        });
    };
    let on = |id| QueueKind::Classic { home: BrokerId(id) };
    set(&mut cluster, ApplyTo::ClassicQueues, "balanced");
    cluster.image.level = Level(6);
    assert_eq!(locate(&mut cluster, false, "client-local"), on(1));
    cluster.image.level = Level(7);
    assert_eq!(locate(&mut cluster, false, "client-local"), on(0));
    set(&mut cluster, ApplyTo::QuorumQueues, "client-local");
    assert_eq!(locate(&mut cluster, false, "balanced"), on(2));
    for _ in 0..8 {
        let QueueKind::Quorum { shard } = locate(&mut cluster, true, "balanced") else {
            panic!("no quorum queue");
        };
        assert_eq!(cluster.image.shards[&shard].preferred, BrokerId(1));
    }
}

#[test]
fn a_queue_goes_to_a_shard_of_its_group_size_from_level_7_on() {
    let mut cluster = cluster();
    // It has a queue already, and the others none.
    carry_out(&mut cluster, FIRST, Add(NEW));
    for (level, size, is_in_first, unmet) in [
        (6, 4, false, None),
        (7, 4, true, None),
        (7, 3, false, None),
        (7, 5, false, Some(5)),
    ] {
        cluster.image.level = Level(level);
        let asked = ("x-quorum-initial-group-size", Value::Int(size));
        let queue = declare(&mut cluster, true, asked);
        let first = QueueKind::Quorum { shard: FIRST };
        assert_eq!(queue.kind == first, is_in_first, "{level} {size}");
        assert_eq!(unmet_group_size(&cluster.image, &queue), unmet);
    }
}
