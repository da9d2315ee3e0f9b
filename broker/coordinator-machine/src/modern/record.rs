//! The records of consumer groups and share groups, and their replay.
//!
//! Compaction keeps only the last record of each key, so replay accepts them in any order.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::member::Member;
use super::{Cluster, Current, GroupKind, ModernGroup, Partitions, Profile, Progress};
use crate::{GroupId, MemberId, Record};

/// One record of a group. A value of `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// Its tombstone removes the group.
    Epoch(Option<GroupEpoch>),
    /// Its tombstone removes the member.
    Profile(MemberId, Option<Profile>),
    TargetEpoch(Option<TargetEpoch>),
    Target(MemberId, Option<Partitions>),
    Current(MemberId, Option<Current>),
    Pattern(Arc<str>, Option<Resolution>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupEpoch {
    pub epoch: i32,
    /// A hash of the subscribed topics as they were at this epoch.
    pub topics_hash: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetEpoch {
    /// The group epoch for which the targets were computed.
    pub epoch: i32,
    /// 0 if no assignor has run.
    pub assigned_ms: i64,
}

/// The topics that a regular expression matched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolution {
    pub topics: BTreeSet<Arc<str>>,
    /// The [`Cluster::version`] that was searched.
    pub version: u64,
    pub resolved_ms: i64,
}

impl Entry {
    pub fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Epoch(None)
                | Self::Profile(_, None)
                | Self::TargetEpoch(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
                | Self::Pattern(_, None)
        )
    }

    /// The tombstones of a member, in the order that Kafka's replay demands.
    pub(super) fn removal_of(id: &MemberId) -> [Self; 3] {
        [
            Self::Current(id.clone(), None),
            Self::Target(id.clone(), None),
            Self::Profile(id.clone(), None),
        ]
    }

    pub(super) fn all_of(member: &Member) -> [Self; 3] {
        [
            Self::Profile(member.id.clone(), Some(member.profile.clone())),
            Self::Target(member.id.clone(), Some(member.target.clone())),
            Self::Current(member.id.clone(), Some(member.current.clone())),
        ]
    }
}

impl ModernGroup {
    /// Applies a record to the group in `slot`. The indexes are wrong until [`Self::lead`].
    pub(crate) fn replay(slot: &mut Option<Box<Self>>, kind: GroupKind, entry: &Entry) {
        if slot.as_ref().is_none_or(|group| group.kind != kind) {
            if entry.is_tombstone() {
                return;
            }
            *slot = Some(Box::new(Self::new(kind)));
        }
        let Some(group) = slot else { return };
        match entry {
            Entry::Epoch(None) => *slot = None,
            Entry::Epoch(Some(epoch)) => group.epoch = *epoch,
            Entry::TargetEpoch(Some(target)) => group.target = *target,
            Entry::Profile(id, None) => drop(group.members.remove(id)),
            Entry::Profile(id, Some(profile)) => group.replayed(id).profile = profile.clone(),
            Entry::Target(id, Some(target)) => group.replayed(id).target = target.clone(),
            Entry::Current(id, Some(current)) => group.replayed(id).current = current.clone(),
            Entry::Pattern(pattern, None) => drop(group.resolutions.remove(pattern)),
            Entry::Pattern(pattern, Some(found)) => {
                group.resolutions.insert(pattern.clone(), found.clone());
            }
            // The tombstone of the member or the group follows in the same batch.
            Entry::TargetEpoch(None) | Entry::Target(_, None) | Entry::Current(_, None) => {}
        }
    }

    fn replayed(&mut self, id: &MemberId) -> &mut Member {
        let entry = self.members.entry(id.clone());
        entry.or_insert_with(|| Member::new(id.clone()))
    }

    /// Ends the replay: builds the indexes and starts every member's timers.
    pub(crate) fn lead(&mut self, id: &GroupId, cluster: &dyn Cluster, now_ms: i64) {
        let group_timeout_ms = cluster.timing(self.kind, id).session_timeout_ms;
        self.index = super::group::Index::default();
        for (_, mut member) in std::mem::take(&mut self.members) {
            let classic = member.profile.classic.as_ref();
            let timeout_ms = classic.map_or(group_timeout_ms, |c| c.session_timeout_ms);
            member.session_deadline_ms = now_ms + i64::from(timeout_ms);
            let is_timed = classic.is_none() && !member.is_away();
            member.rebalance_deadline_ms = (is_timed
                && member.current.progress == Progress::Revoking)
                .then(|| now_ms + i64::from(member.profile.rebalance_timeout_ms));
            self.wake_by(member.deadline_ms());
            self.put(member);
        }
    }

    /// The records that remove the whole group.
    pub(crate) fn tombstones(&self, id: &GroupId) -> impl Iterator<Item = Record> {
        let members = self.members.keys().flat_map(Entry::removal_of);
        let patterns = self.resolutions.keys();
        members
            .chain(patterns.map(|pattern| Entry::Pattern(pattern.clone(), None)))
            .chain([Entry::TargetEpoch(None), Entry::Epoch(None)])
            .map(move |entry| Record::Modern {
                group: id.clone(),
                kind: self.kind,
                entry,
            })
    }
}
