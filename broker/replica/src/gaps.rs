//! Copying a log in which compaction has left gaps.
//!
//! A gap can hide a tombstone or a marker, and the start of a leader epoch. The leader sends [`Gaps`] with its batches,
//! so that the follower misses neither.

#[cfg(test)]
mod tests;

use commitlog::{Error, Purged, Reader};
use model::batch::{Batch, Builder, Kept};
use model::{Epoch, Offset};

use crate::Local;

/// The facts about a leader's log that its batches do not show. A leader of an older release sends the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gaps {
    /// See [`commitlog::Log::compacted_to`].
    pub compacted_to: Offset,
    /// Of the log from which the batches were read.
    pub purged: Purged,
    /// The leader epochs that begin at the follower's end or later.
    pub epochs: Vec<(Epoch, Offset)>,
}

impl Gaps {
    /// For an answer without batches.
    pub(crate) fn without_batches(reader: &Reader) -> Self {
        Self {
            compacted_to: reader.compacted_to(),
            ..Self::default()
        }
    }

    /// Puts an empty batch at each start of an epoch that lies in a gap before one of `batches`.
    ///
    /// An older release has compacted such batches away. The epochs of a log are rebuilt from its batches after a crash.
    pub(crate) fn with_epoch_starts(&self, batches: Vec<Batch>, mut end: Offset) -> Vec<Batch> {
        if self.epochs.is_empty() {
            return batches;
        }
        let mut epochs = self.epochs.iter().peekable();
        let mut all = Vec::with_capacity(batches.len());
        for batch in batches {
            let header = &batch.header;
            while let Some((epoch, start)) = epochs.next_if(|(_, at)| *at < header.base_offset) {
                if *start >= end && *epoch <= header.leader_epoch {
                    all.extend(empty_batch(*epoch, *start));
                }
            }
            end = header.next_offset();
            all.push(batch);
        }
        all
    }
}

impl Local {
    /// The offset below which this follower's leader has compacted, as far as it has said.
    pub fn leader_compacted_to(&self) -> Offset {
        self.leader_compacted_to
    }

    /// Whether the leader may have purged a tombstone or a marker that belongs to records of this log.
    pub(crate) fn may_miss(&self, leaders: Purged) -> bool {
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        start < end && leaders.may_be_missed(end, self.reader.purged())
    }

    /// Precedes the append of the leader's batches. The log then lacks the same tombstones and markers as the leader's.
    pub(crate) fn inherit_purges(&mut self, leaders: Purged) -> Result<(), Error> {
        match self.log.end_offset() < leaders.below {
            true => self.log.set_purged(leaders),
            false => self.end_purges(),
        }
    }

    /// The records from the log's end on will have no purged gaps, although the log's former source had some there.
    pub(crate) fn end_purges(&mut self) -> Result<(), Error> {
        let own = self.reader.purged();
        let below = own.below.min(self.log.end_offset());
        self.log.set_purged(Purged { below, ..own })
    }

    /// Whether a cut at `offset` removes records that have replaced others. Only an unclean election cuts so far.
    pub(crate) fn is_compacted_beyond(&self, offset: Offset) -> bool {
        offset < self.log.compacted_to().max(self.reader.purged().below)
    }
}

fn empty_batch(epoch: Epoch, offset: Offset) -> Option<Batch> {
    let mut builder = Builder::new(offset).leader_epoch(epoch);
    builder.push(-1, None, None);
    let full = Batch::parse(&builder.build()?).ok()?;
    let kept = Kept::of(&full.header, &full.payload(), |_| false).ok()?;
    Batch::parse(&kept.build(kept.payload())).ok()
}
