//! `/v1/partitions`: replicas, moves and elections. A dry run applies the command to a copy of the image.

use std::collections::{HashMap, HashSet};

use api::admin::{
    Elections, ErrorCode, PartitionChange, PartitionMoves, PartitionState, PartitionStates,
};
use axum::Json;
use axum::extract::State;
use broker_runtime::clock::wall_ms;
use machine::metadata::command::{Command, Reassignment, Refusal, Reply};
use machine::metadata::election::Election;
use machine::metadata::image::{Image, Partition, Topic};
use model::BrokerId;
use serde::Deserialize;

use super::log_dir;
use crate::Api;
use crate::error::{Body, Failure, Params};

/// Partitions in one metadata command, which must fit a file of the write-ahead log.
const PARTITIONS_MAX: usize = 5_000;

#[derive(Deserialize)]
pub(super) struct Only {
    topic: Option<String>,
    #[serde(default)]
    moving: bool,
}

pub(super) async fn list(
    State(api): State<Api>,
    Params(only): Params<Only>,
) -> Result<Json<PartitionStates>, Failure> {
    let survey = log_dir::survey(&api, only.topic.clone()).await?;
    let mut sizes = HashMap::new();
    for dir in &survey.dirs {
        for replica in &dir.replicas {
            sizes.insert(
                (&*replica.topic, replica.partition, dir.broker),
                replica.bytes,
            );
        }
    }
    let (image, mut partitions) = (api.image(), Vec::new());
    for (topic, number, state) in select(&image, only.topic.as_deref(), &[])? {
        if only.moving && !state.is_moving() {
            continue;
        }
        let size = |broker: BrokerId| sizes.get(&(&*topic.name, number, broker.0)).copied();
        let bytes = state.leader.and_then(size);
        let copying = state.adding.iter().filter(|id| !state.isr.contains(id));
        partitions.push(PartitionState {
            topic: topic.name.to_string(),
            partition: number,
            leader: state.leader.map(|id| id.0),
            replicas: ids(&state.replicas),
            isr: ids(&state.isr),
            adding: ids(&state.adding),
            removing: ids(&state.removing),
            bytes,
            bytes_left: copying
                .map(|id| Some(bytes?.saturating_sub(size(*id)?)))
                .sum(),
        });
    }
    Ok(Json(PartitionStates {
        partitions,
        unanswered: survey.unanswered,
    }))
}

pub(super) async fn reassign(
    State(api): State<Api>,
    Body(asked): Body<PartitionMoves>,
) -> Result<Json<Vec<PartitionChange>>, Failure> {
    let before = api.image();
    let command = Command::ReassignPartitions {
        partitions: reassignments(&before, &asked)?,
        allow_factor_change: asked.allow_factor_change,
    };
    let (after, reply) = rehearse(&before, command.clone())?;
    let mut changes = Vec::new();
    for (one, refusal) in asked.moves.into_iter().zip(refusals(reply)) {
        let (topic, partition) = (one.topic, one.partition);
        if let Some(refusal) = refusal {
            let mut failure = Failure::from(refusal);
            failure
                .0
                .message
                .insert_str(0, &format!("{topic}-{partition}: "));
            return Err(failure);
        }
        let target = |image| {
            find(image, &topic, partition).map(|(_, state)| state.target().map(|id| id.0).collect())
        };
        changes.push(PartitionChange {
            from: target(&before)?,
            to: target(&after)?,
            topic,
            partition,
            error: None,
        });
    }
    if !asked.dry_run && !changes.is_empty() {
        let refused = refusals(api.submit(command).await?);
        for (change, refusal) in changes.iter_mut().zip(refused) {
            change.error = refusal.map(|refusal| refusal.to_string());
        }
    }
    Ok(Json(changes))
}

fn reassignments(image: &Image, asked: &PartitionMoves) -> Result<Vec<Reassignment>, Failure> {
    if asked.moves.len() > PARTITIONS_MAX {
        let message = format!("one request has at most {PARTITIONS_MAX} moves; send fewer");
        return Err(Failure::invalid("moves", message));
    }
    let (mut seen, mut all) = (HashSet::new(), Vec::new());
    for one in &asked.moves {
        let (topic, state) = find(image, &one.topic, one.partition)?;
        let name = format!("{}-{}", one.topic, one.partition);
        if !seen.insert((topic.id, one.partition)) {
            return Err(Failure::invalid(
                "moves",
                format!("{name} is named twice; keep one entry"),
            ));
        }
        if one.replicas.is_none() && state.is_moving() && !state.can_revert(image) {
            let message =
                format!("no old replica of {name} has all records; wait until one is in sync");
            return Err(Failure::new(ErrorCode::Conflict, message));
        }
        all.push(Reassignment {
            topic: topic.id,
            partition: one.partition,
            replicas: one
                .replicas
                .as_ref()
                .map(|ids| ids.iter().copied().map(BrokerId).collect()),
        });
    }
    Ok(all)
}

