//! Refuses a command that breaks a rule of tiered storage, whichever front it comes from.
//!
//! Only a new fault is refused. An older release stored these keys unchecked, and such a topic can still be changed.
//! Without a store the topic configs have no effect, and only Kafka's API refuses them: see [`Rules::require_store`].

use std::collections::BTreeMap;

use api::config::Layers;
use api::config::tiering::{self, CLEANUP_POLICY, DELETE_ON_DISABLE, ENABLE, SYSTEM_ENABLE};
use machine::metadata::changes::Changes;
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{ConfigResource, Image};
use machine::metadata::topology::stream_bounds;
use machine::metadata::{archive, is_internal_topic};
use machine::value::Value;
use model::BrokerId;

use crate::Config;
use crate::dynamic::Change;
use crate::effective::layered;

const DEFAULT_POLICY: &str = "log.cleanup.policy";

/// The broker that checks a command.
#[derive(Clone, Copy)]
pub struct Rules<'a> {
    pub this: BrokerId,
    /// [`Config::settings`].
    pub file: &'a BTreeMap<String, String>,
}

/// Makes `remote.log.storage.system.enable` say whether the broker has a store, whatever its file says.
pub(crate) fn report_store(settings: &mut BTreeMap<String, String>) {
    let url = settings.get("millrace.object.store.url");
    match url.is_some_and(|url| !url.trim().is_empty()) {
        true => settings.insert(SYSTEM_ENABLE.to_owned(), "true".to_owned()),
        false => settings.remove(SYSTEM_ENABLE),
    };
}

impl<'a> Rules<'a> {
    pub fn of(config: &'a Config) -> Self {
        Self {
            this: config.node_id,
            file: &config.settings,
        }
    }

    /// # Errors
    /// The broken rule, with the fix.
    pub fn check(self, image: &Image, command: &Command) -> Result<(), Refusal> {
        match command {
            Command::CreateTopic { name, configs, .. }
                if !image.topic_names.contains_key(name.as_str()) =>
            {
                let set = |(key, value): &(String, String)| (key.clone(), Some(value.clone()));
                let changes: Vec<Change> = configs.iter().map(set).collect();
                self.topic_configs(image, name, &changes)
                    .map_err(Refusal::InvalidConfig)
            }
            Command::AlterConfigs { resource, changes }
            | Command::ReviseConfigs {
                resource, changes, ..
            } => match resource {
                ConfigResource::Topic(name) => self.topic_configs(image, name, changes),
                ConfigResource::BrokerDefault | ConfigResource::Broker(_) => {
                    default_policy(image, changes)
                }
                _ => Ok(()),
            }
            .map_err(Refusal::InvalidConfig),
            Command::DeclareStream { .. }
            | Command::OverrideQueue { .. }
            | Command::SetPolicy { .. }
            | Command::ClearPolicy { .. } => self
                .streams(image, command)
                .map_err(Refusal::InvalidArgument),
            _ => Ok(()),
        }
    }

    /// Whether the brokers tier the topic `name`, or still have tiered records of it.
    pub fn tiers(self, image: &Image, name: &str) -> bool {
        let own = image.configs.get(&ConfigResource::Topic(name.into()));
        let is_enabled = own
            .and_then(|own| own.get(ENABLE))
            .is_some_and(|value| is_true(value));
        image.has_tiers(name) || (is_enabled && self.has_store() && image.level >= archive::LEVEL)
    }

