//! Moves one member's current assignment towards its target.

use std::collections::{BTreeMap, BTreeSet};

use model::{TopicId, TopicPartition};

use super::member::Member;
use super::{Change, Current, Entry, GroupKind, Partitions, Progress};

impl Change<'_> {
    /// `owned` is the member's own list, if it sent one. Returns whether its assigned partitions changed.
    pub(super) fn reconcile(
        &mut self,
        id: &str,
        owned: Option<&Partitions>,
        has_resubscribed: bool,
    ) -> bool {
        let Some(member) = self.group.members.get(id) else {
            return false;
        };
        let next = match self.next(member, owned, has_resubscribed) {
            Some(next) if next != member.current => next,
            _ => return false,
        };
        let Some(mut member) = self.group.take(id) else {
            return false;
        };
        let has_changed = !next.assigned.keys().eq(member.current.assigned.keys());
        if !member.is_classic() {
            member.rebalance_deadline_ms = (next.progress == Progress::Revoking)
                .then(|| self.now_ms + i64::from(member.profile.rebalance_timeout_ms));
            self.group.wake_by(member.deadline_ms());
        }
        member.current = next.clone();
        self.write(Entry::Current(member.id.clone(), Some(next)));
        self.group.put(member);
        has_changed
    }

    /// `None` if the member certainly stays as it is.
    fn next(
        &self,
        member: &Member,
        owned: Option<&Partitions>,
        has_resubscribed: bool,
    ) -> Option<Current> {
        let current = &member.current;
        if current.progress == Progress::Revoking && still_owns(owned, &current.revoking) {
            return has_resubscribed.then(|| self.revoke_unsubscribed(member));
        }
        let is_settled = member.is_reconciled(self.group.target.epoch);
        if !has_resubscribed && (is_settled || self.is_blocked(member)) {
            return None;
        }
        let subscribed = self.subscribed_ids(member);
        let is_wanted =
            |p: &TopicPartition| subscribed.contains(&p.topic) && member.target.contains(p);
        let (mut assigned, revoking): (BTreeMap<_, _>, BTreeMap<_, _>) =
            (current.assigned.clone().into_iter()).partition(|(p, _)| is_wanted(p));
        let is_exclusive = self.group.kind == GroupKind::Consumer;
        if is_exclusive && !revoking.is_empty() && still_owns(owned, &revoking) {
            return Some(Current {
                epoch: current.epoch,
                previous_epoch: current.epoch,
                progress: Progress::Revoking,
                assigned,
                revoking,
            });
        }
        let epoch = self.group.target.epoch;
        let mut progress = Progress::Stable;
        for partition in member.target.iter().filter(|p| is_wanted(p)) {
            if assigned.contains_key(partition) {
                continue;
            }
            if self.group.is_held(partition) && !current.revoking.contains_key(partition) {
                progress = Progress::Waiting;
            } else {
                // The records of a share group have no epoch for each partition.
                assigned.insert(*partition, if is_exclusive { epoch } else { 0 });
            }
        }
        let is_same = (epoch, progress) == (current.epoch, current.progress);
        (!is_same || assigned != current.assigned).then(|| Current {
            epoch,
            previous_epoch: current.epoch,
            progress,
            assigned,
            revoking: BTreeMap::new(),
        })
    }

    /// The member waits at the newest epoch, and other members hold all partitions that it lacks.
    pub(super) fn is_blocked(&self, member: &Member) -> bool {
        let current = &member.current;
        let mut missing = (member.target.iter()).filter(|p| !current.assigned.contains_key(p));
        current.progress == Progress::Waiting
            && current.epoch == self.group.target.epoch
            && missing.all(|partition| self.group.is_held(partition))
    }

    /// Adds the partitions of topics that the member no longer subscribes to, to a revocation under way.
    fn revoke_unsubscribed(&self, member: &Member) -> Current {
        let subscribed = self.subscribed_ids(member);
        let mut next = member.current.clone();
        next.assigned.retain(|partition, epoch| {
            let is_kept = subscribed.contains(&partition.topic);
            if !is_kept {
                next.revoking.insert(*partition, *epoch);
            }
            is_kept
        });
        next
    }

    fn subscribed_ids(&self, member: &Member) -> BTreeSet<TopicId> {
        let names = self.group.topics_of(&member.profile);
        let topics = names.filter_map(|name| self.cluster.topic(name));
        topics.map(|topic| topic.id).collect()
    }
}

/// A member that sends no list has released nothing.
fn still_owns(owned: Option<&Partitions>, revoking: &BTreeMap<TopicPartition, i32>) -> bool {
    owned.is_none_or(|owned| revoking.keys().any(|partition| owned.contains(partition)))
}
