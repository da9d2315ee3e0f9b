//! Queues that are deleted by their id, and those whose home is away.

use std::sync::Arc;

use super::super::feature::Level;
use super::super::image::{Destination, ExchangeKind, Queue};
use super::super::topology::deletion;
use super::*;
use crate::value::Table;

/// Declares `q` on broker 1.
fn declare(cluster: &mut Cluster, durable: bool) -> Arc<Queue> {
    cluster.apply(Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: false,
        home: BrokerId(1),
        durable,
        auto_delete: false,
        exclusive: None,
        arguments: Table::new(),
    });
    cluster.image.vhosts["/"].queues["q"].clone()
}

fn stranded(queue: &Queue) -> Command {
    Command::DeleteStrandedQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        id: queue.id,
    }
}

#[test]
fn a_late_deletion_spares_a_successor_of_the_same_name() {
    let mut cluster = Cluster::with_racks(&["a", "b"]);
    cluster.image.level = Level(5);
    let first = declare(&mut cluster, false);
    let delete = deletion::command(&cluster.image, &first);
    cluster.done(delete.clone());
    declare(&mut cluster, false);
    cluster.fence(1);
    for late in [delete, stranded(&first)] {
        assert_eq!(cluster.refused(late), Refusal::NotFound("q".into()));
    }
}

#[test]
fn below_level_5_queues_are_deleted_by_name() {
    let mut cluster = Cluster::with_racks(&["a", "b"]);
    cluster.image.level = Level(4);
    let queue = declare(&mut cluster, false);
    let delete = deletion::command(&cluster.image, &queue);
    assert!(matches!(delete, Command::DeleteQueue { .. }));
    assert!(cluster.image.admits(&stranded(&queue)).is_err());
}

#[test]
fn only_a_transient_queue_whose_home_is_still_away_gives_up_its_name() {
    let mut cluster = Cluster::with_racks(&["a", "b"]);
    let transient = declare(&mut cluster, false);
    cluster.fence(1);
    cluster.unfence(1);
    assert!(matches!(
        cluster.refused(stranded(&transient)),
        Refusal::InUse(_)
    ));
    cluster.fence(1);
    cluster.done(stranded(&transient));
    let durable = declare(&mut cluster, true);
    assert!(matches!(
        cluster.refused(stranded(&durable)),
        Refusal::InUse(_)
    ));
}

#[test]
fn a_stranded_queue_takes_its_bindings_along_and_leaves_their_exchanges() {
    let mut cluster = Cluster::with_racks(&["a", "b"]);
    let queue = declare(&mut cluster, false);
    cluster.apply(Command::DeclareExchange {
        vhost: "/".to_owned(),
        name: "x".to_owned(),
        kind: ExchangeKind::Fanout,
        durable: false,
        auto_delete: true,
        internal: false,
        arguments: Table::new(),
    });
    let bound = cluster.apply(Command::Bind {
        vhost: "/".to_owned(),
        source: "x".to_owned(),
        destination: Destination::Queue("q".into()),
        routing_key: String::new(),
        arguments: Table::new(),
    });
    assert_eq!(bound, Reply::Declared { created: true });
    cluster.fence(1);
    cluster.done(stranded(&queue));
    let vhost = &cluster.image.vhosts["/"];
    assert!(vhost.bindings.is_empty());
    assert!(vhost.exchanges.contains_key("x"));
}
