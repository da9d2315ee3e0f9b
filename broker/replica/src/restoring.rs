//! Writes a log from a backup, as a follower copies it. Every record of it is committed.
//!
//! The files beside the log are written too, so the first start does not read all of it. The caller syncs, and removes a
//! log that it has not finished.

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use commitlog::{Config, Error};
use machine::replica::producers::Producers;
use machine::replica::transactions::Open;
use machine::replica::{Membership, Rules};
use model::batch::txn::{Marker, Producer};
use model::{BrokerId, Epoch, Offset, TopicPartition, batch};

use crate::producers::Snapshot;
use crate::{Gaps, Local, Opening, Timing, Watermarks};

/// A sync opens the indexes of all segments that were closed since the last one, so syncs must not be rare.
const SYNC_BYTES: u64 = 1 << 20;
/// A high watermark is lowered to the end of its log.
const ALL_COMMITTED: Offset = Offset(i64::MAX);

/// A log that is being restored.
#[derive(Debug)]
pub struct Restoring {
    local: Local,
    start: Offset,
    keeps_producers: bool,
}

impl Restoring {
    /// Begins an empty log at `start`. `directory` must not exist.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn begin(
        partition: TopicPartition,
        directory: PathBuf,
        log: Config,
        watermarks: Arc<Watermarks>,
        start: Offset,
    ) -> Result<Self, Error> {
        watermarks.forget(partition);
        let mut log = Self::open(partition, directory, log, watermarks)?;
        if start > Offset(0) {
            log.local.log.reset_to(start)?;
            log.local.machine.copied(log.local.ends(), start);
        }
        Ok(Self { start, ..log })
    }

    /// Opens a log that an earlier restore has written, to continue it.
    ///
    /// # Errors
    /// The log is damaged, or the disk refuses.
    pub fn resume(
        partition: TopicPartition,
        directory: PathBuf,
        log: Config,
        watermarks: Arc<Watermarks>,
    ) -> Result<Self, Error> {
        watermarks.note(partition, ALL_COMMITTED);
        let opened = Self::open(partition, directory, log, watermarks.clone());
        match &opened {
            Ok(log) => watermarks.note(partition, log.end_offset()),
            Err(_) => watermarks.forget(partition),
        }
        opened
    }

    fn open(
        partition: TopicPartition,
        directory: PathBuf,
        log: Config,
        watermarks: Arc<Watermarks>,
    ) -> Result<Self, Error> {
        // The replica never gets a role, so it uses neither its rules nor its timing.
        let opening = Opening {
            this: BrokerId(-1),
            partition,
            directory,
            membership: &Membership::default(),
            rules: Rules {
                in_sync_min: 1,
                lag_max_ms: i64::MAX,
                synced_only: false,
            },
            log,
            timing: Timing {
                sync_ms: i64::MAX,
                sync_bytes: u64::MAX,
                sync_timeout_ms: i64::MAX,
            },
            watermarks,
            damaged: false,
            wall_ms: 0,
        };
        let local = opening.open()?;
        Ok(Self {
            start: local.log.start_offset(),
            local,
            keeps_producers: true,
        })
    }

    pub fn directory(&self) -> &Path {
        self.local.directory()
    }

    pub fn end_offset(&self) -> Offset {
        self.local.log.end_offset()
    }

    /// Appends whole batches. The first batch of the log may begin below its start.
    ///
    /// # Errors
    /// A batch is damaged or out of order, or the disk refuses.
    pub fn append(&mut self, batches: Vec<Bytes>) -> Result<(), Error> {
        let local = &mut self.local;
        local.copy(batches, ALL_COMMITTED, (self.start, &Gaps::default()), 0)?;
        local.holding.settle(local.log.end_offset());
        if local.log.unsynced_bytes() >= SYNC_BYTES {
            local.log.sync()?;
        }
        Ok(())
    }

    /// # Errors
    /// The disk refuses.
    pub fn sync(&mut self) -> Result<(), Error> {
        self.local.uncounted_bytes += self.local.log.unsynced_bytes().max(1);
        self.local.log.sync()
    }

    /// Deletes the records below `start`. Their producers are written down first.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn trim(&mut self, start: Offset) -> Result<(), Error> {
        if start <= self.start {
            return Ok(());
        }
        self.sync()?;
        self.local.store_producers();
        self.start = start;
        self.append(Vec::new())?;
        self.local.log.remove_retired(i64::MAX)
    }

    /// As [`Local::sweep`], without retention.
    pub fn tend(&mut self, wall_ms: i64, producers_since_ms: i64) {
        (self.local).sweep_below(Offset(0), wall_ms, wall_ms, producers_since_ms);
    }

    /// Takes over the producers of the tiered records below the log's start. `older` is from the slab that ends there or later.
    pub fn inherit(&mut self, older: Producers) {
        self.local.machine.inherit_producers(older, self.start);
    }

    /// Makes this the log of a new topic, of which no coordinator and no producer knows.
    ///
    /// Each open transaction gets its marker, in the order of the producer ids. The producers are forgotten: one that is
    /// still running begins a new sequence here, and its first batches must not pass for duplicates.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn detach(
        &mut self,
        is_committed: impl Fn(Producer) -> bool,
        timestamp: i64,
    ) -> Result<(), Error> {
        self.keeps_producers = false;
        let epoch = self.local.reader.latest_epoch().unwrap_or(Epoch(0));
        let open = self.local.machine.producers().transactions().open();
        let place = |(open, offset): (&Open, i64)| {
            let marker = Marker {
                producer: open.producer,
                is_commit: is_committed(open.producer),
                coordinator_epoch: 0,
                raises_epoch: false,
            };
            batch::place(marker.batch(timestamp), Offset(offset), epoch)
        };
        let offsets = self.end_offset().0..;
        let markers = open.values().zip(offsets).map(place).collect();
        self.append(markers)
    }

    /// Closes the log, and notes its end as its high watermark.
    ///
    /// # Errors
    /// The disk refuses.
    pub fn finish(self) -> Result<(), Error> {
        let local = self.local;
        let none = Producers::default();
        let producers = match self.keeps_producers {
            true => local.machine.producers(),
            false => &none,
        };
        if let Some(snapshot) =
            Snapshot::of(&local.directory, &local.reader, producers, &local.aborted)
        {
            snapshot.store("tmp");
        }
        local.close()
    }
}
