//! A follower takes over what its leader sent.

#[cfg(test)]
mod tests;

use bytes::Bytes;
use commitlog::Error;
use machine::replica::divergence;
use model::{
    Epoch, Offset,
    batch::{self, Batch, txn::Marker},
};

use crate::{Answer, Effect, Gaps, Local, is_of_the_disk, producers};

/// A smaller batch is copied out of the leader's answer.
const SHARED_BYTES_MIN: usize = 256 << 10;

/// The log keeps its newest batches in memory, and counts only their bytes. A slice would also keep the rest of the
/// answer, so a slow partition would hold the traffic of the busy ones.
fn detached(batch: &Bytes) -> Bytes {
    if batch.len() < SHARED_BYTES_MIN {
        Bytes::copy_from_slice(batch)
    } else {
        batch.clone()
    }
}

impl Local {
    /// Applies the answer of the leader of `epoch`. False when it could not be used: the bytes are bad
    /// or the disk refused. Of an answer to a question of the past only the watermark is used.
    pub fn fetched(&mut self, epoch: Epoch, answer: Answer, now_ms: i64) -> (bool, Vec<Effect>) {
        let current = self.machine.membership().leader_epoch;
        if self.machine.is_leading() || current != epoch || self.fault.is_some() {
            return (true, Vec::new());
        }
        if answer.from() != self.log.end_offset() {
            self.hear(&answer);
            return (true, Vec::new());
        }
        let starts_over = self.is_cut_by(&answer);
        let applied = match answer {
            Answer::Records { log_start, .. } if starts_over => self.copy_again(log_start, now_ms),
            Answer::Records {
                batches,
                high_watermark,
                log_start,
                gaps,
                ..
            } => {
                self.leader_compacted_to = gaps.compacted_to;
                self.copy(batches, high_watermark, (log_start, &gaps), now_ms)
            }
            Answer::Diverging { known, .. } => self.cut(known, now_ms),
            Answer::Reset { start, .. } => self.reset(start, now_ms),
        };
        let Err(error) = applied else {
            return (true, Vec::new());
        };
        tracing::error!(
            partition = %self.partition,
            error = &error as &dyn std::error::Error,
            "the leader's records cannot be taken over"
        );
        let mut effects = Vec::new();
        if is_of_the_disk(&error) || self.log.end_offset() < self.machine.position().next {
            effects = self.fail(&error, now_ms);
            if self.log.end_offset() < self.machine.position().next {
                self.machine.cut_half_way(self.log.end_offset());
            }
        }
        if let Error::Corrupt { offset, .. } = error {
            effects.push(Effect::Damaged(offset));
        }
        (false, effects)
    }

    /// Whether the answer removes records from the end of this log.
    pub fn is_cut_by(&self, answer: &Answer) -> bool {
        match answer {
            Answer::Records {
                gaps,
                high_watermark,
                batches,
                ..
            } => {
                self.may_miss(gaps.purged)
                    || self.misses_replacements(gaps, *high_watermark, !batches.is_empty())
            }
            Answer::Diverging { .. } | Answer::Reset { .. } => true,
        }
    }

    /// Whether [`Self::fetched`] would wait for syncs: the answer cuts the log, or moves its start.
    pub fn syncs_for(&self, answer: &Answer) -> bool {
        let start = self.log.start_offset();
        let is_later = matches!(answer, Answer::Records { log_start, .. } if *log_start > start);
        self.is_cut_by(answer) || (is_later && self.awaited_start().is_none())
    }

    /// The same records may have come twice, to a follower that reported again meanwhile; the leader says
    /// each watermark once. It found this log alike up to where the answer begins, and what has been added
    /// since came from it.
    fn hear(&mut self, answer: &Answer) {
        if let Answer::Records {
            from,
            high_watermark,
            gaps,
            ..
        } = answer
            && *from < self.log.end_offset()
        {
            self.leader_compacted_to = gaps.compacted_to;
            let known = self.machine.high_watermark();
            self.machine.copied(self.ends(), known.max(*high_watermark));
        }
    }

