//! Puts the built objects into Kubernetes by server-side apply, and takes away what they replaced.

use std::fmt::Debug;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::build::{config_map, pdb, service, service_account, statefulset};
use super::deployed::Deployed;
use super::validated::Cluster;
use super::{ownership, pod_check};
use crate::error::{Doing, Error};
use crate::{CLUSTER_LABEL, MANAGER};

/// Returns the StatefulSet as it is afterwards. `current` is the one before.
///
/// # Errors
/// Nothing is written if one of the names is taken by an object of another owner.
pub(super) async fn apply(
    client: &Client,
    cluster: &Cluster,
    current: Option<&StatefulSet>,
) -> Result<StatefulSet, Error> {
    let account = claim(client, cluster, service_account::build(cluster)).await?;
    let config = claim(client, cluster, config_map::build(cluster)).await?;
    let brokers = claim(client, cluster, service::brokers(cluster)).await?;
    let clients = claim(client, cluster, service::clients(cluster)).await?;
    let budget = claim(client, cluster, pdb::build(cluster)).await?;
    let set = claim(client, cluster, statefulset::build(cluster)?).await?;
    one(client, &account, "apply the ServiceAccount").await?;
    if let Some(current) = current {
        pod_check::dry_run(client, current, &set).await?;
    }
    one(client, &config, "apply the ConfigMap").await?;
    one(client, &brokers, "apply the Service of the brokers").await?;
    one(client, &clients, "apply the Service for clients").await?;
    one(client, &budget, "apply the PodDisruptionBudget").await?;
    one(client, &set, "apply the StatefulSet").await
}

/// The cluster's StatefulSet; `None` also if one of another owner has its name.
pub(super) async fn current(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<StatefulSet>, Error> {
    let api: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
    let set = api.get_opt(name).await.doing("read the StatefulSet")?;
    Ok(set.filter(|set| ownership::is_of(name, &set.metadata)))
}

/// The configuration files that the cluster's template and pods run with, joined.
pub(super) async fn running_config(client: &Client, cluster: &Cluster) -> Result<String, Error> {
    let maps = config_maps(client, cluster).await?.into_iter();
    Ok(maps
        .filter(|map| ownership::is_of(&cluster.name, &map.metadata))
        .filter_map(|map| map.data?.remove(config_map::FILE))
        .collect())
}

/// The cluster's claims. While brokers are added it is all claims of the namespace, since a new
/// broker mounts any claim of its name.
pub(super) async fn claims(
    client: &Client,
    cluster: &Cluster,
    deployed: Option<&Deployed>,
) -> Result<Vec<PersistentVolumeClaim>, Error> {
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &cluster.namespace);
    let params = if deployed.is_some_and(|d| d.replicas >= cluster.replicas) {
        labelled(cluster)
    } else {
        ListParams::default()
    };
    let claims = api.list(&params).await;
    Ok(claims.doing("list the volumes' claims")?.items)
}

/// Deletes configurations that no pod runs with any more. `pods` are those of now: a pod that is made
/// later is made from the template applied before, once that is [in use](Deployed::in_use).
pub(super) async fn prune(client: &Client, cluster: &Cluster, pods: &[Pod]) -> Result<(), Error> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), &cluster.namespace);
    let there = config_maps(client, cluster).await?;
    for map in config_map::unused(cluster, &there, pods) {
        match api.delete(&map.name_any(), &DeleteParams::default()).await {
            Err(kube::Error::Api(e)) if e.code == 404 => {}
            answer => answer.doing("delete a ConfigMap").map(drop)?,
        }
    }
    Ok(())
}

async fn config_maps(client: &Client, cluster: &Cluster) -> Result<Vec<ConfigMap>, Error> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), &cluster.namespace);
    let maps = api.list(&labelled(cluster)).await;
    Ok(maps.doing("list the ConfigMaps")?.items)
}

fn labelled(cluster: &Cluster) -> ListParams {
    ListParams::default().labels(&format!("{CLUSTER_LABEL}={}", cluster.name))
}

/// Checks that the name is free or the cluster's. Returns `object` with the uid of the one that exists,
/// so that the API server refuses to apply it to a successor.
async fn claim<K>(client: &Client, cluster: &Cluster, mut object: K) -> Result<K, Error>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(client.clone(), &cluster.namespace);
    let there = api.get_metadata_opt(&object.name_any()).await;
    if let Some(there) = there.doing("read an object of the cluster")? {
        ownership::check(&cluster.name, &K::kind(&()), &there.metadata)?;
        object.meta_mut().uid = there.metadata.uid;
    }
    Ok(object)
}

/// The object as it is there now.
async fn one<K>(client: &Client, object: &K, doing: &'static str) -> Result<K, Error>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + Serialize
        + DeserializeOwned,
{
    let namespace = object.namespace().ok_or(Error::Incomplete("namespace"))?;
    let api: Api<K> = Api::namespaced(client.clone(), &namespace);
    let mut params = PatchParams::apply(MANAGER);
    // Without force a new object conflicts with one that was created since its name was found free.
    params.force = object.meta().uid.is_some();
    api.patch(&object.name_any(), &params, &Patch::Apply(object))
        .await
        .doing(doing)
}
