//! Offsets that a link copies from another cluster.
//!
//! A copied offset carries a mark in place of its leader epoch, and every other commit replaces that mark. So the group's own
//! records tell whether it is in use here, and one command both decides and writes.

use std::sync::Arc;

use model::TopicId;

use super::{Committed, GroupId, OffsetKey, Record, State};

const NO_EPOCH: i32 = -1;
const COPIED: i32 = -2;

#[derive(Clone, Debug)]
pub struct OffsetCopy {
    pub offsets: Vec<CopiedOffset>,
    /// The group's first member is about to join. The offsets become the group's own, so no later copy changes them.
    pub is_last: bool,
    /// The topic was copied anew. A group in use gets the offsets as its own, except where it has committed since.
    pub is_restart: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopiedOffset {
    pub topic: Arc<str>,
    pub topic_id: TopicId,
    pub partition: i32,
    pub offset: i64,
    pub metadata: Arc<str>,
    /// Without it, a higher offset stays. That one may come from a newer answer of the source.
    pub may_rewind: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyOutcome {
    Stored,
    /// Nothing has changed. The group has these offsets, by topic and partition.
    InUse(Vec<(TopicId, i32, i64)>),
}

/// A client cannot set the mark.
pub(super) fn client_epoch(given: i32) -> i32 {
    if given == COPIED { NO_EPOCH } else { given }
}

impl Committed {
    pub fn shown_leader_epoch(&self) -> i32 {
        client_epoch(self.leader_epoch)
    }
}

impl State {
    /// Whether the group has had a member, or has an offset that no link has copied.
    pub fn is_in_use(&self, id: &GroupId) -> bool {
        self.groups.get(id).is_some_and(|group| {
            group.modern.is_some()
                || group.membership.protocol_type.is_some()
                || self.pending_offsets(id).next().is_some()
                || self.offsets(id).any(|(.., of)| of.leader_epoch != COPIED)
        })
    }

    pub(crate) fn copy(
        &self,
        group: &GroupId,
        copy: OffsetCopy,
        now_ms: i64,
    ) -> (Vec<Record>, CopyOutcome) {
        if !copy.is_restart && self.is_in_use(group) {
            let own = self.offsets(group);
            let own = own.map(|(_, partition, of)| (of.topic_id, partition, of.offset));
            return (Vec::new(), CopyOutcome::InUse(own.collect()));
        }
        let is_own = copy.is_last || copy.is_restart;
        let leader_epoch = if is_own { NO_EPOCH } else { COPIED };
        let record = |mut given: CopiedOffset| {
            if given.metadata.len() > self.config.offset_metadata_max_bytes {
                given.metadata = "".into();
            }
            let before = self.committed(group, &given.topic, given.partition);
            let before = before.filter(|before| before.topic_id == given.topic_id);
            let stays = |before: &Committed| match given.offset.cmp(&before.offset) {
                std::cmp::Ordering::Less => !given.may_rewind,
                std::cmp::Ordering::Equal => given.metadata == before.metadata,
                std::cmp::Ordering::Greater => false,
            };
            let is_kept = match copy.is_restart {
                true => before.is_some_and(|of| of.leader_epoch != COPIED),
                false => !copy.is_last && before.is_some_and(stays),
            };
            if is_kept {
                return None;
            }
            Some(Record::Offset {
                key: OffsetKey {
                    group: group.clone(),
                    topic: given.topic,
                    partition: given.partition,
                },
                value: Some(Committed {
                    offset: given.offset,
                    leader_epoch,
                    metadata: given.metadata,
                    commit_ms: now_ms,
                    expire_ms: None,
                    topic_id: given.topic_id,
                }),
            })
        };
        let records = copy.offsets.into_iter().filter_map(record);
        (records.collect(), CopyOutcome::Stored)
    }
}
