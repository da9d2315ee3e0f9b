//! Held records that retention or compaction is about to remove. A failed record and those behind it become dead letters first, and a parked key
//! stays parked.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::Held;
use crate::letter::Cause;
use crate::share::backlogs::Backlog;
use crate::share::handling::Key;
use crate::share::pages::{Entry, Stage, mirrored};
use crate::share::partition::{Phase, Rules, SharePartition};

/// Bytes of a key that a placeholder stores for listings.
pub const NAME_BYTES_MAX: usize = 512;

/// A step of retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deletion {
    /// The records below this offset are about to be deleted.
    pub end: i64,
    pub log_end: i64,
}

impl SharePartition {
    /// The offsets below `end` whose keys [`Self::prepare_deletion`] needs.
    pub fn keys_needed(&self, end: i64, rules: &Rules) -> Vec<i64> {
        let failed = self.held.below(end).filter(|(offset, entry)| {
            has_failed(entry) && self.held.would_stay_parked(*offset, entry, rules)
        });
        failed.map(|(offset, _)| offset).collect()
    }

    /// Whether [`Self::prepare_deletion`] waits for [`Self::expire_unread`]. It is false while dead letters below `end` are due.
    pub fn awaits_unread(&self, end: i64) -> bool {
        let available = self.find(self.start..end, |phase| *phase == Phase::Available);
        let has_unread = self.end < end || !available.is_empty();
        has_unread
            && !self.held.pages.backlogs.0.is_empty()
            && self.held.is_expired_below(end)
            && self.are_letters_written(end)
    }

    /// Gives up `read`, which the group has not reached and retention is about to delete. The records of stopped keys become
    /// dead letters. `read` begins at an earlier result of [`Self::next_offset`].
    pub fn expire_unread(&mut self, read: Range<i64>, records: &[(i64, Key)], rules: &Rules) {
        // A key may have stopped during the read. It needs its backlog first.
        if !self.held.is_expired_below(read.end) {
            return;
        }
        // No record may stop its key after later records of that key are given up.
        self.tally.lost += self.held.follow_log_start(read.end, rules);
        for &(offset, key) in records.iter().filter(|(offset, _)| read.contains(offset)) {
            match self.deliveries_of_unheld(offset) {
                Some(deliveries) if self.held.pages.backlogs.is_expired(offset, key) => {
                    self.held.admit(offset, key, deliveries);
                }
                Some(_) => self.tally.lost += 1,
                None => {}
            }
        }
        self.pass_over(read);
    }

    /// As [`Self::expire_stopped`], and then gives up the other records below the end, so that none of them can fail before its
    /// deletion. If it returns true, the deletion may follow the next write of the state.
    pub fn prepare_deletion(
        &mut self,
        deletion: Deletion,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        let is_ready =
            self.expire_stopped(deletion, names, rules) && !self.awaits_unread(deletion.end);
        if is_ready {
            self.follow_log_start(deletion.end, rules);
            self.held.end_backlogs(self.first_unfinished(), rules);
        }
        is_ready
    }

    /// As [`Self::expire_failed`], for retention. The records of those keys that the group reads later become dead letters too.
    pub fn expire_stopped(
        &mut self,
        deletion: Deletion,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        let first = self.first_unfinished();
        self.held.end_backlogs(first, rules);
        if first < deletion.end && self.has_names(deletion.end, names, rules) {
            self.held.expire_backlogs(deletion, rules);
        }
        self.expire_failed(deletion.end, names, rules)
    }

    /// Makes dead letters of the failed records below `end`, and of the held records behind them. Returns true if all are written.
    /// Otherwise the caller asks again, after dead letters are written or with further names.
    pub fn expire_failed(
        &mut self,
        end: i64,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        self.expire_failed_except(end, &BTreeSet::new(), names, rules)
    }

    /// The offsets of the records that [`Self::expire_failed`] would make dead letters, in ascending order.
    pub fn expiring(&self, end: i64) -> Vec<i64> {
        let expiring = self.held.expiring(end).into_iter();
        expiring.map(|(offset, _)| offset).collect()
    }

    /// As [`Self::expire_failed`], for compaction, which does not remove the records at the offsets `kept`.
    pub fn expire_failed_except(
        &mut self,
        end: i64,
        kept: &BTreeSet<i64>,
        names: &BTreeMap<i64, Vec<u8>>,
        rules: &Rules,
    ) -> bool {
        if !self.has_names(end, names, rules) {
            return false;
        }
        let (mut expiring, mut heads) = (self.held.expiring(end), self.keys_needed(end, rules));
        expiring.retain(|(offset, _)| !kept.contains(offset));
        heads.retain(|offset| !kept.contains(offset));
        for offset in heads {
            self.held.leave_placeholder(offset, &names[&offset], rules);
        }
        for (offset, cause) in expiring {
            self.held.set(offset, Stage::Dead(cause), 0);
        }
        self.are_letters_written(end)
    }

