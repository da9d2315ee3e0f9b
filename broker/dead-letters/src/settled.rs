//! The offsets of a dead-letter partition that were replayed, dropped, or found to be duplicates.

use std::collections::BTreeMap;
use std::ops::Range;

const PAGE_OFFSETS: i64 = 4_096;

/// One bit for each offset.
pub(crate) type Bits = Vec<u64>;

/// By the number of the page.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settled(pub(crate) BTreeMap<i64, Bits>);

pub(crate) fn page_of(offset: i64) -> i64 {
    offset / PAGE_OFFSETS
}

impl Settled {
    pub(crate) fn insert(&mut self, offset: i64) {
        let bits = self.0.entry(page_of(offset)).or_default();
        let word = word_of(offset);
        bits.resize(bits.len().max(word + 1), 0);
        bits[word] |= 1 << (offset % 64);
    }

    pub(crate) fn contains(&self, offset: i64) -> bool {
        self.word(offset) >> (offset % 64) & 1 == 1
    }

    /// The first offset from `offset` on that is not settled.
    pub(crate) fn first_open(&self, mut offset: i64) -> i64 {
        loop {
            match (self.word(offset) >> (offset % 64)).trailing_ones() {
                0 => return offset,
                settled => offset += i64::from(settled),
            }
        }
    }

    pub(crate) fn count_open(&self, offsets: Range<i64>) -> i64 {
        let below = |end: i64, first: i64| {
            u64::MAX
                .checked_shr(64 - (end - first).clamp(0, 64) as u32)
                .unwrap_or(0)
        };
        let words = self
            .0
            .iter()
            .flat_map(|(page, bits)| (page * PAGE_OFFSETS..).step_by(64).zip(bits));
        let settled = words.map(|(first, word)| {
            i64::from(
                (word & below(offsets.end, first) & !below(offsets.start, first)).count_ones(),
            )
        });
        (offsets.end - offsets.start - settled.sum::<i64>()).max(0)
    }

    fn word(&self, offset: i64) -> u64 {
        self.0
            .get(&page_of(offset))
            .and_then(|bits| bits.get(word_of(offset)))
            .copied()
            .unwrap_or(0)
    }
}

fn word_of(offset: i64) -> usize {
    (offset % PAGE_OFFSETS / 64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_gaps_are_those_of_a_plain_set() {
        let is_settled = |offset: &i64| (60..4_200).contains(offset) || offset % 7 == 0;
        let mut settled = Settled::default();
        (0..9_000)
            .filter(is_settled)
            .for_each(|offset| settled.insert(offset));
        for start in [0, 1, 60, 63, 64, 4_095, 4_096, 4_199, 8_990] {
            assert_eq!(settled.contains(start), is_settled(&start));
            assert_eq!(
                Some(settled.first_open(start)),
                (start..).find(|offset| !is_settled(offset))
            );
            for end in [start, start + 1, 8_999] {
                assert_eq!(
                    settled.count_open(start..end),
                    (start..end).filter(|offset| !is_settled(offset)).count() as i64
                );
            }
        }
    }
}
