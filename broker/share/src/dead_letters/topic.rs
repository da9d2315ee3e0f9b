//! Finds or creates the dead-letter topic of a group.

use broker_config::effective::broker_value;
use machine::metadata::command::{Assignment, Command, Refusal, Reply};
use machine::metadata::image::Image;
use model::{TopicId, TopicPartition};
use uuid::Uuid;

use super::Undeliverable;
use crate::Shares;
use crate::settings::takes_dead_letters;

/// Checks the topic as Kafka does, creates it if that is allowed, and chooses its partition.
pub(super) async fn target(
    shares: &Shares,
    name: &str,
    source_partition: i32,
) -> Result<TopicPartition, Undeliverable> {
    let (config, metadata) = (&shares.0.config, &shares.0.metadata);
    let mut image = metadata.image();
    if name.starts_with("__") {
        return Err(Undeliverable::Internal);
    }
    let prefix: String = broker_value(config, &image, "errors.deadletterqueue.topic.name.prefix")
        .unwrap_or_default();
    if !name.starts_with(&prefix) {
        return Err(Undeliverable::Prefix(prefix));
    }
    let may_create = broker_value(
        config,
        &image,
        "errors.deadletterqueue.auto.create.topics.enable",
    ) == Some(true);
    if may_create && !image.topic_names.contains_key(name) {
        create(shares, &image, name).await?;
        image = metadata.image();
    }
    let partition = declared(&image, name, source_partition).map_err(|_| Undeliverable::Missing)?;
    if !takes_dead_letters(config, &image, name) {
        return Err(Undeliverable::NotEnabled);
    }
    Ok(partition)
}

/// The partition in the topic of a failure policy, which needs neither Kafka's prefix nor its config.
pub(super) fn declared(
    image: &Image,
    name: &str,
    source_partition: i32,
) -> Result<TopicPartition, Undeliverable> {
    let topic = machine::metadata::failure::named(image, name).ok_or(Undeliverable::Deleted)?;
    Ok(machine::metadata::failure::partition_for(
        topic,
        source_partition,
    ))
}

async fn create(shares: &Shares, image: &Image, name: &str) -> Result<(), Undeliverable> {
    let config = &shares.0.config;
    let create = Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions: broker_value(config, image, "num.partitions").unwrap_or(1),
            replication_factor: broker_value(config, image, "default.replication.factor")
                .unwrap_or(1),
        },
        configs: vec![(
            "errors.deadletterqueue.group.enable".to_owned(),
            "true".to_owned(),
        )],
    };
    match shares.0.metadata.submit(create).await {
        Ok(Reply::Refused(Refusal::TopicExists(_))) => Ok(()),
        Ok(Reply::Refused(refusal)) => Err(Undeliverable::NotCreated(refusal.to_string())),
        Ok(_) => Ok(()),
        Err(error) => Err(Undeliverable::NotCreated(error.to_string())),
    }
}