    pub(crate) fn copy(
        &mut self,
        runs: Vec<Bytes>,
        high_watermark: Offset,
        (log_start, gaps): (Offset, &Gaps),
        now_ms: i64,
    ) -> Result<(), Error> {
        self.drop_unproven(log_start, now_ms)?;
        let mut batches = Vec::new();
        for run in runs {
            batches.extend(batch::split(run)?);
        }
        if let Some(first) = batches.first() {
            for batch in &batches {
                batch.verify_crc()?;
            }
            self.begin_with(&batches)?;
            self.inherit_purges(gaps.purged)?;
            self.inherit_compaction(gaps, first.header.leader_epoch)?;
            batches = gaps.with_epoch_starts(batches, self.log.end_offset());
            let run: Vec<Bytes> = batches.iter().map(|b| detached(&b.bytes)).collect();
            if batches.iter().any(|batch| batch.header.is_held()) {
                self.begin_holding()?;
            }
            self.log.append(&run)?;
            self.note_held(&run);
            for batch in &batches {
                match Marker::of(batch) {
                    Some(marker) => self.machine.observe_copied_marker(&batch.header, marker),
                    None => self.machine.observe_copied(&batch.header),
                }
            }
            self.aborted.extend(self.machine.take_aborts());
            self.wrote(now_ms);
        }
        // What the leader deleted goes here too, but nothing above what is known to be committed.
        let upto = log_start.min(high_watermark).min(self.log.end_offset());
        self.leader_start = upto;
        if upto > self.log.start_offset() && self.awaited_start().is_none() {
            self.keep_producers(upto);
            self.log.delete_before(upto)?;
        }
        self.machine.copied(self.ends(), high_watermark);
        Ok(())
    }

    /// The leader's log may begin inside a batch, whose first records were deleted: the batch comes
    /// whole all the same. An empty log that was to begin there begins with the batch instead.
    fn begin_with(&mut self, batches: &[Batch]) -> Result<(), Error> {
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        match batches.first().map(|first| &first.header) {
            Some(first)
                if start == end && first.base_offset < end && first.last_offset() >= end =>
            {
                self.log.reset_to(first.base_offset)
            }
            _ => Ok(()),
        }
    }

    fn cut(&mut self, known: (Epoch, Offset), now_ms: i64) -> Result<(), Error> {
        let end = self.log.end_offset();
        let own = self.reader.epoch_end(known.0);
        let to = divergence::cut_to(known, own, end);
        // Only an unclean election cuts so far.
        if self.log.needs_records_from(to) {
            return self.copy_again(self.log.start_offset().min(to), now_ms);
        }
        tracing::info!(
            partition = %self.partition,
            from = %end,
            %to,
            epoch = %known.0,
            "log parted from the leader's and is cut"
        );
        // Batches go whole, so the new end may be below `to`. A cut that the log refuses must not be noted.
        let new_end = self.log.end_after_truncation(to)?;
        self.note_cut(new_end)?;
        self.log.truncate_to(to)?;
        let producers = self.recount_producers()?;
        self.machine.truncated(self.ends(), producers, now_ms);
        Ok(())
    }

    /// What is kept beside the log speaks of nothing beyond `end`: written down first, since nobody would
    /// know after a crash in between.
    fn note_cut(&mut self, end: Offset) -> Result<(), Error> {
        self.watermarks.cut(self.partition, end);
        self.delivering.cut(end);
        self.holding.cut(&self.directory, end)
    }

    fn reset(&mut self, start: Offset, now_ms: i64) -> Result<(), Error> {
        tracing::warn!(
            partition = %self.partition,
            end = %self.log.end_offset(),
            %start,
            "the leader's log begins later: starting over there"
        );
        self.start_over(start, now_ms)
    }

    fn copy_again(&mut self, start: Offset, now_ms: i64) -> Result<(), Error> {
        tracing::warn!(
            partition = %self.partition,
            end = %self.log.end_offset(),
            "the follower's log may disagree with the leader's after compaction, so the follower copies the whole log again"
        );
        self.start_over(start, now_ms)
    }

    /// Empties the log. The next record gets the offset `start`.
    pub(crate) fn start_over(&mut self, start: Offset, now_ms: i64) -> Result<(), Error> {
        producers::forget(&self.directory);
        self.producers_kept_to = Offset(0);
        self.watermarks.cut(self.partition, start);
        self.delivering.cut(start);
        self.holding.forget(&self.directory)?;
        self.log.reset_to(start)?;
        self.leader_start = Offset(0);
        self.holding.reset(&self.directory, start);
        let producers = self.recount_producers()?;
        self.machine.truncated(self.ends(), producers, now_ms);
        Ok(())
    }
}
