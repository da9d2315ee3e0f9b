//! Topics, their partitions and their configs.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::QueueName;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topic {
    pub name: String,
    /// UUID; a topic made again under the same name has another one.
    pub id: String,
    /// `__consumer_offsets` and its kin.
    pub internal: bool,
    /// A stream queue made it less than a day ago, because the topic that it names did not exist. `PUT` with
    /// `?take_over=true` treats it as a new topic, and keeps its records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub provisional: bool,
    /// The stream queue whose messages it holds, and with which it is deleted. Filled in for a single topic only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream: Option<QueueName>,
    /// Index in the vector = partition number.
    pub partitions: Vec<Partition>,
    /// Configs set on the topic; a key not listed has its default.
    pub configs: BTreeMap<String, String>,
    /// `min.insync.replicas` in effect.
    pub min_insync_replicas: i32,
    /// `retention.ms` in effect. Absent from release 0.3.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention_ms: Option<i64>,
    /// The link that sets the topic's partitions and configs. Absent after the promotion, and from release 0.3.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirrored_by: Option<String>,
    /// Absent from brokers of level 8.
    #[serde(default)]
    pub placement: Option<TopicPlacement>,
    /// The size of the topic's tiered records in the object store. Absent unless the brokers tier the topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tiered_bytes: Option<u64>,
}

/// How far the replicas of a topic are where they should be.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicPlacement {
    /// The factor that the topic has once its moves are complete.
    pub replication_factor: usize,
    /// Partitions that do not have that number of complete replicas yet.
    pub factor_pending: usize,
    /// Partitions whose replicas are moving now.
    pub moving: usize,
    /// Partitions that break a zone rule of the topic.
    pub misplaced: usize,
    /// Replicas in each zone. Brokers without a zone count under the empty name.
    pub zones: BTreeMap<String, usize>,
}

/// Refused (`invalid`) above the number of usable brokers, below the topic's number of required zones, and
/// below its own `min.insync.replicas`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicationFactor {
    pub factor: i16,
}

impl Topic {
    /// Replicas of its first partition, which is what Kafka's own tools print.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        self.partitions.first().map_or(0, |p| p.replicas.len())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub partition: i32,
    /// First one is the preferred leader.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// Absent = offline.
    pub leader: Option<i32>,
    pub leader_epoch: i32,
}

/// What `PUT` makes of a topic: it is created, or grown and its configs changed. Fewer partitions
/// than it has, or another replication factor, are refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TopicSpec {
    /// Absent: the cluster's `num.partitions` for a new topic, unchanged for an old one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// Absent: the cluster's `default.replication.factor` for a new topic, unchanged for an old one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<i16>,
    /// Keys to set; `null` removes a key. Keys not named stay as they are.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub configs: BTreeMap<String, Option<String>>,
}

/// A partition as people write it: `topic-3`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PartitionName {
    pub topic: String,
    pub partition: i32,
}

impl fmt::Display for PartitionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}
