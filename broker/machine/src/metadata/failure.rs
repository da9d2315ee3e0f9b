//! Failure policies of consumer groups: retries, dead letters, order by key and parked keys. They need level 9.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::{ConfigResource, Image, Topic};
use super::topic::check_name;

/// The topic config that names the group for which the brokers created the topic.
pub const OWNER: &str = "millrace.group.owner";

/// The internal topic with the progress of retries, and with the jobs on dead letters.
pub const STATE_TOPIC: &str = "__dead_letter_state";

/// From this level on, retention waits for the dead letters of failed records, and a parked key outlives its records.
pub const GUARD_LEVEL: Level = Level(10);

pub const TIERS_MAX: usize = 10;
const RETIRED_TIERS_MAX: usize = 20;
const DELAY_MS_MAX: i64 = 365 * 24 * 3_600_000;
const ATTEMPTS_MAX: i16 = 1_000;
const HELD_MAX: u32 = 1_000_000;
const TOPICS_MAX: usize = 200;
const POLICIES_MAX: usize = 10_000;

/// By group id.
pub type Policies = OrdMap<Arc<str>, Arc<Policy>>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    pub is_share: bool,
    /// The topics that the group reads.
    pub sources: Vec<String>,
    /// The names of the failure topic, the tiers and the inbox begin with it.
    pub prefix: String,
    /// The delay after the first failure, after the second, and so on. The last one repeats.
    pub tiers_ms: Vec<i64>,
    /// Tiers of earlier policies. They get no new records, and are still emptied.
    pub retired_tiers_ms: Vec<i64>,
    /// The first delivery included.
    pub attempts_max: i16,
    pub dead_letter_topic: String,
    /// `None` leaves the topic's `retention.ms` alone.
    pub dead_letter_retention_ms: Option<i64>,
    pub is_ordered: bool,
    pub park: Option<Park>,
    /// Unfinished records of one partition whose state the brokers keep.
    pub held_max: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Park {
    /// Of one partition.
    pub keys_max: u32,
    /// Otherwise the partition stops at a limit.
    pub dead_letters_at_limit: bool,
}

/// The purpose of a topic in a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Consumers report failed records here.
    Failed,
    Tier(i64),
    /// Consumers get retries and replays here, and all records if the group is ordered.
    Inbox,
    DeadLetters,
}

impl Policy {
    /// Whether the brokers copy all records of the sources to the inbox.
    pub fn feeds_inbox(&self) -> bool {
        self.is_ordered && !self.is_share
    }

    /// Whether failed records wait in their source. Those of other groups wait as copies in the group's own topics.
    pub fn holds_in_place(&self) -> bool {
        self.is_share || self.is_ordered
    }

    pub fn name(&self, role: Role) -> String {
        match role {
            Role::Failed => format!("{}.failed", self.prefix),
            Role::Tier(delay_ms) => format!("{}.retry.{}", self.prefix, delay_name(delay_ms)),
            Role::Inbox => format!("{}.inbox", self.prefix),
            Role::DeadLetters => self.dead_letter_topic.clone(),
        }
    }

    /// The topics that the policy needs, retired tiers included.
    pub fn roles(&self) -> Vec<Role> {
        let mut roles = vec![Role::DeadLetters];
        if !self.is_share {
            roles.push(Role::Inbox);
            let tiers = self.tiers_ms.iter().chain(&self.retired_tiers_ms);
            roles.extend(tiers.copied().map(Role::Tier));
            roles.push(Role::Failed);
        }
        roles
    }

    pub fn topic<'a>(&self, image: &'a Image, role: Role) -> Option<&'a Arc<Topic>> {
        named(image, &self.name(role))
    }

    /// The rules that do not depend on the cluster.
    fn check_alone(&self) -> Result<(), String> {
        let rules = [
            (
                self.sources.len() <= TOPICS_MAX,
                format!("a group reads 1 to {TOPICS_MAX} topics"),
            ),
            (
                self.tiers_ms.len() <= TIERS_MAX,
                format!("a group has at most {TIERS_MAX} retry tiers"),
            ),
            (
                self.tiers_ms
                    .iter()
                    .all(|ms| (1..=DELAY_MS_MAX).contains(ms)),
                "the delay of a retry tier is 1 ms to 365 days".to_owned(),
            ),
            (
                self.tiers_ms.is_sorted_by(|a, b| a < b),
                "each retry tier needs a longer delay than the one before it".to_owned(),
            ),
            (
                self.retired_tiers_ms.len() <= RETIRED_TIERS_MAX,
                format!(
                    "more than {RETIRED_TIERS_MAX} earlier tiers still hold records; wait until they are empty"
                ),
            ),
            (
                (1..=ATTEMPTS_MAX).contains(&self.attempts_max),
                format!("a record has 1 to {ATTEMPTS_MAX} attempts"),
            ),
            (
                (1..=HELD_MAX).contains(&self.held_max),
                format!("the limit of held records is 1 to {HELD_MAX}"),
            ),
            (
                self.dead_letter_retention_ms.is_none_or(|ms| ms > 0),
                "the retention of dead letters must be positive".to_owned(),
            ),
            (
                self.park
                    .is_none_or(|park| self.is_ordered && park.keys_max > 0),
                "parking needs order by key, and a limit of at least one key".to_owned(),
            ),
        ];
        if let Some((_, broken)) = rules.into_iter().find(|(holds, _)| !holds) {
            return Err(broken);
        }
        let names: Vec<String> = self
            .roles()
            .into_iter()
            .map(|role| self.name(role))
            .collect();
        for (index, name) in names.iter().enumerate() {
            check_name(name).map_err(|why| {
                format!("{why}; choose another topic prefix or dead-letter topic")
            })?;
            if name.starts_with("__") {
                return Err(format!(
                    "the topic '{name}' begins with __, which is for the cluster's own topics"
                ));
            }
            if self.sources.contains(name) {
                return Err(format!(
                    "'{name}' is a topic that the group reads, so it cannot take the group's failed records"
                ));
            }
            if names[..index].contains(name) {
                return Err(format!(
                    "the topic '{name}' would have two purposes; choose another dead-letter topic"
                ));
            }
        }
        Ok(())
    }
}

