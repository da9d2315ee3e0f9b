//! The compaction of a topic in which groups keep their failed records.

use model::Offset;

use super::Handle;
use crate::driver::Job;

/// The records whose compaction waits for the groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionDue {
    /// No other need keeps the records below this offset.
    pub wanted: Offset,
    /// Failed records that a compaction up to this offset removes have to become dead letters. They are older than the topic's `retention.ms` or
    /// `max.compaction.lag.ms`, or the disk is tight.
    pub overdue: Offset,
}

impl Handle {
    /// On the leader of a compacted topic whose retention is guarded. The leader compacts only below the offset of
    /// [`Self::release_compaction`], and its followers only as far as the leader. A replica on a full disk does not wait.
    pub fn compaction_due(&self) -> Option<CompactionDue> {
        *self.0.compaction_due.lock()
    }

    /// Lets compaction remove records below `below`. A lower offset than before holds for the next compaction.
    pub fn release_compaction(&self, below: Offset) {
        let partition = self.0.partition;
        (self.0.mailbox).send(Job::ReleaseCompaction { partition, below });
    }
}
