//! Removes the records that a log's owner no longer needs, wherever they lie. The others keep their offsets.
//!
//! A *pass* goes through the closed segments from the oldest on, in steps. Each step replaces consecutive segments by
//! one, and is installed like a compaction: [`Log::begin_cleaning`], [`Cleaning::run`] on any thread, and
//! [`Log::finish_cleaning`]. A step needs free space for little more than one segment, and leaves some to others. On
//! a disk with less, `shortage` takes smaller steps.
//!
//! A record without a value is a *tombstone*, which voids earlier records. Because a pass keeps its order, a tombstone
//! never goes before those records, also when a crash ends the pass. Batches must be uncompressed.
//!
//! [`Log::begin_cleaning`]: crate::Log::begin_cleaning
//! [`Log::finish_cleaning`]: crate::Log::finish_cleaning

mod reserve;
mod shortage;
#[cfg(test)]
mod tests;

use std::{
    ops::{ControlFlow, Range},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use model::{
    Offset,
    batch::{Batch, Header, Kept},
};

use crate::{
    Compacted, Descriptors, Error, SyncTask,
    compaction::{Group, install, output::Output, whole},
    descriptors::Closable,
    reader::Shared,
    segment::{Segment, scan},
};

pub use reserve::Reserve;

/// The records that must stay.
pub trait Needed {
    /// Whether any record at these offsets must stay.
    fn any_in(&self, offsets: Range<Offset>) -> bool;
}

/// One step of a pass.
#[derive(Debug)]
pub struct Cleaning {
    pub(crate) shared: Arc<Shared>,
    /// Consecutive closed segments, each with the base of the next. The step may take fewer.
    pub(crate) segments: Vec<(Arc<Segment>, Offset)>,
    /// Recovery accepts a hole only below the recovery point.
    pub(crate) sync: Option<SyncTask>,
    pub(crate) segment_bytes: u64,
    pub(crate) index_interval_bytes: u64,
    pub(crate) descriptors: Arc<Descriptors>,
    pub(crate) generation: u64,
    pub(crate) reserve: Option<Reserve>,
}

/// A step that has run, and is not installed yet.
#[derive(Debug)]
pub struct Cleaned {
    pub(crate) shared: Arc<Shared>,
    pub(crate) change: Change,
    /// The offset at which the pass continues.
    pub(crate) next: Offset,
}

#[derive(Debug)]
pub(crate) enum Change {
    None,
    Replace(Compacted),
    /// The disk had no room for a new segment. This one can go out of order, and makes room for the next try.
    Delete(Arc<Segment>),
}

/// Whether a new segment keeps the tombstones of the old ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tombstones {
    Stay,
    Go,
}

impl Cleaning {
    /// The step may remove `reserve` if the disk has no other room. The caller fills it again.
    #[must_use]
    pub fn with_reserve(self, reserve: Reserve) -> Self {
        Self {
            reserve: Some(reserve),
            ..self
        }
    }

    /// Writes the new segment. Returns `None` after `stop` was set.
    ///
    /// # Errors
    /// [`Error::Io`], or [`Error::Corrupt`] for a damaged segment that has needed records. The log is unchanged.
    pub fn run(self, needed: &dyn Needed, stop: &AtomicBool) -> Result<Option<Cleaned>, Error> {
        self.run_paced(needed, stop, &|_| ())
    }

    /// As [`Self::run`]. `after_read` hears the size of each batch that is read, and may block. It is not called once the
    /// disk has no room for an ordinary step.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub fn run_paced(
        mut self,
        needed: &dyn Needed,
        stop: &AtomicBool,
        after_read: &dyn Fn(usize),
    ) -> Result<Option<Cleaned>, Error> {
        if let Some(sync) = self.sync.take() {
            sync.run()?;
        }
        let mut step = Step {
            task: &self,
            needed,
            stop,
            after_read,
        };
        let mut outcome = step.rewrite();
        if outcome.as_ref().is_err_and(Error::is_out_of_space) {
            install::abandon(&self.shared.dir)?;
            step.after_read = &|_| ();
            outcome = match step.make_room() {
                Ok(None) if !stop.load(Ordering::Relaxed) => outcome,
                made => made,
            };
        }
        if !matches!(outcome, Ok(Some((Change::Replace(_), _)))) {
            install::abandon(&self.shared.dir)?;
        }
        for (segment, _) in &self.segments {
            segment.close();
        }
        Ok(outcome?.map(|(change, next)| Cleaned {
            shared: self.shared,
            change,
            next,
        }))
    }
}

struct Step<'a> {
    task: &'a Cleaning,
    needed: &'a dyn Needed,
    stop: &'a AtomicBool,
    after_read: &'a dyn Fn(usize),
}

