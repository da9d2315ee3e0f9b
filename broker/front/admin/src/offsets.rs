//! `/v1/groups/{id}/settings` and `/v1/groups/{id}/reset`.

use api::admin::{ErrorCode, GroupReset, GroupSettings, ResetPhase, ResetPlan, ResetTarget};
use axum::Json;
use axum::extract::{Path, State};
use broker_coordinator::is_start_from;
use machine::metadata::command::Command;
use machine::metadata::failure::Role;
use machine::metadata::group::{self, KEEPS_OFFSETS, PAUSED, START_FROM};
use machine::metadata::image::{ConfigResource, Image};

use super::Api;
use super::error::{Body, Failure};

const LEVEL: i16 = 9;
/// An older coordinator cannot read a reset of single partitions, or to an offset.
const PARTITION_RESET_LEVEL: i16 = 10;
/// Every offset of a reset is stored with it.
const GROUP_BYTES_MAX: usize = 512;
const REQUEST_ID_BYTES_MAX: usize = 63;

pub(super) async fn settings(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Json<GroupSettings> {
    Json(shown(&api.image(), &id))
}

pub(super) async fn change(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(change): Body<GroupSettings>,
) -> Result<Json<GroupSettings>, Failure> {
    check_group(&id)?;
    if change
        .start_from
        .as_deref()
        .is_some_and(|text| !text.is_empty() && !is_start_from(text))
    {
        return Err(Failure::invalid(
            "start_from",
            "write earliest, latest, or a duration such as by_duration:PT1H",
        ));
    }
    let flag = |is_set: bool| {
        if is_set {
            "true".to_owned()
        } else {
            String::new()
        }
    };
    let given = [
        (START_FROM, change.start_from),
        (PAUSED, change.paused.map(flag)),
        (KEEPS_OFFSETS, change.keeps_offsets.map(flag)),
    ];
    let changes = given.into_iter().filter_map(|(key, value)| {
        Some((
            key.to_owned(),
            Some(value?).filter(|value| !value.is_empty()),
        ))
    });
    api.submit(Command::AlterConfigs {
        resource: ConfigResource::Group(id.as_str().into()),
        changes: changes.collect(),
    })
    .await?;
    Ok(Json(shown(&api.image(), &id)))
}

pub(super) async fn reset(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(reset): Body<GroupReset>,
) -> Result<Json<ResetPlan>, Failure> {
    check_group(&id)?;
    if !(1..=REQUEST_ID_BYTES_MAX).contains(&reset.request_id.len()) {
        return Err(Failure::invalid(
            "request_id",
            format!("a request id has 1 to {REQUEST_ID_BYTES_MAX} bytes"),
        ));
    }
    check_level(&api, "a reset")?;
    if reset.to == ResetTarget::Undo && !reset.partitions.is_empty() {
        return Err(Failure::invalid(
            "partitions",
            "an undo covers the whole last reset; name no partition",
        ));
    }
    if !reset.partitions.is_empty() || matches!(reset.to, ResetTarget::Offset(_)) {
        require_level(
            &api,
            PARTITION_RESET_LEVEL,
            "a reset of single partitions or to an offset",
        )?;
    }
    if api
        .image()
        .failure_policies
        .get(id.as_str())
        .is_some_and(|policy| policy.feeds_inbox())
    {
        return Err(Failure::new(
            ErrorCode::Invalid,
            "the group reads its topics through an inbox; remove orderBy and park, reset it, and add them again",
        ));
    }
    check_ledgers(&api, &id, &reset).await?;
    let plan = api.parts.coordinators.reset(&id, &reset).await;
    plan.map(Json)
        .map_err(|(code, message)| Failure::new(code, message))
}

/// A ledger takes every commit for a success, so a reset must not skip its pending events.
async fn check_ledgers(api: &Api, id: &str, reset: &GroupReset) -> Result<(), Failure> {
    let retries = api
        .image()
        .failure_policies
        .get(id)
        .map(|policy| policy.name(Role::Inbox));
    for ledger in api.parts.queues.ledgers_of_group(id) {
        let dry = GroupReset {
            dry_run: true,
            ..reset.clone()
        };
        let plan = api.parts.coordinators.reset(id, &dry).await;
        let plan = plan.map_err(|(code, message)| Failure::new(code, message))?;
        let skipping = plan.partitions.iter().find(|one| {
            (one.topic == ledger.inbox() || Some(&one.topic) == retries.as_ref())
                && one.to.unwrap_or(0) > one.from.unwrap_or(0)
        });
        let Some(skipping) = skipping.filter(|_| plan.phase != ResetPhase::AppliedBefore) else {
            continue;
        };
        let status = super::ledger::in_time(ledger.status()).await?;
        if status.pending > 0 {
            let message = format!(
                "the reset would skip records of '{}', and the ledger of {} would give receipts to up to {} events that were not handled; let the group handle or report them",
                skipping.topic, status.consumer, status.pending
            );
            return Err(Failure::new(ErrorCode::Invalid, message));
        }
    }
    Ok(())
}

pub(super) fn check_level(api: &Api, feature: &str) -> Result<(), Failure> {
    require_level(api, LEVEL, feature)
}

fn require_level(api: &Api, level: i16, feature: &str) -> Result<(), Failure> {
    if api.image().level.0 < level {
        return Err(Failure::new(
            ErrorCode::Conflict,
            format!(
                "{feature} needs feature level {level} of millrace.version; upgrade the brokers, then raise the level"
            ),
        ));
    }
    Ok(())
}

pub(super) fn check_group(id: &str) -> Result<(), Failure> {
    if id.len() > GROUP_BYTES_MAX {
        return Err(Failure::invalid(
            "id",
            format!("the group id has more than {GROUP_BYTES_MAX} bytes"),
        ));
    }
    Ok(())
}

fn shown(image: &Image, id: &str) -> GroupSettings {
    GroupSettings {
        start_from: Some(
            group::config(image, id, START_FROM)
                .unwrap_or_default()
                .to_owned(),
        ),
        paused: Some(group::is_set(image, id, PAUSED)),
        keeps_offsets: Some(group::keeps_offsets(image, id)),
    }
}
