//! Restores from the object store: of the whole cluster, and of one topic or one queue.

use serde::{Deserialize, Serialize};

use super::{Named, Owner};

/// The restore of the whole cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClusterRestore {
    /// Differs for each restore, also of the same point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    pub phase: RestorePhase,
    /// One sentence for people.
    pub message: String,
    /// Why the restore does not advance, with the way out. The brokers keep trying.
    #[serde(default)]
    pub problem: Option<String>,
    /// A danger that holds nothing back, such as a former primary that still runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// The restore's keys cause the problem.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_edit: bool,
    /// The URL and the endpoint of the store that is read.
    #[serde(default)]
    pub store: Option<String>,
    #[serde(default)]
    pub point: Option<RestoredPoint>,
    /// Of all replicas.
    pub bytes_done: u64,
    pub bytes_total: u64,
    /// Of a standby, the age of `point`. After a fail-over it is the age that the point had at the order, and after a promotion 0.
    #[serde(default)]
    pub lag_seconds: Option<f64>,
}

/// The step by which a cluster leaves its clients to its standby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    pub phase: HandoverPhase,
    /// One sentence for people.
    pub message: String,
    /// Why the handover does not advance, with the way out.
    #[serde(default)]
    pub problem: Option<String>,
    /// The time of the first point that has every acknowledged write.
    #[serde(default)]
    pub final_point_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HandoverPhase {
    /// The cluster serves its clients.
    None,
    /// The brokers end their connections, and take the final point.
    Closing,
    /// The store has the final point.
    Final,
    /// The handover was cancelled. The cluster serves again when the store shows that.
    Reopening,
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestorePhase {
    /// The cluster was not restored, and no key asks for it.
    None,
    /// The keys ask for a restore, and the cluster has its own data.
    Ignored,
    /// The controller waits for the brokers, or reads the point.
    Preparing,
    /// The brokers write their replicas.
    Copying,
    /// The cluster is a standby that has applied a point. It serves no client.
    Following,
    /// The cluster serves, and nothing expires.
    Held,
    Finished,
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredPoint {
    pub timeline: String,
    pub number: u64,
    pub time_ms: i64,
    /// Of the cluster that wrote the point.
    pub cluster_id: String,
    /// Restored logs that had no leader or home. They are as of their last upload.
    pub behind: Named<String>,
}

/// Without `time_ms` and `backup`, the newest point is restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreSpec {
    pub kind: RestoreKind,
    /// Of a queue. The default is `/`.
    #[serde(default)]
    pub vhost: Option<String>,
    pub name: String,
    /// The name of the new object.
    #[serde(rename = "as")]
    pub new_name: String,
    #[serde(default)]
    pub time_ms: Option<i64>,
    #[serde(default)]
    pub backup: Option<String>,
    /// Another timeline of the cluster's store, such as that of the cluster which this one was restored from.
    #[serde(default)]
    pub timeline: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestoreKind {
    Topic,
    /// Also a stream.
    Queue,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreJob {
    pub id: String,
    pub spec: RestoreSpec,
    pub state: RestoreState,
    /// Why the job has failed, or why a running one does not advance.
    #[serde(default)]
    pub problem: Option<String>,
    pub point: RestoredPoint,
    /// The object's owner at the point.
    #[serde(default)]
    pub owner: Option<Owner>,
    /// Configs, arguments and bindings that the new object lacks.
    #[serde(default)]
    pub left_out: Vec<String>,
    /// The number of consumer groups that get their offsets back. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<u64>,
    pub bytes_done: u64,
    /// Of one replica. For a quorum queue it is the size of its shard.
    pub bytes_total: u64,
    /// Published so far to a queue that is no stream.
    #[serde(default)]
    pub messages: Option<u64>,
    /// Absent in a dry run.
    #[serde(default)]
    pub started_ms: Option<i64>,
    #[serde(default)]
    pub ended_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestoreState {
    /// The answer of a dry run.
    Planned,
    Running,
    Done,
    Failed,
    Cancelled,
    #[serde(other)]
    Unknown,
}
