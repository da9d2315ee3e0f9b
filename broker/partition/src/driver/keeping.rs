//! Gathers the needs of a log's readers for [`machine::replica::needs`], and counts the records that went in spite of them.

use std::ops::Range;

use machine::replica::needs::{Cleaning, Need, Needs};
use model::Offset;

use super::{Context, hosted::Hosted};
use crate::{COPY_AGAIN_LEVEL, clock, metrics::Removal};

impl Context {
    /// Whether leaders keep the records that the store lacks.
    pub(super) fn keeps_for_backup(&self) -> bool {
        self.roster.backup().is_on() && Need::Backup.stops(Cleaning::Retention, self.space.room())
    }

    pub(super) fn is_restore_held(&self) -> bool {
        self.proposals.metadata.image().is_restore_held()
    }

    /// A producer without a batch after this time is forgotten.
    pub(super) fn producers_since_ms(&self, wall_ms: i64) -> i64 {
        match self.is_restore_held() {
            true => i64::MIN,
            false => wall_ms - self.tuning.producers_expire_ms(),
        }
    }
}

impl Hosted {
    /// Must precede every change of the log's ends or of the replica's role.
    pub(super) fn note_cut(&mut self, cut: u64) {
        if std::mem::replace(&mut self.cut, cut) != cut {
            self.shared.note(cut);
        }
    }

    /// All needs but that of failed records, whose offset depends on the kind of cleaning: see [`Self::guard`].
    pub(super) fn needs(&self) -> Needs {
        let image = self.context.proposals.metadata.image();
        let own = self.local.needs(self.context.space.room());
        let may_not_copy_again = image.level < COPY_AGAIN_LEVEL && self.local.has_absent_replica();
        let tier = self.local.tier();
        let waiting = tier
            .filter(|tier| tier.needed_from() < tier.end() && self.settings().copies_to_store());
        own.with(Need::Backup, self.unbacked_from())
            .with(
                Need::FedQueue,
                self.shared.feeds.lock().first_read(clock::wall_ms()),
            )
            .with(
                Need::CatchingUp,
                (self.local.machine()).catching_up_from(self.context.clock.now_ms()),
            )
            .with(Need::Upload, self.shared.pins.first_read())
            .with(
                Need::TieredDelayedRecord,
                waiting.map(|tier| tier.needed_from()),
            )
            .with(
                Need::HeldRestore,
                image.is_restore_held().then_some(Offset(0)),
            )
            .with(
                Need::CopyingReplica,
                may_not_copy_again.then_some(Offset(0)),
            )
    }

    /// Adds the records from `released` on to `needs`, if a group keeps its failed records in this topic.
    pub(super) fn guard(&self, needs: Needs, released: Offset) -> Needs {
        let is_guarded = self.shared.settings.load().is_retention_guarded;
        needs.with(Need::FailedRecord, is_guarded.then_some(released))
    }

    /// Whether the cleaning waits for the groups that keep their failed records in this topic.
    pub(super) fn waits_for_groups(&self, cleaning: Cleaning) -> bool {
        self.shared.settings.load().is_retention_guarded
            && Need::FailedRecord.stops(cleaning, self.context.space.room())
    }

    /// Counts the offsets in `cleaned` that the backup lacks. With enough room only DeleteRecords passes them.
    pub(super) fn count_unbacked(&self, cleaned: Range<Offset>) {
        let first = self.unbacked_from().unwrap_or(cleaned.end);
        if let Ok(count @ 1..) = u64::try_from(cleaned.end.0 - first.max(cleaned.start).0) {
            let cause = match self.context.keeps_for_backup() {
                true => Removal::DeleteRecords,
                false => Removal::FullDisk,
            };
            (self.context.metrics).removed_before_backup(&self.topic, cause, count);
        }
    }

    /// Only a leader keeps records for the backup. The backup needs no record that is in a slab of the tier.
    fn unbacked_from(&self) -> Option<Offset> {
        let is_backed_up =
            self.local.machine().is_leading() && self.context.roster.backup().is_on();
        let tiered_end = self.local.tier().map_or(Offset(0), |tier| tier.end());
        is_backed_up.then(|| self.shared.pins.first_needed().max(tiered_end))
    }
}
