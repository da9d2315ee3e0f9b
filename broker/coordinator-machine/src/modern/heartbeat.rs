//! `ConsumerGroupHeartbeat` and `ShareGroupHeartbeat`. All checks come before the first change of the group.

use std::sync::Arc;

use bytes::Bytes;

use super::member::Member;
use super::request::{AWAY_EPOCH, JOIN_EPOCH};
use super::{Change, Entry, Fault, GroupKind, MemberHeartbeat, MemberStatus, Profile, Timing};
use crate::{Error, MemberId};

/// Bytes of the keys of one record for each member. One command may write several such sets in one batch.
const KEY_BYTES_MAX: usize = 2 << 20;
/// Bytes of a key apart from the group id and the member id, with the record's header.
const KEY_OVERHEAD_BYTES: usize = 16;

impl Change<'_> {
    pub(super) fn heartbeat(&mut self, request: &MemberHeartbeat) -> Result<MemberStatus, Error> {
        if request.epoch < JOIN_EPOCH {
            return self.leave(request);
        }
        let id = &request.member_id;
        let known = self.identify(request)?;
        let profile = merged(known.map(|member| &member.profile), request);
        let is_same = known.is_some_and(|member| member.id == *id && member.profile == profile);
        let known_id = known.map(|member| member.id.clone());
        let mut has_resubscribed = false;
        if is_same {
            self.update_epoch(false);
        } else {
            self.check_pattern_count(profile.pattern.as_ref())?;
            let reservation = request.budget.reserve(id.len() + profile.memory_bytes());
            let reservation = reservation.ok_or_else(|| {
                Fault::NoMemory.because("The broker's memory for group members is used up.")
            })?;
            has_resubscribed = self.enrol(id, known_id.as_ref(), profile, Some(reservation));
        }
        let timing = self.timing();
        self.update_targets(timing.assignment_interval_ms);
        self.keep_alive(id, timing.session_timeout_ms);
        let has_changed = self.reconcile(id, request.owned.as_ref(), has_resubscribed);
        let resolve = self.pattern_to_resolve(id);
        let member = self.member(id)?;
        let needs_assignment = has_changed || request.epoch == JOIN_EPOCH || request.is_full();
        Ok(MemberStatus {
            member_id: id.clone(),
            epoch: member.current.epoch,
            heartbeat_interval_ms: self.heartbeat_interval_ms(timing),
            assignment: needs_assignment.then(|| member.current.partitions()),
            resolve,
        })
    }

    /// The member that the request continues. For a static member that returns, this is its earlier instance.
    fn identify(&self, request: &MemberHeartbeat) -> Result<Option<&Member>, Error> {
        let id = &request.member_id;
        if request.epoch != JOIN_EPOCH {
            let member = self.sender(request)?;
            check_epoch(self.group.kind, member, request)?;
            return Ok(Some(member));
        }
        let same_id = self.group.members.get(id).map(|member| &**member);
        let instance = request.instance_id.as_deref();
        let Some(holder) = instance.and_then(|instance| self.group.static_member(instance)) else {
            if same_id.is_none() {
                self.check_size(id)?;
            }
            return Ok(same_id);
        };
        if holder.id == *id || (same_id.is_none() && (holder.is_away() || holder.is_classic())) {
            return Ok(Some(holder));
        }
        Err(Fault::UnreleasedInstance.because(format!(
            "Member {} still uses the instance id {}.",
            holder.id,
            instance.unwrap_or_default()
        )))
    }

    /// The member that sent a request other than a join.
    fn sender(&self, request: &MemberHeartbeat) -> Result<&Member, Error> {
        let Some(instance) = &request.instance_id else {
            return self.member(&request.member_id);
        };
        match self.group.static_member(instance) {
            Some(holder) if holder.id == request.member_id => Ok(holder),
            Some(holder) => Err(Fault::FencedInstance.because(format!(
                "Member {} has taken over the instance id {instance}.",
                holder.id
            ))),
            None => Err(Fault::UnknownMember.because(format!(
                "Group {} has no member with the instance id {instance}.",
                self.id
            ))),
        }
    }

    fn member(&self, id: &str) -> Result<&Member, Error> {
        let member = self.group.members.get(id).map(|member| &**member);
        member.ok_or_else(|| {
            Fault::UnknownMember.because(format!("Group {} has no member {id}.", self.id))
        })
    }

    pub(super) fn check_size(&self, newcomer: &str) -> Result<(), Error> {
        let members = self.group.members.len();
        let size_max = self.config.modern.size_max(self.group.kind);
        if members >= size_max {
            let message = format!("The group has reached its limit of {size_max} members.");
            return Err(Fault::GroupFull.because(message));
        }
        let ids_bytes = self.group.index.member_id_bytes + newcomer.len();
        if ids_bytes + (members + 1) * (self.id.len() + KEY_OVERHEAD_BYTES) > KEY_BYTES_MAX {
            return Err(Fault::GroupFull.because(format!(
                "The group id and the member ids exceed {KEY_BYTES_MAX} bytes over all members."
            )));
        }
        Ok(())
    }

    /// Adds a member or updates its profile. `known` is the member that it continues, which may have another id.
    /// Returns whether its subscription changed.
    pub(super) fn enrol(
        &mut self,
        id: &MemberId,
        known: Option<&MemberId>,
        profile: Profile,
        reservation: Option<Bytes>,
    ) -> bool {
        let assignor = self.group.assignor(&self.config.modern);
        let known = known.and_then(|known| self.group.take(known));
        let mut member = known.unwrap_or_else(|| Member::new(id.clone()));
        let old = std::mem::replace(&mut member.profile, profile);
        member.reservation = reservation;
        if old.classic.is_some() {
            member.rebalance_deadline_ms = None;
        }
        if member.id == *id {
            self.write(Entry::Profile(id.clone(), Some(member.profile.clone())));
        } else {
            let old_id = std::mem::replace(&mut member.id, id.clone());
            member.current.epoch = JOIN_EPOCH;
            member.current.previous_epoch = JOIN_EPOCH;
            let removal = Entry::removal_of(&old_id);
            for entry in removal.into_iter().chain(Entry::all_of(&member)) {
                self.write(entry);
            }
        }
        let new = &member.profile;
        let has_resubscribed = (&old.topics, &old.pattern) != (&new.topics, &new.pattern);
        // A pattern that is not resolved yet starts its epoch when it is.
        let is_pending = old.pattern.is_none() && self.group.resolution_of(new).is_none();
        let is_outdated = old.topics != new.topics
            || (old.pattern != new.pattern && !is_pending)
            || old.rack != new.rack;
        self.group.put(member);
        self.release_pattern(old.pattern.as_ref());
        self.update_epoch(is_outdated || assignor != self.group.assignor(&self.config.modern));
        has_resubscribed
    }

    pub(super) fn keep_alive(&mut self, id: &str, session_timeout_ms: i32) {
        let deadline_ms = self.now_ms + i64::from(session_timeout_ms);
        if let Some(member) = self.group.members.get_mut(id) {
            member.session_deadline_ms = deadline_ms;
            self.group.wake_by(deadline_ms);
        }
    }

    /// A member learns of a change only by a heartbeat, so the interval decides how long a rebalance takes. The interval
    /// is therefore short after a change, and grows back to the configured one while the group stays the same.
    fn heartbeat_interval_ms(&self, timing: Timing) -> i32 {
        let shortest_ms = self.config.modern.rebalance_heartbeat_ms;
        if shortest_ms == 0 {
            return timing.heartbeat_interval_ms;
        }
        let backoff_ms = self.now_ms.saturating_sub(self.group.changed_ms) / 2;
        let wait_ms = self.assignment_wait_ms(timing.assignment_interval_ms);
        let interval_ms = wait_ms.map_or(backoff_ms, |wait_ms| wait_ms.min(backoff_ms));
        // One millisecond for each member keeps a large group at 1,000 heartbeats a second.
        let members = i32::try_from(self.group.members.len()).unwrap_or(i32::MAX);
        i32::try_from(interval_ms)
            .unwrap_or(i32::MAX)
            .max(shortest_ms.max(members))
            .min(timing.heartbeat_interval_ms)
    }

    fn leave(&mut self, request: &MemberHeartbeat) -> Result<MemberStatus, Error> {
        let id = self.sender(request)?.id.clone();
        if request.epoch == AWAY_EPOCH {
            self.mark_away(&id);
        } else {
            self.remove(std::slice::from_ref(&id));
        }
        Ok(MemberStatus {
            member_id: id,
            epoch: request.epoch,
            heartbeat_interval_ms: 0,
            assignment: None,
            resolve: None,
        })
    }
}

