//! Copies a store to another broker while its queue stays in service.
//!
//! Messages keep their positions, so the queue's state and its consumers' receipts stay valid there. The copy holds
//! every body itself, also one that was shared on disk or was in memory only. Messages that are settled after they
//! were copied get their settlement at the end.

use commitlog::SyncTask;
use roaring::RoaringTreemap;

use super::read_ahead::Extent;
use super::record::{self, Batches, Unwritten};
use super::{Config, Error, SEGMENT_BYTES, Store, offset};
use crate::pack::Packed;

/// Reads of the log for one [`Part`]. Few of the records that a read gives may still be needed.
const READS_MAX: usize = 16;

/// Some messages, in the order of their positions.
#[derive(Debug, Default, PartialEq)]
pub struct Part {
    pub messages: Vec<Copied>,
    /// Every message before this position is settled.
    pub needed_from: u64,
}

#[derive(Debug, PartialEq)]
pub struct Copied {
    pub position: u64,
    /// When the queue took it; 0 if a restart does not bring it back.
    pub time_ms: i64,
    pub message: Packed,
}

/// The positions and counters of a store that a copy carries beside the messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    pub next: u64,
    pub delivered_to: u64,
    /// Messages that had lost their bodies before the copy.
    pub lost: u64,
}

/// The source's side of a copy.
#[derive(Default)]
pub(super) struct Outbound {
    /// Unsettled, and in no part yet.
    pub(super) uncopied: RoaringTreemap,
    lost: u64,
}

/// The target's side of a copy.
pub struct Inbound {
    store: Store,
    copied: RoaringTreemap,
}

impl Part {
    pub fn bytes(&self) -> usize {
        let messages = self.messages.iter();
        messages.map(|copied| copied.message.encoded().len()).sum()
    }
}

impl Store {
    /// Begins a copy of these messages, and of all that are put from now on.
    pub fn begin_copy(&mut self, positions: impl Iterator<Item = u64>) {
        self.outbound = Some(Box::new(Outbound {
            uncopied: positions.collect(),
            lost: 0,
        }));
    }

    pub fn end_copy(&mut self) {
        self.outbound = None;
    }

    /// Whether every unsettled message has been in a part.
    pub fn is_copied(&self) -> bool {
        let outbound = self.outbound.as_ref();
        outbound.is_some_and(|outbound| outbound.uncopied.is_empty())
    }

    pub fn next_uncopied(&self) -> Option<u64> {
        self.outbound.as_ref()?.uncopied.min()
    }

    pub fn marks(&self) -> Marks {
        Marks {
            next: self.next,
            delivered_to: self.delivered_to,
            lost: self.outbound.as_ref().map_or(0, |outbound| outbound.lost),
        }
    }

    /// The next messages of the copy, until they take `bytes` of memory. After an error the copy has ended.
    /// An error that is damage concerns the message that was [`Self::next_uncopied`] before the call.
    pub fn copy_out(&mut self, now_ms: i64, bytes: usize) -> Result<Part, Error> {
        let mut outbound = self.outbound.take().ok_or(Error::Closed)?;
        self.append()?;
        let first = outbound.uncopied.min();
        let (mut messages, mut taken) = (Vec::new(), 0);
        let (mut read, mut reads) = (Vec::new().into_iter(), 0);
        while let Some(position) = outbound.uncopied.min().filter(|_| taken < bytes) {
            let copied = if self.unlogged.has(position) || self.moved.contains_key(&position) {
                self.get_for_copy(position, 0)
            } else if read.len() > 0 {
                Ok(take_if_at(&mut read, position))
            } else if reads == READS_MAX {
                break;
            } else {
                reads += 1;
                match self.read_for_copy(position, &outbound) {
                    Ok(more) => {
                        read = more.into_iter();
                        Ok(take_if_at(&mut read, position))
                    }
                    // The damage may lie behind this message.
                    Err(error) if error.is_damage() => self.get_for_copy(position, now_ms),
                    Err(error) => Err(error),
                }
            };
            if copied.as_ref().is_err_and(Error::is_damage) && Some(position) != first {
                break;
            }
            let copied = copied?;
            outbound.uncopied.remove(position);
            // Memory may still have a body that the disk has lost.
            let cached = || {
                Some(Copied {
                    position,
                    time_ms: now_ms,
                    message: self.logged.get(position)?,
                })
            };
            match copied.or_else(cached) {
                Some(copied) => {
                    taken += copied.message.memory_bytes();
                    messages.push(copied);
                }
                None => outbound.lost += 1,
            }
        }
        self.outbound = Some(outbound);
        let first_moved = self.moved.keys().next().copied();
        let firsts = [self.live.first(), self.unlogged.first(), first_moved];
        Ok(Part {
            messages,
            needed_from: firsts.into_iter().flatten().min().unwrap_or(self.next),
        })
    }

