//! Reads a leader's batches for the store, exactly as followers get them.

use std::ops::Range;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use machine::replica::producers::Producers;
use model::batch::txn::Aborted;
use model::{Epoch, Offset};
use tokio::sync::oneshot;

use super::{Commitment, Noted};
use crate::driver::Job;
use crate::{Handle, Pool, ReadError};

/// A log in one leader epoch. Every method that reads fails with [`ReadError::NotLeader`] once that epoch is over.
#[derive(Debug)]
pub struct Excerpt {
    replica: Handle,
    noted: Noted,
    readers: Pool,
    kept_from: Option<Offset>,
}

impl Excerpt {
    pub(super) fn new(replica: Handle, noted: Noted, readers: Pool) -> Self {
        Self {
            replica,
            noted,
            readers,
            kept_from: None,
        }
    }

    pub fn noted(&self) -> Noted {
        self.noted
    }

    /// # Errors
    /// [`ReadError::NotLeader`].
    pub fn commitment(&self) -> Result<Commitment, ReadError> {
        let epoch = self.noted.leader_epoch;
        let commitment = self.replica.commitment(epoch);
        commitment.ok_or(ReadError::NotLeader {
            leader: None,
            epoch,
        })
    }

    /// Each leader epoch with its first offset, and the present start of the log, below which they say nothing.
    ///
    /// # Errors
    /// [`ReadError::NotLeader`].
    pub fn epochs(&self) -> Result<(Vec<(Epoch, Offset)>, Offset), ReadError> {
        let reader = &self.replica.0.reader;
        let known = (reader.epochs(), reader.start_offset());
        self.commitment().map(|_| known)
    }

    /// Stops retention and compaction at `from`, until this is dropped or called again.
    pub fn keep_from(&mut self, from: Offset) {
        self.move_pin(Some(from));
    }

    /// Whether compaction has replaced segments since the log was noted.
    pub fn is_rewritten(&self) -> bool {
        let now = self.replica.0.pins.rewrites.load(Ordering::SeqCst);
        now != self.noted.rewrites || now % 2 == 1
    }

    /// The highest offset that was given to [`Self::found_compacted`] for this replica.
    pub fn compacted_below(&self) -> Offset {
        Offset(self.replica.0.pins.compacted_below.load(Ordering::Relaxed))
    }

    /// Remembers for later uploads that the log lacks records below `end`.
    pub fn found_compacted(&self, end: Offset) {
        let known = &self.replica.0.pins.compacted_below;
        known.fetch_max(end.0, Ordering::Relaxed);
    }

    /// Checked batches from the one that holds the start of `range`: at least one, and then as many as fit in `bytes_max`.
    /// Each element is one batch or a run of them. Delayed batches are not hidden.
    ///
    /// # Errors
    /// See [`ReadError`]. A damaged range is reported to the replica, which repairs it.
    pub async fn read(
        &self,
        Range { start, end }: Range<Offset>,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ReadError> {
        if let Some(batches) = self.replica.0.reader.read_cached(start, end, bytes_max)? {
            return self.commitment().map(|_| batches);
        }
        self.blocking(move |replica| Ok(replica.0.reader.read_until(start, end, bytes_max)?))
            .await
    }

    /// About the size of the batches in `range`.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn size_bytes(&self, range: Range<Offset>) -> Result<u64, ReadError> {
        self.blocking(move |replica| Ok(replica.0.reader.bytes_between(range)?))
            .await
    }

    /// The aborted transactions that overlap `range`.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn aborted(&self, range: Range<Offset>) -> Result<Vec<Aborted>, ReadError> {
        self.blocking(move |replica| {
            let first = range.start;
            let aborted = replica.0.aborted.overlapping(range);
            let aborted = aborted.map_err(|error| ReadError::Storage(error.to_string()))?;
            // The index drops the entries of deleted records.
            replica.0.reader.read_cached(first, first, 0)?;
            Ok(aborted)
        })
        .await
    }

    /// The leader's present producers. `None` if it has not loaded the tiered ones.
    pub(crate) async fn producers(&self) -> Result<Option<Producers>, ReadError> {
        let (partition, (answer, answered)) = (self.replica.partition(), oneshot::channel());
        let job = Job::CopyProducers { partition, answer };
        self.replica.0.mailbox.send(job);
        let producers = answered.await.ok().flatten();
        self.commitment().map(|_| producers)
    }

    async fn blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Handle) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let replica = self.replica.clone();
        let outcome = self.readers.run(move || read(&replica)).await;
        // A truncation under a later leader may look like damage.
        self.commitment()?;
        let stopped = || Err(ReadError::Storage("the broker stops".into()));
        self.replica.noting(outcome.unwrap_or_else(stopped))
    }

    fn move_pin(&mut self, to: Option<Offset>) {
        let mut excerpts = self.replica.0.pins.excerpts.lock();
        let before = std::mem::replace(&mut self.kept_from, to);
        if let Some(at) = excerpts.iter().position(|from| Some(*from) == before) {
            excerpts.swap_remove(at);
        }
        excerpts.extend(to);
    }
}

impl Drop for Excerpt {
    fn drop(&mut self) {
        self.move_pin(None);
    }
}
