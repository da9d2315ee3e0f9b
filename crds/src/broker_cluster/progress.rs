//! The progress of operations that take many reconciles. The operator resumes them from these records.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::RebalanceAction;

/// A rolling restart.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Roll {
    /// Hash of what every broker's pod should run.
    pub target: String,
    pub phase: RollPhase,
    /// Brokers that run the target, of `total`.
    pub done: i32,
    pub total: i32,
    /// The restart under way. Written before the pod is deleted, so that nobody deletes it twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<Restart>,
    /// What is waited for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting_for: Vec<String>,
    /// When the wait began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_since: Option<Time>,
    /// Partitions and quorums with too few replicas to serve during the current or next restart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exposed: Vec<String>,
    /// The value of the annotation millrace.dev/approve-restart that allows the next restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RollPhase {
    Idle,
    Rolling,
    /// The brokers do not allow the next restart yet; goes on by itself.
    Blocked,
    Paused,
}

/// One broker's restart under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Restart {
    pub pod: String,
    /// Uid of the pod that is to go; another uid means that it is gone.
    pub uid: String,
    /// The brokers' permit for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permit: Option<String>,
}

/// The move of the brokers to the operator's image. Absent when they run it, or when spec.image is set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Upgrade {
    /// The image that the brokers get.
    pub image: String,
    /// Waiting: the brokers keep their image. Rolling: it is this cluster's turn.
    pub phase: UpgradePhase,
    /// Why the upgrade has not begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
    /// Other clusters wait for the end of this upgrade. They do not wait for a cluster that was stalled or had a
    /// broker down before its turn.
    #[serde(default)]
    pub blocks_others: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum UpgradePhase {
    Waiting,
    Rolling,
}

/// The effect of spec.stopped. Absent while the cluster runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Stop {
    /// Starting lasts until every broker is ready, and at most 5 minutes.
    pub phase: StopPhase,
    /// When the phase began.
    pub since: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum StopPhase {
    Stopping,
    Stopped,
    Starting,
}

impl Stop {
    /// Whether no broker should run.
    #[must_use]
    pub fn is_down(&self) -> bool {
        self.phase != StopPhase::Starting
    }
}

/// The removal of brokers. Absent when none is under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScaleIn {
    /// Emptying: replicas move off the brokers. Removing: the empty brokers are deleted one at a
    /// time. Refused: the brokers cannot be emptied.
    pub phase: ScaleInPhase,
    /// The brokers that are leaving, with what each still holds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub brokers: Vec<LeavingBroker>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ScaleInPhase {
    Emptying,
    Removing,
    Refused,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeavingBroker {
    /// The broker's node.id.
    pub id: i32,
    /// The broker was cordoned before the scale-in, and stays cordoned if that is cancelled.
    pub cordoned_before: bool,
    /// Partitions with a replica on the broker.
    pub partitions: i64,
    /// Shards of quorum queues with a member on the broker.
    pub shards: i64,
    /// Durable classic queues on the broker.
    pub queues: i64,
    /// The broker votes in the metadata quorum.
    pub voter: bool,
}

/// The brokers' work of moving replicas, and the answer to spec.rebalance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RebalanceStatus {
    /// The last spec.rebalance.id that the operator has passed to the brokers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The action of that request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub action: Option<RebalanceAction>,
    /// The plan that the brokers made for that request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanSummary>,
    /// State of the latest rebalance: Waiting, Running, Done or Cancelled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// Cause of the latest rebalance: Request, ScaleOut or ZoneReturned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Moves that are not complete, for any cause.
    pub moves_left: i64,
    /// Estimate of the bytes that those moves copy.
    pub bytes_left: i64,
    /// Why required moves cannot start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blocked: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanSummary {
    /// Number of moves.
    pub moves: i64,
    /// Bytes that the moves copy.
    pub bytes: i64,
    /// The load of each broker before and after the moves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub brokers: Vec<PlannedBroker>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedBroker {
    /// The broker's node.id.
    pub id: i32,
    /// Partition replicas before the moves.
    pub replicas_before: i64,
    /// Partition replicas after the moves.
    pub replicas_after: i64,
    /// Preferred leaderships before the moves.
    pub leaders_before: i64,
    /// Preferred leaderships after the moves.
    pub leaders_after: i64,
}

/// The rebuild of a lost broker. Written before anything is deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RebuildStatus {
    /// The broker's node.id.
    pub broker: i32,
    /// Uid of the pod that is deleted.
    pub pod_uid: String,
    /// Uid of the claim that is deleted. Absent when the volume can move to another node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim_uid: Option<String>,
}

/// The move of a broker away from a node or a zone that has a majority. Written before the broker is stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Relocation {
    /// The broker's node.id.
    pub broker: i32,
    /// Moving: the move is under way. Cancelled: it ended before the broker was stopped. Failed: the broker has
    /// restarted, and the brokers are spread no better.
    pub phase: RelocationPhase,
    /// Uid of the pod that is deleted.
    pub pod_uid: String,
    /// Uid of the claim that is deleted. Absent when the volume can follow the pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim_uid: Option<String>,
    /// Up to 8 of the free nodes that the broker is meant for. The scheduler chooses the node.
    pub nodes: Vec<String>,
    /// Pairs of brokers that shared a node before the move, plus those that shared a zone.
    pub shared_pairs: i64,
    /// Moves that have failed. After one, a move needs another free node. After three, no move follows.
    pub failures: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RelocationPhase {
    Moving,
    Cancelled,
    Failed,
}
