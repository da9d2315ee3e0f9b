//! Moving replicas between brokers: rebalances, cordons, and what a broker still holds.

use serde::{Deserialize, Serialize};

use super::{PartitionName, QueueName};

/// Longest list of names in one answer. A count beside the list gives the whole number.
pub const NAMES_MAX: usize = 20;

/// The controller's work of moving replicas, as of now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebalance {
    /// The latest rebalance. Absent before the first.
    pub run: Option<RebalanceRun>,
    /// Moves that are under way, for any cause.
    pub moving: usize,
    /// Moves that are not complete, including `moving`.
    pub moves_left: usize,
    /// Bytes of partitions that those moves still have to copy. It is an estimate.
    pub bytes_left: u64,
    /// Brokers that are being emptied.
    pub cordoned: Vec<i32>,
    /// Why required moves cannot start, one sentence each. At most [`NAMES_MAX`].
    pub blocked: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RebalanceRun {
    pub cause: RebalanceCause,
    pub state: RebalanceState,
    /// Milliseconds since 1970.
    pub since_ms: i64,
    /// Moves that it has started.
    pub moves_started: u64,
    /// The `id` of the latest request. It outlasts later automatic rebalances.
    pub request: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RebalanceCause {
    Request,
    ScaleOut,
    ZoneReturned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RebalanceState {
    /// An automatic rebalance waits for `millrace.rebalance.delay.ms`.
    Waiting,
    Running,
    Done,
    Cancelled,
}

/// Starts a rebalance, or only shows its plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RebalanceRequest {
    pub dry_run: bool,
    /// A request with the id of the latest request starts nothing. At most 253 bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

/// The moves that would balance the cluster as it is now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RebalancePlan {
    pub moves: Vec<Move>,
    /// Bytes that the moves copy.
    pub bytes: u64,
    pub brokers: Vec<BrokerLoad>,
    /// Why required moves are not in the plan, one sentence each. At most [`NAMES_MAX`].
    pub blocked: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub subject: Moved,
    /// The first broker is the preferred leader.
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    pub bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Moved {
    Partition(PartitionName),
    Shard(u32),
    Queue(QueueName),
}

/// The partition replicas of one broker before and after a plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerLoad {
    pub broker: i32,
    pub before: Load,
    pub after: Load,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Load {
    pub replicas: usize,
    /// Partitions whose preferred leader it is.
    pub leaders: usize,
    pub bytes: u64,
}

/// Brokers to empty. They get no new replicas, and the controller moves everything off them. The request is refused
/// as a whole (`conflict`) when a replication factor or a zone rule would break.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cordon {
    pub brokers: Vec<i32>,
}

/// The replicas, shards and queues of one broker id. The answer includes every change that was committed before the request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holdings {
    pub broker: i32,
    pub registered: bool,
    pub cordoned: bool,
    /// Partitions with a replica on it, including those that are moving to it or from it.
    pub partitions: usize,
    pub shards: usize,
    /// Durable classic queues, including those that are moving to it or from it.
    pub queues: usize,
    /// It votes in the metadata quorum.
    pub voter: bool,
    /// Number of partitions, shards, queues and quorums that would lose acknowledged data with its disk.
    pub irreplaceable: usize,
    /// The first [`NAMES_MAX`] of them, such as `partition orders-3` or `queue mail in vhost /`.
    pub irreplaceable_names: Vec<String>,
}

impl Holdings {
    /// Whether the broker can be removed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partitions == 0 && self.shards == 0 && self.queues == 0 && !self.voter
    }
}
