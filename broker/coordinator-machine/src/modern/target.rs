//! The group epoch, and the target assignment that belongs to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::TopicPartition;

use super::assignor::{Candidate, Problem};
use super::{Change, Entry, GroupEpoch, TargetEpoch, TopicShape};
use crate::MemberId;

impl Change<'_> {
    /// Starts a new group epoch if `is_outdated`, or if a subscribed topic has changed.
    pub(super) fn update_epoch(&mut self, is_outdated: bool) {
        let version = Some(self.cluster.version());
        if !is_outdated && self.group.checked_version == version {
            return;
        }
        self.group.checked_version = version;
        let topics_hash = self.topics_hash();
        if is_outdated || topics_hash != self.group.epoch.topics_hash {
            let epoch = self.group.epoch.epoch.checked_add(1).unwrap_or(1);
            self.group.epoch = GroupEpoch { epoch, topics_hash };
            self.write(Entry::Epoch(Some(self.group.epoch)));
        }
    }

    /// The time until new targets may be computed. `None` if the targets are up to date.
    pub(super) fn assignment_wait_ms(&self, interval_ms: i32) -> Option<i64> {
        let target = self.group.target;
        let age_ms = self.now_ms.saturating_sub(target.assigned_ms);
        // An earlier coordinator's clock may have been ahead.
        let must_wait = target.assigned_ms != 0 && (0..i64::from(interval_ms)).contains(&age_ms);
        let wait_ms = i64::from(interval_ms).saturating_sub(age_ms);
        (self.group.epoch.epoch != target.epoch).then_some(if must_wait { wait_ms } else { 0 })
    }

    /// Runs the assignor if the targets are outdated and the assignment interval has passed.
    pub(super) fn update_targets(&mut self, interval_ms: i32) {
        if self.assignment_wait_ms(interval_ms) != Some(0) {
            return;
        }
        let assignor = self.group.assignor(&self.config.modern);
        let targets = assignor.assign(&self.problem());
        let ids: Vec<MemberId> = self.group.members.keys().cloned().collect();
        for (id, target) in ids.into_iter().zip(targets) {
            if let Some(member) = self.group.members.get_mut(&id)
                && member.target != target
            {
                member.target = target.clone();
                self.write(Entry::Target(id, Some(target)));
            }
        }
        self.group.target = TargetEpoch {
            epoch: self.group.epoch.epoch,
            assigned_ms: self.now_ms,
        };
        self.write(Entry::TargetEpoch(Some(self.group.target)));
    }

    fn problem(&self) -> Problem<'_> {
        let topics = self.subscribed_topics();
        let positions: BTreeMap<&str, usize> = topics.keys().copied().zip(0..).collect();
        let members = self.group.members.values().map(|member| {
            let names = self.group.topics_of(&member.profile);
            let known = names.filter_map(|name| positions.get(&**name).copied());
            Candidate {
                instance_id: member.profile.instance_id.as_deref(),
                rack: member.profile.rack.as_deref(),
                topics: known.collect::<BTreeSet<_>>().into_iter().collect(),
                previous: &member.target,
            }
        });
        Problem {
            members: members.collect(),
            topics: topics.into_values().collect(),
            cluster: self.cluster,
        }
    }

    /// The subscribed topics that exist.
    fn subscribed_topics(&self) -> BTreeMap<&str, TopicShape> {
        let matched = self.group.resolutions.values().flat_map(|r| &r.topics);
        let names = self.group.index.topics.keys().chain(matched);
        names
            .filter_map(|name: &Arc<str>| Some((&**name, self.cluster.topic(name)?)))
            .collect()
    }

    /// Covers the racks of replicas only if a member has a rack, so that moves do not disturb other groups.
    pub(super) fn topics_hash(&self) -> i64 {
        let mut hash = 0;
        for (name, topic) in self.subscribed_topics() {
            hash = mix(hash, name.as_bytes());
            hash = mix(hash, topic.id.0.as_bytes());
            hash = mix(hash, &topic.partitions.to_be_bytes());
            if self.group.index.members_with_rack == 0 {
                continue;
            }
            for partition in 0..topic.partitions {
                let topic = topic.id;
                let mut racks = self.cluster.racks(TopicPartition { topic, partition });
                racks.sort_unstable();
                racks.dedup();
                for rack in racks {
                    hash = mix(mix(hash, &partition.to_be_bytes()), rack.as_bytes());
                }
            }
        }
        hash
    }
}

/// FNV-1a over the bytes and a separator. The hash is stored, so it must not depend on the process.
fn mix(hash: i64, bytes: &[u8]) -> i64 {
    const PRIME: i64 = 0x100_0000_01b3;
    let step = |hash: i64, byte: &u8| (hash ^ i64::from(*byte)).wrapping_mul(PRIME);
    bytes.iter().chain(&[0xff]).fold(hash, step)
}
