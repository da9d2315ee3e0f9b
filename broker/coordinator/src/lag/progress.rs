//! What the coordinator remembers of a group on a partition between two measurements.
//!
//! A group is *overtaken* when the log starts beyond its committed offset. The deleted records can no longer
//! be dated, and the group's next commit hides the gap, so both facts are kept here. They are in memory only: a
//! new coordinator starts from the gap that it finds.

use super::Position;

#[cfg(test)]
mod tests;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Progress {
    /// The committed offset at the last measurement.
    committed: i64,
    /// When the record at `committed` became readable. If it was deleted before it was dated, an upper bound.
    pub(super) behind_since_ms: Option<i64>,
    /// The highest log start seen. Offsets below it are already counted, or were committed in time.
    counted_to: i64,
    /// Offsets that were deleted before the group committed them.
    pub(super) lost: i64,
}

impl Progress {
    /// Takes in one measurement.
    pub(super) fn observe(&mut self, committed: i64, position: Position, now_ms: i64) {
        let remembered = self.behind_since_ms.filter(|_| committed == self.committed);
        self.committed = committed;
        self.behind_since_ms = if is_overtaken(committed, position) {
            // The oldest record that is left, or else this moment, is no older than the deleted one.
            remembered.or(position.written_ms).or(Some(now_ms))
        } else {
            position.written_ms
        };
        let Some(start) = position.start else {
            return;
        };
        if is_overtaken(committed, position) {
            let uncounted = start.0.saturating_sub(committed.max(self.counted_to));
            self.lost = self.lost.saturating_add(uncounted.max(0));
        }
        self.counted_to = self.counted_to.max(start.0);
    }
}

/// A negative commit is no position in the log.
pub(super) fn is_overtaken(committed: i64, position: Position) -> bool {
    (position.start).is_some_and(|start| (0..start.0).contains(&committed))
}
