//! What a driver keeps that it would otherwise delete: for a backup, and in a restored cluster that is held.

use model::Offset;

use super::{Context, hosted::Hosted};

impl Context {
    /// Whether leaders keep the records that the store lacks.
    pub(super) fn keeps_for_backup(&self) -> bool {
        self.roster.backup().is_on() && !self.space.is_tight()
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

    /// Retention and compaction stop at this offset.
    pub(super) fn first_needed(&self) -> Offset {
        match self.local.machine().is_leading() && self.context.keeps_for_backup() {
            true => self.shared.pins.first_needed(),
            false => Offset(i64::MAX),
        }
    }
}
