//! Gives disk space back for an owner that knows which records it still needs. Deletions also work on a full disk.

use std::{
    ops::Range,
    sync::{Arc, PoisonError, atomic::Ordering},
};

use model::Offset;

use super::Log;
use crate::{Cleaned, Cleaning, Error, cleaning::Change, compaction::install, segment::Segment};

/// Each segment of a step is open while the step is installed.
const STEP_SEGMENTS_MAX: usize = 32;

impl Log {
    /// Bytes of the closed segments that have no record at `offset` or later.
    pub fn bytes_before(&self, offset: Offset) -> u64 {
        let closed = self.closed_segments().into_iter();
        let before = closed.take_while(|(_, end)| *end <= offset);
        before.map(|(segment, _)| segment.size()).sum()
    }

    /// Removes the closed segments that have no record at `offset` or later.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Poisoned`].
    pub fn release_before(&mut self, offset: Offset) -> Result<(), Error> {
        self.check_poison()?;
        let closed = self.closed_segments().into_iter();
        let ends: Vec<Offset> = closed.map(|(_, end)| end).collect();
        let count = ends.partition_point(|end| *end <= offset);
        let Some(start) = ends.iter().take(count).next_back() else {
            return self.remove_retired(i64::MAX);
        };
        let start = self.start_offset().max(*start);
        let is_stored = match self.store_start(start) {
            Err(error) if error.is_out_of_space() => false,
            stored => stored.map(|()| true)?,
        };
        if !is_stored {
            // Without the file, recovery takes the start from the name of the first segment.
            self.unlist_segments()?;
            let shared = self.shared();
            let synced = shared.disk.sync_directory(&shared.dir);
            synced.map_err(Error::io("sync", &*shared.dir))?;
            shared.start.store(start.0, Ordering::Release);
        }
        self.delete_oldest(count)?;
        self.remove_retired(i64::MAX)?;
        if is_stored {
            return Ok(());
        }
        self.store_start(start)
    }

    /// Removes all records. The next one gets the offset that it would have got.
    ///
    /// # Errors
    /// As [`Self::release_before`].
    pub fn release_all(&mut self) -> Result<(), Error> {
        self.check_poison()?;
        let end = self.end_offset();
        // The closed segments may have to make room for the new active one.
        self.release_before(end)?;
        if self.active.size() > 0 {
            self.roll_to_delete(end)?;
        }
        self.release_before(end)
    }

    /// Closes the active segment if the disk has room for its indexes. Returns the offsets that a pass can clean.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Poisoned`].
    pub fn begin_pass(&mut self) -> Result<Range<Offset>, Error> {
        self.check_poison()?;
        if self.active.size() > 0
            && let Err(error) = self.roll(self.end_offset())
            && !error.is_out_of_space()
        {
            return Err(error);
        }
        Ok(self.start_offset()..self.active.base)
    }

    /// The next step of a pass that has these offsets left. `None` at the end of the pass. Only one step of a log may run at a time.
    ///
    /// # Errors
    /// As [`Self::begin_sync`].
    pub fn begin_cleaning(&mut self, left: &Range<Offset>) -> Result<Option<Cleaning>, Error> {
        let closed = self.closed_segments().into_iter();
        let segments: Vec<_> = closed
            .filter(|(_, end)| left.start < *end && *end <= left.end)
            .take(STEP_SEGMENTS_MAX)
            .collect();
        if segments.is_empty() {
            return Ok(None);
        }
        let sync = self.begin_sync()?;
        let generation = self.shared().lock_synced().generation;
        Ok(Some(Cleaning {
            shared: self.shared().clone(),
            segments,
            sync,
            segment_bytes: self.config.segment_bytes,
            index_interval_bytes: self.config.index_interval_bytes,
            descriptors: self.config.resources.descriptors.clone(),
            generation,
            reserve: None,
        }))
    }

    /// Installs a step, and returns the offset at which its pass continues. `None` ends the pass: the step's segments
    /// have changed meanwhile.
    ///
    /// # Errors
    /// As [`Self::finish_compaction`].
    pub fn finish_cleaning(&mut self, cleaned: Cleaned) -> Result<Option<Offset>, Error> {
        self.check_poison()?;
        if !Arc::ptr_eq(&cleaned.shared, self.shared()) {
            install::abandon(&self.shared().dir)?;
            return Ok(None);
        }
        let is_installed = match cleaned.change {
            Change::None => true,
            Change::Replace(mut compacted) => {
                compacted.clean_to = compacted.clean_to.max(self.compacted_to());
                let before = self.reader.compactions();
                self.finish_compaction(compacted)?;
                self.reader.compactions() > before
            }
            Change::Delete(segment) => self.delete_closed(segment)?,
        };
        Ok(is_installed.then_some(cleaned.next))
    }

    /// Returns whether the segment was still in the log.
    fn delete_closed(&mut self, segment: Arc<Segment>) -> Result<bool, Error> {
        let closed = self.closed_segments();
        let Some(at) = closed.iter().position(|(s, _)| Arc::ptr_eq(s, &segment)) else {
            return Ok(false);
        };
        drop(closed);
        self.say_what_is_synced()?;
        self.unlist_segments()?;
        // A reader may continue from the segment before into this one.
        segment.detach()?;
        let segments = &self.shared().segments;
        segments
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(at);
        self.retire(vec![segment])?;
        self.remove_retired(i64::MAX)?;
        Ok(true)
    }

    /// Each with the base of the next.
    fn closed_segments(&self) -> Vec<(Arc<Segment>, Offset)> {
        let segments = self.shared().snapshot();
        let ends = segments.iter().skip(1).map(|next| next.base);
        segments.iter().cloned().zip(ends).collect()
    }
}
