//! How long messages were in their queues: from when the queue took them until they were acknowledged, as the lag
//! of a consumer group runs until the commit. A message that a consumer holds is still the queue's. What was given
//! up, dropped or purged is not in it.
//!
//! Counted for all queues of a kind together: by queue, a thousand of them would be tens of thousands of series. The
//! ages of what each of them holds now tell which it is.

use prometheus_client::encoding::{MetricEncoder, NoLabelSet};

/// Upper bounds of the buckets, in milliseconds: around what people promise.
const BOUNDS_MS: [u64; 14] = [
    1, 5, 10, 50, 100, 500, 1_000, 5_000, 30_000, 60_000, 600_000, 3_600_000, 21_600_000,
    86_400_000,
];

/// Messages by the time that they took. Hosts count in one of their own, and add it to those of the broker after
/// each of their turns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TimeInQueue {
    /// The last one is for what took longer.
    buckets: [u64; BOUNDS_MS.len() + 1],
    sum_ms: u64,
}

impl TimeInQueue {
    #[inline]
    pub(crate) fn count(&mut self, enqueued_ms: i64, now_ms: i64) {
        // Clocks may have been set back.
        let took_ms = u64::try_from(now_ms.saturating_sub(enqueued_ms)).unwrap_or(0);
        let bucket = BOUNDS_MS.partition_point(|bound_ms| *bound_ms < took_ms);
        if let Some(count) = self.buckets.get_mut(bucket) {
            *count += 1;
        }
        self.sum_ms = self.sum_ms.saturating_add(took_ms);
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn add(&mut self, more: &Self) {
        for (count, more) in self.buckets.iter_mut().zip(&more.buckets) {
            *count += more;
        }
        self.sum_ms = self.sum_ms.saturating_add(more.sum_ms);
    }

    /// As a histogram in seconds.
    pub(crate) fn encode(&self, encoder: &mut MetricEncoder<'_>) -> std::fmt::Result {
        let seconds = |ms: u64| ms as f64 / 1_000.0;
        let bounds = BOUNDS_MS.map(seconds).into_iter().chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> = bounds.zip(self.buckets).collect();
        let count = self.buckets.iter().sum();
        encoder.encode_histogram::<NoLabelSet>(seconds(self.sum_ms), count, &buckets, None)
    }
}
