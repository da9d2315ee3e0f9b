//! Which cluster a resource lives in.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The BrokerCluster that this belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRef {
    /// Name of the BrokerCluster.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Namespace of the BrokerCluster, which must list this resource's namespace in spec.allowedNamespaces.
    /// Absent: this resource's namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 63),
        regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")
    )]
    pub namespace: Option<String>,
}

impl ClusterRef {
    /// The cluster's namespace, for a resource in the namespace `own`.
    #[must_use]
    pub fn namespace_or<'a>(&'a self, own: &'a str) -> &'a str {
        self.namespace.as_deref().unwrap_or(own)
    }
}
