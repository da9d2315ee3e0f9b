//! Keeps the brokers on an object store that has the only copy of tiered records. Sends no request.
//!
//! The pod template keeps its keys and Secrets for such a store, and the other changes of the edit go on.

use api::admin::TieringStatus;
use crds::broker_cluster::{CONFIRM_STORE_CHANGE, RestorePhase, SELF_CONTAINED, TIERING_HEALTHY};
use kube::ResourceExt;

use super::build::config_map;
use super::deployed::Deployed;
use super::live_config::Properties;
use super::pass::Pass;
use super::store_config::{Purpose, has_store};
use super::store_record;
use super::validated::Cluster;
use super::view::View;
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// The reason why the brokers stay on a store.
#[derive(Debug, PartialEq, Eq)]
enum Need {
    /// No broker has answered.
    Unknown,
    /// The number of partitions that read the store.
    Partitions(u64),
}

/// The operator's knowledge of the cluster's restore.
#[derive(Clone, Copy)]
struct Known {
    /// The spec has `restore`.
    is_asked: bool,
    phase: Option<RestorePhase>,
    /// A broker has told the phase in this reconcile. Otherwise the cluster may have opened since.
    is_fresh: bool,
}

pub(super) fn step(pass: &mut Pass<'_>, view: &View, cluster: &mut Cluster, before: &Deployed) {
    let Some(running) = view.template_file(before) else {
        return;
    };
    let generation = pass.object.metadata.generation.unwrap_or_default();
    let confirmed = pass.object.annotations().get(CONFIRM_STORE_CHANGE);
    if confirmed == Some(&generation.to_string()) || view.lacks_backup {
        return;
    }
    let known = Known {
        is_asked: pass.object.spec.restore.is_some(),
        phase: pass.status.restore.as_ref().map(|of| of.phase),
        is_fresh: view.restore.is_some(),
    };
    let tiering = view.backup.as_ref().map(|seen| &seen.tiering);
    let confirm = format!("annotate the cluster with {CONFIRM_STORE_CHANGE}={generation}");
    for purpose in [Purpose::Own, Purpose::Restore] {
        let is_read = tiering.is_some() || may_be_read(purpose, known);
        if !is_read || !leaves(purpose, &running, &cluster.properties) {
            continue;
        }
        if let Some(need) = need(purpose, tiering) {
            keep(purpose, cluster, &running, before);
            tell(pass, purpose, &need, &confirm);
        }
    }
}

/// Without the StatefulSet or its ConfigMap, [`step`] has no keys to keep.
///
/// # Errors
/// The spec may leave a store that is in use.
pub(super) fn check_unrecorded(
    pass: &Pass<'_>,
    view: &View,
    cluster: &Cluster,
    before: Option<&Deployed>,
) -> Result<(), Refusal> {
    let generation = pass.object.metadata.generation.unwrap_or_default();
    let confirmed = pass.object.annotations().get(CONFIRM_STORE_CHANGE);
    let has_file = before.and_then(|of| view.template_file(of)).is_some();
    if has_file || confirmed == Some(&generation.to_string()) || view.lacks_backup {
        return Ok(());
    }
    let maps = view.config_maps.iter();
    let files: Vec<Properties> = maps.filter_map(config_map::properties).collect();
    let seen = view.backup.as_ref();
    let tiering = seen.map(|of| &of.tiering);
    let records = store_record::read(&view.claims);
    for purpose in [Purpose::Own, Purpose::Restore] {
        if let Some(store) = left_store(purpose, &records, tiering, &cluster.properties) {
            return Err(unkept(purpose, &format!("the store {store}"), generation));
        }
        let (told, was_read) = match purpose {
            Purpose::Own => (
                seen.and_then(|of| of.store.as_deref()),
                pass.condition(TIERING_HEALTHY).is_some(),
            ),
            Purpose::Restore if pass.status.restore.is_none() => continue,
            Purpose::Restore => {
                let condition = pass.condition(SELF_CONTAINED);
                (None, condition.is_some_and(|of| of.status != "True"))
            }
        };
        let is_needed =
            need(purpose, tiering).is_some_and(|need| need != Need::Unknown || was_read);
        if is_needed && may_leave(purpose, &files, told, &cluster.properties) {
            return Err(unkept(purpose, "the earlier store", generation));
        }
    }
    Ok(())
}

fn unkept(purpose: Purpose, store: &str, generation: i64) -> Refusal {
    Refusal {
        field: purpose.field(),
        reason: "StoreInUse",
        message: format!(
            "{store} may have the only copy of tiered records, and its keys cannot be kept without the \
             StatefulSet and its ConfigMap: undo the change. If no partition needs that store, annotate the cluster \
             with {CONFIRM_STORE_CHANGE}={generation}"
        ),
    }
}

