//! The driver's part of tiering: it deletes what the store has, says which slabs are due, and posts operations to the keeper.
//!
//! The driver maintains a tiered replica at each change of its tier or role, and once a second. Its local retention closes a segment
//! and asks for a slab only at a sweep, so a short retention does not make a slab each second.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use commitlog::{Error, Retention};
use machine::metadata::archive::LEVEL;
use machine::metadata::tier::{PRODUCERS_LEVEL, Tier};
use machine::replica::needs::{Cleaning, Need};
use model::{Offset, TopicPartition};
use replica::{Effect, NotDeleted, Refill};

use super::{Driver, hosted::Hosted};
use crate::clock;
use crate::tier::keeper::{Expiry, Operation, Trim};

const MAINTENANCE_INTERVAL_MS: i64 = 1000;
/// A slab is due when the store lacks this many bytes, or has lacked some for this long.
const UNSTORED_BYTES_MAX: u64 = 128 << 20;
const UNSTORED_MS_MAX: i64 = 3_600_000;
/// Between sweeps, a tight disk asks for no smaller slab.
const TIGHT_SLAB_BYTES_MIN: u64 = 1 << 20;

/// The driver's answer to a request to delete records.
#[derive(Debug)]
pub(crate) enum Deletion {
    /// The log starts here now.
    Done(Offset),
    /// The metadata have to move the start.
    Tiered(Trim),
}

/// The records of one replica that wait for the store.
#[derive(Debug, Default)]
pub(super) struct Uploads {
    /// The first offset that the store lacked and the log's end at the last look, and the bytes between them.
    unstored: (Offset, Offset, u64),
    /// The time from which the store has lacked that first offset.
    since_ms: Option<i64>,
    /// The end of the segments that local retention wants to delete.
    expired: Offset,
    /// The end of the records that were just read back from the store. One deletion uses it up.
    checked: Option<Offset>,
}

impl Driver {
    pub(super) fn set_tier(&mut self, partition: TopicPartition, tier: Option<Tier>, now_ms: i64) {
        match tier {
            Some(tier) => self.tiers.insert(partition, tier),
            None => self.tiers.remove(&partition),
        };
        self.with(partition, |hosted| hosted.set_tier(tier));
        self.maintain_tier(partition, now_ms);
    }

    pub(super) fn pass_check(&mut self, partition: TopicPartition, end: Offset) {
        self.with(partition, |hosted| {
            hosted.uploads.checked = hosted.local.tier().map(|_| end);
        });
        self.checked.insert(partition);
    }

    pub(super) fn delete_checked(&mut self, now_ms: i64) {
        let checked = std::mem::take(&mut self.checked);
        self.with_each(checked, |hosted| _ = hosted.maintain_tier(now_ms, false));
    }

    /// Maintains the replica now, and then at each interval while it is tiered or its topic asks for tiering.
    pub(super) fn maintain_tier(&mut self, partition: TopicPartition, now_ms: i64) {
        let is_concerned = |hosted: &&mut Hosted| {
            hosted.local.tier().is_some() || hosted.settings().topic().remote_storage_enable
        };
        let hosted = self.hosted.get_mut(&partition).map(|hosted| &mut **hosted);
        let Some(hosted) = hosted.filter(is_concerned) else {
            self.maintained.remove(&partition);
            return;
        };
        hosted.note_cut(self.cut);
        if hosted.maintain_tier(now_ms, false) {
            self.touched.insert(partition);
        }
        self.maintained.insert(partition);
        self.maintain_at_ms = self.maintain_at_ms.min(now_ms + MAINTENANCE_INTERVAL_MS);
    }

    pub(super) fn maintain_tiers(&mut self, now_ms: i64) {
        self.maintain_at_ms = i64::MAX;
        for partition in std::mem::take(&mut self.maintained) {
            self.mailbox.count_step();
            self.maintain_tier(partition, now_ms);
        }
    }
}

impl Hosted {
    pub(super) fn set_tier(&mut self, tier: Option<Tier>) {
        if tier.is_some() {
            self.compacting.stop();
        }
        self.shared.tier.store(tier.map(Arc::new));
        let has_ended = tier.is_none() && self.local.tier().is_some();
        self.local.set_tier(tier);
        if self.context.remote.has_store() {
            self.local.await_checks();
        }
        if has_ended {
            self.show_leader_start();
            self.report();
        }
    }

    pub(super) fn show_leader_start(&self) {
        let start = self.local.awaited_start().unwrap_or_default();
        self.shared.pins.checks.set_leader_start(start);
    }

    /// Whether the partition is tiered or about to be. Its start then moves only through the metadata.
    ///
    /// An older release has stored `remote.storage.enable` also for compacted topics, which are never tiered.
    pub(super) fn is_tiering(&self) -> bool {
        self.local.tier().is_some()
            || (self.settings().topic().remote_storage_enable
                && !self.settings().topic().compact
                && self.context.remote.has_store()
                && self.context.proposals.metadata.image().level >= LEVEL)
    }

