//! `Backup`: a named point of a cluster's continuous backup.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::cluster_ref::ClusterRef;
use crate::deletion::DeletionPolicy;
use crate::duration::{self, Duration};

/// A point that is kept beyond the window of the backup. It has the name of this resource.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "Backup",
    plural = "backups",
    namespaced,
    status = "BackupStatus",
    shortname = "mbk",
    category = "millrace",
    selectable = ".spec.clusterRef.name",
    derive = "PartialEq",
    doc = "A named point of a cluster's backup, which is kept beyond the window.",
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name"
    ),
    printcolumn(name = "Point", type_ = "string", json_path = ".status.point"),
    printcolumn(name = "Until", type_ = "string", json_path = ".status.keepUntil"),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[serde(rename_all = "camelCase")]
pub struct BackupSpec {
    /// The BrokerCluster, which must be in this namespace and have spec.backup. Immutable.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable"))]
    pub cluster_ref: ClusterRef,
    /// For how long the point is kept, counted from its time. Absent: until the backup is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new(duration::at_least("1s")).message("keep must be at least 1s"))]
    pub keep: Option<Duration>,
    /// Delete: deleting this resource lets the point expire with the window. Absent: Retain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("self in ['Delete', 'Retain']").message("the deletionPolicy of this kind is Delete or Retain"))]
    pub deletion_policy: Option<DeletionPolicy>,
}

/// The state that the operator saw.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// Generation of the spec that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// The time of the point, rounded down to a second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub point: Option<Time>,
    /// The prefix of the store that has the point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeline: Option<String>,
    /// When the point expires. Absent without spec.keep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_until: Option<Time>,
}
