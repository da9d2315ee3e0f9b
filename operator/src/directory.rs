//! Where the brokers are: the clusters and their pods as the watch shows them, and an admin client per
//! cluster.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use api::client::Admin;
use crds::broker_cluster::{ADMIN_PORT, BrokerCluster};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};

use crate::error::Error;
use crate::parsed::Parsed;

/// Namespace and name of a cluster.
pub(crate) type Name = (String, String);

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Directory {
    clusters: Store<Parsed<BrokerCluster>>,
    pods: Store<Pod>,
    clients: Arc<Mutex<HashMap<Name, Client>>>,
}

struct Client {
    addresses: Vec<String>,
    admin: Admin,
}

impl Directory {
    pub(crate) fn new(clusters: Store<Parsed<BrokerCluster>>, pods: Store<Pod>) -> Self {
        Self {
            clusters,
            pods,
            clients: Arc::default(),
        }
    }

    pub(crate) fn cluster(
        &self,
        namespace: &str,
        name: &str,
    ) -> Option<Arc<Parsed<BrokerCluster>>> {
        self.clusters.get(&ObjectRef::new(name).within(namespace))
    }

    /// A client of the brokers that run now.
    pub(crate) fn admin(&self, namespace: &str, cluster: &str) -> Result<Admin, Error> {
        let mut addresses: Vec<(bool, String)> = self
            .pods
            .state()
            .iter()
            .filter(|p| p.namespace().as_deref() == Some(namespace))
            .filter(|p| is_broker_of(p, cluster))
            .filter(|p| p.metadata.deletion_timestamp.is_none())
            .filter_map(|p| Some((!is_ready(p), admin_address(p)?)))
            .collect();
        // Those that are ready are asked first.
        addresses.sort();
        let addresses: Vec<String> = addresses.into_iter().map(|(_, a)| a).collect();
        let name = (namespace.to_owned(), cluster.to_owned());
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get(&name)
            && client.addresses == addresses
        {
            return Ok(client.admin.clone());
        }
        let admin = Admin::new(&addresses).map_err(|_| Error::NoBroker(cluster.to_owned()))?;
        clients.insert(
            name,
            Client {
                addresses,
                admin: admin.clone(),
            },
        );
        Ok(admin)
    }

    /// Drops the client of a deleted cluster.
    pub(crate) fn forget(&self, name: &Name) {
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        clients.remove(name);
    }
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
pub(crate) fn is_broker_of(pod: &Pod, cluster: &str) -> bool {
    let label = |key: &str| pod.labels().get(key).map(String::as_str);
    match pod.owner_references() {
        [] => label("apps.kubernetes.io/pod-index").is_some_and(|index| {
            label(crate::CLUSTER_LABEL) == Some(cluster)
                && pod.name_any() == format!("{cluster}-{index}")
        }),
        owners => (owners.iter()).any(|owner| owner.kind == "StatefulSet" && owner.name == cluster),
    }
}

pub(crate) fn is_ready(pod: &Pod) -> bool {
    pod.status
        .iter()
        .flat_map(|s| s.conditions.iter().flatten())
        .any(|c| c.type_ == "Ready" && c.status == "True")
}

fn admin_address(pod: &Pod) -> Option<String> {
    let ip: IpAddr = pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?;
    Some(match ip {
        IpAddr::V4(ip) => format!("http://{ip}:{ADMIN_PORT}"),
        IpAddr::V6(ip) => format!("http://[{ip}]:{ADMIN_PORT}"),
    })
}
