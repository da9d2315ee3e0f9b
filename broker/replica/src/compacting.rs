//! Decides how much of a replica's log may be compacted.

use commitlog::{Compaction, Error, PurgeLimit};
use machine::replica::needs::{Cleaning, Need, Needs, Room};
use model::Offset;

use crate::{AbortedIndex, Local};

/// A compaction that is due, with the replica's part of its [`commitlog::Means`].
pub struct CompactionTask {
    pub compaction: Compaction,
    pub aborted: AbortedIndex,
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
        self.begin_compaction_for(self.needs(Room::Enough), now_ms, wall_ms)
    }

    /// As [`Self::begin_compaction`], with more `needs` than those of [`Self::needs`].
    ///
    /// # Errors
    /// As [`commitlog::Log::begin_compaction`].
    pub fn begin_compaction_for(
        &mut self,
        needs: Needs,
        now_ms: i64,
        wall_ms: i64,
    ) -> Result<Option<CompactionTask>, Error> {
        if self.fault.is_some() {
            return Ok(None);
        }
        self.log.roll_if_due(now_ms)?;
        let upto = needs.limit(Cleaning::Compaction);
        let Some(mut compaction) = self.log.begin_compaction(upto, wall_ms)? else {
            return Ok(None);
        };
        // The bound of a replica's absence. A restart must not cost a copy of the log, however short the topic's setting is.
        let absence_ms = compaction.policy().tombstones_ms.max(self.rules.lag_max_ms);
        let needs = needs.with(
            Need::CopyingReplica,
            self.copying_from(now_ms.saturating_sub(absence_ms)),
        );
        compaction.limit_purge(PurgeLimit {
            below: needs.limit(Cleaning::Purge),
            delay_ms: if needs.delays(Cleaning::Purge) {
                absence_ms
            } else {
                0
            },
        });
        Ok(Some(CompactionTask {
            compaction,
            aborted: self.aborted.clone(),
            producers: self.machine.producers().last_offsets().collect(),
        }))
    }

    /// The first offset that this replica or one of its followers is copying.
    ///
    /// A copy that has not passed the earlier purges starts over after any further one, so it needs the whole log.
    fn copying_from(&self, since_ms: i64) -> Option<Offset> {
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        let next = self.machine.copying_from(since_ms);
        match next.unwrap_or(end) < self.reader.purged().below {
            true => Some(start),
            false => next,
        }
    }
}