    fn has_names(&self, end: i64, names: &BTreeMap<i64, Vec<u8>>, rules: &Rules) -> bool {
        let needed = self.keys_needed(end, rules);
        needed.iter().all(|offset| names.contains_key(offset))
    }

    fn are_letters_written(&self, end: i64) -> bool {
        self.dead_letters().all(|due| due.offsets.start >= end)
    }
}

impl Held {
    /// Holds a record that was read from the log. One in the expired part of a backlog becomes a dead letter.
    pub(in crate::share) fn admit(&mut self, offset: i64, key: Key, deliveries: i16) {
        self.insert(offset, key, deliveries);
        if self.pages.backlogs.is_expired(offset, key) {
            self.set(offset, Stage::Dead(Cause::Expired), 0);
        }
    }

    /// Gives up the records that the log no longer has, and returns their number. A dead letter that is due stays due.
    pub(in crate::share) fn follow_log_start(&mut self, log_start: i64, rules: &Rules) -> u64 {
        let deleted: Vec<(i64, Entry)> = self.below(log_start).collect();
        let mut lost = 0;
        for (offset, entry) in deleted {
            match entry.stage {
                Stage::Dead(_) => continue,
                Stage::Parked(_) => self.leave_placeholder(offset, &[], rules),
                _ => {}
            }
            self.finish(offset);
            lost += 1;
        }
        lost
    }

    /// Gives a backlog to each key that has stopped below the deletion's end, and expires all backlogs up to there.
    fn expire_backlogs(&mut self, deletion: Deletion, rules: &Rules) {
        let handling = rules.handling();
        let mut backlogs = self.pages.backlogs.0.clone();
        for key in self.stopped_keys(deletion.end) {
            // Past the limit, a backlog ends with this deletion.
            let end = match backlogs.len() < handling.held_max || backlogs.contains_key(&key) {
                true => deletion.log_end.max(deletion.end),
                false => deletion.end,
            };
            let expired_below = deletion.end;
            let backlog = backlogs
                .entry(key)
                .or_insert(Backlog { expired_below, end });
            backlog.end = backlog.end.max(end);
        }
        for (key, mut backlog) in backlogs {
            backlog.expired_below = backlog.expired_below.max(deletion.end);
            backlog.end = backlog.end.max(deletion.end);
            self.pages
                .set_backlog(key, Some(backlog), handling.stores_backlogs);
        }
    }

    /// Whether [`SharePartition::expire_stopped`] has nothing left to do below `end`.
    fn is_expired_below(&self, end: i64) -> bool {
        let backlogs = &self.pages.backlogs.0;
        backlogs
            .values()
            .all(|backlog| backlog.expired_below >= end)
            && self
                .stopped_keys(end)
                .iter()
                .all(|key| backlogs.contains_key(key))
            && !self.below(end).any(|(_, entry)| has_failed(&entry))
    }

    fn end_backlogs(&mut self, first_unfinished: i64, rules: &Rules) {
        let backlogs = self.pages.backlogs.0.iter();
        let ended = backlogs.filter(|(_, backlog)| backlog.end <= first_unfinished);
        for key in ended.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.pages
                .set_backlog(key, None, rules.handling().stores_backlogs);
        }
    }

    fn below(&self, end: i64) -> impl Iterator<Item = (i64, Entry)> {
        let records = self.pages.from(0);
        records.take_while(move |(offset, _)| *offset < end)
    }

    /// The keys with a placeholder, or with a failed record below `end`.
    fn stopped_keys(&self, end: i64) -> BTreeSet<Key> {
        let entries = self.pages.from(i64::MIN);
        let entries = entries.map_while(|(offset, entry)| (offset < end).then_some(entry));
        let failed = entries.filter(|entry| has_failed(entry) && entry.key != Key::NONE);
        failed.map(|entry| entry.key).collect()
    }

    /// The records below `end` that have failed or wait behind a failure, each with the cause for its dead letter.
    fn expiring(&self, end: i64) -> Vec<(i64, Cause)> {
        let stopped = self.stopped_keys(i64::MAX);
        let cause = |offset: i64, entry: Entry| match entry.stage {
            Stage::Dead(_) => None,
            Stage::Parked(cause) => Some(cause),
            _ if has_failed(&entry) => Some(Cause::Expired),
            _ if self.pages.backlogs.is_expired(offset, entry.key) => Some(Cause::Expired),
            Stage::Queued if stopped.contains(&entry.key) => Some(Cause::Expired),
            _ => None,
        };
        let below = self.below(end);
        below
            .filter_map(|(offset, entry)| Some((offset, cause(offset, entry)?)))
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
