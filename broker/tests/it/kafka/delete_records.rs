//! `DeleteRecords`: the timeout applies only to partitions that wait for a follower.

use kafka_wire::messages::create_topics;
use kafka_wire::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic, Request};
use kafka_wire::{ErrorCode, Str};

use super::client::Client;
use super::{batch, create};
use crate::cluster::Cluster;

/// Deletes the first two records of partition 0 of each topic; returns error codes and low watermarks.
async fn delete(client: &mut Client, topics: &[&str], timeout_ms: i32) -> Vec<(i16, i64)> {
    let topic = |name: &&str| DeleteRecordsTopic {
        name: Str::from(*name),
        partitions: vec![DeleteRecordsPartition {
            partition_index: 0,
            offset: 2,
        }],
    };
    let request = Request {
        topics: topics.iter().map(topic).collect(),
        timeout_ms,
    };
    let response = client.call(2, &request).await;
    let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    partitions
        .map(|partition| (partition.error_code, partition.low_watermark))
        .collect()
}

async fn create_on(client: &mut Client, name: &str, broker_ids: Vec<i32>) {
    let request = create_topics::Request {
        topics: vec![create_topics::CreatableTopic {
            name: Str::from(name),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![create_topics::CreatableReplicaAssignment {
                partition_index: 0,
                broker_ids,
            }],
            configs: Vec::new(),
        }],
        ..create_topics::Request::default()
    };
    assert_eq!(client.call(7, &request).await.topics[0].error_code, 0);
}

#[tokio::test]
async fn a_partition_without_followers_needs_no_timeout() {
    let cluster = Cluster::start(1).await;
    let mut client = Client::connect(&cluster, 0).await;
    for (topic, timeout_ms) in [("zero", 0), ("negative", -1)] {
        create(&cluster, topic, 1, 1, &[]).await;
        client.produce(topic, batch(&["a", "b", "c"])).await;
        assert_eq!(delete(&mut client, &[topic], timeout_ms).await, [(0, 2)]);
    }
}

#[tokio::test]
async fn a_dead_follower_times_out_only_its_own_partition() {
    // The follower is the only controller, so the ISR cannot shrink once it is dead.
    let follower = 0;
    let mut cluster = Cluster::start_with_process(1, follower).await;
    let leader = cluster.enlarge();
    cluster.start_broker(leader).await;
    cluster.all_in().await;
    let mut client = Client::connect(&cluster, leader).await;
    for (topic, replicas) in [("slow", vec![1, 0]), ("alone", vec![1])] {
        create_on(&mut client, topic, replicas).await;
        let produced = client.produce(topic, batch(&["a", "b", "c"])).await;
        assert_eq!(produced.error_code, 0);
    }
    cluster.kill_broker(follower);
    assert_eq!(
        delete(&mut client, &["slow", "alone"], 20).await,
        [(ErrorCode::RequestTimedOut.code(), 0), (0, 2)]
    );
}
