//! The facts that a group needs from outside. The caller provides them with each command.

use std::fmt::Debug;

use bytes::Bytes;
use model::{TopicId, TopicPartition};

use super::GroupKind;
use crate::GroupId;

/// A view of the cluster's metadata that stays the same during one command.
pub trait Cluster {
    /// Rises whenever topics, replicas, racks or ACLs may have changed.
    fn version(&self) -> u64;

    fn topic(&self, name: &str) -> Option<TopicShape>;

    fn topic_name(&self, id: TopicId) -> Option<&str>;

    /// The racks of the partition's replicas.
    fn racks(&self, partition: TopicPartition) -> Vec<&str>;

    /// The group's own configs, with the broker's as defaults.
    fn timing(&self, kind: GroupKind, group: &GroupId) -> Timing;

    /// A change raises [`Self::version`].
    fn is_paused(&self, group: &GroupId) -> bool;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicShape {
    pub id: TopicId,
    pub partitions: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    /// Shortest time between two target assignments.
    pub assignment_interval_ms: i32,
}

/// Counts the memory that groups keep for their members.
pub trait MemoryBudget: Debug + Send + Sync {
    /// The bytes count as used until the returned token is dropped. `None` if too few are left.
    fn reserve(&self, bytes: usize) -> Option<Bytes>;
}
