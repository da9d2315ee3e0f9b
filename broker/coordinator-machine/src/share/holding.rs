//! Moves records from the log to the held records of a share partition, and delivers them from there.
//!
//! A held record counts as archived in the runs, so the runs' start offset may pass it.

use std::ops::Range;

use bytes::Bytes;

use super::handling::Key;
use super::held::{Failure, Held};
use super::pages::{Page, Pages, Stage};
use super::partition::{Phase, Rules, SharePartition};
use crate::MemberId;

/// Records that one read adds at most.
const ADMITTED_MAX: usize = 2_000;

/// A dead letter of one of the records is being written, or the partition holds too many records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Busy;

impl SharePartition {
    /// Adds the stored pages to a partition that has just been loaded.
    pub fn load_held(&mut self, pages: &[Page], rules: &Rules, now_ms: i64) {
        self.held = Held::load(
            Pages::load(pages),
            |offset| !self.has_left_runs(offset),
            rules,
            now_ms,
        );
    }

    /// Whether fetches go through [`Self::admit`] and [`Self::take`].
    pub fn holds(&self, rules: &Rules) -> bool {
        rules.handling.is_some() || self.held.pages.len() > 0
    }

    pub fn ready_records(&self) -> usize {
        self.held.ready.len()
    }

    /// The first offset that is not finished.
    pub fn first_unfinished(&self) -> i64 {
        self.held
            .pages
            .from(0)
            .next()
            .map_or(self.start, |(first, _)| first.min(self.start))
    }

    /// The number of records that [`Self::admit`] takes now. It is 0 while a dead letter is far behind.
    pub fn enforce_limits(&mut self, rules: &Rules) -> usize {
        let is_stalled = self
            .held
            .dead
            .first()
            .is_some_and(|first| self.end - first >= rules.in_flight_max);
        // Without a policy the held records run out, and fetches then send whole batches again.
        let is_draining = rules.handling.is_none() && !self.held.has_long_waits();
        if is_stalled || is_draining {
            0
        } else {
            self.held.enforce_limits(rules).min(ADMITTED_MAX)
        }
    }

    /// Holds the deliverable records of `read`, given in order. `read` begins at an earlier result of [`Self::next_offset`].
    pub fn admit(&mut self, mut read: Range<i64>, records: &[(i64, Key)], rules: &Rules) {
        let mut room = self.enforce_limits(rules);
        for &(offset, key) in records.iter().filter(|(offset, _)| *offset >= read.start) {
            let Some(deliveries) = self.deliveries_of_unheld(offset) else {
                continue;
            };
            if room == 0 {
                read.end = offset;
                break;
            }
            room -= 1;
            self.held.admit(offset, key, deliveries);
        }
        self.pass_over(read);
    }

    /// `None` unless the record is available and has no state of its own.
    pub(super) fn deliveries_of_unheld(&self, offset: i64) -> Option<i16> {
        match self.runs.within(offset..offset + 1).next() {
            Some((_, delivery)) if delivery.phase == Phase::Available => Some(delivery.count),
            None if offset >= self.end => Some(0),
            _ => None,
        }
    }

    pub(super) fn pass_over(&mut self, read: Range<i64>) {
        if !read.is_empty() {
            self.archive(read, |phase| *phase == Phase::Available);
        }
    }

    /// Locks ready records. Returns their offsets in order, each with its delivery count.
    pub fn take(
        &mut self,
        member: &MemberId,
        records_max: usize,
        rules: &Rules,
        until_ms: i64,
    ) -> Vec<(i64, i16)> {
        let room = usize::try_from(rules.in_flight_max)
            .unwrap_or(0)
            .saturating_sub(self.held.locks.len());
        let taken = self.held.take(member, records_max.min(room), until_ms);
        self.tally.acquired += taken.len() as u64;
        taken
    }

    /// Ends the lock of a taken record that was not sent.
    pub fn put_back(&mut self, member: &str, offset: i64) {
        if self.held.is_locked_by(offset, member) {
            self.held.put_back(offset);
        }
    }

    /// Gives up a taken record that the log no longer has.
    pub fn lose(&mut self, member: &str, offset: i64) {
        if self.held.is_locked_by(offset, member) {
            self.tally.lost += 1;
            self.held.finish(offset);
        }
    }

    /// Ends a delivery. Without a failure the record is finished.
    pub fn settle(
        &mut self,
        member: &str,
        offset: i64,
        failure: Option<Failure>,
        rules: &Rules,
        now_ms: i64,
    ) {
        if !self.held.is_locked_by(offset, member) {
            return;
        }
        self.held.now_ms = now_ms;
        let Some(failure) = failure else {
            self.tally.accepted += 1;
            return self.held.finish(offset);
        };
        self.tally.rejected += u64::from(failure.is_permanent);
        self.tally.released += u64::from(!failure.is_permanent);
        self.held.fail(offset, failure, rules, &mut self.tally);
    }

    /// Delivers finished records again, with all their attempts. The others are delivered anyway.
    ///
    /// # Errors
    /// [`Busy`]. Nothing has changed.
    pub fn reopen(&mut self, records: &[(i64, Key)], rules: &Rules) -> Result<(), Busy> {
        let is_dying = |offset: i64| {
            self.held
                .pages
                .get(offset)
                .is_some_and(|entry| matches!(entry.stage, Stage::Dead(_)))
                || !self
                    .find(offset..offset + 1, |phase| {
                        matches!(phase, Phase::Archiving(_))
                    })
                    .is_empty()
        };
        // New records fill at most half of this, so parked keys alone do not block a replay.
        let is_full = self.held.pages.len() >= rules.handling().held_max.saturating_mul(2);
        if is_full || records.iter().any(|(offset, _)| is_dying(*offset)) {
            return Err(Busy);
        }
        for &(offset, key) in records {
            if self.has_left_runs(offset) {
                self.held.insert(offset, key, 0);
            }
        }
        Ok(())
    }

    /// Takes back the success of a delivery whose failure was reported after its commit. Returns false, and changes
    /// nothing, if the record is not finished.
    pub fn fail_late(
        &mut self,
        (offset, key): (i64, Key),
        deliveries: i16,
        failure: Failure,
        rules: &Rules,
        now_ms: i64,
    ) -> bool {
        let is_finished = self.has_left_runs(offset) && self.held.pages.get(offset).is_none();
        if is_finished {
            self.held.now_ms = now_ms;
            self.held.insert(offset, key, deliveries);
            self.held.fail(offset, failure, rules, &mut self.tally);
        }
        is_finished
    }

    /// Bytes that the shell stores with the state. A reset of the start offset removes them.
    pub fn marks(&self) -> &Bytes {
        &self.held.pages.marks
    }

    /// Needs level 10: an older build would read them as records.
    pub fn set_marks(&mut self, marks: Bytes) {
        self.held.pages.set_marks(marks);
    }

    /// The pages that have changed since the last call. The caller writes them, and then calls [`Self::end_write`].
    pub fn begin_write(&mut self) -> Vec<Page> {
        self.held.begin_write();
        self.held.pages.take_changed()
    }

    /// Makes the successors of the records ready whose end is now durable.
    pub fn end_write(&mut self) {
        self.held.end_write();
    }

    fn has_left_runs(&self, offset: i64) -> bool {
        offset < self.start
            || !self
                .find(offset..offset + 1, |phase| {
                    matches!(phase, Phase::Acknowledged | Phase::Archived)
                })
                .is_empty()
    }
}
