//! Names the transactions that hold back a partition's last stable offset.
//!
//! A partition knows only the producer id. The transactional id comes from the transaction coordinators.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use api::admin::{Group, OpenTransaction};
use broker_peer::Service;
use bytes::{BufMut, BytesMut};
use futures::future::join_all;
use machine::metadata::image::Image;
use model::TopicPartition;

use super::position::HeldBack;
use crate::Inner;

/// The first byte of a request to [`Service::Transactions`]. Producer ids of 8 bytes each follow. The reply is a JSON array
/// of pairs: a producer id that the broker coordinates, and its transactional id.
pub const NAME_PRODUCERS: u8 = 3;

/// A transaction is reported once it has held back a partition for this long. Shorter waits are normal.
const REPORT_AFTER_MS: i64 = 5000;

/// The transaction that holds back each partition, and the time when it was first seen there. The timestamps of its
/// records are no measure, because the producer chooses them.
#[derive(Debug, Default)]
pub(super) struct Seen(HashMap<TopicPartition, (HeldBack, i64)>);

impl Seen {
    /// Takes in one measurement, and forgets the partitions that it lacks.
    pub(super) fn observe(
        &mut self,
        held: impl Iterator<Item = (TopicPartition, HeldBack)>,
        now_ms: i64,
    ) {
        let dated = held.map(|(place, by)| {
            let same =
                (self.0.get(&place)).filter(|(before, _)| before.first_offset == by.first_offset);
            (place, (by, same.map_or(now_ms, |(_, since_ms)| *since_ms)))
        });
        self.0 = dated.collect();
    }

    /// The transactions to report for the partitions that `group` has committed on or reads.
    pub(super) fn holding_back(
        &self,
        group: &Group,
        image: &Image,
        now_ms: i64,
    ) -> Vec<OpenTransaction> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let mut partitions = group.uncommitted();
        partitions.extend(
            group
                .partitions
                .iter()
                .map(|p| (p.topic.as_str(), p.partition)),
        );
        let reported = partitions.into_iter().filter_map(|(name, partition)| {
            let topic = *image.topic_names.get(name)?;
            let (by, age) = self.lasting(TopicPartition { topic, partition }, now_ms)?;
            Some(OpenTransaction {
                topic: name.to_owned(),
                partition,
                producer_id: by.producer_id,
                transactional_id: None,
                first_offset: by.first_offset.0,
                records: by.records,
                seconds: age.as_secs_f64(),
            })
        });
        reported.collect()
    }

    fn lasting(&self, place: TopicPartition, now_ms: i64) -> Option<(HeldBack, Duration)> {
        let (by, since_ms) = *self.0.get(&place)?;
        let age_ms = now_ms.saturating_sub(since_ms);
        (age_ms >= REPORT_AFTER_MS).then(|| (by, Duration::from_millis(age_ms.unsigned_abs())))
    }
}

/// Fills in the transactional ids. Asks no broker while no transaction is reported.
pub(super) async fn name(inner: &Inner, groups: &mut [Group]) {
    let open: Vec<_> = groups
        .iter_mut()
        .flat_map(|group| &mut group.held_back_by)
        .collect();
    if open.is_empty() {
        return;
    }
    let mut request = BytesMut::from(&[NAME_PRODUCERS][..]);
    for id in open
        .iter()
        .map(|by| by.producer_id)
        .collect::<BTreeSet<_>>()
    {
        request.put_i64(id);
    }
    let (request, image) = (request.freeze(), inner.metadata.image());
    let serving = image.brokers.values().filter(|broker| !broker.fenced);
    let calls: Vec<_> = serving
        .map(|broker| {
            inner
                .mesh
                .call(broker.id, Service::Transactions, request.clone())
        })
        .collect();
    let replies = join_all(calls).await.into_iter().flatten();
    let names: HashMap<i64, String> = replies
        .flat_map(|json| serde_json::from_slice::<Vec<(i64, String)>>(&json).unwrap_or_default())
        .collect();
    for by in open {
        by.transactional_id = names.get(&by.producer_id).cloned();
    }
}

#[cfg(test)]
mod tests {
    use model::{Offset, TopicId};

    use super::*;

    #[test]
    fn only_a_transaction_that_stays_at_the_last_stable_offset_is_reported() {
        let at = |offset| {
            Some(HeldBack {
                producer_id: 7,
                first_offset: Offset(offset),
                records: 3,
            })
        };
        let mut seen = Seen::default();
        let place = TopicPartition {
            topic: TopicId::default(),
            partition: 0,
        };
        let mut seconds = |held_back: Option<HeldBack>, now_ms| {
            seen.observe(held_back.map(|by| (place, by)).into_iter(), now_ms);
            seen.lasting(place, now_ms).map(|(_, age)| age.as_secs())
        };
        assert_eq!(seconds(at(1), 0), None);
        assert_eq!(seconds(at(2), 6000), None);
        assert_eq!(seconds(at(2), 12_000), Some(6));
        assert_eq!(seconds(None, 18_000), None);
        assert_eq!(seconds(at(2), 24_000), None);
    }
}
