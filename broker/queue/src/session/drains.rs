//! Holds back the deliveries of consumers that take a backlog, while the budget of background work says so.
//!
//! A held delivery is neither written nor settled, so its host gives that consumer no more than its window. Hosts do not
//! know of the pause, and all else that the session hears passes.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_runtime::background;
use broker_runtime::clock::now;
use broker_runtime::idle::BoxedMap;
use machine::metadata::image::{Queue, QueueKind};
use machine::queue::{Config, Kind};
use tokio::time::Instant;

use super::{Caller, Shared};
use crate::links::Links;
use crate::mailbox::Waiting;
use crate::pacing::Drain;
use crate::protocol::{Delivered, Response, Stats};

/// A queue has a backlog if its next message has waited for this long.
const BACKLOG_AGE_MS: u64 = 1_000;
/// A pause counts towards the timeout of the held deliveries. A consumer with a shorter timeout never pauses.
const TIMEOUT_MS_MIN: u64 = 60_000;

pub(super) struct Drains {
    caller: Caller,
    consumers: BoxedMap<u32, Drain>,
    paused: BTreeMap<u32, Paused>,
}

struct Paused {
    until: Instant,
    held: Vec<Waiting>,
}

impl Drains {
    pub(super) fn new(caller: Caller) -> Self {
        Self {
            caller,
            consumers: BoxedMap::default(),
            paused: BTreeMap::new(),
        }
    }

    /// When the next pause ends.
    pub(super) fn due(&self) -> Option<Instant> {
        self.paused.values().map(|paused| paused.until).min()
    }

    /// Returns what the front is to hear now. Each consumer's responses keep their order.
    pub(super) fn pass(
        &mut self,
        shared: &Shared,
        links: &Links,
        arrived: Vec<Waiting>,
    ) -> Vec<Waiting> {
        let passed = self.hold(arrived);
        for (consumer, deliveries) in deliveries_in(&passed) {
            if !self.consumers.contains_key(&consumer) {
                self.forget_ended(shared);
            }
            let new = || Drain::new(links, background::Kind::Drain);
            let drain = self.consumers.get_or_insert_with(consumer, new);
            let bytes = deliveries.iter().map(|one| one.message.encoded().len());
            drain.add(deliveries.len(), bytes.sum());
        }
        for (consumer, deliveries) in deliveries_in(&passed) {
            let Some(drain) = self.consumers.get_mut(&consumer) else {
                continue;
            };
            if let Some(until) = drain.pause(links) {
                let held = Vec::new();
                self.paused.insert(consumer, Paused { until, held });
            }
            if drain.wants_measurement()
                && let Some((queue, config)) = queue_of(shared, links, consumer)
            {
                let expires = |one: &Delivered| one.message.open().0.expiration.is_some();
                let may_wait = may_wait(&config) && !deliveries.iter().any(expires);
                let caller = self.caller.clone();
                drain.measure(links, async move {
                    if !may_wait {
                        return None;
                    }
                    backlog(&config, &caller.stats(&queue).await.ok()?)
                });
            }
        }
        passed
    }

    fn hold(&mut self, arrived: Vec<Waiting>) -> Vec<Waiting> {
        if self.paused.is_empty() {
            return arrived;
        }
        let (now, mut passed) = (now(), Vec::new());
        self.paused.retain(|_, paused| {
            if paused.until <= now {
                passed.append(&mut paused.held);
            }
            paused.until > now
        });
        for waiting in arrived {
            match waiting.response {
                Response::Deliver { consumer, .. }
                | Response::Balance { consumer, .. }
                | Response::Activity { consumer, .. } => {
                    if let Some(paused) = self.paused.get_mut(&consumer) {
                        paused.held.push(waiting);
                        continue;
                    }
                }
                Response::Cancelled { consumer, .. } | Response::TimedOut { consumer, .. } => {
                    if let Some(paused) = self.paused.remove(&consumer) {
                        passed.extend(paused.held);
                    }
                }
                _ => {}
            }
            passed.push(waiting);
        }
        passed
    }

    /// The consumers of a closed channel have no last event. They are searched for once they are the majority.
    fn forget_ended(&mut self, shared: &Shared) {
        let attached = shared.consumers.lock();
        if self.consumers.len() > 2 * attached.len() {
            self.consumers
                .retain(|consumer, _| attached.contains_key(consumer));
        }
    }
}

fn deliveries_in(responses: &[Waiting]) -> impl Iterator<Item = (u32, &[Delivered])> {
    responses
        .iter()
        .filter_map(|waiting| match &waiting.response {
            Response::Deliver {
                consumer,
                deliveries,
            } => Some((*consumer, deliveries.as_slice())),
            _ => None,
        })
}

/// The consumer's queue, and that queue's config with the consumer's own timeout. `None` for a stream, which paces itself.
fn queue_of(shared: &Shared, links: &Links, consumer: u32) -> Option<(Arc<Queue>, Config)> {
    let (queue, timeout_ms) = {
        let consumers = shared.consumers.lock();
        let attached = consumers.get(&consumer)?;
        (attached.queue.clone(), attached.resume.timeout_ms)
    };
    let kind = match queue.kind {
        QueueKind::Classic { .. } => Kind::Classic,
        QueueKind::Quorum { .. } => Kind::Quorum,
        QueueKind::Stream { .. } => return None,
    };
    let image = links.image();
    let current = crate::moving::current(&image, &queue)?;
    let (mut config, _) = Config::fitting(kind, &links.policies().arguments_of(&image, current));
    if let Some(timeout_ms) = timeout_ms {
        config.consumer_timeout_ms = (timeout_ms > 0).then_some(timeout_ms);
    }
    Some((queue, config))
}

/// Whether a pause lets neither a message expire nor a delivery time out.
fn may_wait(config: &Config) -> bool {
    let timeout_ms = config.consumer_timeout_ms;
    config.message_ttl_ms.is_none() && timeout_ms.is_none_or(|ms| ms >= TIMEOUT_MS_MIN)
}

/// The ready messages, if they are a backlog. A queue near its limit has none, because a pause could make it overflow.
fn backlog(config: &Config, stats: &Stats) -> Option<u64> {
    let has_room = |used: u64, max: Option<u64>| max.is_none_or(|max| used < max / 2);
    let is_backlog = stats.oldest_ready_age_ms >= BACKLOG_AGE_MS
        && has_room(stats.ready, config.length_max)
        && has_room(stats.ready_bytes, config.length_bytes_max);
    is_backlog.then_some(stats.ready)
}
