//! Removes the bodies that the newest durable snapshot does not need.
//!
//! A restart or a transfer begins from that snapshot, so the shard's present state does not decide. A position that
//! is not needed is never needed again.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use commitlog::{Error, Log};
use machine::queue::Volume;
use model::Offset;
use parking_lot::MutexGuard;

use super::{BodyLog, Written};
use crate::garbage::Estimate;
use crate::live::Live;
use crate::pacing::CleaningPace;
use crate::store::{offset, position};

/// The bodies that one snapshot needs.
pub(in crate::quorum) struct Needs {
    /// The least position, or `next`.
    pub(in crate::quorum) first: u64,
    /// The snapshot says nothing of positions from here on.
    pub(in crate::quorum) next: u64,
    /// Listed only after [`BodyLog::ask_for_positions`], because that visits every message.
    pub(in crate::quorum) listed: Option<(Live, Volume)>,
}

#[derive(Default)]
pub(super) struct Snapshots {
    /// Of the one that is being written.
    pending: Option<Needs>,
    durable: Option<Arc<Needs>>,
    /// The durable one came from another broker, and holds a second copy of the bodies.
    is_whole: bool,
    wants_positions: bool,
    estimate: Estimate,
}

/// The body log's disk use, and the state of its snapshots.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::quorum) struct Usage {
    pub(in crate::quorum) stored_bytes: u64,
    /// The part of it in files that the shard's present state does not need.
    pub(in crate::quorum) releasable_bytes: u64,
    pub(in crate::quorum) estimate: Estimate,
    pub(in crate::quorum) is_snapshot_whole: bool,
    /// This member has taken a snapshot since it started, so it knows what that needs.
    pub(in crate::quorum) knows_needs: bool,
    pub(in crate::quorum) knows_positions: bool,
    /// A transfer reads the log, so no file can go.
    pub(in crate::quorum) is_being_sent: bool,
}

impl Snapshots {
    pub(super) fn whole() -> Self {
        Self {
            is_whole: true,
            ..Self::default()
        }
    }
}

struct Listed<'a> {
    live: &'a Live,
    next: u64,
}

impl commitlog::Needed for Listed<'_> {
    fn any_in(&self, offsets: Range<Offset>) -> bool {
        let positions = position(offsets.start)..position(offsets.end);
        positions.end > self.next || self.live.any_in(positions)
    }
}

impl BodyLog {
    /// `first` is the least position that the shard needs now. Blocks.
    pub(in crate::quorum) fn usage(&self, first: u64) -> Usage {
        let (Written { log, .. }, first) = (&*self.written.lock(), offset(first));
        let stored_bytes = log.as_ref().map_or(0, Log::size_bytes);
        let needed = log.as_ref().filter(|log| first < log.end_offset());
        let snapshots = self.snapshots.lock();
        Usage {
            stored_bytes,
            releasable_bytes: needed.map_or(stored_bytes, |log| log.bytes_before(first)),
            estimate: snapshots.estimate,
            is_snapshot_whole: snapshots.is_whole,
            knows_needs: snapshots.durable.is_some(),
            knows_positions: snapshots
                .durable
                .as_ref()
                .is_some_and(|needs| needs.listed.is_some()),
            is_being_sent: self.whole.is_locked(),
        }
    }

    /// Opens the log again after a write that a full disk has stopped. Otherwise only a new body would, and publishers are
    /// blocked until the files go. Returns whether the log can be used. Blocks.
    pub(in crate::quorum) fn reopen(&self) -> bool {
        let _cleaning = self.cleaning.lock();
        let mut written = self.written.lock();
        if !written.is_closed && !written.log.as_ref().is_some_and(Log::is_poisoned) {
            return true;
        }
        !self.stops_cleaning.load(Ordering::Relaxed) && self.open_log(&mut written).is_ok()
    }

    /// Whether the next snapshots are to list their positions, for a pass.
    pub(in crate::quorum) fn ask_for_positions(&self, wanted: bool) {
        self.snapshots.lock().wants_positions = wanted;
    }

    pub(in crate::quorum) fn wants_positions(&self) -> bool {
        self.snapshots.lock().wants_positions
    }

    /// A snapshot is written, and not durable yet.
    pub(in crate::quorum) fn snapshot_written(&self, generation: u64, needs: Needs) {
        let _no_restore = self.written.lock();
        if self.generation() == generation {
            self.snapshots.lock().pending = Some(needs);
        }
    }

