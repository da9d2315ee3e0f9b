//! Consecutive batches of one segment, taken from its file and believed only when everything about them
//! fits: what the disk has changed is an error, never bytes and never silence.

use bytes::Bytes;
use model::{
    Offset,
    batch::{Batch, Invalid},
};

use super::{
    Shared,
    chunks::{CHECKED_BYTES_MAX, Chunks},
    corrupt,
};
use crate::{
    Error,
    segment::{
        Segment,
        order::{self, Fault, Order},
        scan,
    },
};

/// Bytes read ahead of the batch that is looked for: what lies between two index entries and a
/// little more.
const LOOK_AHEAD_BYTES: usize = 16 << 10;

/// What is wanted of a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Range {
    /// An offset of the first batch.
    pub from: Offset,
    /// Batches end below it.
    pub limit: Offset,
    pub bytes_max: usize,
    /// However large that is.
    pub at_least_one: bool,
}

pub(super) struct Run {
    /// A part of the chunk that was read.
    pub bytes: Bytes,
    /// The size of that chunk.
    pub chunk_bytes: usize,
    /// Where the bytes begin in the segment.
    pub position: u64,
    /// Offset after the last of them.
    pub next: Offset,
    /// The next batch does not fit.
    pub is_full: bool,
}

/// Batches found so far, as places in a chunk.
#[derive(Clone, Copy, Default)]
struct Found {
    first: Option<usize>,
    end: usize,
    next: Option<Offset>,
    is_full: bool,
}

impl Run {
    /// The batches of `range`; no bytes when the first does not fit. `None` when the segment has none.
    pub(super) fn read(
        shared: &Shared,
        chunks: &mut Chunks<'_>,
        range: Range,
    ) -> Result<Option<Self>, Error> {
        let segment = chunks.segment;
        let Range { from, limit, .. } = range;
        let mut position = segment.position_before(from)?;
        let mut order = Order::new((position == 0).then_some(segment.base));
        let at_once = match chunks.checked_in {
            Some(_) => range.bytes_max.min(CHECKED_BYTES_MAX),
            None => range.bytes_max,
        };
        let mut wanted = at_once.saturating_add(LOOK_AHEAD_BYTES);
        let mut found = Found::default();
        // What was found before a batch that is in doubt.
        let mut sure = found;
        let mut chunk = chunks.read(position, wanted, from)?;
        let mut at = 0;
        let damage = loop {
            let rest = chunk.slice(at.min(chunk.len())..);
            let here = position + at as u64;
            let batch = match Batch::parse(&rest) {
                Ok(batch) => batch,
                Err(fault @ Invalid::Truncated { needed, .. }) => {
                    let available = segment.size().saturating_sub(here);
                    if available == 0 {
                        break None;
                    }
                    if rest.len() as u64 >= available {
                        // Only whole batches are published.
                        break Some((here, fault));
                    }
                    if let Some(start) = found.first {
                        found.is_full = (at - start).saturating_add(needed) > range.bytes_max;
                        break None;
                    }
                    if chunks.admits.is_some_and(|admits| !admits(needed)) {
                        found = Found {
                            first: Some(0),
                            is_full: true,
                            ..found
                        };
                        return Ok(found.run(&Bytes::new(), position));
                    }
                    // Still looking for the first batch: go on from here, with all of it.
                    position = here;
                    at = 0;
                    wanted = wanted.max(needed);
                    // The next chunk may then have the same buffer.
                    drop((rest, chunk));
                    chunk = chunks.read(position, wanted, from)?;
                    // Loaded after the read: a cut says so before it shortens the file.
                    let published = segment.size().saturating_sub(here);
                    if (chunk.len() as u64) < published.min(wanted as u64) {
                        break Some((here, fault));
                    }
                    continue;
                }
                Err(fault) => break Some((here, fault)),
            };
            let (header, size) = (batch.header, batch.bytes.len());
            let whole = if order.is_in_doubt() { sure } else { found };
            if let Err(fault) = order.take(&header, here) {
                return whole.or_damage(segment, &chunk, position, fault.into(), from);
            }
            if order.is_in_doubt() {
                sure = found;
            }
            #[cfg(test)]
            crate::checked::tests::count_checksum();
            // Of those that are passed over, too: they say where the next one begins.
            let sound = batch
                .verify_crc()
                .and_then(|()| order::epoch(&shared.epochs(), &header));
            if let Err(fault) = sound {
                break Some((here, fault));
            }
            let below = header.last_offset() < limit;
            if below && header.last_offset() >= from {
                let start = *found.first.get_or_insert(at);
                let fits = at + size - start <= range.bytes_max;
                let sole = range.at_least_one && start == at;
                if !(fits || sole) {
                    found.is_full = true;
                    at += size;
                    break None;
                }
                found.end = at + size;
                found.next = Some(header.next_offset());
            }
            at += size;
            if !below {
                break None;
            }
        };
        if let Some(damage) = damage {
            return found.or_damage(segment, &chunk, position, damage, from);
        }
        if order.is_in_doubt() {
            // A batch that left a gap is believed when the one behind it, or the end, agrees.
            let end = position + at as u64;
            let agreed = match scan::header_at(segment, end)? {
                Some(header) => order.take(&header, end),
                None => order.end(shared.end_of(segment), end),
            };
            if let Err(fault) = agreed {
                return sure.or_damage(segment, &chunk, position, fault.into(), from);
            }
        }
        Ok(found.run(&chunk, position))
    }

    /// The bytes, for a caller that keeps them.
    pub(super) fn into_kept(self) -> Bytes {
        if self.bytes.len() < self.chunk_bytes / 2 {
            // A slice would keep all that was read in memory.
            return Bytes::copy_from_slice(&self.bytes);
        }
        self.bytes
    }
}

impl Found {
    /// What is whole before the damage; the damage when that is nothing.
    fn or_damage(
        self,
        segment: &Segment,
        chunk: &Bytes,
        chunk_position: u64,
        (position, source): (u64, Invalid),
        from: Offset,
    ) -> Result<Option<Run>, Error> {
        // The damaged batch may be one that the segment remembers as checked.
        segment.checked.end();
        match self.next {
            Some(_) => Ok(self.run(chunk, chunk_position)),
            None => Err(corrupt(segment, position, from, source)),
        }
    }

    fn run(self, chunk: &Bytes, chunk_position: u64) -> Option<Run> {
        let first = self.first?.min(self.end);
        Some(Run {
            bytes: chunk.slice(first..self.end),
            chunk_bytes: chunk.len(),
            position: chunk_position + first as u64,
            next: self.next.unwrap_or(Offset::UNKNOWN),
            is_full: self.is_full,
        })
    }
}

impl From<Fault> for (u64, Invalid) {
    fn from(fault: Fault) -> Self {
        (fault.position, fault.source)
    }
}
