//! Replaces the StatefulSet without touching its pods. Kubernetes allows no change of a claim template.
//!
//! 1. The new StatefulSet is saved in a ConfigMap.
//! 2. The old one is deleted, and its pods and claims are orphaned.
//! 3. The saved one is created, and adopts them. This step reads nothing from the spec, so it also
//!    follows a crash while the spec is refused, unreadable or paused.
//!
//! The ConfigMap is pruned later, like a configuration that no pod uses.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ObjectMeta, Patch, PatchParams, Preconditions};
use kube::{Api, Client, ResourceExt};

use super::ownership;
use crate::MANAGER;
use crate::error::{Doing, Error};

const KEY: &str = "statefulset.json";

/// Takes steps 1 and 2.
pub(super) async fn begin(
    client: &Client,
    current: &StatefulSet,
    wanted: &StatefulSet,
) -> Result<(), Error> {
    let (namespace, name) = (current.namespace().unwrap_or_default(), current.name_any());
    let mut wanted = wanted.clone();
    wanted.metadata.uid = None;
    let saved = ConfigMap {
        metadata: ObjectMeta {
            name: Some(saved_name(&name)),
            labels: wanted.metadata.labels.clone(),
            owner_references: wanted.metadata.owner_references.clone(),
            ..ObjectMeta::default()
        },
        data: Some(BTreeMap::from([(
            KEY.to_owned(),
            serde_json::to_string(&wanted)?,
        )])),
        ..ConfigMap::default()
    };
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), &namespace);
    let there = maps.get_metadata_opt(&saved.name_any()).await;
    if let Some(there) = there.doing("read the saved StatefulSet")? {
        ownership::check(&name, "ConfigMap", &there.metadata)?;
    }
    let params = PatchParams::apply(MANAGER).force();
    maps.patch(&saved.name_any(), &params, &Patch::Apply(&saved))
        .await
        .doing("save the new StatefulSet")?;
    let sets: Api<StatefulSet> = Api::namespaced(client.clone(), &namespace);
    let params = DeleteParams::orphan().preconditions(Preconditions {
        uid: current.uid(),
        resource_version: None,
    });
    let deleted = sets.delete(&name, &params).await;
    deleted.doing("delete the StatefulSet").map(drop)
}

/// Takes step 3 if it is due. Returns whether a replacement is under way: pods may have no owner then.
pub(super) async fn resume(
    client: &Client,
    cluster: &ObjectMeta,
    current: Option<&StatefulSet>,
) -> Result<bool, Error> {
    let is_settled = |set: &StatefulSet| {
        let observed = set.status.as_ref().and_then(|s| s.observed_generation);
        set.metadata.deletion_timestamp.is_none() && observed.is_some()
    };
    if current.is_some_and(is_settled) {
        return Ok(false);
    }
    let name = cluster.name.as_deref().unwrap_or_default();
    let namespace = cluster.namespace.as_deref().unwrap_or_default();
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let saved = maps.get_opt(&saved_name(name)).await;
    let is_ours = |map: &ConfigMap| {
        let mut owners = map.owner_references().iter();
        owners.any(|owner| Some(&owner.uid) == cluster.uid.as_ref())
    };
    let saved = saved.doing("read the saved StatefulSet")?.filter(is_ours);
    let Some(text) = saved.and_then(|map| map.data?.remove(KEY)) else {
        return Ok(false);
    };
    if current.is_none() {
        let set: StatefulSet = serde_json::from_str(&text)?;
        let sets: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
        sets.patch(name, &PatchParams::apply(MANAGER), &Patch::Apply(&set))
            .await
            .doing("create the StatefulSet again")?;
        tracing::info!(
            namespace,
            cluster = name,
            step = "StatefulSetRecreated",
            "step taken"
        );
    }
    Ok(true)
}

fn saved_name(cluster: &str) -> String {
    format!("{cluster}-next-statefulset")
}
