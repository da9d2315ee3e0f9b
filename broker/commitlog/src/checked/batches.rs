//! The places of one segment's checked batches. Makes no system call.

use std::{
    hash::{Hash, Hasher},
    ops,
};

use model::{Offset, batch::Header};
use siphasher::sip::SipHasher13;

use crate::{
    file_range::{RANGE_BYTES_MAX, RANGE_BYTES_MIN},
    headers_in,
    reader::Wanted,
};

/// In the order of the file, possibly with gaps.
#[derive(Debug, Default)]
pub(super) struct Batches(Vec<Entry>);

#[derive(Clone, Copy, Debug)]
struct Entry {
    base: Offset,
    next: Offset,
    position: u64,
    len: u32,
    digest: u32,
}

/// Consecutive checked batches.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Known {
    pub position: u64,
    pub len: usize,
    /// The offset after the last batch.
    pub next: Offset,
    /// See [`digest`].
    pub digest: u32,
    /// The next batch does not fit.
    pub is_full: bool,
}

// === impl Batches ===

impl Batches {
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Adds consecutive batches at `position`. They replace what was known of their place.
    pub(super) fn note(&mut self, position: u64, headers: impl Iterator<Item = Header>) {
        let new = entries(position, headers);
        if self.0.last().is_none_or(|last| last.end() <= position) {
            self.0.extend(new);
            return;
        }
        let new: Vec<Entry> = new.collect();
        if let Some(last) = new.last() {
            let old = self.overlapping(position..last.end());
            self.0.splice(old, new);
        }
    }

    /// Removes each batch that has one of these bytes.
    pub(super) fn forget(&mut self, bytes: ops::Range<u64>) {
        let old = self.overlapping(bytes);
        self.0.drain(old);
    }

    /// From the first to the last of these bytes that belongs to a batch. Never empty.
    pub(super) fn extent(&self, bytes: ops::Range<u64>) -> Option<ops::Range<u64>> {
        let found = self.0.get(self.overlapping(bytes.clone()))?;
        let extent = bytes.start.max(found.first()?.position)..bytes.end.min(found.last()?.end());
        (!extent.is_empty()).then_some(extent)
    }

    /// Whether each of these bytes belongs to a batch.
    pub(super) fn covers(&self, bytes: ops::Range<u64>) -> bool {
        let found = self.0.get(self.overlapping(bytes.clone()));
        let mut end = bytes.start;
        for entry in found.unwrap_or_default() {
            if entry.position > end {
                return false;
            }
            end = entry.end();
        }
        end >= bytes.end
    }

    /// The first batches of `range`, if they are enough for a file range.
    pub(super) fn find(&self, range: Wanted) -> Option<Known> {
        let passed = self.0.partition_point(|entry| entry.next <= range.from);
        let rest = self.0.get(passed..)?;
        let first = rest.first().filter(|first| first.base <= range.from)?;
        let mut known = Known {
            position: first.position,
            len: 0,
            next: range.from,
            digest: 0,
            is_full: false,
        };
        for entry in rest {
            if entry.position != known.position + known.len as u64 || entry.next > range.limit {
                break;
            }
            let (len, is_first) = (known.len + entry.len as usize, known.len == 0);
            known.is_full = len > range.bytes_max && !(is_first && range.at_least_one);
            if known.is_full || (len > RANGE_BYTES_MAX && !is_first) {
                break;
            }
            known.len = len;
            known.next = entry.next;
            known.digest = known.digest.wrapping_add(entry.digest);
        }
        (known.len >= RANGE_BYTES_MIN).then_some(known)
    }

    /// The indexes of the batches that have one of these bytes.
    fn overlapping(&self, bytes: ops::Range<u64>) -> ops::Range<usize> {
        let first = self.0.partition_point(|entry| entry.end() <= bytes.start);
        let end = self.0.partition_point(|entry| entry.position < bytes.end);
        first..end.max(first)
    }
}

// === impl Entry ===

impl Entry {
    fn end(&self) -> u64 {
        self.position + u64::from(self.len)
    }
}

/// Identifies whole batches at `position` by their CRCs and by the fields that a CRC does not cover.
pub(crate) fn digest(position: u64, batches: &[u8]) -> u32 {
    let all = entries(position, headers_in(batches));
    all.fold(0, |sum, entry| sum.wrapping_add(entry.digest))
}

fn entries(
    mut position: u64,
    headers: impl Iterator<Item = Header>,
) -> impl Iterator<Item = Entry> {
    headers.map(move |header| {
        let mut hasher = SipHasher13::new();
        (position, header.base_offset.0, header.leader_epoch.0).hash(&mut hasher);
        (header.batch_length, header.crc).hash(&mut hasher);
        let entry = Entry {
            base: header.base_offset,
            next: header.next_offset(),
            position,
            len: u32::try_from(header.size_bytes()).unwrap_or(u32::MAX),
            digest: hasher.finish() as u32,
        };
        position = entry.end();
        entry
    })
}
