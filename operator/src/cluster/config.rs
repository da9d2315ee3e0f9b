//! Keys of `spec.config` that no broker reads. Pure.

use api::config::{Scope, Unknown, catalogue};
use crds::condition::{CONFIG_IGNORED, Finding};

use super::validated::Cluster;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// `running` is the configuration file of the StatefulSet's template. A key that it has already is
/// let through, or the cluster could be neither upgraded nor changed.
///
/// # Errors
/// A new key is a misspelling of a known one. It would restart every broker to no effect.
pub(super) fn check(cluster: &Cluster, running: &str) -> Result<(), Refusal> {
    let is_running = |key: &str| {
        running
            .lines()
            .any(|line| line.split('=').next() == Some(key))
    };
    let misspelt: Vec<String> = ignored(cluster)
        .filter(|unknown| unknown.nearest.is_some() && !is_running(&unknown.key))
        .map(|unknown| advice(&unknown))
        .collect();
    if misspelt.is_empty() {
        return Ok(());
    }
    Err(Refusal {
        field: "config",
        reason: "InvalidConfig",
        message: misspelt.join("; "),
    })
}

pub(super) fn warning(cluster: &Cluster) -> Option<Finding> {
    let all: Vec<String> = ignored(cluster).map(|unknown| advice(&unknown)).collect();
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
