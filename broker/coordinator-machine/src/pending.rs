//! Offsets that were committed inside a transaction, until its marker makes them final or drops them (KIP-447).
//!
//! Of two commits for one partition, the one that is later in the log wins, whichever transaction ends first. Compaction
//! keeps that same record.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::batch::txn::{Marker, Producer};

use super::{Committed, Error, GroupId, OffsetKey};

/// Producers whose last marker is remembered in one partition. The older half is forgotten beyond that.
const PRODUCERS_MAX: usize = 1 << 14;
/// Kafka remembers an idle producer for this long by default (`producer.id.expiration.ms`).
const KAFKA_EXPIRATION_MS: i64 = 24 * 60 * 60 * 1000;

/// The transaction of an offset commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transactional {
    pub producer: Producer,
    /// With transaction version 1: the producer's last marker before the transaction coordinator confirmed the transaction.
    /// A newer marker has ended that transaction. With version 2 every marker raises the epoch, so this is `None`.
    pub verified_after: Option<LastMarker>,
}

/// Identifies the newest marker of a producer. The default stands for no marker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastMarker {
    count: u64,
    timestamp: i64,
}

#[derive(Debug)]
struct Entry {
    producer_id: i64,
    /// `None` once a commit that is later in the log has become final.
    value: Option<Committed>,
}

#[derive(Debug)]
struct Fence {
    epoch: i16,
    coordinator_epoch: i32,
    last: LastMarker,
}

/// The pending offsets of one partition of `__consumer_offsets`.
#[derive(Debug, Default)]
pub(super) struct Pending {
    /// The entries of a key are in the order of the log.
    entries: BTreeMap<OffsetKey, Vec<Entry>>,
    /// The epoch and the keys of each open transaction, by producer id.
    open: BTreeMap<i64, (i16, BTreeSet<OffsetKey>)>,
    fences: BTreeMap<i64, Fence>,
    /// The producers that were forgotten earlier than Kafka forgets them.
    pub(super) evicted: u64,
}

impl Pending {
    pub(super) fn check_commit(&self, commit: Transactional) -> Result<(), Error> {
        self.check_epoch(commit.producer)?;
        let last = self.last_marker(commit.producer.id);
        if commit.verified_after.is_some_and(|seen| seen != last) {
            return Err(Error::TransactionEnded);
        }
        Ok(())
    }

    pub(super) fn check_marker(&self, marker: Marker) -> Result<(), Error> {
        self.check_epoch(marker.producer)?;
        let open = self.open.get(&marker.producer.id);
        // The open transaction already has the marker's epoch, so it began after the marker (KIP-1228).
        if marker.raises_epoch && open.is_some_and(|(epoch, _)| *epoch == marker.producer.epoch) {
            return Err(Error::InvalidProducerEpoch);
        }
        let fence = self.fences.get(&marker.producer.id);
        if fence.is_some_and(|fence| marker.coordinator_epoch < fence.coordinator_epoch) {
            return Err(Error::CoordinatorFenced);
        }
        Ok(())
    }

    fn check_epoch(&self, producer: Producer) -> Result<(), Error> {
        let of_marker = self.fences.get(&producer.id).map(|fence| fence.epoch);
        let of_commit = self.open.get(&producer.id).map(|(epoch, _)| *epoch);
        if Some(producer.epoch) < of_marker.max(of_commit) {
            return Err(Error::InvalidProducerEpoch);
        }
        Ok(())
    }

    pub(super) fn last_marker(&self, producer_id: i64) -> LastMarker {
        let fence = self.fences.get(&producer_id);
        fence.map(|fence| fence.last).unwrap_or_default()
    }

    pub(super) fn add(&mut self, producer: Producer, key: &OffsetKey, value: &Committed) {
        let (epoch, keys) = self.open.entry(producer.id).or_default();
        *epoch = producer.epoch;
        keys.insert(key.clone());
        let entries = self.entries.entry(key.clone()).or_default();
        entries.retain(|entry| entry.producer_id != producer.id);
        entries.push(Entry {
            producer_id: producer.id,
            value: Some(value.clone()),
        });
    }

    /// A commit outside any transaction replaces the pending values of its key.
    pub(super) fn supersede(&mut self, key: &OffsetKey) {
        for entry in self.entries.get_mut(key).into_iter().flatten() {
            entry.value = None;
        }
    }

    pub(super) fn remove(&mut self, key: &OffsetKey) {
        self.entries.remove(key);
    }

    /// Ends the producer's transaction. Returns the offsets that become final.
    pub(super) fn end(&mut self, marker: Marker, timestamp: i64) -> Vec<(OffsetKey, Committed)> {
        self.fence(marker, timestamp);
        let id = marker.producer.id;
        let mut finals = Vec::new();
        for key in self.open.remove(&id).unwrap_or_default().1 {
            let Some(entries) = self.entries.get_mut(&key) else {
                continue;
            };
            let Some(at) = entries.iter().position(|entry| entry.producer_id == id) else {
                continue;
            };
            let value = entries.remove(at).value.filter(|_| marker.is_commit);
            if value.is_some() {
                entries
                    .iter_mut()
                    .take(at)
                    .for_each(|earlier| earlier.value = None);
            }
            if entries.is_empty() {
                self.entries.remove(&key);
            }
            finals.extend(value.map(|value| (key, value)));
        }
        finals
    }

    fn fence(&mut self, marker: Marker, timestamp: i64) {
        let id = marker.producer.id;
        if self.fences.len() >= PRODUCERS_MAX && !self.fences.contains_key(&id) {
            let age = |(id, fence): (&i64, &Fence)| (fence.last.timestamp, *id);
            let mut ages: Vec<_> = self.fences.iter().map(age).collect();
            let (older, ..) = ages.select_nth_unstable(PRODUCERS_MAX / 2);
            for (last_ms, id) in older {
                self.evicted += u64::from(timestamp.saturating_sub(*last_ms) < KAFKA_EXPIRATION_MS);
                self.fences.remove(id);
            }
        }
        let count = self.last_marker(id).count + 1;
        let fence = Fence {
            epoch: marker.producer.epoch,
            coordinator_epoch: marker.coordinator_epoch,
            last: LastMarker { count, timestamp },
        };
        self.fences.insert(id, fence);
    }

    pub(super) fn contains(&self, key: &OffsetKey) -> bool {
        self.entries.contains_key(key)
    }

    fn of_group<'a>(
        &'a self,
        group: &GroupId,
    ) -> impl Iterator<Item = (&'a OffsetKey, &'a Vec<Entry>)> + use<'a> {
        let first = OffsetKey {
            group: Arc::clone(group),
            topic: Arc::default(),
            partition: i32::MIN,
        };
        let group = Arc::clone(group);
        self.entries
            .range(first..)
            .take_while(move |(key, _)| key.group == group)
    }

    pub(super) fn keys<'a>(
        &'a self,
        group: &GroupId,
    ) -> impl Iterator<Item = &'a OffsetKey> + use<'a> {
        self.of_group(group).map(|(key, _)| key)
    }

    /// The values of a group that can still become final.
    pub(super) fn values<'a>(
        &'a self,
        group: &GroupId,
    ) -> impl Iterator<Item = (&'a OffsetKey, &'a Committed)> + use<'a> {
        self.of_group(group).flat_map(|(key, entries)| {
            entries
                .iter()
                .filter_map(move |entry| Some((key, entry.value.as_ref()?)))
        })
    }
}

#[cfg(test)]
mod tests;
