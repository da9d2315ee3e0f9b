//! Copying a log in which compaction has left gaps.
//!
//! A gap can hide a tombstone or a marker, and the start of a leader epoch. The leader sends [`Gaps`] with its batches,
//! so that the follower misses neither.

#[cfg(test)]
mod tests;

use commitlog::{Error, Inherited, Purged, Reader};
use model::batch::{Batch, Builder, Kept};
use model::{Epoch, Offset};

use crate::Local;

/// The facts about a leader's log that its batches do not show. A leader of an older release sends the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gaps {
    /// See [`Reader::replaced_below`].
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
            compacted_to: reader.replaced_below(),
            ..Self::default()
        }
    }

    /// The epoch of the leader's last record below `offset`, if that epoch begins at the follower's end or later.
    fn epoch_below(&self, offset: Offset) -> Option<Epoch> {
        let last = self.epochs.iter().rfind(|(_, start)| *start < offset);
        last.map(|(epoch, _)| *epoch)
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
    fn end_purges(&mut self) -> Result<(), Error> {
        let own = self.reader.purged();
        let below = own.below.min(self.log.end_offset());
        self.log.set_purged(Purged { below, ..own })
    }

    /// Whether this log lacks records whose replacements the leader has lost in an unclean election.
    ///
    /// Compaction reads only committed records. So any other leader has committed the same records up to the source's offset.
    pub(crate) fn misses_replacements(
        &self,
        gaps: &Gaps,
        high_watermark: Offset,
        has_batches: bool,
    ) -> bool {
        let source = self.log.inherited();
        // The watermark of a new leader can lag behind its compacted part.
        let committed = high_watermark.max(gaps.compacted_to);
        // Only an answer with batches lists the epochs.
        let epoch =
            || (gaps.epoch_below(source.compacted_to)).or_else(|| self.reader.latest_epoch());
        self.reader.is_partial_copy()
            && (committed < source.compacted_to || (has_batches && epoch() != Some(source.epoch)))
    }

    /// Precedes the append of the leader's batches, of which the first has `first_epoch`.
    pub(crate) fn inherit_compaction(
        &mut self,
        gaps: &Gaps,
        first_epoch: Epoch,
    ) -> Result<(), Error> {
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        let own = self.log.inherited().compacted_to;
        if start == end && own > gaps.compacted_to {
            // A crash has prevented the append for which that value was stored.
            self.log.set_inherited(Inherited::default())?;
        }
        if gaps.compacted_to <= end || (start < end && gaps.compacted_to <= own) {
            return Ok(());
        }
        let epoch = gaps.epoch_below(gaps.compacted_to);
        let own_epoch = self.reader.latest_epoch().filter(|_| start < end);
        self.log.set_inherited(Inherited {
            compacted_to: gaps.compacted_to,
            epoch: epoch.or(own_epoch).unwrap_or(first_epoch),
        })
    }

    /// A partial copy that becomes the leader defines the partition's records, so it lacks none.
    pub(crate) fn end_copy(&mut self) -> Result<(), Error> {
        let end = self.log.end_offset();
        if end < self.log.inherited().compacted_to {
            self.log.set_inherited(Inherited {
                compacted_to: end,
                epoch: self.reader.latest_epoch().unwrap_or_default(),
            })?;
        }
        self.end_purges()
    }
}

fn empty_batch(epoch: Epoch, offset: Offset) -> Option<Batch> {
    let mut builder = Builder::new(offset).leader_epoch(epoch);
    builder.push(-1, None, None);
    let full = Batch::parse(&builder.build()?).ok()?;
    let kept = Kept::of(&full.header, &full.payload(), |_| false).ok()?;
    Batch::parse(&kept.build(kept.payload())).ok()
}
