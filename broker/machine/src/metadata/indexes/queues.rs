//! The queues of all virtual hosts by id, by topic and by owner, and their numbers for each host.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{BrokerId, ShardId, TopicId};
use uuid::Uuid;

use super::Counts;
use crate::metadata::changes::Change;
use crate::metadata::image::{Queue, QueueKind};
use crate::metadata::topology::feed;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Queues {
    by_id: OrdMap<u64, Arc<Queue>>,
    homes: Counts<BrokerId>,
    shards: Counts<ShardId>,
    converting: Counts<ShardId>,
    /// Fed queues, by the name of their topic.
    fed: Counts<String>,
    /// The topic and the id of each stream.
    streams: OrdSet<(Uuid, u64)>,
    /// The owner and the id of each exclusive queue.
    exclusive: OrdSet<(Uuid, u64)>,
    digest: u64,
}

impl Queues {
    pub fn get(&self, id: u64) -> Option<&Arc<Queue>> {
        self.by_id.get(&id)
    }

    /// The number of classic queues whose home is `broker`.
    pub fn on_broker(&self, broker: BrokerId) -> usize {
        self.homes.of(&broker)
    }

    /// The number of quorum queues in `shard`.
    pub fn in_shard(&self, shard: ShardId) -> usize {
        self.shards.of(&shard)
    }

    /// The number of classic queues that are becoming quorum queues in `shard`.
    pub fn converting_to(&self, shard: ShardId) -> usize {
        self.converting.of(&shard)
    }

    /// Whether a queue is fed from the topic of this name, or waits for it.
    pub fn is_source(&self, topic: &str) -> bool {
        self.fed.0.contains_key(topic)
    }

    /// The streams that show `topic`, by virtual host and name.
    pub fn streams_of(&self, topic: TopicId) -> Vec<Arc<Queue>> {
        self.under(&self.streams, topic.0)
    }

    /// The exclusive queues of one connection, by virtual host and name.
    pub fn owned_by(&self, owner: Uuid) -> Vec<Arc<Queue>> {
        self.under(&self.exclusive, owner)
    }

    /// Changes when a queue that is neither exclusive nor auto-delete is declared, overridden or deleted. Builds may differ
    /// in it, so no command may depend on it.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    pub(super) fn follow(&mut self, change: Change<&Arc<Queue>>) {
        if let Some(before) = change.before {
            self.remove(before);
        }
        if let Some(after) = change.after {
            self.add(after);
        }
    }

    fn add(&mut self, queue: &Arc<Queue>) {
        self.by_id.insert(queue.id, Arc::clone(queue));
        match queue.kind {
            QueueKind::Classic { home } => self.homes.add(home),
            QueueKind::Quorum { shard } => self.shards.add(shard),
            QueueKind::Stream { topic, .. } => drop(self.streams.insert((topic.0, queue.id))),
        }
        if let Some(shard) = queue.converting_to {
            self.converting.add(shard);
        }
        if let Some(topic) = feed::source(&queue.arguments) {
            self.fed.add(topic.to_owned());
        }
        if let Some(owner) = queue.exclusive {
            self.exclusive.insert((owner, queue.id));
        }
        self.digest ^= digest(queue);
    }

    fn remove(&mut self, queue: &Queue) {
        self.by_id.remove(&queue.id);
        match queue.kind {
            QueueKind::Classic { home } => self.homes.remove(&home),
            QueueKind::Quorum { shard } => self.shards.remove(&shard),
            QueueKind::Stream { topic, .. } => drop(self.streams.remove(&(topic.0, queue.id))),
        }
        if let Some(shard) = queue.converting_to {
            self.converting.remove(&shard);
        }
        if let Some(topic) = feed::source(&queue.arguments) {
            self.fed.remove(&topic.to_owned());
        }
        if let Some(owner) = queue.exclusive {
            self.exclusive.remove(&(owner, queue.id));
        }
        self.digest ^= digest(queue);
    }

    fn under(&self, index: &OrdSet<(Uuid, u64)>, key: Uuid) -> Vec<Arc<Queue>> {
        let ids = index.range((key, 0)..=(key, u64::MAX));
        let mut queues: Vec<_> = ids.filter_map(|(_, id)| self.get(*id)).cloned().collect();
        queues.sort_by(|a, b| (&a.vhost, &a.name).cmp(&(&b.vhost, &b.name)));
        queues
    }
}

/// A queue's id is never used again, and of its declaration only the overrides and the type change.
fn digest(queue: &Queue) -> u64 {
    if queue.exclusive.is_some() || queue.auto_delete {
        return 0;
    }
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(queue.id);
    hasher.write_u8(u8::from(queue.converting_to.is_some()) + 2 * u8::from(queue.was_classic()));
    if let Some(overrides) = &queue.overrides {
        hasher.write(format!("{overrides:?}").as_bytes());
    }
    hasher.finish()
}
