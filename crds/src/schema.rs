//! `Schema`: a subject of the schema registry with its versions.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster_ref::ClusterRef;
use crate::deletion::{DeletionPolicy, Origin};
use crate::policy::{AdoptionPolicy, DriftPolicy};

/// A subject of the schema registry.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "Schema",
    plural = "schemas",
    namespaced,
    status = "SchemaStatus",
    shortname = "msc",
    category = "millrace",
    selectable = ".spec.clusterRef.name",
    derive = "PartialEq",
    doc = "A subject of the schema registry, with its versions and its compatibility level.",
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name"
    ),
    printcolumn(name = "Type", type_ = "string", json_path = ".spec.type"),
    printcolumn(
        name = "Latest",
        type_ = "integer",
        json_path = ".status.latestVersion"
    ),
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
        name = "Available",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].status"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    printcolumn(
        name = "Health",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].reason",
        priority = 1
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[x_kube(
    validation = Rule::new("has(self.subject) == has(oldSelf.subject) && (!has(self.subject) || self.subject == oldSelf.subject)")
        .message("subject is immutable: another name is another subject").field_path(".subject")
)]
#[serde(rename_all = "camelCase")]
pub struct SchemaSpec {
    /// The BrokerCluster that holds the subject. Immutable.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable"))]
    pub cluster_ref: ClusterRef,
    /// Name of the subject, where it differs from metadata.name. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub subject: Option<String>,
    /// The format of all versions.
    #[serde(rename = "type")]
    pub type_: SchemaType,
    /// Which versions must be able to read each other's data. Absent: the subject's level stays, which is Backward at first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility: Option<Compatibility>,
    /// Lenient lets optional properties of a JSON Schema come and go. NoReuse keeps the removed numbers of a Protobuf schema reserved.
    /// Absent: the subject's policy stays, which is Strict at first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility_policy: Option<CompatibilityPolicy>,
    /// Oldest first, so that a new cluster gives them the same numbers. A version that leaves this list stays registered.
    #[schemars(length(min = 1, max = 100))]
    pub versions: Vec<Version>,
    /// Delete: deleting this resource soft-deletes the subject. Absent: Retain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("self in ['Delete', 'Retain']").message("the deletionPolicy of this kind is Delete or Retain"))]
    pub deletion_policy: Option<DeletionPolicy>,
    /// What to do with a subject that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it only if
    /// nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adoption_policy: Option<AdoptionPolicy>,
    /// What to do when the subject is changed or deleted directly in the brokers. Correct: undo that. Report: set the condition
    /// Drifted until the next edit of the spec. Absent: Correct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift_policy: Option<DriftPolicy>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum SchemaType {
    Avro,
    Protobuf,
    Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Compatibility {
    None,
    Backward,
    BackwardTransitive,
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum CompatibilityPolicy {
    Strict,
    Lenient,
    NoReuse,
}

/// One version of a subject.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(validation = Rule::new("has(self.text) != has(self.configMapRef)").message("a version has either text or configMapRef"))]
#[serde(rename_all = "camelCase")]
pub struct Version {
    /// The schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 1_048_576))]
    pub text: Option<String>,
    /// The entry of a ConfigMap in this namespace that holds the schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config_map_ref: Option<ConfigMapKeyRef>,
    /// The versions of other subjects that the schema uses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub references: Vec<Reference>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigMapKeyRef {
    /// Name of the ConfigMap.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$")
    )]
    pub name: String,
    /// Key of the entry.
    #[schemars(length(min = 1, max = 253))]
    pub key: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reference {
    /// An Avro type's full name, a Protobuf import path, or the URI of a $ref.
    #[schemars(length(min = 1, max = 512))]
    pub name: String,
    /// The subject that has the schema.
    #[schemars(length(min = 1, max = 512))]
    pub subject: String,
    /// Its version there.
    #[schemars(range(min = 1))]
    pub version: i32,
}

/// What the operator last saw and did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaStatus {
    /// Generation of the spec that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Generation of the spec that was last applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// Whether this resource created the subject or found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The number and the id of each registered entry of spec.versions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<Registered>,
    /// A hash of the texts that were last registered from ConfigMaps. Another text counts as an edit of the spec.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub config_maps_hash: String,
    /// The highest of those numbers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest_version: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Registered {
    /// The number in the subject.
    pub version: i32,
    /// The id that serializers write.
    pub id: i32,
}

/// The brokers take `:.:NAME` for `NAME` in the default context, unless that would read as another context.
#[must_use]
pub fn unqualified(subject: &str) -> &str {
    let rest = subject.strip_prefix(":.:");
    rest.filter(|rest| !rest.starts_with(":."))
        .unwrap_or(subject)
}

impl Schema {
    #[must_use]
    pub fn subject(&self) -> &str {
        let stated = self.spec.subject.as_deref();
        unqualified(stated.or(self.metadata.name.as_deref()).unwrap_or_default())
    }
}
