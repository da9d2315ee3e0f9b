//! Cutting the end off: what a follower does when its log parted from the leader's.

use std::{
    fs,
    ops::ControlFlow,
    sync::{Arc, PoisonError, atomic::Ordering},
};

use model::Offset;

use super::{Log, files};
use crate::{
    Error, checkpoint,
    segment::{Segment, scan},
};

/// A removal of the log's end. Every step of it can be repeated after a failure.
#[derive(Clone, Debug)]
pub(super) enum Truncation {
    Cut(Cut),
    /// Removes all records. The next record gets this offset.
    Reset(Offset),
}

impl Log {
    /// Drops every batch that has a record at `offset` or later. Durable when it returns, so that a
    /// crash cannot bring back what a leader never had.
    ///
    /// At or below the start, the log is emptied and begins at `offset`. If a dropped batch holds the
    /// start, the log is emptied and keeps its start.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Poisoned`]. The log then either has all its records, or is poisoned until
    /// [`Self::mend`] completes the truncation. [`Error::Corrupt`] when damage hides the place of the cut.
    pub fn truncate_to(&mut self, offset: Offset) -> Result<(), Error> {
        let Some(truncation) = self.plan_truncation(offset)? else {
            return self.forget_epoch_without_records(offset);
        };
        self.truncate(truncation)?;
        self.sync_or_poison()
    }

    /// A log whose records were all deleted keeps its last epoch, which then begins at the end. A leader that lacks
    /// that epoch would ask for the same cut again and again.
    fn forget_epoch_without_records(&mut self, offset: Offset) -> Result<(), Error> {
        if self.reader.epochs_from(offset).is_empty() {
            return Ok(());
        }
        self.lock_epochs().truncate_end(offset);
        self.dirty_epochs = true;
        self.sync_or_poison()
    }

    /// The end offset that [`Self::truncate_to`] would leave. Changes nothing.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Poisoned`]. [`Error::Corrupt`] when damage hides the place of the cut.
    pub fn end_after_truncation(&self, offset: Offset) -> Result<Offset, Error> {
        Ok(match self.plan_truncation(offset)? {
            Some(Truncation::Cut(cut)) => cut.end,
            Some(Truncation::Reset(start)) => start,
            None => self.end_offset(),
        })
    }

    /// Whether compaction has removed earlier records for the sake of records at `offset` or later.
    pub fn needs_records_from(&self, offset: Offset) -> bool {
        offset < self.reader.replaced_below().max(self.reader.purged().below)
    }

    /// `None` if the log has no record at `offset` or later.
    fn plan_truncation(&self, offset: Offset) -> Result<Option<Truncation>, Error> {
        self.check_poison()?;
        if offset >= self.end_offset() {
            return Ok(None);
        }
        let start = self.start_offset();
        let last_kept = self.shared().segment_for(Offset(offset.0 - 1));
        let truncation = match last_kept.filter(|_| offset > start) {
            Some(segment) => match Cut::find(segment, offset)? {
                cut if cut.end < start => Truncation::Reset(start),
                cut => Truncation::Cut(cut),
            },
            None => Truncation::Reset(offset),
        };
        Ok(Some(truncation))
    }

    /// Empties the log; the next record gets `offset`. What a follower does whose leader begins later
    /// than it ends.
    ///
    /// # Errors
    /// As [`Self::truncate_to`].
    pub fn reset_to(&mut self, offset: Offset) -> Result<(), Error> {
        self.check_poison()?;
        self.truncate(Truncation::Reset(offset))?;
        self.sync_or_poison()
    }

    /// Leaves the final sync to the caller.
    pub(super) fn truncate(&mut self, truncation: Truncation) -> Result<(), Error> {
        self.unlist_segments()?;
        match truncation {
            Truncation::Cut(cut) => self.cut(&cut)?,
            Truncation::Reset(offset) => self.empty(offset)?,
        }
        self.unfinished_truncation = None;
        self.dirty_epochs = true;
        Ok(())
    }

    fn cut(&mut self, cut: &Cut) -> Result<(), Error> {
        let segment = &cut.segment;
        let _paused = segment.sending.pause();
        self.protect_sent(segment, cut.offset)?;
        // A batch that reaches over the offset goes whole, and compaction may have left none right before
        // it. So the end can be below the offset. Recovery refuses a log that ends below its recovery point.
        self.lower_compacted_to(cut.end)?;
        self.lower_recovery_point(cut.end)?;
        self.unfinished_truncation = Some(Truncation::Cut(cut.clone()));
        self.shared().end.store(cut.end.0, Ordering::Release);
        self.lock_tail().truncate(cut.offset);
        self.lock_epochs().truncate_end(cut.end);
        self.drop_newest(cut.offset)?;
        if let Some((position, base)) = cut.first {
            let gone = segment.size() - position;
            self.shared().bytes.fetch_sub(gone, Ordering::Relaxed);
            segment.cut(position, base)?;
        }
        self.dirty.push(segment.clone());
        self.know_active()
    }

