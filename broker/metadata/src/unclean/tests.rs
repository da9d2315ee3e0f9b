use machine::metadata::command::{Assignment, Reassignment, Reply};
use machine::metadata::feature::Levels;
use machine::metadata::image::{ConfigResource, Image};
use model::BrokerId;
use uuid::Uuid;

use super::*;
use crate::Handle;

const TOPIC: TopicId = TopicId(Uuid::from_u128(7));

/// Brokers 0 to 2, and one partition on brokers 0 and 1.
async fn cluster() -> Handle {
    let metadata = Handle::in_memory(BrokerId(0), Image::genesis());
    for id in 0..3 {
        let register = Command::RegisterBroker {
            id: BrokerId(id),
            incarnation: Uuid::new_v4(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            levels: Levels::BUILD,
        };
        apply(&metadata, register).await;
        set_fenced(&metadata, id, false).await;
    }
    let create = Command::CreateTopic {
        name: "orders".to_owned(),
        id: TOPIC,
        assignment: Assignment::Manual(vec![vec![BrokerId(0), BrokerId(1)]]),
        configs: Vec::new(),
    };
    apply(&metadata, create).await;
    metadata
}

/// Returns the partitions that are reported for the command.
async fn apply(metadata: &Handle, command: Command) -> Vec<String> {
    let (before, is_observed) = (metadata.image(), may_elect(&command));
    let reply = metadata.submit(command).await.unwrap();
    assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
    if is_observed {
        elected(&before.topics, &metadata.image().topics)
    } else {
        Vec::new()
    }
}

async fn set_fenced(metadata: &Handle, id: i32, fenced: bool) -> Vec<String> {
    let id = BrokerId(id);
    let epoch = metadata.image().brokers[&id].epoch;
    let command = if fenced {
        Command::FenceBroker { id, epoch }
    } else {
        Command::UnfenceBroker { id, epoch }
    };
    apply(metadata, command).await
}

fn partition(metadata: &Handle) -> Arc<Partition> {
    metadata.image().topics[&TOPIC].partitions[0].clone()
}

/// Only broker 0 is up, and only broker 1 has every record.
async fn offline() -> Handle {
    let metadata = cluster().await;
    for (id, fenced) in [(0, true), (1, true), (0, false)] {
        assert_eq!(set_fenced(&metadata, id, fenced).await, [""; 0]);
    }
    assert_eq!(partition(&metadata).leader, None);
    metadata
}

#[tokio::test]
async fn an_election_on_request_or_by_config_is_reported() {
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
        let (metadata, elections) = (offline().await, UncleanElections::default());
        let before = metadata.image().topics.clone();
        elections.observe(&before, &before, 4);
        assert_eq!(elections.latest_ms(), None);
        assert_eq!(apply(&metadata, command).await, ["orders-0"]);
        elections.observe(&before, &metadata.image().topics, 5);
        assert_eq!(elections.latest_ms(), Some(5));
    }
}

#[tokio::test]
async fn the_return_of_the_last_in_sync_replica_is_not_reported() {
    let metadata = offline().await;
    assert_eq!(set_fenced(&metadata, 1, false).await, [""; 0]);
    assert_eq!(partition(&metadata).leader, Some(BrokerId(1)));
}

#[tokio::test]
async fn a_move_that_ends_with_a_new_leader_is_not_reported() {
    let metadata = cluster().await;
    let to_broker_2 = Reassignment {
        topic: TOPIC,
        partition: 0,
        replicas: Some(vec![BrokerId(2)]),
    };
    let reassign = Command::ReassignPartitions {
        partitions: vec![to_broker_2],
        allow_factor_change: true,
    };
    apply(&metadata, reassign).await;
    let moving = partition(&metadata);
    let caught_up = Command::AlterPartition {
        topic: TOPIC,
        partition: 0,
        leader: BrokerId(0),
        leader_epoch: moving.leader_epoch,
        partition_epoch: moving.partition_epoch,
        isr: moving.replicas.clone(),
    };
    assert_eq!(apply(&metadata, caught_up).await, [""; 0]);
    assert_eq!(partition(&metadata).leader, Some(BrokerId(2)));
}
