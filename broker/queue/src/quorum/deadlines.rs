//! The next deadline of each queue of a shard, so that an entry costs only as much as the queues that it touches.

use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::QueueId;

/// Follows from the machines, and is not replicated. A queue without a deadline has no entry.
#[derive(Default)]
pub(super) struct Deadlines {
    by_queue: BTreeMap<QueueId, i64>,
    by_time: BTreeSet<(i64, QueueId)>,
}

impl Deadlines {
    pub(super) fn set(&mut self, queue: QueueId, deadline_ms: Option<i64>) {
        let before = match deadline_ms {
            Some(at_ms) => self.by_queue.insert(queue, at_ms),
            None => self.by_queue.remove(&queue),
        };
        if before == deadline_ms {
            return;
        }
        if let Some(at_ms) = before {
            self.by_time.remove(&(at_ms, queue));
        }
        self.by_time.extend(deadline_ms.map(|at_ms| (at_ms, queue)));
    }

    pub(super) fn due(&self, now_ms: i64) -> impl Iterator<Item = QueueId> {
        let due = self.by_time.range(..=(now_ms, QueueId::MAX));
        due.map(|(_, queue)| *queue)
    }

    pub(super) fn earliest_ms(&self) -> Option<i64> {
        self.by_time.first().map(|(at_ms, _)| *at_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_deadline_of_each_queue_counts() {
        let mut deadlines = Deadlines::default();
        for (queue, deadline_ms, earliest_ms) in [
            (1, Some(20), Some(20)),
            (2, Some(10), Some(10)),
            (2, Some(10), Some(10)),
            (2, Some(30), Some(20)),
            (1, None, Some(30)),
            (2, None, None),
        ] {
            deadlines.set(queue, deadline_ms);
            assert_eq!(deadlines.earliest_ms(), earliest_ms);
        }
    }
}