    pub(super) fn trim_to(&self, before: Offset) -> Result<Deletion, NotDeleted> {
        let start = self.local.start_after_deletion(before)?;
        if start <= self.local.log_start() {
            return Ok(Deletion::Done(self.local.log_start()));
        }
        Ok(Deletion::Tiered(Trim {
            leader_epoch: self.local.machine().membership().leader_epoch,
            begins_at: (self.local.tier().is_none()).then(|| self.local.log().start_offset()),
            start,
        }))
    }

    /// As [`Self::sweep`], but the keeper applies the total retention.
    pub(super) fn sweep_tiered(&mut self, now_ms: i64, released: Option<Offset>) {
        let (start, wall_ms) = (self.local.log().start_offset(), clock::wall_ms());
        let expired_ms = self.context.producers_since_ms(wall_ms);
        self.local.sweep_below(start, now_ms, wall_ms, expired_ms);
        self.maintain_tier(now_ms, true);
        if let Some(tier) = self.local.tier()
            && self.local.machine().is_leading()
            && !self.context.is_restore_held()
            && !self.settings().ends_tiering()
        {
            match self.expiry(tier, released, wall_ms) {
                Ok(expiry) => self.post(Operation::Expire(expiry)),
                Err(error) => {
                    tracing::error!(partition = %self.partition, %error, "retention failed");
                }
            }
        }
        self.publish();
    }

    /// Applies the keeper's answer to a request for the records from `from` on. `None` means a missing or damaged object.
    pub(super) fn refill(&mut self, from: Offset, answer: Option<Refill>, now_ms: i64) {
        let before = self.local.lacks_records();
        let effects = match answer {
            Some(answer) => self.local.refill(from, answer, (now_ms, clock::wall_ms())),
            None if self.settings().copies_to_store() => return,
            None => self.local.abandon_refill(now_ms),
        };
        self.after_refill(effects);
        // After a failure the next maintenance asks again.
        if self.local.lacks_records() != before {
            self.ask_for_records(now_ms);
        }
    }

    /// Asks for the producers that the replica lacks. A leader that has them all keeps their bound in the metadata.
    fn maintain_producers(&mut self) {
        let (image, keeper) = (
            self.context.proposals.metadata.image(),
            &self.context.keeper,
        );
        let known = image.archive.tiered_producers.get(&self.partition);
        self.local.set_tiered_producers(known.copied());
        if let Some((manifest, below)) = self.local.lacks_producers() {
            keeper.inherit(self.handle(), manifest, below);
        } else if image.level >= PRODUCERS_LEVEL
            && let Some(bound) = self.local.next_tiered_producers()
        {
            let leader_epoch = self.local.machine().membership().leader_epoch;
            keeper.note_producers(self.partition, leader_epoch, bound);
        }
    }

    fn ask_for_records(&mut self, now_ms: i64) {
        let Some((manifest, from)) = self.local.lacks_records() else {
            return;
        };
        if self.settings().ends_tiering() {
            let effects = self.local.abandon_refill(now_ms);
            return self.after_refill(effects);
        }
        self.context.keeper.refill(self.handle(), manifest, from);
    }

    fn after_refill(&mut self, effects: Vec<Effect>) {
        let has_changed = !effects.is_empty();
        self.act(effects);
        if has_changed {
            self.context.sessions.role_changed(self.partition);
            self.context.roster.changed();
        }
    }

    /// Returns whether the local start has moved.
    fn maintain_tier(&mut self, now_ms: i64, is_sweep: bool) -> bool {
        let start = self.local.log().start_offset();
        self.ask_for_records(now_ms);
        // A disk that fails would otherwise be reported each second.
        if let Err(error) = self.offload(now_ms, is_sweep)
            && is_sweep
        {
            let error = &error as &dyn std::error::Error;
            tracing::error!(partition = %self.partition, error, "local retention failed");
        }
        self.maintain_producers();
        if let Some(operation) = self.urgent_operation() {
            self.post(operation);
        }
        let has_moved = self.local.log().start_offset() != start;
        if has_moved {
            self.report();
        }
        has_moved
    }

