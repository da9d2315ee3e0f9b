//! Finds the groups' offsets for one topic in a copy of a partition of `__consumer_offsets`, without a coordinator.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_coordinator_machine::{GroupId, Record};
use model::TopicId;
use model::batch::Batch;
use model::batch::txn::{Marker, Producer};

use crate::record;

/// By group and partition.
type Offsets = BTreeMap<(GroupId, i32), i64>;

#[derive(Debug)]
pub struct StoredOffsets {
    name: Arc<str>,
    id: TopicId,
    committed: Offsets,
    /// Of open transactions, by producer id.
    pending: BTreeMap<i64, (Producer, Offsets)>,
}

impl StoredOffsets {
    pub fn new(name: Arc<str>, id: TopicId) -> Self {
        Self {
            name,
            id,
            committed: Offsets::new(),
            pending: BTreeMap::new(),
        }
    }

    /// Takes in the next batch. It skips a record that cannot be decoded, as a coordinator does.
    pub fn load(&mut self, batch: &Batch) {
        if batch.header.is_control() {
            if let Some(marker) = Marker::of(batch)
                && let Some((_, offsets)) = self.pending.remove(&marker.producer.id)
                && marker.is_commit
            {
                self.committed.extend(offsets);
            }
            return;
        }
        for stored in batch.records().map_while(Result::ok) {
            let decoded = record::decode(stored.key.as_ref(), stored.value.as_ref());
            let Ok(Some(Record::Offset { key, value })) = decoded else {
                continue;
            };
            if key.topic != self.name {
                continue;
            }
            let place = (key.group, key.partition);
            let value = value.filter(|of| [self.id, TopicId::default()].contains(&of.topic_id));
            if let Some(value) = value.as_ref().filter(|_| batch.header.is_transactional()) {
                let producer = batch.header.producer();
                let open = self.pending.entry(producer.id);
                let (_, offsets) = open.or_insert_with(|| (producer, Offsets::new()));
                offsets.insert(place, value.offset);
                continue;
            }
            for (_, offsets) in self.pending.values_mut() {
                offsets.remove(&place);
            }
            match value {
                Some(value) => self.committed.insert(place, value.offset),
                None => self.committed.remove(&place),
            };
        }
    }

    /// The offsets by group and partition. `is_committed` decides the transactions that are still open.
    pub fn finish(
        mut self,
        is_committed: impl Fn(Producer) -> bool,
    ) -> BTreeMap<(GroupId, i32), i64> {
        for (producer, offsets) in self.pending.into_values() {
            if is_committed(producer) {
                self.committed.extend(offsets);
            }
        }
        self.committed
    }
}

#[cfg(test)]
mod tests {
    use broker_coordinator_machine::{Committed, OffsetKey};
    use model::batch::Builder;
    use uuid::Uuid;

    use super::*;

    const TOPIC: TopicId = TopicId(Uuid::from_u128(1));

    fn commit(group: &str, topic_id: TopicId, offset: Option<i64>, producer: Option<i64>) -> Batch {
        let key = OffsetKey {
            group: group.into(),
            topic: "orders".into(),
            partition: 0,
        };
        let value = offset.map(|offset| Committed {
            offset,
            leader_epoch: -1,
            metadata: "".into(),
            commit_ms: 0,
            expire_ms: None,
            topic_id,
        });
        let (key, value) = record::encode(&Record::Offset { key, value }).unwrap();
        let mut builder = match producer {
            Some(id) => Builder::default().producer(id, 0, 0).transactional(),
            None => Builder::default(),
        };
        builder.push(0, Some(&key), value.as_deref());
        Batch::parse(&builder.build().unwrap()).unwrap()
    }

    fn marker(id: i64, is_commit: bool) -> Batch {
        let marker = Marker {
            producer: Producer { id, epoch: 0 },
            is_commit,
            coordinator_epoch: 0,
            raises_epoch: false,
        };
        Batch::parse(&marker.batch(0)).unwrap()
    }

    #[test]
    fn only_the_newest_committed_offset_in_that_topic_counts() {
        let mut stored = StoredOffsets::new("orders".into(), TOPIC);
        for batch in [
            commit("deleted", TOPIC, Some(1), None),
            commit("deleted", TOPIC, None, None),
            commit("earlier topic", TopicId(Uuid::from_u128(2)), Some(1), None),
            commit("aborted", TOPIC, Some(1), None),
            commit("aborted", TOPIC, Some(2), Some(1)),
            marker(1, false),
            commit("committed", TOPIC, Some(3), Some(2)),
            commit("overtaken", TOPIC, Some(4), Some(2)),
            commit("overtaken", TOPIC, Some(5), None),
            marker(2, true),
            commit("decided", TOPIC, Some(6), Some(3)),
            commit("open", TOPIC, Some(7), Some(4)),
        ] {
            stored.load(&batch);
        }
        let offsets = stored.finish(|producer| producer.id == 3);
        let offsets = offsets
            .iter()
            .map(|((group, _), offset)| (&**group, *offset));
        let expected = [
            ("aborted", 1),
            ("committed", 3),
            ("decided", 6),
            ("overtaken", 5),
        ];
        assert_eq!(Vec::from_iter(offsets), expected);
    }
}
