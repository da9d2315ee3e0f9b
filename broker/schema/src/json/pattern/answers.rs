//! Remembers the matches of one long check.
//!
//! References can apply one pattern to one string thousands of times. [`super::Set::weight`] counts each use once.

use std::collections::BTreeMap;

use super::{Pattern, Unchecked};

/// A check remembers nothing until its matches may have visited this many states.
const PLAIN_STATES_MAX: usize = 1 << 22;
/// A cheaper match costs about as much as a lookup.
const STATES_MIN: usize = 128;
const WEIGHT_MIN: usize = 4;
const KEPT_BYTES_MAX: usize = 4 << 20;
const ENTRY_BYTES: usize = 64;

#[derive(Default)]
pub(in crate::json) struct Answers {
    states: usize,
    kept_bytes: usize,
    /// By the pattern's index and the string.
    kept: BTreeMap<usize, BTreeMap<String, bool>>,
}

impl Answers {
    pub(in crate::json) fn matches(
        &mut self,
        pattern: &Pattern,
        text: &str,
    ) -> Result<bool, Unchecked> {
        let weight = pattern.matcher()?.weight();
        let states = text.len().saturating_mul(weight);
        self.states = self.states.saturating_add(states);
        if self.states <= PLAIN_STATES_MAX || states < STATES_MIN || weight < WEIGHT_MIN {
            return pattern.matches(text);
        }
        let of_pattern = self.kept.entry(pattern.index).or_default();
        if let Some(known) = of_pattern.get(text) {
            return Ok(*known);
        }
        let is_match = pattern.matches(text)?;
        let bytes = self.kept_bytes + ENTRY_BYTES + text.len();
        if bytes <= KEPT_BYTES_MAX {
            self.kept_bytes = bytes;
            of_pattern.insert(text.to_owned(), is_match);
        }
        Ok(is_match)
    }
}

#[cfg(test)]
mod tests {
    use super::super::Collector;
    use super::*;

    #[test]
    fn only_a_long_check_remembers_and_each_pattern_and_string_has_its_own_answer() {
        let mut collector = Collector::default();
        let patterns = ["a[ab]{9}c", "a[ab]{9}d"].map(|text| collector.pattern(text));
        collector.finish();
        let texts = ["c", "d"].map(|end| "a".repeat(200) + end);
        let mut answers = Answers::default();
        for states in [0, PLAIN_STATES_MAX, PLAIN_STATES_MAX] {
            answers.states = states;
            let all = (patterns.each_ref())
                .map(|pattern| (texts.each_ref()).map(|text| answers.matches(pattern, text)));
            assert_eq!(all, [[Ok(true), Ok(false)], [Ok(false), Ok(true)]]);
            let entries = if states == 0 { 0 } else { 4 };
            assert_eq!(answers.kept_bytes, entries * (ENTRY_BYTES + 201));
        }
    }
}
