//! Parked keys: their limits, and an administrator's decisions.

use super::Held;
use crate::letter::Cause;
use crate::share::handling::Key;
use crate::share::pages::{Stage, is_placeholder, mirrored};
use crate::share::partition::{Rules, SharePartition};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// The failed record gets all its attempts again.
    Release,
    /// The failed record becomes a dead letter.
    Skip,
    /// All held records of the key become dead letters.
    Discard,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParkedKey {
    /// Of the record that failed.
    pub offset: i64,
    /// The first bytes of the key, if that record has left the log.
    pub name: Option<Vec<u8>>,
    /// That record included, if the log has it.
    pub records: u64,
    pub since_ms: i64,
    pub cause: Cause,
    pub error: Option<String>,
}

impl SharePartition {
    /// The parked keys, the oldest first. With a key, only that one.
    pub fn parked(&self, key: Option<Key>) -> impl Iterator<Item = ParkedKey> {
        let held = &self.held;
        held.parked.iter().filter_map(move |&(since_ms, offset)| {
            let entry = held
                .pages
                .get(offset)
                .filter(|entry| key.is_none_or(|key| key == entry.key))?;
            let Stage::Parked(cause) = entry.stage else {
                return None;
            };
            let error = held
                .pages
                .errors
                .get(&offset)
                .map(|error| error.to_string());
            let records = held
                .of_key(entry.key)
                .filter(|other| !is_placeholder(*other));
            let name = held.pages.names.get(&offset).map(|name| name.to_vec());
            Some(ParkedKey {
                offset: if name.is_some() {
                    mirrored(offset)
                } else {
                    offset
                },
                name,
                records: records.count() as u64,
                since_ms,
                cause,
                error,
            })
        })
    }

    /// Acts on one parked key, or on all. Returns the numbers of keys and of their records.
    pub fn resolve(&mut self, key: Option<Key>, resolution: Resolution) -> (u64, u64) {
        let chosen: Vec<ParkedKey> = self.parked(key).collect();
        for parked in &chosen {
            let place = match parked.name {
                Some(_) => mirrored(parked.offset),
                None => parked.offset,
            };
            self.held.resolve(place, resolution);
        }
        (
            chosen.len() as u64,
            chosen.iter().map(|parked| parked.records).sum(),
        )
    }
}

impl Held {
    /// With the policy to block, records that were read before the limit was reached can still pass it.
    pub(super) fn may_park(&self, offset: i64, rules: &Rules) -> bool {
        let has_key = self
            .pages
            .get(offset)
            .is_some_and(|entry| entry.key != Key::NONE);
        has_key
            && rules.handling().park.is_some_and(|park| {
                !park.dead_letters_at_limit || self.parked.len() < park.keys_max
            })
    }

    /// The number of further records that may be held. Applies the policy at the limit.
    pub(in crate::share) fn enforce_limits(&mut self, rules: &Rules) -> usize {
        let handling = rules.handling();
        let room = handling.held_max.saturating_sub(self.pages.len());
        match handling.park {
            Some(park) if !park.dead_letters_at_limit && self.parked.len() >= park.keys_max => {
                return 0;
            }
            Some(park) if park.dead_letters_at_limit && room == 0 && self.is_stuck() => {
                if let Some((_, oldest)) = self.parked.first().copied() {
                    self.resolve(oldest, Resolution::Discard);
                }
            }
            _ => {}
        }
        room
    }

    /// Every held record belongs to a parked key.
    fn is_stuck(&self) -> bool {
        self.ready.is_empty()
            && self.locks.is_empty()
            && self.waiting.is_empty()
            && self.dead.is_empty()
            && self.ended.is_empty()
            && self.ended_in_write.is_empty()
    }

    fn resolve(&mut self, offset: i64, resolution: Resolution) {
        let Some(entry) = self.pages.get_mut(offset) else {
            return;
        };
        let (Stage::Parked(cause), key) = (entry.stage, entry.key) else {
            return;
        };
        if is_placeholder(offset) {
            self.finish(offset);
        } else if resolution == Resolution::Release {
            (entry.deliveries, entry.is_suspect) = (0, false);
            self.pages.errors.remove(&offset);
            self.set(offset, Stage::Queued, 0);
        } else {
            self.set(offset, Stage::Dead(cause), 0);
        }
        if resolution == Resolution::Discard {
            let later: Vec<i64> = self
                .of_key(key)
                .filter(|other| !self.dead.contains(other))
                .collect();
            later
                .into_iter()
                .for_each(|other| self.set(other, Stage::Dead(Cause::Discarded), 0));
        }
    }
}
