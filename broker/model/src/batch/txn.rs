//! Transactions in a log: the marker that ends one, and the filter that hides aborted batches (KIP-98).

use bytes::{Buf, BufMut, Bytes};

use super::{Batch, Builder, Header};
use crate::Offset;

/// Types of control records.
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// A producer id with its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

/// The control record that ends a transaction in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marker {
    pub producer: Producer,
    pub is_commit: bool,
    /// The leader epoch of the transaction coordinator that decided.
    pub coordinator_epoch: i32,
    /// The marker has a higher epoch than its transaction (KIP-890). A log does not store this, so a marker from a log has `false`.
    pub raises_epoch: bool,
}

/// An aborted transaction in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Aborted {
    pub producer_id: i64,
    pub first_offset: Offset,
    pub marker_offset: Offset,
}

/// Tells which batches of a range a reader of committed records sees.
#[derive(Clone, Debug, Default)]
pub struct Committed {
    /// Sorted.
    aborted: Vec<Aborted>,
}

impl Header {
    pub fn producer(&self) -> Producer {
        Producer {
            id: self.producer_id,
            epoch: self.producer_epoch,
        }
    }
}

impl Marker {
    /// `None` for any other batch, and for a marker whose record compaction has removed.
    pub fn of(batch: &Batch) -> Option<Self> {
        if !batch.header.is_control() || !batch.header.is_idempotent() {
            return None;
        }
        let record = batch.records().next()?.ok()?;
        let (mut key, mut value) = (record.key?, record.value?);
        let _versions = (key.try_get_i16().ok()?, value.try_get_i16().ok()?);
        let is_commit = match key.try_get_i16().ok()? {
            ABORT => false,
            COMMIT => true,
            _ => return None,
        };
        Some(Self {
            producer: batch.header.producer(),
            is_commit,
            coordinator_epoch: value.try_get_i32().ok()?,
            raises_epoch: false,
        })
    }

    /// The control batch, with base offset 0. `timestamp` is in milliseconds since 1970.
    pub fn batch(&self, timestamp: i64) -> Bytes {
        let (mut key, mut value) = ([0; 4], [0; 6]);
        // Both begin with version 0.
        let [_, _, kind @ ..] = &mut key;
        (kind.as_mut_slice()).put_i16(if self.is_commit { COMMIT } else { ABORT });
        let [_, _, epoch @ ..] = &mut value;
        epoch.as_mut_slice().put_i32(self.coordinator_epoch);
        let mut builder = Builder::default()
            .producer(self.producer.id, self.producer.epoch, -1)
            .transactional()
            .control();
        builder.push(timestamp, Some(&key), Some(&value));
        builder.build().unwrap_or_default()
    }
}

impl Committed {
    /// `aborted` must hold every aborted transaction that overlaps the range.
    pub fn new(mut aborted: Vec<Aborted>) -> Self {
        aborted.sort_unstable();
        Self { aborted }
    }

    /// False for markers and for the batches of aborted transactions.
    pub fn shows(&self, header: &Header) -> bool {
        !header.is_control() && !self.is_aborted(header)
    }

    pub fn is_aborted(&self, header: &Header) -> bool {
        if !header.is_transactional() {
            return false;
        }
        let place = (header.producer_id, header.base_offset);
        let behind = (self.aborted).partition_point(|a| (a.producer_id, a.first_offset) <= place);
        let candidate = behind.checked_sub(1).and_then(|at| self.aborted.get(at));
        candidate.is_some_and(|aborted| {
            aborted.producer_id == header.producer_id && header.base_offset < aborted.marker_offset
        })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_has_kafkas_key_and_value() {
        let marker = Marker {
            producer: Producer { id: 7, epoch: 2 },
            is_commit: true,
            coordinator_epoch: 258,
            raises_epoch: false,
        };
        let batch = Batch::parse(&marker.batch(5)).unwrap();
        let record = batch.records().next().unwrap().unwrap();
        assert_eq!(record.key.unwrap()[..], [0, 0, 0, 1]);
        assert_eq!(record.value.unwrap()[..], [0, 0, 0, 0, 1, 2]);
        assert_eq!(Marker::of(&batch), Some(marker));
    }

    #[test]
    fn only_batches_between_an_aborted_start_and_its_marker_are_hidden() {
        let aborted = |producer_id, first, marker| Aborted {
            producer_id,
            first_offset: Offset(first),
            marker_offset: Offset(marker),
        };
        let committed = Committed::new(vec![aborted(7, 6, 8), aborted(8, 0, 3), aborted(7, 2, 4)]);
        let is_hidden = |offset: &i64| {
            let mut builder = Builder::new(Offset(*offset))
                .producer(7, 0, 0)
                .transactional();
            builder.push(0, None, None);
            !committed.shows(&Header::parse(&builder.build().unwrap()).unwrap())
        };
        assert_eq!((0..10).filter(is_hidden).collect::<Vec<_>>(), [2, 3, 6, 7]);
    }
}
