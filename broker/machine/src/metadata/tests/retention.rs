//! Queues that retain: their topics come and go with them.

use super::super::feature::Level;
use super::super::image::ConfigResource;
use super::super::topology::SOURCE_TOPIC;
use super::super::topology::retention::{self, AGE, BYTES, Bounds};
use super::*;
use crate::value::{Table, Value};

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn declare(age: &str) -> Command {
    let arguments = [(AGE, text(age)), (BYTES, Value::Int(800_000_000))];
    Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: true,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: arguments
            .map(|(name, value)| (name.to_owned(), value))
            .into(),
    }
}

fn declared_at(level: i16) -> Cluster {
    let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
    cluster.image.level = Level(level);
    assert_eq!(
        cluster.apply(declare("1h")),
        Reply::Declared { created: true }
    );
    cluster
}

#[test]
fn the_topic_has_the_bounds_of_its_queue() {
    let mut cluster = declared_at(5);
    let topic = &cluster.image.topics[&retention::topic_id(0)];
    assert!(topic.internal);
    assert_eq!(topic.partitions[0].replicas.len(), 3);
    let configs = &cluster.image.configs[&ConfigResource::Topic(topic.name.clone())];
    let keys = [
        "retention.ms",
        "segment.ms",
        "retention.bytes",
        "segment.bytes",
    ];
    assert_eq!(
        keys.map(|key| &*configs[key]),
        ["3600000", "900000", "800000000", "200000000"]
    );
    cluster.refused(declare("2h"));
}

#[test]
fn the_topic_goes_with_its_queue_and_in_no_other_way() {
    let deletions = [
        Command::DeleteQueue {
            vhost: "/".to_owned(),
            name: "q".to_owned(),
        },
        Command::DeleteVhost {
            name: "/".to_owned(),
        },
    ];
    for delete in deletions {
        let mut cluster = declared_at(5);
        let id = retention::topic_id(0);
        cluster.refused(Command::DeleteTopic { id });
        cluster.refused(Command::CreatePartitions {
            topic: id,
            count: 2,
            assignments: Vec::new(),
        });
        cluster.done(delete);
        assert!(cluster.image.topics.is_empty());
    }
}

#[test]
fn what_an_older_build_logged_makes_no_topic() {
    let cluster = declared_at(4);
    assert!(cluster.image.topics.is_empty());
    assert!(cluster.image.admits(&declare("1h")).is_err());
}

#[test]
fn bounds_that_make_no_sense_are_refused() {
    let wrong = [
        (AGE, text("ever")),
        (AGE, Value::Bool(true)),
        (BYTES, Value::Int(0)),
        (SOURCE_TOPIC, text("orders")),
    ];
    for (name, value) in wrong {
        let mut arguments = Table::from([(AGE.to_owned(), text("1h"))]);
        arguments.insert(name.to_owned(), value);
        assert_eq!(
            Bounds::of(&arguments).map_err(|invalid| invalid.name),
            Err(name)
        );
    }
}
