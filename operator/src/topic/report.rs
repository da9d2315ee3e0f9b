//! The status and the conditions of a topic that exists. Pure.

use std::collections::BTreeSet;

use api::admin::{self, Named, PartitionName};
use crds::condition::Finding;
use crds::duration::Duration;
use crds::topic::{self as resource, PARTITIONS_ADDED, ReplicationChange, TopicSpec, TopicStatus};

use super::min_in_sync;
use crate::declared::{Cause, Health, Report};
use crate::plan::topic::{factor_pending, fewest_in_sync, is_same, split_warning, target_factor};

#[cfg(test)]
mod tests;

pub(super) fn of(
    spec: &TopicSpec,
    before: TopicStatus,
    topic: &admin::Topic,
    grown_from: Option<usize>,
    applied: bool,
) -> Report<TopicStatus> {
    let is_known = before.topic_id.as_ref() == Some(&topic.id);
    let known = |n: Option<i32>| n.filter(|_| is_known).and_then(|n| usize::try_from(n).ok());
    let (target, pending) = (target_factor(topic), factor_pending(topic));
    // The factor that all partitions have had: replicas that are being added are not missing.
    let factor = match pending {
        0 => target,
        _ => known(before.replication_factor).unwrap_or_else(|| fewest_in_sync(topic)),
    };
    let faults = Faults::of(topic, factor.min(target));
    let partitions = topic.partitions.len();
    let placement = topic.placement.clone().unwrap_or_default();
    let ready = if pending > 0 {
        let message =
            format!("{pending} of {partitions} partitions do not have {target} replicas yet");
        Err(Cause::new("ChangingReplicationFactor", message))
    } else if spec.placement.is_some() && placement.misplaced > 0 {
        let message = format!(
            "{} of {partitions} partitions do not follow spec.placement yet",
            placement.misplaced
        );
        Err(Cause::new("Placing", message))
    } else {
        Ok(Cause::new(
            "Declared",
            format!("{partitions} partitions, {target} replicas each"),
        ))
    };
    let mut health = faults.health(&placement);
    if placement.moving > 0 {
        health.activity = Some(Cause::new(
            "ReplicasMoving",
            "the brokers are moving replicas",
        ));
    }
    // The old status covers a reconcile that ended between the change and its status.
    let grown_from = grown_from.or_else(|| known(before.partitions));
    let warning = grown_from
        .filter(|from| *from < partitions)
        .map(|from| Finding::warning(PARTITIONS_ADDED, split_warning(from, partitions)));
    let zones = placement
        .zones
        .into_iter()
        .filter(|_| spec.placement.is_some());
    let status = TopicStatus {
        name: Some(topic.name.clone()),
        topic_id: Some(topic.id.clone()),
        partitions: Some(number(partitions)),
        replication_factor: Some(number(factor)),
        min_in_sync: Some(number(min_in_sync(topic).min(factor))),
        retention: retention(topic),
        replication_change: (pending > 0).then(|| ReplicationChange {
            target: number(target),
            partitions_left: number(pending),
        }),
        zones: zones
            .map(|(zone, replicas)| (zone, number(replicas)))
            .collect(),
        tiered_bytes: (topic.tiered_bytes)
            .filter(|_| spec.tiering.is_some())
            .and_then(|bytes| bytes.try_into().ok()),
        health: Some(resource::Health {
            offline: number(faults.offline.count),
            under_min_in_sync: number(faults.under_min_in_sync.count),
            under_replicated: number(faults.under_replicated.count),
        }),
        managed_configs: managed_configs(spec, &before.managed_configs, topic, applied),
        ..before
    };
    Report {
        status,
        health,
        ready,
        findings: warning.into_iter().collect(),
        again: None,
    }
}

/// A mirror is ready, because its promotion may be weeks away.
pub(super) fn mirrored(declared: &Cause, link: &str, after_promotion: &[String]) -> Cause {
    let mut message = format!(
        "{}; the topic is a mirror of the link {link}",
        declared.message
    );
    if !after_promotion.is_empty() {
        message += "; these changes wait for its promotion: ";
        message += &after_promotion.join(", ");
    }
    Cause::new("Mirrored", message)
}

/// In the notation of the spec. Brokers of release 0.3.0 tell it only if the topic sets it.
fn retention(topic: &admin::Topic) -> Option<String> {
    let own = || topic.configs.get("retention.ms")?.parse().ok();
    Some(match topic.retention_ms.or_else(own)? {
        ..0 => "Unlimited".to_owned(),
        millis => Duration::from_millis(millis).to_string(),
    })
}

/// A config stays managed until it is reset, and becomes managed once it has the spec's value.
fn managed_configs(
    spec: &TopicSpec,
    before: &[String],
    topic: &admin::Topic,
    applied: bool,
) -> Vec<String> {
    let still_set = before.iter().filter(|key| topic.configs.contains_key(*key));
    let mut keys: BTreeSet<String> = still_set.cloned().collect();
    for (key, want) in spec.configs() {
        if applied
            && topic
                .configs
                .get(&key)
                .is_some_and(|have| is_same(&key, have, &want))
        {
            keys.insert(key);
        }
    }
    keys.into_iter().collect()
}

#[derive(Default)]
struct Faults {
    offline: Named<PartitionName>,
    under_min_in_sync: Named<PartitionName>,
    under_replicated: Named<PartitionName>,
}

impl Faults {
    fn of(topic: &admin::Topic, factor: usize) -> Self {
        let mut faults = Self::default();
        let is_moving = topic
            .placement
            .as_ref()
            .is_some_and(|p| p.moving + p.factor_pending > 0);
        for partition in &topic.partitions {
            let name = || PartitionName {
                topic: topic.name.clone(),
                partition: partition.partition,
            };
            let (in_sync, mut replicas) = (partition.isr.len(), partition.replicas.len());
            if is_moving {
                replicas = replicas.min(factor);
            }
            if partition.leader.is_none() {
                faults.offline.add(name);
            }
            // Brokers require no more in-sync replicas than a partition has replicas.
            if in_sync < min_in_sync(topic).min(replicas) {
                faults.under_min_in_sync.add(name);
            }
            if in_sync < replicas {
                faults.under_replicated.add(name);
            }
        }
        faults
    }

    fn health(&self, placement: &admin::TopicPlacement) -> Health {
        if self.offline.count > 0 {
            let message = format!("these partitions have no leader: {}", self.offline);
            Health::down(Cause::new("PartitionsOffline", message))
        } else if self.under_min_in_sync.count > 0 {
            let message = format!(
                "these partitions refuse acks=all: {}",
                self.under_min_in_sync
            );
            Health::down(Cause::new("UnderMinInSync", message))
        } else if self.under_replicated.count > 0 {
            let message = format!(
                "these partitions miss an in-sync replica: {}",
                self.under_replicated
            );
            Health::degraded(Cause::new("UnderReplicated", message))
        } else if placement.misplaced > 0 && placement.moving == 0 {
            let message = format!("{} partitions break a zone rule", placement.misplaced);
            Health::degraded(Cause::new("ZoneRuleBroken", message))
        } else {
            Health::sound("all replicas are in sync")
        }
    }
}

fn number(n: usize) -> i32 {
    i32::try_from(n).unwrap_or(i32::MAX)
}
