//! The request for a forced recovery, and its outcome.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A request to go on from the surviving brokers after a majority is lost for good.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Recovery {
    /// Any name, such as a date. The operator acts at most once for each name.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    pub name: String,
    /// The value of status.clusterId, as a confirmation.
    #[schemars(length(min = 1, max = 253))]
    pub cluster_id: String,
    /// Only writes the plan to status.recovery. A dry run does not use up the name.
    #[serde(default)]
    pub dry_run: bool,
}

/// The outcome of spec.recovery.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecoveryStatus {
    /// The name of the latest request.
    pub name: String,
    /// Waiting: no broker has decided yet. Planned: the answer to a dry run. Started and Refused are final.
    pub phase: RecoveryPhase,
    /// The data that is kept and the data that may be lost, or the reason for Waiting or Refused.
    pub message: String,
    /// When the request reached this phase.
    pub time: Time,
    /// Generation of the spec that the request was read from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<i64>,
    /// The latest 100 names that were started or refused. None of them is tried again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub used_names: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RecoveryPhase {
    Waiting,
    Planned,
    Started,
    Refused,
}
