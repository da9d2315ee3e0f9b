//! Share partitions over real partitions of one broker. A reload stands for a change of leader.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use broker_coordinator::Existing;
use broker_coordinator_machine::letter::Facts;
use broker_coordinator_machine::share::{
    Command as Store, Page, Reply, SharePartition, StateBatch, Stored, StoredState,
};
use bytes::Bytes;
use machine::metadata::command::{self, Assignment, Command};
use machine::metadata::failure::{Policy, named, partition_for};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::Image;
use model::batch::{Builder, Record};
use model::{BrokerId, Offset, TopicId};
use uuid::Uuid;

use super::*;
use crate::frame::Field;

const HERE: BrokerId = BrokerId(1);
/// Only a bound for a test that would otherwise hang.
const LONG: Duration = Duration::from_secs(60);

/// The group `g` reads the topic `t`, which has one record.
struct Broker {
    shares: Shares,
    group: GroupId,
    _partitions: broker_partition::Partitions,
    _directory: tempfile::TempDir,
}

fn image(is_share: bool) -> Image {
    let mut image = Image::genesis();
    let register = Command::RegisterBroker {
        id: HERE,
        incarnation: Uuid::nil(),
        rack: None,
        endpoints: Vec::new(),
        previous_epoch: None,
        last_life: None,
        levels: Levels::BUILD,
    };
    let command::Reply::Registered { epoch } = image.apply(register, 0, 1) else {
        panic!("not registered");
    };
    image.apply(Command::UnfenceBroker { id: HERE, epoch }, 0, 2);
    image.level = Level(10);
    for (index, name) in (3..).zip(["t", "g.inbox", "g.failed", "g.dlq"]) {
        let create = Command::CreateTopic {
            name: name.to_owned(),
            id: TopicId(Uuid::new_v4()),
            assignment: Assignment::Manual(vec![vec![HERE]]),
            configs: Vec::new(),
        };
        image.apply(create, 0, index);
    }
    let policy = Policy {
        is_share,
        sources: vec!["t".to_owned()],
        prefix: "g".to_owned(),
        tiers_ms: Vec::new(),
        retired_tiers_ms: Vec::new(),
        attempts_max: 3,
        dead_letter_topic: "g.dlq".to_owned(),
        dead_letter_retention_ms: None,
        is_ordered: true,
        park: None,
        held_max: 100,
    };
    image.failure_policies.insert("g".into(), Arc::new(policy));
    image
}

