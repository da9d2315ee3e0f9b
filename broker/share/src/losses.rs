//! Counts the records that left the log before a guarded group finished them.
//!
//! The lag of such a group misses them: the share partition moves its start past them before the next measurement.

use std::collections::HashMap;

use broker_coordinator_machine::GroupId;
use broker_metadata as metadata;
use machine::metadata::failure::named;
use machine::metadata::image::Image;
use model::{TopicId, TopicPartition};
use parking_lot::Mutex;

pub(crate) struct Losses {
    metadata: metadata::Handle,
    counts: Mutex<HashMap<(GroupId, TopicId), u64>>,
}

impl Losses {
    pub(crate) fn new(metadata: metadata::Handle) -> Self {
        Self {
            metadata,
            counts: Mutex::default(),
        }
    }

    pub(crate) fn count(&self, group: &GroupId, partition: TopicPartition, records: u64) {
        let image = self.metadata.image();
        let is_counted = |(group, topic): &(GroupId, TopicId)| {
            image.failure_policies.contains_key(group) && image.topics.contains_key(topic)
        };
        let (key, mut counts) = ((group.clone(), partition.topic), self.counts.lock());
        if !is_counted(&key) {
            return;
        }
        if !counts.contains_key(&key) {
            counts.retain(|key, _| is_counted(key));
        }
        let count = counts.entry(key).or_default();
        *count = count.saturating_add(records);
        drop(counts);
        tracing::warn!(?group, %partition, records, "a group has lost records: they left the log unfinished, and have no dead letter");
    }

    /// By group and topic. A count of 0 is listed too, so that an alert sees the first loss as an increase.
    pub(crate) fn list<'a>(&self, image: &'a Image) -> Vec<(&'a str, &'a str, u64)> {
        let counts = self.counts.lock().clone();
        let mut listed = Vec::new();
        for (group, policy) in &image.failure_policies {
            let sources = policy.sources.iter().filter(|_| policy.holds_in_place());
            for topic in sources.filter_map(|name| named(image, name)) {
                let count = counts.get(&(group.clone(), topic.id)).copied();
                listed.push((&**group, &*topic.name, count.unwrap_or(0)));
            }
        }
        listed.sort_unstable();
        listed.dedup();
        listed
    }
}
