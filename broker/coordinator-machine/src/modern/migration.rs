//! Converts a group with members between the classic type and the consumer type.

use std::sync::Arc;

use super::member::Member;
use super::{
    Change, ClassicProfile, Cluster, Current, Entry, Fault, GroupKind, ModernGroup, Partitions,
    Profile, Progress, embedded,
};
use crate::membership::{Membership, Phase};
use crate::subscription::CONSUMER;
use crate::{Config, Error, GroupId, member as classic};

/// The consumer group that continues a classic group. Its timers start with [`ModernGroup::lead`].
pub(super) fn upgraded(
    config: &Config,
    id: &GroupId,
    old: &Membership,
    cluster: &dyn Cluster,
) -> Result<ModernGroup, Error> {
    let refuse = |reason: &str| {
        let message = format!("Classic group {id} cannot become a consumer group: {reason}.");
        Fault::GroupNotFound.because(message)
    };
    if !config.modern.migration.upgrade {
        return Err(refuse("group.consumer.migration.policy allows no upgrade"));
    }
    if !old.is_consumer() {
        return Err(refuse("its protocol type is not 'consumer'"));
    }
    if old.members.len() > config.modern.consumer_size_max {
        return Err(refuse("it has more members than group.consumer.max.size"));
    }
    let mut group = ModernGroup::new(GroupKind::Consumer);
    group.epoch.epoch = old.generation.max(group.epoch.epoch);
    group.target.epoch = group.epoch.epoch;
    if !matches!(old.phase, Phase::Stable { .. }) {
        // The assignments of an unfinished rebalance do not cover every partition, so the assignor must run.
        group.epoch.epoch = group.epoch.epoch.saturating_add(1);
    }
    let mut claims = Vec::new();
    for member in old.members.values() {
        let chosen = member.votes_for(|name| old.protocol.as_deref() == Some(name));
        let metadata = chosen.or_else(|| member.protocols.first());
        let subscription = metadata.and_then(|p| embedded::subscription(&p.metadata, cluster));
        let (subscription, assignment) = subscription
            .zip(embedded::assignment(&member.assignment, cluster))
            .ok_or_else(|| refuse("a member's subscription or assignment is malformed"))?;
        if assignment.has_user_data {
            return Err(refuse("its assignor adds user data to assignments"));
        }
        let mut target = assignment.partitions;
        target.retain(|partition| !group.is_held(partition));
        claims.push((&member.id, subscription.owned.clone()));
        group.put(converted(member, subscription, target, old.generation));
    }
    // A cooperative member may still be revoking partitions that are no longer in its assignment.
    for (id, mut owned) in claims {
        owned.retain(|partition| !group.is_held(partition));
        if !owned.is_empty()
            && let Some(mut member) = group.take(id)
        {
            member.current.progress = Progress::Revoking;
            member.current.revoking = owned.into_iter().map(|p| (p, old.generation)).collect();
            group.put(member);
        }
    }
    Ok(group)
}

fn converted(
    old: &classic::Member,
    subscription: embedded::Subscription,
    target: Partitions,
    generation: i32,
) -> Box<Member> {
    let mut member = Member::new(old.id.clone());
    member.profile = Profile {
        instance_id: old.instance_id.clone(),
        rack: subscription.rack,
        client_id: old.client_id.clone(),
        client_host: old.client_host.clone(),
        topics: Arc::new(subscription.topics),
        pattern: None,
        rebalance_timeout_ms: old.rebalance_timeout_ms,
        assignor: None,
        classic: Some(ClassicProfile {
            session_timeout_ms: old.session_timeout_ms,
            protocols: old.protocols.clone(),
        }),
    };
    member.current = Current {
        epoch: generation,
        previous_epoch: generation,
        assigned: target.iter().map(|p| (*p, generation)).collect(),
        ..Current::default()
    };
    member.target = target;
    member
}

impl Change<'_> {
    /// Writes every record of a group that is new to the log.
    pub(super) fn write_whole_group(&mut self) {
        self.write(Entry::Epoch(Some(self.group.epoch)));
        self.write(Entry::TargetEpoch(Some(self.group.target)));
        let members = self.group.members.values();
        let entries: Vec<_> = members.flat_map(|member| Entry::all_of(member)).collect();
        for entry in entries {
            self.write(entry);
        }
    }
}

impl ModernGroup {
    /// The stable classic group that continues this one, if only classic members are left and the policy allows it.
    pub(super) fn downgraded(
        &self,
        config: &Config,
        cluster: &dyn Cluster,
        now_ms: i64,
    ) -> Option<Membership> {
        let members = self.members.len();
        let is_classic = members > 0 && self.index.classic_members == members;
        if !is_classic || !config.modern.migration.downgrade || members > config.size_max {
            return None;
        }
        let mut group = Membership {
            phase: Phase::Stable { deadline_ms: None },
            since_ms: Some(now_ms),
            generation: self.target.epoch,
            ..Membership::default()
        };
        let protocol_type = CONSUMER.into();
        for member in self.members.values() {
            let (profile, own) = (&member.profile, member.profile.classic.as_ref()?);
            let assigned = member.current.assigned.keys().copied();
            let subscription = &own.protocols.first()?.metadata;
            let mut converted = classic::Member {
                id: member.id.clone(),
                instance_id: profile.instance_id.clone(),
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                rebalance_timeout_ms: profile.rebalance_timeout_ms,
                session_timeout_ms: own.session_timeout_ms,
                protocols: own.protocols.clone(),
                assignment: embedded::encode_assignment(assigned, subscription, cluster),
                awaiting_join: None,
                awaiting_sync: None,
                joining: false,
                deadline_ms: None,
            };
            converted.keep_alive(now_ms);
            group.add(converted, &protocol_type);
        }
        group.protocol = Some(group.select_protocol()?);
        group.topics = group.subscribed_topics();
        Some(group)
    }
}
