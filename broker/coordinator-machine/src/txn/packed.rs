//! Idle transactional ids in about 20 bytes each. Flink takes a new id for each subtask and checkpoint, and never ends one.
//!
//! The ids are sorted and cut into chunks. Within a chunk, each id stores only its difference from the one before it.

use std::collections::BTreeMap;
use std::ops::Bound;

use model::batch::txn::Producer;

use super::{Status, Transaction, TransactionalId};

/// A chunk with more ids is cut in half.
const CHUNK_IDS_MAX: usize = 96;
/// The memory of a chunk beside its encoded ids and its first name.
const CHUNK_BYTES: usize = 112;
const VERSION_2: u8 = 8;

type Entry = (TransactionalId, Transaction);

/// The shared length of the name and its rest, the status, the epoch, the differences of the producer id, the timeout and
/// the last change, the duration of the last transaction, and the fields that are rarely set.
type Encoded<'a> = (usize, &'a [u8], u8, i16, [i64; 4], Option<Rare>);
type Rare = (Option<i64>, Option<i64>, Option<i16>);

#[derive(Debug, Default)]
pub(super) struct Packed {
    /// By first name.
    chunks: BTreeMap<TransactionalId, Chunk>,
    bytes: usize,
}

#[derive(Debug)]
struct Chunk {
    encoded: Box<[u8]>,
    /// The earliest last change.
    oldest_ms: i64,
}

impl Packed {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn get(&self, id: &str) -> Option<Transaction> {
        let (_, chunk) = self.chunk_for(id)?;
        chunk
            .entries()
            .find(|(name, _)| **name == *id)
            .map(|(_, found)| found)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Entry> {
        self.chunks.values().flat_map(Chunk::entries)
    }

    /// The transaction is idle, and the id is not here yet.
    pub(super) fn insert(&mut self, id: TransactionalId, transaction: Transaction) {
        let chunk = self
            .chunk_for(&id)
            .or_else(|| self.chunks.first_key_value());
        let first = chunk.map(|(first, _)| first.clone());
        let mut entries = first.map_or_else(Vec::new, |first| self.take_chunk(&first));
        let index = entries.partition_point(|(name, _)| *name < id);
        entries.insert(index, (id, transaction));
        self.put_chunks(&entries);
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Transaction> {
        let found = self.get(id)?;
        let first = self.chunk_for(id)?.0.clone();
        self.retain(&first, |(name, _)| **name != *id);
        Some(found)
    }

    /// The id that has been idle longest, with its last change.
    pub(super) fn oldest(&self) -> Option<(i64, TransactionalId)> {
        let chunk = self.chunks.values().min_by_key(|chunk| chunk.oldest_ms)?;
        chunk.entries().map(|(id, idle)| (idle.update_ms, id)).min()
    }

    /// Removes and returns the ids that have not changed after `since_ms`.
    pub(super) fn expire(&mut self, since_ms: i64) -> Vec<TransactionalId> {
        let mut expired = Vec::new();
        let due = self
            .chunks
            .iter()
            .filter(|(_, chunk)| chunk.oldest_ms <= since_ms);
        for first in Vec::from_iter(due.map(|(first, _)| first.clone())) {
            self.retain(&first, |(id, idle)| {
                expired.extend((idle.update_ms <= since_ms).then(|| id.clone()));
                idle.update_ms > since_ms
            });
        }
        expired
    }

    fn chunk_for(&self, id: &str) -> Option<(&TransactionalId, &Chunk)> {
        let up_to = (Bound::Unbounded, Bound::Included(id));
        self.chunks.range::<str, _>(up_to).next_back()
    }

    /// A chunk that has become small joins the one before it.
    fn retain(&mut self, first: &str, keeps: impl FnMut(&Entry) -> bool) {
        let mut entries = self.take_chunk(first);
        entries.retain(keeps);
        if entries.len() < CHUNK_IDS_MAX / 4
            && let Some(before) = self.chunk_for(first).map(|(before, _)| before.clone())
        {
            entries.splice(..0, self.take_chunk(&before));
        }
        self.put_chunks(&entries);
    }

    fn take_chunk(&mut self, first: &str) -> Vec<Entry> {
        let Some(chunk) = self.chunks.remove(first) else {
            return Vec::new();
        };
        let entries = Vec::from_iter(chunk.entries());
        self.bytes -= chunk.bytes(first);
        entries
    }

    fn put_chunks(&mut self, entries: &[Entry]) {
        let parts = entries.len().div_ceil(CHUNK_IDS_MAX).max(1);
        for part in entries.chunks(entries.len().div_ceil(parts).max(1)) {
            let (chunk, first) = (Chunk::of(part), part[0].0.clone());
            self.bytes += chunk.bytes(&first);
            self.chunks.insert(first, chunk);
        }
    }
}

impl Chunk {
    fn of(entries: &[Entry]) -> Self {
        let (mut encoded, mut name, mut before) = (Vec::new(), &b""[..], [0; 3]);
        for (id, idle) in entries {
            let shared = name
                .iter()
                .zip(id.as_bytes())
                .take_while(|(a, b)| a == b)
                .count();
            let now = [idle.producer.id, idle.timeout_ms.into(), idle.update_ms];
            let [id_step, timeout_step, update_step] =
                [0, 1, 2].map(|i| now[i].wrapping_sub(before[i]));
            // The start is -1 before the first transaction, and the duration 0 stands for that.
            let duration = match idle.start_ms {
                -1 => 0,
                start_ms => idle.update_ms.wrapping_sub(start_ms) << 1 | 1,
            };
            let rare = (idle.previous_id, idle.next_id, idle.last_epoch);
            (name, before) = (id.as_bytes(), now);
            let one: Encoded<'_> = (
                shared,
                &name[shared..],
                idle.status as u8 | (VERSION_2 * u8::from(idle.is_version_2)),
                idle.producer.epoch,
                [id_step, timeout_step, update_step, duration],
                Some(rare).filter(|rare| *rare != Rare::default()),
            );
            // Only a sequence of unknown length fails.
            postcard::to_extend(&one, &mut encoded).unwrap_or_default();
        }
        let changes = entries.iter().map(|(_, idle)| idle.update_ms);
        Self {
            encoded: encoded.into(),
            oldest_ms: changes.min().unwrap_or(i64::MAX),
        }
    }

