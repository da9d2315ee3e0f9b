//! Applies `spec.retries`, `spec.deadLetter`, `spec.orderBy` and `spec.park`, and reports on them.

use api::admin::{ErrorCode, Group, GroupFailures};
use api::client::Admin;
use crds::condition::Finding;
use crds::consumer_group::{
    ConsumerGroup, ConsumerGroupSpec, DEAD_LETTERS_HANDLED, SUBSCRIPTION_MATCHES,
};
use crds::duration::Duration;
use crds::group_failures::FailuresStatus;
use crds::topic::Topic;
use kube::api::ListParams;

use super::Observation;
use crate::declared::{Applied, Cause, Declared, Surroundings};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::{Refusal, failure};
use crate::status;

/// The alert rules have the same default.
const DEAD_LETTER_AGE_MAX_MS: i64 = 24 * 3_600_000;

/// The policy would create a missing dead-letter topic with other settings than its `Topic` resource asks for.
pub(super) async fn awaited_topic(
    resource: &ConsumerGroup,
    seen: &Observation,
    around: &Surroundings<'_>,
) -> Result<Option<Cause>, Error> {
    let Some(policy) =
        failure::policy(resource).filter(|policy| failure::is_due(policy, seen.failures.as_ref()))
    else {
        return Ok(None);
    };
    let name = &policy.dead_letter_topic;
    if found(around.brokers.topic(name).await)
        .doing("describe a topic")?
        .is_some()
    {
        return Ok(None);
    }
    let topics = status::namespaced::<Topic>(around.client, &resource.metadata)?
        .list(&ListParams::default())
        .await
        .doing("list the Topic resources")?;
    let is_declared = topics
        .iter()
        .filter_map(|topic| topic.valid())
        .any(|topic| {
            topic.identity().1 == name
                && topic.spec.cluster_ref == resource.spec.cluster_ref
                && topic.metadata.deletion_timestamp.is_none()
        });
    Ok(is_declared.then(|| not_found(name)))
}

fn not_found(topic: &str) -> Cause {
    Cause::new(
        "TopicNotFound",
        format!("retries and dead letters wait for the topic {topic}"),
    )
}

pub(super) async fn apply(
    resource: &ConsumerGroup,
    brokers: &Admin,
    seen: &mut Observation,
    applied: &mut Applied,
) -> Result<(), Error> {
    let (spec, id) = (&resource.spec, resource.id());
    let changed = match failure::policy(resource) {
        Some(policy) if !failure::is_due(&policy, seen.failures.as_ref()) => return Ok(()),
        None if seen.failures.is_none() => return Ok(()),
        Some(policy) => {
            if let Some(missing) = spec
                .topics
                .iter()
                .find(|name| seen.topics.iter().all(|topic| topic.name != **name))
            {
                seen.waits = Some(not_found(missing));
            }
            if seen.waits.is_some() {
                return Ok(());
            }
            brokers.put_failure_policy(id, &policy).await.map(Some)
        }
        None => brokers
            .delete_failure_policy(id, false)
            .await
            .map(|()| None),
    };
    let given = [
        ("retries", spec.retries.is_some()),
        ("deadLetter", spec.dead_letter.is_some()),
        ("park", spec.park.is_some()),
    ];
    let field = given
        .into_iter()
        .find(|(_, is_given)| *is_given)
        .map_or("orderBy", |(field, _)| field);
    match changed {
        Ok(failures) => {
            let text = failures.as_ref().map_or_else(
                || "the group no longer has retries or dead letters".to_owned(),
                failure::summary,
            );
            applied.notes.push(Note::normal("Altered", text));
            seen.failures = failures;
        }
        Err(error) if error.code() == Some(ErrorCode::InUse) => {
            seen.waits = Some(Cause::new("RecordsWaiting", error.to_string()))
        }
        // Brokers of release 0.1.0 lack this route.
        Err(error) if error.is_not_found() => applied
            .refusals
            .push(Refusal::needs_feature_level(field, "this field")),
        Err(error) => applied
            .refusals
            .push(Refusal::by_brokers(field, error).doing("set the group's failure policy")?),
    }
    Ok(())
}

/// Counts that the brokers cannot give now stay as they were.
pub(super) fn status(failures: &GroupFailures, before: Option<&FailuresStatus>) -> FailuresStatus {
    let (counts, before) = (failures.counts, before.cloned().unwrap_or_default());
    FailuresStatus {
        failure_topic: failures.failure_topic.clone(),
        inbox: failures.inbox.clone(),
        dead_letter_topic: failures.policy.dead_letter_topic.clone(),
        dead_letters: counts
            .map(|counts| counts.dead_letters.records)
            .or(before.dead_letters),
        retries: counts
            .map(|counts| counts.reports + counts.retries)
            .or(before.retries)
            .filter(|_| !failures.policy.share),
        parked_keys: counts
            .map(|counts| counts.parked_keys)
            .or(before.parked_keys),
    }
}

