//! Deletions under a seal.

use super::super::feature::Level;
use super::super::image::{Binding, Destination, ExchangeKind};
use super::super::seal::{Conditions, Emptied, LEVEL, Request, Target};
use super::super::topology::SOURCE_TOPIC;
use super::*;
use crate::value::{Table, Value};

const SEAL: Uuid = Uuid::from_u128(7);
const BOTH: Conditions = Conditions {
    if_unused: true,
    if_empty: true,
    ignores_unacked: false,
};

fn cluster() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
    cluster.image.level = LEVEL;
    cluster
}

/// A classic queue is on broker 1.
fn declare(cluster: &mut Cluster, quorum: bool, arguments: Table) -> Target {
    cluster.apply(Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum,
        home: BrokerId(1),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments,
    });
    Target::of(&cluster.image.vhosts["/"].queues["q"])
}

/// Broker 2 places the seal.
fn place(target: &Target) -> Command {
    Command::Seal(Request::Place {
        id: SEAL,
        target: target.clone(),
        conditions: BOTH,
        by: BrokerId(2),
    })
}

fn delete(target: &Target) -> Command {
    let target = target.clone();
    Command::Seal(Request::Delete { id: SEAL, target })
}

#[test]
fn a_topic_is_deleted_only_while_its_seal_stands() {
    let mut cluster = cluster();
    let id = cluster.create("t", spread(2, 3));
    let target = Target::Topic(id);
    cluster.done(place(&target));
    assert_eq!(cluster.image.seals.of_topic(id), [SEAL]);
    cluster.done(Command::Seal(Request::Lift { id: SEAL }));
    assert_eq!(cluster.refused(delete(&target)), Refusal::SealLifted);
    assert!(cluster.image.seals.is_unused());

    cluster.done(place(&target));
    cluster.done(delete(&target));
    assert!(cluster.image.topics.is_empty() && cluster.image.seals.standing.is_empty());
    assert!(cluster.image.seals.was_deleted_as_empty(Emptied::Topic(id)));
    assert_eq!(cluster.refused(delete(&target)), Refusal::UnknownTopic);

    cluster.image.level = Level(10);
    assert!(cluster.image.admits(&place(&target)).is_err());
}

#[test]
fn the_seal_of_a_topic_ends_with_the_broker_that_has_placed_it() {
    let mut cluster = cluster();
    let id = cluster.create("t", spread(3, 3));
    cluster.done(place(&Target::Topic(id)));
    cluster.fence(1);
    assert_eq!(cluster.image.seals.of_topic(id), [SEAL]);
    cluster.fence(2);
    assert_eq!(
        cluster.refused(delete(&Target::Topic(id))),
        Refusal::SealLifted
    );
}

#[test]
fn a_queue_that_is_declared_after_the_check_keeps_its_source_topic() {
    let mut cluster = cluster();
    let target = Target::Topic(cluster.create("t", spread(1, 3)));
    cluster.done(place(&target));
    let source = (SOURCE_TOPIC.to_owned(), Value::String("t".to_owned()));
    declare(&mut cluster, true, Table::from([source]));
    assert!(matches!(
        cluster.refused(delete(&target)),
        Refusal::InUse(_)
    ));
}

#[test]
fn the_seal_of_a_classic_queue_ends_when_its_home_restarts_or_changes() {
    let mut cluster = cluster();
    let target = declare(&mut cluster, false, Table::new());
    let (vhost, name, id) = ("/".to_owned(), "q".to_owned(), 0);
    cluster.done(place(&target));
    cluster.done(Command::MoveQueue {
        vhost: vhost.clone(),
        name: name.clone(),
        id,
        to: Some(BrokerId(2)),
    });
    let attempt = cluster.image.vhosts["/"].queues["q"].move_attempt;
    cluster.done(Command::EndQueueMove {
        vhost,
        name,
        id,
        attempt,
        is_copied: true,
    });
    assert_eq!(cluster.refused(delete(&target)), Refusal::SealLifted);

    cluster.done(place(&target));
    cluster.register(2, "b", 2);
    assert_eq!(cluster.refused(delete(&target)), Refusal::SealLifted);
}

#[test]
fn the_seal_of_a_quorum_queue_outlasts_any_broker() {
    let mut cluster = cluster();
    let target = declare(&mut cluster, true, Table::new());
    cluster.done(place(&target));
    cluster.fence(2);
    assert!(cluster.image.seals.refuses_consumers(0));
    cluster.done(delete(&target));
    assert!(cluster.image.seals.was_deleted_as_empty(Emptied::Queue(0)));
}

#[test]
fn a_binding_behind_the_check_refuses_the_deletion_of_an_unused_exchange() {
    let mut cluster = cluster();
    let (vhost, name) = ("/".to_owned(), "x".to_owned());
    declare(&mut cluster, false, Table::default());
    cluster.apply(Command::DeclareExchange {
        vhost: vhost.clone(),
        name: name.clone(),
        kind: ExchangeKind::Direct,
        durable: true,
        auto_delete: false,
        internal: false,
        arguments: Table::default(),
    });
    let [own, late] = ["own", "late"].map(|key| Binding {
        source: "x".into(),
        destination: Destination::Queue("q".into()),
        routing_key: key.into(),
        arguments: Table::default(),
    });
    for binding in [&own, &late] {
        cluster.apply(Command::Bind {
            vhost: vhost.clone(),
            source: name.clone(),
            destination: binding.destination.clone(),
            routing_key: binding.routing_key.to_string(),
            arguments: Table::default(),
        });
    }
    let deletion = |bindings| Command::DeleteUnusedExchange {
        vhost: vhost.clone(),
        name: name.clone(),
        bindings,
    };
    let reply = cluster.apply(deletion(vec![own.clone(), own.clone()]));
    assert!(matches!(reply, Reply::Refused(Refusal::InUse(_))));
    assert_eq!(cluster.image.vhosts["/"].bindings["x"].all().len(), 2);
    assert_eq!(cluster.apply(deletion(vec![late, own])), Reply::Done);
    assert!(!cluster.image.vhosts["/"].exchanges.contains_key("x"));
}
