//! Deleting a topic only if it is empty or unused. What cannot be confirmed counts as not so.
//!
//! The first check changes nothing, so a topic in use is not disturbed. The second one runs under a
//! [seal](machine::metadata::seal), which makes it exact for records and for the queues that read the topic. A group
//! that joins after that check counts as joining after the deletion. Below the level of seals there is only the first check.

use api::admin::{ErrorCode, Group};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use broker_metadata::seal::{CHECK_TIMEOUT, Placed};
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{Image, Topic};
use machine::metadata::seal::{self, Target};
use model::TopicPartition;
use serde::Deserialize;
use tokio::time::timeout;

use crate::Api;
use crate::error::{Failure, OnlyParams};

const OFFSETS_TOPIC: &str = "__consumer_offsets";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Conditions {
    #[serde(default)]
    if_unused: bool,
    #[serde(default)]
    if_empty: bool,
}

pub(crate) async fn delete(
    State(api): State<Api>,
    Path(name): Path<String>,
    OnlyParams(conditions): OnlyParams<Conditions>,
) -> Result<StatusCode, Failure> {
    let image = api.image();
    let topic = super::deletable(&image, &name)?;
    if conditions.if_unused {
        seal::check_unread(&image, topic)?;
        check_groups(&api, &image, topic).await?;
    }
    if conditions.if_empty {
        check_empty(&api, topic).await?;
    }
    if image.level < seal::LEVEL || !(conditions.if_unused || conditions.if_empty) {
        api.submit(Command::DeleteTopic { id: topic.id }).await?;
        return Ok(StatusCode::NO_CONTENT);
    }
    let conditions = seal::Conditions {
        if_unused: conditions.if_unused,
        if_empty: conditions.if_empty,
        ignores_unacked: false,
    };
    let placed = Placed::place(&api.parts.metadata, Target::Topic(topic.id), conditions).await??;
    let checked = async {
        if conditions.if_empty {
            check_sealed(&api, topic, &placed).await?;
        }
        match conditions.if_unused {
            true => check_groups(&api, &api.image(), topic).await,
            false => Ok(()),
        }
    };
    if let Err(failure) = checked.await {
        placed.lift().await;
        return Err(failure);
    }
    api.submit(placed.deletion()).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn check_sealed(api: &Api, topic: &Topic, placed: &Placed) -> Result<(), Failure> {
    let mut images = api.parts.metadata.watch();
    let lifted = async {
        drop(
            images
                .wait_for(|image| !image.seals.standing.contains_key(&placed.id()))
                .await,
        );
    };
    let finding = api
        .parts
        .queues
        .partition_with_records(topic.id, placed.id());
    let found = tokio::select! {
        found = timeout(CHECK_TIMEOUT, finding) => found,
        () = lifted => return Err(Refusal::SealLifted.into()),
    };
    let found = found.map_err(|_| {
        let message = format!(
            "a leader of topic {} does not answer, so the topic may have records",
            topic.name
        );
        Failure::new(ErrorCode::Unavailable, message)
    })?;
    match found? {
        Some(partition) => Err(in_use(format!(
            "partition {}-{partition} has records",
            topic.name
        ))),
        None => Ok(()),
    }
}

async fn check_groups(api: &Api, image: &Image, topic: &Topic) -> Result<(), Failure> {
    if super::find(image, OFFSETS_TOPIC).is_none() {
        return Ok(());
    }
    let groups = api
        .parts
        .coordinators
        .current_groups()
        .await
        .map_err(|cause| {
            let message = format!("{cause}, so the topic may have consumers");
            Failure::new(ErrorCode::Unavailable, message)
        })?;
    // The members of a group that is rebalancing have no assignment, so its commits count too.
    let reads = |group: &&Group| {
        let assigned = group
            .membership
            .iter()
            .flat_map(|m| &m.assigned)
            .map(|of| &of.topic);
        let committed = group
            .partitions
            .iter()
            .map(|p| &p.topic)
            .filter(|_| group.summary.state != "Stable");
        group.summary.members > 0 && assigned.chain(committed).any(|name| *name == *topic.name)
    };
    match groups.iter().find(reads) {
        Some(group) => Err(in_use(format!(
            "group {} reads topic {}",
            group.summary.id, topic.name
        ))),
        None => Ok(()),
    }
}

async fn check_empty(api: &Api, topic: &Topic) -> Result<(), Failure> {
    let numbers = (0..).take(topic.partitions.len());
    let partitions: Vec<_> = numbers
        .map(|partition| TopicPartition {
            topic: topic.id,
            partition,
        })
        .collect();
    let usage = api.parts.rebalancer.usage_of(partitions.clone()).await;
    // The image is read after the answers, so that it shows an election that preceded them.
    let image = api.image();
    let states = image.topics.get(&topic.id).ok_or(Refusal::UnknownTopic)?;
    if states.partitions.len() != partitions.len() {
        let message = format!(
            "topic {} has just got more partitions; try again",
            topic.name
        );
        return Err(Failure::new(ErrorCode::Unavailable, message));
    }
    for (id, state) in partitions.into_iter().zip(&states.partitions) {
        let name = || format!("{}-{}", topic.name, id.partition);
        match state.leader.and_then(|leader| usage.records(id, leader)) {
            Some(0) => {}
            Some(_) => return Err(in_use(format!("partition {} has records", name()))),
            None => {
                let message = format!(
                    "the leader of {} does not answer, so the topic may have records",
                    name()
                );
                return Err(Failure::new(ErrorCode::Unavailable, message));
            }
        }
    }
    Ok(())
}

fn in_use(message: String) -> Failure {
    Failure::new(ErrorCode::InUse, message)
}
