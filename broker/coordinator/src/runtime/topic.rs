//! The internal topic of a coordinator: the partition of a key, its leader, and the creation of the topic.

#[cfg(test)]
mod tests;

use broker_metadata as metadata;
use machine::metadata::command::{Assignment, Command, Refusal, Reply};
use machine::metadata::image::{Image, Topic};
use model::{BrokerId, TopicId};
use uuid::Uuid;

use super::Options;
use crate::Unavailable;

/// The partition of `key` among `partitions`: Java's string hash, made positive as Kafka does, so
/// that tools that compute it themselves agree.
pub fn partition_of(key: &str, partitions: usize) -> i32 {
    let hash = key
        .encode_utf16()
        .fold(0_i32, |h, c| h.wrapping_mul(31).wrapping_add(i32::from(c)));
    let count = i32::try_from(partitions).unwrap_or(i32::MAX).max(1);
    // The one value without a positive counterpart becomes 0.
    hash.checked_abs().unwrap_or(0) % count
}

pub(super) fn find<'a>(image: &'a Image, name: &str) -> Option<&'a Topic> {
    let id = image.topic_names.get(name)?;
    image.topics.get(id).map(|topic| &**topic)
}

pub(super) fn leader(topic: &Topic, partition: i32) -> Option<BrokerId> {
    let index = usize::try_from(partition).ok()?;
    topic.partitions.get(index)?.leader
}

/// Makes the topic unless it is there.
///
/// A cluster that is still coming up must not get a topic with too few replicas for the rest of its
/// life: as many brokers as the quorum names, at least, have to be registered first.
pub(super) async fn ensure(
    metadata: &metadata::Handle,
    name: &str,
    options: &Options,
) -> Result<(), Unavailable> {
    let image = metadata.image();
    if find(&image, name).is_some() {
        return Ok(());
    }
    let registered = image.brokers.len();
    let expected = metadata.voters().len().max(registered);
    let replicas = usize::try_from(options.replication_factor)
        .unwrap_or(1)
        .clamp(1, expected.max(1));
    if registered < replicas {
        return Err(Unavailable::NotAvailable);
    }
    let create = Command::CreateTopic {
        name: name.to_owned(),
        id: TopicId(Uuid::new_v4()),
        assignment: Assignment::Spread {
            partitions: options.partitions,
            replication_factor: i16::try_from(replicas).unwrap_or(i16::MAX),
        },
        configs: options.topic_configs.clone(),
    };
    match metadata.submit(create).await {
        Ok(Reply::Refused(Refusal::TopicExists(_)) | Reply::TopicCreated { .. }) => Ok(()),
        Ok(other) => {
            tracing::warn!(topic = name, reply = ?other, "an internal topic cannot be created");
            Err(Unavailable::NotAvailable)
        }
        Err(metadata::Unavailable) => Err(Unavailable::NotAvailable),
    }
}
