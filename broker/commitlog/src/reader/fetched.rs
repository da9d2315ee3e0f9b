//! One read from a log's files, over as many segments as it takes.

use std::sync::Arc;

use bytes::Bytes;
use model::{Offset, batch::Header};

use super::{
    Shared,
    chunks::Chunks,
    run::{Range, Run},
};
use crate::{
    Buffers, Error, FileRange, RangeBudget,
    file_range::{Opened, RANGE_BYTES_MIN},
};

/// Consecutive batches: first those in `files`, then those in `batches`.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    pub files: Vec<FileRange>,
    /// Each element is one batch or a run of them.
    pub batches: Vec<Bytes>,
    /// Some of the batches were read past the page cache.
    pub is_cold: bool,
}

/// What [`super::Reader::fetch`] may use.
#[derive(Clone, Copy, Default)]
pub struct FetchOptions<'a> {
    /// With it, large runs of batches that are not in the log's own cache are checked and left in the page cache.
    pub ranges: Option<&'a Arc<RangeBudget>>,
    pub buffers: Option<&'a Arc<Buffers>>,
    /// Is asked before a batch is read that exceeds the bytes that were asked for. The read ends before a refused batch.
    pub admits: Option<&'a dyn Fn(usize) -> bool>,
}

impl From<Vec<Bytes>> for Fetched {
    fn from(batches: Vec<Bytes>) -> Self {
        Self {
            batches,
            ..Self::default()
        }
    }
}

impl Fetched {
    /// The offset after the last batch.
    pub fn next_offset(&self) -> Option<Offset> {
        match self.batches.last() {
            Some(run) => headers_in(run).last().map(|header| header.next_offset()),
            None => self.files.last().map(FileRange::next_offset),
        }
    }

    fn is_empty(&self) -> bool {
        self.files.is_empty() && self.batches.is_empty()
    }

    /// See [`super::Reader::fetch`].
    pub(super) fn read(
        shared: &Shared,
        mut from: Offset,
        limit: Offset,
        bytes_max: usize,
        options: FetchOptions<'_>,
    ) -> Result<Self, Error> {
        let mut found = Self::default();
        let mut left = bytes_max;
        while from < limit {
            let Some(segment) = shared.segment_for(from) else {
                break;
            };
            let range = Range {
                from,
                limit,
                bytes_max: left,
                at_least_one: found.is_empty(),
            };
            let mut opened = match options.ranges {
                Some(budget) if found.batches.is_empty() && left >= RANGE_BYTES_MIN => {
                    Opened::new(&segment, budget)?
                }
                _ => None,
            };
            if let Some(known) = opened.as_ref().and_then(|opened| opened.find(range))
                && let Some(opened) = opened.take()
            {
                left = left.saturating_sub(known.len);
                from = known.next;
                found.files.push(opened.into_known_range(known));
                if known.is_full || left == 0 {
                    break;
                }
                continue;
            }
            let mut chunks = Chunks {
                segment: &segment,
                checked_in: opened.as_ref().map(|opened| &*opened.file),
                buffers: options.buffers,
                admits: options.admits,
                is_cold: false,
            };
            let read = match Run::read(shared, &mut chunks, range) {
                // The intact batches go out. The reader that asks for the rest gets the error.
                Err(Error::Corrupt { .. }) if !found.is_empty() => break,
                read => read?,
            };
            let is_cold = chunks.is_cold;
            let Some(run) = read else {
                // All of this segment is older, which compaction may have left of it.
                match shared.segment_after(segment.base) {
                    Some(next) if from < next.base => {
                        from = next.base;
                        continue;
                    }
                    _ => break,
                }
            };
            if run.bytes.is_empty() {
                break;
            }
            left = left.saturating_sub(run.bytes.len());
            from = run.next;
            let is_full = run.is_full || left == 0;
            found.is_cold |= is_cold;
            found.push(run, opened.filter(|_| !is_cold));
            if is_full {
                break;
            }
        }
        Ok(found)
    }

    /// With `opened`, the run's bytes are in the page cache, and their buffer is not to be kept.
    fn push(&mut self, run: Run, opened: Option<Opened>) {
        match opened {
            Some(opened) if opened.is_sendable(run.position, run.bytes.len()) => {
                let range = opened.into_range(run.position, &run.bytes, run.next);
                self.files.push(range);
            }
            // A larger run has a buffer of its own.
            Some(_) if run.bytes.len() <= crate::buffers::BUFFER_BYTES => {
                self.batches.push(Bytes::copy_from_slice(&run.bytes));
            }
            _ => self.batches.push(run.into_kept()),
        }
    }
}

/// The headers of a run of whole batches.
pub fn headers_in(mut run: &[u8]) -> impl Iterator<Item = Header> {
    std::iter::from_fn(move || {
        let header = Header::parse(run).ok()?;
        run = run.get(header.size_bytes()..)?;
        Some(header)
    })
}