    fn get_for_copy(&mut self, position: u64, time_ms: i64) -> Result<Option<Copied>, Error> {
        Ok(self.get(position)?.map(|message| Copied {
            position,
            time_ms,
            message,
        }))
    }

    fn read_for_copy(&self, from: u64, outbound: &Outbound) -> Result<Vec<Copied>, Error> {
        if self.closed {
            return Err(Error::Closed);
        }
        let mut read = Vec::new();
        let log = self.log.as_ref();
        if let Some(log) = log.filter(|log| offset(from) < log.end_offset()) {
            let runs = log.read(offset(from), Extent::MAX.bytes)?;
            let wanted = |at| outbound.uncopied.contains(at);
            let add = |position, time_ms, message| {
                read.push(Copied {
                    position,
                    time_ms,
                    message,
                });
            };
            record::messages(runs, Extent::MAX, wanted, &self.config.dir, add)?;
        }
        Ok(read)
    }
}

fn take_if_at(read: &mut std::vec::IntoIter<Copied>, position: u64) -> Option<Copied> {
    let next = read.as_slice().first()?;
    (next.position == position).then(|| read.next())?
}

impl Inbound {
    /// Removes whatever the directory holds.
    pub fn new(config: Config) -> Result<Self, Error> {
        super::remove(&config.dir)?;
        let mut store = Store::new(config);
        store.closed = false;
        Ok(Self {
            store,
            copied: RoaringTreemap::new(),
        })
    }

    pub fn append(&mut self, part: Part) -> Result<(), Error> {
        if part.messages.is_empty() {
            return Ok(());
        }
        self.store.untrimmed += part.bytes() as u64;
        let mut batches = Batches::default();
        for (behind, copied) in (0..part.messages.len()).rev().zip(part.messages) {
            self.copied.insert(copied.position);
            let unwritten = Unwritten {
                at: copied.position,
                time_ms: copied.time_ms,
                message: copied.message,
                reference: None,
            };
            batches.message(&unwritten, behind);
        }
        let log = match self.store.log.take() {
            Some(log) => log,
            None => self.store.open_log()?,
        };
        self.store.log.insert(log).append(&batches.build())?;
        if self.store.untrimmed > SEGMENT_BYTES {
            // The copy of a busy queue takes no more room than the queue.
            self.store.untrimmed = 0;
            self.store.trim_before(part.needed_from)?;
            self.copied.remove_range(..part.needed_from);
        }
        Ok(())
    }

    /// Settles all but the messages at `needed`. The copy is complete once it is synced after this.
    pub fn finish(&mut self, needed: impl Iterator<Item = u64>, marks: Marks) -> Result<(), Error> {
        let needed: RoaringTreemap = needed.collect();
        let missing = needed.difference_len(&self.copied);
        if missing > marks.lost {
            return Err(Error::Incomplete(missing));
        }
        let store = &mut self.store;
        (store.next, store.delivered_to) = (marks.next, marks.delivered_to);
        for position in &needed {
            store.live.add(position);
        }
        store.settled = (&self.copied - &needed).into_iter().collect();
        store.append()?;
        store.free_buffers();
        Ok(())
    }

    /// After [`Self::finish`]: takes the former home's [`Store::lives`], so that a backup does not upload the queue again.
    pub fn inherit(&mut self, lives: &[u8]) -> Result<(), Error> {
        self.store.inherit(lives)
    }

    /// A sync of all that is appended, if `is_due` or if much is not synced.
    pub fn begin_sync(&mut self, is_due: bool) -> Result<Option<SyncTask>, Error> {
        if is_due || self.store.wants_sync() {
            return self.store.begin_sync();
        }
        Ok(None)
    }

    /// Before [`Self::finish`] it is only good for [`Store::delete`].
    pub fn into_store(self) -> Store {
        self.store
    }
}

#[cfg(test)]
mod tests;
