//! Replicas whose broker has restarted while the partition counted on them. This holds from level 10 on.
//!
//! Such a replica had every acknowledged record. Its broker reports how much of that it has [`Kept`]. The replica stays in
//! the ISR or among the eligible replicas only if it has kept all. In either case it leads only after the controller has
//! compared the logs ([`super::longest`]), because a broker cannot always know that its directory is an older copy.
//!
//! The note ends when the high watermark may move again, or when the replica is back in the ISR of a leader.

use model::{BrokerId, TopicId};
use serde::{Deserialize, Serialize};

use super::image::{ConfigResource, Image, Partition};
use super::{eligible, partition, recovery};

/// How much of its last life's records a broker has, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kept {
    /// The files are a copy, or are of another life.
    Unknown,
    /// The machine has rebooted, or the volume was mounted again.
    Synced,
    /// The broker stopped in order, or the page cache has outlived its process.
    All,
}

/// A broker's report on its last life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastLife {
    /// The broker epoch of that life.
    pub epoch: i64,
    pub kept: Kept,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restarted {
    pub broker: BrokerId,
    /// The least of all its restarts.
    pub kept: Kept,
}

impl Image {
    /// Whether the controller compares logs before a restarted or lagging replica leads.
    pub fn compares_logs(&self) -> bool {
        self.level >= recovery::LEVEL && self.keeps_eligible()
    }

    /// Whether a topic has its own `flush.messages=1`. A broker's default may have been another before its restart.
    pub(super) fn syncs_first(&self, topic: &ConfigResource) -> bool {
        let configs = self.configs.get(topic);
        let value = configs.and_then(|configs| configs.get("flush.messages"));
        value.is_some_and(|value| {
            value
                .trim()
                .parse()
                .is_ok_and(|messages: i64| messages <= 1)
        })
    }
}

impl Partition {
    /// `None` unless the replica is among [`Partition::restarted`].
    pub fn kept_by(&self, id: BrokerId) -> Option<Kept> {
        let found = self.restarted.iter().find(|one| one.broker == id);
        found.map(|one| one.kept)
    }

    /// Whether a clean election may need the replica's log.
    pub fn is_candidate(&self, id: BrokerId) -> bool {
        self.counts_on(id) || self.kept_by(id).is_some()
    }

    /// The candidates outside the ISR. None of them may give up records without resigning.
    pub fn reserves(&self) -> Vec<BrokerId> {
        let is_reserve = |id: &BrokerId| self.is_candidate(*id) && !self.isr.contains(id);
        self.replicas.iter().copied().filter(is_reserve).collect()
    }
}

/// The broker has registered again with the same data directory.
pub(super) fn note(image: &mut Image, id: BrokerId, kept: Kept) {
    partition::withdraw(image, id);
    // Every partition epoch grows, which makes proposals and log ends of the last life stale.
    for (topic, number) in partition::all(image, |p| p.replicas.contains(&id)) {
        let Ok(before) = partition::find(image, topic, number) else {
            continue;
        };
        let mut after = before.clone();
        after.partition_epoch += 1;
        if before.is_candidate(id) && before.replicas.len() > 1 {
            let kept = before.kept_by(id).map_or(kept, |earlier| earlier.min(kept));
            after.restarted.retain(|one| one.broker != id);
            after.restarted.push(Restarted { broker: id, kept });
            if kept != Kept::All {
                after.isr.retain(|member| *member != id);
                after.elr.retain(|member| *member != id);
            }
        }
        partition::replace(image, topic, number, after);
    }
}

/// A topic has got `flush.messages=1`.
pub(super) fn flush_rule_changed(image: &mut Image, resource: &ConfigResource) {
    let ConfigResource::Topic(name) = resource else {
        return;
    };
    let topic = image
        .topic_names
        .get(name)
        .and_then(|id| image.topics.get(id));
    let Some(topic) = topic.filter(|_| image.compares_logs()).cloned() else {
        return;
    };
    for (topic, number) in partition::of(&topic, |p| p.leader.is_none() || !p.restarted.is_empty())
    {
        partition::change(image, topic, number, |changed| {
            changed.has_new_flush_rule = true
        });
    }
}

/// Ends the notes that a change outdates. `after` has its eligible replicas. `forgot` has lost its log.
pub(super) fn carry(
    image: &Image,
    topic: TopicId,
    before: &Partition,
    after: &mut Partition,
    forgot: Option<BrokerId>,
) {
    after.accepts_loss &= after.leader.is_none();
    if after.restarted.is_empty() {
        after.has_new_flush_rule &= after.leader.is_none();
        return;
    }
    let mut restarted = std::mem::take(&mut after.restarted);
    if eligible::outdates_others(image, topic, before, after) {
        after.has_new_flush_rule = false;
        return;
    }
    restarted.retain(|&Restarted { broker, kept }| {
        let has_rejoined = after.leader.is_some() && after.isr.contains(&broker);
        after.replicas.contains(&broker)
            && forgot != Some(broker)
            && !has_rejoined
            && (kept != Kept::All || after.counts_on(broker))
    });
    let is_unsure = |id: &BrokerId| {
        let mut all = restarted.iter();
        all.any(|one| one.broker == *id && one.kept != Kept::All)
    };
    after.elr.retain(|id| !is_unsure(id));
    after.restarted = restarted;
}
