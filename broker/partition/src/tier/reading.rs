//! A replica's reads and searches below its local start.

use std::sync::Arc;
use std::time::Duration;

use machine::metadata::tier::Tier;
use model::Offset;
use tokio::time::timeout;

use super::Precision;
use super::cache::Log;
use super::damage::Failure;
use super::loading::Stored;
use super::piece::Piece;
use crate::handle::Snapshot;
use crate::{Handle, Pool, Read, ReadData, ReadError, Role, TimedOffset, read};

/// A waiting reader asks again after this time, also if nothing has woken it.
const ASK_INTERVAL: Duration = Duration::from_secs(1);

/// The result of looking for the batches of a read that the local log has refused.
pub(crate) enum Found {
    /// The read ends before its first batch.
    Nothing(ReadData),
    Loaded(Loaded),
}

/// A read whose block is in memory.
pub(crate) struct Loaded {
    stored: Stored,
    piece: Arc<Piece>,
    data: ReadData,
    limit: Offset,
}

impl Handle {
    /// As [`Self::read`], but waits for the object store, and reads the disk on `readers`. The caller bounds the wait.
    ///
    /// # Errors
    /// See [`ReadError`]. It is never [`ReadError::Loading`].
    pub async fn read_anywhere(&self, read: Read, readers: &Pool) -> Result<ReadData, ReadError> {
        let mut progress = None;
        loop {
            match self.read_present(read, readers).await {
                Err(ReadError::Loading) => {}
                outcome => return outcome,
            }
            match &mut progress {
                // The block may have arrived before the subscription.
                None => progress = Some(self.progress()),
                Some(progress) => drop(timeout(ASK_INTERVAL, progress.changed()).await),
            }
        }
    }

