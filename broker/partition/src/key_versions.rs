//! Refuses a record whose version is below the last one of its key (`millrace.key.version.header`).
//!
//! The map is derived from the leader's log alone. Before each check it reads what was appended since the last one, so it
//! holds no version that a failed write or a truncation could take back.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

use commitlog::Reader;
use model::batch::{self, View};
use model::{Epoch, Offset};

use super::inspect::RecordFault;

/// Keys of one partition. Each takes up to 50 bytes of memory.
const KEYS_MAX: usize = 1_000_000;
const READ_BYTES: usize = 1 << 20;

type KeyHash = [u64; 2];

/// The key and the version of each record of a batch.
#[derive(Clone, Debug, Default)]
pub(super) struct Offered(Vec<(KeyHash, i64)>);

#[derive(Debug, Default)]
pub(super) struct KeyVersions {
    /// The leadership and the header that the map was built for.
    built_for: Option<(Epoch, String)>,
    next: Offset,
    by_key: HashMap<KeyHash, i64>,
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
    /// Reads the next part of the log. True once the map has all of it. May wait for the disk.
    pub(super) fn catch_up(
        &mut self,
        log: &Reader,
        epoch: Epoch,
        header: &str,
    ) -> Result<bool, String> {
        let is_current = self
            .built_for
            .as_ref()
            .is_some_and(|(built_in, name)| *built_in == epoch && name == header);
        if !is_current || self.next > log.end_offset() {
            *self = Self {
                built_for: Some((epoch, header.to_owned())),
                ..Self::default()
            };
        }
        self.next = self.next.max(log.start_offset());
        let (from, end) = (self.next, log.end_offset());
        if from >= end {
            return Ok(true);
        }
        for run in log
            .read(from, READ_BYTES)
            .map_err(|error| error.to_string())?
        {
            for batch in batch::split(run).map_err(|error| error.to_string())? {
                if !batch.header.is_control() {
                    for record in super::records(&batch).map_err(|error| error.to_string())? {
                        self.note(&record.map_err(|error| error.to_string())?, header);
                    }
                }
                self.next = self.next.max(batch.header.next_offset());
            }
        }
        // Compaction may have left nothing between here and the end.
        Ok(self.next >= end || self.next == from)
    }

    fn note(&mut self, record: &batch::Record, header: &str) {
        let text = record
            .headers
            .iter()
            .rfind(|(name, _)| name == header)
            .and_then(|(_, value)| value.as_deref());
        if let Some((key, version)) = record.key.as_deref().map(hash).zip(text.and_then(version))
            && (self.by_key.len() <= KEYS_MAX || self.by_key.contains_key(&key))
        {
            self.by_key.insert(key, version);
        }
    }

    pub(super) fn check(&self, offered: &Offered) -> Vec<RecordFault> {
        let mut earlier: HashMap<KeyHash, i64> = HashMap::new();
        let (mut keys, mut faults) = (self.by_key.len(), Vec::new());
        for (index, (key, version)) in (0..).zip(&offered.0) {
            let reason = match earlier.get(key).or_else(|| self.by_key.get(key)) {
                Some(held) if version < held => format!(
                    "stale-version: the record has version {version}, and its key is at {held}"
                ),
                None if keys >= KEYS_MAX => format!(
                    "too-many-keys: a partition holds the versions of {KEYS_MAX} keys; use a topic with more partitions"
                ),
                held => {
                    keys += usize::from(held.is_none());
                    earlier.insert(*key, *version);
                    continue;
                }
            };
            if faults.len() < RecordFault::MAX {
                faults.push(RecordFault { index, reason });
            }
        }
        faults
    }
}

fn version(text: &[u8]) -> Option<i64> {
    str::from_utf8(text).ok()?.parse().ok()
}

/// The secret of the hash keeps a client from making two keys collide.
fn hash(key: &[u8]) -> KeyHash {
    static SECRET: std::sync::LazyLock<RandomState> = std::sync::LazyLock::new(RandomState::new);
    [0_u8, 1].map(|half| SECRET.hash_one((half, key)))
}
