//! The cost of one command in a small cluster and in a large one.
//!
//! A walk that allocates nothing is not detected. The rows `queue-growth` and `topic-growth` of `e2e/peers/compare` measure the time.
#![allow(clippy::unwrap_used)]

mod allocated;

use machine::metadata::changes::Changes;
use machine::metadata::command::{Assignment, Command};
use machine::metadata::feature::Levels;
use machine::metadata::image::Destination;
use machine::metadata::recovery::{self, Request};
use machine::value::Table;
use model::{BrokerId, Epoch, TopicId};
use uuid::Uuid;

use super::*;

/// A map of 5,000 entries has four levels, and one of 100 has two. A change copies one node of each level.
const GROWTH_MAX: usize = 3;

fn topic_id(number: u32) -> TopicId {
    TopicId(Uuid::from_u128(number.into()))
}

fn create_topic(number: u32) -> Command {
    Command::CreateTopic {
        name: format!("t{number}"),
        id: topic_id(number),
        assignment: Assignment::Spread {
            partitions: 1,
            replication_factor: 3,
        },
        configs: vec![("min.insync.replicas".to_owned(), "2".to_owned())],
    }
}

fn declare(number: u32) -> Command {
    Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: format!("q{number}"),
        quorum: true,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Table::new(),
    }
}

fn bind(number: u32, source: &str, routing_key: String) -> Command {
    Command::Bind {
        vhost: "/".to_owned(),
        source: source.to_owned(),
        destination: Destination::Queue(format!("q{number}").into()),
        routing_key,
        arguments: Table::new(),
    }
}

fn apply(image: &mut Image, command: Command) -> Reply {
    let reply = image.apply(command, 0, image.index + 1);
    assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
    reply
}

/// Returns the broker's new epoch.
fn register(image: &mut Image, id: BrokerId, previous_epoch: Option<i64>) -> i64 {
    let command = Command::RegisterBroker {
        id,
        incarnation: Uuid::nil(),
        rack: None,
        endpoints: Vec::new(),
        previous_epoch,
        last_life: None,
        levels: Levels::BUILD,
    };
    let Reply::Registered { epoch } = apply(image, command) else {
        panic!("a broker registers");
    };
    epoch
}

/// A replica that has restored a snapshot of three brokers with `size` topics and `size` queues.
fn replica(size: u32) -> Replica {
    let mut image = Image::genesis();
    for id in (0..3).map(BrokerId) {
        let epoch = register(&mut image, id, None);
        apply(&mut image, Command::UnfenceBroker { id, epoch });
    }
    for number in 0..size {
        apply(&mut image, create_topic(number));
        apply(&mut image, declare(number));
        apply(&mut image, bind(number, "amq.fanout", String::new()));
        apply(&mut image, bind(number, "amq.direct", format!("k{number}")));
    }
    let mut replica = Replica::new(watch::Sender::default(), UncleanElections::default());
    replica
        .restore(&mut serde_json::to_vec(&image).unwrap().as_slice())
        .unwrap();
    replica
}

/// For each command: the bytes that it and a subscriber allocate, and the objects that the subscriber gets.
fn costs(size: u32) -> Vec<(String, usize, usize)> {
    let mut replica = replica(size);
    let leader = replica.image.topics[&topic_id(7)].partitions[0]
        .leader
        .unwrap();
    let commands = [
        create_topic(size),
        Command::CreatePartitions {
            topic: topic_id(7),
            count: 2,
            assignments: Vec::new(),
        },
        Command::AlterPartition {
            topic: topic_id(7),
            partition: 0,
            leader,
            leader_epoch: Epoch(0),
            partition_epoch: 0,
            isr: vec![leader],
        },
        Command::DeleteTopic { id: topic_id(8) },
        declare(size),
        bind(size, "amq.fanout", String::new()),
        Command::Unbind {
            vhost: "/".to_owned(),
            source: "amq.fanout".to_owned(),
            destination: Destination::Queue("q7".into()),
            routing_key: String::new(),
            arguments: Table::new(),
        },
        Command::DeleteQueue {
            vhost: "/".to_owned(),
            name: "q8".to_owned(),
        },
    ];
    let cost = |command: Command| {
        let (shown, before) = (format!("{command:?}"), replica.publish.borrow().clone());
        let mut objects = 0;
        let bytes = allocated::bytes_during(|| {
            apply(&mut replica.image, command);
            replica.publish();
            let after = replica.publish.borrow();
            let changes = Changes::between(&before, &after);
            objects =
                changes.partitions().count() + changes.configs().count() + changes.queues().count();
        });
        (shown, bytes, objects)
    };
    commands.into_iter().map(cost).collect()
}

#[test]
fn one_change_allocates_about_the_same_among_100_and_5000_objects() {
    for ((command, few, objects), (_, many, objects_of_many)) in
        costs(100).into_iter().zip(costs(5_000))
    {
        assert!(
            many <= GROWTH_MAX * few,
            "{few} and {many} bytes for {command}"
        );
        assert!(objects <= 2, "{objects} objects for {command}");
        assert_eq!(objects, objects_of_many, "{command}");
    }
}

/// The bytes that the first unfencing allocates after a restart of all brokers.
fn unfencing_bytes(size: u32) -> usize {
    let mut image = replica(size).image;
    image.level = recovery::LEVEL;
    apply(&mut image, Command::AdoptInSyncDefault { min: 2 });
    let id = BrokerId(0);
    let (previous, lives) = (image.brokers[&id].epoch, image.registrations());
    apply(&mut image, Command::Recovery(Request::Fence { lives }));
    let epoch = register(&mut image, id, Some(previous));
    let bytes = allocated::bytes_during(|| {
        apply(&mut image, Command::UnfenceBroker { id, epoch });
    });
    assert_eq!(image.indexes().partitions.leaderless().len(), size as usize);
    bytes
}

#[test]
fn unfencing_copies_no_partition_that_waits_for_a_comparison_of_logs() {
    let (few, many) = (unfencing_bytes(100), unfencing_bytes(1_100));
    assert!(many < few + 4_000, "{few} and {many} bytes");
}

/// Keeps each write apart.
#[derive(Default)]
struct Writes(Vec<Vec<u8>>);

impl Write for Writes {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.push(bytes.to_vec());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn snapshot_is_written_in_blocks() {
    let (replica, mut writes) = (replica(100), Writes::default());
    let snapshot = replica.snapshot();
    snapshot(&mut writes).unwrap();
    let (count, bytes) = (writes.0.len(), writes.0.concat());
    assert_eq!(bytes, serde_json::to_vec(&replica.image).unwrap());
    assert!(count <= 1 + bytes.len() / 4_096, "{count} writes");
}
