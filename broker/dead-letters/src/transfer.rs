//! Copies records between partitions once, also across a change of the broker that copies.
//!
//! Each step is stored before it is sent: its last offset, a digest of its records, and a producer epoch of its own. A step
//! that is repeated with the same records uses that epoch again, so its destinations take it for a duplicate.

use std::collections::BTreeMap;
use std::hash::Hasher;

use broker_partition::leaders::{Leaders, Refused};
use futures::future::join_all;
use model::TopicPartition;
use model::batch::{Builder, Record};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

/// The bounds of one step, unless its first record is larger.
pub(crate) const STEP_RECORDS_MAX: usize = 500;
pub(crate) const STEP_BYTES_MAX: usize = 256 << 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Transfer {
    /// The first offset of the source that is not copied.
    pub(crate) next: i64,
    /// The id and the epoch.
    producer: Option<(i64, i16)>,
    /// The end and the digest of the step that may have been sent.
    pending: Option<(i64, u64)>,
}

/// The records of one step, by destination. Each still has its offset in the source.
#[derive(Debug, Default)]
pub(crate) struct Outgoing(BTreeMap<TopicPartition, Vec<Record>>);

impl Transfer {
    /// A step that is repeated must not reach further.
    pub(crate) fn limit(&self) -> i64 {
        self.pending.map_or(i64::MAX, |(end, _)| end)
    }

    /// The caller stores the result before it calls [`Self::send`].
    pub(crate) async fn begin(&mut self, leaders: &Leaders, outgoing: &Outgoing, end: i64) {
        if !self.plan((end, outgoing.digest())) {
            self.producer = Some((leaders.producer_id().await, 0));
        }
    }

    /// Returns false if the step needs a new producer id.
    fn plan(&mut self, step: (i64, u64)) -> bool {
        if self.pending.replace(step) != Some(step) {
            self.producer = self
                .producer
                .filter(|(_, epoch)| *epoch < i16::MAX - 1)
                .map(|(id, epoch)| (id, epoch + 1));
        }
        self.producer.is_some()
    }

    /// Returns the refusals, each with the source offsets that it concerns.
    pub(crate) async fn send(
        &self,
        leaders: &Leaders,
        outgoing: &Outgoing,
    ) -> Vec<(Refused, Vec<i64>)> {
        let (id, epoch) = self.producer.unwrap_or((-1, -1));
        let appends = outgoing.0.iter().map(|(partition, records)| async move {
            let mut builder = Builder::default().producer(id, epoch, 0);
            for record in records {
                builder.push_record(record);
            }
            let refused = leaders.append(*partition, builder.build()?).await.err()?;
            Some((
                refused,
                records.iter().map(|record| record.offset.0).collect(),
            ))
        });
        join_all(appends).await.into_iter().flatten().collect()
    }

    pub(crate) fn finish(&mut self, end: i64) {
        (self.next, self.pending) = (end, None);
    }
}

impl Outgoing {
    pub(crate) fn add(&mut self, destination: TopicPartition, record: Record) {
        self.0.entry(destination).or_default().push(record);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn digest(&self) -> u64 {
        let mut hasher = SipHasher13::new();
        for (destination, records) in &self.0 {
            hasher.write(destination.topic.0.as_bytes());
            hasher.write(&destination.partition.to_be_bytes());
            records
                .iter()
                .for_each(|record| hasher.write(&record.offset.0.to_be_bytes()));
        }
        hasher.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_step_keeps_its_epoch() {
        let mut transfer = Transfer::default();
        assert!(!transfer.plan((10, 1)));
        transfer.producer = Some((7, 0));
        let mut epochs = Vec::new();
        for step in [(10, 1), (10, 2), (10, 2), (9, 2)] {
            assert!(transfer.plan(step));
            epochs.extend(transfer.producer.map(|(_, epoch)| epoch));
        }
        assert_eq!((epochs, transfer.limit()), (vec![0, 1, 1, 2], 9));
        transfer.finish(9);
        transfer.producer = Some((7, i16::MAX - 1));
        assert!(!transfer.plan((20, 3)));
    }
}
