//! Held records that retention deletes. A failed record and those behind it become dead letters first, and a parked key
//! stays parked.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::Held;
use crate::letter::Cause;
use crate::share::handling::Key;
use crate::share::pages::{Entry, Stage, mirrored};
use crate::share::partition::{Rules, SharePartition};

/// Bytes of a key that a placeholder stores for listings.
pub const NAME_BYTES_MAX: usize = 512;

impl SharePartition {
    /// The offsets below `end` whose keys [`Self::prepare_deletion`] needs.
    pub fn keys_needed(&self, end: i64, rules: &Rules) -> Vec<i64> {
        let failed = self.held.below(end).filter(|(offset, entry)| {
            has_failed(entry) && self.held.would_stay_parked(*offset, entry, rules)
        });
        failed.map(|(offset, _)| offset).collect()
    }

    /// The keys whose records wait behind a failure, also behind one that the coming deletion has made a dead letter.
    pub fn stopped_keys(&self) -> BTreeSet<Key> {
        &self.held.stopped_keys() | &self.held.expired_keys
    }

    /// Gives up `read`, which the group has not reached and retention is about to delete. The records of `stopped` keys become
    /// dead letters. `read` begins at an earlier result of [`Self::next_offset`].
    pub fn expire_unread(
        &mut self,
        read: Range<i64>,
        records: &[(i64, Key)],
        stopped: &BTreeSet<Key>,
    ) {
        let is_stopped =
            |(offset, key): &&(i64, Key)| read.contains(offset) && stopped.contains(key);
        for &(offset, key) in records.iter().filter(is_stopped) {
            if let Some(deliveries) = self.deliveries_of_unheld(offset) {
                self.held.insert(offset, key, deliveries);
                self.held.set(offset, Stage::Dead(Cause::Expired), 0);
            }
        }
        self.pass_over(read);
    }

    /// As [`Self::expire_failed`], and then gives up the other records below `end`, so that none of them can fail before its deletion.
    /// If it returns true, the deletion may follow the next write of the state.
    pub fn prepare_deletion(
        &mut self,
        end: i64,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        let is_ready = self.expire_failed(end, names, rules);
        if is_ready {
            self.follow_log_start(end, rules);
            self.held.expired_keys.clear();
        }
        is_ready
    }

    /// Makes dead letters of the failed records below `end`. Returns true if all are written.
    /// Otherwise the caller asks again, after dead letters are written or with further names.
    pub fn expire_failed(
        &mut self,
        end: i64,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        let needed = self.keys_needed(end, rules);
        if !needed.iter().all(|offset| names.contains_key(offset)) {
            return false;
        }
        let expiring = self.held.expiring(end);
        let entries = expiring
            .iter()
            .filter_map(|(offset, _)| self.held.pages.get(*offset));
        let keys: Vec<Key> = entries
            .map(|entry| entry.key)
            .filter(|key| *key != Key::NONE)
            .collect();
        self.held.expired_keys.extend(keys);
        for offset in needed {
            self.held.leave_placeholder(offset, &names[&offset], rules);
        }
        for (offset, cause) in expiring {
            self.held.set(offset, Stage::Dead(cause), 0);
        }
        let first_letter = self.dead_letters().map(|due| due.offsets.start).min();
        first_letter.is_none_or(|first| first >= end)
    }
}

impl Held {
    /// Gives up the records that the log no longer has. A dead letter that is due stays due.
    pub(in crate::share) fn follow_log_start(&mut self, log_start: i64, rules: &Rules) {
        let deleted: Vec<(i64, Entry)> = self.below(log_start).collect();
        for (offset, entry) in deleted {
            match entry.stage {
                Stage::Dead(_) => continue,
                Stage::Parked(_) => self.leave_placeholder(offset, &[], rules),
                _ => {}
            }
            self.finish(offset);
        }
    }

    fn below(&self, end: i64) -> impl Iterator<Item = (i64, Entry)> {
        let records = self.pages.from(0);
        records.take_while(move |(offset, _)| *offset < end)
    }

    fn stopped_keys(&self) -> BTreeSet<Key> {
        let entries = self.pages.from(i64::MIN).map(|(_, entry)| entry);
        let failed = entries.filter(|entry| has_failed(entry) && entry.key != Key::NONE);
        failed.map(|entry| entry.key).collect()
    }

    /// The records below `end` that have failed or wait behind a failure, each with the cause for its dead letter.
    fn expiring(&self, end: i64) -> Vec<(i64, Cause)> {
        let stopped = self.stopped_keys();
        let cause = |entry: Entry| match entry.stage {
            Stage::Parked(cause) => Some(cause),
            _ if has_failed(&entry) => Some(Cause::Expired),
            Stage::Queued if stopped.contains(&entry.key) => Some(Cause::Expired),
            _ => None,
        };
        let below = self.below(end);
        below
            .filter_map(|(offset, entry)| Some((offset, cause(entry)?)))
            .collect()
    }

    fn would_stay_parked(&self, offset: i64, entry: &Entry, rules: &Rules) -> bool {
        rules.handling().has_placeholders
            && self.heads.get(&entry.key) == Some(&offset)
            && (matches!(entry.stage, Stage::Parked(_)) || self.may_park(offset, rules))
    }

    /// Parks the key of the failed record at `offset` without that record.
    fn leave_placeholder(&mut self, offset: i64, name: &[u8], rules: &Rules) {
        let entry = self.pages.get(offset);
        let Some(mut entry) = entry.filter(|entry| self.would_stay_parked(offset, entry, rules))
        else {
            return;
        };
        if !matches!(entry.stage, Stage::Parked(_)) {
            (entry.stage, entry.at_ms) = (Stage::Parked(Cause::Expired), self.now_ms);
        }
        let place = mirrored(offset);
        self.pages.insert(place, entry);
        let name = &name[..name.len().min(NAME_BYTES_MAX)];
        self.pages.names.insert(place, name.into());
        if let Some(error) = self.pages.errors.get(&offset).cloned() {
            self.pages.errors.insert(place, error);
        }
        self.enlist(place, entry);
        self.heads.insert(entry.key, place);
    }
}

/// A delivery has failed, and the record is not yet given up.
fn has_failed(entry: &Entry) -> bool {
    match entry.stage {
        Stage::Waiting | Stage::Parked(_) => true,
        Stage::Queued => entry.deliveries > 0,
        Stage::Locked => entry.deliveries > 1,
        Stage::Dead(_) => false,
    }
}
