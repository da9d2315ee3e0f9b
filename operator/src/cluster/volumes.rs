//! The claims that a cluster's brokers use or would use, compared with its spec. Pure.

use crds::condition::{Finding, VOLUMES_DIFFER, VOLUMES_TOO_SMALL};
use crds::quantity::Bytes;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::ownership::NAME_TAKEN;
use super::validated::Cluster;
use crate::CLUSTER_LABEL;
use crate::error::Error;

#[cfg(test)]
mod tests;

/// Smallest volume on which a broker accepts records, after its write-ahead log and the free space that it keeps.
const SIZE_MIN_MIB: i64 = 300;

/// `deployed` is the number of brokers that the StatefulSet has now. Their claims are in use already.
///
/// # Errors
/// A new cluster has too small volumes, or a new broker would mount the claim of something else.
pub(super) fn check(
    cluster: &Cluster,
    deployed: i32,
    claims: &[PersistentVolumeClaim],
) -> Result<(), Error> {
    let is_foreign = |claim: &&PersistentVolumeClaim| {
        claim.labels().get(CLUSTER_LABEL) != Some(&cluster.name)
            && claim.metadata.deletion_timestamp.is_none()
    };
    if let Some(claim) = of_brokers(cluster, deployed, claims).find(is_foreign) {
        return Err(Error::Stalled {
            reason: NAME_TAKEN,
            message: format!(
                "PersistentVolumeClaim {} exists and was not made for this cluster: give the \
                 BrokerCluster another name, or label the claim {CLUSTER_LABEL}={} to hand it over",
                claim.name_any(),
                cluster.name
            ),
        });
    }
    let is_new = deployed == 0 && of_brokers(cluster, 0, claims).next().is_none();
    match too_small(&cluster.storage.size) {
        Some(fault) if is_new => Err(Error::Stalled {
            reason: VOLUMES_TOO_SMALL,
            message: format!("{fault}: raise it"),
        }),
        _ => Ok(()),
    }
}

/// What the user should know about the volumes of a cluster that runs.
pub(super) fn warnings(cluster: &Cluster, claims: &[PersistentVolumeClaim]) -> Vec<Finding> {
    let differences: Vec<String> = of_brokers(cluster, 0, claims)
        .flat_map(|claim| differences(cluster, claim))
        .collect();
    let mut warnings = Vec::new();
    if !differences.is_empty() {
        let message = format!(
            "the brokers use existing claims as they are: {}",
            differences.join("; ")
        );
        warnings.push(Finding::warning(VOLUMES_DIFFER, message));
    }
    warnings.extend(
        too_small(&cluster.storage.size).map(|fault| Finding::warning(VOLUMES_TOO_SMALL, fault)),
    );
    warnings
}

pub fn too_small(size: &Bytes) -> Option<String> {
    (size.get() < SIZE_MIN_MIB << 20).then(|| {
        format!("spec.storage.size is {size}, and a broker needs at least {SIZE_MIN_MIB}Mi to accept records")
    })
}

/// The claims of the brokers from `first` on, which the StatefulSet finds by their names.
fn of_brokers<'a>(
    cluster: &'a Cluster,
    first: i32,
    claims: &'a [PersistentVolumeClaim],
) -> impl Iterator<Item = &'a PersistentVolumeClaim> {
    (first..cluster.replicas).filter_map(move |id| {
        let name = format!("data-{}-{id}", cluster.name);
        claims
            .iter()
            .find(|c| c.metadata.name.as_ref() == Some(&name))
    })
}

fn differences(cluster: &Cluster, claim: &PersistentVolumeClaim) -> Vec<String> {
    let (name, wanted) = (claim.name_any(), &cluster.storage);
    let spec = claim.spec.clone().unwrap_or_default();
    let requests = spec.resources.and_then(|r| r.requests).unwrap_or_default();
    let size = requests
        .get("storage")
        .and_then(|q| q.0.parse::<Bytes>().ok());
    let mut found = Vec::new();
    if let Some(size) = size.filter(|size| size.get() != wanted.size.get()) {
        found.push(format!("{name} has size {size}, not {}", wanted.size));
    }
    if let Some(class) = &wanted.class
        && spec.storage_class_name.as_ref() != Some(class)
    {
        let has = spec.storage_class_name.as_deref().unwrap_or("none");
        found.push(format!("{name} has class {has}, not {class}"));
    }
    found
}
