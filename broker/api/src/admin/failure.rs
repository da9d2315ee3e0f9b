//! A consumer group's retries, dead letters and parked keys.

use serde::{Deserialize, Serialize};

use super::{Payload, Resolution};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailurePolicy {
    #[serde(default)]
    pub share: bool,
    /// The topics that the group reads.
    pub topics: Vec<String>,
    /// Of the names of the failure topic, the tiers and the inbox.
    pub topic_prefix: String,
    #[serde(default)]
    pub tiers_ms: Vec<i64>,
    pub max_attempts: i16,
    pub dead_letter_topic: String,
    #[serde(default)]
    pub dead_letter_retention_ms: Option<i64>,
    #[serde(default)]
    pub ordered: bool,
    #[serde(default)]
    pub park: Option<ParkLimits>,
    pub max_held_records: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ParkLimits {
    pub max_keys: u32,
    /// Otherwise a partition stops at a limit.
    pub dead_letter_at_limit: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GroupFailures {
    pub policy: FailurePolicy,
    /// Absent for a share group, as is the inbox.
    pub failure_topic: Option<String>,
    pub inbox: Option<String>,
    /// A topic of the policy is missing, or an earlier tier is empty. A `PUT` of the policy repairs that.
    pub needs_repair: bool,
    /// Absent while a broker that has them does not answer.
    pub counts: Option<FailureCounts>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailureCounts {
    /// Failure reports that the brokers have not moved on yet.
    pub reports: i64,
    /// Records in the tiers.
    pub retries: i64,
    /// Records that are in flight, wait for a retry or for their key, or are parked.
    pub held: i64,
    pub parked_keys: i64,
    pub dead_letters: DeadLetterCount,
}

/// The dead letters that were neither replayed nor dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DeadLetterCount {
    pub records: i64,
    pub oldest_seconds: Option<f64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupParked {
    pub keys: u64,
    pub records: u64,
    /// At most 100.
    pub oldest: Vec<GroupParkedKey>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GroupParkedKey {
    pub key: Payload,
    /// The place of the record that failed.
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub records: u64,
    pub reason: String,
    pub error: Option<String>,
    pub since_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupResolve {
    /// Absent: all keys.
    #[serde(default)]
    pub key: Option<Payload>,
    pub resolution: Resolution,
}
