//! A map from offsets to values that stores each run of equal values once.

use std::collections::BTreeMap;
use std::ops::Range;

/// Keyed by the first offset of a run. The value holds the offset after its last.
#[derive(Clone, Debug)]
pub(super) struct Runs<T>(BTreeMap<i64, (i64, T)>);

impl<T: Clone + PartialEq> Runs<T> {
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Range<i64>, &T)> {
        self.0
            .iter()
            .map(|(first, (end, value))| (*first..*end, value))
    }

    /// The runs that overlap `range`, clipped to it.
    pub(super) fn within(&self, range: Range<i64>) -> impl Iterator<Item = (Range<i64>, &T)> {
        let Range { start, end } = range;
        let before = self.0.range(..=start).next_back();
        let from = before.map_or(start, |(first, _)| *first);
        self.0
            .range(from..end.max(from))
            .map(move |(first, (run_end, value))| (start.max(*first)..end.min(*run_end), value))
            .filter(|(run, _)| !run.is_empty())
    }

    pub(super) fn set(&mut self, range: Range<i64>, value: T) {
        if range.is_empty() {
            return;
        }
        self.split(range.start);
        self.split(range.end);
        while let Some((&first, _)) = self.0.range(range.clone()).next() {
            self.0.remove(&first);
        }
        let mut end = range.end;
        if let Some((next_end, next)) = self.0.get(&range.end)
            && *next == value
        {
            end = *next_end;
            self.0.remove(&range.end);
        }
        match self.0.range_mut(..range.start).next_back() {
            Some((_, before)) if before.0 == range.start && before.1 == value => before.0 = end,
            _ => drop(self.0.insert(range.start, (end, value))),
        }
    }

    /// Removes the first run if `is_removed` says so, and returns the offset after it.
    pub(super) fn pop_first_if(&mut self, is_removed: impl FnOnce(&T) -> bool) -> Option<i64> {
        let first = self.0.first_entry()?;
        is_removed(&first.get().1).then(|| first.remove().0)
    }

    /// Makes `at` the first offset of a run, if a run covers it.
    fn split(&mut self, at: i64) {
        if let Some((_, (end, value))) = self.0.range_mut(..at).next_back()
            && *end > at
        {
            let tail = (std::mem::replace(end, at), value.clone());
            self.0.insert(at, tail);
        }
    }
}