    fn empty(&mut self, offset: Offset) -> Result<(), Error> {
        self.active.make()?;
        let marker = self.shared().dir.join(files::EMPTYING);
        // A prefix of a compacted log lacks the records that its removed end has replaced. So the next opening must finish.
        if self.needs_records_from(self.start_offset()) {
            self.unfinished_truncation = Some(Truncation::Reset(offset));
            fs::write(&marker, []).map_err(Error::io("create", &marker))?;
            self.sync_own_directory()?;
        }
        self.lower_compacted_to(Offset(0))?;
        self.set_inherited(crate::Inherited::default())?;
        self.lower_recovery_point(Offset(0))?;
        self.unfinished_truncation = Some(Truncation::Reset(offset));
        self.lock_tail().clear();
        *self.lock_epochs() = crate::Epochs::default();
        // A crash must leave a prefix of the log. A suffix would pass for a log whose older records were deleted.
        self.retire_from(1)?;
        self.sync_own_directory()?;
        self.retire_from(0)?;
        self.shared().end.store(offset.0, Ordering::Release);
        self.store_start(offset)?;
        if marker.try_exists().map_err(Error::io("find", &marker))? {
            self.sync_own_directory()?;
            // The sync of the new segment makes this durable before the first append.
            fs::remove_file(&marker).map_err(Error::io("remove", &marker))?;
        }
        self.begin_segment(offset)
    }

    fn sync_own_directory(&self) -> Result<(), Error> {
        let shared = self.shared();
        let synced = shared.disk.sync_directory(&shared.dir);
        synced.map_err(Error::io("sync", &*shared.dir))
    }

    /// Takes all segments but the first `kept` out of the log.
    fn retire_from(&mut self, kept: usize) -> Result<(), Error> {
        let segments = self.shared().segments.write();
        let mut segments = segments.unwrap_or_else(PoisonError::into_inner);
        let kept = kept.min(segments.len());
        let gone = segments.split_off(kept);
        drop(segments);
        self.retire(gone)
    }

    /// A cut zeroes the rest of its page, and later appends fill that page. A socket that still refers to the page would
    /// send those bytes. So a segment is copied before batches are cut that were sent from its file. Consumers read
    /// only committed batches, so this happens only when committed records are lost, as after an unclean election.
    fn protect_sent(&self, segment: &Arc<Segment>, offset: Offset) -> Result<(), Error> {
        if !segment.sending.has_sent(offset) {
            return Ok(());
        }
        let shared = self.shared();
        segment.replace_file(&*shared.disk)?;
        shared.disk.sync_directory(&shared.dir).map_err(|error| {
            // A crash could bring the old file back, without what is appended to the new one.
            shared.poisoned.store(true, Ordering::Release);
            Error::io("sync", &*shared.dir)(error)
        })
    }

    /// Deletes whole segments that begin at `offset` or later, and makes the last one left active.
    fn drop_newest(&mut self, offset: Offset) -> Result<(), Error> {
        let (gone, active) = {
            let mut segments = self
                .reader
                .shared
                .segments
                .write()
                .unwrap_or_else(PoisonError::into_inner);
            let keep = segments.partition_point(|s| s.base < offset).max(1);
            let keep = keep.min(segments.len());
            let gone = segments.split_off(keep);
            (gone, segments.last().cloned())
        };
        self.retire(gone)?;
        if let Some(active) = active {
            active.load_indexes()?;
            self.active = active;
        }
        Ok(())
    }

    fn lower_recovery_point(&self, offset: Offset) -> Result<(), Error> {
        let shared = self.shared();
        let mut synced = shared.lock_synced();
        synced.generation += 1;
        synced.has_durable_name |= synced.upto > Offset(0);
        synced.upto = synced.upto.min(offset);
        if synced.indexed > offset {
            let path = shared.dir.join(files::INDEX_POINT);
            checkpoint::write_offset(&path, offset)
                .and_then(|()| durable::sync_all(&fs::File::open(&path)?))
                .map_err(Error::io("write index point of", path))?;
            synced.indexed = offset;
        }
        let path = shared.dir.join(files::RECOVERY_POINT);
        checkpoint::sync_offset(&*shared.disk, &path, synced.upto)
            .map_err(Error::io("write recovery point of", path))
    }

    pub(super) fn lock_tail(&self) -> std::sync::RwLockWriteGuard<'_, crate::tail::Tail> {
        self.shared()
            .tail
            .write()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_epochs(&self) -> std::sync::RwLockWriteGuard<'_, crate::Epochs> {
        self.shared()
            .epochs
            .write()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Where a segment is cut.
#[derive(Clone, Debug)]
pub(super) struct Cut {
    /// The last segment that stays.
    segment: Arc<Segment>,
    /// No record at this offset or later stays.
    offset: Offset,
    /// Position and base offset of the first batch that goes.
    first: Option<(u64, Offset)>,
    /// Where the last one that stays ends; the segment's base when none does.
    end: Offset,
}

impl Cut {
    /// Before the first batch that has a record at `offset` or later.
    fn find(segment: Arc<Segment>, offset: Offset) -> Result<Self, Error> {
        let mut below = offset;
        loop {
            let sought = Offset(below.0 - 1).max(segment.base);
            let from = segment.position_before(sought)?;
            let (mut first, mut end) = (None, None);
            let scanned = scan::headers(&segment, from, |header, position| {
                if header.last_offset() >= offset {
                    first = Some((position, header.base_offset));
                    return ControlFlow::Break(());
                }
                end = Some(header.next_offset());
                ControlFlow::Continue(())
            })?;
            if let Some(source) = scanned.fault {
                if end != Some(offset) {
                    return Err(Error::Corrupt {
                        path: segment.path(),
                        position: scanned.position,
                        offset: end.unwrap_or(sought),
                        source,
                    });
                }
                // The damaged batch is the first that goes.
                first = Some((scanned.position, offset));
            }
            match (first, end) {
                // What stays was not looked at.
                (Some((position, base)), None) if position > 0 && base < below => below = base,
                (first, end) => {
                    let end = end.unwrap_or(segment.base);
                    return Ok(Self {
                        segment,
                        offset,
                        first,
                        end,
                    });
                }
            }
        }
    }
}
