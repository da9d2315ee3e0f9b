//! One checked block of a slab, and the reads and searches in it.

use std::ops::Range;

use archive::{Block, Slab};
use bytes::Bytes;
use commitlog::headers_in;
use model::batch::txn::Aborted;
use model::batch::{self, Batch, Header};
use model::{Epoch, Offset};

use super::footer::Extra;
use crate::read::{find, records};
use crate::{Limit, Read, ReadError, TimedOffset};

/// A read walks over at most so many bytes of batches to find its first one.
const MARK_EVERY_BYTES: usize = 16 << 10;

/// The part of a slab's footer that readers need.
#[derive(Debug)]
pub(super) struct Contents {
    pub(super) blocks: Vec<Block>,
    epochs: Vec<(Epoch, Offset)>,
    /// `None` if the slab has undecided transactions.
    aborted: Option<Vec<Aborted>>,
}

/// A block, with all that its footer says about it.
#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) slab: Slab,
    pub(super) block: Block,
    /// The leader epoch at the block's start.
    epoch: Epoch,
    aborted: Option<Vec<Aborted>>,
}

#[derive(Debug)]
pub(super) struct Piece {
    pub(super) place: Place,
    bytes: Bytes,
    /// The first offset and the position of some batches.
    marks: Vec<(Offset, usize)>,
}

/// The result of one read.
#[derive(Debug)]
pub(super) struct Part {
    /// A copy. A slice would keep the whole block in memory after its eviction.
    pub(super) run: Bytes,
    pub(super) aborted: Vec<Aborted>,
    pub(super) next: Offset,
}

impl Contents {
    pub(super) fn new(blocks: Vec<Block>, extra: Extra) -> Self {
        Self {
            blocks,
            epochs: extra.epochs,
            aborted: extra.is_stable.then_some(extra.aborted),
        }
    }

    pub(super) fn size_bytes(&self) -> usize {
        size_of_val(self.blocks.as_slice())
            + size_of_val(self.epochs.as_slice())
            + self.aborted.as_deref().map_or(0, size_of_val)
    }

    /// The blocks from the one that has `offset` on.
    pub(super) fn blocks_from(&self, offset: Offset) -> &[Block] {
        let passed = self.blocks.partition_point(|block| block.to <= offset.0);
        self.blocks.get(passed..).unwrap_or_default()
    }

    pub(super) fn place(&self, slab: &Slab, block: &Block) -> Place {
        let begun = self.epochs.iter().rfind(|(_, first)| first.0 <= block.from);
        let range = Offset(block.from)..Offset(block.to);
        Place {
            slab: *slab,
            block: *block,
            epoch: begun.map_or(Epoch::UNKNOWN, |(epoch, _)| *epoch),
            aborted: self.aborted.as_deref().map(|all| overlapping(all, range)),
        }
    }
}

impl Place {
    /// The memory that the loaded block takes.
    pub(super) fn size_bytes(&self) -> usize {
        self.block.extent.len as usize + self.aborted.as_deref().map_or(0, size_of_val)
    }
}

impl Piece {
    /// Checks each batch's CRC and its place in the order of offsets. The error says what is wrong.
    pub(super) fn check(place: Place, bytes: Bytes) -> Result<Self, String> {
        let (mut marks, mut at) = (Vec::<(Offset, usize)>::new(), 0);
        let mut next = Offset(place.block.from);
        while at < bytes.len() {
            let batch = Batch::parse(&bytes.slice(at..)).map_err(|why| why.to_string())?;
            batch.verify_crc().map_err(|why| why.to_string())?;
            let (first, end) = (batch.header.base_offset, batch.header.next_offset());
            // A log may start inside a batch.
            if (at > 0 && first < next) || end <= next || end.0 > place.block.to {
                return Err(format!("the batch at offset {first} is out of order"));
            }
            if marks
                .last()
                .is_none_or(|last| at - last.1 >= MARK_EVERY_BYTES)
            {
                marks.push((first, at));
            }
            (next, at) = (end, at + batch.bytes.len());
        }
        Ok(Self {
            place,
            bytes,
            marks,
        })
    }

