//! Where a consumer group starts, its pause, and resets of its offsets.

use serde::{Deserialize, Serialize};

/// In a change, an absent field stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GroupSettings {
    /// As Kafka's `share.auto.offset.reset`. Empty leaves it to the clients.
    pub start_from: Option<String>,
    pub paused: Option<bool>,
    pub keeps_offsets: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupReset {
    /// A group applies each id once.
    pub request_id: String,
    pub to: ResetTarget,
    /// Empty: the topics on which the group has committed.
    #[serde(default)]
    pub topics: Vec<String>,
    #[serde(default)]
    pub dry_run: bool,
    /// Removes the group's members. Without it, a group with members is not reset.
    #[serde(default)]
    pub fence: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetTarget {
    Earliest,
    Latest,
    /// The first record of this time or later.
    TimeMs(i64),
    /// Records from the committed offset.
    Shift(i64),
    /// The offsets before the last reset.
    Undo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetPhase {
    Planned,
    /// Not applied, because the group has members.
    Waiting,
    Applied,
    /// The request id is known. The partitions are listed if it is the group's last one.
    AppliedBefore,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetPlan {
    pub phase: ResetPhase,
    /// Before the reset.
    pub members: usize,
    pub partitions: Vec<ResetPartition>,
}

/// An absent offset is no commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetPartition {
    pub topic: String,
    pub partition: i32,
    pub from: Option<i64>,
    pub to: Option<i64>,
}

impl ResetPartition {
    /// Records that the group skips. Negative for records that it reads again.
    #[must_use]
    pub fn change(&self) -> Option<i64> {
        Some(self.to?.saturating_sub(self.from?))
    }
}
