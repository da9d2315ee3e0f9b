//! Keys of `spec.config` that no broker reads. Pure.

use api::config::{Scope, Unknown, catalogue};
use crds::condition::{CONFIG_IGNORED, Finding};

use super::live_config::Properties;
use super::security_config::PROTOCOL_MAP;
use super::validated::Cluster;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// Checks the keys of a cluster without a StatefulSet. Those of the files in `earlier` are let through.
///
/// # Errors
/// See [`check_spelling`].
pub(super) fn check(cluster: &Cluster, earlier: &[Properties]) -> Result<(), Refusal> {
    let properties = cluster.properties.iter();
    let mut new = properties.filter(|(key, _)| earlier.iter().all(|file| !file.contains_key(*key)));
    new.try_for_each(|(key, value)| check_spelling(key, value))
}

/// # Errors
/// `key` is a misspelling of a known one. It would restart every broker to no effect.
pub(super) fn check_spelling(key: &str, value: &str) -> Result<(), Refusal> {
    match catalogue(Scope::Broker).check_given(key, value) {
        Ok(Some(unknown)) if unknown.nearest.is_some() => Err(Refusal {
            field: "config",
            reason: "InvalidConfig",
            message: advice(&unknown),
        }),
        _ => Ok(()),
    }
}

pub(super) fn warning(cluster: &Cluster) -> Option<Finding> {
    let mut all: Vec<String> = ignored(cluster).map(|unknown| advice(&unknown)).collect();
    if cluster.properties.contains_key(PROTOCOL_MAP) && !cluster.internal_tls.is_empty() {
        all.push(format!("the operator replaces {PROTOCOL_MAP}: remove it"));
    }
    (!all.is_empty())
        .then(|| Finding::warning(CONFIG_IGNORED, format!("spec.config: {}", all.join("; "))))
}

fn ignored(cluster: &Cluster) -> impl Iterator<Item = Unknown> {
    let catalogue = catalogue(Scope::Broker);
    let properties = cluster.properties.iter();
    properties.filter_map(|(key, value)| catalogue.check_given(key, value).ok()?)
}

fn advice(unknown: &Unknown) -> String {
    let key = &unknown.key;
    match unknown.nearest {
        Some(nearest) => format!("no broker reads {key}: write {nearest} or remove it"),
        None => format!("no broker reads {key}"),
    }
}
