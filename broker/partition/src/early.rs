//! Batches of idempotent producers that were refused since the log of their partition was not open yet.
//!
//! What their producers had sent behind them may arrive when it is open. Its machine has to know then that the
//! gap is not theirs: see [`machine::replica`].

use std::{collections::VecDeque, time::Instant};

use model::{TopicPartition, batch::Header};
use parking_lot::Mutex;

/// Batches that are remembered, of all partitions; the oldest gives way. A gap is explained for seconds only, so
/// more than come in that time would be of no use.
const KEPT_MAX: usize = 4096;

/// See the module. Oldest first.
#[derive(Debug, Default)]
pub(super) struct Early(Mutex<VecDeque<Refused>>);

#[derive(Debug)]
pub(super) struct Refused {
    partition: TopicPartition,
    pub header: Header,
    pub at: Instant,
}

impl Early {
    pub(super) fn note(&self, partition: TopicPartition, header: Header) {
        if !header.is_idempotent() {
            return;
        }
        let mut kept = self.0.lock();
        if kept.len() == KEPT_MAX {
            kept.pop_front();
        }
        kept.push_back(Refused {
            partition,
            header,
            at: Instant::now(),
        });
    }

    /// Those of this partition, whose log is open now.
    pub(super) fn take(&self, partition: TopicPartition) -> Vec<Refused> {
        let mut kept = self.0.lock();
        // Of thousands of logs that open after each other few were written to.
        if kept.iter().all(|refused| refused.partition != partition) {
            return Vec::new();
        }
        let (of, others): (VecDeque<_>, _) = std::mem::take(&mut *kept)
            .into_iter()
            .partition(|refused| refused.partition == partition);
        *kept = others;
        Vec::from(of)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use model::{TopicId, batch::Builder};

    use super::*;

    #[test]
    fn newest_batches_of_idempotent_producers_are_handed_over_once_and_in_order() {
        let early = Early::default();
        let partition = |partition| TopicPartition {
            topic: TopicId::default(),
            partition,
        };
        let header = |builder: Builder| {
            let mut builder = builder;
            builder.push(7, None, None);
            Header::parse(&builder.build().unwrap()).unwrap()
        };
        early.note(partition(0), header(Builder::default()));
        for sequence in 0..=4096 {
            let header = header(Builder::default().producer(7, 0, sequence));
            early.note(partition(sequence % 2), header);
        }
        let taken = early.take(partition(0));
        let sequences: Vec<_> = taken.iter().map(|r| r.header.base_sequence).collect();
        assert_eq!(sequences, (2..=4096).step_by(2).collect::<Vec<_>>());
        assert!(early.take(partition(0)).is_empty());
        assert_eq!(early.take(partition(1)).len(), 2048);
    }
}
