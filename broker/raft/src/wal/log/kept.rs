//! Entries that Raft has purged and the object store does not have yet.
//!
//! They are the first slots of the log. Raft never asks for them again, and after a restart it purges them once more.

use super::Log;
use crate::types::LogId;

/// Each entry takes about 100 bytes of memory.
const KEPT_ENTRIES_MAX: usize = 1 << 18;

#[derive(Debug, Default)]
pub(super) struct Kept {
    pub(super) entries: usize,
    pub(super) bytes: u64,
    /// The store has the entries below this index.
    stored_end: u64,
}

impl Log {
    /// Raft needs no entry up to `upto`. Returns the last entry to purge now.
    pub(crate) fn keep(&mut self, upto: LogId) -> Option<LogId> {
        let at = self.position_of(upto.index);
        // After a snapshot from the leader, the next entry does not follow the present ones.
        let Some(at) = at.filter(|at| self.slots[*at].log_id == upto) else {
            return Some(upto);
        };
        let further = self.slots.iter().take(at + 1).skip(self.kept.entries);
        self.kept.bytes += further.map(|slot| slot.len as u64).sum::<u64>();
        self.kept.entries = self.kept.entries.max(at + 1);
        if self.kept.entries > KEPT_ENTRIES_MAX {
            return self.last_kept();
        }
        self.stored(self.kept.stored_end)
    }

    /// The store has the entries below `end`. Returns the last entry to purge now.
    pub(crate) fn stored(&mut self, end: u64) -> Option<LogId> {
        self.kept.stored_end = end;
        let index = self.last_kept()?.index.min(end.checked_sub(1)?);
        Some(self.slots.get(self.position_of(index)?)?.log_id)
    }

    pub(crate) fn last_kept(&self) -> Option<LogId> {
        Some(self.slots.get(self.kept.entries.checked_sub(1)?)?.log_id)
    }

    pub(crate) fn kept_bytes(&self) -> u64 {
        self.kept.bytes
    }

    /// Also of the last purged entry.
    pub(crate) fn id_at(&self, index: u64) -> Option<LogId> {
        let slot = self.position_of(index).and_then(|at| self.slots.get(at));
        let purged = self.purged.filter(|purged| purged.index == index);
        slot.map(|slot| slot.log_id).or(purged)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::types::log_id;
    use crate::wal::Kind;

    fn log_of(entries: u64) -> Log {
        let mut log = Log::default();
        for index in 0..entries {
            let payload = Bytes::from_static(b"ten bytes.");
            log.push(log_id(1, index), Kind::Normal, payload).unwrap();
        }
        log
    }

    #[test]
    fn a_purge_goes_as_far_as_both_raft_and_the_store_allow() {
        let mut log = log_of(10);
        assert_eq!(log.keep(log_id(1, 5)), None);
        assert_eq!((log.bytes(), log.kept_bytes()), (40, 60));
        assert_eq!(log.excess(30), Some(6));
        assert_eq!(log.stored(3), Some(log_id(1, 2)));
        log.purge(log_id(1, 2));
        assert_eq!((log.bytes(), log.kept_bytes()), (40, 30));
        assert_eq!(log.stored(9), Some(log_id(1, 5)));
        log.purge(log_id(1, 5));
        assert_eq!(log.keep(log_id(1, 9)), Some(log_id(1, 8)));
    }

    #[test]
    fn nothing_is_kept_before_a_snapshot_from_the_leader() {
        for upto in [log_id(1, 20), log_id(2, 5)] {
            assert_eq!(log_of(10).keep(upto), Some(upto));
        }
    }

    #[test]
    fn too_many_entries_are_not_kept() {
        let last = KEPT_ENTRIES_MAX as u64;
        let mut log = log_of(last + 1);
        assert_eq!(log.keep(log_id(1, last - 1)), None);
        assert_eq!(log.keep(log_id(1, last)), Some(log_id(1, last)));
    }
}
