//! Identifies a counter or a series in 8 bytes, however long its object's name is.

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;

/// A hash with a secret of this process, so that clients cannot choose names that collide. It is never sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Key(u64);

impl Key {
    pub(crate) fn of(name: impl Hash) -> Self {
        static SECRET: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        Self(SECRET.hash_one(name))
    }

    /// The key of an object's nth figure.
    pub(crate) fn nth(self, n: u64) -> Self {
        Self(self.0.wrapping_add(n))
    }
}
