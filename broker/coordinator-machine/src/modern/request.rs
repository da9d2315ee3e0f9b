//! Requests of members, and their answers.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{GroupKind, MemoryBudget, Partitions};
use crate::{Error, MemberId};

/// The member epoch with which a member joins.
pub(super) const JOIN_EPOCH: i32 = 0;
/// The member epoch with which a member leaves.
pub(super) const LEAVE_EPOCH: i32 = -1;
/// The member epoch with which a static member leaves for a restart. It keeps its assignment.
pub(super) const AWAY_EPOCH: i32 = -2;

/// `ConsumerGroupHeartbeat` or `ShareGroupHeartbeat`. A field that is `None` has not changed since the last one.
#[derive(Clone, Debug)]
pub struct MemberHeartbeat {
    pub kind: GroupKind,
    pub member_id: MemberId,
    pub epoch: i32,
    pub instance_id: Option<Arc<str>>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub rebalance_timeout_ms: Option<i32>,
    pub topics: Option<BTreeSet<Arc<str>>>,
    /// A regular expression whose syntax the caller has checked. The empty one ends the subscription by pattern.
    pub pattern: Option<Arc<str>>,
    pub assignor: Option<Arc<str>>,
    pub owned: Option<Partitions>,
    pub budget: Arc<dyn MemoryBudget>,
}

impl MemberHeartbeat {
    /// A client repeats all fields after an error, because it may have missed an assignment.
    pub(super) fn is_full(&self) -> bool {
        match self.kind {
            GroupKind::Share => self.topics.is_some(),
            GroupKind::Classic | GroupKind::Consumer => {
                self.rebalance_timeout_ms.is_some()
                    && (self.topics.is_some() || self.pattern.is_some())
                    && self.owned.is_some()
            }
        }
    }
}

/// The answer to a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    pub member_id: MemberId,
    pub epoch: i32,
    pub heartbeat_interval_ms: i32,
    /// `None` if the member already knows it.
    pub assignment: Option<Partitions>,
    /// The caller is to match this pattern against the topics that the member may describe, and to submit the result.
    pub resolve: Option<Arc<str>>,
}

/// The result that [`MemberStatus::resolve`] asked for.
#[derive(Clone, Debug)]
pub struct PatternTopics {
    pub pattern: Arc<str>,
    pub topics: BTreeSet<Arc<str>>,
    /// The [`super::Cluster::version`] that was searched.
    pub version: u64,
}

/// The class of a refusal that comes with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    InvalidRequest,
    GroupNotFound,
    GroupFull,
    UnknownMember,
    FencedEpoch,
    FencedInstance,
    UnreleasedInstance,
    UnsupportedAssignor,
    /// The broker's memory for members is used up. The client retries.
    NoMemory,
}

impl Fault {
    pub(super) fn because(self, message: impl Into<String>) -> Error {
        Error::Explained(self, message.into())
    }
}
