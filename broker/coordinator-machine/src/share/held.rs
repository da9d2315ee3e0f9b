//! The records of a share partition that have a state of their own, because the group has a failure policy.
//!
//! ```text
//! Queued --take--> Locked --accept--> finished
//!   ^                |--release--> Waiting --backoff--> Queued
//!   |                `--reject, or the last attempt failed--> Dead --dead letter written--> finished
//!   `--release of the key-- Parked <--' (with parking)
//! ```
//!
//! Only the head of a key is delivered. The next record becomes the head when the end of the one before it is durable,
//! so a new leader never goes back in a key. A held record does not count against the distance between the start offset
//! and the last delivery, so one that waits holds up no other key.

mod expiry;
mod parking;

use std::collections::{BTreeMap, BTreeSet};

pub use self::expiry::{Deletion, NAME_BYTES_MAX};
pub use self::parking::{ParkedKey, Resolution};
use super::handling::{Key, backoff_ms};
use super::pages::{ERROR_BYTES_MAX, Entry, Pages, Stage};
use super::partition::{Rules, Tally};
use crate::MemberId;
use crate::letter::Cause;

/// The head of a key whose last record has ended, while that is not durable.
const SETTLING: i64 = i64::MAX;

/// How a delivery failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failure {
    pub is_permanent: bool,
    pub error: Option<String>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Held {
    pub(super) pages: Pages,
    /// The records of each key, in order of offsets.
    by_key: BTreeSet<(Key, i64)>,
    heads: BTreeMap<Key, i64>,
    /// Keys whose head has ended since the last write began, and those of that write.
    ended: Vec<Key>,
    ended_in_write: Vec<Key>,
    pub(super) ready: BTreeSet<i64>,
    /// With the end of each lock.
    pub(super) locks: BTreeMap<i64, (MemberId, i64)>,
    /// No lock ends earlier.
    lock_deadline_ms: Option<i64>,
    /// By time and offset.
    waiting: BTreeSet<(i64, i64)>,
    parked: BTreeSet<(i64, i64)>,
    pub(super) dead: BTreeSet<i64>,
    /// The latest time that a caller has given.
    pub(super) now_ms: i64,
}

impl Held {
    /// `is_stale` chooses records of a write that ended half way. They are read from the log again.
    pub(super) fn load(
        pages: Pages,
        is_stale: impl Fn(i64) -> bool,
        rules: &Rules,
        now_ms: i64,
    ) -> Self {
        let mut held = Self {
            pages,
            now_ms,
            ..Self::default()
        };
        let (stale, mut offsets): (Vec<i64>, Vec<i64>) = held
            .pages
            .from(i64::MIN)
            .map(|(offset, _)| offset)
            .partition(|offset| is_stale(*offset));
        stale
            .into_iter()
            .for_each(|offset| held.pages.remove(offset));
        // A replayed record may have a lower offset than the head of its key.
        offsets.sort_by_cached_key(|offset| {
            held.pages
                .get(*offset)
                .is_some_and(|entry| entry.stage == Stage::Queued)
        });
        // The clock of the earlier leader may have been ahead.
        let latest_ms =
            now_ms.saturating_add(backoff_ms(rules.handling().tiers.delays_ms(), i16::MAX));
        for offset in offsets {
            let Some(entry) = held.pages.get_mut(offset) else {
                continue;
            };
            entry.at_ms = entry.at_ms.min(latest_ms);
            let entry = *entry;
            held.enlist(offset, entry);
        }
        held
    }

    pub(super) fn insert(&mut self, offset: i64, key: Key, deliveries: i16) {
        if self.pages.get(offset).is_none() {
            let entry = Entry::queued(key, deliveries);
            self.pages.insert(offset, entry);
            self.enlist(offset, entry);
        }
    }

