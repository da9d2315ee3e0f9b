//! Moves of classic queues, and where new ones go beside a cordoned broker.

use std::sync::Arc;

use super::super::feature::Level;
use super::super::image::{Queue, QueueKind};
use super::super::topology::moving;
use super::*;
use crate::value::{Table, Value};

fn declaration(name: &str, durable: bool, quorum: bool, arguments: Table) -> Command {
    Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: name.to_owned(),
        quorum,
        home: BrokerId(0),
        durable,
        auto_delete: false,
        exclusive: None,
        arguments,
    }
}

/// Three brokers, and the durable queue `q` on broker 0.
fn cluster() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
    cluster.apply(declaration("q", true, false, Table::new()));
    cluster
}

fn queue(cluster: &Cluster) -> Arc<Queue> {
    cluster.image.vhosts["/"].queues["q"].clone()
}

/// Of `q`: its home, and where it moves.
fn place(cluster: &Cluster) -> (i32, Option<i32>) {
    let queue = queue(cluster);
    let QueueKind::Classic { home } = queue.kind else {
        panic!("not classic");
    };
    (home.0, queue.moving_to.map(|to| to.0))
}

fn request(name: &str, id: u64, to: Option<i32>) -> Command {
    Command::MoveQueue {
        vhost: "/".to_owned(),
        name: name.to_owned(),
        id,
        to: to.map(BrokerId),
    }
}

#[test]
fn a_move_is_asked_for_any_number_of_times_and_ends_with_the_switch() {
    let mut cluster = cluster();
    cluster.done(request("q", 0, Some(1)));
    let switch = moving::end_command(&queue(&cluster), true);
    cluster.done(request("q", 0, Some(1)));
    cluster.fence(2);
    assert_eq!(place(&cluster), (0, Some(1)));
    cluster.done(switch);
    assert_eq!(place(&cluster), (1, None));
    cluster.done(request("q", 0, Some(1)));
    assert_eq!(place(&cluster), (1, None));
}

#[test]
fn an_attempt_that_has_ended_never_switches_the_queue() {
    let ends: [fn(&mut Cluster); 7] = [
        |cluster| cluster.done(request("q", 0, None)),
        |cluster| cluster.done(request("q", 0, Some(2))),
        |cluster| cluster.done(moving::end_command(&queue(cluster), false)),
        |cluster| cluster.fence(0),
        |cluster| cluster.fence(1),
        |cluster| drop(cluster.register(0, "a", 0)),
        |cluster| drop(cluster.register(1, "b", 1)),
    ];
    for end in ends {
        let mut cluster = cluster();
        cluster.done(request("q", 0, Some(1)));
        let attempt = queue(&cluster);
        end(&mut cluster);
        assert_ne!(queue(&cluster).move_attempt, attempt.move_attempt);
        cluster.unfence(0);
        cluster.unfence(1);
        cluster.done(request("q", 0, Some(1)));
        let late = cluster.refused(moving::end_command(&attempt, true));
        assert!(matches!(late, Refusal::InUse(_)));
        assert_eq!(place(&cluster), (0, Some(1)));
    }
}

#[test]
fn no_queue_switches_to_a_fenced_broker_or_keeps_moving_to_a_removed_one() {
    let mut cluster = cluster();
    cluster.fence(1);
    cluster.done(request("q", 0, Some(1)));
    cluster.done(moving::end_command(&queue(&cluster), true));
    assert_eq!(place(&cluster), (0, Some(1)));
    cluster.done(Command::UnregisterBroker { id: BrokerId(1) });
    assert_eq!(place(&cluster), (0, None));
}

#[test]
fn only_a_durable_classic_queue_moves_and_only_to_a_registered_broker_at_level_9() {
    let mut cluster = cluster();
    cluster.apply(declaration("transient", false, false, Table::new()));
    cluster.apply(declaration("quorum", true, true, Table::new()));
    for (name, id) in [("transient", 1), ("quorum", 2)] {
        let refusal = cluster.refused(request(name, id, Some(1)));
        assert!(matches!(refusal, Refusal::InvalidArgument(_)));
    }
    let refusal = cluster.refused(request("q", 1, Some(1)));
    assert_eq!(refusal, Refusal::NotFound("q".into()));
    let refusal = cluster.refused(request("q", 0, Some(7)));
    assert_eq!(refusal, Refusal::BrokerNotRegistered(BrokerId(7)));
    cluster.image.level = Level(8);
    assert!(cluster.image.admits(&request("q", 0, Some(1))).is_err());
}

#[test]
fn a_snapshot_keeps_a_move_and_is_that_of_level_8_without_one() {
    let mut cluster = cluster();
    let level_8 = r#"{"vhost":"/","name":"q","id":0,"kind":{"Classic":{"home":0}},"durable":true,"auto_delete":false,"exclusive":null,"arguments":{}}"#;
    cluster.done(request("q", 0, Some(1)));
    let stored = serde_json::to_string(&queue(&cluster)).unwrap();
    assert_eq!(queue(&cluster), serde_json::from_str(&stored).unwrap());
    cluster.done(request("q", 0, None));
    assert_eq!(serde_json::to_string(&queue(&cluster)).unwrap(), level_8);
    assert_eq!(queue(&cluster), serde_json::from_str(level_8).unwrap());
}

#[test]
fn a_new_durable_queue_avoids_a_cordoned_broker() {
    let balanced = Value::String("balanced".to_owned());
    let balanced = Table::from([("x-queue-leader-locator".to_owned(), balanced)]);
    // Cordoned brokers, durable, arguments, the home. Broker 0 declares, and broker 1 has a queue already.
    let cases: [(&[i32], _, _, _); 6] = [
        (&[], true, Table::new(), 0),
        (&[0], true, Table::new(), 2),
        (&[0], false, Table::new(), 0),
        (&[0, 2], true, Table::new(), 1),
        (&[0, 2], false, balanced, 1),
        (&[0, 1, 2], true, Table::new(), 0),
    ];
    for (cordoned, durable, arguments, home) in cases {
        let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
        cluster.image.level = Level(9);
        cluster.image.cordoned = brokers(&[0, 2]).into_iter().collect();
        cluster.apply(declaration("other", true, false, Table::new()));
        cluster.image.cordoned = brokers(cordoned).into_iter().collect();
        cluster.apply(declaration("q", durable, false, arguments));
        assert_eq!(place(&cluster), (home, None), "{cordoned:?} {durable}");
    }
}
