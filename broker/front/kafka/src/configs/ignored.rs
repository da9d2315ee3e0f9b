//! Warnings for broker keys that were set at run time and have no effect.

use std::collections::BTreeSet;

use api::config::{Scope, catalogue};
use broker_config::Config;
use broker_config::warn_of_ignored;
use parking_lot::Mutex;

/// The keys set at run time that were checked already, so that each gets one warning.
#[derive(Debug, Default)]
pub(crate) struct IgnoredKeys(Mutex<BTreeSet<String>>);

impl IgnoredKeys {
    /// Checks the keys that `now` has beyond those of the `file`, which were checked at start.
    pub(crate) fn warn_of_new(&self, file: &Config, now: &Config) {
        let mut checked = self.0.lock();
        checked.retain(|key| now.settings.contains_key(key));
        for (key, value) in &now.settings {
            if file.settings.contains_key(key) || !checked.insert(key.clone()) {
                continue;
            }
            match catalogue(Scope::Broker).check_given(key, value) {
                Ok(ignored) => ignored.iter().for_each(warn_of_ignored),
                // An older version stored it. The broker must run for the key to be removed.
                Err(refused) => tracing::warn!(%refused, "stored configuration key is ignored"),
            }
        }
    }
}
