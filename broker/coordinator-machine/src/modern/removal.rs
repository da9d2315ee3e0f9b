//! Members that leave or time out.

use super::request::AWAY_EPOCH;
use super::{Change, Entry};
use crate::MemberId;

/// A scan for expired members is followed by a pause of 1 ms for this many members.
const MEMBERS_PER_PAUSE_MS: usize = 100;

impl Change<'_> {
    /// Frees the members' partitions and starts a new group epoch.
    pub(super) fn remove(&mut self, ids: &[MemberId]) {
        for id in ids {
            if let Some(member) = self.group.take(id) {
                for entry in Entry::removal_of(id) {
                    self.write(entry);
                }
                self.release_pattern(member.profile.pattern.as_ref());
            }
        }
        if !ids.is_empty() {
            self.update_epoch(true);
        }
    }

    /// A static member restarts. It keeps its assigned partitions until its session ends.
    pub(super) fn mark_away(&mut self, id: &str) {
        let Some(mut member) = self.group.take(id) else {
            return;
        };
        let current = &mut member.current;
        current.epoch = AWAY_EPOCH;
        current.revoking.clear();
        // The next instance starts with epoch 0.
        current.assigned.values_mut().for_each(|epoch| *epoch = 0);
        member.rebalance_deadline_ms = None;
        let current = Some(member.current.clone());
        self.write(Entry::Current(member.id.clone(), current));
        self.group.put(member);
    }

    /// Removes the members whose session or rebalance timeout has passed.
    pub(super) fn elapse(&mut self) {
        let members = self.group.members.values();
        let expired = members.filter(|member| member.deadline_ms() <= self.now_ms);
        let expired: Vec<_> = expired.map(|member| member.id.clone()).collect();
        self.remove(&expired);
        let members = &self.group.members;
        let pause_ms = i64::try_from(members.len() / MEMBERS_PER_PAUSE_MS).unwrap_or(0);
        let next_ms = members.values().map(|member| member.deadline_ms()).min();
        self.group.due_ms = next_ms.map(|at_ms| at_ms.max(self.now_ms + pause_ms));
    }
}
