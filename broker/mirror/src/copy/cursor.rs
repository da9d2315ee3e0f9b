//! The position of one partition in its source, and every decision about it.

#[cfg(test)]
mod tests;

use machine::metadata::link::SourceEpoch;
use machine::replica::transactions::Open;
use model::Offset;
use model::batch::{self, Batch, Builder, Header};

use super::entries::Entries;
use super::halt::{Halt, Trouble};
use super::session::PARTITION_BYTES;

/// New leader epochs in one run of copies. The image keeps only a few, and must have that of the log's last batch.
const NEW_EPOCHS_MAX: usize = 4;
/// Looks in a row that must find a transaction's marker missing. The source does not read its offsets at one instant.
const MARKER_CONFIRMATIONS: u8 = 3;

/// The offsets of a partition at the source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SourceEnds {
    pub(super) start: Offset,
    pub(super) stable: Offset,
    pub(super) end: Offset,
}

/// The facts from which a partition's position is judged before it is fetched.
#[derive(Clone, Debug, Default)]
pub(super) struct Survey {
    pub(super) log_end: Offset,
    /// The header of the log's last batch.
    pub(super) last: Option<Header>,
    /// The source's start when the link first saw the partition.
    pub(super) first_start: Option<Offset>,
    pub(super) source: SourceEnds,
    /// The end of the last batch's leader epoch at the source.
    pub(super) epoch_end: Option<Offset>,
    /// The source has refused the last fetch. Without that, a low end may be a new leader's high watermark.
    pub(super) was_out_of_range: bool,
}

#[derive(Debug)]
pub(super) struct Cursor {
    /// The log's end, once all copies that were sent are written.
    end: Offset,
    /// It is above `end` only while the log is empty and the source starts later.
    position: Offset,
    /// The log's last batch, until the source has shown the same.
    unconfirmed: Option<Header>,
    pub(super) source: SourceEnds,
    pub(super) bytes_max: i32,
    doubt: Option<Doubt>,
}

/// A transaction that is open here and decided at the source.
#[derive(Clone, Copy, Debug)]
struct Doubt {
    open: Open,
    looks: u8,
    /// The position at the last look.
    position: Offset,
}

/// Batches that continue the log.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Run {
    pub(super) from: Offset,
    pub(super) batches: Vec<Batch>,
    /// The image must have these before the batches are written.
    pub(super) epochs: Vec<SourceEpoch>,
}

/// The source's leader epoch at an offset, by the notes in the image.
pub(super) fn epoch_at(known: &[SourceEpoch], offset: Offset) -> Option<i32> {
    known
        .iter()
        .rfind(|of| of.start <= offset)
        .map(|of| of.epoch)
}

/// A batch that only stands for offsets: a delayed one as consumers see it, or the one of [`Cursor::advance`].
pub(super) fn is_placeholder(header: &Header) -> bool {
    header.is_control() && !header.is_idempotent() && !header.is_handed_over()
}

impl Cursor {
    pub(super) fn new(survey: &Survey) -> Result<Self, Halt> {
        let (end, source) = (survey.log_end, survey.source);
        let refused_end = survey.was_out_of_range.then_some(source.end);
        let kept = survey.epoch_end.into_iter().chain(refused_end).min();
        if let Some(kept) = kept.filter(|kept| *kept < end) {
            return Err(Halt::Truncated(kept..end));
        }
        let needed = match end {
            Offset(0) => survey.first_start.unwrap_or(source.start),
            _ => end,
        };
        if needed < source.start {
            return Err(Halt::Overtaken(needed..source.start));
        }
        let is_comparable = |last: &Header| {
            last.last_offset() >= source.start && last.record_count > 0 && !is_placeholder(last)
        };
        Ok(Self {
            end,
            position: end.max(source.start),
            unconfirmed: survey.last.filter(is_comparable),
            source,
            bytes_max: PARTITION_BYTES,
            doubt: None,
        })
    }

    pub(super) fn fetch_offset(&self) -> Offset {
        self.unconfirmed
            .map_or(self.position, |last| last.last_offset())
    }

    /// The offsets at the source that are not fetched yet.
    pub(super) fn lag(&self) -> u64 {
        u64::try_from(self.source.end.0.saturating_sub(self.position.0)).unwrap_or(0)
    }

    pub(super) fn is_caught_up(&self) -> bool {
        self.unconfirmed.is_none() && self.position == self.source.end
    }

