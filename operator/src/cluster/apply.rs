//! Puts the built objects into Kubernetes by server-side apply, and takes away what they replaced.

use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crds::broker_cluster::BrokerCluster;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, ObjectMeta, Patch, PatchParams, Preconditions};
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::build::{config_map, fingerprint, pdb, service, service_account, statefulset};
use super::deployed::Deployed;
use super::pass::Pass;
use super::validated::Cluster;
use super::view::View;
use super::{ownership, pod_check, replacement, storage};
use crate::MANAGER;
use crate::desk::Note;
use crate::error::{Doing, Error};

/// Objects that [`Applied`] remembers. Forgetting one costs one request that changes nothing.
const REMEMBERED_MAX: usize = 16_384;

/// What was last applied to each object, so that an idle operator sends no writes.
#[derive(Default)]
pub(super) struct Applied(Mutex<HashMap<String, Version>>);

#[derive(PartialEq, Eq)]
struct Version {
    /// Of the object in the API server.
    resource_version: Option<String>,
    /// Fingerprint of what the operator sent.
    content: String,
}

/// A built object whose name is free or the cluster's.
struct Claimed<K> {
    /// Has the uid of the object that exists, so that the API server refuses to apply it to a successor.
    object: K,
    resource_version: Option<String>,
}

pub(super) trait Built:
    Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Clone
    + Debug
    + Serialize
    + DeserializeOwned
{
}

impl<K> Built for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + Serialize
        + DeserializeOwned
{
}

/// Returns the StatefulSet as it is afterwards. `current` is the one before.
///
/// In a running cluster, a refused pod template or Service is a fault of `pass`. It stays as it is, and
/// the rest is applied.
///
/// # Errors
/// Nothing is written if one of the names is taken by an object of another owner.
pub(super) async fn apply(
    applied: &Applied,
    pass: &mut Pass<'_>,
    cluster: &Cluster,
    current: Option<&StatefulSet>,
) -> Result<StatefulSet, Error> {
    let client = &pass.desk.client;
    let account = claim(client, cluster, service_account::build(cluster)).await?;
    let config = claim(client, cluster, config_map::build(cluster)).await?;
    let brokers = claim(client, cluster, service::brokers(cluster)).await?;
    let clients = claim(client, cluster, service::clients(cluster)).await?;
    let budget = claim(client, cluster, pdb::build(cluster)).await?;
    let mut set = claim(client, cluster, statefulset::build(cluster)?).await?;
    applied
        .put(client, &account, "apply the ServiceAccount")
        .await?;
    let mut keeps_pods = false;
    if let Some(current) = current
        && let Err(error) = Box::pin(pod_check::dry_run(client, current, &set.object)).await
    {
        pass.fault(error);
        statefulset::keep_pods(&mut set.object, current, cluster);
        keeps_pods = true;
    }
    if !keeps_pods {
        applied.put(client, &config, "apply the ConfigMap").await?;
    }
    for (service, doing) in [
        (&brokers, "apply the Service of the brokers"),
        (&clients, "apply the Service for clients"),
    ] {
        match applied.put(client, service, doing).await {
            Err(error) if service.resource_version.is_some() => pass.fault(error),
            outcome => drop(outcome?),
        }
    }
    applied
        .put(client, &budget, "apply the PodDisruptionBudget")
        .await?;
    if let Some(current) = current
        && let Some(change) = change_of_claims(cluster, &Deployed::of(current))
    {
        replacement::begin(client, current, &set.object).await?;
        pass.replacing = true;
        let message =
            format!("deleted the StatefulSet and kept its pods, to create it with {change}");
        pass.took(Note::normal("ReplacingStatefulSet", message))
            .await;
        return Ok(current.clone());
    }
    let changed = applied.put(client, &set, "apply the StatefulSet").await?;
    changed
        .or_else(|| current.cloned())
        .ok_or(Error::Incomplete("StatefulSet"))
}

