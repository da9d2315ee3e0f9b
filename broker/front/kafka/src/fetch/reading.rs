//! Reading the partitions of a fetch within its bounds: from memory, or beside each other from the disk.

use std::ops::Range;

use broker_net::Claim;
use broker_partition::{Pool, Source};
use futures::future::join_all;

use super::watched::{Terms, Watched};

/// What a fetch may read at least, if it asks for as much, however little room there is for replies.
const ROOM_MIN_BYTES: usize = 1 << 20;

/// A fetch may read this much without room.
const NEWEST_BYTES_MAX: usize = 64 << 10;

/// Part of the free room that one fetch may read, so that no few of them take all of it.
const PART_OF_ROOM: usize = 4;

/// Threads that read for one fetch at a time.
const PARTS_MAX: usize = 4;

/// What a client wants, at least, of partitions that have a thread of their own.
const PART_BYTES_MIN: usize = 1 << 20;

/// Partitions of one request, and the bytes read of them so far.
#[derive(Default)]
pub(super) struct Reading {
    pub(super) watched: Vec<Watched>,
    pub(super) total: usize,
}

impl Reading {
    pub(super) fn new(watched: Vec<Watched>) -> Self {
        Self { watched, total: 0 }
    }

    pub(super) fn is_enough(&self, terms: &Terms) -> bool {
        self.total >= terms.min_bytes
    }

    /// Reads the partitions of `range`: here while they are in memory, the rest where the disk may be
    /// waited for. Nothing is left when the broker ends meanwhile. `claim` has been admitted.
    pub(super) async fn advance(
        mut self,
        range: Range<usize>,
        mut terms: Terms,
        readers: &Pool,
        claim: &mut Claim,
    ) -> Self {
        let free = (claim.room().free_bytes() / PART_OF_ROOM).max(ROOM_MIN_BYTES);
        terms.max_bytes = terms.max_bytes.min(self.total.saturating_add(free));
        claim.set(terms.max_bytes.max(self.total));
        if let Err(cold) = self.read(range.clone(), &terms, Source::Memory) {
            let cold = cold..range.end;
            let parts = self.parts(&cold, &terms);
            self = if parts > 1 {
                self.read_beside(cold, parts, terms, readers).await
            } else {
                let read = readers.run(move || {
                    // The disk has everything.
                    let _all = self.read(cold, &terms, Source::Disk);
                    self
                });
                read.await.unwrap_or_default()
            };
        }
        claim.set(self.total);
        self
    }

    /// Reads a few records that are in memory, and no batch that exceeds them.
    pub(super) fn read_newest(&mut self, range: Range<usize>, terms: &Terms) {
        let bytes_max = terms.max_bytes.min(NEWEST_BYTES_MAX);
        for partition in self.watched.get_mut(range).unwrap_or_default() {
            let room = bytes_max.saturating_sub(self.total);
            partition.read(terms, room, false, Source::Memory);
            self.total += partition.bytes();
        }
    }

    /// Reads the partitions of `range` in order; the first that `source` does not have ends it.
    fn read(&mut self, range: Range<usize>, terms: &Terms, source: Source) -> Result<(), usize> {
        let mut behind_bytes = 0;
        for n in range {
            let Some(partition) = self.watched.get_mut(n) else {
                break;
            };
            let without = self.total - partition.bytes();
            let room = terms.max_bytes.saturating_sub(without);
            if terms
                .step_bytes
                .is_some_and(|step| behind_bytes >= step / 2)
            {
                // This fetch has read its step of old records. Partitions that are up to date are still served.
                if !partition.read(terms, room, false, Source::Memory) {
                    partition.read(terms, 0, false, source);
                }
            } else if !partition.read(terms, room, without == 0, source) {
                return Err(n);
            }
            behind_bytes += partition.behind_bytes();
            self.total = without + partition.bytes();
        }
        Ok(())
    }

    /// In how many parts those of `range` may be read at once: one where they could take each other's room.
    fn parts(&self, range: &Range<usize>, terms: &Terms) -> usize {
        if terms.step_bytes.is_some() {
            return 1;
        }
        let cold = self.watched.get(range.clone()).unwrap_or_default();
        let (wanted, known) = cold
            .iter()
            .fold((0_usize, 0), |(wanted, known), partition| {
                (
                    wanted.saturating_add(partition.bytes_max()),
                    known + partition.bytes(),
                )
            });
        if (self.total - known).saturating_add(wanted) > terms.max_bytes {
            return 1;
        }
        (wanted / PART_BYTES_MIN).clamp(1, PARTS_MAX.min(cold.len().max(1)))
    }

    /// Reads those of `range`, for all of which there is room, from the disk in so many parts at once.
    async fn read_beside(
        mut self,
        range: Range<usize>,
        parts: usize,
        terms: Terms,
        readers: &Pool,
    ) -> Self {
        let behind = self.watched.split_off(range.end);
        let mut cold = self.watched.split_off(range.start);
        let others = [&self.watched, &behind];
        let others: usize = others.into_iter().flatten().map(Watched::bytes).sum();
        let len = cold.len().div_ceil(parts);
        let mut reading = Vec::with_capacity(parts);
        while !cold.is_empty() {
            let next = cold.split_off(len.min(cold.len()));
            let mut part = Self {
                watched: std::mem::replace(&mut cold, next),
                total: others,
            };
            part.total += part.watched.iter().map(Watched::bytes).sum::<usize>();
            reading.push(readers.run(move || {
                let _all = part.read(0..part.watched.len(), &terms, Source::Disk);
                part.watched
            }));
        }
        self.total = others;
        for part in join_all(reading).await {
            let Some(part) = part else {
                return Self::default();
            };
            for mut partition in part {
                // Each part may have begun with a batch that is larger than its bounds: one may come.
                if self.total > 0 {
                    partition.bound(terms.max_bytes.saturating_sub(self.total));
                }
                self.total += partition.bytes();
                self.watched.push(partition);
            }
        }
        self.watched.extend(behind);
        self
    }
}
