//! The replicas of single partitions: their state, moves and leader elections.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartitionStates {
    pub partitions: Vec<PartitionState>,
    /// Brokers whose sizes are missing.
    pub unanswered: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartitionState {
    pub topic: String,
    pub partition: i32,
    pub leader: Option<i32>,
    /// During a move, the old and the new replicas.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    /// The size of the leader's log.
    pub bytes: Option<u64>,
    /// An estimate of what the new replicas still have to copy. Absent if a size is unknown.
    pub bytes_left: Option<u64>,
}

impl PartitionState {
    #[must_use]
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }
}

/// The request is refused as a whole if one move is not valid.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PartitionMoves {
    pub moves: Vec<PartitionMove>,
    pub allow_factor_change: bool,
    pub dry_run: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PartitionMove {
    pub topic: String,
    pub partition: i32,
    /// The first is the preferred leader. `null` cancels the move under way.
    pub replicas: Option<Vec<i32>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Elections {
    /// Absent: all topics.
    pub topic: Option<String>,
    /// Empty: all partitions of the topic.
    pub partitions: Vec<i32>,
    /// Elects any live replica of a partition that has no leader. This can lose acknowledged records.
    pub unclean: bool,
    pub dry_run: bool,
}

/// The replicas before and after a move, or the leader before and after an election.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartitionChange {
    pub topic: String,
    pub partition: i32,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// Why the partition stays as it is.
    pub error: Option<String>,
}
