//! `spec.tenants`: the names, virtual hosts and quotas of other namespaces.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::quantity::Bytes;

/// A namespace whose resources and users stay within their own names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tenant {
    /// The namespace. It is allowed without an entry in allowedNamespaces, and it is never trusted.
    #[schemars(length(max = 63), pattern(r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: String,
    /// Its topics, groups, transactional ids, subjects and contracts begin with one of these. Absent: it has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 32),
        inner(length(max = 200), pattern(r"^[a-zA-Z0-9][a-zA-Z0-9._-]*$"))
    )]
    pub prefixes: Vec<String>,
    /// It may also read the topics and subjects that begin with one of these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(max = 200), pattern(r"^[a-zA-Z0-9][a-zA-Z0-9._-]*$"))
    )]
    pub read_prefixes: Vec<String>,
    /// The virtual hosts of its queues, exchanges and permissions. Absent: it has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(min = 1, max = 255)))]
    pub vhosts: Vec<String>,
    /// Bounds of what its resources create. Objects that clients create count too, but are not refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quotas: Option<TenantQuotas>,
}

/// An absent field sets no bound.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantQuotas {
    /// Topics with the tenant's prefixes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub topics: Option<i32>,
    /// Partitions of those topics together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub partitions: Option<i32>,
    /// Queues in the tenant's virtual hosts together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub queues: Option<i32>,
    /// Users whose names begin with the namespace and a dot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub users: Option<i32>,
    /// The highest quotas.producerByteRate of each User. A User with a higher one or with none gets this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer_byte_rate: Option<Bytes>,
    /// The same for quotas.consumerByteRate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consumer_byte_rate: Option<Bytes>,
    /// The same for limits.maxConnections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000_000))]
    pub max_connections: Option<i32>,
}
