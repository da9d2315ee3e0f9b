//! Sorts resources by namespace and cluster, so that each cluster is judged by itself.

use std::collections::{BTreeMap, BTreeSet};

use super::resource::Resource;
use super::set::once;
use super::{Problem, Seen};

/// A resource without a namespace joins the others if they all state the same one.
fn namespaces(resources: &[Resource]) -> Vec<&str> {
    let stated = resources.iter().map(|r| r.document().metadata("namespace"));
    let distinct: BTreeSet<&str> = stated.clone().flatten().collect();
    let default = distinct.first().copied().filter(|_| distinct.len() == 1);
    stated
        .map(|namespace| namespace.or(default).unwrap_or("default"))
        .collect()
}

/// Resources that have the namespace, kind and name of an earlier one.
pub(super) fn duplicates(resources: &[Resource]) -> Vec<Problem> {
    let mut seen: BTreeMap<&str, Seen> = BTreeMap::new();
    let mut problems = Vec::new();
    for (resource, namespace) in resources.iter().zip(namespaces(resources)) {
        let document = resource.document();
        let name = document.metadata("name").unwrap_or_default();
        let key = format!("{} '{name}'", document.kind);
        problems.extend(once(
            seen.entry(namespace).or_default(),
            key,
            document,
            "metadata.name",
        ));
    }
    problems
}

/// In a namespace with BrokerClusters, a resource that names none of them goes with the first, whose set refuses it.
pub(super) fn by_cluster(resources: Vec<Resource>) -> Vec<Vec<Resource>> {
    let mut namespaces = namespaces(&resources);
    for (resource, namespace) in resources.iter().zip(&mut namespaces) {
        if let Some(cluster) = resource.cluster_ref() {
            *namespace = cluster.namespace_or(namespace);
        }
    }
    let mut declared: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (resource, namespace) in resources.iter().zip(&namespaces) {
        if matches!(resource, Resource::Cluster(_)) {
            declared
                .entry(namespace)
                .or_default()
                .insert(resource.cluster());
        }
    }
    let key = |(resource, namespace): (&Resource, &&str)| {
        let others = declared
            .get(namespace)
            .filter(|names| !names.contains(resource.cluster()));
        let cluster = others.and_then(|names| names.first().copied());
        (
            (*namespace).to_owned(),
            cluster.unwrap_or_else(|| resource.cluster()).to_owned(),
        )
    };
    let keys: Vec<(String, String)> = resources.iter().zip(&namespaces).map(key).collect();
    let mut clusters: BTreeMap<_, Vec<Resource>> = BTreeMap::new();
    for (key, resource) in keys.into_iter().zip(resources) {
        clusters.entry(key).or_default().push(resource);
    }
    clusters.into_values().collect()
}
