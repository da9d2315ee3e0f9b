//! What compaction needs of the one writer: a list of what to do, and the new segments put in place.

use std::{
    ops::ControlFlow,
    path::PathBuf,
    sync::{Arc, PoisonError, atomic::Ordering},
};

use model::Offset;

use super::{Log, files};
use crate::{
    Error, checkpoint,
    compaction::{Compacted, Compaction, Inherited, Policy, PurgeLimit, Purged, install},
    segment::{Segment, scan},
};

impl Log {
    /// What a compaction has to do now, if it is due by the log's [`Policy`]. Nothing at `upto` (a
    /// replica's high watermark) or later is touched.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Poisoned`].
    pub fn begin_compaction(&self, upto: Offset, now_ms: i64) -> Result<Option<Compaction>, Error> {
        self.check_poison()?;
        let Some(policy) = self.config.compaction else {
            return Ok(None);
        };
        let upto = upto.min(self.reader.synced_offset());
        let mut segments = self.shared().snapshot();
        // Where each ends; the active one has no next and goes.
        let ends: Vec<Offset> = segments.iter().skip(1).map(|s| s.base).collect();
        segments.truncate(ends.len());
        let mut closed = 0;
        for (segment, end) in segments.iter().zip(&ends) {
            let young = match segment.newest()?.filter(|_| policy.lag_min_ms > 0) {
                Some(newest) => segment.age_ms(newest.timestamp, now_ms)? < policy.lag_min_ms,
                None => false,
            };
            if *end > upto || young {
                break;
            }
            closed += 1;
        }
        segments.truncate(closed);
        let Some(end) = closed.checked_sub(1).and_then(|i| ends.get(i)).copied() else {
            return Ok(None);
        };
        let clean_to = self.compacted_to().min(end);
        let (mut all, mut dirty) = (0, 0);
        for (segment, end) in segments.iter().zip(&ends) {
            all += segment.size();
            if *end > clean_to {
                dirty += segment.size();
            }
        }
        #[allow(clippy::cast_precision_loss)]
        let dirty_ratio = dirty as f64 / all.max(1) as f64;
        let due = dirty > 0
            && (dirty_ratio > policy.dirty_ratio_min
                || Self::is_overdue(&segments, clean_to, policy, now_ms)?);
        Ok(due.then(|| Compaction {
            dir: self.shared().dir.clone(),
            segments,
            upto: end,
            start: self.start_offset(),
            epoch_starts: (self.shared().epochs().entries().iter())
                .map(|(_, start)| *start)
                .filter(|start| *start > self.start_offset())
                .collect(),
            clean_to,
            policy,
            segment_bytes: self.config.segment_bytes,
            index_interval_bytes: self.config.index_interval_bytes,
            descriptors: self.config.resources.descriptors.clone(),
            now_ms,
            generation: self.shared().lock_synced().generation,
            dirty_ratio,
            purge_limit: PurgeLimit::NONE,
            purged: self.reader.purged(),
        }))
    }

    /// Puts the new segments in the place of the old ones. Does nothing when one of those is not there
    /// any more as it was: the log was cut, or retention has deleted it.
    ///
    /// # Errors
    /// [`Error::Io`]. When it fails half way the log is poisoned, and opening it anew goes on from
    /// there.
    pub fn finish_compaction(&mut self, done: Compacted) -> Result<(), Error> {
        // Not before `done` is dropped, which has the old ones open: whoever closes a removed file last waits for
        // its disk.
        let mut left = Vec::new();
        let outcome = self.put_in_place(done, &mut left);
        self.remove(left);
        outcome
    }

    /// Notes which files are `left` to be removed, the old ones or the new ones.
    fn put_in_place(&mut self, done: Compacted, left: &mut Vec<PathBuf>) -> Result<(), Error> {
        self.check_poison()?;
        let dir = self.shared().dir.clone();
        let old = done.groups.iter().flat_map(|group| &group.old);
        let segments = self.shared().snapshot();
        let first = done
            .groups
            .first()
            .and_then(|group| group.old.first())
            .and_then(|first| segments.iter().position(|s| Arc::ptr_eq(s, first)));
        let (Some(first), count) = (first, old.clone().count()) else {
            *left = install::discard(&dir)?;
            return Ok(());
        };
        let same = old
            .clone()
            .zip(segments.iter().skip(first))
            .all(|(old, now)| Arc::ptr_eq(old, now));
        // A segment that was cut may have been filled again, with other records, and closed.
        let is_cut = done.generation != self.shared().lock_synced().generation;
        let is_purged_otherwise = (done.purged).is_some_and(|(old, _)| old != self.reader.purged());
        if !same || is_cut || is_purged_otherwise {
            *left = install::discard(&dir)?;
            return Ok(());
        }
        if let Err(error) = old.clone().try_for_each(Segment::detach) {
            // Those that were detached are read on as they are, only without their indexes.
            *left = install::discard(&dir)?;
            return Err(error);
        }
        self.say_what_is_synced()?;
        self.unlist_segments()?;
        let removed: u64 = old.clone().map(|s| s.size()).sum();
        self.forget_unsynced(|s| old.clone().any(|o| Arc::ptr_eq(o, s)));
        *left = install::commit(&dir)
            .and_then(|()| install::move_in(&dir))
            .inspect_err(|_| self.shared().poisoned.store(true, Ordering::Release))?;
        let descriptors = &self.config.resources.descriptors;
        let new: Vec<Arc<Segment>> = done
            .groups
            .iter()
            .filter_map(|group| Some((group.old.first()?.base, group.size)))
            .map(|(base, size)| Segment::found(dir.clone(), base, size, descriptors.clone()))
            .collect();
        let added: u64 = new.iter().map(|s| s.size()).sum();
        // The tail still has the removed records. The index of aborted transactions may no longer hide them.
        self.lock_tail().drop_below(done.clean_to);
        let segments = self.shared().segments.write();
        let mut segments = segments.unwrap_or_else(PoisonError::into_inner);
        // Before a reader can see the new segments.
        (self.shared().compacted_to).fetch_max(done.clean_to.0, Ordering::Release);
        segments.splice(first..first + count, new);
        if let Some((_, purged)) = done.purged {
            self.show_purged(purged);
        }
        drop(segments);
        self.shared().compactions.fetch_add(1, Ordering::Release);
        let bytes = &self.shared().bytes;
        bytes.fetch_add(added, Ordering::Relaxed);
        bytes.fetch_sub(removed, Ordering::Relaxed);
        self.store_compacted_to(done.clean_to)
    }