impl Broker {
    async fn start(is_share: bool) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let metadata = metadata::Handle::in_memory(HERE, image(is_share));
        let (mesh, telemetry) = (Mesh::alone(HERE), Telemetry::default());
        let partitions = broker_partition::start(broker_partition::Parts {
            config: broker_partition::Config::default(),
            settings: BTreeMap::new(),
            directory: directory.path().to_owned(),
            left: commitlog::Shutdown::Clean,
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            stores: broker_partition::tier::Stores::default(),
            telemetry: telemetry.clone(),
        })
        .unwrap();
        let properties = "node.id=1\ncluster.id=test\nlisteners=KAFKA://127.0.0.1:0,PEER://127.0.0.1:0\n\
            log.dirs=/nonexistent\ncontroller.quorum.voters=1@127.0.0.1:1\n\
            share.coordinator.state.topic.num.partitions=1\n";
        let (roster, groups) = (partitions.roster(), broker_coordinator::Config::default());
        let parts = Parts {
            config: Arc::new(Config::parse(properties, &[]).unwrap()),
            leaders: Leaders::start(metadata.clone(), roster.clone(), mesh.clone()),
            groups: Coordinators::start(
                groups,
                metadata.clone(),
                roster.clone(),
                mesh.clone(),
                &telemetry,
            ),
            metadata,
            roster,
            mesh,
        };
        let broker = Self {
            shares: Shares::start(parts, &telemetry),
            group: "g".into(),
            _partitions: partitions,
            _directory: directory,
        };
        let record = Record {
            key: Some("key".into()),
            ..Record::default()
        };
        broker.append("t", record).await;
        broker
    }

    fn partition(&self, topic: &str) -> TopicPartition {
        partition_for(named(&self.shares.0.metadata.image(), topic).unwrap(), 0)
    }

    async fn append(&self, topic: &str, record: Record) {
        let mut builder = Builder::default();
        builder.push_record(&Record {
            timestamp: broker_runtime::clock::wall_ms(),
            ..record
        });
        let (leaders, batch) = (&self.shares.0.leaders, builder.build().unwrap());
        leaders.append(self.partition(topic), batch).await.unwrap();
    }

    /// All records of a topic, once it has at least `count`.
    async fn records(&self, topic: &str, count: i64) -> Vec<Record> {
        let (leaders, partition) = (&self.shares.0.leaders, self.partition(topic));
        let moved = leaders.moved(partition, Offset(count - 1));
        tokio::time::timeout(LONG, moved).await.unwrap();
        let run = leaders.read(partition, Offset(0), 1 << 20).await;
        run.unwrap().collect()
    }

    /// Loads the share partition, and returns it when the end of its record is durable.
    async fn await_finished(&self) -> Arc<Hosted> {
        let replica = self.shares.0.roster.get(self.partition("t")).unwrap();
        let _cursor = self.shares.cursor(&self.group, replica).unwrap();
        let hosted = self.shares.find(&self.group, self.partition("t")).unwrap();
        let mut changes = hosted.changes.subscribe();
        while hosted.look(SharePartition::first_unfinished) != Some(1) {
            let changed = tokio::time::timeout(LONG, changes.changed());
            changed.await.unwrap().unwrap();
        }
        let version = hosted.look(SharePartition::version).unwrap();
        hosted.written(version).await.unwrap();
        hosted
    }

    async fn ask_store(&self, command: Store) -> Reply {
        let deadline = std::time::Instant::now() + LONG;
        loop {
            match self.shares.ask_store(&self.group, command.clone()).await {
                Ok(reply) => return reply,
                Err(error) => assert!(std::time::Instant::now() < deadline, "{error:?}"),
            }
            tokio::task::yield_now().await;
        }
    }

    /// Stores a state in which the record awaits its dead letter.
    async fn store_archiving(&self, pages: Vec<Page>) {
        let partition = self.partition("t");
        let open = Store::Open {
            partition,
            leader_epoch: leader_epoch(&self.shares.0.roster.get(partition).unwrap()).unwrap(),
            topic_partitions: Some(1),
        };
        let Reply::Opened(fence, ..) = self.ask_store(open).await else {
            panic!("not opened");
        };
        let batches = vec![StateBatch {
            first: 0,
            last: 0,
            state: StoredState::Archiving,
            deliveries: 1,
        }];
        let write = Store::WritePages {
            partition,
            fence,
            sequence: 1,
            stored: Some(Stored { start: 0, batches }),
            pages,
        };
        assert_eq!(self.ask_store(write).await, Reply::Done);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_leader_does_not_repeat_a_dead_letter_whose_record_is_not_finished() {
    let broker = Broker::start(true).await;
    broker.store_archiving(Vec::new()).await;
    broker.await_finished().await.close(Error::NotLeader);
    // The state as it was while the letter was sent.
    let values = broker.records(TOPIC, 1).await.into_iter();
    let pages = values.filter_map(|record| <(i16, Page)>::decode(record.value?));
    let marks = pages.map(|(_, page)| page).filter(Page::is_marks).collect();
    broker.store_archiving(marks).await;
    assert_eq!(
        broker.ask_store(Store::CountHeld).await,
        Reply::Held(Vec::new())
    );
    broker.await_finished().await.close(Error::NotLeader);
    assert_eq!(broker.records("g.dlq", 1).await.len(), 1);

    // A record that fails again after a replay has no mark, and gets a new letter.
    broker.store_archiving(Vec::new()).await;
    broker.await_finished().await;
    assert_eq!(broker.records("g.dlq", 1).await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_leader_retries_a_record_whose_failure_was_reported_after_its_commit() {
    let broker = Broker::start(false).await;
    let mut report = broker.records("g.inbox", 1).await.remove(0);
    let (groups, inbox) = (&broker.shares.0.groups, broker.partition("g.inbox"));
    let commit = async { while !groups.commit_for("g", inbox, 1, Existing::Replace).await {} };
    tokio::time::timeout(LONG, commit).await.expect("a commit");
    broker.await_finished().await.close(Error::NotLeader);
    let source = (
        Bytes::from("millrace-source"),
        Some(Bytes::from("g.inbox:0:0")),
    );
    report.headers.push(source);
    broker.append("g.failed", report).await;
    let retry = broker.records("g.inbox", 2).await.remove(1);
    assert_eq!(Facts::of(&retry).attempts, Some(1));
}