    pub(in crate::quorum) fn snapshot_ended(&self, is_durable: bool) {
        let mut snapshots = self.snapshots.lock();
        if let Some(needs) = snapshots.pending.take().filter(|_| is_durable) {
            snapshots.durable = Some(Arc::new(needs));
            snapshots.is_whole = false;
        }
    }

    /// Removes the oldest files, and makes a pass if the durable snapshot has listed its positions. Blocks. Stops early for a
    /// transfer or a restore.
    pub(in crate::quorum) fn reclaim(&self, pace: &CleaningPace) -> Result<(), Error> {
        let mut written = self.written.lock();
        let durable = self.snapshots.lock().durable.clone();
        let (Some(log), Some(needs), Some(no_transfer)) =
            (&mut written.log, durable, self.whole.try_write())
        else {
            return Ok(());
        };
        if offset(needs.first) >= log.end_offset() {
            self.snapshots.lock().estimate = Estimate::default();
            return log.release_all();
        }
        log.release_before(offset(needs.first))?;
        let Some((live, volume)) = needs.listed.as_ref().filter(|_| self.wants_positions()) else {
            return Ok(());
        };
        let (generation, offsets) = (self.generation(), log.begin_pass()?);
        drop((no_transfer, written));
        let listed = Listed {
            live,
            next: needs.next,
        };
        if let Some(stored_bytes) = self.pass(generation, offsets.clone(), &listed, pace)? {
            let mut snapshots = self.snapshots.lock();
            snapshots.wants_positions = false;
            // Bodies of a later snapshot would count as a part of this one's volume.
            if position(offsets.end) <= needs.next {
                snapshots.estimate = Estimate::measured(stored_bytes, *volume);
            }
        }
        Ok(())
    }

    /// Returns the bytes that are left at those offsets, if the pass came to its end.
    fn pass(
        &self,
        generation: u64,
        mut left: Range<Offset>,
        listed: &Listed<'_>,
        pace: &CleaningPace,
    ) -> Result<Option<u64>, Error> {
        loop {
            let _cleaning = self.cleaning.lock();
            if self.stops_cleaning.load(Ordering::Relaxed) {
                return Ok(None);
            }
            let Some(cleaning) = self
                .with_log(generation, |log| log.begin_cleaning(&left))?
                .flatten()
            else {
                return self.with_log(generation, |log| Ok(log.bytes_before(left.end)));
            };
            let after_read = |bytes| pace.after_read(bytes, &self.stops_cleaning);
            let cleaned = cleaning.run_paced(listed, &self.stops_cleaning, &after_read)?;
            let (Some(cleaned), Some(_no_transfer)) = (cleaned, self.whole.try_write()) else {
                return Ok(None);
            };
            match self
                .with_log(generation, |log| log.finish_cleaning(cleaned))?
                .flatten()
            {
                Some(next) => left.start = next,
                None => return Ok(None),
            }
        }
    }

    /// `None` if the shard has been restored since that generation.
    fn with_log<T>(
        &self,
        generation: u64,
        change: impl FnOnce(&mut Log) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        let mut written = self.written.lock();
        let log = written
            .log
            .as_mut()
            .filter(|_| self.generation() == generation);
        log.map(change).transpose()
    }

    /// Removes the oldest files, unless a transfer reads the log.
    pub(super) fn trim(&self, written: &mut Written) -> Result<(), Error> {
        let first = self
            .snapshots
            .lock()
            .durable
            .as_ref()
            .map(|needs| needs.first);
        match (&mut written.log, first, self.whole.try_write()) {
            (Some(log), Some(first), Some(_no_transfer)) if !log.is_poisoned() => {
                log.release_before(offset(first))
            }
            _ => Ok(()),
        }
    }

    /// No cleaning step runs while the guard lives.
    pub(super) fn pause_cleaning(&self) -> MutexGuard<'_, ()> {
        self.stops_cleaning.store(true, Ordering::Relaxed);
        let guard = self.cleaning.lock();
        self.stops_cleaning.store(false, Ordering::Relaxed);
        guard
    }

    /// The shard has stopped. Returns once nothing writes into the directory, which may be erased next.
    pub(in crate::quorum) fn close(&self) {
        let _cleaning = self.pause_cleaning();
        self.stops_cleaning.store(true, Ordering::Relaxed);
        let _written = self.written.lock();
        *self.snapshots.lock() = Snapshots::default();
    }
}
