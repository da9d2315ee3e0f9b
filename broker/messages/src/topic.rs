//! The topic and the partitions that a request names.

use std::sync::Arc;

use api::admin::ErrorBody;
use machine::metadata::contract;
use machine::metadata::failure::{self, Role};
use machine::metadata::image::{Image, Topic};
use model::TopicPartition;

use crate::{Browser, error};

pub(crate) fn find(image: &Image, name: &str) -> Result<Arc<Topic>, ErrorBody> {
    let topic = image
        .topic_names
        .get(name)
        .and_then(|id| image.topics.get(id));
    topic
        .cloned()
        .ok_or_else(|| error::not_found("topic", name))
}

/// Refuses the topics that only the brokers write.
pub(crate) fn find_writable(image: &Image, name: &str) -> Result<Arc<Topic>, ErrorBody> {
    let topic = find(image, name)?;
    if topic.internal || contract::is_topic(topic.id) {
        return Err(error::invalid(
            "name",
            format!("'{name}' belongs to the cluster; only the brokers change its records"),
        ));
    }
    if let Some(group) = failure::owner(image, name)
        && let Some(policy) = image.failure_policies.get(group)
        && policy.name(Role::Failed) != name
    {
        return Err(error::invalid(
            "name",
            format!(
                "the brokers write '{name}' for the group '{group}'; use the group's source topic, or millrace dlq"
            ),
        ));
    }
    Ok(topic)
}

pub(crate) fn check_partition(count: usize, partition: i32) -> Result<i32, ErrorBody> {
    if usize::try_from(partition).is_ok_and(|partition| partition < count) {
        return Ok(partition);
    }
    Err(error::invalid(
        "partition",
        format!(
            "there is no partition {partition}; the last one is {}",
            count.saturating_sub(1)
        ),
    ))
}

/// One partition of `count`, or all.
pub(crate) fn select(count: usize, partition: Option<i32>) -> Result<Vec<i32>, ErrorBody> {
    Ok(match partition {
        Some(partition) => vec![check_partition(count, partition)?],
        None => (0..).take(count).collect(),
    })
}

pub(crate) fn place(topic: &Topic, partition: i32) -> TopicPartition {
    TopicPartition {
        topic: topic.id,
        partition,
    }
}

impl Browser {
    /// Waits for the answer of a partition's leader. The error is a sentence that names the broker.
    pub(crate) async fn ask_leader<T, E: ToString>(
        &self,
        place: TopicPartition,
        deadline: tokio::time::Instant,
        question: impl Future<Output = Result<T, E>>,
    ) -> Result<T, String> {
        let number = place.partition;
        if let Ok(answer) = tokio::time::timeout_at(deadline, question).await {
            return answer.map_err(|error| format!("partition {number}: {}", error.to_string()));
        }
        if let Some(why) = self.leaders.store_failure(place) {
            return Err(format!("partition {number}: {why}"));
        }
        if let Some(leader) = self.leaders.leader(place) {
            return Err(format!(
                "partition {number}: its leader, broker {leader}, did not answer in time"
            ));
        }
        let image = self.metadata.image();
        let topic = image.topics.get(&place.topic);
        let partition = topic.and_then(|topic| topic.partitions.get(usize::try_from(number).ok()?));
        let replicas = partition.iter().flat_map(|partition| &partition.replicas);
        let brokers: Vec<_> = replicas.map(|id| format!("broker {id}")).collect();
        Err(format!(
            "partition {number} has no leader; it is stored on {}",
            brokers.join(", ")
        ))
    }
}
