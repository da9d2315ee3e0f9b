//! What one reconcile sees of a cluster. All of it is read from the API server and the brokers, and none
//! from a cache, because pods and claims are deleted on its evidence.

use api::admin;
use api::client::Admin;
use crds::broker_cluster::BrokerCluster;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use kube::api::ListParams;
use kube::{Api, ResourceExt};

use super::build::config_map;
use super::deployed::Deployed;
use super::live_config::Properties;
use super::{ownership, pods, probe, store_config};
use crate::CLUSTER_LABEL;
use crate::desk::Desk;
use crate::error::{Doing, Error};

#[derive(Default)]
pub(super) struct View {
    pub(super) name: String,
    pub(super) pods: Vec<Pod>,
    /// The claims that carry the cluster's label.
    pub(super) claims: Vec<PersistentVolumeClaim>,
    pub(super) config_maps: Vec<ConfigMap>,
    /// Absent while no broker answers.
    pub(super) admin: Option<Admin>,
    pub(super) seen: Option<admin::Cluster>,
    /// Absent also for brokers of release 0.1.0.
    pub(super) health: Option<admin::Health>,
    /// Absent if the brokers did not list them.
    pub(super) topics: Option<Vec<admin::Topic>>,
    pub(super) shards: Option<Vec<admin::Shard>>,
    /// Asked for only if the spec or a configuration file has an object store.
    pub(super) backup: Option<admin::BackupStatus>,
    /// The broker that was asked is of a build without object stores.
    pub(super) lacks_backup: bool,
    /// Asked for only if the spec or the status has a restore. Brokers answer before they serve.
    pub(super) restore: Option<admin::ClusterRestore>,
    /// Asked for only if the spec has a backup.
    pub(super) handover: Option<admin::Handover>,
    /// The certificates that each broker uses.
    pub(super) answers: probe::Answers,
}

impl View {
    pub(super) async fn read(desk: &Desk, object: &BrokerCluster) -> Result<Self, Error> {
        let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
        // First, so that a broker which is slow to answer does not age the rest.
        let tls = desk.directory.credentials(&namespace, &name);
        let answers = probe::all(&desk.directory.pods(&namespace, &name), tls.as_ref()).await;
        let (mut admin, mut seen, mut health) = (None, None, None);
        let (mut topics, mut shards) = (None, None);
        if let Ok(client) = desk.directory.admin(&namespace, &name)
            && let Ok(cluster) = client.cluster().await
        {
            health = client.health().await.ok();
            topics = client.topics().await.ok();
            shards = client.shards().await.ok();
            (admin, seen) = (Some(client), Some(cluster));
        }
        let labelled = ListParams::default().labels(&format!("{CLUSTER_LABEL}={name}"));
        let maps: Api<ConfigMap> = Api::namespaced(desk.client.clone(), &namespace);
        let maps = maps.list(&labelled).await;
        let mut config_maps = maps.doing("list the ConfigMaps")?.items;
        config_maps.retain(|map| ownership::is_of(&name, &map.metadata));
        let was_restored = (object.status.as_ref()).is_some_and(|of| of.restore.is_some());
        let has_store = was_restored
            || object.spec.object_store.is_some()
            || (config_maps.iter().filter_map(config_map::properties))
                .any(|file| store_config::has_store(&file));
        let (mut backup, mut lacks_backup, mut restore) = (None, false, None);
        if let Some(client) = admin.as_ref().filter(|_| has_store) {
            match Box::pin(client.backup()).await {
                Ok(status) => backup = Some(status),
                Err(error) => lacks_backup = error.unknown_part().is_some(),
            }
        }
        if (was_restored || object.spec.restore.is_some())
            && let Ok(client) = desk.directory.admin(&namespace, &name)
        {
            restore = Box::pin(client.cluster_restore()).await.ok();
        }
        let mut handover = None;
        if object.spec.backup.is_some()
            && let Ok(client) = desk.directory.admin(&namespace, &name)
        {
            handover = Box::pin(client.handover()).await.ok();
        }
        let claims: Api<PersistentVolumeClaim> = Api::namespaced(desk.client.clone(), &namespace);
        let claims = claims.list(&labelled).await;
        let claims = claims.doing("list the volumes' claims")?.items;
        Ok(Self {
            pods: pods::list(&desk.client, &namespace, &name).await?,
            name,
            claims,
            config_maps,
            admin,
            seen,
            health,
            topics,
            shards,
            backup,
            lacks_backup,
            restore,
            handover,
            answers,
        })
    }

    pub(super) fn pod(&self, id: i32) -> Option<&Pod> {
        self.pods.iter().find(|pod| pods::ordinal(pod) == Some(id))
    }

    pub(super) fn claim(&self, id: i32) -> Option<&PersistentVolumeClaim> {
        let name = format!("data-{}-{id}", self.name);
        let mut claims = self.claims.iter();
        claims.find(|claim| claim.metadata.name.as_ref() == Some(&name))
    }

    /// The brokers count it as alive.
    pub(super) fn is_unfenced(&self, id: i32) -> bool {
        let mut brokers = self.seen.iter().flat_map(|seen| &seen.brokers);
        brokers.any(|broker| broker.id == id && !broker.fenced)
    }

    /// The configuration file in the ConfigMap `name`.
    pub(super) fn file(&self, name: &str) -> Option<Properties> {
        let mut maps = self.config_maps.iter();
        config_map::properties(maps.find(|map| map.metadata.name.as_deref() == Some(name))?)
    }

    /// The configuration file of a pod that is created now.
    pub(super) fn template_file(&self, deployed: &Deployed) -> Option<Properties> {
        self.file(deployed.config_map.as_ref()?)
    }

    /// The configuration files of all pods and of the pod template.
    pub(super) fn files(&self, deployed: &Deployed) -> Vec<Properties> {
        let of_pods = self.pods.iter().filter_map(|pod| self.file_of(pod));
        of_pods.chain(self.template_file(deployed)).collect()
    }

    /// The configuration file that `pod` was made with.
    pub(super) fn file_of(&self, pod: &Pod) -> Option<Properties> {
        self.file(config_map::mounted(pod.spec.as_ref()?)?)
    }
}
