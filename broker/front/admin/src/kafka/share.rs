//! `/v1/groups/{id}/start-offsets`: the start offsets of a share group. They change only while it has no members.

use std::collections::BTreeMap;

use api::admin::{
    ErrorCode, GroupOffset, GroupOffsets, OffsetDeletion, ResetPartition, ResetPhase, ResetPlan,
    ResetTarget, ShareSeek,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use broker_coordinator::Unavailable;
use broker_coordinator_machine::{Command, GroupId, Reply, ResetRefusal, ShareGroupStatus};
use model::TopicPartition;

use super::group;
use super::partition::{find, topic_named};
use super::remote::{Question, ask_coordinator, unavailable};
use crate::Api;
use crate::error::{Body, Failure};
use crate::offsets::{check_group, check_level};

pub(super) async fn plan(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(ShareSeek {
        to,
        mut topics,
        partitions,
    }): Body<ShareSeek>,
) -> Result<Json<ResetPlan>, Failure> {
    check(&api, &id)?;
    if to == ResetTarget::Undo {
        return Err(Failure::invalid(
            "to",
            "a share group keeps no earlier offsets; seek to a time, or shift",
        ));
    }
    let (members, offsets) =
        match group::ask::<GroupOffsets>(&api, &id, &Question::Offsets { group: id.clone() }).await
        {
            Ok(found) if found.is_share => (found.members, found.offsets),
            Ok(_) => return Err(other_type(&id)),
            Err(failure) if failure.0.code == ErrorCode::NotFound => (0, Vec::new()),
            Err(failure) => return Err(failure),
        };
    let nothing = || Failure::new(ErrorCode::Invalid, ResetRefusal::NothingToMove.to_string());
    if topics.is_empty() && partitions.is_empty() {
        offsets.first().ok_or_else(nothing)?;
        topics = offsets.iter().map(|one| one.topic.clone()).collect();
    }
    let goals = api
        .parts
        .coordinators
        .goals_in(&id.into(), topics, partitions, to)
        .await
        .map_err(|(code, message)| Failure::new(code, message))?;
    let starts: BTreeMap<_, _> = offsets
        .iter()
        .map(|one| ((&*one.topic, one.partition), one.offset))
        .collect();
    let moves = goals.iter().filter_map(|goal| {
        let from = starts.get(&(&*goal.topic, goal.partition)).copied();
        Some(ResetPartition {
            topic: goal.topic.to_string(),
            partition: goal.partition,
            from,
            to: Some(goal.offset(from)?),
        })
    });
    let partitions: Vec<_> = moves.collect();
    partitions.first().ok_or_else(nothing)?;
    Ok(Json(ResetPlan {
        phase: ResetPhase::Planned,
        members,
        partitions,
    }))
}

pub(super) async fn set(
    State(api): State<Api>,
    Path(id): Path<String>,
    Body(offsets): Body<Vec<GroupOffset>>,
) -> Result<StatusCode, Failure> {
    check(&api, &id)?;
    if offsets.is_empty() || offsets.iter().any(|one| one.offset < 0) {
        return Err(Failure::invalid(
            "offset",
            "give at least one offset, and none below 0",
        ));
    }
    let question = Question::SetStarts {
        group: id.clone(),
        offsets,
    };
    ask_coordinator(&api, || api.parts.coordinators.find(&id), &question)
        .await
        .map(|()| StatusCode::NO_CONTENT)
}

pub(super) async fn set_here(
    api: &Api,
    group: &GroupId,
    offsets: &[GroupOffset],
) -> Result<(), Failure> {
    let (image, mut starts) = (api.image(), BTreeMap::new());
    for one in offsets {
        let (topic, partition) = (find(&image, &one.topic, one.partition)?.0.id, one.partition);
        starts.insert(TopicPartition { topic, partition }, one.offset);
    }
    let reply = api
        .parts
        .coordinators
        .submit(group, Command::CreateShareGroup)
        .await;
    let Reply::CreateShareGroup(status) = reply.map_err(unavailable)? else {
        return Err(unavailable(Unavailable::NotAvailable));
    };
    check_empty(group, status)?;
    api.parts
        .kafka
        .shares
        .alter_offsets(group, starts.into_iter().collect())
        .await
        .map_err(unavailable)
}

pub(super) async fn starts(api: &Api, group: &GroupId) -> Result<Vec<GroupOffset>, Failure> {
    let summaries = api
        .parts
        .kafka
        .shares
        .offsets(group)
        .await
        .map_err(unavailable)?;
    let image = api.image();
    let started = summaries.iter().filter(|summary| summary.start >= 0);
    let shown = started.filter_map(|summary| {
        Some(GroupOffset {
            topic: image.topics.get(&summary.partition.topic)?.name.to_string(),
            partition: summary.partition.partition,
            offset: summary.start,
        })
    });
    Ok(shown.collect())
}

pub(super) async fn delete(
    api: &Api,
    group: &GroupId,
    asked: &OffsetDeletion,
) -> Result<(), Failure> {
    if !asked.partitions.is_empty() {
        return Err(Failure::invalid(
            "partitions",
            "a share group deletes the offsets of a whole topic; name no partition",
        ));
    }
    let status = api.parts.coordinators.share_group_status(group).await;
    check_empty(group, status.map_err(unavailable)?)?;
    if !asked.dry_run {
        let topic = topic_named(&api.image(), &asked.topic)?.id;
        api.parts
            .kafka
            .shares
            .delete_offsets(group, vec![topic])
            .await
            .map_err(unavailable)?;
    }
    Ok(())
}

fn check(api: &Api, id: &str) -> Result<(), Failure> {
    if id.is_empty() {
        return Err(Failure::invalid("id", "the group id is empty"));
    }
    check_group(id)?;
    check_level(api, "a share group")
}

fn check_empty(group: &str, status: ShareGroupStatus) -> Result<(), Failure> {
    match status {
        ShareGroupStatus::Empty => Ok(()),
        ShareGroupStatus::Absent => Err(Failure::not_found("group", group)),
        ShareGroupStatus::OtherType => Err(other_type(group)),
        ShareGroupStatus::HasMembers => Err(Failure::new(
            ErrorCode::InUse,
            "the share group has members; stop them first",
        )),
    }
}

fn other_type(group: &str) -> Failure {
    Failure::new(
        ErrorCode::Conflict,
        format!("'{group}' is not a share group"),
    )
}