    /// Writes the recovery point for good: the holes that compaction is to leave lie below it, and a start
    /// after a crash must not take them for the crash's.
    pub(super) fn say_what_is_synced(&self) -> Result<(), Error> {
        let shared = self.shared();
        let mut synced = shared.lock_synced();
        let path = shared.dir.join(files::RECOVERY_POINT);
        checkpoint::sync_offset(&*shared.disk, &path, synced.upto)
            .map_err(Error::io("write", path))?;
        synced.unsaid_bytes = 0;
        Ok(())
    }

    /// Below it each key is there once.
    pub fn compacted_to(&self) -> Offset {
        self.reader.compacted_to()
    }

    /// For a log that copies another. Durable when it returns. Truncation does not change the value.
    ///
    /// # Errors
    /// [`Error::Io`]. The old value then stays.
    pub fn set_purged(&mut self, purged: Purged) -> Result<(), Error> {
        if purged == self.reader.purged() {
            return Ok(());
        }
        self.active.make()?;
        let shared = self.shared();
        let stored = purged.store(&*shared.disk, &shared.dir);
        stored.map_err(Error::io("write", shared.dir.join(files::PURGED)))?;
        self.show_purged(purged);
        Ok(())
    }

    /// The compaction of the log's source, as [`Self::set_inherited`] has stored it.
    pub fn inherited(&self) -> Inherited {
        self.inherited
    }

    /// For a log that copies another. Durable when it returns. Emptying the log resets the value.
    ///
    /// # Errors
    /// [`Error::Io`]. The old value then stays.
    pub fn set_inherited(&mut self, inherited: Inherited) -> Result<(), Error> {
        if inherited == self.inherited {
            return Ok(());
        }
        self.active.make()?;
        let shared = self.shared();
        let stored = inherited.store(&*shared.disk, &shared.dir);
        stored.map_err(Error::io("write", shared.dir.join(files::INHERITED)))?;
        (shared.inherited_to).store(inherited.compacted_to.0, Ordering::Release);
        self.inherited = inherited;
        Ok(())
    }

    fn show_purged(&self, purged: Purged) {
        let shown = self.shared().purged.write();
        *shown.unwrap_or_else(PoisonError::into_inner) = purged;
    }

    /// What is cut off is not compacted any more, whatever comes there.
    pub(super) fn lower_compacted_to(&mut self, offset: Offset) -> Result<(), Error> {
        let before = self.compacted_to();
        if offset < before {
            // A retry must write the file again.
            self.store_compacted_to(offset)
                .inspect_err(|_| (self.shared().compacted_to).store(before.0, Ordering::Release))?;
        }
        Ok(())
    }

    fn store_compacted_to(&mut self, offset: Offset) -> Result<(), Error> {
        (self.shared().compacted_to).store(offset.0, Ordering::Release);
        let path = self.shared().dir.join(files::COMPACTED_TO);
        checkpoint::sync_offset(&*self.shared().disk, &path, offset)
            .map_err(Error::io("write", path))
    }

    /// The oldest record that is new has waited as long as it may.
    fn is_overdue(
        segments: &[Arc<Segment>],
        clean_to: Offset,
        policy: Policy,
        now_ms: i64,
    ) -> Result<bool, Error> {
        let n = segments.partition_point(|s| s.base <= clean_to);
        let Some(segment) = segments.get(n.saturating_sub(1)) else {
            return Ok(false);
        };
        let mut oldest = None;
        let from = segment.position_before(clean_to.max(segment.base))?;
        scan::headers(segment, from, |header, _| {
            if header.last_offset() < clean_to {
                return ControlFlow::Continue(());
            }
            oldest = Some(header.max_timestamp);
            ControlFlow::Break(())
        })?;
        match oldest.filter(|_| policy.lag_max_ms < i64::MAX) {
            Some(timestamp) => Ok(segment.age_ms(timestamp, now_ms)? > policy.lag_max_ms),
            None => Ok(false),
        }
    }
}