impl Step<'_> {
    /// Returns the change, and the offset at which the pass continues.
    fn rewrite(&self) -> Result<Option<(Change, Offset)>, Error> {
        let task = self.task;
        let Some((first, first_end)) = task.segments.first() else {
            return Ok(None);
        };
        if self.is_clean(first, *first_end)? {
            // A walk that was stopped has not seen the whole segment.
            let is_stopped = self.stop.load(Ordering::Relaxed);
            return Ok((!is_stopped).then_some((Change::None, *first_end)));
        }
        let mut claimed_bytes = self.claim_room(0, 0)?;
        let dir = &task.shared.dir;
        install::begin(dir)?;
        let interval_bytes = task.index_interval_bytes;
        let mut output = Output::create(dir, first.base, &task.descriptors, interval_bytes)?;
        let (mut old, mut next) = (Vec::new(), first.base);
        for (segment, end) in &task.segments {
            if self.needed.any_in(segment.base..*end) {
                let begins_next_step = !old.is_empty()
                    && (output.size_bytes() >= self.small_bytes()
                        || !first.can_hold(Offset(end.0 - 1))
                        || self.is_clean(segment, *end)?);
                if begins_next_step {
                    break;
                }
                self.each_kept(segment, *end, Tombstones::Go, |header, bytes| {
                    if output.size_bytes() + bytes.len() as u64 > claimed_bytes {
                        claimed_bytes = self.claim_room(output.size_bytes(), bytes.len() as u64)?;
                    }
                    output.push(header, bytes).map(|()| true)
                })?;
            }
            old.push(segment.clone());
            next = *end;
        }
        self.complete(old, output, next)
    }

    /// Makes `output` the replacement of `old`, unless it is the same or the step was stopped.
    fn complete(
        &self,
        old: Vec<Arc<Segment>>,
        output: Output,
        next: Offset,
    ) -> Result<Option<(Change, Offset)>, Error> {
        let task = self.task;
        let Some(last) = old.last().filter(|_| !self.stop.load(Ordering::Relaxed)) else {
            return Ok(None);
        };
        if old.len() == 1 && output.size_bytes() == last.size() {
            return Ok(Some((Change::None, next)));
        }
        let size = output.finish(last)?;
        let groups = vec![Group { old, size }];
        install::complete(&task.shared.dir, &groups)?;
        let compacted = Compacted {
            groups,
            clean_to: next,
            generation: task.generation,
            removed_aborts: Vec::new(),
            purged: None,
        };
        Ok(Some((Change::Replace(compacted), next)))
    }

    /// A smaller segment is merged with the following ones.
    fn small_bytes(&self) -> u64 {
        self.task.segment_bytes / 4
    }

    fn is_needed(&self, offset: Offset) -> bool {
        self.needed.any_in(offset..Offset(offset.0 + 1))
    }

    /// Whether a segment is large, mostly needed, and has no other records but tombstones.
    fn is_clean(&self, segment: &Arc<Segment>, end: Offset) -> Result<bool, Error> {
        if segment.size() < self.small_bytes() || !self.needed.any_in(segment.base..end) {
            return Ok(false);
        }
        let (mut has_garbage, mut needed_bytes) = (false, 0);
        self.walk(segment, |batch| {
            Kept::of(&batch.header, &batch.payload(), |record| {
                has_garbage |= !record.is_tombstone && !self.is_needed(record.offset);
                false
            })?;
            if self.needed.any_in(offsets_of(&batch.header)) {
                needed_bytes += batch.bytes.len() as u64;
            }
            Ok(!has_garbage)
        })?;
        Ok(!has_garbage && needed_bytes >= segment.size() / 4 * 3)
    }

    /// Visits the batches that replace a segment, while `visit` returns true.
    fn each_kept(
        &self,
        segment: &Arc<Segment>,
        end: Offset,
        tombstones: Tombstones,
        mut visit: impl FnMut(&Header, &[u8]) -> Result<bool, Error>,
    ) -> Result<(), Error> {
        let keeps_tombstones = tombstones == Tombstones::Stay;
        if !keeps_tombstones && !self.needed.any_in(segment.base..end) {
            return Ok(());
        }
        self.walk(segment, |batch| {
            if !keeps_tombstones && !self.needed.any_in(offsets_of(&batch.header)) {
                return Ok(true);
            }
            let kept = Kept::of(&batch.header, &batch.payload(), |record| {
                (keeps_tombstones && record.is_tombstone) || self.is_needed(record.offset)
            })?;
            if kept.is_all() {
                visit(&batch.header, &batch.bytes)
            } else if kept.is_empty() {
                Ok(true)
            } else {
                let bytes = kept.build(kept.payload());
                visit(&Header::parse(&bytes)?, &bytes)
            }
        })
    }

    /// The first segment that has neither a needed record nor a tombstone.
    fn deletable(&self) -> Result<Option<Arc<Segment>>, Error> {
        for (segment, end) in &self.task.segments {
            if segment.size() == 0 || self.needed.any_in(segment.base..*end) {
                continue;
            }
            let mut has_tombstone = false;
            self.walk(segment, |batch| {
                let tombstones = Kept::of(&batch.header, &batch.payload(), |r| r.is_tombstone)?;
                has_tombstone = !tombstones.is_empty();
                Ok(!has_tombstone)
            })?;
            if !has_tombstone && !self.stop.load(Ordering::Relaxed) {
                return Ok(Some(segment.clone()));
            }
        }
        Ok(None)
    }

    /// Visits batches while `visit` returns true and the step is not stopped.
    fn walk(
        &self,
        segment: &Arc<Segment>,
        mut visit: impl FnMut(&Batch) -> Result<bool, Error>,
    ) -> Result<(), Error> {
        let mut outcome = Ok(true);
        let walked = scan::batches(segment, 0, |batch, _| {
            outcome = visit(batch);
            (self.after_read)(batch.bytes.len());
            match outcome {
                Ok(true) if !self.stop.load(Ordering::Relaxed) => ControlFlow::Continue(()),
                _ => ControlFlow::Break(()),
            }
        })?;
        outcome?;
        whole(segment, &walked)
    }
}

fn offsets_of(header: &Header) -> Range<Offset> {
    header.base_offset..header.next_offset()
}