    fn entries(&self) -> impl Iterator<Item = Entry> {
        let (mut rest, mut name, mut now) = (&self.encoded[..], Vec::new(), [0_i64; 3]);
        std::iter::from_fn(move || {
            let (one, later) = postcard::take_from_bytes::<Encoded<'_>>(rest).ok()?;
            let (shared, suffix, status, epoch, steps, rare) = one;
            rest = later;
            name.truncate(shared);
            name.extend(suffix);
            now = [0, 1, 2].map(|i| now[i].wrapping_add(steps[i]));
            let ([id, timeout_ms, update_ms], duration) = (now, steps[3]);
            let (previous_id, next_id, last_epoch) = rare.unwrap_or_default();
            let idle = Transaction {
                producer: Producer { id, epoch },
                previous_id,
                next_id,
                last_epoch,
                timeout_ms: i32::try_from(timeout_ms).ok()?,
                status: *Status::ALL.get(usize::from(status % VERSION_2))?,
                partitions: Default::default(),
                start_ms: if duration == 0 {
                    -1
                } else {
                    update_ms.wrapping_sub(duration >> 1)
                },
                update_ms,
                is_version_2: status >= VERSION_2,
            };
            Some((str::from_utf8(&name).ok()?.into(), idle))
        })
    }

    fn bytes(&self, first: &str) -> usize {
        CHUNK_BYTES + first.len() + self.encoded.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_holds_what_a_plain_map_holds() {
        let (mut packed, mut plain) = (Packed::default(), BTreeMap::new());
        let mut seed = 1_u64;
        let mut draw = |end: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            ((seed >> 33) % end).cast_signed()
        };
        for now_ms in 0..3_000 {
            let id: TransactionalId =
                format!("{}-{}", ["é", "è", ""][draw(3) as usize], draw(300)).into();
            assert_eq!(packed.remove(&id), plain.remove(&id));
            if draw(4) > 0 {
                let idle = Transaction {
                    last_epoch: (draw(9) == 0).then_some(3),
                    status: [Status::Empty, Status::CompleteCommit, Status::CompleteAbort]
                        [draw(3) as usize],
                    start_ms: [-1, now_ms, now_ms + 5, 0][draw(4) as usize],
                    is_version_2: draw(2) == 0,
                    ..Transaction::new(draw(1 << 30) << 32, draw(900_000) as i32, now_ms)
                };
                packed.insert(id.clone(), idle.clone());
                plain.insert(id, idle);
            }
            if now_ms % 500 == 499 {
                let old = plain.extract_if(.., |_, idle| idle.update_ms <= now_ms - 400);
                let old = Vec::from_iter(old.map(|(id, _)| id));
                assert_eq!(packed.expire(now_ms - 400), old);
                assert!(packed.all().eq(plain.clone()));
                let oldest = plain
                    .iter()
                    .map(|(id, idle)| (idle.update_ms, id.clone()))
                    .min();
                assert_eq!(packed.oldest(), oldest);
            }
        }
        packed.expire(i64::MAX);
        assert_eq!(packed.bytes(), 0);
    }
}
