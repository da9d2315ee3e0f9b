//! Members of a consumer group that speak the classic protocol, during a migration.
//!
//! The member epoch serves as the generation. `JoinGroup` reconciles the member, `SyncGroup` delivers its assignment, and
//! `Heartbeat` tells it when to join again. No member is the leader, and no request waits.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::member::Member;
use super::{Change, ClassicProfile, Profile, Progress, embedded};
use crate::subscription::CONSUMER;
use crate::{
    Error, Heartbeat, Join, Joined, Leave, Leaving, Left, MemberId, Protocol, Sync, Synced,
};

impl Change<'_> {
    pub(super) fn classic_join(&mut self, join: Join) -> Result<Joined, Error> {
        let is_new = join.member_id.is_empty();
        let id = if is_new {
            &join.fresh_member_id
        } else {
            &join.member_id
        };
        let known = match &join.instance_id {
            Some(instance) if is_new => self.group.static_member(instance),
            Some(_) => Some(self.named(id, join.instance_id.as_ref())?),
            None => self.group.members.get(id).map(|member| &**member),
        };
        if known.is_none() {
            self.check_size(id).map_err(|_| Error::GroupFull)?;
        }
        let policy = self.config.modern.migration;
        let is_allowed =
            policy.upgrade || policy.downgrade || known.is_some_and(Member::is_classic);
        let preferred = join.protocols.first();
        let preferred = preferred
            .filter(|_| is_allowed && self.supports(&join))
            .ok_or(Error::InconsistentProtocol)?;
        if is_new && join.instance_id.is_none() && join.id_required_first {
            return Err(Error::MemberIdRequired(id.clone()));
        }
        let subscription = embedded::subscription(&preferred.metadata, self.cluster)
            .ok_or(Error::InconsistentProtocol)?;
        let known_instance = known.and_then(|member| member.profile.instance_id.clone());
        let profile = Profile {
            instance_id: join.instance_id.clone().or(known_instance),
            rack: subscription.rack,
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            topics: Arc::new(subscription.topics),
            pattern: None,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            assignor: None,
            classic: Some(ClassicProfile {
                session_timeout_ms: join.session_timeout_ms,
                protocols: join.protocols.as_slice().into(),
            }),
        };
        let known_id = known.map(|member| member.id.clone());
        // The bytes of the protocols already count against the memory budget.
        let has_resubscribed = self.enrol(id, known_id.as_ref(), profile, None);
        self.update_targets(self.timing().assignment_interval_ms);
        self.reconcile(id, Some(&subscription.owned), has_resubscribed);
        self.keep_alive(id, join.session_timeout_ms);
        self.expect_next_request(id, true);
        Ok(Joined {
            member_id: id.clone(),
            generation: self.named(id, None)?.current.epoch,
            protocol_type: Some(CONSUMER.into()),
            protocol: Some(preferred.name.clone()),
            leader: "".into(),
            members: Vec::new(),
            skip_assignment: false,
        })
    }

    /// A downgrade needs one protocol that all classic members know.
    fn supports(&self, join: &Join) -> bool {
        let mut common: BTreeSet<&str> = join.protocols.iter().map(|p| &*p.name).collect();
        let profiles = self.group.members.values().map(|member| &member.profile);
        for classic in profiles.filter_map(|profile| profile.classic.as_ref()) {
            let known = classic.protocols.iter().map(|p| &*p.name);
            common = known.filter(|name| common.contains(name)).collect();
        }
        &*join.protocol_type == CONSUMER && !common.is_empty()
    }

    pub(super) fn classic_sync(&mut self, sync: &Sync) -> Result<Synced, Error> {
        let id = &sync.member_id;
        let (member, classic) = self.classic(id, sync.instance_id.as_ref(), sync.generation)?;
        let preferred: &Protocol =
            (classic.protocols.first()).ok_or(Error::InconsistentProtocol)?;
        let differs = |given: &Option<Arc<str>>, ours: &str| {
            given.as_deref().is_some_and(|given| given != ours)
        };
        if differs(&sync.protocol_type, CONSUMER) || differs(&sync.protocol, &preferred.name) {
            return Err(Error::InconsistentProtocol);
        }
        // A member that revokes stays at its old epoch, and learns from this answer which partitions it keeps.
        let current = &member.current;
        if current.epoch != self.group.target.epoch && current.progress != Progress::Revoking {
            return Err(Error::RebalanceInProgress);
        }
        let assigned = current.assigned.keys().copied();
        let synced = Synced {
            protocol_type: Some(CONSUMER.into()),
            protocol: Some(preferred.name.clone()),
            assignment: embedded::encode_assignment(assigned, &preferred.metadata, self.cluster),
        };
        self.keep_alive(id, classic.session_timeout_ms);
        if let Some(member) = self.group.members.get_mut(id) {
            member.rebalance_deadline_ms = None;
        }
        Ok(synced)
    }

    pub(super) fn classic_heartbeat(&mut self, heartbeat: &Heartbeat) -> Result<(), Error> {
        let (id, instance) = (&heartbeat.member_id, heartbeat.instance_id.as_ref());
        let (_, classic) = self.classic(id, instance, heartbeat.generation)?;
        self.keep_alive(id, classic.session_timeout_ms);
        // The group may have no other members that would notice a change.
        self.update_epoch(false);
        self.update_targets(self.timing().assignment_interval_ms);
        let member = self.named(id, None)?;
        if member.is_reconciled(self.group.target.epoch) || self.is_blocked(member) {
            return Ok(());
        }
        self.expect_next_request(id, false);
        Err(Error::RebalanceInProgress)
    }

    /// Also removes members of the consumer protocol: Kafka's admin client uses this request for both.
    pub(super) fn classic_leave(&mut self, leave: Leave) -> Vec<Left> {
        let mut ids = Vec::new();
        let mut find = |leaving: &Leaving| {
            let member = match &leaving.instance_id {
                Some(instance) if leaving.member_id.is_empty() => {
                    (self.group.static_member(instance)).ok_or(Error::UnknownMember)?
                }
                instance => self.named(&leaving.member_id, instance.as_ref())?,
            };
            ids.push(member.id.clone());
            Ok(())
        };
        let left = leave.members.into_iter().map(|member| Left {
            result: find(&member),
            member,
        });
        let left = left.collect();
        self.remove(&ids);
        left
    }

    /// Gives the member its rebalance timeout to send the next `JoinGroup` or `SyncGroup`.
    fn expect_next_request(&mut self, id: &str, restart: bool) {
        if let Some(member) = self.group.members.get_mut(id)
            && (restart || member.rebalance_deadline_ms.is_none())
        {
            let deadline_ms = self.now_ms + i64::from(member.profile.rebalance_timeout_ms);
            member.rebalance_deadline_ms = Some(deadline_ms);
            self.group.wake_by(deadline_ms);
        }
    }

    fn named(&self, id: &MemberId, instance: Option<&Arc<str>>) -> Result<&Member, Error> {
        let member = match instance {
            Some(instance) => self.group.static_member(instance),
            None => self.group.members.get(id).map(|member| &**member),
        };
        match member {
            Some(member) if member.id == *id => Ok(member),
            Some(_) => Err(Error::FencedInstance),
            None => Err(Error::UnknownMember),
        }
    }

    fn classic(
        &self,
        id: &MemberId,
        instance: Option<&Arc<str>>,
        generation: i32,
    ) -> Result<(&Member, &ClassicProfile), Error> {
        let member = self.named(id, instance)?;
        let classic = member.profile.classic.as_ref();
        let classic = classic.ok_or(Error::UnknownMember)?;
        if generation != member.current.epoch {
            return Err(Error::IllegalGeneration);
        }
        Ok((member, classic))
    }
}
