//! Keeps `sendfile` and changes to a segment's cached pages apart.
//!
//! `sendfile` copies nothing. The socket refers to the pages until the other side has taken the bytes, and the broker
//! does not learn when that is. A change that drops or rewrites pages therefore has two duties:
//!
//! - It makes all ranges stale that were checked before it ([`Sending::pause`]).
//! - It leaves pages alone that were sent ([`Sending::has_sent`]).

use std::sync::{
    PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
    atomic::{AtomicI64, Ordering},
};

use model::Offset;

/// Counts the changes to a segment's pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version(u64);

/// Readers and senders never wait for the lock. They copy the bytes instead.
#[derive(Debug, Default)]
pub(crate) struct Sending {
    version: RwLock<Version>,
    /// No batch at or above this offset was sent from the file.
    sent_upto: AtomicI64,
}

impl Sending {
    /// `None` during a pause.
    pub(crate) fn version(&self) -> Option<Version> {
        self.version.try_read().ok().map(|version| *version)
    }

    /// Allows sending batches below `upto` while the guard lives, unless the pages have changed since `checked`.
    pub(crate) fn begin(
        &self,
        checked: Version,
        upto: Offset,
    ) -> Option<RwLockReadGuard<'_, Version>> {
        let version = self.version.try_read().ok().filter(|v| **v == checked)?;
        self.sent_upto.fetch_max(upto.0, Ordering::Relaxed);
        Some(version)
    }

    /// Makes all ranges stale. No range is made or sent while the guard lives.
    pub(crate) fn pause(&self) -> RwLockWriteGuard<'_, Version> {
        let mut version = self.version.write().unwrap_or_else(PoisonError::into_inner);
        version.0 += 1;
        version
    }

    /// Whether a socket may refer to a batch with a record at `offset` or later. Call it during a pause.
    pub(crate) fn has_sent(&self, offset: Offset) -> bool {
        self.sent_upto.load(Ordering::Relaxed) > offset.0
    }

    /// The segment has another file, of which nothing was sent. Call it during a pause.
    pub(crate) fn reset(&self) {
        self.sent_upto.store(0, Ordering::Relaxed);
    }
}
