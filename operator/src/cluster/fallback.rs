//! Keeps one refused field of a running cluster from holding back the other changes of an edit. Pure.

use api::config::{Scope, catalogue};
use crds::argument::Argument;
use crds::broker_cluster::BrokerClusterSpec;

use super::config;
use super::deployed::Deployed;
use super::live_config::Properties;
use super::validated::{check_config_key, check_resources};
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// Gives each refused config key, and refused resources, the value that the StatefulSet has now.
/// `running` is the configuration file of its template.
///
/// A key that asks for protection stays in the spec. It then refuses the whole edit, whose other changes
/// may rely on that protection.
pub(super) fn keep_running(
    spec: &mut BrokerClusterSpec,
    running: &Properties,
    deployed: &Deployed,
) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    for (key, value) in spec.config.clone() {
        let text = value.to_string();
        let asks_protection = catalogue(Scope::Broker).check_protection(&key, &text);
        if asks_protection.is_err() || running.get(&key) == Some(&text) {
            continue;
        }
        let checked = match check_config_key(&key, &value) {
            // A misspelt key that the brokers already run with is only a warning.
            Ok(()) if !running.contains_key(&key) => config::check_spelling(&key, &text),
            checked => checked,
        };
        if let Err(refusal) = checked {
            refusals.push(refusal);
            match running.get(&key) {
                Some(value) => spec.config.insert(key, Argument::Text(value.clone())),
                None => spec.config.remove(&key),
            };
        }
    }
    if let Some(Err(refusal)) = spec.resources.as_ref().map(check_resources)
        && let Some(running) = &deployed.resources
    {
        refusals.push(refusal);
        spec.resources.clone_from(running);
    }
    refusals
}
