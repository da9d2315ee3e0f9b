//! A replica of a partition whose older records are in the object store.
//!
//! The local log never starts above [`Tier::needed_from`], so the store and the replica together have every record from
//! [`Tier::start`] on. A leader's log always continues the store's.

#[cfg(test)]
pub(crate) mod tests;

use commitlog::{Error, Retention};
use machine::metadata::tier::Tier;
use machine::replica::needs::{Cleaning, Needs};
use model::Offset;
use model::archive::ManifestRef;

use crate::{Local, producers};

impl Local {
    /// Must precede the [`Self::assign`] of the same image. Deletes no record.
    pub fn set_tier(&mut self, tier: Option<Tier>) {
        let was_tiered = std::mem::replace(&mut self.tier, tier).is_some();
        // The replica may have written its producers down before it knew that the store has older ones.
        if !was_tiered && self.uncounted_below().is_some() {
            producers::forget(&self.directory);
        }
    }

    pub fn tier(&self) -> Option<Tier> {
        self.tier
    }

    /// The start that clients see. Other replicas see the start of the local log.
    pub fn log_start(&self) -> Offset {
        self.tier
            .map_or_else(|| self.log.start_offset(), |tier| tier.start)
    }

    /// While the partition is tiered, the follower takes over its leader's start only in [`Self::follow_start`].
    pub fn await_checks(&mut self) {
        self.awaits_checks = true;
    }

    /// The leader's start, if this follower has to take it over by [`Self::follow_start`].
    pub fn awaited_start(&self) -> Option<Offset> {
        let is_awaited = self.awaits_checks && self.tier.is_some() && !self.machine.is_leading();
        is_awaited.then(|| self.leader_start.min(self.log.end_offset()))
    }

    /// Deletes the records that the leader has deleted, as far as they are below `checked`.
    ///
    /// # Errors
    /// As [`commitlog::Log::delete_before`].
    pub fn follow_start(&mut self, checked: Offset) -> Result<(), Error> {
        match self.awaited_start().map(|start| start.min(checked)) {
            Some(start) if start > self.log.start_offset() => {
                self.keep_producers(start);
                self.log.delete_before(start)
            }
            _ => Ok(()),
        }
    }

    /// Deletes the records below the tier's start, and then the segments that neither `local` nor one of the `needs` keeps.
    ///
    /// # Errors
    /// As [`commitlog::Log::retain`].
    pub fn offload(&mut self, local: Retention, needs: &Needs, wall_ms: i64) -> Result<(), Error> {
        let Some(tier) = self.tier else {
            return Ok(());
        };
        let start = self.log.start_offset();
        let deleted = tier.start.min(self.deletable_end()).max(start);
        let upto = needs.limit(Cleaning::LocalRetention);
        if deleted > start {
            self.keep_producers(deleted);
        }
        // Whole segments go first, because that also works on a full disk.
        let log = &mut self.log;
        let hidden = log.retain(Retention::NOTHING, wall_ms, deleted);
        let expired = log.retain(local, wall_ms, upto);
        let rest = log.delete_before(deleted);
        if self.log.start_offset() > start {
            self.machine.deleted_before(self.log.start_offset());
            self.keep_producers(self.log.start_offset());
            self.store_producers();
        }
        hidden.and(expired).and(rest)
    }

    /// In a tiered partition, the store has this log's records below that offset, and the releases of the delayed ones.
    pub(crate) fn stored_end(&self) -> Option<Offset> {
        let tier = self.tier?;
        let stored = tier.manifest.filter(|manifest| self.has_last_of(manifest));
        Some(stored.map_or_else(|| self.log.start_offset(), |_| tier.needed_from()))
    }

    /// Closes the active segment if `local` is due for it. Returns the end of the segments that `local` does not keep.
    ///
    /// # Errors
    /// As [`commitlog::Log::roll_if_beyond`].
    pub fn prepare_offload(&mut self, local: Retention, wall_ms: i64) -> Result<Offset, Error> {
        // An outage of the store must not leave a small segment at each call.
        let stored = self.unstored_from();
        if self.log.active_base() <= stored && self.fault.is_none() {
            match self.log.roll_if_beyond(local, wall_ms) {
                Err(error) if error.is_out_of_space() => {}
                rolled => rolled?,
            }
        }
        self.log.start_after(local, wall_ms, self.log.end_offset())
    }

    /// The first local offset that the store lacks.
    pub fn unstored_from(&self) -> Offset {
        let start = self.log.start_offset();
        self.tier.map_or(start, |tier| tier.end().max(start))
    }

    /// Makes the log of a new leader continue the store's. A manifest is never cut, so a log that disagrees with it is emptied.
    ///
    /// Returns whether the log needs a [refill](Self::refill) first.
    pub(crate) fn adopt_store(&mut self, now_ms: i64) -> Result<bool, Error> {
        let Some(tier) = self.tier else {
            return Ok(false);
        };
        let has_waiting = tier.needed_from() < tier.end();
        if !self.continues(tier) {
            tracing::warn!(
                partition = %self.partition,
                end = %self.log.end_offset(),
                store_end = %tier.end(),
                start = %tier.needed_from(),
                "the new leader's log lacks records that the object store has, and starts over"
            );
            self.start_over(tier.needed_from(), now_ms)?;
            return Ok(has_waiting);
        }
        // Only committed records reach the store.
        if self.fault.is_none() && self.machine.high_watermark() < tier.end() {
            self.machine.copied(self.ends(), tier.end());
        }
        // An earlier refill may have stopped before its markers.
        let is_decided = self.machine.producers().transactions().open().is_empty();
        Ok(has_waiting && !is_decided && self.log.end_offset() == tier.end())
    }

    /// Empties a follower's log that ends at its leader's local start with records that it has not seen decided.
    ///
    /// The leader has no epoch to compare them with. They may be of another history, and so may their producers and transactions.
    pub(crate) fn drop_unproven(&mut self, leader_start: Offset, now_ms: i64) -> Result<(), Error> {
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        let is_detached = self.tier.is_some() && start < end && end == leader_start;
        // This leader has compared the log before it sent a record of its own epoch.
        let epoch = Some(self.machine.membership().leader_epoch);
        let is_compared = || self.reader.epoch_at(Offset(end.0 - 1)) == epoch;
        match is_detached && self.machine.last_stable_offset() < end && !is_compared() {
            true => self.start_over(end, now_ms),
            false => Ok(()),
        }
    }

    fn continues(&self, tier: Tier) -> bool {
        let start = self.log.start_offset();
        match tier.manifest {
            None => self.log.end_offset() >= tier.start,
            Some(manifest) if start.0 < manifest.end => self.has_last_of(&manifest),
            // Epochs never fall along one history.
            Some(manifest) => (self.reader.epoch_at(start))
                .is_none_or(|epoch| i64::from(epoch.0) >= manifest.epoch),
        }
    }

    /// Two logs with the same epoch at one offset are equal up to it.
    fn has_last_of(&self, manifest: &ManifestRef) -> bool {
        let epoch = self.reader.epoch_at(Offset(manifest.end - 1));
        self.log.end_offset().0 >= manifest.end
            && epoch.is_some_and(|epoch| i64::from(epoch.0) == manifest.epoch)
    }
}
