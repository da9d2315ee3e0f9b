//! What may be changed of a broker's configs while it runs (KIP-226): which keys, and whether the broker
//! can run with all that holds then.

use std::collections::HashSet;

use api::config::{Catalogue, Definition, Kind, Layers, Scope, UpdateMode, catalogue, protection};
use machine::metadata::image::{ConfigResource, Image};

use crate::Config;
use crate::effective::with_layers;

mod in_sync;

/// A key with its new value; `None` removes the key.
pub type Change = (String, Option<String>);

/// Why a change is refused, in Kafka's words. The variants are Kafka's error codes.
#[derive(Debug)]
pub enum Refusal {
    InvalidRequest(String),
    InvalidConfig(String),
}

impl From<api::config::Refused> for Refusal {
    fn from(refused: api::config::Refused) -> Self {
        Self::InvalidConfig(refused.to_string())
    }
}

/// Counts of threads of Kafka: one change may halve or double them.
const THREADS: [&str; 5] = [
    "background.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
];

/// Checks what is set of `changes`; removing a key is always allowed. Keys that nobody knows may be set as
/// in Kafka, where a plug-in may read them; but not under our own prefix.
pub fn check(
    config: &Config,
    image: &Image,
    id: &ConfigResource,
    changes: &[Change],
) -> Result<(), Refusal> {
    let keys = catalogue(Scope::Broker);
    let for_all = *id == ConfigResource::BrokerDefault;
    let set: Vec<(&str, &str)> = changes
        .iter()
        .filter_map(|(name, value)| Some((name.as_str(), value.as_deref()?)))
        .collect();
    let known = || set.iter().filter_map(|(name, _)| keys.get(name));
    refuse(
        "Cannot update these configs dynamically",
        known().filter(|key| key.needs_restart()),
    )?;
    refuse(
        "These security configs can be dynamically updated only per-listener using the listener prefix",
        known().filter(|key| is_of_a_listener(key)),
    )?;
    for (name, value) in &set {
        check_value(keys, name, value)?;
        crate::listener::check_dynamic(config, name, value).map_err(refused)?;
    }
    let of_each_broker = |key: &&Definition| key.update_mode == UpdateMode::PerBroker;
    if for_all {
        refuse(
            "Cannot update these configs at default cluster level, broker id must be specified",
            known().filter(of_each_broker),
        )?;
    }
    for (name, value) in &set {
        keys.check_protection(name, value)?;
    }
    refuse(
        "This broker reads these configs when it starts: change them in its file and restart it",
        // A key with a listener's prefix is read at the start too.
        set.iter()
            .filter_map(|(name, _)| keys.get(protection::unprefixed(name)?))
            .filter(|key| key.update_mode != UpdateMode::ClusterWide)
            .filter(|key| key.name != "cordoned.log.dirs"),
    )?;
    check_together(config, image, id, changes)?;
    in_sync::check(image, id, changes)
}

fn refuse<'a>(why: &str, keys: impl Iterator<Item = &'a Definition>) -> Result<(), Refusal> {
    let names: Vec<&str> = keys.map(|key| key.name).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(refused(format!("{why}: [{}]", names.join(", "))))
}

fn refused(text: String) -> Refusal {
    Refusal::InvalidRequest(text)
}

fn is_of_a_listener(key: &Definition) -> bool {
    ["ssl.keystore.", "ssl.truststore.", "ssl.key."]
        .iter()
        .any(|prefix| key.name.starts_with(prefix))
}

fn check_value(keys: &Catalogue, name: &str, value: &str) -> Result<(), Refusal> {
    let Some(key) = keys.get(name) else {
        return keys.check_given(name, value).map(drop).map_err(Into::into);
    };
    let mut seen = HashSet::new();
    let twice = !items(value).all(|item| seen.insert(item));
    if key.kind == Kind::List && twice {
        return Err(refused(format!(
            "Configuration '{name}' values must not be duplicated."
        )));
    }
    key.check(value)
        .map_err(|wrong| refused(wrong.to_string()))?;
    Ok(())
}

