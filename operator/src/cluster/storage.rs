//! Grows the brokers' volumes when `spec.storage.size` is raised.
//!
//! The claims are raised first, and the claim template [last](super::replacement). So the template is
//! smaller than the spec for as long as a claim is left to raise, and no other record is needed.

use crds::broker_cluster::StorageStatus;
use crds::quantity::Bytes;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use super::deployed::Deployed;
use super::pass::Pass;
use super::report;
use super::view::View;
use crate::desk::Note;
use crate::error::{Doing, Error};

#[cfg(test)]
mod tests;

const EXPANDING: &str = "ExpandingVolumes";
const RESIZE_PENDING: &str = "FileSystemResizePending";
/// The kubelet grows a mounted file system at the pod's next sync, which takes up to 90 seconds.
const ONLINE_RESIZE_SECONDS: i64 = 120;

pub(super) fn is_growing(wanted: &Bytes, deployed: &Deployed) -> bool {
    is_larger(&Quantity(wanted.to_string()), deployed)
}

/// Whether `size` is above that of the deployed claim template.
pub(super) fn is_larger(size: &Quantity, deployed: &Deployed) -> bool {
    let sizes = bytes(size).zip(deployed.claim_size.as_ref().and_then(bytes));
    sizes.is_some_and(|(size, deployed)| size > deployed)
}

/// Raises one claim. Returns true when all claims are raised and the claim template is due.
pub(super) async fn grow(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
) -> Result<bool, Error> {
    let wanted = &pass.object.spec.storage.size;
    if !is_growing(wanted, deployed) {
        return Ok(false);
    }
    let is_short = |claim: &&PersistentVolumeClaim| {
        request(claim).and_then(bytes).unwrap_or_default() < wanted.get()
    };
    let short: Vec<_> = in_use(view, deployed).filter(is_short).collect();
    let Some(claim) = short.iter().find(|claim| phase(claim) == Some("Bound")) else {
        let names: Vec<String> = short.iter().map(|claim| claim.name_any()).collect();
        let message = match names.as_slice() {
            [] => format!("the StatefulSet is created again with claims of {wanted}"),
            _ => format!("{} can grow only when bound", names.join(", ")),
        };
        pass.working(EXPANDING, message);
        return Ok(names.is_empty());
    };
    let api: Api<PersistentVolumeClaim> =
        Api::namespaced(pass.desk.client.clone(), &deployed.namespace);
    let patch = json!({ "spec": { "resources": { "requests": { "storage": wanted } } } });
    let name = claim.name_any();
    match api
        .patch(&name, &PatchParams::default(), &Patch::Merge(patch))
        .await
    {
        Err(kube::Error::Api(e)) if e.code == 403 && e.message.contains("support resize") => {
            return Err(not_expandable(claim));
        }
        answer => drop(answer.doing("expand a claim")?),
    }
    pass.working(EXPANDING, format!("the claims are raised to {wanted}"));
    pass.status.storage = Some(StorageStatus {
        size: wanted.clone(),
        capacity: None,
    });
    let message = format!("raised {name} to {wanted}");
    pass.took(Note::normal("ClaimExpanded", message)).await;
    Ok(false)
}

fn not_expandable(claim: &PersistentVolumeClaim) -> Error {
    let class = claim
        .spec
        .as_ref()
        .and_then(|s| s.storage_class_name.clone());
    let remedy = match class.filter(|class| !class.is_empty()) {
        Some(class) => format!(
            "its StorageClass {class} does not allow it: set allowVolumeExpansion on the class if its driver can expand volumes, or"
        ),
        None => "it has no StorageClass:".to_owned(),
    };
    Error::Stalled {
        reason: "VolumesNotExpandable",
        message: format!(
            "spec.storage.size: {} cannot grow, because {remedy} set the size back to {}",
            claim.name_any(),
            request(claim).map_or("its old value", |size| size.0.as_str())
        ),
    }
}

