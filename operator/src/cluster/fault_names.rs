//! Puts the partitions of users' topics first in the lists of faults. Pure.
//!
//! The brokers name the first few partitions in the order of their topics' names, and `__consumer_offsets` alone fills a list.

use api::admin::{Health, NAMES_MAX, Named, Partition, PartitionName, Topic};

use crate::topic::min_in_sync;

/// Partitions of internal topics that a list shows.
const INTERNAL_MAX: usize = 3;

pub(super) fn users_first(mut health: Health, topics: &[Topic]) -> Health {
    reorder(&mut health.offline, topics, |_, p| p.leader.is_none());
    reorder(&mut health.under_min_isr, topics, |topic, p| {
        p.leader.is_some() && p.isr.len() < min_in_sync(topic).min(p.replicas.len())
    });
    reorder(&mut health.under_replicated, topics, |topic, p| {
        let factor = crate::plan::topic::target_factor(topic);
        p.isr.len() < p.replicas.len().min(factor)
    });
    reorder(&mut health.misplaced, topics, |_, _| false);
    health
}

/// `is_faulty` finds the partitions that the brokers have counted and not named.
fn reorder(
    named: &mut Named<PartitionName>,
    topics: &[Topic],
    is_faulty: fn(&Topic, &Partition) -> bool,
) {
    let is_internal =
        |name: &PartitionName| topics.iter().any(|t| t.internal && t.name == name.topic);
    let unnamed = named.count.saturating_sub(named.first.len());
    let (internal, mut first): (Vec<_>, Vec<_>) = named.first.drain(..).partition(is_internal);
    let faulty = topics.iter().filter(|t| !t.internal).flat_map(|topic| {
        let partitions = topic.partitions.iter().filter(move |p| is_faulty(topic, p));
        partitions.map(|p| PartitionName {
            topic: topic.name.clone(),
            partition: p.partition,
        })
    });
    let more = faulty.filter(|name| !first.contains(name));
    let more: Vec<PartitionName> = more.take(unnamed.min(NAMES_MAX)).collect();
    first.extend(more);
    first.extend(internal.into_iter().take(INTERNAL_MAX));
    first.truncate(NAMES_MAX);
    named.first = first;
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_offsets_topic_does_not_hide_the_topics_of_users() {
        let topic = |name: &str, partitions: i32| -> Topic {
            let partition = |n| json!({ "partition": n, "replicas": [0, 1, 2], "isr": [0, 1], "leader": 0, "leader_epoch": 0 });
            serde_json::from_value(json!({
                "name": name, "id": name, "internal": name.starts_with("__"), "configs": {}, "min_insync_replicas": 2,
                "partitions": (0..partitions).map(partition).collect::<Vec<_>>(),
            }))
            .unwrap()
        };
        let topics = [topic("__offsets", 50), topic("orders", 2)];
        let mut health = Health::default();
        for topic in &topics {
            for p in &topic.partitions {
                let (topic, partition) = (topic.name.clone(), p.partition);
                health
                    .under_replicated
                    .add(|| PartitionName { topic, partition });
            }
        }
        let health = users_first(health, &topics);
        assert_eq!(
            health.under_replicated.to_string(),
            "orders-0, orders-1, __offsets-0, __offsets-1, __offsets-2 and 47 more"
        );
        assert_eq!(health.offline, Named::default());
    }
}
