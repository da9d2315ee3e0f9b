//! Merges the partitions of a search into one page. It does no IO.
//!
//! Every message has a rank: its time, then its partition and offset, all inverted in a backward search. The time is the
//! highest that its partition has shown so far, so ranks rise within a partition whatever its timestamps are. The page keeps
//! the lowest ranks. A message that is pushed off the page moves its partition's position back, so the next page has it.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Instant;

use api::admin::Message;

use super::chunk::Chunk;
use super::entry::Entry;
use super::selector::Selector;

const EXAMINED_BYTES_MAX: u64 = 64 << 20;
/// A page's only message may be larger.
const PAGE_BYTES_MAX: usize = 4 << 20;
const READS_AT_ONCE: usize = 8;
/// Reads start small, since most searches have no filter, and double.
const READ_BYTES_MIN: usize = 64 << 10;
const READ_BYTES_MAX: usize = 1 << 20;
/// Records of one batch that are held to be walked backward.
const REVERSED_MAX: usize = 1 << 15;

type Rank = (i64, i32, i64);

pub(super) struct Scan {
    selector: Selector,
    is_backward: bool,
    limit: usize,
    deadline: Instant,
    pub(super) lanes: BTreeMap<i32, Lane>,
    page: BTreeMap<Rank, (Message, usize)>,
    page_bytes: usize,
    /// No message of this rank or a higher one can enter the page.
    cutoff: Option<Rank>,
    pub(super) examined: u64,
    pub(super) examined_bytes: u64,
}

/// One partition of a scan.
pub(super) struct Lane {
    /// The offsets that are left. A forward scan moves the start, and a backward scan the end.
    pub(super) unread: Range<i64>,
    pub(super) failure: Option<String>,
    /// The first part of the rank.
    clock: i64,
    /// The page takes nothing more from this partition.
    is_closed: bool,
    /// The offsets to read next. A log is read forward only, so a backward scan guesses how many fit one read.
    span: i64,
    read_bytes: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) partition: i32,
    pub(super) from: i64,
    pub(super) count: i64,
    pub(super) bytes_max: usize,
}

impl Scan {
    pub(super) fn new(
        selector: Selector,
        is_backward: bool,
        limit: u32,
        deadline: Instant,
        unread: Vec<(i32, Range<i64>)>,
    ) -> Self {
        let span = (i64::from(limit) / unread.len().max(1) as i64) + 1;
        let lane = |unread| Lane {
            unread,
            failure: None,
            clock: i64::MIN,
            is_closed: false,
            span,
            read_bytes: READ_BYTES_MIN,
        };
        Self {
            selector,
            is_backward,
            limit: limit as usize,
            deadline,
            lanes: unread
                .into_iter()
                .map(|(partition, unread)| (partition, lane(unread)))
                .collect(),
            page: BTreeMap::new(),
            page_bytes: 0,
            cutoff: None,
            examined: 0,
            examined_bytes: 0,
        }
    }

    /// The next reads, from the partitions that are furthest behind. None when the page is complete.
    pub(super) fn reads(&self) -> Vec<Read> {
        if self.is_spent() {
            return Vec::new();
        }
        let is_open = |lane: &Lane| {
            !lane.is_closed
                && !lane.unread.is_empty()
                && self.cutoff.is_none_or(|cutoff| lane.clock <= cutoff.0)
        };
        let mut open: Vec<_> = self
            .lanes
            .iter()
            .filter(|(_, lane)| is_open(lane))
            .collect();
        open.sort_by_key(|(_, lane)| lane.clock);
        let reads = open
            .into_iter()
            .take(READS_AT_ONCE)
            .map(|(partition, lane)| Read {
                partition: *partition,
                from: match self.is_backward {
                    true => lane.unread.start.max(lane.unread.end - lane.span),
                    false => lane.unread.start,
                },
                count: lane.span,
                bytes_max: lane.read_bytes,
            });
        reads.collect()
    }

    pub(super) fn take(&mut self, read: Read, chunk: Result<Chunk, String>) {
        let Some(mut lane) = self.lanes.remove(&read.partition) else {
            return;
        };
        if !lane.is_closed {
            lane.span = lane.span.saturating_mul(2);
            lane.read_bytes = (lane.read_bytes * 2).min(READ_BYTES_MAX);
            let walked = chunk.and_then(|chunk| {
                let walked = match self.is_backward {
                    true => self.backward(read, &mut lane, chunk),
                    false => self.forward(read, &mut lane, chunk),
                };
                walked.map_err(|why| format!("partition {}: {why}", read.partition))
            });
            lane.is_closed |= walked.is_err();
            lane.failure = walked.err();
        }
        self.lanes.insert(read.partition, lane);
    }