    /// The source's batch that must agree with the log's last one, if their seals do not show that already. The caller compares
    /// their records before [`Self::advance`].
    pub(super) fn doubted<'a>(&self, fetched: &'a [Batch]) -> Option<&'a Batch> {
        let ours = self.unconfirmed?;
        let last = ours.last_offset();
        let theirs = fetched.iter().find(|of| of.header.last_offset() >= last)?;
        let is_same =
            (theirs.header.base_offset, theirs.header.crc) == (ours.base_offset, ours.crc);
        // Only compaction leaves a gap.
        (!is_same && theirs.header.base_offset <= last).then_some(theirs)
    }

    /// Takes the answer of a fetch. `known` are the partition's epochs in the image.
    pub(super) fn advance(
        &mut self,
        entries: Entries,
        known: &[SourceEpoch],
    ) -> Result<Run, Trouble> {
        let asked = self.fetch_offset();
        let mut batches = entries.batches;
        batches.retain(|batch| batch.header.last_offset() >= asked);
        let partial = entries.partial_bytes.filter(|_| batches.is_empty());
        let partial = partial.and_then(|bytes| i32::try_from(bytes).ok());
        self.bytes_max = partial.unwrap_or(0).max(PARTITION_BYTES);
        if !batches.is_empty() {
            self.unconfirmed = None;
        }
        batches.retain(|batch| batch.header.last_offset() >= self.position);
        match batches.first().map(|first| first.header.base_offset) {
            None => return self.without_batches(entries.fault),
            Some(base) if base < self.end => return Err(Halt::Differs(base).into()),
            // The CRC does not cover the offset, so the source's end must vouch for it.
            Some(base) if base >= self.source.end && self.position < self.source.end => {
                return Err(Trouble::Damaged(format!(
                    "the source's batch behind offset {} says that it is at offset {base}, beyond the source's end",
                    self.position
                )));
            }
            Some(_) => {}
        }
        batches.retain(|batch| batch.header.base_offset < self.source.end);
        Ok(self.take(batches, known))
    }

    /// A source that has deleted all its records still has an end. A placeholder before it gives every replica that end.
    fn without_batches(&mut self, fault: Option<String>) -> Result<Run, Trouble> {
        if let Some(fault) = fault {
            return Err(Trouble::Damaged(fault));
        }
        if self.unconfirmed.is_some() && self.source.end < self.end {
            return Err(Trouble::Passing(format!(
                "the source ends at offset {}, and the mirror at {}",
                self.source.end, self.end
            )));
        }
        let is_emptied = self.position > self.end && self.position == self.source.end;
        let filler = is_emptied.then(|| placeholder(Offset(self.position.0 - 1)));
        Ok(self.take(filler.flatten().into_iter().collect(), &[]))
    }

    fn take(&mut self, mut batches: Vec<Batch>, known: &[SourceEpoch]) -> Run {
        let mut epochs = Vec::<SourceEpoch>::new();
        let beyond = batches.iter().position(|Batch { header, .. }| {
            let (epoch, start) = (header.leader_epoch.0, header.base_offset.max(self.position));
            let noted = epochs
                .last()
                .map(|of| of.epoch)
                .or_else(|| epoch_at(known, start));
            let is_new = epoch >= 0 && noted != Some(epoch);
            let is_beyond = is_new && epochs.len() == NEW_EPOCHS_MAX;
            if is_new && !is_beyond {
                epochs.push(SourceEpoch { epoch, start });
            }
            is_beyond
        });
        batches.truncate(beyond.unwrap_or(batches.len()));
        let from = self.end;
        if let Some(last) = batches.last() {
            self.end = last.header.next_offset();
            self.position = self.end;
        }
        Run {
            from,
            batches,
            epochs,
        }
    }

    /// Finds a transaction whose marker the source's compaction removed before it was copied. It would stay open for ever.
    /// `oldest` is the mirror's oldest undecided transaction. A fetch must lie between two calls.
    pub(super) fn check_transaction(
        &mut self,
        oldest: Option<Open>,
        high_watermark: Offset,
    ) -> Result<(), Halt> {
        let source = self.source;
        let Some(open) = oldest.filter(|open| open.first_offset.max(source.start) < source.stable)
        else {
            self.doubt = None;
            return Ok(());
        };
        let earlier = self.doubt.filter(|doubt| doubt.open == open);
        if !self.is_caught_up() || earlier.is_some_and(|doubt| high_watermark < doubt.position) {
            return Ok(());
        }
        let looks = earlier.map_or(1, |doubt| doubt.looks.saturating_add(1));
        self.doubt = Some(Doubt {
            open,
            looks,
            position: self.position,
        });
        match looks >= MARKER_CONFIRMATIONS {
            true => Err(Halt::MarkerMissed(open.first_offset)),
            false => Ok(()),
        }
    }
}

fn placeholder(offset: Offset) -> Option<Batch> {
    let mut builder = Builder::new(offset);
    builder.push(-1, None, None);
    let header = Header::parse(&builder.build()?).ok()?;
    Batch::parse(&batch::hide(&header)).ok()
}
