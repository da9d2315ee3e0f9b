//! Changes of the brokers' configuration that need no restart.
//!
//! The file of a new pod always has the whole spec. While an older pod's file has another value for a
//! dynamic key, the operator overrides that key for the whole cluster. It removes the override when the
//! last such pod is gone. It never touches a key whose value in the spec has not changed.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{ConfigChanges, ErrorCode};
use api::config::{Layers, Scope, UpdateMode, catalogue};

use super::pass::Pass;
use super::view::View;
use crate::desk::Note;
use crate::error::{Doing, Error};

#[cfg(test)]
mod tests;

pub(super) type Properties = BTreeMap<String, String>;

const VOTERS: &str = "controller.quorum.voters";
/// Brokers read these only as dynamic configs, and reassignment tools own them.
const THROTTLES: [&str; 2] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
];
/// A broker's default for these is not the catalogue's. Most follow its memory limit.
const DERIVED_DEFAULTS: [&str; 5] = [
    "log.cleaner.dedupe.buffer.size",
    "max.connections",
    "millrace.kafka.group.bytes",
    "millrace.kafka.inflight.bytes",
    "millrace.kafka.reply.bytes",
];

/// How a broker that started with one file gets the values of another.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Difference {
    /// Overrides to set.
    pub(super) live: Properties,
    /// Keys that need a restart.
    pub(super) restart: BTreeSet<String>,
}

pub(super) fn difference(wanted: &Properties, file: &Properties) -> Difference {
    let mut difference = Difference::default();
    for key in wanted.keys().chain(file.keys()) {
        let (new, old) = (wanted.get(key), file.get(key));
        // Only a broker with an empty volume reads the voters, and it has a new pod.
        let has_fewer_voters = key == VOTERS
            && (new.zip(old)).is_some_and(|(new, old)| old.starts_with(&format!("{new},")));
        if new == old || has_fewer_voters {
            continue;
        }
        if let Some(value) = override_for(wanted, key) {
            difference.live.insert(key.clone(), value);
        } else {
            difference.restart.insert(key.clone());
        }
    }
    difference
}

/// The dynamic value that has the effect of the file `wanted`; `None` if there is none.
fn override_for(wanted: &Properties, key: &str) -> Option<String> {
    let catalogue = catalogue(Scope::Broker);
    if catalogue.get(key)?.update_mode != UpdateMode::ClusterWide || THROTTLES.contains(&key) {
        return None;
    }
    let value = match wanted.get(key) {
        Some(value) => value.clone(),
        None if DERIVED_DEFAULTS.contains(&key) => return None,
        None => {
            let file = |name: &str| wanted.get(name).cloned();
            let layers = Layers {
                file: &file,
                ..Layers::NONE
            };
            catalogue.value(key, layers)?
        }
    };
    // A key that this build does not read may be read at start by the image that the spec pins.
    let is_read = catalogue.check_given(key, &value) == Ok(None);
    is_read.then_some(value)
}

/// The changes that turn `set` into `overrides`. Only `recorded` keys change: the operator records a key
/// before it sets it, so that it can remove the override after any crash.
fn changes(overrides: &Properties, recorded: &[String], set: &Properties) -> ConfigChanges {
    let differing = recorded.iter().filter(|k| overrides.get(*k) != set.get(*k));
    ConfigChanges {
        configs: differing
            .map(|key| (key.clone(), overrides.get(key).cloned()))
            .collect(),
    }
}

/// Sets the overrides, and writes `status.liveConfig` and `status.pendingRestart`.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    wanted: &Properties,
) -> Result<(), Error> {
    let mut all = Difference::default();
    for file in view.pods.iter().filter_map(|pod| view.file_of(pod)) {
        let one = difference(wanted, &file);
        all.live.extend(one.live);
        all.restart.extend(one.restart);
    }
    pass.status.pending_restart = all.restart.into_iter().collect();
    let recorded = pass.status.live_config.clone();
    if all.live.is_empty() && recorded.is_empty() {
        return Ok(());
    }
    let is_new = |key: &&String| !recorded.contains(key);
    let new: Vec<String> = all.live.keys().filter(is_new).cloned().collect();
    if !new.is_empty() {
        pass.working("Configuring", format!("setting {}", new.join(", ")));
        pass.more = true;
        pass.status.live_config.extend(new);
    }
    let Some(admin) = &view.admin else {
        return Ok(());
    };
    let set = admin.configs().await.doing("list their configs")?.configs;
    let changes = changes(&all.live, &recorded, &set);
    if !changes.configs.is_empty() {
        match admin.alter_configs(&changes).await {
            Err(e) if e.code() == Some(ErrorCode::Invalid) => {
                return Err(Error::Stalled {
                    reason: "InvalidConfig",
                    message: format!("spec.config: the running brokers refuse {e}"),
                });
            }
            answer => drop(answer.doing("change their configs")?),
        }
        let keys: Vec<&str> = changes.configs.keys().map(String::as_str).collect();
        let message = format!("changed {} in the running brokers", keys.join(", "));
        pass.took(Note::normal("ConfigChanged", message)).await;
    }
    pass.status.live_config = all.live.into_keys().collect();
    Ok(())
}
