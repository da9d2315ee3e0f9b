//! From the spec to the cluster's objects: decides how many pods the StatefulSet has now and how large its
//! claims are, validates the rest, and applies it.

use crds::broker_cluster::{BrokerClusterSpec, UserIds};
use crds::condition::VOLUMES_DIFFER;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};

use super::build::{TARGET, config_map, statefulset};
use super::deployed::Deployed;
use super::pass::Pass;
use super::security_gate::{self, Gate};
use super::validated::{self, Cluster};
use super::view::View;
use super::{
    Brokers, apply, config, default_requests, fallback, live_config, made, peer_tls, quorum,
    restore, retained, scale_in, spread, storage, store_guard, volumes,
};
use crate::desk::Note;
use crate::error::{Doing, Error};

/// A spec whose objects are in Kubernetes.
pub(super) struct Deployment {
    pub(super) cluster: Cluster,
    pub(super) set: StatefulSet,
}

/// `current` is the StatefulSet before. A refusal of one field is a fault of `pass`.
///
/// # Errors
/// The spec as a whole cannot be applied.
pub(super) async fn run(
    brokers: &Brokers,
    pass: &mut Pass<'_>,
    view: &View,
    current: Option<&StatefulSet>,
) -> Result<Deployment, Error> {
    let client = &brokers.desk.client;
    let before = current.map(Deployed::of);
    let image = brokers.upgrades.step(pass, view, before.as_ref());
    let mut object = pass.object.clone();
    if let Some(before) = &before {
        object.spec.replicas = Box::pin(scale_in::step(pass, view, before)).await;
        if pass.status.stop.is_some() && object.spec.replicas > before.replicas {
            // New brokers join a cluster that runs.
            object.spec.replicas = before.replicas;
            pass.working("Growing", "brokers are added when the others have started");
        }
        if restore::is_under_way(&pass.status) && object.spec.replicas > before.replicas {
            // The brokers of a restore must agree on their number.
            object.spec.replicas = before.replicas;
            pass.working("Growing", "brokers are added when the restore has ended");
        }
        hold_back_security(pass, &mut object.spec, before)?;
        if let Some(running) = view.template_file(before) {
            for refusal in fallback::keep_running(&mut object.spec, &running, before) {
                pass.fault(refusal);
            }
        }
    }
    let namespace = object.namespace().unwrap_or_default();
    let mut made = made::find(client, &namespace, &view.name).await?;
    if let (Some(made), Some(seen)) = (&mut made, &view.seen) {
        made.candidates = quorum::remaining(made.candidates, object.spec.replicas, &seen.voters);
    }
    if let Some(made) = &mut made
        && let Err(refusal) = retained::adopt(made, object.spec.cluster_id.as_deref(), view)
    {
        pass.fault(refusal);
    }
    let defaults = match &before {
        Some(before) => before.default_resources.clone(),
        None if made.is_some() || !view.claims.is_empty() => None,
        None => default_requests::of_new_cluster(client, &namespace).await?,
    };
    let mut cluster = validated::validate(&object, &image, made)?;
    default_requests::fill_in(&mut cluster, defaults);
    if cluster.pod.user_ids.is_none() {
        cluster.pod.user_ids = Some(match &before {
            Some(before) => before.user_ids,
            None => platform_user_ids(client).await?,
        });
    }
    store_guard::check_unrecorded(pass, view, &cluster, before.as_ref())?;
    if let Some(before) = &before {
        cluster.restart = cluster.restart.or_else(|| before.restart.clone());
        store_guard::step(pass, view, &mut cluster, before);
    }
    cluster.requires_peer_tls = peer_tls::is_required(before.as_ref(), pass.status.peer_tls, view);
    cluster.gates_pods = spread::needs_gate(&pass.status, view);
    check(client, pass, view, &cluster, before.as_ref()).await?;
    if let Some(before) = &before {
        let grown = storage::grow(pass, view, before).await;
        if pass.attempt(grown) != Some(true) {
            cluster.claim_size = before.claim_size.clone().unwrap_or(cluster.claim_size);
        }
        if storage::is_growing(&object.spec.storage.size, before) {
            pass.findings.retain(|f| f.kind != VOLUMES_DIFFER);
        }
    }
    cluster.equivalent_targets = equivalent_targets(&cluster, view)?;
    let set = Box::pin(apply::apply(&brokers.applied, pass, &cluster, current)).await?;
    if let Some(before) = before.filter(|before| before.replicas != cluster.replicas) {
        let (from, to) = (before.replicas, cluster.replicas);
        let message = format!("scaled the StatefulSet from {from} to {to} brokers");
        pass.took(Note::normal("Scaled", message)).await;
    }
    Ok(Deployment { cluster, set })
}

