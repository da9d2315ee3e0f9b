//! Volumes that an earlier cluster left, under claims that do not carry its id.
//!
//! Only a broker can read the id on a volume. It exits on a wrong one, and names the id in its last line. `spec.clusterId`
//! replaces the id of an existing StatefulSet only on that evidence, and never while a broker serves.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::json;

use super::build::{CLUSTER_ID, VOTERS};
use super::made::Made;
use super::pass::Pass;
use super::view::View;
use super::{pods, trouble};
use crate::directory::is_ready;
use crate::error::{Doing, Error};
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// The id of the volume, if `words` quote a broker that refuses it.
pub(super) fn id_in(words: &str) -> Option<&str> {
    api::foreign_directory::cluster_id(words)
}

/// The pods whose volume belongs to another cluster, each with that cluster's id.
fn foreign(view: &View) -> Vec<(&Pod, String)> {
    let id = |pod| Some(id_in(&trouble::of(pod, None)?.words)?.to_owned());
    view.pods
        .iter()
        .filter_map(|pod| Some((pod, id(pod)?)))
        .collect()
}

fn serves(view: &View) -> bool {
    view.pods.iter().any(is_ready) || view.seen.as_ref().is_some_and(|s| s.controller.is_some())
}

/// Gives `made` the id that `spec.clusterId` asks for.
///
/// # Errors
/// The volumes are not known to have that id. The cluster then keeps its own.
pub(super) fn adopt(made: &mut Made, wanted: Option<&str>, view: &View) -> Result<(), Refusal> {
    let Some(wanted) = wanted.filter(|wanted| *wanted != made.cluster_id) else {
        return Ok(());
    };
    if !serves(view) && foreign(view).iter().any(|(_, id)| id == wanted) {
        wanted.clone_into(&mut made.cluster_id);
        return Ok(());
    }
    Err(Refusal {
        field: "clusterId",
        reason: "ClusterIdDiffers",
        message: format!(
            "the cluster has the id {}, which changes only if no broker serves and a volume has the id {wanted}: \
             correct or remove the field",
            made.cluster_id
        ),
    })
}

/// Reports the volumes of another cluster, and writes the id on the claims of serving brokers.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View, set: &StatefulSet) -> Result<(), Error> {
    let [Some(own), Some(voters)] = [CLUSTER_ID, VOTERS].map(|key| set.annotations().get(key))
    else {
        return Ok(());
    };
    if let Some(stall) = stall(view, own).filter(|_| !pass.replacing) {
        pass.fault(stall);
    }
    if pass.is_paused() {
        return Ok(());
    }
    let namespace = set.namespace().unwrap_or_default();
    let api: Api<PersistentVolumeClaim> = Api::namespaced(pass.desk.client.clone(), &namespace);
    let serving = view.pods.iter().filter(|pod| is_ready(pod));
    let claims: Vec<_> = serving
        .filter_map(|pod| view.claim(pods::ordinal(pod)?))
        .collect();
    for claim in claims {
        if claim.annotations().get(CLUSTER_ID) != Some(own) {
            let patch =
                json!({ "metadata": { "annotations": { CLUSTER_ID: own, VOTERS: voters } } });
            let (name, params) = (claim.name_any(), PatchParams::default());
            let patched = api.patch(&name, &params, &Patch::Merge(patch)).await;
            patched.doing("write the cluster's id on a claim")?;
        }
    }
    Ok(())
}

/// A pod from before a change of the id still names `own`, and the roll replaces it.
fn stall(view: &View, own: &str) -> Option<Error> {
    let (pod, id) = foreign(view).into_iter().find(|(_, id)| id != own)?;
    let pod = pod.name_any();
    let step = if serves(view) {
        format!("give the claim data-{pod} this broker's own volume, or a new one")
    } else {
        format!("set spec.clusterId to {id} to go on with that data")
    };
    Some(Error::Stalled {
        reason: "VolumesOfAnotherCluster",
        message: format!(
            "the volume of {pod} has the data of the cluster with the id {id}, not {own}: {step}"
        ),
    })
}
