//! The differences between two images, found in time proportional to their number.
//!
//! An image shares every unchanged node of its maps with its predecessors, and the comparison skips shared nodes. The two
//! images need not be consecutive. Images that share nothing, as after a snapshot, are compared entry by entry.
//!
//! `OrdMap::diff` compares the values of each unshared leaf with `==`, also the unchanged ones. Every value in an image
//! must therefore compare quickly with its own clone. `imbl::Vector` does not, so [`Topic`] has its own `PartialEq`.

use std::sync::Arc;

use imbl::ordmap::DiffItem;
use imbl::{OrdMap, Vector};
use model::{TopicId, TopicPartition};

use super::image::{ConfigResource, Image, Partition, Queue, Topic, Vhost};
use super::link::{Link, Mirror};

#[cfg(test)]
mod tests;

/// The dynamic configs of one resource.
pub type Configs = OrdMap<Arc<str>, Arc<str>>;

/// The differences between an earlier image and a later one. Each method compares when its result is iterated.
#[derive(Clone, Copy)]
pub struct Changes<'a> {
    before: &'a Image,
    after: &'a Image,
}

/// One object in both images. `before` is `None` for a created object, and `after` for a deleted one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<T> {
    pub before: Option<T>,
    pub after: Option<T>,
}

impl<'a> Changes<'a> {
    pub fn between(before: &'a Image, after: &'a Image) -> Self {
        Self { before, after }
    }

    /// Includes the topics in which only a partition differs.
    pub fn topics(self) -> impl Iterator<Item = (TopicId, Change<&'a Arc<Topic>>)> {
        let topics = Change::both(&self.before.topics, &self.after.topics).entries();
        topics.map(|(id, change)| (*id, change))
    }

    pub fn partitions(self) -> impl Iterator<Item = (TopicPartition, Change<&'a Arc<Partition>>)> {
        self.topics().flat_map(|(_, topic)| topic.partitions())
    }

    pub fn configs(self) -> impl Iterator<Item = (&'a ConfigResource, Change<&'a Configs>)> {
        Change::both(&self.before.configs, &self.after.configs).entries()
    }

    /// A link that was created again is one change, with another [`Link::id`] on each side.
    pub fn links(self) -> impl Iterator<Item = (&'a Arc<str>, Change<&'a Arc<Link>>)> {
        Change::both(&self.before.links.by_name, &self.after.links.by_name).entries()
    }

    /// Includes promoted mirrors.
    pub fn mirrors(self) -> impl Iterator<Item = (TopicId, Change<&'a Arc<Mirror>>)> {
        let mirrors = Change::both(&self.before.links.mirrors, &self.after.links.mirrors);
        mirrors.entries().map(|(id, change)| (*id, change))
    }

    /// Includes the virtual hosts in which only a queue, an exchange or a binding differs.
    pub fn vhosts(self) -> impl Iterator<Item = (&'a Arc<str>, Change<&'a Arc<Vhost>>)> {
        Change::both(&self.before.vhosts, &self.after.vhosts).entries()
    }

    /// Both sides of a change have the same id. A queue that was declared again is a deletion and then a creation.
    pub fn queues(self) -> impl Iterator<Item = Change<&'a Arc<Queue>>> {
        self.vhosts().flat_map(|(_, vhost)| vhost.queues())
    }
}

// === impl Change ===

impl<T> Change<T> {
    pub fn both(before: T, after: T) -> Self {
        Self {
            before: Some(before),
            after: Some(after),
        }
    }

    pub fn map<U>(self, part: impl Fn(T) -> U) -> Change<U> {
        Change {
            before: self.before.map(&part),
            after: self.after.map(&part),
        }
    }

    /// The object as it was last seen.
    pub fn latest(self) -> Option<T> {
        self.after.or(self.before)
    }

    fn created(after: T) -> Self {
        Self {
            before: None,
            after: Some(after),
        }
    }

    fn deleted(before: T) -> Self {
        Self {
            before: Some(before),
            after: None,
        }
    }
}