pub(super) fn findings(
    spec: &ConsumerGroupSpec,
    failures: &GroupFailures,
    group: Option<&Group>,
) -> [Finding; 2] {
    let allowed = spec
        .slo
        .as_ref()
        .and_then(|slo| slo.max_dead_letter_age)
        .unwrap_or_else(|| Duration::from_millis(DEAD_LETTER_AGE_MAX_MS));
    let topic = &failures.policy.dead_letter_topic;
    let holds = failures.counts.map(|counts| {
        counts
            .dead_letters
            .oldest_seconds
            .is_none_or(|seconds| seconds <= allowed.as_secs_f64())
    });
    let letters = match holds {
        Some(true) => Cause::new(
            "WithinSLO",
            format!("no dead letter is older than {allowed}"),
        ),
        Some(false) => Cause::new(
            "DeadLetterOld",
            format!("a dead letter is older than {allowed}; see millrace dlq list {topic}"),
        ),
        None => Cause::new(
            "Unavailable",
            "the brokers cannot count the dead letters now",
        ),
    };
    [
        letters.finding(DEAD_LETTERS_HANDLED, holds),
        subscription(failures, group),
    ]
}

fn subscription(failures: &GroupFailures, group: Option<&Group>) -> Finding {
    let policy = &failures.policy;
    let assigned = group
        .iter()
        .flat_map(|group| &group.membership)
        .flat_map(|member| &member.assigned);
    let read: Vec<&String> = assigned
        .filter(|of| !of.partitions.is_empty())
        .map(|of| &of.topic)
        .collect();
    let (holds, reason, message) = match (group, &failures.inbox) {
        (Some(group), _) if (group.summary.kind == "share") != policy.share => (
            Some(false),
            "TypeMismatch",
            format!(
                "the clients form a {} group, but spec.type names another type",
                group.summary.kind
            ),
        ),
        _ if read.is_empty() => (None, "NoAssignment", "no member has a partition".to_owned()),
        (_, Some(inbox)) if !read.contains(&inbox) => (
            Some(false),
            "InboxNotRead",
            format!("no member reads {inbox}, so retries and replays are not delivered"),
        ),
        (_, Some(inbox))
            if policy.ordered && policy.topics.iter().any(|topic| read.contains(&topic)) =>
        {
            (
                Some(false),
                "SourceRead",
                format!(
                    "members of an ordered group must read only {inbox}; they get each record twice"
                ),
            )
        }
        _ => (
            Some(true),
            "Matches",
            "the members read the topics that retries and order need".to_owned(),
        ),
    };
    Cause::new(reason, message).finding(SUBSCRIPTION_MATCHES, holds)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_subscription_that_misses_retries_or_doubles_records_is_reported() {
        let cases: [(bool, &str, &[&str], &str); 6] = [
            (false, "classic", &[], "NoAssignment"),
            (false, "share", &["orders"], "TypeMismatch"),
            (false, "classic", &["orders"], "InboxNotRead"),
            (false, "consumer", &["orders", "b.inbox"], "Matches"),
            (true, "classic", &["orders", "b.inbox"], "SourceRead"),
            (true, "classic", &["b.inbox"], "Matches"),
        ];
        for (ordered, kind, topics, reason) in cases {
            let policy = json!({"topics": ["orders"], "topic_prefix": "b", "max_attempts": 1, "dead_letter_topic": "b.dlq", "ordered": ordered, "max_held_records": 1});
            let failures = serde_json::from_value(
                json!({"policy": policy, "inbox": "b.inbox", "needs_repair": false}),
            )
            .unwrap();
            let assigned: Vec<_> = topics
                .iter()
                .map(|topic| json!({"topic": topic, "partitions": [0]}))
                .collect();
            let member =
                json!({"member_id": "m", "client_id": "c", "host": "h", "assigned": assigned});
            let group = json!({
                "id": "b", "type": kind, "state": "Stable", "protocol_type": "consumer", "members": 1, "lag_records": 0,
                "coordinator": 0, "protocol": "", "membership": [member], "partitions": [],
            });
            assert_eq!(
                subscription(&failures, Some(&serde_json::from_value(group).unwrap())).reason,
                reason
            );
        }
    }
}