    /// Oldest first.
    pub(super) fn into_messages(self) -> Vec<Message> {
        let messages = self.page.into_values().map(|(message, _)| message);
        match self.is_backward {
            true => messages.rev().collect(),
            false => messages.collect(),
        }
    }

    fn forward(&mut self, read: Read, lane: &mut Lane, chunk: Chunk) -> Result<(), String> {
        lane.unread.start = chunk.from;
        if chunk.end() == chunk.from {
            lane.unread.end = chunk.from;
        }
        for piece in chunk.pieces {
            let end = piece.offsets().end;
            for entry in piece.open(lane.unread.clone())? {
                self.examine(read.partition, lane, &entry?);
                if lane.is_closed {
                    return Ok(());
                }
            }
            lane.unread.start = end.min(lane.unread.end).max(lane.unread.start);
        }
        Ok(())
    }

    fn backward(&mut self, read: Read, lane: &mut Lane, chunk: Chunk) -> Result<(), String> {
        if chunk.from > read.from {
            lane.unread.start = chunk.from;
        }
        let (covered, missing) = (chunk.end() - chunk.from, lane.unread.end - chunk.end());
        if covered > 0 && missing > 0 {
            lane.span = covered.min(missing);
            return Ok(());
        }
        if lane.read_bytes == READ_BYTES_MAX && covered > 0 {
            lane.span = lane.span.min(covered + covered / 2 + 1);
        }
        for piece in chunk.pieces.into_iter().rev() {
            let mut newest = VecDeque::new();
            // The whole of an inflated batch is used, also its records before the requested offset.
            for entry in piece.open(lane.unread.clone())? {
                if newest.len() == REVERSED_MAX {
                    newest.pop_front();
                }
                newest.push_back(entry?);
            }
            for entry in newest.iter().rev() {
                self.examine(read.partition, lane, entry);
                if lane.is_closed {
                    return Ok(());
                }
            }
            if newest.len() == REVERSED_MAX {
                return Ok(());
            }
        }
        lane.unread.end = lane.unread.end.min(chunk.from);
        Ok(())
    }

    fn examine(&mut self, partition: i32, lane: &mut Lane, entry: &Entry) {
        let (time_ms, offset) = (entry.record.timestamp, entry.record.offset.0);
        let rank = match self.is_backward {
            true => (lane.clock.max(!time_ms), !partition, !offset),
            false => (lane.clock.max(time_ms), partition, offset),
        };
        lane.clock = rank.0;
        if self.cutoff.is_some_and(|cutoff| rank >= cutoff) {
            return lane.close_at(offset, self.is_backward);
        }
        match self.is_backward {
            true => lane.unread.end = offset,
            false => lane.unread.start = offset + 1,
        }
        self.examined += 1;
        self.examined_bytes += entry.bytes() as u64;
        lane.is_closed = self.is_spent();
        let Some((message, bytes)) = self.selector.select(partition, entry) else {
            return;
        };
        self.page.insert(rank, (message, bytes));
        self.page_bytes += bytes;
        while (self.page.len() > self.limit
            || (self.page.len() > 1 && self.page_bytes > PAGE_BYTES_MAX))
            && let Some((rank, (message, bytes))) = self.page.pop_last()
        {
            self.page_bytes -= bytes;
            self.cutoff = Some(rank);
            // Only the lane that is being walked is missing from the map.
            let owner = self.lanes.get_mut(&message.partition).unwrap_or(&mut *lane);
            owner.close_at(message.offset, self.is_backward);
        }
        if self.page.len() == self.limit {
            self.cutoff = self.page.keys().next_back().copied();
        }
    }

    fn is_spent(&self) -> bool {
        self.examined_bytes >= EXAMINED_BYTES_MAX || Instant::now() >= self.deadline
    }
}

impl Lane {
    /// Leaves the message at `offset` to the next page.
    fn close_at(&mut self, offset: i64, is_backward: bool) {
        self.is_closed = true;
        match is_backward {
            true => self.unread.end = offset + 1,
            false => self.unread = offset..self.unread.end.max(offset + 1),
        }
    }
}
