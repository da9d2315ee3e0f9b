//! One member of a consumer group or a share group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use model::TopicPartition;

use super::Partitions;
use super::request::AWAY_EPOCH;
use crate::{MemberId, Protocol};

/// The memory of a member apart from its texts and partitions, roughly.
const MEMBER_BYTES: usize = 1024;
/// The memory of one subscribed name apart from its text, roughly.
const NAME_BYTES: usize = 96;

#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub(super) id: MemberId,
    pub(super) profile: Profile,
    pub(super) current: Current,
    pub(super) target: Partitions,
    pub(super) session_deadline_ms: i64,
    /// The end of the time to revoke partitions, or for a classic member to join or to sync.
    pub(super) rebalance_deadline_ms: Option<i64>,
    /// Keeps the member's share of the [`super::MemoryBudget`] in use.
    pub(super) reservation: Option<Bytes>,
}

/// The facts that a member has given about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    pub instance_id: Option<Arc<str>>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub topics: Arc<BTreeSet<Arc<str>>>,
    /// Never the empty text.
    pub pattern: Option<Arc<str>>,
    pub rebalance_timeout_ms: i32,
    pub assignor: Option<Arc<str>>,
    /// Set for a member that speaks the classic protocol.
    pub classic: Option<ClassicProfile>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicProfile {
    pub session_timeout_ms: i32,
    /// In order of preference.
    pub protocols: Arc<[Protocol]>,
}

/// The partitions that a member holds. Each has the member epoch at which it was assigned (KIP-1251).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Current {
    pub epoch: i32,
    pub previous_epoch: i32,
    pub progress: Progress,
    pub assigned: BTreeMap<TopicPartition, i32>,
    /// The member has been told to give these up, and has not confirmed it.
    pub revoking: BTreeMap<TopicPartition, i32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Progress {
    /// The member has the target of its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions before it gets the next epoch.
    Revoking,
    /// Other members still hold partitions of this member's target.
    Waiting,
}

impl Member {
    pub(super) fn new(id: MemberId) -> Box<Self> {
        Box::new(Self {
            id,
            ..Self::default()
        })
    }

    pub(super) fn is_classic(&self) -> bool {
        self.profile.classic.is_some()
    }

    /// A static member has left for a restart.
    pub(super) fn is_away(&self) -> bool {
        self.current.epoch == AWAY_EPOCH
    }

    pub(super) fn is_reconciled(&self, target_epoch: i32) -> bool {
        self.current.progress == Progress::Stable && self.current.epoch == target_epoch
    }

    pub(super) fn deadline_ms(&self) -> i64 {
        let rebalance_ms = self.rebalance_deadline_ms.unwrap_or(i64::MAX);
        self.session_deadline_ms.min(rebalance_ms)
    }
}

impl Profile {
    pub(super) fn memory_bytes(&self) -> usize {
        let optional = [&self.instance_id, &self.rack, &self.pattern];
        let texts = optional.into_iter().flatten().chain(self.topics.iter());
        let texts_bytes: usize = texts.map(|text| NAME_BYTES + text.len()).sum();
        MEMBER_BYTES + self.client_id.len() + texts_bytes
    }
}

impl Current {
    pub(super) fn partitions(&self) -> Partitions {
        self.assigned.keys().copied().collect()
    }

    /// The partitions that no other member of a consumer group may get.
    pub(super) fn held(&self) -> impl Iterator<Item = TopicPartition> {
        self.assigned.keys().chain(self.revoking.keys()).copied()
    }
}