/// The topics in which failed records may wait. Their retention waits until those are dead letters.
pub fn guarded_topics(image: &Image) -> BTreeSet<Arc<str>> {
    guards(image).map(|(_, topic)| topic.into()).collect()
}

/// Each group with each topic whose retention it guards.
pub fn guards(image: &Image) -> impl Iterator<Item = (&Arc<str>, &str)> {
    let policies = image.failure_policies.iter();
    policies
        .filter(|(_, policy)| image.level >= GUARD_LEVEL && policy.holds_in_place())
        .flat_map(|(group, policy)| policy.sources.iter().map(move |topic| (group, &**topic)))
}

pub fn named<'a>(image: &'a Image, name: &str) -> Option<&'a Arc<Topic>> {
    image.topics.get(image.topic_names.get(name)?)
}

/// The group for which the brokers created the topic.
pub fn owner<'a>(image: &'a Image, topic: &str) -> Option<&'a str> {
    let owner = image
        .configs
        .get(&ConfigResource::Topic(topic.into()))?
        .get(OWNER)?;
    Some(&**owner).filter(|owner| !owner.is_empty())
}

/// The partition of `topic` for a record of the source partition `source`. A key thereby stays in one partition.
pub fn partition_for(topic: &Topic, source: i32) -> model::TopicPartition {
    let count = i32::try_from(topic.partitions.len())
        .unwrap_or(i32::MAX)
        .max(1);
    model::TopicPartition {
        topic: topic.id,
        partition: source.rem_euclid(count),
    }
}

/// The group whose policy has this dead-letter topic.
pub fn group_of_dead_letters<'a>(image: &'a Image, topic: &str) -> Option<&'a Arc<str>> {
    let mut policies = image.failure_policies.iter();
    policies
        .find(|(_, policy)| policy.dead_letter_topic == topic)
        .map(|(group, _)| group)
}

pub fn is_inbox(image: &Image, group: &str, topic: &str) -> bool {
    let policy = image.failure_policies.get(group);
    policy.is_some_and(|policy| !policy.is_share && policy.name(Role::Inbox) == topic)
}

/// # Errors
/// The reason why the group cannot have this policy.
pub fn check(image: &Image, group: &str, policy: &Policy) -> Result<(), Refusal> {
    // A group that has lost the right to its topics keeps its retries, its parked keys and its dead letters.
    let may_be_idle = image.level >= GUARD_LEVEL && image.failure_policies.contains_key(group);
    if policy.sources.is_empty() && !may_be_idle {
        let message = format!("a group reads 1 to {TOPICS_MAX} topics");
        return Err(Refusal::InvalidArgument(message));
    }
    policy.check_alone().map_err(Refusal::InvalidArgument)?;
    match image.failure_policies.get(group) {
        Some(before) if (before.is_share, &before.prefix) != (policy.is_share, &policy.prefix) => {
            return Err(Refusal::InvalidArgument("the type and the topic prefix of a group cannot change; remove its retries, dead letters and order first".to_owned()));
        }
        None if image.failure_policies.len() >= POLICIES_MAX => {
            return Err(Refusal::InvalidArgument(format!(
                "at most {POLICIES_MAX} groups can have retries, dead letters or order by key"
            )));
        }
        _ => {}
    }
    for role in policy.roles() {
        let name = policy.name(role);
        super::link::check_writable(image, &name)?;
        let sharing = image
            .failure_policies
            .iter()
            .find(|(id, other)| ***id != *group && other.dead_letter_topic == name);
        let other = sharing
            .map(|(id, _)| &**id)
            .or_else(|| owner(image, &name).filter(|owner| *owner != group));
        if let Some(other) = other {
            return Err(Refusal::InvalidArgument(format!(
                "the topic '{name}' belongs to the group '{other}'; choose another topic prefix or dead-letter topic"
            )));
        }
    }
    Ok(())
}

pub(super) fn set(
    image: &mut Image,
    group: &str,
    policy: Option<Policy>,
) -> Result<Reply, Refusal> {
    match policy {
        Some(policy) => {
            check(image, group, &policy)?;
            image
                .failure_policies
                .insert(group.into(), Arc::new(policy));
        }
        None => drop(image.failure_policies.remove(group)),
    }
    Ok(Reply::Done)
}

/// In the largest unit that divides it, such as `90s` or `10m`.
fn delay_name(delay_ms: i64) -> String {
    let units = [(3_600_000, "h"), (60_000, "m"), (1_000, "s")];
    let (size, unit) = units
        .into_iter()
        .find(|(size, _)| delay_ms % size == 0)
        .unwrap_or((1, "ms"));
    format!("{}{unit}", delay_ms / size)
}