/// The change that needs a new claim template, in words.
fn change_of_claims(cluster: &Cluster, deployed: &Deployed) -> Option<String> {
    if storage::is_larger(&cluster.claim_size, deployed) {
        Some(format!("claims of {}", cluster.claim_size.0))
    } else if !deployed.cluster_id.is_empty() && deployed.cluster_id != cluster.cluster_id {
        Some(format!("the cluster id {}", cluster.cluster_id))
    } else {
        None
    }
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

/// Deletes configurations that no pod runs with any more. A pod that is made after `view` is made from
/// the deployed template, once that is [in use](Deployed::in_use).
pub(super) async fn prune(
    client: &Client,
    object: &BrokerCluster,
    deployed: &Deployed,
    view: &View,
) -> Result<(), Error> {
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), &deployed.namespace);
    let (owner, current) = (object.uid().unwrap_or_default(), &deployed.config_map);
    for map in config_map::unused(&owner, current.as_deref(), &view.config_maps, &view.pods) {
        delete(&api, &map.metadata, "delete a ConfigMap").await?;
    }
    Ok(())
}

/// Deletes `object` unless it is going, gone or replaced.
pub(super) async fn delete<K: Built>(
    api: &Api<K>,
    object: &ObjectMeta,
    doing: &'static str,
) -> Result<(), Error> {
    let (Some(name), None) = (&object.name, &object.deletion_timestamp) else {
        return Ok(());
    };
    let params = DeleteParams::default().preconditions(Preconditions {
        uid: object.uid.clone(),
        resource_version: None,
    });
    match api.delete(name, &params).await {
        Err(kube::Error::Api(e)) if e.code == 404 || e.code == 409 => Ok(()),
        answer => answer.doing(doing).map(drop),
    }
}

async fn claim<K: Built>(
    client: &Client,
    cluster: &Cluster,
    mut object: K,
) -> Result<Claimed<K>, Error> {
    let api: Api<K> = Api::namespaced(client.clone(), &cluster.namespace);
    let there = api.get_metadata_opt(&object.name_any()).await;
    let mut resource_version = None;
    if let Some(there) = there.doing("read an object of the cluster")? {
        ownership::check(&cluster.name, &K::kind(&()), &there.metadata)?;
        object.meta_mut().uid = there.metadata.uid;
        resource_version = there.metadata.resource_version;
    }
    Ok(Claimed {
        object,
        resource_version,
    })
}

impl Applied {
    /// Applies an object on its own. `listed` is the cluster's object of that name, if the caller has read it.
    /// Returns as [`Self::put`].
    pub(super) async fn put_one<K: Built>(
        &self,
        client: &Client,
        cluster: &Cluster,
        mut object: K,
        listed: Option<&ObjectMeta>,
        doing: &'static str,
    ) -> Result<Option<K>, Error> {
        let claimed = match listed {
            None => claim(client, cluster, object).await?,
            Some(listed) => {
                object.meta_mut().uid.clone_from(&listed.uid);
                let resource_version = listed.resource_version.clone();
                Claimed {
                    object,
                    resource_version,
                }
            }
        };
        self.put(client, &claimed, doing).await
    }

    /// The object as it is afterwards; `None` if neither it nor its content has changed since the last apply.
    async fn put<K: Built>(
        &self,
        client: &Client,
        claimed: &Claimed<K>,
        doing: &'static str,
    ) -> Result<Option<K>, Error> {
        let object = &claimed.object;
        let mut content = object.clone();
        let uid = content.meta_mut().uid.take();
        let mut version = Version {
            resource_version: claimed.resource_version.clone(),
            content: fingerprint::of(&serde_json::to_vec(&content)?),
        };
        if uid.is_some_and(|uid| self.lock().get(&uid) == Some(&version)) {
            return Ok(None);
        }
        let namespace = object.namespace().ok_or(Error::Incomplete("namespace"))?;
        let api: Api<K> = Api::namespaced(client.clone(), &namespace);
        let mut params = PatchParams::apply(MANAGER);
        // Without force a new object conflicts with one that was created since its name was found free.
        params.force = object.meta().uid.is_some();
        let (name, patch) = (object.name_any(), Patch::Apply(object));
        let there = api.patch(&name, &params, &patch).await.doing(doing)?;
        version.resource_version = there.resource_version();
        let mut versions = self.lock();
        if versions.len() >= REMEMBERED_MAX {
            versions.clear();
        }
        versions.insert(there.uid().unwrap_or_default(), version);
        Ok(Some(there))
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Version>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