/// What Kafka requires of several keys, or of a key and what it was before.
fn check_together(
    config: &Config,
    image: &Image,
    id: &ConfigResource,
    changes: &[Change],
) -> Result<(), Refusal> {
    with_layers(config, image, id, |layers| {
        let changed = |name: &str, before: &dyn Fn(&str) -> Option<String>| match changes
            .iter()
            .find(|(key, _)| key == name)
        {
            Some((_, value)) => value.clone(),
            None => before(name),
        };
        let broker = |name: &str| changed(name, layers.broker);
        let cluster = |name: &str| changed(name, layers.cluster);
        let after = match id {
            ConfigResource::BrokerDefault => Layers {
                cluster: &cluster,
                ..layers
            },
            _ => Layers {
                broker: &broker,
                ..layers
            },
        };
        let number = |name: &str, layers| {
            let value = catalogue(Scope::Broker).value(name, layers)?;
            value.trim().parse::<i64>().ok()
        };
        check_times(|name| number(name, after))?;
        check_cleaner(|name| number(name, layers), |name| number(name, after))?;
        for name in THREADS {
            let (Some(now), Some(then)) = (number(name, layers), number(name, after)) else {
                continue;
            };
            let bound = match then {
                _ if then > now.saturating_mul(2) => "not be greater than double",
                _ if then < now / 2 => "be at least half",
                _ => continue,
            };
            return Err(refused(format!(
                "Dynamic thread count update validation failed for {name}={then}, value should {bound} the current value {now}"
            )));
        }
        Ok(())
    })
}

fn check_times(then: impl Fn(&str) -> Option<i64>) -> Result<(), Refusal> {
    if then("log.retention.ms") == Some(0) {
        return Err(refused(
            "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or equal to 1".to_owned(),
        ));
    }
    if then("log.roll.ms").is_some_and(|ms| ms < 1) {
        return Err(refused(
            "requirement failed: log.roll.ms must be greater than or equal to 1".to_owned(),
        ));
    }
    let (least, most) = (
        "log.cleaner.min.compaction.lag.ms",
        "log.cleaner.max.compaction.lag.ms",
    );
    match (then(least), then(most)) {
        (Some(min), Some(max)) if min > max => Err(refused(format!(
            "conflict broker config setting {least} ({min}) > {most} ({max})"
        ))),
        _ => Ok(()),
    }
}

fn check_cleaner(
    now: impl Fn(&str) -> Option<i64>,
    then: impl Fn(&str) -> Option<i64>,
) -> Result<(), Refusal> {
    /// What the keys of one thread need at least.
    const THREAD_BYTES_MIN: i64 = 1 << 20;
    let threads = "log.cleaner.threads";
    let (Some(before), Some(after)) = (now(threads), then(threads)) else {
        return Ok(());
    };
    let why = match after {
        _ if after < 1 => Some("must be at least 1".to_owned()),
        _ if after > before.saturating_mul(2) => Some(format!(
            "cannot be increased to more than double the current value {before}"
        )),
        _ if after < before / 2 => Some(format!(
            "cannot be reduced to less than half the current value {before}"
        )),
        _ => None,
    };
    if let Some(why) = why {
        return Err(refused(format!("Log cleaner threads {why}")));
    }
    let buffer = "log.cleaner.dedupe.buffer.size";
    // The file may have a smaller buffer, which must not block changes of other keys.
    let is_changed = before != after || now(buffer) != then(buffer);
    if is_changed && then(buffer).unwrap_or(i64::MAX) / after < THREAD_BYTES_MIN {
        return Err(refused(
            "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread."
                .to_owned(),
        ));
    }
    Ok(())
}

/// The elements of a list value.
pub fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_cleaner_buffer_in_the_file_refuses_only_changes_of_the_cleaner() {
        let with = |threads| {
            move |key: &str| {
                Some(if key.ends_with("threads") {
                    threads
                } else {
                    4096
                })
            }
        };
        assert!(check_cleaner(with(1), with(1)).is_ok());
        assert!(check_cleaner(with(1), with(2)).is_err());
    }
}