/// The store that the claims' `records` name and `wanted` leaves, unless a broker tells that no partition reads it.
fn left_store(
    purpose: Purpose,
    records: &[Properties],
    tiering: Option<&TieringStatus>,
    wanted: &Properties,
) -> Option<String> {
    need(purpose, tiering)?;
    let record = records.iter().find(|of| leaves(purpose, of, wanted))?;
    let url = record.get(&purpose.key("url"))?;
    let endpoint = record.get(&purpose.key("endpoint"));
    Some(endpoint.map_or_else(|| url.clone(), |endpoint| format!("{url} at {endpoint}")))
}

/// `files` are the configuration files that still exist. `told` is the store as a broker names it.
fn may_leave(
    purpose: Purpose,
    files: &[Properties],
    told: Option<&str>,
    wanted: &Properties,
) -> bool {
    if files.iter().any(has_store) {
        return files.iter().any(|file| leaves(purpose, file, wanted));
    }
    let Some(url) = wanted.get(&purpose.key("url")) else {
        return true;
    };
    let running = told.and_then(|told| told.split(" at ").next());
    running.is_some_and(|of| of.trim_end_matches('/') != url.trim_end_matches('/'))
}

/// Whether a store may have tiered records, while no broker serves and tells.
///
/// A restore that has not opened may be corrected. Its removal waits, because an open cluster cannot get `restore` back.
fn may_be_read(purpose: Purpose, known: Known) -> bool {
    let is_removed = purpose == Purpose::Restore && !known.is_asked;
    match known.phase {
        Some(RestorePhase::Following | RestorePhase::Held | RestorePhase::Finished) => true,
        Some(RestorePhase::Copying) => is_removed || !known.is_fresh,
        Some(RestorePhase::Preparing) => is_removed && !known.is_fresh,
        Some(RestorePhase::Ignored) => purpose == Purpose::Own,
        None => purpose == Purpose::Own && !known.is_asked,
    }
}

/// Keys, a CA and a region may change, because they lead to the same objects.
fn leaves(purpose: Purpose, running: &Properties, wanted: &Properties) -> bool {
    let [url, endpoint] = ["url", "endpoint"].map(|suffix| purpose.key(suffix));
    let differs = |key: &str| {
        let [now, then] = [running, wanted].map(|of| of.get(key).map(|v| v.trim_end_matches('/')));
        now != then
    };
    running.contains_key(&url) && (differs(&url) || differs(&endpoint))
}

fn need(purpose: Purpose, tiering: Option<&TieringStatus>) -> Option<Need> {
    let partitions = match (purpose, tiering) {
        (_, None) => return Some(Need::Unknown),
        (Purpose::Own, Some(seen)) => seen.partitions,
        (Purpose::Restore, Some(seen)) => seen.inherited_partitions,
    };
    (partitions > 0).then_some(Need::Partitions(partitions))
}

/// Gives `cluster` the store that the StatefulSet has now.
fn keep(purpose: Purpose, cluster: &mut Cluster, running: &Properties, before: &Deployed) {
    let prefix = purpose.key("");
    let keys = running.iter().filter(|(key, _)| key.starts_with(&prefix));
    cluster
        .properties
        .retain(|key, _| !key.starts_with(&prefix));
    let keys = keys.map(|(key, value)| (key.clone(), value.clone()));
    cluster.properties.extend(keys);
    cluster.has_workload_identity |= running.contains_key(&purpose.key("workload.identity"));
    let folders = &mut cluster.store_secrets;
    folders.retain(|folder| !purpose.folders().contains(&folder.name));
    let secrets = purpose
        .folders()
        .map(|name| before.secret_volumes.get(name).cloned());
    // The order of the volumes is part of the template, and another order would restart the brokers.
    let at = match purpose {
        Purpose::Own => 0,
        Purpose::Restore => folders.len(),
    };
    folders.splice(at..at, purpose.secret_folders(secrets));
}

fn tell(pass: &mut Pass<'_>, purpose: Purpose, need: &Need, confirm: &str) {
    match (purpose, need) {
        (_, Need::Unknown) => {
            let field = purpose.field();
            let message = format!(
                "the change of spec.{field} waits until a broker tells whether the store has tiered records; to skip that, {confirm}"
            );
            pass.working("CheckingStore", message);
        }
        (Purpose::Restore, Need::Partitions(count)) => {
            let message = format!(
                "the brokers keep the store of spec.restore until the cluster is SelfContained: {count} partitions still read it"
            );
            pass.working("AwaitingSelfContained", message);
        }
        (Purpose::Own, Need::Partitions(count)) => pass.fault(Refusal {
            field: purpose.field(),
            reason: "StoreInUse",
            message: format!(
                "the brokers keep their store, because {count} partitions are tiered to it: undo the change, or end their \
                 tiering. If the new store has a copy of all objects, {confirm}"
            ),
        }),
    }
}
