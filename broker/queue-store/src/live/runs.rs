//! A set of positions as bytes, and the walks over it that a backup needs.
//!
//! The bytes are runs of words: the numbers of empty, full and mixed words, and then the mixed words. A backlog without gaps
//! takes about 20 bytes, and no set takes much more than one bit for each position between its first and its last.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::{Live, WORD_BITS, index, locate};
use crate::codec::{self, Malformed};

/// A decoded set takes at most 512 MiB, which is four billion messages.
const FULL_WORDS_MAX: u64 = 1 << 26;

impl Live {
    #[inline]
    pub fn contains(&self, position: u64) -> bool {
        let (number, bit) = locate(position);
        self.word(number) & bit != 0
    }

    pub fn count(&self) -> u64 {
        let words = self.words_from(0);
        words.map(|(_, word)| u64::from(word.count_ones())).sum()
    }

    /// In ascending order.
    pub fn positions_from(&self, from: u64) -> impl Iterator<Item = u64> + '_ {
        let positions = self
            .words_from(from / WORD_BITS)
            .flat_map(|(number, word)| {
                let rests = std::iter::successors(Some(word), |rest| {
                    Some(rest & (rest - 1)).filter(|rest| *rest != 0)
                });
                rests.map(move |rest| number * WORD_BITS + u64::from(rest.trailing_zeros()))
            });
        positions.skip_while(move |position| *position < from)
    }

    /// Whether `other` has each of this set's positions below `end`.
    pub fn is_subset_below(&self, end: u64, other: &Self) -> bool {
        let (last, end_bit) = locate(end);
        let mut words = self.words_from(0).take_while(|(number, _)| *number <= last);
        words.all(|(number, word)| {
            let below = if number == last {
                end_bit - 1
            } else {
                u64::MAX
            };
            word & below & !other.word(number) == 0
        })
    }

    pub fn encode(&self) -> Bytes {
        let (mut out, mut next, mut mixed) = (BytesMut::new(), 0, Vec::new());
        let mut words = self.words_from(0).peekable();
        while let Some(&(first, _)) = words.peek() {
            codec::put_uint(&mut out, first - next);
            next = first;
            while words.next_if_eq(&(next, u64::MAX)).is_some() {
                next += 1;
            }
            codec::put_uint(&mut out, next - first);
            while let Some((_, word)) = words.next_if(|of| of.0 == next && of.1 != u64::MAX) {
                mixed.push(word);
                next += 1;
            }
            codec::put_uint(&mut out, mixed.len() as u64);
            mixed.drain(..).for_each(|word| out.put_u64(word));
        }
        out.freeze()
    }

    pub fn decode(mut input: &[u8]) -> Result<Self, Malformed> {
        let (mut live, mut next, mut full_words) = (Self::default(), 0_u64, 0_u64);
        while !input.is_empty() {
            next = next.saturating_add(codec::uint(&mut input)?);
            let full = codec::uint(&mut input)?;
            full_words = full_words.saturating_add(full);
            if full_words > FULL_WORDS_MAX {
                return Err(Malformed);
            }
            for _ in 0..full {
                live.push_word(&mut next, u64::MAX)?;
            }
            for _ in 0..codec::count(&mut input)? {
                live.push_word(&mut next, input.try_get_u64().map_err(|_| Malformed)?)?;
            }
        }
        Ok(live)
    }

    fn push_word(&mut self, number: &mut u64, word: u64) -> Result<(), Malformed> {
        let first = number.checked_mul(WORD_BITS).filter(|_| word != 0);
        self.add(first.ok_or(Malformed)?);
        *self.words.back_mut().ok_or(Malformed)? = word;
        *number += 1;
        Ok(())
    }

    #[inline]
    fn word(&self, number: u64) -> u64 {
        let word = match number.checked_sub(self.base) {
            Some(at) => self.words.get(index(at)),
            None => self.old.get(&number),
        };
        word.copied().unwrap_or(0)
    }

    /// The words that are not empty, with their numbers.
    fn words_from(&self, from: u64) -> impl Iterator<Item = (u64, u64)> + '_ {
        let old = self
            .old
            .range(from..)
            .map(|(number, word)| (*number, *word));
        let first = from.max(self.base);
        let recent = (first..).zip(self.words.iter().skip(index(first - self.base)));
        let recent = recent.map(|(number, word)| (number, *word));
        old.chain(recent).filter(|(_, word)| *word != 0)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_set_survives_its_bytes() {
        let sparse = (0..300).map(|n| 5_000 + n * n * n);
        let positions = Vec::from_iter([3, 63].into_iter().chain(64..1_000).chain(sparse));
        let live = Live::from_iter(positions.iter().copied());
        let decoded = Live::decode(&live.encode()).unwrap();
        assert_eq!(Vec::from_iter(decoded.positions_from(0)), positions);
        assert_eq!(decoded.positions_from(1_000).next(), Some(5_000));
        assert_eq!(decoded.count(), positions.len() as u64);
        assert!(decoded.contains(3) && decoded.contains(5_008) && !decoded.contains(4));
        assert!(Live::from_iter(7..1_000_000).encode().len() < 32);
        assert!(Live::default().encode().is_empty());
    }

    #[test]
    fn only_positions_below_the_end_count_for_a_subset() {
        let (live, other) = (Live::from_iter([1, 70, 72]), Live::from_iter([0, 1, 70]));
        assert!(live.is_subset_below(72, &other));
        assert!(!live.is_subset_below(73, &other));
    }

    #[test]
    fn bytes_that_claim_a_huge_set_are_refused() {
        let huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
        for bytes in [[&[0], &huge[..], &[0]], [&huge[..], &[1], &[0]]] {
            assert!(Live::decode(&bytes.concat()).is_err());
        }
        assert!(Live::decode(&[0, 0, 1, 0, 0]).is_err());
    }
}