    /// # Errors
    /// `changes` switch tiering on, and this broker has no store.
    pub fn require_store(self, changes: &[Change]) -> Result<(), &'static str> {
        let enables =
            |(key, value): &Change| key == ENABLE && value.as_deref().is_some_and(is_true);
        match !self.has_store() && changes.iter().any(enables) {
            true => Err(tiering::NO_STORE),
            false => Ok(()),
        }
    }

    fn has_store(self) -> bool {
        self.file.contains_key(SYSTEM_ENABLE)
    }

    fn topic_configs(self, image: &Image, name: &str, changes: &[Change]) -> Result<(), String> {
        match self.has_store() || image.has_tiers(name) {
            true => self.topic(image, name, changes),
            false => Ok(()),
        }
    }

    fn topic(self, image: &Image, name: &str, changes: &[Change]) -> Result<(), String> {
        let resource = ConfigResource::Topic(name.into());
        layered(self.this, self.file, image, &resource, |before| {
            let own = |name: &str| match changes.iter().rfind(|(key, _)| key == name) {
                Some((_, value)) => value.clone(),
                None => (before.resource)(name),
            };
            let after = Layers {
                resource: &own,
                ..before
            };
            let known = match [before, after].map(|layers| tiering::is_set(ENABLE, layers)) {
                [true, true] => tiering::faults(before),
                [false, true] => may_begin(image, name).map(|()| Vec::new())?,
                [true, false]
                    if self.tiers(image, name) && !tiering::is_set(DELETE_ON_DISABLE, after) =>
                {
                    return Err(tiering::KEEPS_RECORDS.to_owned());
                }
                [_, false] => return Ok(()),
            };
            let mut faults = tiering::faults(after).into_iter();
            faults.find(|one| !known.contains(one)).map_or(Ok(()), Err)
        })
    }

    /// Arguments and policies become configs inside the state machine, so this applies the command to a copy.
    fn streams(self, image: &Image, command: &Command) -> Result<(), String> {
        if let Command::SetPolicy { policy, .. } = command
            && policy.definition.get(stream_bounds::TIERING_SETTING) == Some(&Value::Bool(true))
            && !self.has_store()
        {
            return Err(tiering::NO_STORE.to_owned());
        }
        if !self.has_store()
            && image.archive.tiers.is_empty()
            && !stream_bounds::names_tiering(command)
        {
            return Ok(());
        }
        let mut after = image.clone();
        after.apply(command.clone(), 0, image.index + 1);
        for (resource, change) in Changes::between(image, &after).configs() {
            let ConfigResource::Topic(name) = resource else {
                continue;
            };
            let changes = change.entries();
            let changes: Vec<Change> = changes
                .map(|(key, value)| (key.to_string(), value.after.map(ToString::to_string)))
                .collect();
            self.topic(image, name, &changes)
                .map_err(|why| of_stream(name, &why))?;
        }
        Ok(())
    }
}

fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

fn may_begin(image: &Image, name: &str) -> Result<(), String> {
    if is_internal_topic(name) {
        return Err(format!(
            "The topic {name} belongs to the cluster and cannot be tiered. Remove {ENABLE}."
        ));
    }
    if image.level < archive::LEVEL {
        return Err(format!(
            "{ENABLE} needs feature level {}, and the cluster is at {}. Upgrade all brokers, then raise the level.",
            archive::LEVEL.0,
            image.level.0
        ));
    }
    Ok(())
}

fn of_stream(topic: &str, why: &str) -> String {
    match why == tiering::KEEPS_RECORDS {
        true => format!(
            "keep the tiering of '{topic}', or set x-tiering-delete-on-disable (in a policy: tiering-delete-on-disable) to true, which deletes the messages that are only in the object store"
        ),
        false => format!("topic '{topic}': {why}"),
    }
}

/// Refuses a default that would compact a tiered topic.
fn default_policy(image: &Image, changes: &[Change]) -> Result<(), String> {
    let compacts = |(key, value): &Change| {
        key == DEFAULT_POLICY && value.as_deref().is_some_and(tiering::names_compact)
    };
    if !changes.iter().any(compacts) {
        return Ok(());
    }
    let inherits = |name: &str| {
        let own = image.configs.get(&ConfigResource::Topic(name.into()));
        !own.is_some_and(|own| own.contains_key(CLEANUP_POLICY))
    };
    let mut names = image.topic_names.keys();
    match names.find(|name| image.has_tiers(name) && inherits(name)) {
        Some(name) => Err(format!(
            "{DEFAULT_POLICY} would compact the tiered topic {name}. Set {CLEANUP_POLICY}=delete on each tiered topic first."
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