    /// Locks ready records, the oldest first. A record that may have crashed its consumer is delivered alone.
    pub(super) fn take(
        &mut self,
        member: &MemberId,
        records_max: usize,
        until_ms: i64,
    ) -> Vec<(i64, i16)> {
        let mut taken = Vec::new();
        while taken.len() < records_max
            && let Some(offset) = self.ready.first().copied()
            && let Some(entry) = self.pages.get_mut(offset)
            && (taken.is_empty() || !entry.is_suspect)
        {
            self.ready.remove(&offset);
            (entry.stage, entry.deliveries) = (Stage::Locked, entry.deliveries.saturating_add(1));
            taken.push((offset, entry.deliveries));
            let is_alone = entry.is_suspect;
            self.lock(offset, member, until_ms);
            if is_alone {
                break;
            }
        }
        taken
    }

    pub(super) fn lock(&mut self, offset: i64, member: &MemberId, until_ms: i64) {
        self.locks.insert(offset, (member.clone(), until_ms));
        if until_ms < self.lock_deadline_ms.unwrap_or(i64::MAX) {
            self.lock_deadline_ms = Some(until_ms);
        }
    }

    pub(super) fn is_locked_by(&self, offset: i64, member: &str) -> bool {
        self.locks
            .get(&offset)
            .is_some_and(|(holder, _)| **holder == *member)
    }

    /// Ends the lock of a record that was not sent.
    pub(super) fn put_back(&mut self, offset: i64) {
        if let Some(entry) = self
            .pages
            .get_mut(offset)
            .filter(|entry| entry.stage == Stage::Locked)
        {
            (entry.stage, entry.deliveries) = (Stage::Queued, entry.deliveries - 1);
            self.locks.remove(&offset);
            self.ready.insert(offset);
        }
    }

    pub(super) fn finish(&mut self, offset: i64) {
        let Some(entry) = self.pages.get(offset) else {
            return;
        };
        self.unindex(offset, entry);
        self.pages.remove(offset);
        self.by_key.remove(&(entry.key, offset));
        if let Some(head) = self
            .heads
            .get_mut(&entry.key)
            .filter(|head| **head == offset)
        {
            *head = SETTLING;
            self.ended.push(entry.key);
        }
    }

    /// Ends a delivery that the consumer has failed.
    pub(super) fn fail(&mut self, offset: i64, failure: Failure, rules: &Rules, tally: &mut Tally) {
        let Some(entry) = self.pages.get_mut(offset) else {
            return;
        };
        entry.is_suspect = false;
        let deliveries = entry.deliveries;
        if failure.is_permanent {
            self.give_up(offset, Cause::Rejected, failure.error, rules);
        } else if deliveries >= rules.deliveries_max {
            tally.exhausted += 1;
            self.give_up(offset, Cause::DeliveryLimit, failure.error, rules);
        } else {
            match backoff_ms(rules.handling().tiers.delays_ms(), deliveries) {
                0 => self.set(offset, Stage::Queued, 0),
                delay_ms => self.set(offset, Stage::Waiting, self.now_ms.saturating_add(delay_ms)),
            }
        }
    }

    /// Ends the locks that are chosen by holder and end, and returns their number. The records do not wait. Another
    /// record may have crashed the consumer, so a record is given up only after it was delivered alone.
    pub(super) fn unlock(
        &mut self,
        rules: &Rules,
        tally: &mut Tally,
        is_chosen: impl Fn(&str, i64) -> bool,
    ) -> u64 {
        let chosen = self
            .locks
            .iter()
            .filter(|(_, (member, until_ms))| is_chosen(member, *until_ms));
        let chosen: Vec<i64> = chosen.map(|(offset, _)| *offset).collect();
        for offset in &chosen {
            let Some(entry) = self.pages.get_mut(*offset) else {
                continue;
            };
            if entry.is_suspect && entry.deliveries >= rules.deliveries_max {
                tally.exhausted += 1;
                self.give_up(*offset, Cause::DeliveryLimit, None, rules);
            } else {
                entry.is_suspect = entry.deliveries >= (rules.deliveries_max - 1).min(2);
                self.set(*offset, Stage::Queued, 0);
            }
        }
        chosen.len() as u64
    }

    pub(super) fn has_long_waits(&self) -> bool {
        !self.waiting.is_empty() || !self.parked.is_empty()
    }

