//! Whether an object that exists under one of a cluster's names belongs to that cluster. Pure.

use kube::api::ObjectMeta;

use crate::error::Error;
use crate::{CLUSTER_LABEL, MANAGER};

#[cfg(test)]
mod tests;

/// Reason of the condition when an object of another owner is in the way.
pub(super) const NAME_TAKEN: &str = "NameTaken";

/// The owner's uid does not count: a restore from a backup gives the BrokerCluster a new one. An object
/// without an owner counts if the operator made it, as after `kubectl delete --cascade=orphan`.
pub(super) fn is_of(cluster: &str, object: &ObjectMeta) -> bool {
    let mut owners = object.owner_references.iter().flatten();
    if let Some(owner) = owners.find(|owner| owner.controller == Some(true)) {
        let group = owner.api_version.split('/').next();
        return group == Some(crds::GROUP)
            && owner.kind == "BrokerCluster"
            && owner.name == cluster;
    }
    let label = |key: &str| Some(object.labels.as_ref()?.get(key)?.as_str());
    label("app.kubernetes.io/managed-by") == Some(MANAGER) && label(CLUSTER_LABEL) == Some(cluster)
}

/// # Errors
/// The object of `kind` belongs to something other than the cluster.
pub(super) fn check(cluster: &str, kind: &str, object: &ObjectMeta) -> Result<(), Error> {
    if is_of(cluster, object) {
        return Ok(());
    }
    let mut owners = object.owner_references.iter().flatten();
    let whose = owners.next().map_or_else(
        || "was not made for this cluster".to_owned(),
        |owner| format!("belongs to {} {}", owner.kind, owner.name),
    );
    Err(Error::Stalled {
        reason: NAME_TAKEN,
        message: format!(
            "{kind} {} exists and {whose}: give the BrokerCluster another name, or delete the {kind}",
            object.name.as_deref().unwrap_or_default()
        ),
    })
}
