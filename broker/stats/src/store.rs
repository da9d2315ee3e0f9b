//! The history of many series in bounded memory. Pure: time is a count of 10 s slots.
//!
//! A series is its value and the slot since which it has had it. Only a series that has changed has rings.

#[cfg(test)]
mod tests;

use api::admin::HistorySpan;

use crate::key::Key;
use crate::runs::{Point, Runs, SPARE_WORDS};

pub(crate) const SLOT_MS: i64 = 10_000;
const HOUR_POINTS: u32 = 360;
const DAY_POINTS: u32 = 288;
/// A point of the day is the mean of a bucket of slots.
const BUCKET_SLOTS: u32 = 30;
/// Without the used words, and with the allocator's headers.
const PAST_BYTES: usize = size_of::<Past>() + 2 * 4 * SPARE_WORDS + 3 * 16;

#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// Further series have no history. Each takes 24 bytes.
    pub(crate) series: usize,
    /// Series with rings. Near the limit, those that have been constant for longest lose theirs.
    pub(crate) moving: usize,
    /// Of all rings. Above it the longest rings lose their oldest points.
    pub(crate) ring_bytes: usize,
}

pub(crate) struct Store {
    limits: Limits,
    /// Sorted by key.
    series: Vec<Series>,
    /// The first slot that is not recorded yet.
    end: u32,
}

struct Series {
    key: Key,
    since: u32,
    point: Point,
    past: Option<Box<Past>>,
}

/// The slots before [`Series::since`].
#[derive(Default)]
struct Past {
    hour: Runs,
    day: Runs,
    open: Bucket,
}

/// The known points of the bucket that is not full yet.
#[derive(Clone, Copy, Default)]
struct Bucket {
    sum: f64,
    slots: u32,
}

/// The number of points in a span, and the milliseconds between two.
pub(crate) fn shape(span: HistorySpan) -> (usize, i64) {
    match span {
        HistorySpan::Hour => (HOUR_POINTS as usize, SLOT_MS),
        HistorySpan::Day => (DAY_POINTS as usize, SLOT_MS * i64::from(BUCKET_SLOTS)),
    }
}

impl Store {
    pub(crate) fn new(limits: Limits, slot: u32) -> Self {
        Self {
            limits,
            series: Vec::new(),
            end: slot,
        }
    }

    /// Gives each series its value in all slots from the last call until `end`. Drops the series that get no value.
    pub(crate) fn record(&mut self, end: u32, values: impl Iterator<Item = (Key, Option<f64>)>) {
        if end <= self.end {
            return;
        }
        let slot = std::mem::replace(&mut self.end, end);
        let mut moving = self.pasts().count();
        let (mut is_seen, mut new) = (vec![false; self.series.len()], Vec::new());
        for (key, value) in values.take(self.limits.series) {
            let point = Point::new(value);
            let Some(index) = self.find(key) else {
                new.push((key, point));
                continue;
            };
            is_seen[index] = true;
            let series = &mut self.series[index];
            let begins_to_move =
                series.past.is_none() && series.point != point && series.point.value().is_some();
            if begins_to_move && moving < self.limits.moving {
                series.past = Some(Box::default());
                moving += 1;
            }
            series.set(slot, point);
        }
        let mut is_seen = is_seen.into_iter();
        self.series.retain(|_| is_seen.next() == Some(true));
        self.series.reserve_exact(new.len());
        self.series
            .extend(new.into_iter().map(|(key, point)| Series {
                key,
                since: slot,
                point,
                past: None,
            }));
        self.series.shrink_to_fit();
        self.series.sort_unstable_by_key(|series| series.key);
        self.evict_stillest();
        self.shorten_longest();
    }

    /// The recorded points of the span, and `present` as its last one.
    pub(crate) fn read(
        &self,
        key: Key,
        span: HistorySpan,
        present: Option<f64>,
    ) -> Vec<Option<f64>> {
        let (len, _) = shape(span);
        let mut points = vec![None; len];
        if let Some(index) = self.find(key) {
            points.extend(self.series[index].points(self.end, span));
        }
        points.push(present);
        points.split_off(points.len() - len)
    }

