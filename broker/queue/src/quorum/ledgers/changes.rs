//! The changed keys of one generation, in the order of their first change.
//!
//! A receipt follows its admission closely, so its entry is still in the processor's cache. A `HashMap` would scatter the
//! entries over several megabytes, and move all of them each time it grows. Receipts mostly come in the order of their
//! admissions, and then need no look-up in the hash table.

use std::hash::{BuildHasher as _, RandomState};

use machine::ledger::{Entry, Key};

const SLOTS_MIN: usize = 16;
/// [`Changes::sorted`] copies this many entries at a time.
const COPIES_AT_ONCE: usize = 256;

/// `None` is a removed key.
pub(super) type Change = (Key, Option<Entry>);

pub(super) struct Changes {
    list: Vec<Change>,
    /// A hash table over `list`, with linear probing. At most half of its slots are taken.
    slots: Vec<Slot>,
    /// Random and odd, so that a client cannot choose events whose keys collide.
    factor: u128,
    /// The index in the list after the entry that was replaced last.
    expected: usize,
}

#[derive(Clone, Copy, Default)]
struct Slot {
    hash: u32,
    /// The index in the list plus one, or 0 in a free slot.
    number: u32,
}

impl Changes {
    pub(super) fn new() -> Self {
        let random = RandomState::new();
        let [high, low] = [0_u8, 1].map(|half| u128::from(random.hash_one(half)));
        Self {
            list: Vec::new(),
            slots: vec![Slot::default(); SLOTS_MIN],
            factor: (high << 64) | low | 1,
            expected: 0,
        }
    }

    pub(super) fn get(&self, key: &Key) -> Option<&Change> {
        self.list.get(self.find(key).ok()?)
    }

    /// Loads the first slot of each key. The cache misses of this short loop overlap, and those of single look-ups do not.
    pub(super) fn prefetch(&self, keys: &[Key]) {
        let slots = keys.iter().map(|key| self.first_slot(self.hash(key)));
        let numbers = slots.map(|at| self.slots[at].number);
        std::hint::black_box(numbers.fold(0, u32::wrapping_add));
    }

    pub(super) fn insert(&mut self, key: Key, entry: Option<Entry>) {
        let at = match self.find(&key) {
            Ok(index) => {
                self.list[index].1 = entry;
                self.expected = index + 1;
                return;
            }
            Err(free) => free,
        };
        self.list.push((key, entry));
        self.slots[at] = Slot {
            hash: self.hash(&key),
            number: self.list.len() as u32,
        };
        if self.list.len() * 2 > self.slots.len() {
            self.grow();
        }
    }

    pub(super) fn list(&self) -> &[Change] {
        &self.list
    }

    /// In the order of the keys.
    pub(super) fn sorted(&self) -> impl Iterator<Item = Change> + '_ {
        let number = |change: &Change| u128::from_be_bytes(change.0);
        // The first half of a key nearly always decides, so the sort seldom reads the list.
        let halves = self.list.iter().map(|change| (number(change) >> 64) as u64);
        let mut order: Vec<(u64, &Change)> = halves.zip(&self.list).collect();
        order.sort_unstable_by_key(|(half, _)| *half);
        for equal in order.chunk_by_mut(|one, other| one.0 == other.0) {
            equal.sort_unstable_by_key(|(_, change)| number(change));
        }
        // A short loop over many entries lets their cache misses overlap.
        (0..order.len())
            .step_by(COPIES_AT_ONCE)
            .flat_map(move |start| {
                let some = order[start..].iter().take(COPIES_AT_ONCE);
                some.map(|(_, change)| **change).collect::<Vec<Change>>()
            })
    }

    /// The index of `key` in the list, or else the free slot that it would take.
    fn find(&self, key: &Key) -> Result<usize, usize> {
        let expected = self.list.get(self.expected);
        if expected.is_some_and(|(own, _)| own == key) {
            return Ok(self.expected);
        }
        let hash = self.hash(key);
        let at = self.probe(hash, |slot| {
            slot.hash == hash && self.list[slot.number as usize - 1].0 == *key
        });
        (self.slots[at].number as usize).checked_sub(1).ok_or(at)
    }

    fn first_slot(&self, hash: u32) -> usize {
        ((u64::from(hash) * self.slots.len() as u64) >> u32::BITS) as usize
    }

    fn probe(&self, hash: u32, is_wanted: impl Fn(Slot) -> bool) -> usize {
        let mut at = self.first_slot(hash);
        while self.slots[at].number != 0 && !is_wanted(self.slots[at]) {
            at = (at + 1) & (self.slots.len() - 1);
        }
        at
    }

    fn grow(&mut self) {
        let larger = vec![Slot::default(); self.slots.len() * 2];
        for slot in std::mem::replace(&mut self.slots, larger) {
            if slot.number != 0 {
                let at = self.probe(slot.hash, |_| false);
                self.slots[at] = slot;
            }
        }
    }

    fn hash(&self, key: &Key) -> u32 {
        (u128::from_le_bytes(*key).wrapping_mul(self.factor) >> 96) as u32
    }
}

impl Default for Changes {
    fn default() -> Self {
        Self::new()
    }
}

impl FromIterator<Change> for Changes {
    fn from_iter<I: IntoIterator<Item = Change>>(all: I) -> Self {
        let mut changes = Self::new();
        for (key, entry) in all {
            changes.insert(key, entry);
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use machine::ledger::State;

    use super::*;

    #[test]
    fn changes_are_sorted_also_where_their_keys_begin_alike() {
        let key = |at: u128| (((at % 7) << 100) | (at * 31 % 1_000)).to_be_bytes();
        let changes: Changes = (0..1_000).map(|at| (key(at), None)).collect();
        let mut expected = changes.list().to_vec();
        expected.sort_unstable_by_key(|(key, _)| *key);
        assert_eq!(changes.sorted().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn keys_that_change_again_in_their_order_need_no_hash_table() {
        let key = u128::to_le_bytes;
        let mut changes: Changes = (0..100).map(|at| (key(at), None)).collect();
        changes.insert(key(9), None);
        changes.slots.fill(Slot::default());
        for at in 10..100 {
            assert!(changes.get(&key(at)).is_some(), "{at}");
            changes.insert(key(at), None);
        }
        assert_eq!(changes.list().len(), 100);
    }

    #[test]
    fn each_key_is_listed_once_with_its_last_change() {
        // With the factors 1 and `u128::MAX` these keys collide in the first slot and in the last one.
        for factor in [Changes::new().factor, 1, u128::MAX] {
            let (mut changes, mut model) = (Changes::new(), BTreeMap::new());
            changes.factor = factor;
            for holder in 0..2_000_u64 {
                let key = u128::from(holder * 7 % 600 + 1).to_le_bytes();
                changes.prefetch(&[key]);
                assert_eq!(
                    changes.get(&key).map(|(_, entry)| entry),
                    model.get(&key),
                    "{holder}"
                );
                let entry = Entry {
                    identity: 0,
                    version: 1,
                    state: State::Pending { holder },
                };
                let entry = (!holder.is_multiple_of(7)).then_some(entry);
                changes.insert(key, entry);
                model.insert(key, entry);
            }
            let mut listed = changes.list().to_vec();
            listed.sort_unstable_by_key(|(key, _)| *key);
            assert_eq!(listed, Vec::from_iter(model));
        }
    }
}
