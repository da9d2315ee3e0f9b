//! Refuses a record whose version is below the last committed one of its key (`millrace.key.version.header`).
//!
//! The table is derived from the leader's log alone. Before each check it reads what was appended since the last one, so it
//! holds no version that a failed write or a truncation could take back. A new leader reads its local log first. It reads the
//! older records in the object store only when a batch has a key that the local log lacks.

mod stretch;
mod table;

use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;

use model::batch::txn::{Marker, Producer};
use model::batch::{Batch, View};
use model::{Epoch, Offset};

use self::stretch::Stretch;
use self::table::Table;
pub(super) use self::table::VersionCheck;
use super::inspect::RecordFault;
use crate::{Handle, ReadError};

type KeyHash = [u64; 2];

/// The key and the version of each record of a batch.
#[derive(Clone, Debug, Default)]
pub(super) struct Offered(Vec<(KeyHash, i64)>);

#[derive(Debug, Default)]
pub(super) struct KeyVersions {
    /// The leadership and the header that the table was built for.
    built_for: Option<(Epoch, String)>,
    next: Offset,
    /// The unread records that only the object store had when the table was begun.
    older: Range<Offset>,
    table: Table,
    /// The broker's log says that producers wait for the object store.
    pub(super) has_warned: bool,
}

impl Offered {
    pub(super) fn of(payload: &[u8], header: &str) -> Result<Self, Vec<RecordFault>> {
        let (mut offered, mut faults) = (Vec::new(), Vec::new());
        for (index, record) in (0..).zip(View::all(payload)) {
            let mut text = None;
            record.each_header(|name, value| {
                if name == header.as_bytes() {
                    text = value;
                }
            });
            match record.key().zip(text.and_then(version)) {
                Some((key, version)) => offered.push((hash(key), version)),
                None if faults.len() < RecordFault::MAX => faults.push(RecordFault {
                    index,
                    reason: format!("stale-version: the record needs a key, and its version in decimal digits in the header '{header}'"),
                }),
                None => {}
            }
        }
        if faults.is_empty() {
            Ok(Self(offered))
        } else {
            Err(faults)
        }
    }
}

impl KeyVersions {
    /// Reads the next part of the log. True once the table has all but the older records. May wait for the disk.
    pub(super) fn catch_up(
        &mut self,
        replica: &Handle,
        epoch: Epoch,
        header: &str,
    ) -> Result<bool, ReadError> {
        // In this order, because the markers of all transactions below `stable_end` then lie below `end`.
        let stable_end = stable_end(replica);
        let (local_start, end) = (
            replica.0.reader.start_offset(),
            replica.0.reader.end_offset(),
        );
        let start = replica.0.log_start();
        // A marker may be deleted or compacted away before it is read.
        let lacks_marker = (self.next < start && self.table.has_open_below(start))
            || (self.next >= end && self.table.has_open_below(stable_end));
        if !self.is_built_for(epoch, header) || self.next > end || lacks_marker {
            *self = Self {
                built_for: Some((epoch, header.to_owned())),
                next: local_start,
                older: start..local_start,
                ..Self::default()
            };
        }
        self.pass_older(start);
        self.next = self.next.max(start);
        if self.next >= end {
            return Ok(true);
        }
        let Stretch { batches, committed } = Stretch::read(replica, self.next)?;
        if batches.is_empty() {
            self.next = end;
        }
        for batch in &batches {
            let (producer, offset) = (batch.header.producer(), batch.header.base_offset);
            if let Some(marker) = Marker::of(batch) {
                if !self.table.decide(producer.id, marker.is_commit) {
                    *self = Self::default();
                    return Ok(false);
                }
            } else if committed.shows(&batch.header) {
                let is_undecided = batch.header.is_transactional() && offset >= stable_end;
                each_version(batch, header, |key, version| match is_undecided {
                    true => self.table.note_undecided((producer, offset), key, version),
                    false => self.table.note_committed(key, version),
                })?;
            }
            self.next = self.next.max(batch.header.next_offset());
        }
        Ok(self.next >= end && !self.table.has_open_below(stable_end))
    }

    /// Reads the next part of the older records, after [`VersionCheck::AwaitsOlder`]. Never waits for the object store.
    pub(super) fn read_older(&mut self, replica: &Handle, header: &str) -> Result<(), ReadError> {
        if self.older.is_empty() {
            return Ok(());
        }
        let Stretch { batches, committed } = Stretch::read(replica, self.older.start)?;
        for batch in &batches {
            if committed.shows(&batch.header) {
                each_version(batch, header, |key, version| {
                    self.table.note_older(key, version)
                })?;
            }
            self.pass_older(batch.header.next_offset());
        }
        Ok(())
    }

    /// `writer` is set for a transactional batch.
    pub(super) fn judge(&self, offered: &Offered, writer: Option<Producer>) -> VersionCheck {
        self.table.judge(offered, writer, !self.older.is_empty())
    }

    pub(super) fn is_built_for(&self, epoch: Epoch, header: &str) -> bool {
        let built_for = self.built_for.as_ref();
        built_for.is_some_and(|(built_in, name)| *built_in == epoch && name == header)
    }

    /// The older records below `end` are read or deleted.
    fn pass_older(&mut self, end: Offset) {
        self.older.start = self.older.start.max(end);
        if self.older.is_empty() {
            self.table.end_older();
        }
    }
}

/// Every transaction that begins below this offset is decided. Unlike the last stable offset, it ignores a delivery delay.
fn stable_end(replica: &Handle) -> Offset {
    let now = replica.0.snapshot.read();
    let first_open = now.undecided.map(|open| open.first_offset);
    first_open.map_or(now.high_watermark, |first| first.min(now.high_watermark))
}

/// A delayed record counts where it was written, and not again at its release.
fn each_version(
    batch: &Batch,
    header: &str,
    mut note: impl FnMut(KeyHash, i64),
) -> Result<(), ReadError> {
    if batch.header.is_handed_over() {
        return Ok(());
    }
    for record in super::records(batch)? {
        let record = record.map_err(|why| ReadError::Storage(why.to_string()))?;
        let named = record.headers.iter().rfind(|(name, _)| name == header);
        let text = named.and_then(|(_, value)| value.as_deref());
        if let Some((key, version)) = record.key.as_deref().zip(text.and_then(version)) {
            note(hash(key), version);
        }
    }
    Ok(())
}

fn version(text: &[u8]) -> Option<i64> {
    str::from_utf8(text).ok()?.parse().ok()
}

/// The secret of the hash keeps a client from making two keys collide.
fn hash(key: &[u8]) -> KeyHash {
    static SECRET: std::sync::LazyLock<RandomState> = std::sync::LazyLock::new(RandomState::new);
    [0_u8, 1].map(|half| SECRET.hash_one((half, key)))
}
