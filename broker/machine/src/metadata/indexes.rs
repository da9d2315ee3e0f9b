//! Totals and reverse look-ups that follow from the image, so that no decision has to walk all objects.
//!
//! No command maintains an index itself. The indexes remember the maps that they were computed from, and follow the
//! [changes](super::changes) since. They are therefore right for any image, also one that was deserialized or edited by a
//! test. They are not serialized, and two images compare equal whatever their indexes hold.

mod partitions;
mod queues;
mod sources;

use std::fmt;
use std::sync::Arc;

use imbl::OrdMap;
use model::TopicId;

pub use self::partitions::Partitions;
pub use self::queues::Queues;
pub(super) use self::sources::Sources;
use super::changes::{Change, Configs};
use super::image::{ConfigResource, Image, Topic, Vhost};
use crate::placement::zones;

/// The indexes of one image.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Indexes {
    pub partitions: Partitions,
    pub queues: Queues,
    /// By virtual host. One without bindings has no entry.
    sources: OrdMap<Arc<str>, Sources>,
    /// Config resources with a zone rule.
    zone_rules: usize,
    basis: Basis,
}

/// The maps that the indexes describe. While these clones exist, an edit of a map gives it a new root.
#[derive(Clone, Debug, Default, PartialEq)]
struct Basis {
    topics: OrdMap<TopicId, Arc<Topic>>,
    vhosts: OrdMap<Arc<str>, Arc<Vhost>>,
    configs: OrdMap<ConfigResource, Configs>,
}

/// The indexes as of their last update. Read them with [`Image::indexes`].
#[derive(Clone, Default)]
pub struct Cached(Arc<Indexes>);

impl Image {
    /// Takes constant time after [`Image::apply`] or [`Image::update_indexes`]. Otherwise each call follows the edits since.
    pub fn indexes(&self) -> Arc<Indexes> {
        let mut indexes = Arc::clone(&self.cached.0);
        if !indexes.describe(self) {
            Arc::make_mut(&mut indexes).follow(Basis::of(self));
        }
        indexes
    }

    /// Follows the edits since the last update, and keeps the result.
    pub fn update_indexes(&mut self) -> &Indexes {
        if !self.cached.0.describe(self) {
            let basis = Basis::of(self);
            Arc::make_mut(&mut self.cached.0).follow(basis);
        }
        &self.cached.0
    }
}

impl Indexes {
    pub fn has_zone_rules(&self) -> bool {
        self.zone_rules > 0
    }

    pub(super) fn sources(&self, vhost: &str) -> Sources {
        self.sources.get(vhost).cloned().unwrap_or_default()
    }

    fn describe(&self, image: &Image) -> bool {
        self.basis.topics.ptr_eq(&image.topics)
            && self.basis.vhosts.ptr_eq(&image.vhosts)
            && self.basis.configs.ptr_eq(&image.configs)
    }

    fn follow(&mut self, after: Basis) {
        let before = std::mem::take(&mut self.basis);
        for (_, topic) in Change::both(&before.topics, &after.topics).entries() {
            for (id, partition) in topic.partitions() {
                self.partitions.follow(id, partition);
            }
        }
        for (name, vhost) in Change::both(&before.vhosts, &after.vhosts).entries() {
            for queue in vhost.queues() {
                self.queues.follow(queue);
            }
            let mut sources = self.sources.remove(name).unwrap_or_default();
            sources.follow(vhost);
            if !sources.is_empty() {
                self.sources.insert(Arc::clone(name), sources);
            }
        }
        for (_, configs) in Change::both(&before.configs, &after.configs).entries() {
            self.zone_rules += usize::from(configs.after.is_some_and(has_zone_rule));
            self.zone_rules -= usize::from(configs.before.is_some_and(has_zone_rule));
        }
        self.basis = after;
    }
}

impl Basis {
    fn of(image: &Image) -> Self {
        Self {
            topics: image.topics.clone(),
            vhosts: image.vhosts.clone(),
            configs: image.configs.clone(),
        }
    }
}

impl PartialEq for Cached {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for Cached {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cached").finish_non_exhaustive()
    }
}

fn has_zone_rule(configs: &Configs) -> bool {
    configs.keys().any(|key| key.starts_with(zones::PREFIX))
}

/// A count for each key. A count of zero has no entry.
#[derive(Clone, Debug, PartialEq)]
struct Counts<K: Ord>(OrdMap<K, usize>);

impl<K: Ord + Clone> Counts<K> {
    fn of(&self, key: &K) -> usize {
        self.0.get(key).copied().unwrap_or(0)
    }

    fn add(&mut self, key: K) {
        *self.0.entry(key).or_default() += 1;
    }

    fn remove(&mut self, key: &K) {
        match self.0.get_mut(key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.0.remove(key)),
        }
    }
}

impl<K: Ord> Default for Counts<K> {
    fn default() -> Self {
        Self(OrdMap::new())
    }
}