fn refusals(reply: Reply) -> Vec<Option<Refusal>> {
    match reply {
        Reply::Reassigned(refusals) => refusals,
        _ => Vec::new(),
    }
}

pub(super) async fn elect(
    State(api): State<Api>,
    Body(asked): Body<Elections>,
) -> Result<Json<Vec<PartitionChange>>, Failure> {
    let (election, obstacle) = match asked.unclean {
        true => (Election::Unclean, "no replica is available"),
        false => (
            Election::Preferred,
            "the preferred replica is down, draining or not in sync",
        ),
    };
    let before = api.image();
    let mut needed = select(&before, asked.topic.as_deref(), &asked.partitions)?;
    needed.retain(|(.., state)| !election.is_done(state));
    let possible: Vec<_> = needed
        .iter()
        .filter(|(.., state)| election.is_possible(&before, state))
        .map(|(topic, number, _)| (topic.id, *number))
        .collect();
    let after = if asked.dry_run {
        rehearse(
            &before,
            api.parts.metadata.election(election, possible).await,
        )?
        .0
        .into()
    } else {
        for some in possible.chunks(PARTITIONS_MAX) {
            api.submit(api.parts.metadata.election(election, some.to_vec()).await)
                .await?;
        }
        api.image()
    };
    let changes = needed.into_iter().filter_map(|(topic, partition, old)| {
        let (_, new) = find(&after, &topic.name, partition).ok()?;
        Some(PartitionChange {
            topic: topic.name.to_string(),
            partition,
            from: ids(old.leader.as_slice()),
            to: ids(new.leader.as_slice()),
            error: (!election.is_done(new)).then(|| obstacle.to_owned()),
        })
    });
    Ok(Json(changes.collect()))
}

/// The image as it would be after `command`.
pub(super) fn rehearse(image: &Image, command: Command) -> Result<(Image, Reply), Failure> {
    image.admits(&command)?;
    let mut after = image.clone();
    match after.apply(command, wall_ms(), image.index + 1) {
        Reply::Refused(refusal) => Err(refusal.into()),
        reply => Ok((after, reply)),
    }
}

pub(super) fn topic_named<'a>(image: &'a Image, name: &str) -> Result<&'a Topic, Failure> {
    let topic = image
        .topic_names
        .get(name)
        .and_then(|id| image.topics.get(id));
    Ok(topic.ok_or_else(|| Failure::not_found("topic", name))?)
}

pub(super) fn find<'a>(
    image: &'a Image,
    name: &str,
    number: i32,
) -> Result<(&'a Topic, &'a Partition), Failure> {
    let topic = topic_named(image, name)?;
    match usize::try_from(number)
        .ok()
        .and_then(|index| topic.partitions.get(index))
    {
        Some(state) => Ok((topic, state)),
        None => {
            let last = topic.partitions.len().saturating_sub(1);
            let message = format!("topic '{name}' has no partition {number}; it has 0 to {last}");
            Err(Failure::new(ErrorCode::NotFound, message))
        }
    }
}

/// In the order of names and numbers. No topic means all topics, and no number all partitions.
pub(super) fn select<'a>(
    image: &'a Image,
    only: Option<&str>,
    numbers: &[i32],
) -> Result<Vec<(&'a Topic, i32, &'a Partition)>, Failure> {
    let names = match only {
        Some(name) => vec![name],
        None if numbers.is_empty() => image.topic_names.keys().map(|name| &**name).collect(),
        None => return Err(Failure::invalid("partitions", "name their topic too")),
    };
    let (numbers, mut selected): (HashSet<_>, _) = (numbers.iter().collect(), Vec::new());
    for name in names {
        for number in &numbers {
            find(image, name, **number)?;
        }
        let topic = topic_named(image, name)?;
        for (number, state) in (0..).zip(&topic.partitions) {
            if numbers.is_empty() || numbers.contains(&number) {
                selected.push((topic, number, &**state));
            }
        }
    }
    Ok(selected)
}

fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|id| id.0).collect()
}
