//! The partitions whose older records are in the object store.
//!
//! A tiered partition's log starts at the offset that is kept here. Its manifest has the records from there to the manifest's
//! end, and the replicas have the rest. The start and that end never go back.

use model::archive::{LogKey, ManifestRef, ObjectName};
use model::{BrokerId, Epoch, Offset, TopicPartition};
use serde::{Deserialize, Serialize};

use super::archive::Archive;
use super::command::Refusal;
use super::feature::Level;
use super::image::{ConfigResource, Image, Topic};
use super::partition;

/// The level of [`Step::Producers`].
pub const PRODUCERS_LEVEL: Level = Level(11);
pub(super) const ENABLE: &str = "remote.storage.enable";
pub(super) const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
const CLEANUP_POLICY: &str = "cleanup.policy";

/// The part of one partition that the object store answers for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tier {
    /// The first offset of the log. Records below it are deleted, wherever they still lie.
    pub start: Offset,
    /// `None` while the store has no record from `start` on.
    pub manifest: Option<ManifestRef>,
}

/// A bound of the producer ids in a partition's slabs. A leader that cannot read them still takes the batches of newer producers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TieredProducers {
    /// The bound holds for the records below this offset.
    pub end: Offset,
    pub ids_below: i64,
}

/// A request of a partition's leader. A change by a former leader is skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub partition: TopicPartition,
    pub by: BrokerId,
    pub leader_epoch: Epoch,
    pub step: Step,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// `matching` is the backup's manifest, if the leader found that it matches its log. Any other one is forgotten.
    Begin {
        start: Offset,
        matching: Option<ObjectName>,
    },
    /// Deletes the records below `start`.
    Trim {
        start: Offset,
    },
    /// Gives up the records that are only in the store.
    End,
    Producers(TieredProducers),
}

impl TieredProducers {
    /// Whether no record below `end` is of this producer.
    pub fn excludes(&self, producer_id: i64, end: Offset) -> bool {
        end <= self.end && producer_id >= self.ids_below
    }
}

impl Change {
    pub(super) fn level(&self) -> Level {
        match self.step {
            Step::Producers(_) => PRODUCERS_LEVEL,
            Step::Begin { .. } | Step::Trim { .. } | Step::End => super::archive::LEVEL,
        }
    }
}

impl Tier {
    /// The store has the records below this offset.
    pub fn end(&self) -> Offset {
        self.manifest.map_or(self.start, |of| Offset(of.end))
    }

    /// A replica may delete its records below this offset, and no others. Only a local log releases delayed records, so
    /// they stay until the store has their release too.
    pub fn needed_from(&self) -> Offset {
        let waits_from = self.manifest.and_then(|of| of.waits_from).map(Offset);
        let end = self.end();
        waits_from.map_or(end, |from| from.max(self.start).min(end))
    }

    /// Whether a new manifest has every record from the start to at least the present end.
    pub(super) fn admits(&self, next: &ManifestRef) -> bool {
        self.manifest.map_or(next.start <= self.start.0, |now| {
            let is_continued = next.end > now.end || (next.end, next.epoch) == (now.end, now.epoch);
            is_continued && next.start <= now.start.max(self.start.0)
        })
    }
}

impl Archive {
    /// `None` if the partition is not tiered.
    pub fn tier(&self, partition: TopicPartition) -> Option<Tier> {
        let start = *self.tiers.get(&partition)?;
        let manifest = self.manifests.get(&LogKey::Partition(partition));
        let manifest = manifest.copied().filter(|of| of.end > start.0);
        Some(Tier { start, manifest })
    }

    pub fn tier_of(&self, log: LogKey) -> Option<Tier> {
        match log {
            LogKey::Partition(partition) => self.tier(partition),
            _ => None,
        }
    }

    /// Whether the log's manifest has records that may exist nowhere else.
    pub fn is_only_copy(&self, log: LogKey) -> bool {
        self.tier_of(log).is_some_and(|of| of.manifest.is_some())
    }
}

impl Image {
    /// Whether a partition of the topic `name` is tiered.
    pub fn has_tiers(&self, name: &str) -> bool {
        self.tiers_of(name).next().is_some()
    }

