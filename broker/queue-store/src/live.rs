//! The positions of a log that hold unsettled messages: a bit for each.
//!
//! A backlog lies in consecutive words. A few old messages move to a map, so that they keep no word of a later,
//! settled message in memory.

mod runs;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use model::Offset;

use crate::store::position;

const WORD_BITS: u64 = 64;
/// Empty words are tolerated up to this many, and up to [`SPARSE`] for each other word.
const EMPTY_WORDS_MIN: u64 = 64;
const SPARSE: u64 = 8;

#[derive(Clone, Debug, Default)]
pub struct Live {
    /// The words below `base` that are not empty, by number.
    old: BTreeMap<u64, u64>,
    /// The number of the first of `words`.
    base: u64,
    /// The first one is not empty.
    words: VecDeque<u64>,
    /// How many of `words` are not empty.
    used_words: u64,
}

impl Live {
    /// Fastest in ascending order.
    #[inline]
    pub fn add(&mut self, position: u64) {
        let (number, bit) = locate(position);
        if number < self.base {
            *self.old.entry(number).or_default() |= bit;
            return;
        }
        if number - self.base >= self.words.len() as u64 {
            self.extend_to(number);
        }
        if let Some(word) = self.words.get_mut(index(number - self.base)) {
            self.used_words += u64::from(*word == 0);
            *word |= bit;
        }
    }

    fn extend_to(&mut self, number: u64) {
        while let Some(first) = self.words.front().copied()
            && number - self.base > EMPTY_WORDS_MIN + self.used_words * SPARSE
        {
            self.old.insert(self.base, first);
            self.used_words -= 1;
            self.words.pop_front();
            self.base += 1;
            self.drop_empty_front();
        }
        if self.words.is_empty() {
            self.base = number;
        }
        self.words.resize(index(number - self.base + 1), 0);
    }

    #[inline]
    pub fn remove(&mut self, position: u64) {
        let (number, bit) = locate(position);
        if number < self.base {
            return self.remove_old(number, bit);
        }
        if let Some(word) = self.words.get_mut(index(number - self.base))
            && *word & bit != 0
        {
            *word &= !bit;
            if *word == 0 {
                self.used_words -= 1;
                self.drop_empty_front();
            }
        }
    }

    fn remove_old(&mut self, number: u64, bit: u64) {
        if let Some(word) = self.old.get_mut(&number) {
            *word &= !bit;
            if *word == 0 {
                self.old.remove(&number);
            }
        }
    }

    fn drop_empty_front(&mut self) {
        while self.words.front() == Some(&0) {
            self.words.pop_front();
            // The next position is likely to be in the last word again.
            self.base += u64::from(!self.words.is_empty());
        }
    }

    pub fn first(&self) -> Option<u64> {
        let old = self
            .old
            .first_key_value()
            .map(|(number, word)| (*number, *word));
        let (number, word) = old.or_else(|| Some((self.base, *self.words.front()?)))?;
        Some(number * WORD_BITS + u64::from(word.trailing_zeros()))
    }

    pub fn any_in(&self, positions: Range<u64>) -> bool {
        if positions.is_empty() {
            return false;
        }
        let ((low, low_bit), (high, high_bit)) =
            (locate(positions.start), locate(positions.end - 1));
        let old = self
            .old
            .range(low..=high)
            .map(|(number, word)| (*number, *word));
        let recent = (low.max(self.base)..=high)
            .map_while(|number| Some((number, *self.words.get(index(number - self.base))?)));
        old.chain(recent).any(|(number, mut word)| {
            if number == low {
                word &= !(low_bit - 1);
            }
            if number == high {
                word &= high_bit | (high_bit - 1);
            }
            word != 0
        })
    }
}

impl FromIterator<u64> for Live {
    fn from_iter<I: IntoIterator<Item = u64>>(positions: I) -> Self {
        let mut live = Self::default();
        positions
            .into_iter()
            .for_each(|position| live.add(position));
        live
    }
}

impl commitlog::Needed for Live {
    fn any_in(&self, offsets: Range<Offset>) -> bool {
        Self::any_in(self, position(offsets.start)..position(offsets.end))
    }
}

/// The number of a position's word, and its bit.
#[inline]
fn locate(position: u64) -> (u64, u64) {
    (position / WORD_BITS, 1 << (position % WORD_BITS))
}

#[inline]
fn index(words: u64) -> usize {
    usize::try_from(words).unwrap_or(usize::MAX)
}