    /// Whole batches that end at or below `limit`. Delayed batches are replaced by markers.
    pub(super) fn read(&self, read: &Read, limit: Offset) -> Result<Part, String> {
        let rest = self.batches_from(read.offset);
        let mut run = Vec::with_capacity(read.max_bytes.min(rest.len()));
        let (mut at, mut next) = (0, read.offset);
        for header in headers_in(&rest) {
            let end = at + header.size_bytes();
            if header.next_offset() > limit || (at > 0 && end > read.max_bytes) {
                break;
            }
            match header.is_held() && read.limit != Limit::Stored {
                true => run.extend_from_slice(&batch::hide(&header)),
                false => run.extend_from_slice(rest.get(at..end).unwrap_or_default()),
            }
            (at, next) = (end, header.next_offset());
        }
        if rest.is_empty() {
            let gap = self.gap(read.offset..limit.min(Offset(self.place.block.to)));
            run.extend_from_slice(&batch::hide(&gap));
            next = gap.next_offset();
        }
        let aborted = match (read.limit, &self.place.aborted) {
            (Limit::LastStable, Some(all)) => overlapping(all, read.offset..next),
            (Limit::LastStable, None) => {
                let Slab { object, to, .. } = self.place.slab;
                return Err(format!(
                    "the object {object} has undecided transactions: read uncommitted records, or delete the records before offset {to}"
                ));
            }
            _ => Vec::new(),
        };
        let run = Bytes::from(run);
        Ok(Part { run, aborted, next })
    }

    /// The first record from `start` on that has this time or a later one. May inflate batches.
    pub(super) fn first_at(
        &self,
        start: Offset,
        timestamp: i64,
    ) -> Result<Option<TimedOffset>, ReadError> {
        for batch in self.each_from(start) {
            if batch.header.max_timestamp >= timestamp
                && let Some(found) =
                    find(&batch, |r| r.timestamp >= timestamp && r.offset >= start)?
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The newest time of the records from `start` on. May inflate one batch.
    pub(super) fn newest_time(&self, start: Offset) -> Result<Option<i64>, ReadError> {
        let mut newest = None;
        for batch in self.each_from(start) {
            if batch.header.base_offset >= start {
                newest = newest.max(Some(batch.header.max_timestamp));
                continue;
            }
            for record in records(&batch)? {
                let record = record.map_err(|why| ReadError::Storage(why.to_string()))?;
                newest = newest.max((record.offset >= start).then_some(record.timestamp));
            }
        }
        Ok(newest)
    }

    fn each_from(&self, offset: Offset) -> impl Iterator<Item = Batch> {
        let mut rest = self.batches_from(offset);
        std::iter::from_fn(move || {
            let batch = Batch::parse(&rest).ok()?;
            rest = rest.slice(batch.bytes.len()..);
            Some(batch)
        })
    }

    /// The batches that end after `offset`.
    fn batches_from(&self, offset: Offset) -> Bytes {
        let begun = self.marks.partition_point(|(first, _)| *first <= offset);
        let mark = self.marks.get(begun.saturating_sub(1));
        let rest = self.bytes.slice(mark.map_or(0, |(_, at)| *at)..);
        let passed = headers_in(&rest).take_while(|header| header.next_offset() <= offset);
        let passed: usize = passed.map(|header| header.size_bytes()).sum();
        rest.slice(passed..)
    }

    /// Stands for offsets that compaction has emptied, so that the reader goes on to the next block.
    fn gap(&self, offsets: Range<Offset>) -> Header {
        Header {
            base_offset: offsets.start,
            batch_length: 0,
            leader_epoch: self.place.epoch,
            magic: batch::MAGIC,
            crc: 0,
            attributes: 0,
            last_offset_delta: i32::try_from(offsets.end.0 - offsets.start.0 - 1)
                .unwrap_or(i32::MAX - 1),
            base_timestamp: -1,
            max_timestamp: -1,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            record_count: 0,
        }
    }
}

fn overlapping(all: &[Aborted], range: Range<Offset>) -> Vec<Aborted> {
    let overlaps = |of: &&Aborted| of.first_offset < range.end && of.marker_offset >= range.start;
    all.iter().filter(overlaps).copied().collect()
}