/// The previous epoch is accepted, because the answer that raised the epoch may have been lost.
fn check_epoch(kind: GroupKind, member: &Member, request: &MemberHeartbeat) -> Result<(), Error> {
    let current = &member.current;
    let owns_only_assigned = || {
        let owned = request.owned.as_ref();
        owned.is_some_and(|owned| owned.iter().all(|p| current.assigned.contains_key(p)))
    };
    let missed_an_answer = request.epoch < current.epoch
        && request.epoch == current.previous_epoch
        && (kind == GroupKind::Share || owns_only_assigned());
    if request.epoch == current.epoch || missed_an_answer {
        return Ok(());
    }
    Err(Fault::FencedEpoch.because(format!(
        "The member sent epoch {}, but its epoch is {}. It must give up its partitions and join again.",
        request.epoch, current.epoch
    )))
}

/// The known profile with the fields that the request gives.
fn merged(known: Option<&Profile>, request: &MemberHeartbeat) -> Profile {
    let mut profile = known.cloned().unwrap_or_default();
    let update = |field: &mut Option<Arc<str>>, given: &Option<Arc<str>>| {
        if given.is_some() {
            field.clone_from(given);
        }
    };
    update(&mut profile.instance_id, &request.instance_id);
    update(&mut profile.rack, &request.rack);
    update(&mut profile.assignor, &request.assignor);
    update(&mut profile.pattern, &request.pattern);
    profile.pattern.take_if(|pattern| pattern.is_empty());
    if let Some(timeout_ms) = request.rebalance_timeout_ms {
        profile.rebalance_timeout_ms = timeout_ms;
    }
    if let Some(topics) = &request.topics
        && *topics != *profile.topics
    {
        profile.topics = Arc::new(topics.clone());
    }
    profile.client_id = request.client_id.clone();
    profile.client_host = request.client_host.clone();
    profile.classic = None;
    profile
}
