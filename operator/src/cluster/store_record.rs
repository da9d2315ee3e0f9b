//! Records on the volumes' claims which object stores have tiered records.
//!
//! The claims outlive the StatefulSet, its ConfigMaps and the BrokerCluster with its status.

use api::admin::TieringStatus;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::json;

use super::build::STORES_IN_USE;
use super::deployed::Deployed;
use super::live_config::Properties;
use super::pass::Pass;
use super::store_config::{Purpose, has_store};
use super::view::View;
use crate::error::{Doing, Error};

/// Sends a request only for a claim whose record is out of date.
pub(super) async fn step(pass: &Pass<'_>, view: &View, deployed: &Deployed) -> Result<(), Error> {
    let Some(file) = view.template_file(deployed).filter(|_| !pass.is_paused()) else {
        return Ok(());
    };
    let text = match &view.backup {
        Some(seen) => annotation(&file, &seen.tiering),
        // The record stays until a broker tells.
        None if has_store(&file) => return Ok(()),
        None => None,
    };
    let namespace = pass.object.namespace().unwrap_or_default();
    let api: Api<PersistentVolumeClaim> = Api::namespaced(pass.desk.client.clone(), &namespace);
    for claim in &view.claims {
        if stays(claim) && claim.annotations().get(STORES_IN_USE) != text.as_ref() {
            let patch = json!({ "metadata": { "annotations": { STORES_IN_USE: text } } });
            let (name, params) = (claim.name_any(), PatchParams::default());
            let patched = api.patch(&name, &params, &Patch::Merge(patch)).await;
            patched.doing("write the object stores on a claim")?;
        }
    }
    Ok(())
}

/// The keys of `file` that locate the stores which partitions read. `None` if they read none.
pub(super) fn annotation(file: &Properties, tiering: &TieringStatus) -> Option<String> {
    let readers = [
        (Purpose::Own, tiering.partitions),
        (Purpose::Restore, tiering.inherited_partitions),
    ];
    let read = readers.into_iter().filter(|(_, count)| *count > 0);
    let keys = read.flat_map(|(purpose, _)| ["url", "endpoint"].map(|of| purpose.key(of)));
    let record: Properties = keys
        .filter_map(|key| file.get(&key).cloned().map(|value| (key, value)))
        .collect();
    (!record.is_empty()).then(|| json!(record).to_string())
}

/// The records of the claims that are not being deleted.
pub(super) fn read(claims: &[PersistentVolumeClaim]) -> Vec<Properties> {
    let staying = claims.iter().filter(|claim| stays(claim));
    let texts = staying.filter_map(|claim| claim.annotations().get(STORES_IN_USE));
    texts
        .filter_map(|text| serde_json::from_str(text).ok())
        .collect()
}

fn stays(claim: &PersistentVolumeClaim) -> bool {
    claim.metadata.deletion_timestamp.is_none()
}
