//! `/v1/groups/{id}/offsets`. Unlike `/v1/groups/{id}`, it asks the coordinator and does not wait for a measurement of lag.

use std::collections::HashSet;

use api::admin::{ErrorCode, GroupOffset, GroupOffsets, OffsetDeletion};
use axum::Json;
use axum::extract::{Path, State};
use broker_coordinator::{OFFSETS_TOPIC, Unavailable};
use broker_coordinator_machine::{self as groups, Command, GroupId, GroupKind, Reply};
use serde::de::DeserializeOwned;

use super::partition::{select, topic_named};
use super::remote::{Question, ask_coordinator, unavailable};
use super::share;
use crate::Api;
use crate::error::{Body, Failure};

pub(super) async fn offsets(
    State(api): State<Api>,
    Path(id): Path<String>,
) -> Result<Json<GroupOffsets>, Failure> {
    ask(&api, &id, &Question::Offsets { group: id.clone() })
        .await
        .map(Json)
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(deletion): Body<OffsetDeletion>,
) -> Result<Json<Vec<GroupOffset>>, Failure> {
    if api
        .image()
        .failure_policies
        .get(id.as_str())
        .is_some_and(|policy| policy.feeds_inbox())
    {
        return Err(Failure::new(
            ErrorCode::Invalid,
            "the group reads its topics through an inbox; remove orderBy and park first",
        ));
    }
    let question = Question::DeleteOffsets {
        group: id.clone(),
        deletion,
    };
    ask(&api, &id, &question).await.map(Json)
}

/// For a group that must exist.
pub(super) async fn ask<T: DeserializeOwned>(
    api: &Api,
    id: &str,
    question: &Question,
) -> Result<T, Failure> {
    // The search for a coordinator would create the topic.
    topic_named(&api.image(), OFFSETS_TOPIC).map_err(|_| Failure::not_found("group", id))?;
    ask_coordinator(api, || api.parts.coordinators.find(id), question).await
}

pub(super) async fn offsets_here(api: &Api, group: &GroupId) -> Result<GroupOffsets, Failure> {
    let id = group.clone();
    let look = move |state: &groups::State| {
        let described = state.describe(&id)?;
        let offsets = state
            .offsets(&id)
            .map(|(topic, partition, committed)| GroupOffset {
                topic: topic.to_string(),
                partition,
                offset: committed.offset,
            });
        Some(GroupOffsets {
            is_share: described.kind == GroupKind::Share,
            members: described.members.len(),
            offsets: offsets.collect(),
        })
    };
    let found = api
        .parts
        .coordinators
        .query(group, look)
        .await
        .map_err(unavailable)?;
    let mut found = found.ok_or_else(|| Failure::not_found("group", group))?;
    if found.is_share {
        found.offsets = share::starts(api, group).await?;
    }
    found.offsets.sort();
    Ok(found)
}

pub(super) async fn delete_here(
    api: &Api,
    group: &GroupId,
    asked: OffsetDeletion,
) -> Result<Vec<GroupOffset>, Failure> {
    let (mut found, image) = (offsets_here(api, group).await?, api.image());
    let numbers: HashSet<i32> = select(&image, Some(&asked.topic), &asked.partitions)?
        .iter()
        .map(|(_, number, _)| *number)
        .collect();
    found
        .offsets
        .retain(|one| one.topic == asked.topic && numbers.contains(&one.partition));
    if found.is_share {
        share::delete(api, group, &asked).await?;
    } else if !asked.dry_run {
        let partitions = numbers
            .iter()
            .map(|number| (asked.topic.as_str().into(), *number))
            .collect();
        let reply = api
            .parts
            .coordinators
            .submit(group, Command::DeleteOffsets(partitions))
            .await;
        let Reply::DeleteOffsets(results) = reply.map_err(unavailable)? else {
            return Err(unavailable(Unavailable::NotAvailable));
        };
        match results.and_then(|results| results.into_iter().collect()) {
            Ok(()) => {}
            Err(groups::Error::GroupNotFound) => return Err(Failure::not_found("group", group)),
            Err(why) => {
                return Err(Failure::new(
                    ErrorCode::InUse,
                    format!("{why}; stop the consumers first"),
                ));
            }
        }
    }
    Ok(found.offsets)
}
