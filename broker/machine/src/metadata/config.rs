//! Dynamic configs. Keys and values are opaque here: the catalogue checks them before they are
//! submitted, so that brokers of two builds agree on what a log means.

use std::sync::Arc;

use imbl::OrdMap;

use super::command::{Refusal, Reply};
use super::image::{ConfigResource, Image};
use super::{eligible, partition, topic};
use crate::delivery::DELAY_KEY;
use crate::placement::{factor_of, zones};

/// Alters configs if they are `before`.
pub(super) fn revise(
    image: &mut Image,
    resource: ConfigResource,
    before: &[(String, String)],
    changes: Vec<(String, Option<String>)>,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    if image.configs_of(&resource) != before {
        return Err(Refusal::ConfigsChanged);
    }
    alter(image, resource, changes, now_ms)
}

impl Image {
    /// What was set of a resource, by key: what [`super::command::Command::ReviseConfigs`] goes by.
    pub fn configs_of(&self, resource: &ConfigResource) -> Vec<(String, String)> {
        let configs = self.configs.get(resource).into_iter().flatten();
        configs
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect()
    }
}

/// As [`set`], of a resource that may be in use.
pub(super) fn alter(
    image: &mut Image,
    resource: ConfigResource,
    changes: Vec<(String, Option<String>)>,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    super::contract::protect_configs(image, &resource, &changes)?;
    super::tier::protect_configs(image, &resource, &changes)?;
    check_zone_rules(image, &resource, &changes)?;
    let before_ms = delay_ms(image, &resource);
    let synced_before = image.syncs_first(&resource);
    let reply = set(image, resource.clone(), changes)?;
    if !synced_before && image.syncs_first(&resource) {
        super::restarted::flush_rule_changed(image, &resource);
    }
    if delay_ms(image, &resource) > before_ms
        && let ConfigResource::Topic(name) = &resource
        && let Some(id) = image.topic_names.get(name)
        && let Some(topic) = image.topics.get_mut(id)
    {
        // What is appended in this very millisecond may have come after the change.
        let due_ms = now_ms.saturating_sub(before_ms.max(1));
        let topic = Arc::make_mut(topic);
        topic.due_up_to_ms = topic.due_up_to_ms.max(Some(due_ms));
    }
    Ok(reply)
}

/// Refuses changes that give a topic new zone rules which cannot be kept.
fn check_zone_rules(
    image: &Image,
    resource: &ConfigResource,
    changes: &[(String, Option<String>)],
) -> Result<(), Refusal> {
    let ConfigResource::Topic(name) = resource else {
        return Ok(());
    };
    let before = image.configs.get(resource).into_iter().flatten();
    let before = before.map(|(key, value)| (&**key, &**value));
    let changed = changes.iter();
    let changed = changed.map(|(key, value)| (&**key, value.as_deref().unwrap_or_default()));
    let rules = zones::Rules::parse(before.chain(changed));
    let found = image
        .topic_names
        .get(name)
        .and_then(|id| image.topics.get(id));
    let Some(found) = found.filter(|_| rules != zones::Rules::of(image, name)) else {
        return Ok(());
    };
    let factors = found.partitions.iter().map(|p| factor_of(image, found, p));
    topic::check_rules(image, name, &rules, factors.min().unwrap_or(1))
}

fn delay_ms(image: &Image, resource: &ConfigResource) -> i64 {
    let value = image.configs.get(resource).and_then(|of| of.get(DELAY_KEY));
    value.and_then(|ms| ms.trim().parse().ok()).unwrap_or(0)
}

/// `None` removes a key. A resource without keys left is forgotten.
pub(super) fn set(
    image: &mut Image,
    resource: ConfigResource,
    changes: Vec<(String, Option<String>)>,
) -> Result<Reply, Refusal> {
    if let ConfigResource::Topic(name) = &resource
        && !image.topic_names.contains_key(name)
    {
        return Err(Refusal::UnknownTopic);
    }
    let mut configs: OrdMap<Arc<str>, Arc<str>> =
        image.configs.get(&resource).cloned().unwrap_or_default();
    let unclean = changes.iter().any(|(key, _)| key == partition::UNCLEAN_KEY);
    let required = changes.iter().any(|(key, _)| key == eligible::KEY);
    for (key, value) in changes {
        match value {
            Some(value) => {
                configs.insert(key.into(), value.into());
            }
            None => {
                configs.remove(key.as_str());
            }
        }
    }
    if configs.is_empty() {
        image.configs.remove(&resource);
    } else {
        image.configs.insert(resource.clone(), configs);
    }
    if required {
        eligible::requirement_changed(image, &resource);
    }
    if unclean {
        partition::elect_for_leaderless(image);
    }
    Ok(Reply::Done)
}