    /// The size of the slabs of the topic `name` that have tiered records.
    pub fn tiered_bytes(&self, name: &str) -> u64 {
        let manifests = self.tiers_of(name).filter_map(|tier| tier.manifest);
        manifests.map(|of| of.bytes).sum()
    }

    fn tiers_of(&self, name: &str) -> impl Iterator<Item = Tier> {
        let ranges = self.topic_names.get(name).into_iter().map(|&topic| {
            let [first, last] = [0, i32::MAX].map(|partition| TopicPartition { topic, partition });
            self.archive.tiers.range(first..=last)
        });
        ranges
            .flatten()
            .filter_map(|(at, _)| self.archive.tier(*at))
    }
}

fn names_compact(policies: &str) -> bool {
    policies.split(',').any(|policy| policy.trim() == "compact")
}

fn is_compacted(image: &Image, topic: &Topic) -> bool {
    let own = image
        .configs
        .get(&ConfigResource::Topic(topic.name.clone()));
    own.and_then(|own| own.get(CLEANUP_POLICY))
        .is_some_and(|policies| names_compact(policies))
}

/// Refuses to compact a topic with tiered records, unless the same change gives them up. A broker checks this before it
/// submits, but its image may be older than the tier.
pub(super) fn protect_configs(
    image: &Image,
    resource: &ConfigResource,
    changes: &[(String, Option<String>)],
) -> Result<(), Refusal> {
    let ConfigResource::Topic(name) = resource else {
        return Ok(());
    };
    let changed = |key: &str| changes.iter().rfind(|change| change.0 == key);
    let is_true = |key: &str| {
        let value = match changed(key) {
            Some((_, value)) => value.as_deref(),
            None => image
                .configs
                .get(resource)
                .and_then(|own| own.get(key))
                .map(|value| &**value),
        };
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    let policies = changed(CLEANUP_POLICY).and_then(|change| change.1.as_deref());
    let is_ending = is_true(DELETE_ON_DISABLE) && !is_true(ENABLE);
    if policies.is_some_and(names_compact) && image.has_tiers(name) && !is_ending {
        return Err(Refusal::InvalidConfig(format!(
            "topic {name} has tiered records and cannot be compacted; to delete them, set {ENABLE}=false and {DELETE_ON_DISABLE}=true"
        )));
    }
    Ok(())
}

/// Forgets the tiers and the manifests of a deleted topic.
pub(super) fn topic_gone(archive: &mut Archive, topic: &Topic) {
    for (partition, _) in (0..).zip(&topic.partitions) {
        let topic = topic.id;
        let at = TopicPartition { topic, partition };
        archive.tiers.remove(&at);
        archive.tiered_producers.remove(&at);
        archive.manifests.remove(&LogKey::Partition(at));
    }
}

pub(super) fn carry_out(image: &mut Image, change: Change) {
    let at = change.partition;
    let leads = partition::find(image, at.topic, at.partition)
        .is_ok_and(|of| (of.leader, of.leader_epoch) == (Some(change.by), change.leader_epoch));
    if !leads {
        return;
    }
    let topic = image.topics.get(&at.topic);
    let may_begin = topic.is_some_and(|topic| !topic.internal && !is_compacted(image, topic));
    let (archive, log) = (&mut image.archive, LogKey::Partition(at));
    match (change.step, archive.tiers.get(&at).copied()) {
        (Step::Begin { start, matching }, None) if may_begin => {
            archive.tiers.insert(at, start);
            let is_kept = |of: &ManifestRef| Some(of.object) == matching && of.start <= start.0;
            if !archive.manifests.get(&log).is_some_and(is_kept) {
                archive.manifests.remove(&log);
            }
        }
        (Step::Trim { start }, Some(before)) => {
            archive.tiers.insert(at, start.max(before));
            if !archive.is_only_copy(log) {
                archive.manifests.remove(&log);
            }
        }
        (Step::End, Some(_)) => {
            archive.tiers.remove(&at);
            archive.tiered_producers.remove(&at);
            archive.manifests.remove(&log);
        }
        (Step::Producers(bound), Some(_)) => {
            archive.tiered_producers.insert(at, bound);
            // No new block exceeds an id that this cluster has not handed out.
            if bound.ids_below <= image.next_producer_id {
                archive.new_producers_from = archive.new_producers_from.max(Some(bound.ids_below));
            }
        }
        _ => {}
    }
}
