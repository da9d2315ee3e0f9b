//! The brokers' configuration file, in a ConfigMap that is named after its content and never changes.
//!
//! A pod mounts what its own template names: one that crashes while others are restarted with a new
//! configuration starts again with the one that it was made with. So several are there during a roll;
//! [`unused`] are those that no pod names any more.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{ConfigMap, Pod, PodSpec};
use kube::ResourceExt;

use super::{Cluster, fingerprint, metadata};

pub(in crate::cluster) const FILE: &str = "broker.properties";

pub(in crate::cluster) fn name(cluster: &Cluster) -> String {
    let content = fingerprint::of(cluster.properties_text().as_bytes());
    format!("{}-config-{content}", cluster.name)
}

pub(in crate::cluster) fn build(cluster: &Cluster) -> ConfigMap {
    ConfigMap {
        metadata: metadata(cluster, name(cluster)),
        data: Some(BTreeMap::from([(
            FILE.to_owned(),
            cluster.properties_text(),
        )])),
        immutable: Some(true),
        ..ConfigMap::default()
    }
}

/// The file in `map`, if it is a configuration.
pub(in crate::cluster) fn properties(map: &ConfigMap) -> Option<BTreeMap<String, String>> {
    let lines = map.data.as_ref()?.get(FILE)?.lines();
    let pairs = lines.filter_map(|line| line.split_once('='));
    Some(pairs.map(|(k, v)| (k.to_owned(), v.to_owned())).collect())
}

/// Of `there`, those of `owner` that neither the template, which names `current`, nor a pod names.
pub(in crate::cluster) fn unused<'a>(
    owner: &str,
    current: Option<&str>,
    there: &'a [ConfigMap],
    pods: &[Pod],
) -> Vec<&'a ConfigMap> {
    let of_pods = pods.iter().filter_map(|pod| mounted(pod.spec.as_ref()?));
    let named: BTreeSet<&str> = of_pods.chain(current).collect();
    let owned = |map: &ConfigMap| map.owner_references().iter().any(|o| o.uid == owner);
    there
        .iter()
        .filter(|map| owned(map) && !named.contains(map.name_any().as_str()))
        .collect()
}

/// Name of the ConfigMap with the configuration of `pod`.
pub(in crate::cluster) fn mounted(pod: &PodSpec) -> Option<&str> {
    let mut volumes = pod.volumes.iter().flatten();
    let volume = volumes.find(|volume| volume.name == "config")?;
    Some(volume.config_map.as_ref()?.name.as_str())
}
