//! `DescribeProducers`: the idempotent producers that a replica remembers (KIP-664).
//!
//! Followers answer too, as in Kafka.

use kafka_wire::messages::describe_producers::{
    PartitionResponse, ProducerState, Request, Response, TopicResponse,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::image::Image;
use machine::replica::producers::ActiveProducer;
use uuid::Uuid;

use super::dispatch::{Answer, Call, Serve};
use super::topics::check_name;
use super::{Front, replicas};

/// Memory that one producer takes in a reply: once as a value and once encoded.
const PRODUCER_BYTES: usize = 2 * size_of::<ProducerState>();

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<Response> {
        let image = call.front.metadata.image();
        // A short request can name a partition with thousands of producers any number of times.
        let producers_max = call.front.replies.bytes_max() / PRODUCER_BYTES;
        let mut producers = 0;
        let mut topics = Vec::with_capacity(self.topics.len());
        for topic in self.topics {
            let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
            for index in topic.partition_indexes {
                let line = if producers > producers_max {
                    reply_is_full(index)
                } else {
                    line(
                        index,
                        describe(&call.front, &image, &topic.name, index).await,
                    )
                };
                producers += line.active_producers.len();
                partitions.push(line);
            }
            topics.push(TopicResponse {
                name: topic.name,
                partitions,
            });
        }
        Response {
            topics,
            ..Response::default()
        }
        .into()
    }
}

async fn describe(
    front: &Front,
    image: &Image,
    topic: &str,
    index: i32,
) -> Result<Vec<ActiveProducer>, ErrorCode> {
    check_name(topic).map_err(|_| ErrorCode::InvalidTopicException)?;
    let replica =
        replicas::find(front, image, topic, Uuid::nil(), index).map_err(|missing| missing.code)?;
    let producers = replica.producers().await;
    producers.ok_or(ErrorCode::NotLeaderOrFollower)
}

fn line(
    partition_index: i32,
    described: Result<Vec<ActiveProducer>, ErrorCode>,
) -> PartitionResponse {
    let (code, producers) = match described {
        Ok(producers) => (ErrorCode::None, producers),
        Err(code) => (code, Vec::new()),
    };
    PartitionResponse {
        partition_index,
        error_code: code.code(),
        error_message: None,
        active_producers: producers.into_iter().map(state).collect(),
    }
}

fn reply_is_full(partition_index: i32) -> PartitionResponse {
    PartitionResponse {
        error_message: Some(Str::from_static(
            "The reply has reached millrace.kafka.reply.bytes: ask for fewer partitions at a time.",
        )),
        ..line(partition_index, Err(ErrorCode::InvalidRequest))
    }
}

fn state(producer: ActiveProducer) -> ProducerState {
    ProducerState {
        producer_id: producer.id,
        producer_epoch: producer.epoch.into(),
        last_sequence: producer.last_sequence.unwrap_or(-1),
        last_timestamp: producer.last_ms,
        coordinator_epoch: producer.coordinator_epoch.unwrap_or(-1),
        current_txn_start_offset: producer.transaction_start.map_or(-1, |offset| offset.0),
    }
}
