//! How far a consumer is behind the end of its stream.

use std::ops::Range;

use broker_partition::leaders::Leaders;
use futures::future::try_join_all;
use model::{Offset, TopicId, TopicPartition};

/// A consumer that is further behind catches up.
const BEHIND_BYTES_MIN: u64 = 8 << 20;

/// Where a consumer is, and the size of its records.
#[derive(Clone)]
pub(super) struct Lag {
    /// The next offset of each partition.
    next: Vec<Offset>,
    records: u64,
    bytes: u64,
}

impl Lag {
    pub(super) fn new(begins: &[Offset]) -> Self {
        Self {
            next: begins.to_vec(),
            records: 0,
            bytes: 0,
        }
    }

    pub(super) fn passed(&mut self, partition: i32, offset: Offset, bytes: usize) {
        let Ok(index) = usize::try_from(partition) else {
            return;
        };
        if index >= self.next.len() {
            self.next.resize(index + 1, Offset(0));
        }
        if let Some(next) = self.next.get_mut(index) {
            *next = Offset(offset.0 + 1);
        }
        self.records += 1;
        self.bytes += bytes as u64;
    }

    /// The records up to the ends of all partitions, if the consumer is far behind.
    pub(super) async fn measure(self, leaders: Leaders, topic: TopicId) -> Option<u64> {
        let partitions = i32::try_from(self.next.len()).ok()?;
        let ask = |partition| leaders.ends(TopicPartition { topic, partition });
        let asked = Vec::from_iter((0..partitions).map(ask));
        let ends = try_join_all(asked).await.ok()?;
        self.behind(ends.iter().map(|ends| ends.start..ends.end))
    }

    fn behind(&self, partitions: impl Iterator<Item = Range<Offset>>) -> Option<u64> {
        let left = partitions
            .zip(&self.next)
            .map(|(offsets, next)| offsets.end.0 - offsets.start.0.max(next.0));
        let records: u64 = left.map(|left| u64::try_from(left).unwrap_or(0)).sum();
        let bytes = records.saturating_mul(self.bytes.checked_div(self.records)?);
        (bytes >= BEHIND_BYTES_MIN).then_some(records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_consumer_is_far_behind_by_the_bytes_of_all_partitions() {
        let mut lag = Lag::new(&[Offset(0)]);
        lag.passed(0, Offset(99), 1 << 10);
        lag.passed(1, Offset(9), 1 << 10);
        let behind = |end| lag.behind([0, 1_000].map(|at| Offset(at)..Offset(end)).into_iter());
        assert_eq!(behind(10_000), Some(9_900 + 9_000));
        assert_eq!(behind(2_000), None);
    }
}
