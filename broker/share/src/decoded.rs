//! The batches that were decoded last. Fetches of held records take a few records each, and most come from the same batch.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use model::batch::Record;
use model::{Epoch, TopicPartition};
use parking_lot::Mutex;

/// Of one broker.
const BYTES_MAX: usize = 16 << 20;
/// A batch with fewer offsets is cheap to decode again.
const OFFSETS_MIN: usize = 256;

/// The committed records of a partition do not change within a leader epoch.
pub(crate) type Log = (TopicPartition, Epoch);

struct Batch {
    log: Log,
    offsets: Range<i64>,
    records: Arc<[Record]>,
    bytes: usize,
}

/// The oldest batch is dropped first.
#[derive(Default)]
pub(crate) struct Decoded(Mutex<VecDeque<Batch>>);

/// The memory of a decoded batch, if it is worth keeping.
pub(crate) fn weight(offsets: &Range<i64>, payload_bytes: usize) -> Option<usize> {
    let count = usize::try_from(offsets.end - offsets.start)
        .ok()
        .filter(|count| *count >= OFFSETS_MIN)?;
    Some(
        count
            .saturating_mul(size_of::<Record>())
            .saturating_add(payload_bytes),
    )
    .filter(|bytes| *bytes <= BYTES_MAX)
}

impl Decoded {
    /// The offset after the batch that spans `offset`, and its records.
    pub(crate) fn find(&self, log: Log, offset: i64) -> Option<(i64, Arc<[Record]>)> {
        let batches = self.0.lock();
        let batch = batches
            .iter()
            .rfind(|batch| batch.log == log && batch.offsets.contains(&offset))?;
        Some((batch.offsets.end, batch.records.clone()))
    }

    pub(crate) fn keep(
        &self,
        log: Log,
        offsets: Range<i64>,
        records: Arc<[Record]>,
        weight: usize,
    ) {
        let headers: usize = records
            .iter()
            .map(|record| size_of_val(&record.headers[..]))
            .sum();
        let mut batches = self.0.lock();
        batches.push_back(Batch {
            log,
            offsets,
            records,
            bytes: weight + headers,
        });
        let mut bytes: usize = batches.iter().map(|batch| batch.bytes).sum();
        while bytes > BYTES_MAX
            && let Some(oldest) = batches.pop_front()
        {
            bytes -= oldest.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_batch_gives_way_and_another_epoch_finds_nothing() {
        let log = |epoch| {
            (
                TopicPartition {
                    topic: model::TopicId::default(),
                    partition: 0,
                },
                Epoch(epoch),
            )
        };
        let decoded = Decoded::default();
        for first in [0, 300, 600] {
            decoded.keep(log(1), first..first + 300, Arc::default(), BYTES_MAX / 2);
        }
        let end = |epoch, offset| decoded.find(log(epoch), offset).map(|(end, _)| end);
        assert_eq!(
            [
                end(1, 299),
                end(1, 300),
                end(1, 899),
                end(1, 900),
                end(2, 300)
            ],
            [None, Some(600), Some(900), None, None]
        );
        assert_eq!(
            [weight(&(0..255), 1), weight(&(0..256), BYTES_MAX)],
            [None, None]
        );
    }
}
