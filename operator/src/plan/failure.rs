//! The failure policy of a `ConsumerGroup` resource in the words of the admin API.

use api::admin::{FailurePolicy, GroupFailures, ParkLimits};
use crds::consumer_group::ConsumerGroup;
use crds::duration::Duration;
use crds::group_failures::{GroupType, OnLimit};

const HELD_RECORDS: u32 = 10_000;
const PARKED_KEYS: u32 = 1_000;
/// Of a share group without `spec.retries`. It is Kafka's default of `share.delivery.count.limit`.
const SHARE_ATTEMPTS: i16 = 5;

/// `None` if the resource asks for no retries, dead letters or order.
#[must_use]
pub fn policy(resource: &ConsumerGroup) -> Option<FailurePolicy> {
    let spec = &resource.spec;
    let ordered = spec.order_by.is_some() || spec.park.is_some();
    if spec.retries.is_none() && spec.dead_letter.is_none() && !ordered {
        return None;
    }
    let share = spec.kind == Some(GroupType::Share);
    let prefix = spec
        .topic_prefix
        .as_deref()
        .unwrap_or_else(|| resource.id());
    let tiers_ms: Vec<i64> = spec
        .retries
        .iter()
        .flat_map(|retries| &retries.tiers)
        .map(|tier| tier.delay.as_millis())
        .collect();
    let max_attempts = match &spec.retries {
        Some(retries) => retries
            .max_attempts
            .map_or(tiers_ms.len() + 1, |attempts| {
                attempts.unsigned_abs() as usize
            })
            .try_into()
            .unwrap_or(i16::MAX),
        None if share => SHARE_ATTEMPTS,
        None => 1,
    };
    let dead_letter = spec.dead_letter.as_ref();
    Some(FailurePolicy {
        share,
        topics: spec.topics.clone(),
        topic_prefix: prefix.to_owned(),
        tiers_ms,
        max_attempts,
        dead_letter_topic: dead_letter
            .and_then(|it| it.topic.clone())
            .unwrap_or_else(|| format!("{prefix}.dlq")),
        dead_letter_retention_ms: dead_letter
            .and_then(|it| it.retention)
            .map(Duration::as_millis),
        ordered,
        park: spec.park.as_ref().map(|park| ParkLimits {
            max_keys: park.max_keys.map_or(PARKED_KEYS, i32::unsigned_abs),
            dead_letter_at_limit: park.on_limit == OnLimit::DeadLetter,
        }),
        max_held_records: spec
            .max_held_records
            .map_or(HELD_RECORDS, i32::unsigned_abs),
    })
}

/// One name for each topic that the policy may add. Only the brokers know the whole name of a tier.
#[must_use]
pub fn new_topics(wanted: &FailurePolicy, have: Option<&GroupFailures>) -> Vec<String> {
    let mut names = vec![wanted.dead_letter_topic.clone()];
    if !wanted.share {
        names.extend(["failed", "inbox"].map(|suffix| format!("{}.{suffix}", wanted.topic_prefix)));
    }
    let tiers = wanted.tiers_ms.iter().filter(|_| !wanted.share);
    let tiers = tiers.filter(|tier| have.is_none_or(|have| !have.policy.tiers_ms.contains(tier)));
    names.extend(tiers.map(|tier| format!("{}.retry.{tier}", wanted.topic_prefix)));
    names
}

#[must_use]
pub fn is_due(wanted: &FailurePolicy, have: Option<&GroupFailures>) -> bool {
    have.is_none_or(|have| have.policy != *wanted || have.needs_repair)
}

/// Names the topics that the group's consumers read and report to.
#[must_use]
pub fn summary(failures: &GroupFailures) -> String {
    let policy = &failures.policy;
    let letters = format!("dead letters go to {}", policy.dead_letter_topic);
    match failures.inbox.as_ref().zip(failures.failure_topic.as_ref()) {
        Some((inbox, failed)) => format!(
            "consumers {} {inbox} and report failures to {failed}; {letters}",
            if policy.ordered {
                "read only"
            } else {
                "also read"
            }
        ),
        None => letters,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn of(mut fields: Value) -> Option<FailurePolicy> {
        (fields["clusterRef"], fields["topics"]) = (json!({"name": "main"}), json!(["orders"]));
        policy(&ConsumerGroup::new(
            "billing",
            serde_json::from_value(fields).unwrap(),
        ))
    }

    #[test]
    fn each_field_alone_gives_a_policy_with_a_dead_letter_topic() {
        assert_eq!(of(json!({"type": "Share"})), None);
        let cases = [
            (json!({"deadLetter": {}}), (1, "billing.dlq", false)),
            (
                json!({"retries": {"tiers": [{"delay": "1m"}, {"delay": "10m"}]}, "topicPrefix": "orders"}),
                (3, "orders.dlq", false),
            ),
            (
                json!({"retries": {"maxAttempts": 7}, "deadLetter": {"topic": "dead"}}),
                (7, "dead", false),
            ),
            (
                json!({"type": "Share", "orderBy": "Key"}),
                (5, "billing.dlq", true),
            ),
            (json!({"park": {}}), (1, "billing.dlq", true)),
        ];
        for (fields, expected) in cases {
            let policy = of(fields).unwrap();
            assert_eq!(
                (
                    policy.max_attempts,
                    policy.dead_letter_topic.as_str(),
                    policy.ordered
                ),
                expected
            );
        }
    }
}
