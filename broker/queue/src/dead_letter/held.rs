//! At-least-once dead letters that route to no queue. Their queue keeps the bodies; only the positions wait here.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use imbl::OrdMap;
use machine::metadata::image::{Image, Vhost};
use roaring::RoaringTreemap;
use tokio::time::Instant;

use super::Dead;
use crate::protocol::QueueId;

/// Least time between two looks at the topology.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Each letter adds this to the interval, since a retry reads its body again.
const INTERVAL_PER_LETTER: Duration = Duration::from_micros(100);
/// Letters are retried after this long even if the topology has not changed. RabbitMQ has the same interval.
const RETRY_INTERVAL: Duration = Duration::from_secs(180);

pub(super) struct Held {
    positions: BTreeMap<QueueId, RoaringTreemap>,
    /// The topology by which the first of them was routed.
    vhosts: OrdMap<Arc<str>, Arc<Vhost>>,
    since: Instant,
    checked_at: Instant,
    count: u32,
}

impl Held {
    pub(super) fn new(image: &Image, now: Instant) -> Self {
        Self {
            positions: BTreeMap::new(),
            vhosts: image.vhosts.clone(),
            since: now,
            checked_at: now,
            count: 0,
        }
    }

    /// True if it is the first letter of its queue.
    pub(super) fn add(&mut self, dead: &Dead) -> bool {
        let positions = self.positions.entry(dead.queue.id).or_default();
        positions.insert(dead.position);
        self.count = self.count.saturating_add(1);
        positions.len() == 1
    }

    /// When to call [`Self::is_due`] next.
    pub(super) fn check_at(&self) -> Instant {
        self.checked_at + (INTERVAL_PER_LETTER * self.count).max(CHECK_INTERVAL)
    }

    /// Whether the letters are to be routed again.
    pub(super) fn is_due(&mut self, image: &Image, now: Instant) -> bool {
        self.checked_at = now;
        !self.vhosts.ptr_eq(&image.vhosts) || now >= self.since + RETRY_INTERVAL
    }

    pub(super) fn into_letters(self) -> Vec<(QueueId, u64)> {
        let queues = self.positions.into_iter();
        let letters = queues.flat_map(|(id, of)| of.into_iter().map(move |at| (id, at)));
        letters.collect()
    }
}