    fn find(&self, key: Key) -> Option<usize> {
        self.series
            .binary_search_by_key(&key, |series| series.key)
            .ok()
    }

    fn pasts(&self) -> impl Iterator<Item = &Past> {
        self.series
            .iter()
            .filter_map(|series| series.past.as_deref())
    }

    /// Leaves room for the series that begin to move in the next slot.
    fn evict_stillest(&mut self) {
        let kept = self.limits.moving - self.limits.moving / 8;
        let mut moving: Vec<_> = self
            .series
            .iter_mut()
            .filter(|series| series.past.is_some())
            .collect();
        if let Some(excess @ 1..) = moving.len().checked_sub(kept) {
            moving.sort_unstable_by_key(|series| (series.since, series.key));
            for series in &mut moving[..excess] {
                series.past = None;
            }
        }
    }

    fn shorten_longest(&mut self) {
        let rings: Vec<_> = self
            .pasts()
            .flat_map(|past| [past.hour.words(), past.day.words()])
            .collect();
        let budget = self
            .limits
            .ring_bytes
            .saturating_sub(rings.len() / 2 * PAST_BYTES)
            / 4;
        let fits = |max: &usize| rings.iter().map(|words| words.min(max)).sum::<usize>() <= budget;
        if fits(&usize::MAX) {
            return;
        }
        let words_max = Vec::from_iter(1..=HOUR_POINTS as usize).partition_point(fits);
        for past in self
            .series
            .iter_mut()
            .filter_map(|series| series.past.as_mut())
        {
            past.hour.shorten(words_max);
            past.day.shorten(words_max);
        }
    }
}

impl Series {
    fn set(&mut self, slot: u32, point: Point) {
        let still = slot - self.since;
        if point != self.point {
            if let Some(past) = &mut self.past {
                past.hour.push(self.point, still, HOUR_POINTS);
                for (mean, times) in past.open.fill(self.point, self.since, slot) {
                    past.day.push(mean, times, DAY_POINTS);
                }
            }
            (self.since, self.point) = (slot, point);
        } else if still > DAY_POINTS * BUCKET_SLOTS {
            self.past = None;
        } else if let Some(past) = self.past.as_mut().filter(|_| still > HOUR_POINTS) {
            past.hour = Runs::default();
        }
    }

    fn points(&self, end: u32, span: HistorySpan) -> Vec<Option<f64>> {
        let none = Past::default();
        let past = self.past.as_deref().unwrap_or(&none);
        let mut open = past.open;
        let (mut points, runs) = match span {
            HistorySpan::Hour => (past.hour.points(), vec![(self.point, end - self.since)]),
            HistorySpan::Day => (
                past.day.points(),
                open.fill(self.point, self.since, end).to_vec(),
            ),
        };
        for (point, times) in runs {
            points.extend(std::iter::repeat_n(
                point.value(),
                shape(span).0.min(times as usize),
            ));
        }
        points
    }
}

impl Bucket {
    /// Adds the slots `from..to`. Returns the means of the buckets that this completes, as runs.
    fn fill(&mut self, point: Point, from: u32, to: u32) -> [(Point, u32); 2] {
        let completed = to / BUCKET_SLOTS - from / BUCKET_SLOTS;
        if completed == 0 {
            self.add(point, to - from);
            return [(point, 0); 2];
        }
        self.add(point, BUCKET_SLOTS - from % BUCKET_SLOTS);
        let Self { sum, slots } = std::mem::take(self);
        self.add(point, to % BUCKET_SLOTS);
        let mean = (slots > 0).then(|| sum / f64::from(slots));
        [(Point::new(mean), 1), (point, completed - 1)]
    }

    fn add(&mut self, point: Point, slots: u32) {
        if let Some(value) = point.value() {
            self.sum += value * f64::from(slots);
            self.slots += slots;
        }
    }
}