    pub(super) fn deadline_ms(&self) -> Option<i64> {
        let due_ms = self.waiting.first().map(|(due_ms, _)| *due_ms);
        due_ms.into_iter().chain(self.lock_deadline_ms).min()
    }

    /// Ends the locks and the backoffs whose time has come.
    pub(super) fn expire(&mut self, rules: &Rules, tally: &mut Tally, now_ms: i64) {
        self.now_ms = now_ms;
        if self
            .lock_deadline_ms
            .is_some_and(|deadline_ms| deadline_ms <= now_ms)
        {
            tally.expired += self.unlock(rules, tally, |_, until_ms| until_ms <= now_ms);
            self.lock_deadline_ms = self
                .locks
                .values()
                .map(|(_, until_ms)| *until_ms)
                .filter(|until_ms| *until_ms < i64::MAX)
                .min();
        }
        while let Some((due_ms, offset)) = self.waiting.first().copied()
            && due_ms <= now_ms
        {
            self.waiting.pop_first();
            // No write is needed: a due time in the past also loads as ready.
            if let Some(entry) = self.pages.get_mut(offset) {
                entry.stage = Stage::Queued;
                let entry = *entry;
                self.index(offset, entry);
            }
        }
    }

    pub(super) fn begin_write(&mut self) {
        self.ended_in_write.append(&mut self.ended);
    }

    pub(super) fn end_write(&mut self) {
        for key in std::mem::take(&mut self.ended_in_write) {
            let next = self.of_key(key).next();
            match next {
                Some(next) => {
                    self.heads.insert(key, next);
                    if self
                        .pages
                        .get(next)
                        .is_some_and(|entry| entry.stage == Stage::Queued)
                    {
                        self.ready.insert(next);
                    }
                }
                None => drop(self.heads.remove(&key)),
            }
        }
    }

    fn give_up(&mut self, offset: i64, cause: Cause, error: Option<String>, rules: &Rules) {
        if let Some(error) = error {
            self.pages.errors.insert(
                offset,
                error[..error.floor_char_boundary(ERROR_BYTES_MAX)].into(),
            );
        }
        if self.may_park(offset, rules) {
            self.set(offset, Stage::Parked(cause), self.now_ms);
        } else if rules.has_dead_letters {
            self.set(offset, Stage::Dead(cause), 0);
        } else {
            self.finish(offset);
        }
    }

    fn of_key(&self, key: Key) -> impl Iterator<Item = i64> {
        self.by_key
            .range((key, i64::MIN)..=(key, i64::MAX))
            .map(|(_, offset)| *offset)
    }

    fn set(&mut self, offset: i64, stage: Stage, at_ms: i64) {
        let Some(entry) = self.pages.get_mut(offset) else {
            return;
        };
        let before = *entry;
        (entry.stage, entry.at_ms) = (stage, at_ms);
        let after = *entry;
        self.unindex(offset, before);
        self.index(offset, after);
        self.pages.touch(offset);
    }

    fn enlist(&mut self, offset: i64, entry: Entry) {
        if entry.key != Key::NONE {
            self.by_key.insert((entry.key, offset));
            self.heads.entry(entry.key).or_insert(offset);
        }
        self.index(offset, entry);
    }

    fn index(&mut self, offset: i64, entry: Entry) {
        let is_head = || entry.key == Key::NONE || self.heads.get(&entry.key) == Some(&offset);
        match entry.stage {
            Stage::Queued if is_head() => self.ready.insert(offset),
            Stage::Queued | Stage::Locked => false,
            Stage::Waiting => self.waiting.insert((entry.at_ms, offset)),
            Stage::Parked(_) => self.parked.insert((entry.at_ms, offset)),
            Stage::Dead(_) => self.dead.insert(offset),
        };
    }

    fn unindex(&mut self, offset: i64, entry: Entry) {
        match entry.stage {
            Stage::Queued => self.ready.remove(&offset),
            Stage::Locked => self.locks.remove(&offset).is_some(),
            Stage::Waiting => self.waiting.remove(&(entry.at_ms, offset)),
            Stage::Parked(_) => self.parked.remove(&(entry.at_ms, offset)),
            Stage::Dead(_) => self.dead.remove(&offset),
        };
    }
}