    /// As [`Self::read`], and reads the disk on `readers`.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn read_present(&self, read: Read, readers: &Pool) -> Result<ReadData, ReadError> {
        if let Some(data) = self.read_cached(read)? {
            return Ok(data);
        }
        self.on(readers, move |replica| replica.read(read)).await
    }

    /// Whether `offset` lies below the local log. Readers get such records from the object store, or not at all.
    pub fn is_below_local(&self, offset: Offset) -> bool {
        offset < self.0.reader.start_offset()
    }

    /// As [`Self::offset_for_time`], over the whole log. The caller bounds the wait for the object store.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn search_time(
        &self,
        timestamp: i64,
        precision: Precision,
        readers: &Pool,
    ) -> Result<Option<TimedOffset>, ReadError> {
        loop {
            let local_start = self.0.reader.start_offset();
            if let Some(tier) = self.0.tier().filter(|tier| tier.start < local_start) {
                let now = self.0.snapshot.read().clone();
                if let Some(stored) = self.stored(&now, &tier, local_start) {
                    let remote = &self.0.remote;
                    let found = remote.first_at(&stored, timestamp, precision, readers);
                    if let Some(found) = found.await? {
                        return Ok(Some(found));
                    }
                }
                if tier.end() < local_start {
                    return Err(self.lacks(&now, tier.end(), local_start));
                }
            }
            let found = self.on(readers, move |replica| replica.offset_for_time(timestamp));
            let found = found.await;
            if !self.has_moved_to_store(local_start) {
                return found;
            }
        }
    }

    /// As [`Self::max_timestamp`], over the whole log. The caller bounds the wait for the object store.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub async fn search_newest(&self, readers: &Pool) -> Result<Option<TimedOffset>, ReadError> {
        let local = self.on(readers, Self::max_timestamp).await?;
        // With a delivery delay the last readable batch is the newest.
        let is_final = local.is_some() && self.delivery_delay_ms() > 0;
        let Some(stored) = self.stored_now().filter(|_| !is_final) else {
            return Ok(local);
        };
        let since = local.map_or(0, |local| local.timestamp);
        let Some(newest) = self.0.remote.newest_time(&stored, since, readers).await? else {
            return Ok(local);
        };
        let first = self.search_time(newest, Precision::Record, readers).await?;
        Ok(first.or(local))
    }

    /// An estimate of the time of a record that only the object store has, in milliseconds since 1970. It downloads no
    /// records and never waits. It is `None` at first, while the footer is loaded.
    pub fn estimate_time(&self, offset: Offset) -> Option<i64> {
        let stored = self.stored_now().filter(|of| offset.0 < of.manifest.end)?;
        self.0.remote.estimate_time(&stored, offset)
    }

    /// Looks in the object store for a read that the local log has refused. Any other refusal is returned as it is.
    pub(crate) fn find_stored(
        &self,
        now: &Snapshot,
        read: &Read,
        refusal: ReadError,
    ) -> Result<Found, ReadError> {
        let ReadError::OffsetOutOfRange { start, end } = refusal else {
            return Err(refusal);
        };
        // In this order, because a replica deletes only what the tier has.
        let local_start = self.0.reader.start_offset();
        let Some(tier) = self.0.tier() else {
            return Err(refusal);
        };
        if !(tier.start..start.min(local_start)).contains(&read.offset) {
            let start = tier.start;
            return Err(ReadError::OffsetOutOfRange { start, end });
        }
        let (data, limit) = (
            read::empty(now, read, tier.start),
            read::limit(now, read, end),
        );
        if read.offset >= limit {
            return Ok(Found::Nothing(data));
        }
        let stored = self.stored(now, &tier, local_start);
        let Some(stored) = stored.filter(|_| read.offset < tier.end()) else {
            return Err(self.lacks(now, tier.end(), local_start));
        };
        let shared = Arc::downgrade(&self.0);
        let wake = move || {
            if let Some(shared) = shared.upgrade() {
                shared.progress.send_modify(|_| {});
            }
        };
        let piece = self.0.remote.piece(&stored, read.offset, wake)?;
        Ok(Found::Loaded(Loaded {
            stored,
            piece,
            data,
            limit,
        }))
    }

    /// Copies the batches out of their block.
    pub(crate) fn read_stored(&self, found: Found, read: &Read) -> Result<ReadData, ReadError> {
        let Loaded {
            stored,
            piece,
            mut data,
            limit,
        } = match found {
            Found::Nothing(data) => return Ok(data),
            Found::Loaded(loaded) => loaded,
        };
        let part = self.0.remote.read(&stored, &piece, read, limit)?;
        if !part.run.is_empty() {
            (data.batches, data.aborted) = (vec![part.run], part.aborted);
        }
        Ok(data)
    }

    fn stored_now(&self) -> Option<Stored> {
        let local_start = self.0.reader.start_offset();
        let tier = self.0.tier().filter(|tier| tier.start < local_start)?;
        self.stored(&self.0.snapshot.read(), &tier, local_start)
    }

    fn stored(&self, now: &Snapshot, tier: &Tier, local_start: Offset) -> Option<Stored> {
        Some(Stored {
            log: self.log(now),
            manifest: tier.manifest?,
            offsets: tier.start..local_start,
        })
    }

    fn log(&self, now: &Snapshot) -> Log {
        Log {
            partition: self.0.partition,
            epoch: now.leader_epoch,
        }
    }

    /// Neither the manifest nor the local log has these offsets. A follower's metadata may only be late.
    fn lacks(&self, now: &Snapshot, from: Offset, to: Offset) -> ReadError {
        match now.role {
            Role::Leader => self
                .0
                .remote
                .failure(self.log(now), Failure::hole(from..to)),
            Role::Follower => ReadError::NotLeader {
                leader: now.leader,
                epoch: now.leader_epoch,
            },
        }
    }

    fn has_moved_to_store(&self, local_start: Offset) -> bool {
        self.0.reader.start_offset() != local_start && self.0.tier().is_some()
    }

    async fn on<T: Send + 'static>(
        &self,
        readers: &Pool,
        read: impl FnOnce(&Self) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let replica = self.clone();
        let outcome = readers.run(move || read(&replica)).await;
        // The broker stops.
        outcome.unwrap_or_else(|| {
            let epoch = self.0.snapshot.read().leader_epoch;
            let leader = None;
            Err(ReadError::NotLeader { leader, epoch })
        })
    }
}
