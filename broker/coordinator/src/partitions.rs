//! Converts between flat sets of partitions and the lists by topic that Kafka's messages have.

use model::{TopicId, TopicPartition};
use uuid::Uuid;

/// Groups partitions, which come in order, by topic.
pub fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> impl Iterator<Item = (Uuid, Vec<i32>)> {
    let mut partitions = partitions.into_iter().peekable();
    std::iter::from_fn(move || {
        let topic = partitions.peek()?.topic;
        let of_topic = std::iter::from_fn(|| partitions.next_if(|p| p.topic == topic));
        Some((topic.0, of_topic.map(|p| p.partition).collect()))
    })
}

/// The inverse of one item of [`by_topic`].
pub fn of_topic(topic: Uuid, partitions: Vec<i32>) -> impl Iterator<Item = TopicPartition> {
    let topic = TopicId(topic);
    (partitions.into_iter()).map(move |partition| TopicPartition { topic, partition })
}
