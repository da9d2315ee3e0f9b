//! Reads a range of a leader's log as chunks, and makes sure that they fit what the store has before them.

use std::ops::Range;

use archive::Chunk;
use broker_partition::ReadError;
use broker_partition::backup::Excerpt;
use bytes::Bytes;
use model::Offset;
use model::batch::{self, Batch};

use crate::source::Error;

/// The records that lie before the range in the store.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Preceded {
    /// The range is the whole log. It may have gaps, but must be read between two compactions.
    ByNothing,
    /// Records that were read at another time. The range must have every record that was appended to it.
    ByOlderReads,
    /// The slabs of a tiered partition. It is not compacted now, so the gaps of an earlier policy are part of the log.
    Tiered,
}

/// The reason why a range is not read to its end.
pub(super) enum Stop {
    /// Compaction has removed records of the range, so only the whole log can be stored.
    Compacted,
    Failed(Error),
}

pub(super) struct Chunks<'a> {
    log: &'a Excerpt,
    /// The offsets that are left to read.
    range: Range<Offset>,
    preceded: Preceded,
    bytes_max: usize,
}

impl<'a> Chunks<'a> {
    pub(super) fn new(
        log: &'a Excerpt,
        range: Range<Offset>,
        preceded: Preceded,
        bytes_max: usize,
    ) -> Self {
        Self {
            log,
            range,
            preceded,
            bytes_max,
        }
    }

    /// The end of the last chunk.
    pub(super) fn position(&self) -> Offset {
        self.range.start
    }

    pub(super) fn is_done(&self) -> bool {
        self.range.is_empty()
    }

    /// The next chunk with its batches. It is empty if the rest of the range is a gap.
    pub(super) async fn next(&mut self) -> Result<(Chunk, Vec<Batch>), Stop> {
        let runs = self.log.read(self.range.clone(), self.bytes_max).await?;
        let bytes = match runs.as_slice() {
            [only] => only.clone(),
            several => Bytes::from(several.concat()),
        };
        let batches = batch::split(bytes.clone()).map_err(|why| Error::Disk(why.to_string()))?;
        let from = self.range.start;
        let last = batches.last();
        let to = last.map_or(self.range.end, |last| last.header.next_offset());
        match self.preceded {
            Preceded::ByNothing | Preceded::Tiered if self.log.is_rewritten() => {
                return Err(Error::Changed.into());
            }
            Preceded::ByOlderReads if !is_dense(&batches, from) => {
                self.log.found_compacted(to);
                return Err(Stop::Compacted);
            }
            _ => self.range.start = to,
        }
        let times = batches.iter().map(|batch| batch.header.max_timestamp);
        let chunk = Chunk {
            from: from.0,
            to: to.0,
            max_time_ms: times.max().unwrap_or(-1),
            bytes,
        };
        Ok((chunk, batches))
    }
}

/// Whether the batches have a record at every offset from `from` on. A replica that has copied a compacted log does not
/// know that it was compacted, so only the batches can tell.
fn is_dense(batches: &[Batch], mut from: Offset) -> bool {
    let follows = |Batch { header, .. }: &Batch| {
        let expected = std::mem::replace(&mut from, header.next_offset());
        header.base_offset <= expected && header.record_count > header.last_offset_delta
    };
    !batches.is_empty() && batches.iter().all(follows)
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl From<ReadError> for Stop {
    fn from(error: ReadError) -> Self {
        Self::Failed(error.into())
    }
}

impl From<archive::Error> for Stop {
    fn from(error: archive::Error) -> Self {
        Self::Failed(error.into())
    }
}

impl From<Stop> for Error {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::Compacted => Self::Changed,
            Stop::Failed(error) => error,
        }
    }
}
