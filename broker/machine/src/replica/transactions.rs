//! The transactions of one log: the open ones, the last stable offset, and the aborts that the caller has yet to index.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use imbl::OrdMap;
use model::batch::txn::{Aborted, Marker, Producer};
use model::{Epoch, Offset};

/// Transactions that may be open in one log at a time.
pub const OPEN_MAX: usize = super::producers::PRODUCERS_MAX / 2;

/// The source of a batch, which decides how the leader checks it against the transactions of its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writer {
    /// A transactional batch must continue a transaction that is open in this log.
    Client,
    /// A client's batch that may open a transaction.
    Opening(Verification),
    /// A transaction coordinator, or an administrator.
    Marker(Marker),
    /// The coordinator that owns this log. It has made the checks itself.
    Owner,
    /// A marker that the owner of this log has checked.
    OwnMarker(Marker),
}

/// The transaction coordinator's answer to the question whether a partition is part of a transaction (KIP-890).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verification {
    /// Version 2: the coordinator has added the partition. The marker will raise the epoch, and so fence a late batch.
    Added,
    /// Version 1: the coordinator confirmed the partition after the log had this end. A later marker voids the answer.
    Confirmed {
        leader_epoch: Epoch,
        log_end: Offset,
    },
    /// `transaction.partition.verification.enable` is false.
    Skipped,
    /// The coordinator has not answered. The client will send the batch again.
    Unanswered,
}

/// An open transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Open {
    pub producer: Producer,
    pub first_offset: Offset,
}

/// The open transactions by producer id. Cheap to clone.
pub type OpenByProducer = OrdMap<i64, Open>;

/// An entry of the index of aborted transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Abort {
    pub aborted: Aborted,
    /// No transaction with a later marker begins below this offset. A search of the index can stop here.
    pub stable_below: Offset,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transactions {
    open: OpenByProducer,
    /// The producer ids of `open`, by first offset.
    by_offset: BTreeMap<Offset, i64>,
    /// Ended transactions with the offsets of their markers, until the high watermark has passed the marker. Oldest first.
    ended: VecDeque<(Offset, Open)>,
    /// Until [`Self::take_aborts`].
    aborts: Vec<Abort>,
}

impl Transactions {
    pub fn open(&self) -> &OpenByProducer {
        &self.open
    }

    /// The oldest transaction that is open or whose marker is not committed.
    pub fn oldest_undecided(&self, high_watermark: Offset) -> Option<Open> {
        let open = self.by_offset.values().next();
        let open = open.and_then(|id| self.open.get(id));
        let uncommitted = self.ended.iter().rev();
        let uncommitted = uncommitted.take_while(|(marker, _)| *marker >= high_watermark);
        let undecided = uncommitted.map(|(_, ended)| ended).chain(open);
        undecided.min_by_key(|open| open.first_offset).copied()
    }

    pub(super) fn begin(&mut self, producer: Producer, offset: Offset) {
        let known = self.open.get(&producer.id).copied();
        if known.is_none_or(|open| open.producer != producer) {
            let first_offset = known.map_or(offset, |open| open.first_offset);
            self.insert(Open {
                producer,
                first_offset,
            });
        }
    }

    fn insert(&mut self, open: Open) {
        self.by_offset.insert(open.first_offset, open.producer.id);
        self.open.insert(open.producer.id, open);
    }

    /// A marker for a producer without an open transaction ends nothing.
    pub(super) fn end(&mut self, marker: Marker, marker_offset: Offset) {
        let Some(open) = self.open.remove(&marker.producer.id) else {
            return;
        };
        self.by_offset.remove(&open.first_offset);
        self.ended.push_back((marker_offset, open));
        if !marker.is_commit {
            let oldest = self.by_offset.keys().next().copied();
            self.aborts.push(Abort {
                aborted: Aborted {
                    producer_id: marker.producer.id,
                    first_offset: open.first_offset,
                    marker_offset,
                },
                stable_below: oldest.unwrap_or(Offset(marker_offset.0 + 1)),
            });
        }
    }

    /// Forgets the ended transactions whose markers lie below `high_watermark`.
    pub fn settle(&mut self, high_watermark: Offset) {
        while self
            .ended
            .pop_front_if(|(marker, _)| *marker < high_watermark)
            .is_some()
        {}
    }

    /// The aborts since the last call, in the order of their markers.
    pub fn take_aborts(&mut self) -> Vec<Abort> {
        std::mem::take(&mut self.aborts)
    }

    /// Undoes the batches at `from` or later, which were admitted but not written.
    pub(super) fn retract(&mut self, from: Offset) {
        for id in self.by_offset.split_off(&from).values() {
            self.open.remove(id);
        }
        while let Some((_, open)) = self.ended.pop_back_if(|(marker, _)| *marker >= from) {
            if open.first_offset < from {
                self.insert(open);
            }
        }
        self.aborts
            .retain(|abort| abort.aborted.marker_offset < from);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.ended.is_empty()
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        let open = self.open.values().map(|open| (Offset::UNKNOWN, *open));
        out.put_u64((self.open.len() + self.ended.len()) as u64);
        for (marker, open) in open.chain(self.ended.iter().copied()) {
            out.put_i64(open.producer.id);
            out.put_i16(open.producer.epoch);
            out.put_i64(open.first_offset.0);
            out.put_i64(marker.0);
        }
    }

    pub(super) fn decode(bytes: &mut Bytes) -> Option<Self> {
        let mut transactions = Self::default();
        for _ in 0..bytes.try_get_u64().ok()? {
            let open = Open {
                producer: Producer {
                    id: bytes.try_get_i64().ok()?,
                    epoch: bytes.try_get_i16().ok()?,
                },
                first_offset: Offset(bytes.try_get_i64().ok()?),
            };
            match Offset(bytes.try_get_i64().ok()?) {
                Offset::UNKNOWN => transactions.insert(open),
                marker => transactions.ended.push_back((marker, open)),
            }
        }
        Some(transactions)
    }
}
