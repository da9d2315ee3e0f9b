//! An administrator moves the offsets of a group. A request id is applied once, and the last reset can be undone.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use model::TopicId;

use super::{Committed, GroupId, GroupKind, OffsetKey, Record, State};

/// Request ids that a group remembers.
const REQUEST_IDS_MAX: usize = 100;

#[derive(Clone, Debug)]
pub struct OffsetReset {
    pub request_id: Arc<str>,
    /// `None` undoes the last reset.
    pub goals: Option<Vec<Goal>>,
    pub is_dry_run: bool,
    /// Removes the group's members, where a reset would otherwise wait for them to leave.
    pub fences: bool,
}

#[derive(Clone, Debug)]
pub struct Goal {
    pub topic: Arc<str>,
    pub topic_id: TopicId,
    pub partition: i32,
    /// The log's first offset and its end. The new offset stays between them.
    pub bounds: (i64, i64),
    pub target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Offset(i64),
    /// From the committed offset. A partition without one is left alone.
    Shift(i64),
}

/// `None` is no commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetMove {
    pub topic: Arc<str>,
    pub topic_id: TopicId,
    pub partition: i32,
    pub from: Option<i64>,
    pub to: Option<i64>,
}

/// What a group remembers of its resets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resets {
    /// Oldest first.
    pub request_ids: Vec<Arc<str>>,
    /// Of the last one.
    pub moves: Vec<OffsetMove>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetPhase {
    Planned,
    /// The group has members, and the reset does not fence them.
    Waiting,
    Applied,
    /// The request id is known. Nothing has changed now.
    AppliedBefore,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResetPlan {
    pub phase: ResetPhase,
    pub members: usize,
    pub moves: Vec<OffsetMove>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResetRefusal {
    #[error("it is a share group; move its start offsets with millrace group seek")]
    ShareGroup,
    #[error("the group has no reset to undo")]
    NothingToUndo,
    #[error(
        "no offset would move: name the topics, or choose a target that needs no committed offset"
    )]
    NothingToMove,
}

impl State {
    pub(crate) fn plan_reset(
        &self,
        group: &GroupId,
        reset: &OffsetReset,
    ) -> Result<ResetPlan, ResetRefusal> {
        if self.kind(group) == Some(GroupKind::Share) {
            return Err(ResetRefusal::ShareGroup);
        }
        let members = self.describe(group).map_or(0, |group| group.members.len());
        let past = self.resets.get(group);
        if let Some(past) = past.filter(|past| past.request_ids.contains(&reset.request_id)) {
            let is_last = past.request_ids.last() == Some(&reset.request_id);
            let moves = if is_last {
                past.moves.clone()
            } else {
                Vec::new()
            };
            return Ok(ResetPlan {
                phase: ResetPhase::AppliedBefore,
                members,
                moves,
            });
        }
        let moves: Vec<OffsetMove> = match &reset.goals {
            Some(goals) => goals
                .iter()
                .filter_map(|goal| self.move_to(group, goal))
                .collect(),
            None => past
                .ok_or(ResetRefusal::NothingToUndo)?
                .moves
                .iter()
                .filter_map(|done| self.move_back(group, done))
                .collect(),
        };
        if moves.is_empty() {
            return Err(ResetRefusal::NothingToMove);
        }
        let phase = match reset.is_dry_run {
            true => ResetPhase::Planned,
            false if members > 0 && !reset.fences => ResetPhase::Waiting,
            false => ResetPhase::Applied,
        };
        Ok(ResetPlan {
            phase,
            members,
            moves,
        })
    }

    /// The offsets and the request id belong in one batch.
    pub(crate) fn reset_records(
        &self,
        group: &GroupId,
        request_id: Arc<str>,
        moves: &[OffsetMove],
        now_ms: i64,
    ) -> Vec<Record> {
        let mut request_ids = self
            .resets
            .get(group)
            .map(|past| past.request_ids.clone())
            .unwrap_or_default();
        request_ids.push(request_id);
        request_ids.drain(..request_ids.len().saturating_sub(REQUEST_IDS_MAX));
        let value = Some(Resets {
            request_ids,
            moves: moves.to_vec(),
        });
        let offsets = moves.iter().map(|one| one.record(group, now_ms));
        offsets
            .chain([Record::Resets {
                group: group.clone(),
                value,
            }])
            .collect()
    }

    /// Commits the goals of the partitions that have no commit, and none in an open transaction.
    pub(crate) fn start_records(
        &self,
        group: &GroupId,
        goals: &[Goal],
        now_ms: i64,
    ) -> Vec<Record> {
        self.commits(group, goals, now_ms, |one| {
            one.from.is_none() && !self.is_pending(group, &one.topic, one.partition)
        })
    }

    /// Commits the goals that differ from the group's commits.
    pub(crate) fn source_records(
        &self,
        group: &GroupId,
        goals: &[Goal],
        now_ms: i64,
    ) -> Vec<Record> {
        self.commits(group, goals, now_ms, |one| one.from != one.to)
    }

    fn commits(
        &self,
        group: &GroupId,
        goals: &[Goal],
        now_ms: i64,
        is_due: impl Fn(&OffsetMove) -> bool,
    ) -> Vec<Record> {
        if self.kind(group) == Some(GroupKind::Share) {
            return Vec::new();
        }
        let moves = goals.iter().filter_map(|goal| self.move_to(group, goal));
        moves
            .filter(is_due)
            .map(|one| one.record(group, now_ms))
            .collect()
    }

    fn move_to(&self, group: &str, goal: &Goal) -> Option<OffsetMove> {
        let committed = self.committed(group, &goal.topic, goal.partition);
        let from = committed
            .filter(|committed| committed.is_of(goal.topic_id))
            .map(|committed| committed.offset);
        let to = Some(goal.offset(from)?);
        Some(OffsetMove {
            topic: goal.topic.clone(),
            topic_id: goal.topic_id,
            partition: goal.partition,
            from,
            to,
        })
    }

    /// `None` where the topic has been created again, and the group has committed on the new one.
    fn move_back(&self, group: &str, done: &OffsetMove) -> Option<OffsetMove> {
        let committed = self.committed(group, &done.topic, done.partition);
        let from = committed.map(|committed| committed.offset);
        committed
            .is_none_or(|committed| committed.is_of(done.topic_id))
            .then(|| OffsetMove {
                from,
                to: done.from,
                ..done.clone()
            })
    }
}

impl Goal {
    /// The new offset of a group that is at `from`. `None` for a shift without an offset.
    pub fn offset(&self, from: Option<i64>) -> Option<i64> {
        let wanted = match self.target {
            Target::Offset(offset) => offset,
            Target::Shift(records) => from?.saturating_add(records),
        };
        Some(wanted.min(self.bounds.1).max(self.bounds.0))
    }
}

impl Committed {
    fn is_of(&self, topic: TopicId) -> bool {
        self.topic_id == topic || self.topic_id == TopicId::default()
    }
}

impl OffsetMove {
    fn record(&self, group: &GroupId, now_ms: i64) -> Record {
        let committed = |offset| Committed {
            offset,
            leader_epoch: -1,
            metadata: "".into(),
            commit_ms: now_ms,
            expire_ms: None,
            topic_id: self.topic_id,
        };
        let key = OffsetKey {
            group: group.clone(),
            topic: self.topic.clone(),
            partition: self.partition,
        };
        Record::Offset {
            key,
            value: self.to.map(committed),
        }
    }
}
