//! `/v1/groups/{id}/failures` and `/v1/parked/{group}`.

mod topics;

use api::admin::{
    ErrorCode, FailurePolicy, GroupFailures, GroupParked, GroupResolve, ParkLimits, Resolved,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use broker_dead_letters::ShareGroupStatus;
use machine::ledger::OUTCOMES_LEVEL;
use machine::metadata::command::Command;
use machine::metadata::contract::Consumer;
use machine::metadata::failure::{self, Park, Policy, Role};
use machine::metadata::image::Image;
use serde::Deserialize;

use super::Api;
use super::error::{Body, Failure, Params};
use super::offsets::{check_group, check_level};

#[derive(Deserialize)]
pub(super) struct DeleteOptions {
    #[serde(default)]
    delete_topics: bool,
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Result<Json<GroupFailures>, Failure> {
    let image = api.image();
    let policy = image
        .failure_policies
        .get(id.as_str())
        .ok_or_else(|| Failure::not_found("failure policy of the group", &id))?;
    let is_missing = policy
        .roles()
        .into_iter()
        .any(|role| policy.topic(&image, role).is_none());
    let own = |role| (!policy.is_share).then(|| policy.name(role));
    Ok(Json(GroupFailures {
        policy: shown(policy),
        failure_topic: own(Role::Failed),
        inbox: own(Role::Inbox),
        needs_repair: is_missing || !topics::emptied_tiers(&api, &id, policy).await.is_empty(),
        counts: api.parts.dead_letters.counts(&id).await,
    }))
}

/// Each of its commands may be sent again.
pub(super) async fn put(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(asked): Body<FailurePolicy>,
) -> Result<Json<GroupFailures>, Failure> {
    check_group(&id)?;
    check_level(&api, "a failure policy")?;
    let before = api.image().failure_policies.get(id.as_str()).cloned();
    let mut policy = stored(asked);
    let mut emptied = Vec::new();
    if let Some(before) = before.as_deref().filter(|before| !before.is_share) {
        emptied = topics::emptied_tiers(&api, &id, before).await;
        emptied.retain(|tier| !policy.tiers_ms.contains(tier));
        let earlier = before.tiers_ms.iter().chain(&before.retired_tiers_ms);
        policy.retired_tiers_ms = earlier
            .filter(|tier| !policy.tiers_ms.contains(tier) && !emptied.contains(tier))
            .copied()
            .collect();
    }
    failure::check(&api.image(), &id, &policy)?;
    if before.is_none() {
        check_type(&api, &id, &policy).await?;
    }
    if before
        .as_deref()
        .is_some_and(|before| before.park.is_some())
        && policy.park.is_none()
    {
        let keys = api
            .parts
            .dead_letters
            .parked(&id)
            .await
            .map_err(Failure)?
            .keys;
        if keys > 0 {
            return Err(Failure::new(
                ErrorCode::InUse,
                format!(
                    "{keys} keys are parked; release, skip or discard them before park is removed"
                ),
            ));
        }
    }
    topics::provide(&api, &id, &policy).await?;
    let fed_before = before.as_deref().is_some_and(Policy::feeds_inbox);
    // The inbox begins at the group's commits, and not where an earlier policy stopped.
    if policy.feeds_inbox() && !fed_before {
        delete_share_state(&api, &id).await?;
    }
    if before.as_deref() != Some(&policy) {
        api.submit(command(&id, Some(policy.clone()))).await?;
    }
    if fed_before && !policy.feeds_inbox() {
        delete_share_state(&api, &id).await?;
    }
    topics::delete(
        &api,
        &id,
        emptied
            .into_iter()
            .map(|tier| policy.name(Role::Tier(tier)))
            .collect(),
    )
    .await?;
    show(State(api), Path(id)).await
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(id): Path<String>,
    Params(options): Params<DeleteOptions>,
) -> Result<StatusCode, Failure> {
    let Some(policy) = api.image().failure_policies.get(id.as_str()).cloned() else {
        delete_abandoned_state(&api, &id).await?;
        return Ok(StatusCode::NO_CONTENT);
    };
    // A ledger would keep the events of deleted retries pending, and suppress their copies for good.
    let has_ledger = !api.parts.queues.ledgers_of_group(&id).is_empty();
    if !options.delete_topics || has_ledger {
        let counts = api
            .parts
            .dead_letters
            .counts(&id)
            .await
            .ok_or_else(|| unanswered("count the group's waiting records"))?;
        let undecided = match has_ledger {
            true => api.parts.dead_letters.undecided_retries(&id).await,
            false => Some(0),
        };
        let undecided = undecided.ok_or_else(|| unanswered("count the group's retries"))?;
        let waiting = counts.reports + counts.retries + undecided;
        let keys = counts.parked_keys;
        if waiting + keys > 0 {
            let message = format!(
                "{waiting} records wait for a retry and {keys} keys are parked; the policy stays until they are handled"
            );
            return Err(Failure::new(ErrorCode::InUse, message));
        }
    }
    if options.delete_topics {
        let names = policy.roles().into_iter().map(|role| policy.name(role));
        topics::delete(&api, &id, names.collect()).await?;
    }
    api.submit(command(&id, None)).await?;
    if policy.feeds_inbox() {
        delete_share_state(&api, &id).await?;
    } else if !policy.is_share {
        delete_abandoned_state(&api, &id).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn parked(
    State(api): State<Api>,
    Path(group): Path<String>,
) -> Result<Json<GroupParked>, Failure> {
    api.parts
        .dead_letters
        .parked(&group)
        .await
        .map(Json)
        .map_err(Failure)
}

pub(super) async fn resolve(
    State(api): State<Api>,
    Path(group): Path<String>,
    Body(asked): Body<GroupResolve>,
) -> Result<Json<Resolved>, Failure> {
    api.parts
        .dead_letters
        .resolve(&group, asked)
        .await
        .map(Json)
        .map_err(Failure)
}

async fn check_type(api: &Api, id: &str, policy: &Policy) -> Result<(), Failure> {
    let asking = async {
        loop {
            match api.parts.dead_letters.shares().ask_status(&id.into()).await {
                Some(status) => break status,
                None => tokio::time::sleep(std::time::Duration::from_millis(100)).await,
            }
        }
    };
    let status = tokio::time::timeout(super::SUBMIT_TIMEOUT / 2, asking)
        .await
        .map_err(|_| unanswered("tell the group's type"))?;
    let (is, fix) = match (status, policy.is_share) {
        (ShareGroupStatus::OtherType, true) => ("consumer", "Consumer"),
        (ShareGroupStatus::Empty | ShareGroupStatus::HasMembers, false) => ("share", "Share"),
        _ => return Ok(()),
    };
    Err(Failure::new(
        ErrorCode::Invalid,
        format!("'{id}' is a {is} group; set its type to {fix}"),
    ))
}

pub(super) fn check_ledgers(image: &Image, id: &str, policy: &Policy) -> Result<(), Failure> {
    let mut groups = image.contracts.groups().filter(|(_, group)| group.id == id);
    groups.try_for_each(|(consumer, _)| check_ledger(image, consumer, policy))
}

/// An ordered group gets the records of the topics that it names, so those of a ledger's source would bypass the ledger.
pub(super) fn check_ledger(
    image: &Image,
    consumer: &Consumer,
    policy: &Policy,
) -> Result<(), Failure> {
    let bypassed = consumer.group.as_ref().filter(|group| {
        policy.feeds_inbox()
            && policy.sources.contains(&group.from)
            && image.level >= OUTCOMES_LEVEL
    });
    let Some(group) = bypassed else {
        return Ok(());
    };
    let message = format!(
        "the records of '{}' would bypass the ledger of {}; an ordered group names the ledger's inbox '{}' as its topic",
        group.from,
        consumer.id(),
        group.inbox
    );
    Err(Failure::new(ErrorCode::Invalid, message))
}

async fn delete_share_state(api: &Api, id: &str) -> Result<(), Failure> {
    api.parts
        .dead_letters
        .shares()
        .delete_state(&id.into())
        .await
        .map_err(|_| unanswered("delete the state of the group's inbox"))
}

/// Deletes the state of an inbox that an interrupted request has left. A later share group of that name would inherit it.
async fn delete_abandoned_state(api: &Api, id: &str) -> Result<(), Failure> {
    let (shares, group) = (api.parts.dead_letters.shares(), id.into());
    let state = shares.offsets(&group).await;
    if state
        .map_err(|_| unanswered("read the state of the group's inbox"))?
        .is_empty()
    {
        return Ok(());
    }
    match shares.ask_status(&group).await {
        Some(ShareGroupStatus::Absent | ShareGroupStatus::OtherType) => {
            delete_share_state(api, id).await
        }
        Some(_) => Ok(()),
        None => Err(unanswered("tell the group's type")),
    }
}

fn unanswered(task: &str) -> Failure {
    Failure::new(
        ErrorCode::Unavailable,
        format!("the brokers cannot {task} now; try again"),
    )
}

pub(super) fn command(group: &str, policy: Option<Policy>) -> Command {
    Command::SetFailurePolicy {
        group: group.to_owned(),
        policy: policy.map(Box::new),
    }
}

pub(super) fn stored(policy: FailurePolicy) -> Policy {
    Policy {
        is_share: policy.share,
        sources: policy.topics,
        prefix: policy.topic_prefix,
        tiers_ms: policy.tiers_ms,
        retired_tiers_ms: Vec::new(),
        attempts_max: policy.max_attempts,
        dead_letter_topic: policy.dead_letter_topic,
        dead_letter_retention_ms: policy.dead_letter_retention_ms,
        is_ordered: policy.ordered,
        park: policy.park.map(|park| Park {
            keys_max: park.max_keys,
            dead_letters_at_limit: park.dead_letter_at_limit,
        }),
        held_max: policy.max_held_records,
    }
}

fn shown(policy: &Policy) -> FailurePolicy {
    FailurePolicy {
        share: policy.is_share,
        topics: policy.sources.clone(),
        topic_prefix: policy.prefix.clone(),
        tiers_ms: policy.tiers_ms.clone(),
        max_attempts: policy.attempts_max,
        dead_letter_topic: policy.dead_letter_topic.clone(),
        dead_letter_retention_ms: policy.dead_letter_retention_ms,
        ordered: policy.is_ordered,
        park: policy.park.map(|park| ParkLimits {
            max_keys: park.keys_max,
            dead_letter_at_limit: park.dead_letters_at_limit,
        }),
        max_held_records: policy.held_max,
    }
}
