//! The Kafka front of whole brokers, spoken to in frames: what every client relies on, by code.

mod background;
pub(crate) mod client;
mod delayed;
mod delete_records;
mod describe_producers;
pub(crate) mod fetch;
mod files;
mod moving;
mod produce;

use bytes::Bytes;
use kafka_wire::Str;
use kafka_wire::messages::{create_topics, incremental_alter_configs, metadata};
use machine::metadata::image::{ConfigResource, Image, Topic};
use model::batch::Builder;
use model::{BrokerId, Offset};

use crate::cluster::Cluster;
use client::Client;
pub(crate) use fetch::{fetch, only};

/// 2026 in milliseconds: timestamps of the records.
pub(crate) const T0: i64 = 1_780_000_000_000;

/// A batch as a producer sends it, one record a millisecond from [`T0`] on.
pub(crate) fn batch(values: &[&str]) -> Bytes {
    batch_of(Builder::new(Offset(0)), values)
}

pub(crate) fn batch_of(mut builder: Builder, values: &[&str]) -> Bytes {
    for (timestamp, value) in (T0..).zip(values) {
        builder.push(timestamp, Some(b"k"), Some(value.as_bytes()));
    }
    builder.build().unwrap()
}

/// Creates a topic by broker 0 and waits until every broker knows it and each partition can be used.
pub(crate) async fn create(
    cluster: &Cluster,
    name: &str,
    partitions: i32,
    replication_factor: i16,
    configs: &[(&str, &str)],
) {
    let mut client = Client::connect(cluster, 0).await;
    let topic = create_topics::CreatableTopic {
        name: Str::from(name),
        num_partitions: partitions,
        replication_factor,
        configs: configs
            .iter()
            .map(|(name, value)| create_topics::CreatableTopicConfig {
                name: Str::from(*name),
                value: Some(Str::from(*value)),
            })
            .collect(),
        ..create_topics::CreatableTopic::default()
    };
    let request = create_topics::Request {
        topics: vec![topic],
        ..create_topics::Request::default()
    };
    let created = client.call(7, &request).await;
    assert_eq!(created.topics[0].error_code, 0, "{:?}", created.topics[0]);
    for id in cluster.here() {
        cluster
            .sees(id, |image| topic_of(image, name).is_some())
            .await;
    }
}

fn topic_of<'a>(image: &'a Image, name: &str) -> Option<&'a Topic> {
    image
        .topics
        .get(image.topic_names.get(name)?)
        .map(|topic| &**topic)
}

/// The first partition of a topic that a broker leads.
fn led_by(image: &Image, topic: &str, broker: i32) -> Option<i32> {
    let partitions = &topic_of(image, topic)?.partitions;
    let led = partitions
        .iter()
        .position(|partition| partition.leader == Some(BrokerId(broker)))?;
    i32::try_from(led).ok()
}

/// Who leads partition 0 of a topic.
pub(crate) fn leader(cluster: &Cluster, topic: &str) -> usize {
    let image = cluster.metadata(0).image();
    let leader = topic_of(&image, topic).unwrap().partitions[0].leader;
    usize::try_from(leader.unwrap().0).unwrap()
}

#[tokio::test]
async fn a_topic_appears_after_the_first_answer_that_there_is_none() {
    let cluster = Cluster::start(1).await;
    let mut client = Client::connect(&cluster, 0).await;
    let request = metadata::Request {
        topics: Some(vec![metadata::MetadataRequestTopic {
            name: Some(Str::from_static("first-use")),
            ..metadata::MetadataRequestTopic::default()
        }]),
        ..metadata::Request::default()
    };
    let first = client.call(12, &request).await;
    assert_eq!(first.topics[0].error_code, 3);
    cluster
        .sees(0, |image| topic_of(image, "first-use").is_some())
        .await;
    let second = client.call(12, &request).await;
    assert_eq!(second.topics[0].error_code, 0);
    assert_eq!(second.topics[0].partitions[0].leader_id, 0);
}

/// Each broker makes the new list from the one that it knows.
#[tokio::test]
async fn items_that_brokers_append_to_a_list_at_the_same_time_all_get_there() {
    const KEY: &str = "follower.replication.throttled.replicas";
    const EACH: usize = 20;
    let cluster = Cluster::start(3).await;
    create(&cluster, "t", 1, 1, &[]).await;
    let append = async |broker: usize| {
        let mut client = Client::connect(&cluster, broker).await;
        for n in 0..EACH {
            let request = alter("t", KEY, 2, &format!("{n}:{broker}"));
            let altered = client.call(1, &request).await;
            assert_eq!(altered.responses[0].error_code, 0);
        }
    };
    tokio::join!(append(0), append(1), append(2));
    let image = cluster.metadata(0).image();
    let configs = image.configs_of(&ConfigResource::Topic("t".into()));
    let (_, list) = configs.iter().find(|(key, _)| key == KEY).unwrap();
    assert_eq!(list.split(',').count(), 3 * EACH, "{list}");
}

/// One operation of `IncrementalAlterConfigs` on a topic.
fn alter(
    topic: &str,
    key: &str,
    config_operation: i8,
    value: &str,
) -> incremental_alter_configs::Request {
    incremental_alter_configs::Request {
        resources: vec![incremental_alter_configs::AlterConfigsResource {
            resource_type: 2,
            resource_name: Str::from(topic),
            configs: vec![incremental_alter_configs::AlterableConfig {
                name: Str::from(key),
                config_operation,
                value: Some(Str::from(value)),
            }],
        }],
        validate_only: false,
    }
}

/// Whoever does not lead the metadata hears of a topic an entry later.
#[tokio::test]
async fn a_topic_can_be_altered_by_any_broker_as_soon_as_it_is_created() {
    let cluster = Cluster::start(3).await;
    let mut clients = Vec::new();
    for broker in 0..3 {
        clients.push(Client::connect(&cluster, broker).await);
    }
    for n in 0..30 {
        let name = Str::from(format!("t{n}"));
        let create = create_topics::Request {
            topics: vec![create_topics::CreatableTopic {
                name: name.clone(),
                num_partitions: 1,
                replication_factor: 1,
                ..create_topics::CreatableTopic::default()
            }],
            ..create_topics::Request::default()
        };
        let created = clients[n % 3].call(7, &create).await;
        assert_eq!(created.topics[0].error_code, 0);
        let request = alter(&name, "retention.ms", 0, "1");
        let altered = clients[(n + 1) % 3].call(1, &request).await;
        assert_eq!(altered.responses[0].error_code, 0, "topic {n}");
    }
}