    fn offload(&mut self, now_ms: i64, is_sweep: bool) -> Result<(), Error> {
        if self.local.tier().is_none() {
            return Ok(());
        }
        let (settings, wall_ms) = (self.settings(), clock::wall_ms());
        let has_store = self.context.remote.has_store();
        let copies = has_store && settings.copies_to_store();
        let is_tight = self.context.space.is_tight() && has_store && !settings.ends_tiering();
        let local = match (is_tight, copies) {
            (true, _) => Retention::NOTHING,
            (false, true) => settings.local_retention(),
            (false, false) => Retention::default(),
        };
        let mut outcome = self.delete_checked(local, is_tight, wall_ms);
        if is_tight {
            let removed = self.local.log_mut().remove_retired(i64::MAX);
            outcome = outcome.and(removed);
        }
        let due = match copies {
            true => self.slabs_due(local, (now_ms, wall_ms), (is_sweep, is_tight))?,
            false => Offset(0),
        };
        self.shared.upload_due.store(due.0, Ordering::Relaxed);
        outcome
    }

    /// Deletes the records that were just checked in the store, and asks for a check of the other expired ones.
    fn delete_checked(
        &mut self,
        local: Retention,
        is_tight: bool,
        wall_ms: i64,
    ) -> Result<(), Error> {
        let (needs, start) = (self.needs(), self.local.log().start_offset());
        let checked = self.uploads.checked.take().unwrap_or(start);
        let followed = self.local.follow_start(checked);
        let deleted = (self.local).offload(local, &needs.with(Need::OnlyCopy, checked), wall_ms);
        self.show_leader_start();
        let limit = needs.limit(Cleaning::LocalRetention);
        let expired = match is_tight || self.local.machine().is_leading() {
            true => self.local.log().start_after(local, wall_ms, limit)?,
            false => start,
        };
        self.shared.pins.checks.set_expired_end(expired);
        followed.and(deleted)
    }

    /// See [`crate::Handle::upload_due`]. A follower closes its segments by the same rule, but uploads nothing.
    fn slabs_due(
        &mut self,
        local: Retention,
        (now_ms, wall_ms): (i64, i64),
        (is_sweep, is_tight): (bool, bool),
    ) -> Result<Offset, Error> {
        let bytes = self.unstored_bytes()?;
        if is_sweep || (is_tight && bytes >= TIGHT_SLAB_BYTES_MIN) {
            self.uploads.expired = self.local.prepare_offload(local, wall_ms)?;
        }
        let machine = self.local.machine();
        let (from, stable_end) = (self.local.unstored_from(), machine.last_stable_offset());
        if stable_end <= from {
            self.uploads.since_ms = None;
            return Ok(Offset(0));
        }
        let waited_ms = now_ms - *self.uploads.since_ms.get_or_insert(now_ms);
        let due = match bytes >= UNSTORED_BYTES_MAX || waited_ms >= UNSTORED_MS_MAX {
            true => stable_end,
            false => stable_end.min(self.uploads.expired),
        };
        let is_due = machine.is_leading() && due > from;
        Ok(if is_due { due } else { Offset(0) })
    }

    /// Searches no index while the log is idle.
    fn unstored_bytes(&mut self) -> Result<u64, Error> {
        let (from, end) = (self.local.unstored_from(), self.local.log().end_offset());
        let (known_from, known_end, _) = self.uploads.unstored;
        if from != known_from {
            self.uploads.since_ms = None;
        }
        if (from, end) != (known_from, known_end) {
            let bytes = self.local.reader().bytes_between(from..end)?;
            self.uploads.unstored = (from, end, bytes);
        }
        Ok(self.uploads.unstored.2)
    }

    /// The leader's operation that does not wait for a sweep.
    fn urgent_operation(&self) -> Option<Operation> {
        let machine = self.local.machine();
        if !machine.is_leading() {
            return None;
        }
        let start = self.local.log().start_offset();
        match self.local.tier() {
            None => (self.is_tiering() && machine.is_watermark_settled())
                .then(|| Operation::Begin(start..machine.high_watermark())),
            // The local start becomes the log's, so it must not bring deleted records back.
            Some(tier) if self.settings().ends_tiering() => {
                (start >= tier.start && !self.context.is_restore_held()).then_some(Operation::End)
            }
            Some(tier) => {
                (tier.manifest.is_none() && start > tier.start).then_some(Operation::Skip(start))
            }
        }
    }

    fn expiry(
        &mut self,
        tier: Tier,
        released: Option<Offset>,
        wall_ms: i64,
    ) -> Result<Expiry, Error> {
        let limit = self.needs().limit(Cleaning::Retention);
        Ok(Expiry {
            tier,
            retention: self.local.log().retention(),
            wall_ms,
            deletable_end: limit,
            unstored_bytes: self.unstored_bytes()?,
            local_due: self.local.log().start_after_retention(wall_ms, limit)?,
            released: (self.waits_for_groups(Cleaning::Retention))
                .then(|| released.unwrap_or(tier.start)),
        })
    }

    fn post(&self, operation: Operation) {
        let leader_epoch = self.local.machine().membership().leader_epoch;
        self.context
            .keeper
            .post(self.handle(), leader_epoch, operation);
    }
}
