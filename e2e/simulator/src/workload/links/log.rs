//! A mirrored partition with one producer at a time, so that each offset has a known value.

use std::cell::Cell;

use bytes::Bytes;
use model::batch::Record;

use crate::check::{self, ensure};
use crate::client::kafka::Partition;

/// The first value that is written after a fail-over. Its offset is not known before.
pub(super) const FIRST_OWN: &[u8] = b"failed over";
const PREFIX: &str = "a mirror is a prefix of its source";

pub(super) struct Log {
    pub(super) partition: Partition,
    pub(super) sent: Cell<i64>,
    pub(super) acknowledged: Cell<i64>,
    /// The end of the records that were read from the mirror.
    read: Cell<i64>,
    /// The offset of [`FIRST_OWN`].
    pub(super) own_from: Cell<Option<i64>>,
}

impl Log {
    pub(super) fn new(partition: Partition) -> Self {
        Self {
            partition,
            sent: Cell::default(),
            acknowledged: Cell::default(),
            read: Cell::default(),
            own_from: Cell::default(),
        }
    }

    pub(super) fn value(&self, offset: i64) -> Bytes {
        match self.own_from.get() {
            Some(from) if offset == from => FIRST_OWN.into(),
            Some(from) if offset > from => format!("own {offset} of {}", self.partition).into(),
            _ => format!("{offset} of {}", self.partition).into(),
        }
    }

    /// The source's records from this offset on are lost.
    pub(super) fn fail_over_at(&self, offset: i64) {
        if self.own_from.get().is_none() {
            let possible = self.read.get()..=self.sent.get();
            ensure!(
                possible.contains(&offset),
                "a fail-over keeps the records that were copied",
                "{} goes on at {offset}, and not in {possible:?}",
                self.partition
            );
            if offset < self.acknowledged.get() {
                check::count("links: failed over behind the source");
            }
            self.own_from.set(Some(offset));
            self.sent.set(offset + 1);
            self.acknowledged.set(offset + 1);
        }
    }

    pub(super) fn check_read(&self, from: i64, records: &[Record]) {
        for (offset, record) in (from..).zip(records) {
            if record.value.as_deref() == Some(FIRST_OWN) {
                self.fail_over_at(offset);
            }
            let is_same = record.offset.0 == offset && record.value == Some(self.value(offset));
            ensure!(
                is_same && offset < self.sent.get(),
                PREFIX,
                "{} has {record:?} in place of {offset}",
                self.partition
            );
            self.read.update(|read| read.max(offset + 1));
            check::count("links: read from a mirror");
        }
    }
}
