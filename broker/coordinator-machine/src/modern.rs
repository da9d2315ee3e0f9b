//! Groups whose partitions the coordinator assigns: consumer groups (KIP-848) and share groups (KIP-932).
//!
//! ```text
//! members, subscriptions, topics --change--> group epoch
//! group epoch > target epoch     --assign--> a target for each member
//! heartbeat of one member     --reconcile--> its current assignment moves towards its target
//! ```
//!
//! A member of a consumer group first revokes the partitions that are not in its target. It gets a new partition only
//! when no other member holds it. Members of a share group take their targets at once, and may share partitions.
//!
//! Every change is a record, so a rebalance continues after a fail-over. Unlike a classic group, a group is changed in
//! place: a heartbeat that changes nothing costs a few look-ups.

mod assignor;
mod classic;
mod cluster;
mod config;
mod embedded;
mod group;
mod heartbeat;
mod inspect;
mod member;
mod migration;
mod offsets;
mod pattern;
mod reconcile;
mod record;
mod removal;
mod request;
mod route;
mod target;
#[cfg(test)]
mod tests;
mod validate;

use std::collections::BTreeSet;

use model::TopicPartition;

pub use assignor::Assignor;
pub use cluster::{Cluster, MemoryBudget, Timing, TopicShape};
pub use config::{MigrationPolicy, ModernConfig};
pub(crate) use group::ModernGroup;
pub use inspect::{ModernDescription, ModernMemberDescription, ShareGroupStatus};
pub use member::{ClassicProfile, Current, Profile, Progress};
pub use record::{Entry, GroupEpoch, Resolution, TargetEpoch};
pub use request::{Fault, MemberHeartbeat, MemberStatus, PatternTopics};
pub use route::{Context, Outcome};

use crate::{Config, GroupId, Record};

pub type Partitions = BTreeSet<TopicPartition>;

/// The type of a group. All types share one namespace of group ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupKind {
    Classic,
    Consumer,
    Share,
}

impl GroupKind {
    /// The name in `ListGroups`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
        }
    }
}

/// One command at work on one group.
struct Change<'a> {
    config: &'a Config,
    id: &'a GroupId,
    group: &'a mut ModernGroup,
    cluster: &'a dyn Cluster,
    now_ms: i64,
    records: &'a mut Vec<Record>,
}

impl Change<'_> {
    fn write(&mut self, entry: Entry) {
        self.group.changed_ms = self.now_ms;
        self.records.push(Record::Modern {
            group: self.id.clone(),
            kind: self.group.kind,
            entry,
        });
    }

    fn timing(&self) -> Timing {
        self.cluster.timing(self.group.kind, self.id)
    }
}
