use broker_raft::{Entry, StateMachine};
use machine::metadata::command::{Assignment, Reassignment, Reply};
use machine::metadata::feature::Levels;
use machine::metadata::image::{ConfigResource, Image};
use machine::metadata::submission::{RequestId, Submission};
use model::BrokerId;
use tokio::sync::watch;
use uuid::Uuid;

use super::*;
use crate::replica::{self, Replica};

const TOPIC: TopicId = TopicId(Uuid::from_u128(7));

struct Cluster {
    replica: Replica,
    images: watch::Receiver<Arc<Image>>,
    elections: UncleanElections,
    /// Of the last entry. Its time is the same number.
    index: u32,
}

impl Cluster {
    /// Brokers 0 to 2, and one partition on brokers 0 and 1.
    fn new() -> Self {
        let (publish, images) = watch::channel(Arc::new(Image::genesis()));
        let elections = UncleanElections::default();
        let mut cluster = Self {
            replica: Replica::new(publish, elections.clone()),
            images,
            elections,
            index: 0,
        };
        for id in 0..3 {
            cluster.apply(Command::RegisterBroker {
                id: BrokerId(id),
                incarnation: Uuid::new_v4(),
                rack: None,
                endpoints: Vec::new(),
                previous_epoch: None,
                last_life: None,
                levels: Levels::BUILD,
            });
            cluster.set_fenced(id, false);
        }
        cluster.apply(Command::CreateTopic {
            name: "orders".to_owned(),
            id: TOPIC,
            assignment: Assignment::Manual(vec![vec![BrokerId(0), BrokerId(1)]]),
            configs: Vec::new(),
        });
        cluster
    }

    /// Broker 1 is down, and only it has every record.
    fn offline() -> Self {
        let mut cluster = Self::new();
        for (id, fenced) in [(0, true), (1, true), (0, false)] {
            cluster.set_fenced(id, fenced);
        }
        assert_eq!(cluster.partition().leader, None);
        cluster
    }

    fn apply(&mut self, command: Command) {
        self.index += 1;
        let id = RequestId {
            broker: BrokerId(0),
            life: Uuid::nil(),
            number: self.index.into(),
            settled_below: 0,
        };
        let entry = Entry {
            index: self.index.into(),
            term: 1,
            now_ms: self.index.into(),
            commands: vec![replica::encode(&Submission { id, command })],
            leading: false,
            is_recovered: false,
        };
        let replies = self.replica.apply(&entry).unwrap();
        let (_, reply) = replica::decode_reply(&replies[0]).unwrap();
        assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
    }

    fn set_fenced(&mut self, id: i32, fenced: bool) {
        let id = BrokerId(id);
        let epoch = self.images.borrow().brokers[&id].epoch;
        self.apply(if fenced {
            Command::FenceBroker { id, epoch }
        } else {
            Command::UnfenceBroker { id, epoch }
        });
    }

    fn partition(&self) -> Arc<Partition> {
        self.images.borrow().topics[&TOPIC].partitions[0].clone()
    }
}

#[test]
fn an_election_on_request_or_by_config_is_recorded_with_its_entrys_time() {
    let enable = (
        "unclean.leader.election.enable".to_owned(),
        Some("true".to_owned()),
    );
    for command in [
        Command::ElectUnclean {
            partitions: vec![(TOPIC, 0)],
        },
        Command::AlterConfigs {
            resource: ConfigResource::Topic("orders".into()),
            changes: vec![enable],
        },
    ] {
        let mut cluster = Cluster::offline();
        assert_eq!(cluster.elections.latest_ms(), None);
        cluster.apply(command);
        let at_ms = cluster.index.into();
        cluster.set_fenced(1, false);
        assert_eq!(cluster.elections.latest_ms(), Some(at_ms));
    }
}

#[test]
fn the_return_of_the_last_in_sync_replica_is_clean() {
    let mut cluster = Cluster::offline();
    cluster.set_fenced(1, false);
    assert_eq!(cluster.partition().leader, Some(BrokerId(1)));
    assert_eq!(cluster.elections.latest_ms(), None);
}

#[test]
fn a_move_that_ends_with_a_new_leader_is_clean() {
    let mut cluster = Cluster::new();
    cluster.apply(Command::ReassignPartitions {
        partitions: vec![Reassignment {
            topic: TOPIC,
            partition: 0,
            replicas: Some(vec![BrokerId(2)]),
        }],
        allow_factor_change: true,
    });
    let moving = cluster.partition();
    cluster.apply(Command::AlterPartition {
        topic: TOPIC,
        partition: 0,
        leader: BrokerId(0),
        leader_epoch: moving.leader_epoch,
        partition_epoch: moving.partition_epoch,
        isr: moving.replicas.clone(),
    });
    assert_eq!(cluster.partition().leader, Some(BrokerId(2)));
    assert_eq!(cluster.elections.latest_ms(), None);
}
