//! `DescribeProducers`.

use kafka_wire::messages::describe_producers::{
    PartitionResponse, ProducerState, Request, TopicRequest,
};
use kafka_wire::{ErrorCode, Str};
use model::Offset;
use model::batch::Builder;

use super::client::Client;
use super::{T0, batch, batch_of, create, leader};
use crate::cluster::Cluster;

async fn describe(client: &mut Client, topic: &str, partitions: &[i32]) -> Vec<PartitionResponse> {
    let request = Request {
        topics: vec![TopicRequest {
            name: Str::from(topic),
            partition_indexes: partitions.to_vec(),
        }],
    };
    client.call(0, &request).await.topics.remove(0).partitions
}

async fn produce_as(client: &mut Client, (id, epoch, sequence): (i64, i16, i32), values: &[&str]) {
    let builder = Builder::new(Offset(0)).producer(id, epoch, sequence);
    let produced = client.produce("t", batch_of(builder, values)).await;
    assert_eq!(produced.error_code, 0);
}

#[tokio::test]
async fn leader_and_followers_describe_the_last_batch_of_each_producer() {
    let cluster = Cluster::start(3).await;
    create(&cluster, "t", 1, 3, &[("min.insync.replicas", "3")]).await;
    let mut client = Client::connect(&cluster, leader(&cluster, "t")).await;
    client.produce("t", batch(&["not idempotent"])).await;
    produce_as(&mut client, (4, 0, 0), &["a", "b"]).await;
    produce_as(&mut client, (4, 0, 2), &["c", "d", "e"]).await;
    produce_as(&mut client, (9, 0, 0), &["f", "g"]).await;
    produce_as(&mut client, (9, 1, 0), &["h"]).await;
    let state = |producer_id, producer_epoch, last_sequence, last_timestamp| ProducerState {
        producer_id,
        producer_epoch,
        last_sequence,
        last_timestamp,
        coordinator_epoch: -1,
        current_txn_start_offset: -1,
    };
    for broker in 0..3 {
        let mut client = Client::connect(&cluster, broker).await;
        let described = describe(&mut client, "t", &[0]).await;
        let expected = [state(4, 0, 4, T0 + 2), state(9, 1, 0, T0)];
        assert_eq!(described[0].active_producers, expected, "broker {broker}");
    }
    for (topic, partition, code) in [
        ("t", 1, ErrorCode::UnknownTopicOrPartition),
        ("none", 0, ErrorCode::UnknownTopicOrPartition),
        ("a/b", 0, ErrorCode::InvalidTopicException),
    ] {
        let described = describe(&mut client, topic, &[partition]).await;
        assert_eq!(described[0].error_code, code.code(), "{topic}");
    }
}

#[tokio::test]
async fn a_reply_stops_growing_at_the_memory_bound_for_replies() {
    let cluster = Cluster::start_with(1, &[], &["millrace.kafka.reply.bytes=100"]).await;
    create(&cluster, "t", 1, 1, &[]).await;
    let mut client = Client::connect(&cluster, 0).await;
    produce_as(&mut client, (4, 0, 0), &["a"]).await;
    let described = describe(&mut client, "t", &[0, 0, 0]).await;
    let codes: Vec<i16> = described.iter().map(|line| line.error_code).collect();
    assert_eq!(codes, [0, 0, ErrorCode::InvalidRequest.code()]);
}
