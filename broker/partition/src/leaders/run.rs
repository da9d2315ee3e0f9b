//! Records that were read together.

use std::collections::VecDeque;

use bytes::Bytes;
use model::Offset;
use model::batch::{self, Batch, Record, Records};

use crate::inflate::Unreadable;
use crate::{Pool, large_read};

/// Compressed bytes that are inflated on the thread that asks.
const HERE_BYTES_MAX: usize = 16 << 10;
/// A few compressed bytes can hold gigabytes of records.
const BYTES_MAX: usize = 8 << 20;

/// Records of one partition in order, from the offset that was asked for on. Markers are left out.
#[derive(Debug)]
pub struct Run {
    from: Offset,
    /// Where the first batch begins, which may be before `from`.
    first: Offset,
    next: Offset,
    batches: VecDeque<Records>,
    bytes: usize,
}

impl Run {
    pub(super) fn empty(from: Offset) -> Self {
        Self {
            from,
            first: from,
            next: from,
            batches: VecDeque::new(),
            bytes: 0,
        }
    }

    /// Opens what was read, beside the runtime where that takes a while.
    pub(super) async fn open(from: Offset, runs: Vec<Bytes>, readers: &Pool) -> Self {
        let mut batches = Vec::new();
        for run in runs {
            match batch::split(run) {
                Ok(split) => batches.extend(split),
                Err(error) => tracing::error!(%error, "what a leader sent is no batch"),
            }
        }
        let compressed = batches.iter().filter(|b| b.header.compression() != 0);
        let compressed: usize = compressed.map(|b| b.bytes.len()).sum();
        if compressed <= HERE_BYTES_MAX
            && let Some(run) = Self::of(from, &batches, large_read::inflate_small)
        {
            return run;
        }
        let inflate = |codec, payload: &[u8]| {
            let max = crate::inflate::bytes_max(payload.len());
            Some(large_read::inflate_blocking(codec, payload, max))
        };
        let opened = readers.run(move || Self::of(from, &batches, inflate)).await;
        // The broker ends.
        opened.flatten().unwrap_or_else(|| Self::empty(from))
    }

    /// `None` if `inflate` declines a batch. The reader gets the batches beyond [`BYTES_MAX`] with its next read.
    fn of(
        from: Offset,
        batches: &[Batch],
        inflate: impl Fn(u8, &[u8]) -> Option<Result<Bytes, Unreadable>>,
    ) -> Option<Self> {
        let mut run = Self::empty(from);
        if let Some(first) = batches.first() {
            run.first = first.header.base_offset;
        }
        for batch in batches {
            if run.bytes >= BYTES_MAX {
                break;
            }
            run.next = run.next.max(batch.header.next_offset());
            if batch.header.is_control() {
                continue;
            }
            let payload = match batch.header.compression() {
                0 => Ok(batch.payload()),
                codec => inflate(codec, &batch.payload())?,
            };
            match payload.map(|payload| Records::of_payload(batch.header, payload)) {
                Ok(records) => {
                    run.bytes += records.payload_len();
                    run.batches.push_back(records);
                }
                // Its leader has read it before it took it.
                Err(error) => {
                    let offset = batch.header.base_offset;
                    tracing::error!(%offset, %error, "a batch is left out that cannot be opened");
                }
            }
        }
        Some(run)
    }

    /// Nothing was there to read.
    pub fn is_at_end(&self) -> bool {
        self.next == self.from
    }

    /// The offset that was read from. It is beyond the requested one if the log starts there.
    pub fn start_offset(&self) -> Offset {
        self.from
    }

    /// Where the batch begins that holds the first record.
    pub fn first_offset(&self) -> Offset {
        self.first
    }

    /// Where to read on.
    pub fn next_offset(&self) -> Offset {
        self.next
    }

    /// Bytes of memory that the records take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Iterator for Run {
    type Item = Record;

    fn next(&mut self) -> Option<Record> {
        loop {
            match self.batches.front_mut()?.next() {
                Some(Ok(record)) if record.offset >= self.from => return Some(record),
                // The batch begins before what was asked for.
                Some(Ok(_)) => {}
                Some(Err(error)) => {
                    tracing::error!(%error, "the rest of a batch is left out that cannot be read");
                    self.batches.pop_front();
                }
                None => drop(self.batches.pop_front()),
            }
        }
    }
}