/// Writes `status.storage`, and reports the volumes that are still smaller than their claims.
pub(super) fn report(pass: &mut Pass<'_>, view: &View, deployed: &Deployed) {
    let wanted = &pass.object.spec.storage.size;
    let raised_now = pass.status.storage.as_ref().map(|s| &s.size) == Some(wanted);
    let is_taken = |claim| request(claim).and_then(bytes) >= Some(wanted.get());
    let size =
        if !is_growing(wanted, deployed) || raised_now || in_use(view, deployed).any(is_taken) {
            Some(wanted.clone())
        } else {
            let template = deployed.claim_size.as_ref();
            template.and_then(|size| {
                size.0
                    .parse()
                    .ok()
                    .or_else(|| bytes(size)?.to_string().parse().ok())
            })
        };
    let smallest = in_use(view, deployed).filter_map(capacity);
    let smallest = smallest.min_by_key(|size| bytes(size));
    pass.status.storage = size.map(|size| StorageStatus {
        size,
        capacity: smallest.map(|size| size.0.clone()),
    });
    let waiting: Vec<String> = in_use(view, deployed)
        .filter(|claim| request(claim).and_then(bytes) <= Some(wanted.get()))
        .filter_map(expansion)
        .collect();
    if !waiting.is_empty() {
        pass.working(EXPANDING, report::first_of(&waiting, "; "));
    }
}

/// The state of a volume that is smaller than its claim.
fn expansion(claim: &PersistentVolumeClaim) -> Option<String> {
    let (has, asked) = (capacity(claim)?, request(claim)?);
    if bytes(has)? >= bytes(asked)? {
        return None;
    }
    let mut conditions = claim
        .status
        .iter()
        .flat_map(|s| s.conditions.iter().flatten());
    let failure = conditions.find(|c| c.type_.ends_with("ResizeError") && c.status == "True");
    let state = match failure {
        Some(failure) => format!("failed: {}", failure.message.as_deref().unwrap_or("?")),
        None if resize_pending_since(claim).is_some() => "waits for its file system".to_owned(),
        None => "waits for the storage driver".to_owned(),
    };
    let name = claim.name_any();
    Some(format!(
        "growing {name} from {} to {} {state}",
        has.0, asked.0
    ))
}

/// Whether the file system grows only if the pod is restarted. A pod that was made after the volume grew
/// has had its restart.
pub(super) fn needs_restart(claim: &PersistentVolumeClaim, pod: &Pod, now: Timestamp) -> bool {
    let Some((since, made)) = resize_pending_since(claim).zip(pod.creation_timestamp()) else {
        return false;
    };
    made.0 < since && now.as_second() - since.as_second() >= ONLINE_RESIZE_SECONDS
}

fn resize_pending_since(claim: &PersistentVolumeClaim) -> Option<Timestamp> {
    let mut conditions = claim.status.as_ref()?.conditions.iter().flatten();
    let pending = conditions.find(|c| c.type_ == RESIZE_PENDING && c.status == "True")?;
    Some(pending.last_transition_time.as_ref()?.0)
}

/// Deletes the very claim that was looked at. Returns whether it was still there.
pub(super) async fn delete(client: &Client, claim: &PersistentVolumeClaim) -> Result<bool, Error> {
    let api: Api<PersistentVolumeClaim> =
        Api::namespaced(client.clone(), &claim.namespace().unwrap_or_default());
    let params = DeleteParams::background().preconditions(Preconditions {
        uid: claim.uid(),
        resource_version: None,
    });
    match api.delete(&claim.name_any(), &params).await {
        Err(kube::Error::Api(e)) if e.code == 404 || e.code == 409 => Ok(false),
        answer => answer.doing("delete a claim").map(|_| true),
    }
}

fn in_use<'a>(
    view: &'a View,
    deployed: &Deployed,
) -> impl Iterator<Item = &'a PersistentVolumeClaim> + use<'a> {
    let claims = (0..deployed.replicas).filter_map(|id| view.claim(id));
    claims.filter(|claim| claim.metadata.deletion_timestamp.is_none())
}

pub(super) fn phase(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.status.as_ref()?.phase.as_deref()
}

pub(super) fn request(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    let requests = claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?;
    requests.get("storage")
}

fn capacity(claim: &PersistentVolumeClaim) -> Option<&Quantity> {
    claim.status.as_ref()?.capacity.as_ref()?.get("storage")
}

/// The API server writes a size that is no whole number of bytes, such as `1.2Gi`, in thousandths.
fn bytes(size: &Quantity) -> Option<i64> {
    match size.0.strip_suffix('m') {
        Some(thousandths) => i64::try_from(thousandths.parse::<i128>().ok()? / 1000).ok(),
        None => size.0.parse().ok().as_ref().map(Bytes::get),
    }
}
