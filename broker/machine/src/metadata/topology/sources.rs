//! Keeps a fed queue from a stream of a virtual host that is younger than the queue.
//!
//! The declaration of a fed queue checks the user's rights in the virtual hosts that exist. Without this rule, a queue could
//! wait for the topic of a future virtual host, and pass its messages on as dead letters.

use model::TopicId;

use crate::ledger::Terms;
use crate::metadata::feature::Level;
use crate::metadata::image::{Image, Queue, QueueKind};
use crate::metadata::owner::{Kind, Owned};

const VHOST_AGE_LEVEL: Level = Level(10);

pub(super) fn first_queue_id(image: &Image) -> u64 {
    match image.level >= VHOST_AGE_LEVEL {
        true => image.next_queue_id,
        false => 0,
    }
}

pub(super) fn created_at(image: &Image) -> u64 {
    match image.level >= VHOST_AGE_LEVEL {
        true => image.revision(),
        false => 0,
    }
}

pub(in crate::metadata) fn is_unknown(first_queue_id: &u64) -> bool {
    *first_queue_id == 0
}

/// Queues of resources and of ledgers are exempt, because no user of a virtual host has declared them.
pub fn is_barred(image: &Image, queue: &Queue, topic: TopicId) -> bool {
    let is_younger = |stream: &Queue| {
        let vhost = image.vhosts.get(&stream.vhost);
        stream.kind == QueueKind::Stream { topic, owned: true }
            && vhost.is_some_and(|vhost| queue.id < vhost.first_queue_id)
    };
    let object = || Owned {
        kind: Kind::Queue,
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
    };
    let streams = image.indexes().queues.streams_of(topic);
    streams.into_iter().any(|stream| is_younger(&stream))
        && !image.owners.contains_key(&object())
        && Terms::of(queue).is_none()
}
