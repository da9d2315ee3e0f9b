//! Decides how much of a replica's log may be compacted.

use commitlog::{Compaction, Error};
use model::Offset;

use crate::{AbortedIndex, Local};

/// A compaction that is due, with the replica's part of its [`commitlog::Means`].
pub struct CompactionTask {
    pub compaction: Compaction,
    pub aborted: AbortedIndex,
    pub removes_markers: bool,
    /// The last offset of each idempotent producer.
    pub producers: Vec<(i64, Offset)>,
}

impl Local {
    /// # Errors
    /// As [`commitlog::Log::begin_compaction`].
    pub fn begin_compaction(
        &mut self,
        now_ms: i64,
        wall_ms: i64,
    ) -> Result<Option<CompactionTask>, Error> {
        self.begin_compaction_below(Offset(i64::MAX), now_ms, wall_ms)
    }

    /// As [`Self::begin_compaction`], but no record from `kept` on is touched.
    ///
    /// # Errors
    /// As [`commitlog::Log::begin_compaction`].
    pub fn begin_compaction_below(
        &mut self,
        kept: Offset,
        now_ms: i64,
        wall_ms: i64,
    ) -> Result<Option<CompactionTask>, Error> {
        if self.tier.is_some() {
            return Ok(None);
        }
        // A replica that copies the log needs every delayed record that was handed over.
        if self.fault.is_some() || self.hidden_upto() > self.log.start_offset() {
            return Ok(None);
        }
        // Neither a delayed record nor one of an open transaction may replace a readable record.
        let upto = self.last_stable_offset().min(kept);
        self.log.roll_if_due(now_ms)?;
        let membership = self.machine.membership();
        let compaction = self.log.begin_compaction(upto, wall_ms)?;
        Ok(compaction.map(|compaction| CompactionTask {
            compaction,
            aborted: self.aborted.clone(),
            removes_markers: membership.in_sync.len() >= membership.replicas.len(),
            producers: self.machine.producers().last_offsets().collect(),
        }))
    }
}
