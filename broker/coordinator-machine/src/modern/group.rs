//! The state of one consumer group or share group, with indexes over its members.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::TopicPartition;

use super::member::Member;
use super::{
    Assignor, GroupEpoch, GroupKind, ModernConfig, Partitions, Profile, Resolution, TargetEpoch,
};
use crate::{Condition, MemberId};

/// The epoch of a new group. It is above 0, because a member with epoch 0 is one that joins.
const FIRST_EPOCH: i32 = 1;

/// Occurrences by key. No entry is 0.
pub(super) type Counts = BTreeMap<Arc<str>, usize>;

#[derive(Clone, Debug)]
pub(crate) struct ModernGroup {
    pub(crate) kind: GroupKind,
    pub(super) epoch: GroupEpoch,
    pub(super) target: TargetEpoch,
    /// Change a member's profile or current assignment only between [`Self::take`] and [`Self::put`].
    pub(super) members: BTreeMap<MemberId, Box<Member>>,
    /// The topics that each pattern matched.
    pub(super) resolutions: BTreeMap<Arc<str>, Resolution>,
    pub(super) index: Index,
    /// The last request to resolve each pattern.
    pub(super) lookups: BTreeMap<Arc<str>, Lookup>,
    /// The cluster version for which the hash of the subscribed topics is right.
    pub(super) checked_version: Option<u64>,
    /// The time of the last record.
    pub(super) changed_ms: i64,
    /// No member has an earlier deadline. Heartbeats do not move it back, so they leave the timers alone.
    pub(super) due_ms: Option<i64>,
}

/// Derived from the members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Index {
    /// Members by instance id.
    pub(super) statics: BTreeMap<Arc<str>, MemberId>,
    pub(super) topics: Counts,
    pub(super) patterns: Counts,
    pub(super) assignors: Counts,
    /// Partitions that a member has or is revoking. Empty in a share group.
    pub(super) held: Partitions,
    pub(super) classic_members: usize,
    pub(super) members_with_rack: usize,
    pub(super) member_id_bytes: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Lookup {
    pub(super) member: MemberId,
    pub(super) at_ms: i64,
}

impl ModernGroup {
    pub(crate) fn new(kind: GroupKind) -> Self {
        Self {
            kind,
            epoch: GroupEpoch {
                epoch: FIRST_EPOCH,
                topics_hash: 0,
            },
            target: TargetEpoch {
                epoch: FIRST_EPOCH,
                assigned_ms: 0,
            },
            members: BTreeMap::new(),
            resolutions: BTreeMap::new(),
            index: Index::default(),
            lookups: BTreeMap::new(),
            checked_version: None,
            changed_ms: i64::MIN,
            due_ms: None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn next_deadline_ms(&self) -> Option<i64> {
        self.due_ms
    }

    pub(super) fn wake_by(&mut self, at_ms: i64) {
        self.due_ms = Some(self.due_ms.map_or(at_ms, |due_ms| due_ms.min(at_ms)));
    }

    pub(super) fn put(&mut self, member: Box<Member>) {
        let (index, profile) = (&mut self.index, &member.profile);
        if let Some(instance) = &profile.instance_id {
            index.statics.insert(instance.clone(), member.id.clone());
        }
        count_up(&mut index.topics, profile.topics.iter());
        count_up(&mut index.patterns, profile.pattern.iter());
        count_up(&mut index.assignors, profile.assignor.iter());
        if self.kind == GroupKind::Consumer {
            index.held.extend(member.current.held());
        }
        index.classic_members += usize::from(member.is_classic());
        index.members_with_rack += usize::from(profile.rack.is_some());
        index.member_id_bytes += member.id.len();
        self.members.insert(member.id.clone(), member);
    }

    pub(super) fn take(&mut self, id: &str) -> Option<Box<Member>> {
        let member = self.members.remove(id)?;
        let (index, profile) = (&mut self.index, &member.profile);
        if let Some(instance) = &profile.instance_id {
            index.statics.remove(instance);
        }
        count_down(&mut index.topics, profile.topics.iter());
        count_down(&mut index.patterns, profile.pattern.iter());
        count_down(&mut index.assignors, profile.assignor.iter());
        for partition in member.current.held() {
            index.held.remove(&partition);
        }
        index.classic_members -= usize::from(member.is_classic());
        index.members_with_rack -= usize::from(profile.rack.is_some());
        index.member_id_bytes -= member.id.len();
        Some(member)
    }

    pub(super) fn static_member(&self, instance: &str) -> Option<&Member> {
        let member = self.members.get(self.index.statics.get(instance)?)?;
        Some(member)
    }

    /// Whether a member has the partition or is revoking it.
    pub(super) fn is_held(&self, partition: &TopicPartition) -> bool {
        self.index.held.contains(partition)
    }

    /// The names that the profile gives, then those that its pattern matched. A name may come twice.
    pub(super) fn topics_of<'a>(
        &'a self,
        profile: &'a Profile,
    ) -> impl Iterator<Item = &'a Arc<str>> {
        let matched = self.resolution_of(profile).into_iter();
        profile.topics.iter().chain(matched.flat_map(|r| &r.topics))
    }

    pub(super) fn resolution_of(&self, profile: &Profile) -> Option<&Resolution> {
        self.resolutions.get(profile.pattern.as_ref()?)
    }

    /// The topics that any member names, or has a resolved pattern for.
    pub(crate) fn named_topics(&self) -> impl Iterator<Item = &Arc<str>> {
        let patterns = self.index.patterns.keys();
        let resolved = patterns.filter_map(|pattern| self.resolutions.get(pattern));
        (self.index.topics.keys()).chain(resolved.flat_map(|resolution| &resolution.topics))
    }

    /// A pattern that is not resolved yet may match any topic.
    pub(crate) fn subscribes_to(&self, topic: &str) -> bool {
        let may_match = |pattern| {
            let resolution = self.resolutions.get(pattern);
            resolution.is_none_or(|r| r.topics.contains(topic))
        };
        self.index.topics.contains_key(topic) || self.index.patterns.keys().any(may_match)
    }

    /// The assignor that most members ask for. A tie goes to the earlier one in the broker's list.
    pub(super) fn assignor(&self, config: &ModernConfig) -> Assignor {
        if self.kind == GroupKind::Share {
            return Assignor::Simple;
        }
        let votes = |assignor: &Assignor| self.index.assignors.get(assignor.name()).copied();
        let last_to_first = config.assignors.iter().copied().rev();
        last_to_first.max_by_key(votes).unwrap_or(Assignor::Uniform)
    }

    pub(super) fn condition(&self) -> Condition {
        let is_reconciled = |member: &Member| member.is_reconciled(self.target.epoch);
        if self.members.is_empty() {
            Condition::Empty
        } else if self.kind == GroupKind::Share {
            Condition::Stable
        } else if self.epoch.epoch != self.target.epoch {
            Condition::Assigning
        } else if self.members.values().all(|member| is_reconciled(member)) {
            Condition::Stable
        } else {
            Condition::Reconciling
        }
    }
}

fn count_up<'a>(counts: &mut Counts, keys: impl Iterator<Item = &'a Arc<str>>) {
    for key in keys {
        *counts.entry(key.clone()).or_default() += 1;
    }
}

fn count_down<'a>(counts: &mut Counts, keys: impl Iterator<Item = &'a Arc<str>>) {
    for key in keys {
        match counts.get_mut(key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(counts.remove(key)),
        }
    }
}
