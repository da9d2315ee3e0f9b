//! Topics: create, grow, set configs, change the replication factor.
//!
//! A field that cannot be applied is refused by itself, and the other changes of the edit go on.

use std::collections::{BTreeMap, BTreeSet};

use api::admin;
use api::config::tiering::{COPY_DISABLE, DELETE_ON_DISABLE, ENABLE};
use crds::tiering;
use crds::topic::{
    AVOIDED_ZONES, CLEANUP_POLICY, COMPACTION_CONFIGS, LEADER_ZONES, REQUIRED_ZONES, TopicSpec,
};

use super::Facts;
use super::Refusal;

pub(crate) mod mirror;
#[cfg(test)]
mod tests;

const MIN_IN_SYNC: &str = "min.insync.replicas";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plan {
    Create(admin::TopicSpec),
    Alter(Alteration),
}

/// The changes of an existing topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alteration {
    /// Old and new replication factor.
    pub factor: Option<(usize, usize)>,
    /// Each unit is set whole or not at all.
    pub configs: BTreeMap<String, Vec<ConfigChange>>,
    /// Old and new number of partitions: keys move from there on.
    pub grows: Option<(usize, i32)>,
    /// `minInSync` waits for new replicas. Set now, it could fail writes with `acks=all`.
    pub deferred: Option<ConfigChange>,
    /// Changes of a mirror that wait for its promotion, as `what: have -> want`. Its link would undo them.
    pub after_promotion: Vec<String>,
    pub refusals: Vec<Refusal>,
}

/// `None` is the default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigChange {
    pub key: String,
    pub have: Option<String>,
    pub want: Option<String>,
}

impl ConfigChange {
    #[must_use]
    pub fn describe(&self) -> String {
        let [have, want] = [&self.have, &self.want].map(|v| v.as_deref().unwrap_or("default"));
        format!("{}: {have} -> {want}", self.key)
    }
}

impl Alteration {
    /// Each change as `what: have -> want`.
    #[must_use]
    pub fn changes(&self) -> Vec<String> {
        let factor = self.factor.iter();
        let factor = factor.map(|(from, to)| format!("replicationFactor: {from} -> {to}"));
        let configs = self.configs.values().flatten().chain(&self.deferred);
        let grows = self.grows.iter();
        let grows = grows.map(|(from, to)| format!("partitions: {from} -> {to}"));
        let configs = configs.map(ConfigChange::describe);
        factor.chain(configs).chain(grows).collect()
    }
}

/// `managed_before` names the configs that this resource has set earlier; those that left the spec
/// go back to their defaults. Configs that the spec never named are somebody else's.
///
/// # Errors
/// A new topic with a replication factor above the number of brokers.
pub fn plan(
    spec: &TopicSpec,
    observed: Option<&admin::Topic>,
    facts: &Facts,
    managed_before: &[String],
) -> Result<Plan, Refusal> {
    // The brokers replace the settings of a topic that a stream queue has made in its place.
    match observed.filter(|topic| !topic.provisional || topic.configs == spec.configs()) {
        Some(topic) => Ok(Plan::Alter(alteration(spec, topic, facts, managed_before))),
        None => fits_the_cluster(spec, facts).map(|()| Plan::Create(creation(spec))),
    }
}

/// What a new topic is created with.
#[must_use]
pub fn creation(spec: &TopicSpec) -> admin::TopicSpec {
    let configs = spec.configs().into_iter();
    admin::TopicSpec {
        partitions: spec.partitions,
        replication_factor: spec.replication_factor.and_then(|n| n.try_into().ok()),
        configs: configs.map(|(k, v)| (k, Some(v))).collect(),
    }
}

