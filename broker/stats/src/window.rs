//! Rates, from snapshots of counters. Pure: the caller gives monotonic time.
//!
//! A deleted object needs no cleanup. It is missing from the next snapshot.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::Arc;

use crate::key::Key;

/// A shorter time would turn a few messages into a high rate.
const ELAPSED_MS_MIN: i64 = 1_000;

/// The newest snapshot that is at least `span_ms` old, and younger ones that are `spacing_ms` apart.
pub(crate) struct Window {
    span_ms: i64,
    spacing_ms: i64,
    snapshots: VecDeque<Arc<Snapshot>>,
}

pub(crate) struct Snapshot {
    at_ms: i64,
    /// Sorted.
    values: Box<[(Key, u64)]>,
    /// This key and the greater ones did not fit.
    cut_from: Option<Key>,
}

/// One pass over the counters. It gives their rates, and becomes the next snapshot.
pub(crate) struct Meter {
    now_ms: i64,
    /// The oldest first.
    earlier: Vec<Arc<Snapshot>>,
    values: Vec<(Key, u64)>,
}

impl Window {
    pub(crate) fn new(span_ms: i64, spacing_ms: i64) -> Self {
        Self {
            span_ms,
            spacing_ms,
            snapshots: VecDeque::new(),
        }
    }

    /// Has no rates while the window is empty.
    pub(crate) fn meter(&mut self, now_ms: i64) -> Meter {
        self.expire(now_ms);
        Meter {
            now_ms,
            earlier: self.snapshots.iter().cloned().collect(),
            values: Vec::new(),
        }
    }

    pub(crate) fn push(&mut self, snapshot: Arc<Snapshot>) {
        let now_ms = snapshot.at_ms;
        if self
            .snapshots
            .back()
            .is_none_or(|last| now_ms - last.at_ms >= self.spacing_ms)
        {
            self.snapshots.push_back(snapshot);
        }
        self.expire(now_ms);
    }

    fn expire(&mut self, now_ms: i64) {
        while self
            .snapshots
            .get(1)
            .is_some_and(|next| now_ms - next.at_ms >= self.span_ms)
        {
            self.snapshots.pop_front();
        }
    }
}

impl Snapshot {
    fn get(&self, key: Key) -> Option<u64> {
        let index = self
            .values
            .binary_search_by_key(&key, |(key, _)| *key)
            .ok()?;
        Some(self.values[index].1)
    }

    fn covers(&self, key: Key) -> bool {
        self.cut_from.is_none_or(|cut| key < cut)
    }
}

impl Meter {
    /// The rate of a counter that starts at 0 on this broker. A counter that has fallen has started again.
    pub(crate) fn rate(&mut self, key: Key, count: u64) -> Option<f64> {
        if count == 0 {
            return self.earlier.first().map(|_| 0.0);
        }
        self.values.push((key, count));
        let then = self.earlier.first().filter(|then| then.covers(key))?;
        let before = then.get(key).filter(|before| *before <= count).unwrap_or(0);
        Some(self.per_second((count - before) as f64, then))
    }

    /// The change per second of a value that may start anywhere. It needs an earlier sample.
    pub(crate) fn slope(&mut self, key: Key, value: u64) -> Option<f64> {
        self.values.push((key, value));
        let mut earlier = self.earlier.iter().filter(|then| then.at_ms < self.now_ms);
        let (then, before) = earlier.find_map(|then| Some((then, then.get(key)?)))?;
        Some(self.per_second((i128::from(value) - i128::from(before)) as f64, then))
    }

    /// The rate at which an offset grows. Only the offset of a new object is known to have started at 0.
    pub(crate) fn offset_rate(&mut self, key: Key, offset: u64, is_new: bool) -> Option<f64> {
        let slope = self.slope(key, offset);
        if is_new || offset == 0 {
            return Some(self.per_second(offset as f64, self.earlier.first()?));
        }
        slope.filter(|slope| *slope >= 0.0)
    }

    /// Notes that an object exists. True if it did not at the start of the window.
    pub(crate) fn is_new(&mut self, key: Key) -> bool {
        self.values.push((key, 0));
        self.earlier
            .first()
            .is_some_and(|then| then.covers(key) && then.get(key).is_none())
    }

    pub(crate) fn into_snapshot(mut self, values_max: usize) -> Arc<Snapshot> {
        self.values.sort_unstable_by_key(|(key, _)| *key);
        let cut_from = self.values.get(values_max).map(|(key, _)| *key);
        self.values.truncate(values_max);
        Arc::new(Snapshot {
            at_ms: self.now_ms,
            values: self.values.into(),
            cut_from,
        })
    }

    fn per_second(&self, change: f64, then: &Snapshot) -> f64 {
        change * 1_000.0 / (self.now_ms - then.at_ms).max(ELAPSED_MS_MIN) as f64
    }
}
