//! The checks that a consumer group makes before offsets are committed or fetched.

use model::TopicPartition;

use super::member::Member;
use super::{GroupKind, ModernGroup};
use crate::{Commit, CommitPartition, Error, State};

impl ModernGroup {
    /// A member may commit with an older epoch for partitions that it has held since that epoch (KIP-1251).
    pub(crate) fn validate_commit(&self, commit: &Commit) -> Result<(), Error> {
        if self.kind == GroupKind::Share {
            return Err(Error::GroupNotFound);
        }
        let epoch = commit.generation;
        let is_transactional = commit.producer.is_some();
        let is_anonymous = epoch < 0 && commit.member_id.is_empty() && commit.instance_id.is_none();
        if (epoch < 0 && self.is_empty()) || (is_transactional && is_anonymous) {
            return Ok(());
        }
        let member = self.members.get(&commit.member_id);
        let member = member.ok_or(Error::UnknownMember)?;
        if !is_transactional && !member.is_classic() && !commit.knows_member_epochs {
            return Err(Error::MemberEpochsUnsupported);
        }
        let current = &member.current;
        let has_held = |asked: &CommitPartition| {
            let partition = TopicPartition {
                topic: asked.topic_id,
                partition: asked.partition,
            };
            let assigned = current.assigned.get(&partition);
            let since = assigned.or_else(|| current.revoking.get(&partition));
            since.is_some_and(|since| *since <= epoch)
        };
        let is_older = epoch < current.epoch;
        if epoch == current.epoch || (is_older && commit.partitions.iter().all(has_held)) {
            return Ok(());
        }
        Err(wrong_epoch(member))
    }
}

impl State {
    /// Checks the member that an `OffsetFetch` names. Tools name none, and classic groups check nothing.
    pub fn validate_fetch(
        &self,
        group: &str,
        member: Option<&str>,
        epoch: i32,
    ) -> Result<(), Error> {
        let group = self.modern(group).filter(|g| g.kind == GroupKind::Consumer);
        let Some(group) = group.filter(|_| member.is_some() || epoch >= 0) else {
            return Ok(());
        };
        let member = member.and_then(|id| group.members.get(id));
        let member = member.ok_or(Error::UnknownMember)?;
        if epoch == member.current.epoch {
            Ok(())
        } else {
            Err(wrong_epoch(member))
        }
    }
}

fn wrong_epoch(member: &Member) -> Error {
    if member.is_classic() {
        Error::IllegalGeneration
    } else {
        Error::StaleMemberEpoch
    }
}