#[must_use]
pub fn alteration(
    spec: &TopicSpec,
    topic: &admin::Topic,
    facts: &Facts,
    managed_before: &[String],
) -> Alteration {
    let mut plan = Alteration::default();
    let is_mirror = topic.mirrored_by.is_some();
    match factor(spec, topic, facts) {
        Ok(factor) => plan.factor = factor,
        Err(refusal) => plan.refusals.push(refusal),
    }
    match grows(spec, topic) {
        Ok(Some((from, to))) if is_mirror => plan
            .after_promotion
            .push(format!("partitions: {from} -> {to}")),
        Ok(grows) => plan.grows = grows,
        Err(refusal) => plan.refusals.push(refusal),
    }
    for change in config_changes(spec, topic, managed_before) {
        if is_mirror && !admin::is_never_copied(&change.key) {
            plan.after_promotion.push(change.describe());
            continue;
        }
        let unit = unit(&change.key).to_owned();
        plan.configs.entry(unit).or_default().push(change);
    }
    let target = plan
        .factor
        .map_or_else(|| target_factor(topic), |(_, to)| to);
    let min = count(spec.min_in_sync);
    let is_changing = plan.factor.is_some() || factor_pending(topic) > 0;
    if min > target {
        plan.configs.remove(MIN_IN_SYNC);
        plan.refusals.push(Refusal {
            field: "minInSync",
            reason: "TooFewReplicas",
            message: format!(
                "{min} is more than the topic's {target} replicas; lower it, or raise spec.replicationFactor"
            ),
        });
    } else if is_changing
        && min > fewest_in_sync(topic)
        && min >= count(Some(topic.min_insync_replicas))
    {
        plan.deferred = plan.configs.remove(MIN_IN_SYNC).and_then(|mut c| c.pop());
    }
    if let Err(refusal) = placeable(spec, topic, target) {
        plan.configs.remove(unit(REQUIRED_ZONES));
        plan.refusals.push(refusal);
    }
    plan.refusals.extend(untiered(spec, topic));
    plan
}

/// Brokers without a store, or of an older release, accept the configs of tiering and keep every record on their disks.
pub fn untiered(spec: &TopicSpec, topic: &admin::Topic) -> Option<Refusal> {
    let is_stored = topic
        .configs
        .get(ENABLE)
        .is_some_and(|value| value == "true");
    (spec.tiering.is_some() && is_stored && topic.tiered_bytes.is_none()).then(|| Refusal {
        field: "tiering",
        reason: "NotTiered",
        message: "the brokers do not tier the topic: give the cluster an objectStore, and raise it to feature level 10"
            .to_owned(),
    })
}

/// The brokers' refusal to end the tiering, in the terms of a manifest. Another refusal stays as it is.
#[must_use]
pub fn explained(mut refusal: Refusal) -> Refusal {
    if refusal
        .message
        .contains(api::config::tiering::KEEPS_RECORDS)
    {
        refusal.message = format!(
            "the topic stays tiered, because records may be only in the object store; to keep them, state spec.tiering \
             again; to delete them, set {DELETE_ON_DISABLE}: true in spec.config"
        );
    }
    refusal
}

/// The replication factor that the topic has once its moves are complete.
#[must_use]
pub fn target_factor(topic: &admin::Topic) -> usize {
    let placement = topic.placement.as_ref();
    placement.map_or_else(|| topic.replication_factor(), |p| p.replication_factor)
}

/// Partitions that do not have [`target_factor`] complete replicas yet.
#[must_use]
pub fn factor_pending(topic: &admin::Topic) -> usize {
    topic.placement.as_ref().map_or(0, |p| p.factor_pending)
}

#[must_use]
pub fn fewest_in_sync(topic: &admin::Topic) -> usize {
    let sizes = topic.partitions.iter().map(|p| p.isr.len());
    sizes.min().unwrap_or_default()
}

/// The spec field that states a config.
#[must_use]
pub fn field_of(spec: &TopicSpec, key: &str) -> &'static str {
    match key {
        _ if spec.config.contains_key(key) => "config",
        MIN_IN_SYNC => "minInSync",
        CLEANUP_POLICY => "cleanup",
        "retention.ms" | "retention.bytes" => "retention",
        REQUIRED_ZONES | AVOIDED_ZONES | LEADER_ZONES => "placement",
        _ if COMPACTION_CONFIGS.contains(&key) => "compaction",
        _ if tiering::CONFIGS.contains(&key) => "tiering",
        _ => "config",
    }
}

/// Whether two values of a config mean the same. The order of a list of policies or zones has no meaning.
#[must_use]
pub fn is_same(key: &str, a: &str, b: &str) -> bool {
    fn items(list: &str) -> BTreeSet<&str> {
        list.split(',').map(str::trim).collect()
    }
    let is_set = matches!(
        key,
        CLEANUP_POLICY | REQUIRED_ZONES | AVOIDED_ZONES | LEADER_ZONES
    );
    a == b || (is_set && items(a) == items(b))
}