impl<'a, K: Ord, V: PartialEq> Change<&'a OrdMap<K, V>> {
    /// The entries that differ, by key. A missing map counts as empty.
    pub fn entries(self) -> impl Iterator<Item = (&'a K, Change<&'a V>)> {
        let Self { before, after } = self;
        let mut compared = before.zip(after).map(|(before, after)| before.diff(after));
        let mut whole = before.xor(after).map(OrdMap::iter);
        std::iter::from_fn(move || {
            if let Some(whole) = &mut whole {
                let (key, value) = whole.next()?;
                return Some((key, self.map(|_| value)));
            }
            Some(match compared.as_mut()?.next()? {
                DiffItem::Add(key, value) => (key, Change::created(value)),
                DiffItem::Update { old, new } => (new.0, Change::both(old.1, new.1)),
                DiffItem::Remove(key, value) => (key, Change::deleted(value)),
            })
        })
    }
}

impl<'a, A: Clone + PartialEq> Change<&'a Vector<A>> {
    /// The items that differ, by position. A shared chunk of 64 items costs one comparison of addresses.
    fn items(self) -> impl Iterator<Item = (usize, Change<&'a A>)> {
        let chunks = |side: Option<&'a Vector<A>>| side.into_iter().flat_map(Vector::leaves);
        let (mut old_chunks, mut new_chunks) = (chunks(self.before), chunks(self.after));
        let (mut old, mut new): (&'a [A], &'a [A]) = (&[], &[]);
        let mut position = 0;
        std::iter::from_fn(move || {
            loop {
                if old.is_empty() {
                    old = old_chunks.next().unwrap_or_default();
                }
                if new.is_empty() {
                    new = new_chunks.next().unwrap_or_default();
                }
                if old.is_empty() && new.is_empty() {
                    return None;
                }
                if std::ptr::eq(old, new) {
                    position += old.len();
                    (old, new) = (&[], &[]);
                    continue;
                }
                let (before, after) = (old.split_off_first(), new.split_off_first());
                position += 1;
                if before != after {
                    return Some((position - 1, Change { before, after }));
                }
            }
        })
    }
}

impl<'a> Change<&'a Arc<Topic>> {
    /// The partitions of this topic that differ.
    pub fn partitions(self) -> impl Iterator<Item = (TopicPartition, Change<&'a Arc<Partition>>)> {
        let topic = self.latest().map(|topic| topic.id);
        let partitions = self.map(|topic| &topic.partitions).items();
        partitions.filter_map(move |(number, change)| {
            let (topic, partition) = (topic?, i32::try_from(number).ok()?);
            Some((TopicPartition { topic, partition }, change))
        })
    }
}

impl<'a> Change<&'a Arc<Vhost>> {
    /// The queues of this virtual host that differ, as in [`Changes::queues`].
    pub fn queues(self) -> impl Iterator<Item = Change<&'a Arc<Queue>>> {
        let by_name = self.map(|vhost| &vhost.queues).entries();
        let by_id = by_name.flat_map(|(_, change)| match change.before.zip(change.after) {
            Some((before, after)) if before.id != after.id => {
                [Some(Change::deleted(before)), Some(Change::created(after))]
            }
            _ => [Some(change), None],
        });
        by_id.flatten()
    }

    /// Whether the virtual host is in both images and has other policies. Any of its queues may have other arguments then.
    pub fn has_other_policies(self) -> bool {
        self.before.zip(self.after).is_some_and(|(before, after)| {
            before.policies != after.policies || before.operator_policies != after.operator_policies
        })
    }
}

impl PartialEq for Topic {
    fn eq(&self, other: &Self) -> bool {
        let Self {
            id,
            name,
            internal,
            partitions,
            due_up_to_ms,
        } = self;
        (id, name, internal, due_up_to_ms)
            == (&other.id, &other.name, &other.internal, &other.due_up_to_ms)
            && partitions.len() == other.partitions.len()
            && Change::both(partitions, &other.partitions)
                .items()
                .next()
                .is_none()
    }
}

/// With `Eq`, two `Arc`s of one allocation are equal without a comparison of their contents.
impl Eq for Topic {}
