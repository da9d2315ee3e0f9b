//! Partitions by their state, and their numbers for each broker.

use std::sync::Arc;

use imbl::OrdSet;
use model::{BrokerId, TopicPartition};

use super::Counts;
use crate::metadata::changes::Change;
use crate::metadata::image::Partition;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Partitions {
    counts: Counts<(Role, BrokerId)>,
    leaderless: OrdSet<TopicPartition>,
    moved: OrdSet<TopicPartition>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Preferred,
    Displaced,
    Lagging,
}

impl Partitions {
    /// The number of partitions whose preferred leader is `broker`.
    pub fn preferring(&self, broker: BrokerId) -> usize {
        self.counts.of(&(Role::Preferred, broker))
    }

    /// The number of those in which `broker` is in sync and does not lead.
    pub fn displacing(&self, broker: BrokerId) -> usize {
        self.counts.of(&(Role::Displaced, broker))
    }

    /// The number of replicas on `broker` that have a leader and are not in sync. Replicas that a move adds do not count.
    pub fn lagging_on(&self, broker: BrokerId) -> usize {
        self.counts.of(&(Role::Lagging, broker))
    }

    pub fn leaderless(&self) -> &OrdSet<TopicPartition> {
        &self.leaderless
    }

    /// The partitions that the controller is moving.
    pub fn moved(&self) -> &OrdSet<TopicPartition> {
        &self.moved
    }

    pub(super) fn follow(&mut self, id: TopicPartition, change: Change<&Arc<Partition>>) {
        if !roles_of(change.before).eq(roles_of(change.after)) {
            for role in roles_of(change.before) {
                self.counts.remove(&role);
            }
            for role in roles_of(change.after) {
                self.counts.add(role);
            }
        }
        follow_set(&mut self.leaderless, id, change.map(|p| p.leader.is_none()));
        follow_set(&mut self.moved, id, change.map(|p| p.moved_for.is_some()));
    }
}

fn follow_set(set: &mut OrdSet<TopicPartition>, id: TopicPartition, is_member: Change<bool>) {
    let (was, is) = (
        is_member.before == Some(true),
        is_member.after == Some(true),
    );
    if was && !is {
        set.remove(&id);
    } else if is && !was {
        set.insert(id);
    }
}

fn roles_of(side: Option<&Arc<Partition>>) -> impl Iterator<Item = (Role, BrokerId)> {
    side.into_iter().flat_map(|partition| roles(partition))
}

fn roles(partition: &Partition) -> impl Iterator<Item = (Role, BrokerId)> {
    let Partition {
        replicas,
        isr,
        leader,
        adding,
        ..
    } = partition;
    let preferred = replicas.first().copied();
    let displaced = preferred.filter(|id| *leader != Some(*id) && isr.contains(id));
    let lags = move |id: &BrokerId| leader.is_some() && !isr.contains(id) && !adding.contains(id);
    let lagging = replicas.iter().copied().filter(lags);
    lagging
        .map(|id| (Role::Lagging, id))
        .chain(preferred.map(|id| (Role::Preferred, id)))
        .chain(displaced.map(|id| (Role::Displaced, id)))
}
