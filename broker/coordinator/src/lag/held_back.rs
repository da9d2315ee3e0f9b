//! Names the transactions that hold back a partition's last stable offset.
//!
//! A partition knows only the producer id. The transactional id comes from the transaction coordinators.

use std::collections::{BTreeSet, HashMap};

use api::admin::{Group, OpenTransaction};
use broker_peer::Service;
use bytes::{BufMut, BytesMut};
use futures::future::join_all;
use model::Offset;

use super::position::HeldBack;
use crate::Inner;

/// The first byte of a request to [`Service::Transactions`]. Producer ids of 8 bytes each follow. The reply is a JSON array
/// of pairs: a producer id that the broker coordinates, and its transactional id.
pub const NAME_PRODUCERS: u8 = 3;

/// A transaction is reported once it has held back a partition for this long. Shorter waits are normal.
const REPORT_AFTER_MS: i64 = 5000;

/// The first offset of the transaction that was seen last, and the time when it was first seen. The timestamps of its
/// records are no measure, because the producer chooses them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Seen(Option<(Offset, i64)>);

impl Seen {
    pub(super) fn observe(
        &mut self,
        held_back: Option<HeldBack>,
        now_ms: i64,
    ) -> Option<OpenTransaction> {
        let before = self.0.take();
        let by = held_back?;
        let same = before.filter(|(offset, _)| *offset == by.first_offset);
        let (_, since_ms) = *self.0.insert(same.unwrap_or((by.first_offset, now_ms)));
        let age_ms = now_ms.saturating_sub(since_ms);
        (age_ms >= REPORT_AFTER_MS).then(|| OpenTransaction {
            producer_id: by.producer_id,
            transactional_id: None,
            first_offset: by.first_offset.0,
            records: by.records,
            seconds: std::time::Duration::from_millis(age_ms.unsigned_abs()).as_secs_f64(),
        })
    }
}

/// Fills in the transactional ids. Asks no broker while no transaction is reported.
pub(super) async fn name(inner: &Inner, groups: &mut [Group]) {
    let partitions = groups.iter_mut().flat_map(|group| &mut group.partitions);
    let open: Vec<_> = partitions.filter_map(|p| p.held_back_by.as_mut()).collect();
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
        let mut seconds = |held_back, now_ms| seen.observe(held_back, now_ms).map(|by| by.seconds);
        assert_eq!(seconds(at(1), 0), None);
        assert_eq!(seconds(at(2), 6000), None);
        assert_eq!(seconds(at(2), 12_000), Some(6.0));
        assert_eq!(seconds(None, 18_000), None);
        assert_eq!(seconds(at(2), 24_000), None);
    }
}