/// Takes `security` and the external listeners out of `spec` while the brokers cannot serve them.
fn hold_back_security(
    pass: &mut Pass<'_>,
    spec: &mut BrokerClusterSpec,
    before: &Deployed,
) -> Result<(), Error> {
    match security_gate::judge(spec, before, pass.status.feature_level) {
        Gate::Open => return Ok(()),
        Gate::Refused(refusal) => return Err(refusal.into()),
        Gate::NeedsLevel(refusal) => pass.fault(refusal),
        Gate::AwaitsLevel => {
            let message = "security and external listeners wait for the feature level";
            pass.working("RaisingFeatureLevel", message);
        }
    }
    spec.security = None;
    spec.listeners.external.clear();
    Ok(())
}

/// Checks the spec against the claims and configurations that exist.
async fn check(
    client: &Client,
    pass: &mut Pass<'_>,
    view: &View,
    cluster: &Cluster,
    before: Option<&Deployed>,
) -> Result<(), Error> {
    let deployed = before.map_or(0, |before| before.replicas);
    if cluster.replicas > deployed {
        // A new broker mounts any claim of its name, whatever the claim's labels.
        let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &cluster.namespace);
        let claims = api.list(&ListParams::default()).await;
        let claims = claims.doing("list the volumes' claims")?.items;
        volumes::check(cluster, deployed, &claims)?;
    }
    if before.is_none() {
        let files = view.config_maps.iter().filter_map(config_map::properties);
        config::check(cluster, &files.collect::<Vec<_>>())?;
    }
    pass.findings
        .extend(volumes::warnings(cluster, &view.claims));
    pass.findings.extend(config::warning(cluster));
    Ok(())
}

/// The targets of pods that differ from the spec only by configs that need no restart.
fn equivalent_targets(cluster: &Cluster, view: &View) -> Result<Vec<String>, Error> {
    let mut targets = Vec::new();
    for pod in &view.pods {
        let (Some(target), Some(file)) = (pod.annotations().get(TARGET), view.file_of(pod)) else {
            continue;
        };
        if !targets.contains(target) && is_equivalent(cluster, target, file)? {
            targets.push(target.clone());
        }
    }
    targets.sort();
    Ok(targets)
}

/// Whether a pod with `target` and `file` has the spec's template, and needs no restart for its configs.
pub(super) fn is_equivalent(
    cluster: &Cluster,
    target: &str,
    file: live_config::Properties,
) -> Result<bool, Error> {
    let needs_restart = live_config::difference(&cluster.properties, &file).restart;
    if file == cluster.properties || !needs_restart.is_empty() {
        return Ok(false);
    }
    let with_file = Cluster {
        properties: file,
        ..cluster.clone()
    };
    Ok(statefulset::target_of(&statefulset::build(&with_file)?) == Some(target))
}

/// OpenShift refuses pods that name ids outside the range of their namespace.
async fn platform_user_ids(client: &Client) -> Result<UserIds, Error> {
    let groups = client.list_api_groups().await;
    let groups = groups.doing("list its API groups")?.groups;
    let is_openshift = groups.iter().any(|g| g.name == "security.openshift.io");
    Ok(if is_openshift {
        UserIds::Platform
    } else {
        UserIds::Fixed
    })
}
