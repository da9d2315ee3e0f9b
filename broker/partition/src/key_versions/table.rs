//! The last version of each key, and the verdict on offered versions. No IO.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap};

use model::Offset;
use model::batch::txn::Producer;

use super::{KeyHash, Offered};
use crate::inspect::RecordFault;

/// Keys of one partition. Each takes up to 50 bytes of memory.
const KEYS_MAX: usize = 1_000_000;
/// Versions of open transactions that are kept apart from the committed ones. Each takes about 100 bytes.
const UNDECIDED_MAX: usize = 100_000;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum VersionCheck {
    Passes,
    Fails(Vec<RecordFault>),
    /// The verdict depends on the outcome of an open transaction.
    AwaitsMarker,
    /// The last version of a key may be among the older records that are not read yet.
    AwaitsOlder,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    committed: HashMap<KeyHash, i64>,
    /// The keys that only the older records have, while those are being read.
    older: HashMap<KeyHash, i64>,
    /// By key and producer id. Each lies behind its key's committed version in the log.
    undecided: BTreeMap<(KeyHash, i64), Undecided>,
    open: HashMap<i64, Transaction>,
}

#[derive(Clone, Copy, Debug)]
struct Undecided {
    version: i64,
    offset: Offset,
}

#[derive(Debug)]
struct Transaction {
    producer: Producer,
    first_offset: Offset,
    keys: Vec<KeyHash>,
    /// The number of `keys` that had no version before.
    new_keys: usize,
    /// Some of its versions had no room, and count as committed.
    has_overflowed: bool,
}

impl Table {
    pub(super) fn note_committed(&mut self, key: KeyHash, version: i64) {
        self.supersede(key, Offset(i64::MAX));
        self.set(key, version);
    }

    /// Notes a committed record from before all others. Such records come in the order of the log too.
    pub(super) fn note_older(&mut self, key: KeyHash, version: i64) {
        if !self.committed.contains_key(&key) && (self.has_room() || self.older.contains_key(&key))
        {
            self.older.insert(key, version);
        }
    }

    /// No older record follows.
    pub(super) fn end_older(&mut self) {
        let mut smaller = std::mem::take(&mut self.older);
        if smaller.len() > self.committed.len() {
            std::mem::swap(&mut smaller, &mut self.committed);
        }
        self.committed.extend(smaller);
    }

    pub(super) fn note_undecided(
        &mut self,
        (producer, offset): (Producer, Offset),
        key: KeyHash,
        version: i64,
    ) {
        let is_new = self.last(&key).is_none() && self.undecided_of(key).next().is_none();
        let transaction = self.open.entry(producer.id).or_insert(Transaction {
            producer,
            first_offset: offset,
            keys: Vec::new(),
            new_keys: 0,
            has_overflowed: false,
        });
        let undecided = Undecided { version, offset };
        if let Some(known) = self.undecided.get_mut(&(key, producer.id)) {
            *known = undecided;
        } else if self.undecided.len().max(transaction.keys.len()) < UNDECIDED_MAX {
            self.undecided.insert((key, producer.id), undecided);
            transaction.keys.push(key);
            transaction.new_keys += usize::from(is_new);
        } else {
            transaction.has_overflowed = true;
            self.note_committed(key, version);
        }
    }

    /// Ends the transaction of a producer. False if the table keeps aborted versions, and must be built again.
    #[must_use]
    pub(super) fn decide(&mut self, producer_id: i64, is_commit: bool) -> bool {
        let Some(transaction) = self.open.remove(&producer_id) else {
            return true;
        };
        for key in transaction.keys {
            let undecided = self.undecided.remove(&(key, producer_id));
            if let Some(Undecided { version, offset }) = undecided.filter(|_| is_commit) {
                self.supersede(key, offset);
                self.set(key, version);
            }
        }
        is_commit || !transaction.has_overflowed
    }

    /// Whether the table waits for the marker of a transaction that began below `offset`.
    pub(super) fn has_open_below(&self, offset: Offset) -> bool {
        self.open.values().any(|open| open.first_offset < offset)
    }

    /// `writer` is set for a transactional batch. A fault that no outcome and no older record can change comes first.
    pub(super) fn judge(
        &self,
        offered: &Offered,
        writer: Option<Producer>,
        lacks_older: bool,
    ) -> VersionCheck {
        let is_own = |id: i64| self.open.get(&id).map(|open| open.producer) == writer;
        let others = || {
            self.open
                .values()
                .filter(|open| Some(open.producer) != writer)
        };
        let is_committed_sure = !others().any(|open| open.has_overflowed);
        let new_keys: usize = self.open.values().map(|open| open.new_keys).sum();
        let mut keys = self.committed.len() + self.older.len() + new_keys;
        let mut earlier: HashMap<KeyHash, i64> = HashMap::new();
        let (mut faults, mut verdict) = (Vec::new(), VersionCheck::Passes);
        for (index, &(key, version)) in (0..).zip(&offered.0) {
            let own = self.undecided_of(key).find(|(id, _)| is_own(*id));
            let own = own.map(|(_, entry)| entry.version);
            let own = earlier.get(&key).copied().or(own);
            let highest = self.undecided_of(key).map(|(_, entry)| entry.version).max();
            let reason = match own.or_else(|| self.committed.get(&key).copied()) {
                Some(held) if version < held && (own.is_some() || is_committed_sure) => format!(
                    "stale-version: the record has version {version}, and its key is at {held}"
                ),
                None if !lacks_older && highest.is_none() && keys >= KEYS_MAX => format!(
                    "too-many-keys: a partition holds the versions of {KEYS_MAX} keys; use a topic with more partitions"
                ),
                held => {
                    if held.is_none() && lacks_older {
                        verdict = VersionCheck::AwaitsOlder;
                    } else if Some(version) < held.max(highest) && verdict == VersionCheck::Passes {
                        verdict = VersionCheck::AwaitsMarker;
                    }
                    keys += usize::from(held.or(highest).is_none());
                    earlier.insert(key, version);
                    continue;
                }
            };
            if faults.len() < RecordFault::MAX {
                faults.push(RecordFault { index, reason });
            }
        }
        match faults.is_empty() {
            true => verdict,
            false => VersionCheck::Fails(faults),
        }
    }

    fn last(&self, key: &KeyHash) -> Option<&i64> {
        self.committed.get(key).or_else(|| self.older.get(key))
    }

    fn has_room(&self) -> bool {
        self.committed.len() + self.older.len() <= KEYS_MAX
    }

    fn set(&mut self, key: KeyHash, version: i64) {
        let was_older = !self.older.is_empty() && self.older.remove(&key).is_some();
        if was_older || self.has_room() || self.committed.contains_key(&key) {
            self.committed.insert(key, version);
        }
    }

    /// Each with its producer id.
    fn undecided_of(&self, key: KeyHash) -> impl Iterator<Item = (i64, Undecided)> {
        let all = self.undecided.range((key, i64::MIN)..=(key, i64::MAX));
        all.map(|((_, id), undecided)| (*id, *undecided))
    }

    /// A committed record at `offset` replaces the key's earlier versions, whatever their outcome.
    fn supersede(&mut self, key: KeyHash, offset: Offset) {
        let earlier = self
            .undecided_of(key)
            .filter(|(_, entry)| entry.offset < offset);
        for id in Vec::from_iter(earlier.map(|(id, _)| id)) {
            self.undecided.remove(&(key, id));
        }
    }
}
