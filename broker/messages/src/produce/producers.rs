//! Idle producer ids. A partition remembers a limited number of producers, so a new id for each request would displace those
//! of Kafka clients.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use model::TopicPartition;
use parking_lot::Mutex;

/// Beyond this, all are forgotten. That also removes those of deleted topics.
const PARTITIONS_MAX: usize = 1 << 13;
const IDLE_PER_PARTITION_MAX: usize = 16;
/// A producer retires long before its sequence wraps.
const SEQUENCE_MAX: i32 = 1 << 30;

#[derive(Default)]
pub(crate) struct Producers {
    idle: Mutex<HashMap<TopicPartition, Vec<Producer>>>,
    requests: AtomicUsize,
}

#[derive(Clone, Copy)]
pub(super) struct Producer {
    pub(super) id: i64,
    pub(super) sequence: i32,
}

impl Producers {
    pub(super) fn take(&self, place: TopicPartition) -> Option<Producer> {
        self.idle.lock().get_mut(&place)?.pop()
    }

    /// Only for a producer whose last batch was answered.
    pub(super) fn put_back(&self, place: TopicPartition, producer: Producer) {
        let mut idle = self.idle.lock();
        if idle.len() > PARTITIONS_MAX {
            idle.clear();
        }
        let producers = idle.entry(place).or_default();
        if producers.len() < IDLE_PER_PARTITION_MAX && producer.sequence < SEQUENCE_MAX {
            producers.push(producer);
        }
    }

    pub(super) fn next_turn(&self) -> usize {
        self.requests.fetch_add(1, Ordering::Relaxed)
    }
}