/// The warning that goes with added partitions.
#[must_use]
pub fn split_warning(from: usize, to: usize) -> String {
    format!(
        "the topic grew from {from} to {to} partitions, which splits the history of a key: its new records may go \
         to another partition than its old ones, and neither order nor compaction spans the two"
    )
}

/// Configs that only make sense together share a unit. The cleanup policy, the retention, the compaction and the
/// tiering decide together what is deleted.
fn unit(key: &str) -> &str {
    match key {
        CLEANUP_POLICY | "retention.ms" | "retention.bytes" => CLEANUP_POLICY,
        REQUIRED_ZONES | AVOIDED_ZONES | LEADER_ZONES => "placement",
        COPY_DISABLE | DELETE_ON_DISABLE => CLEANUP_POLICY,
        _ if COMPACTION_CONFIGS.contains(&key) || tiering::CONFIGS.contains(&key) => CLEANUP_POLICY,
        _ => key,
    }
}

fn config_changes(spec: &TopicSpec, topic: &admin::Topic, managed: &[String]) -> Vec<ConfigChange> {
    let configs = spec.configs();
    let keys: BTreeSet<&String> = configs.keys().chain(managed).collect();
    let change = |key: &String| match (topic.configs.get(key), configs.get(key)) {
        (None, None) => None,
        (Some(have), Some(want)) if is_same(key, have, want) => None,
        (have, want) => Some(ConfigChange {
            key: key.clone(),
            have: have.cloned(),
            want: want.cloned(),
        }),
    };
    keys.into_iter().filter_map(change).collect()
}

fn fits_the_cluster(spec: &TopicSpec, facts: &Facts) -> Result<(), Refusal> {
    let factor = count(spec.replication_factor);
    if factor <= facts.brokers {
        return Ok(());
    }
    Err(Refusal {
        field: "replicationFactor",
        reason: "TooFewBrokers",
        message: format!(
            "{factor} replicas need {factor} brokers, and spec.replicas of the cluster is {}",
            facts.brokers
        ),
    })
}

fn factor(
    spec: &TopicSpec,
    topic: &admin::Topic,
    facts: &Facts,
) -> Result<Option<(usize, usize)>, Refusal> {
    let (have, want) = (target_factor(topic), count(spec.replication_factor));
    if spec.replication_factor.is_none() || have == want {
        return Ok(None);
    }
    fits_the_cluster(spec, facts)?;
    if topic.placement.is_none() {
        let change = format!("changing {have} replicas to {want}");
        return Err(Refusal::needs_feature_level("replicationFactor", &change));
    }
    Ok(Some((have, want)))
}

fn placeable(spec: &TopicSpec, topic: &admin::Topic, factor: usize) -> Result<(), Refusal> {
    let Some(placement) = &spec.placement else {
        return Ok(());
    };
    if topic.placement.is_none() {
        return Err(Refusal::needs_feature_level("placement", "a zone rule"));
    }
    let zones = placement.required_zones.len();
    if zones <= factor {
        return Ok(());
    }
    Err(Refusal {
        field: "placement",
        reason: "TooFewReplicas",
        message: format!(
            "{zones} zones are required and the topic has {factor} replicas: raise replicationFactor or require \
             fewer zones"
        ),
    })
}

fn grows(spec: &TopicSpec, topic: &admin::Topic) -> Result<Option<(usize, i32)>, Refusal> {
    let have = topic.partitions.len();
    let Some(want) = spec.partitions else {
        return Ok(None);
    };
    match count(Some(want)) {
        n if n == have => Ok(None),
        n if n > have => Ok(Some((have, want))),
        _ => Err(Refusal {
            field: "partitions",
            reason: "PartitionsShrink",
            message: format!(
                "the topic has {have} partitions and cannot shrink to {want}, since the records of \
                 a removed one would be lost; set it to {have}"
            ),
        }),
    }
}

fn count(stated: Option<i32>) -> usize {
    stated.and_then(|n| n.try_into().ok()).unwrap_or_default()
}
