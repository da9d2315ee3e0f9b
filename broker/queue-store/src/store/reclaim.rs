//! Gives the disk space of settled messages back, without further writes and wherever they lie in the log.
//!
//! The queue calls [`Store::reclaim`] a few seconds after a change. That removes whole files. If much garbage remains
//! between unsettled messages, a pass of [`Step`]s copies those messages into new segments, on another thread.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::atomic::AtomicBool;

use commitlog::{Cleaned, Cleaning, Reserve};
use machine::queue::Volume;
use model::Offset;

use super::{Error, SEGMENT_BYTES, Store, offset};
use crate::garbage::{Estimate, busy_slack_bytes};
use crate::live::Live;

/// Less garbage is not worth the syncs that its removal takes.
const SLACK_BYTES: u64 = 64 << 10;

#[derive(Default)]
pub(super) struct Reclaim {
    /// Appended since the last check.
    pub(super) written_bytes: u64,
    /// The last check has left nothing to do.
    pub(super) is_checked: bool,
    estimate: Estimate,
    pass: Option<Box<Pass>>,
}

struct Pass {
    left: Range<Offset>,
    /// Of the queue when the pass began.
    volume: Volume,
}

/// A step of a pass, which runs on any thread.
pub struct Step {
    cleaning: Cleaning,
    live: Live,
}

/// What [`Store::finish_step`] takes.
pub struct Outcome(Result<Option<Cleaned>, commitlog::Error>);

impl Step {
    /// See [`Cleaning::with_reserve`].
    #[must_use]
    pub fn with_reserve(self, reserve: Reserve) -> Self {
        let cleaning = self.cleaning.with_reserve(reserve);
        Self { cleaning, ..self }
    }

    pub fn run(self, stop: &AtomicBool) -> Outcome {
        Outcome(self.cleaning.run(&self.live, stop))
    }

    /// See [`Cleaning::run_paced`].
    pub fn run_paced(self, stop: &AtomicBool, after_read: &dyn Fn(usize)) -> Outcome {
        Outcome(self.cleaning.run_paced(&self.live, stop, after_read))
    }
}

impl Store {
    /// Whether [`Self::reclaim`] may find something to do.
    pub fn wants_reclaim(&self) -> bool {
        let reclaim = &self.reclaim;
        let has_changed =
            !reclaim.is_checked || reclaim.written_bytes > 0 || !self.settled.is_empty();
        let is_large = self
            .log
            .as_ref()
            .is_some_and(|log| log.size_bytes() > SLACK_BYTES);
        has_changed && (is_large || self.links.as_ref().is_some_and(|links| !links.is_empty()))
    }

    /// Removes the files without unsettled messages, and begins a pass if one is due. `volume` is the queue's.
    pub fn reclaim(&mut self, volume: Volume) -> Result<(), Error> {
        let written_bytes = std::mem::take(&mut self.reclaim.written_bytes);
        self.reclaim.is_checked = false;
        if self.is_broken() || self.reclaim.pass.is_some() {
            return Ok(());
        }
        if let (Some(pinned), Some(log)) = (self.pinned_from(), &mut self.log) {
            // The rest waits for the next check.
            log.release_before(offset(pinned))?;
            log.list_segments();
            return Ok(());
        }
        if let Some(links) = &mut self.links {
            links.retain(&self.config.dir, |positions| self.live.any_in(positions));
        }
        let Some(log) = &mut self.log else {
            return Ok(());
        };
        let first = offset(self.live.first().unwrap_or(self.next));
        log.release_before(first)?;
        log.list_segments();
        let slack_bytes = SLACK_BYTES + busy_slack_bytes(written_bytes, SEGMENT_BYTES);
        let stored_bytes = log.size_bytes();
        if first >= log.end_offset() {
            self.reclaim.estimate = Estimate::default();
            if stored_bytes > slack_bytes {
                log.release_all()?;
            }
        } else if self
            .reclaim
            .estimate
            .is_cleaning_due(stored_bytes, volume, slack_bytes)
        {
            self.reclaim.pass = Some(Box::new(Pass {
                left: log.begin_pass()?,
                volume,
            }));
            return Ok(());
        }
        // A queue that has become idle gets a check with less slack.
        self.reclaim.is_checked = written_bytes == 0;
        Ok(())
    }

    pub fn has_pass(&self) -> bool {
        self.reclaim.pass.is_some()
    }

    /// The next step of the pass. `None` and an error end the pass. Call it when all that was put is appended and its
    /// sync has begun.
    pub fn begin_step(&mut self) -> Result<Option<Step>, Error> {
        let (Some(pass), Some(log)) = (self.reclaim.pass.take(), &mut self.log) else {
            return Ok(None);
        };
        let Some(cleaning) = log.begin_cleaning(&pass.left)? else {
            log.list_segments();
            let stored_bytes = log.bytes_before(pass.left.end);
            self.reclaim.estimate = Estimate::measured(stored_bytes, pass.volume);
            return Ok(None);
        };
        self.reclaim.pass = Some(pass);
        let live = self.live.clone();
        Ok(Some(Step { cleaning, live }))
    }

    /// Installs a step. If that is not possible, the pass ends, and the next check may begin another.
    pub fn finish_step(&mut self, Outcome(outcome): Outcome) -> Result<(), Error> {
        let pass = self.reclaim.pass.take();
        let (Some(cleaned), Some(log)) = (outcome?, &mut self.log) else {
            return Ok(());
        };
        if let (Some(next), Some(mut pass)) = (log.finish_cleaning(cleaned)?, pass) {
            pass.left.start = next;
            self.reclaim.pass = Some(pass);
        }
        Ok(())
    }

    /// A log that is opened again or repaired may have other segments.
    pub(super) fn end_pass(&mut self) {
        self.reclaim.pass = None;
        self.reclaim.is_checked = false;
    }
}
