//! The Kubernetes objects of a cluster, one file per kind. Pure: validated cluster in, object out.

use std::collections::BTreeMap;

use crds::broker_cluster::BrokerCluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta, OwnerReference};
use kube::{Resource, ResourceExt};

use super::validated::Cluster;
use crate::{CLUSTER_LABEL, MANAGER};

mod additions;
pub(super) mod config_map;
pub(super) mod external;
pub(super) mod fingerprint;
pub(super) mod network_policy;
pub(super) mod pdb;
mod security;
pub(super) mod service;
pub(super) mod service_account;
pub(super) mod statefulset;
mod store;
pub(super) mod tls;

#[cfg(test)]
mod tests;

/// On a pod: hash of the template that it was made from, which names its configuration.
pub(super) const TARGET: &str = "millrace.dev/target";
/// On the StatefulSet and on the volumes' claims: the cluster's id, fixed when it is made.
pub(super) const CLUSTER_ID: &str = "millrace.dev/cluster-id";
/// On the same: voters of the metadata group that the cluster was made with.
pub(super) const VOTERS: &str = "millrace.dev/voters";
/// On the volumes' claims: the URLs and endpoints of the object stores that have tiered records, as JSON.
pub(super) const STORES_IN_USE: &str = "millrace.dev/stores-in-use";
/// On the StatefulSet: the most brokers that a configuration has named as voters.
pub(super) const CANDIDATES: &str = "millrace.dev/voter-candidates";
/// On the StatefulSet: earlier targets whose pods need no restart, separated by spaces.
pub(super) const EQUIVALENT_TARGETS: &str = "millrace.dev/equivalent-targets";
/// On the StatefulSet: `Fixed` or `Platform`. Absent means `Fixed`.
pub(super) const USER_IDS: &str = "millrace.dev/user-ids";
/// On the StatefulSet: `spec.resources` as JSON. The API server rewrites the quantities in the template.
pub(super) const RESOURCES: &str = "millrace.dev/resources";
/// On the StatefulSet: the resources of a spec without any, as JSON. Absent means none.
pub(super) const DEFAULT_RESOURCES: &str = "millrace.dev/default-resources";
/// On the StatefulSet: the operator's image that the template was made with, and which a webhook may have rewritten
/// there. Empty if the spec names an image.
pub(super) const FOLLOWED_IMAGE: &str = "millrace.dev/followed-image";
/// On the StatefulSet: its number of brokers, which it keeps while it is scaled to 0.
pub(super) const BROKERS: &str = "millrace.dev/brokers";
/// On a pod: the value of `spec.update.restart`.
pub const RESTART: &str = "millrace.dev/restart";
/// On a pod: the rack, set by the operator once the pod has a node; empty if the node has none.
pub(super) const RACK: &str = "millrace.dev/rack";
/// On a pod: `true` once [`RACK`] is final.
pub(super) const PLACED: &str = "millrace.dev/placed";

/// The name of a pod's first init container.
pub(super) const AWAIT_RACK: &str = "await-rack";

/// Label of an external listener's Services: its name.
pub(super) const LISTENER: &str = "millrace.dev/listener";

/// Labels that select a cluster's pods; never change.
pub(super) fn selector(cluster: &Cluster) -> BTreeMap<String, String> {
    selector_of(&cluster.name)
}

fn selector_of(cluster: &str) -> BTreeMap<String, String> {
    [
        ("app.kubernetes.io/name", "millrace"),
        ("app.kubernetes.io/component", "broker"),
        ("app.kubernetes.io/instance", cluster),
        (CLUSTER_LABEL, cluster),
    ]
    .map(|(key, value)| (key.to_owned(), value.to_owned()))
    .into()
}

/// Labels of the pods and of every object.
fn labels(cluster: &str) -> BTreeMap<String, String> {
    let mut labels = selector_of(cluster);
    labels.insert(
        "app.kubernetes.io/part-of".to_owned(),
        "millrace".to_owned(),
    );
    labels
}

/// What a later cluster over the same volumes has to know.
fn made(cluster: &Cluster) -> BTreeMap<String, String> {
    [
        (CLUSTER_ID, cluster.cluster_id.clone()),
        (VOTERS, cluster.voters.to_string()),
    ]
    .map(|(key, value)| (key.to_owned(), value))
    .into()
}

fn label_selector(cluster: &Cluster) -> LabelSelector {
    LabelSelector {
        match_labels: Some(selector(cluster)),
        ..LabelSelector::default()
    }
}

/// Named, labelled and owned by the BrokerCluster, so that it goes with it.
fn metadata(cluster: &Cluster, name: String) -> ObjectMeta {
    owned_by(&cluster.namespace, &cluster.name, &cluster.uid, name)
}

/// As [`metadata`], for an object that is kept up to date while the spec is refused.
pub(super) fn owned(cluster: &BrokerCluster, name: &str) -> ObjectMeta {
    let (namespace, uid) = (cluster.namespace(), cluster.uid());
    let (namespace, uid) = (namespace.unwrap_or_default(), uid.unwrap_or_default());
    owned_by(&namespace, &cluster.name_any(), &uid, name.to_owned())
}

fn owned_by(namespace: &str, cluster: &str, uid: &str, name: String) -> ObjectMeta {
    let mut labels = labels(cluster);
    labels.insert(
        "app.kubernetes.io/managed-by".to_owned(),
        MANAGER.to_owned(),
    );
    ObjectMeta {
        name: Some(name),
        namespace: Some(namespace.to_owned()),
        labels: Some(labels),
        owner_references: Some(vec![OwnerReference {
            api_version: BrokerCluster::api_version(&()).into_owned(),
            kind: BrokerCluster::kind(&()).into_owned(),
            name: cluster.to_owned(),
            uid: uid.to_owned(),
            controller: Some(true),
            block_owner_deletion: Some(true),
        }]),
        ..ObjectMeta::default()
    }
}
