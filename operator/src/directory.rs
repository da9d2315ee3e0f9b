//! Where the brokers are: the clusters and their pods as the watch shows them, and an admin client per
//! cluster.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api::client::{Access, Admin};
use api::http::Tls;
use crds::broker_cluster::{BrokerCluster, PeerTls};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};

use crate::error::Error;
use crate::parsed::Parsed;

mod endpoint;

use endpoint::scheme;
pub(crate) use endpoint::{
    CERTIFICATES_VOLUME, KAFKA_TLS_PORT, Scheme, admin_address, has_certificate, schemes,
};

/// Namespace and name of a cluster.
pub(crate) type Name = (String, String);

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Directory {
    clusters: Store<Parsed<BrokerCluster>>,
    pods: Store<Pod>,
    clients: Arc<Mutex<HashMap<Name, Client>>>,
    credentials: Arc<Mutex<HashMap<Name, Tls>>>,
    without_controller: Arc<Mutex<HashSet<Name>>>,
}

struct Client {
    addresses: Vec<String>,
    tls: Tls,
    admin: Admin,
}

impl Directory {
    pub(crate) fn new(clusters: Store<Parsed<BrokerCluster>>, pods: Store<Pod>) -> Self {
        Self {
            clusters,
            pods,
            clients: Arc::default(),
            credentials: Arc::default(),
            without_controller: Arc::default(),
        }
    }

    pub(crate) fn cluster(
        &self,
        namespace: &str,
        name: &str,
    ) -> Option<Arc<Parsed<BrokerCluster>>> {
        self.clusters.get(&ObjectRef::new(name).within(namespace))
    }

    /// The brokers' pods as the watch has them.
    pub(crate) fn pods(&self, namespace: &str, cluster: &str) -> Vec<Arc<Pod>> {
        let mut pods = self.pods.state();
        pods.retain(|p| {
            p.metadata.namespace.as_deref() == Some(namespace) && is_broker_of(p, cluster)
        });
        pods
    }

    /// The admin addresses of the brokers that run now, ready or not.
    fn addresses(&self, namespace: &str, cluster: &str, tls: Option<&Tls>) -> Vec<String> {
        let object = self.cluster(namespace, cluster);
        let status = object.as_ref().and_then(|c| c.valid()?.status.as_ref());
        let all_have_tls = status.is_some_and(|status| status.peer_tls != Some(PeerTls::Off));
        let address = |pod: &Arc<Pod>| {
            let scheme = scheme(pod, tls.is_some(), all_have_tls)?;
            Some((!is_ready(pod), admin_address(pod, scheme)?))
        };
        let pods = self.pods(namespace, cluster);
        let staying = pods
            .iter()
            .filter(|p| p.metadata.deletion_timestamp.is_none());
        let mut addresses: Vec<(bool, String)> = staying.filter_map(address).collect();
        // Those that are ready are asked first.
        addresses.sort();
        addresses.into_iter().map(|(_, a)| a).collect()
    }

    /// One client for each broker that runs now.
    pub(crate) fn each_admin(&self, namespace: &str, cluster: &str) -> Vec<Admin> {
        let tls = self.credentials(namespace, cluster);
        let addresses = self.addresses(namespace, cluster, tls.as_ref());
        let tls = tls.unwrap_or_default();
        let client = |address: String| {
            let tls = tls.clone();
            Admin::with_access([address], Access { tls, login: None }).ok()
        };
        addresses.into_iter().filter_map(client).collect()
    }

    /// A client of the brokers that run now.
    pub(crate) fn admin(&self, namespace: &str, cluster: &str) -> Result<Admin, Error> {
        let tls = self.credentials(namespace, cluster);
        let addresses = self.addresses(namespace, cluster, tls.as_ref());
        let (name, tls) = (name(namespace, cluster), tls.unwrap_or_default());
        let mut clients = lock(&self.clients);
        if let Some(client) = clients.get(&name)
            && client.addresses == addresses
            && client.tls == tls
        {
            return Ok(client.admin.clone());
        }
        let access = Access {
            tls: tls.clone(),
            login: None,
        };
        let admin = Admin::with_access(&addresses, access);
        let admin = admin.map_err(|_| Error::NoBroker(cluster.to_owned()))?;
        let client = Client {
            addresses,
            tls,
            admin: admin.clone(),
        };
        clients.insert(name, client);
        Ok(admin)
    }

    /// The operator's certificate for a cluster, and the CAs of its brokers.
    pub(crate) fn credentials(&self, namespace: &str, cluster: &str) -> Option<Tls> {
        lock(&self.credentials)
            .get(&name(namespace, cluster))
            .cloned()
    }

    pub(crate) fn set_credentials(&self, namespace: &str, cluster: &str, tls: Tls) {
        lock(&self.credentials).insert(name(namespace, cluster), tls);
    }

    /// Whether the cluster has been without a controller for longer than an election takes.
    pub(crate) fn lacks_controller(&self, namespace: &str, cluster: &str) -> bool {
        lock(&self.without_controller).contains(&name(namespace, cluster))
    }

    /// Returns whether that is a change.
    pub(crate) fn set_lacks_controller(&self, name: &Name, lacks: bool) -> bool {
        let mut clusters = lock(&self.without_controller);
        match lacks {
            true => clusters.insert(name.clone()),
            false => clusters.remove(name),
        }
    }

    /// Drops the client and the certificate of a deleted cluster.
    pub(crate) fn forget(&self, name: &Name) {
        lock(&self.clients).remove(name);
        lock(&self.credentials).remove(name);
        lock(&self.without_controller).remove(name);
    }
}

fn name(namespace: &str, cluster: &str) -> Name {
    (namespace.to_owned(), cluster.to_owned())
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether resources of `namespace` may use the cluster. An unreadable cluster allows only its own namespace.
pub(crate) fn allows(cluster: &Parsed<BrokerCluster>, namespace: &str) -> bool {
    match cluster {
        Parsed::Valid(cluster) => cluster.allows_namespace(namespace),
        Parsed::Invalid(invalid) => invalid.metadata.namespace.as_deref() == Some(namespace),
    }
}

/// The cluster's label does not suffice: an application's pod may carry it. A broker's pod has no owner
/// while its StatefulSet is created again.
pub fn is_broker_of(pod: &Pod, cluster: &str) -> bool {
    let label = |key: &str| pod.labels().get(key).map(String::as_str);
    match pod.owner_references() {
        [] => label("apps.kubernetes.io/pod-index").is_some_and(|index| {
            label(crate::CLUSTER_LABEL) == Some(cluster)
                && pod.name_any() == format!("{cluster}-{index}")
        }),
        owners => (owners.iter()).any(|owner| owner.kind == "StatefulSet" && owner.name == cluster),
    }
}

pub fn is_ready(pod: &Pod) -> bool {
    pod.status
        .iter()
        .flat_map(|s| s.conditions.iter().flatten())
        .any(|c| c.type_ == "Ready" && c.status == "True")
}
