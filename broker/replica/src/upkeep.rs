//! What every replica gets now and then: retention, and what it knows written down.

#[cfg(test)]
mod tests;

use machine::replica::needs::{Cleaning, Room};
use machine::replica::transactions::Writer;
use machine::replica::{Ends, producers::Producers};
use model::Offset;
use model::batch::Header;

use crate::{Local, Prepared, producers, producers::Snapshot};

/// What is written here lies aside under this name first. A sync may be writing, too.
const OWN: &str = "tmp";

impl Local {
    /// The look that every replica gets once in the retention interval. Producers without a batch since
    /// `producers_since_ms` are forgotten.
    pub fn sweep(&mut self, now_ms: i64, wall_ms: i64, producers_since_ms: i64) {
        let limit = self.needs(Room::Enough).limit(Cleaning::Retention);
        self.sweep_below(limit, now_ms, wall_ms, producers_since_ms);
    }

    /// As [`Self::sweep`], with the limit of more needs than those of [`Self::needs`].
    pub fn sweep_below(
        &mut self,
        limit: Offset,
        now_ms: i64,
        wall_ms: i64,
        producers_since_ms: i64,
    ) {
        self.machine.expire_producers(producers_since_ms);
        // Deleting must not wait for a segment that finds no room.
        let rolled = self.log.roll_if_due(now_ms).unwrap_or_else(|error| {
            tracing::error!(
                partition = %self.partition,
                error = &error as &dyn std::error::Error,
                "segment was not closed"
            );
            false
        });
        let upto = match self.tier {
            // The start of a tiered log moves through the metadata.
            Some(_) => self.log.start_offset(),
            None => limit,
        };
        if let Ok(start) = self.log.start_after_retention(wall_ms, upto)
            && start > self.log.start_offset()
        {
            self.keep_producers(start);
        }
        match self.log.apply_retention(wall_ms, upto) {
            Ok(start) => {
                if let Some(start) = start {
                    self.machine.deleted_before(start);
                    // On a full disk the first try has failed.
                    self.keep_producers(start);
                }
                if let Err(error) = self.aborted.trim(self.log.start_offset()) {
                    tracing::warn!(partition = %self.partition, %error, "the index of aborted transactions was not trimmed");
                }
                self.store_producers();
                let end = self.log.end_offset();
                if rolled || self.swept_at != end {
                    self.holding.store(&self.directory, self.log.start_offset());
                    self.swept_at = end;
                }
                self.note_watermark();
            }
            Err(error) => tracing::error!(
                partition = %self.partition,
                error = &error as &dyn std::error::Error,
                "retention failed"
            ),
        }
    }

    /// Writes the producers of an idle log down. A sync does that for a busy log.
    pub(crate) fn store_producers(&mut self) {
        let Ends { end, synced, .. } = self.ends();
        if self.uncounted_bytes > 0
            && synced == end
            && let Some(producers) = self.snapshot()
        {
            producers.store(OWN);
            self.uncounted_bytes = 0;
        }
    }

    /// Accompanies each move of the log's start. Opening ignores a file that ends below the start, and cannot count
    /// deleted batches. It writes one file each time that the start passes the end of the last such file.
    pub(crate) fn keep_producers(&mut self, start: Offset) {
        if start > self.producers_kept_to
            && !self.machine.producers().is_empty()
            && self.snapshot().is_some_and(|producers| producers.keep())
        {
            (self.uncounted_bytes, self.producers_kept_to) = (0, self.log.end_offset());
        }
    }

    /// The damaged parts that opening has met. Their producers are unknown until [`Self::patch`].
    #[must_use]
    pub fn damaged_at(&self) -> &[Offset] {
        &self.damaged_at
    }

    pub fn set_repairing(&mut self, is_repairing: bool) {
        self.is_repairing = is_repairing;
    }

    /// Whether the client has to send this batch again, because it may repeat a damaged one that is being fetched.
    pub(crate) fn awaits_repair(&self, header: &Header, writer: Writer) -> bool {
        self.is_repairing
            && !self.damaged_at.is_empty()
            && self.machine.membership().in_sync.len() > 1
            && matches!(writer, Writer::Client)
            && header.is_idempotent()
    }

    /// Fills a hole of the log, and counts the producers of its batches.
    ///
    /// # Errors
    /// As [`commitlog::Log::patch`].
    pub fn patch(
        &mut self,
        hole: &commitlog::Hole,
        batches: &bytes::Bytes,
    ) -> Result<(), commitlog::Error> {
        self.log.patch(hole, batches)?;
        let was_skipped = self.damaged_at.contains(&hole.from);
        self.damaged_at.retain(|offset| *offset != hole.from);
        for batch in model::batch::split(batches.clone())? {
            self.machine.observe_repaired(&batch.header);
        }
        if was_skipped && let Some(producers) = self.snapshot() {
            producers.keep_without(&self.damaged_at);
        }
        Ok(())
    }

    /// Forgets producers without a batch since `since_ms`.
    pub fn expire_producers(&mut self, since_ms: i64) {
        self.machine.expire_producers(since_ms);
    }

    /// The first step of closing: writes down what is known of producers, to be put in its place when that is
    /// on the disk.
    #[must_use]
    pub fn prepare_close(&self) -> Option<Prepared> {
        self.snapshot()?.prepare(OWN)
    }

    /// Closes the log and leaves the files of a clean shutdown, but for those of [`Self::prepare_close`].
    ///
    /// # Errors
    /// As [`commitlog::Log::close`].
    pub fn close(mut self) -> Result<(), commitlog::Error> {
        self.flush()
    }

    /// As [`Self::close`], for a caller that drops the replica later and does nothing more with it.
    ///
    /// # Errors
    /// As [`Self::close`].
    pub fn flush(&mut self) -> Result<(), commitlog::Error> {
        self.holding.store(&self.directory, self.log.start_offset());
        self.note_watermark();
        self.log.flush()
    }

    /// The producers as the log has them, to be written down. `None` while more is known of them than the log has.
    pub(crate) fn snapshot(&self) -> Option<Snapshot> {
        // Without a file, the next start also knows that producers are missing.
        if self.fault.is_some() || !self.staged.is_empty() || self.uncounted_below().is_some() {
            return None;
        }
        Snapshot::of(
            &self.directory,
            &self.reader,
            self.machine.producers(),
            &self.aborted,
        )
    }

    /// What the log says of producers.
    pub(crate) fn recount_producers(&mut self) -> Result<Producers, commitlog::Error> {
        let watermark = self.machine.high_watermark();
        let counted = producers::recount(&self.directory, &self.reader, &self.aborted, watermark)?;
        self.uncounted_bytes = counted.bytes;
        self.counted_from = counted.from;
        self.damaged_at = counted.damaged_at;
        self.producers_kept_to = Offset(0);
        Ok(counted.producers)
    }
}
