//! Bodies of a shard in memory, by position, and what they weigh.
//!
//! What a snapshot has brought to the [`BodyLog`](super::body_log::BodyLog) may leave memory, the oldest first: a backlog
//! is read back in order.

use crate::cache::Cache;
use crate::pack::Packed;

#[derive(Default)]
pub(super) struct Bodies {
    cache: Cache,
    /// What the shard has below is in the log.
    logged_to: u64,
    unlogged_bytes: usize,
}

impl Bodies {
    /// For a shard whose bodies below `logged_to` are in the log.
    pub(super) fn logged(logged_to: u64) -> Self {
        Self {
            logged_to,
            ..Self::default()
        }
    }

    /// Bytes of memory.
    pub(super) fn bytes(&self) -> usize {
        self.cache.bytes()
    }

    /// About the disk space that the next snapshot needs for bodies.
    pub(super) fn unlogged_bytes(&self) -> usize {
        self.unlogged_bytes
    }

    /// How many are in memory.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.cache.since(0).count()
    }

    /// One that the shard still has is in the log where this finds none.
    pub(super) fn get(&self, position: u64) -> Option<Packed> {
        self.cache.get(position)
    }

    /// `position` is greater than all before.
    pub(super) fn insert(&mut self, position: u64, message: &Packed) {
        let before = self.bytes();
        self.cache.insert(position, message);
        self.unlogged_bytes += self.bytes() - before;
    }

    pub(super) fn remove(&mut self, position: u64) {
        let before = self.bytes();
        self.cache.remove(position);
        if position >= self.logged_to {
            self.unlogged_bytes = self.unlogged_bytes.saturating_sub(before - self.bytes());
        }
    }

    pub(super) fn has_unlogged(&self) -> bool {
        self.cache.last().is_some_and(|last| last >= self.logged_to)
    }

    /// What is not in the log yet, in order.
    pub(super) fn unlogged(&self) -> Vec<(u64, Packed)> {
        self.cache.since(self.logged_to).collect()
    }

    /// Leaves what is below `logged_to` to the log, until at most `bytes_max` are in memory.
    pub(super) fn leave(&mut self, logged_to: u64, bytes_max: usize) {
        if logged_to > self.logged_to {
            self.logged_to = logged_to;
            self.unlogged_bytes = self.cache.bytes_since(logged_to);
        }
        while self.bytes() > bytes_max
            && let Some(first) = self.cache.first().filter(|first| *first < self.logged_to)
        {
            self.cache.remove(first);
        }
    }
}

#[cfg(test)]
mod tests;
