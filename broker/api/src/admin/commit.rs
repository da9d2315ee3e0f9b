//! The offsets of one group, as its coordinator has them now.

use serde::{Deserialize, Serialize};

use super::{ChosenPartition, ResetTarget};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GroupOffsets {
    /// The offsets of a share group are its start offsets.
    pub is_share: bool,
    pub members: usize,
    pub offsets: Vec<GroupOffset>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OffsetDeletion {
    pub topic: String,
    /// Empty: all. A share group takes whole topics only.
    pub partitions: Vec<i32>,
    pub dry_run: bool,
}

/// Asks for the start offsets that a share group would get.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShareSeek {
    pub to: ResetTarget,
    /// Whole topics. Without topics and partitions: the topics in which the group has a start offset.
    #[serde(default)]
    pub topics: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<ChosenPartition>,
}
