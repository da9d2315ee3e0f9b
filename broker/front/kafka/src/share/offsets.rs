//! `DescribeShareGroupOffsets`, `AlterShareGroupOffsets` and `DeleteShareGroupOffsets`, on the group's coordinator.

use std::collections::{BTreeMap, HashSet};

use broker_coordinator::Unavailable;
use broker_coordinator_machine::share::Summary;
use broker_coordinator_machine::{Command, GroupId, Reply, ShareGroupStatus};
use futures::stream::{self, StreamExt};
use kafka_wire::messages::{
    alter_share_group_offsets as alter, delete_share_group_offsets as delete,
    describe_share_group_offsets as describe,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::image::Image;
use model::{TopicId, TopicPartition};

use super::{Failed, by_topic, check_level, partition_of};
use crate::dispatch::{Answer, Call, Serve};
use crate::{Front, directory, error_code};

/// Leaders that one request asks for the end of a partition at a time.
const LAGS_AT_ONCE: usize = 64;
/// The start offset and the lag of a partition on which the group has not begun.
const UNKNOWN: i64 = -1;

type DescribedTopic = describe::DescribeShareGroupOffsetsResponseTopic;
type DescribedPartition = describe::DescribeShareGroupOffsetsResponsePartition;

impl From<Unavailable> for Failed {
    fn from(unavailable: Unavailable) -> Self {
        Self::new(error_code::coordinator(&unavailable), unavailable)
    }
}

fn group_id(front: &Front, id: &str) -> Result<GroupId, Failed> {
    check_level(front)?;
    if id.is_empty() {
        return Err(Failed::new(
            ErrorCode::InvalidGroupId,
            "The group id is empty.",
        ));
    }
    super::check_group_id(id)?;
    Ok(id.into())
}

/// Start offsets change only while the group has no members.
fn check_empty(group: &str, status: ShareGroupStatus) -> Result<(), Failed> {
    let (code, why) = match status {
        ShareGroupStatus::Empty => return Ok(()),
        ShareGroupStatus::Absent => (ErrorCode::GroupIdNotFound, "was not found"),
        ShareGroupStatus::OtherType => (ErrorCode::GroupIdNotFound, "is not a share group"),
        ShareGroupStatus::HasMembers => (ErrorCode::NonEmptyGroup, "has members"),
    };
    Err(Failed::new(code, format_args!("Group {group} {why}.")))
}

fn unknown_partition() -> Failed {
    Failed::new(
        ErrorCode::UnknownTopicOrPartition,
        "The topic or the partition does not exist.",
    )
}

impl Serve for describe::Request {
    const OFFERED: Versions = Versions::new(0, 1);

    async fn serve(self, call: Call) -> Answer<describe::Response> {
        let mut groups = Vec::new();
        // A short request could otherwise ask for a large group any number of times.
        let mut whole = HashSet::new();
        for asked in self.groups {
            if asked.topics.is_none() && !whole.insert(asked.group_id.clone()) {
                continue;
            }
            let described = describe_group(&call.front, &asked).await;
            let (error_code, error_message) = Failed::fields(described.as_ref().err());
            let (group_id, topics) = (asked.group_id, described.unwrap_or_default());
            groups.push(describe::DescribeShareGroupOffsetsResponseGroup {
                group_id,
                topics,
                error_code,
                error_message,
            });
        }
        describe::Response {
            groups,
            ..Default::default()
        }
        .into()
    }
}

async fn describe_group(
    front: &Front,
    asked: &describe::DescribeShareGroupOffsetsRequestGroup,
) -> Result<Vec<DescribedTopic>, Failed> {
    check_level(front)?;
    let group = GroupId::from(&*asked.group_id);
    front.groups.share_group_status(&group).await?;
    let mut summaries = front.shares.offsets(&group).await?;
    if let Some(topics) = &asked.topics {
        let image = front.metadata.image();
        let named: HashSet<_> = topics
            .iter()
            .map(|topic| id_of(&image, &topic.topic_name))
            .collect();
        summaries.retain(|summary| named.contains(&summary.partition.topic));
    }
    let lines = stream::iter(summaries).map(|summary: Summary| async move {
        let line = DescribedPartition {
            partition_index: summary.partition.partition,
            start_offset: summary.start,
            leader_epoch: summary.leader_epoch.0,
            lag: front.shares.lag(&summary).await.unwrap_or(UNKNOWN),
            ..Default::default()
        };
        (summary.partition, line)
    });
    let lines: BTreeMap<TopicPartition, DescribedPartition> =
        lines.buffer_unordered(LAGS_AT_ONCE).collect().await;
    let image = front.metadata.image();
    let Some(topics) = &asked.topics else {
        let described = by_topic(lines)
            .into_iter()
            .filter_map(|(topic_id, partitions)| {
                let topic_name = Str::from(&*image.topics.get(&TopicId(topic_id))?.name);
                Some(DescribedTopic {
                    topic_name,
                    topic_id,
                    partitions,
                })
            });
        return Ok(described.collect());
    };
    let described = topics.iter().map(|topic| {
        let topic_id = id_of(&image, &topic.topic_name).0;
        let line = |index: &i32| match lines.get(&partition_of(topic_id, *index)) {
            Some(line) => line.clone(),
            None => DescribedPartition {
                partition_index: *index,
                start_offset: UNKNOWN,
                ..Default::default()
            },
        };
        DescribedTopic {
            topic_name: topic.topic_name.clone(),
            topic_id,
            partitions: topic.partitions.iter().map(line).collect(),
        }
    });
    Ok(described.collect())
}

/// Nil for a topic that does not exist.
fn id_of(image: &Image, name: &str) -> TopicId {
    image.topic_names.get(name).copied().unwrap_or_default()
}

impl Serve for alter::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<alter::Response> {
        let altered = alter_group(&call.front, self).await;
        let (error_code, error_message) = Failed::fields(altered.as_ref().err());
        alter::Response {
            error_code,
            error_message,
            responses: altered.unwrap_or_default(),
            ..Default::default()
        }
        .into()
    }
}

async fn alter_group(
    front: &Front,
    request: alter::Request,
) -> Result<Vec<alter::AlterShareGroupOffsetsResponseTopic>, Failed> {
    let group = group_id(front, &request.group_id)?;
    match front
        .groups
        .submit(&group, Command::CreateShareGroup)
        .await?
    {
        Reply::CreateShareGroup(status) => check_empty(&group, status)?,
        _ => return Err(Unavailable::NotAvailable.into()),
    }
    let image = front.metadata.image();
    let mut starts = BTreeMap::new();
    let mut responses = Vec::new();
    for asked in request.topics {
        let topic = directory::topic_named(&image, &asked.topic_name);
        let topic_id = id_of(&image, &asked.topic_name).0;
        let partitions = asked.partitions.iter().map(|wanted| {
            let partition_index = wanted.partition_index;
            let failed = if topic
                .and_then(|topic| directory::partition(topic, partition_index))
                .is_none()
            {
                Some(unknown_partition())
            } else if wanted.start_offset < UNKNOWN {
                Some(Failed::invalid("A start offset must be -1 or more."))
            } else {
                starts.insert(partition_of(topic_id, partition_index), wanted.start_offset);
                None
            };
            let (error_code, error_message) = Failed::fields(failed.as_ref());
            alter::AlterShareGroupOffsetsResponsePartition {
                partition_index,
                error_code,
                error_message,
            }
        });
        let partitions = partitions.collect();
        responses.push(alter::AlterShareGroupOffsetsResponseTopic {
            topic_name: asked.topic_name,
            topic_id,
            partitions,
        });
    }
    if !starts.is_empty() {
        front
            .shares
            .alter_offsets(&group, starts.into_iter().collect())
            .await?;
    }
    Ok(responses)
}

impl Serve for delete::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<delete::Response> {
        let deleted = delete_topics(&call.front, self).await;
        let (error_code, error_message) = Failed::fields(deleted.as_ref().err());
        delete::Response {
            error_code,
            error_message,
            responses: deleted.unwrap_or_default(),
            ..Default::default()
        }
        .into()
    }
}

async fn delete_topics(
    front: &Front,
    request: delete::Request,
) -> Result<Vec<delete::DeleteShareGroupOffsetsResponseTopic>, Failed> {
    let group = group_id(front, &request.group_id)?;
    if request.topics.is_empty() {
        return Ok(Vec::new());
    }
    check_empty(&group, front.groups.share_group_status(&group).await?)?;
    let image = front.metadata.image();
    let ids: Vec<TopicId> = request
        .topics
        .iter()
        .map(|asked| id_of(&image, &asked.topic_name))
        .collect();
    let deleted = front.shares.delete_offsets(&group, ids.clone()).await?;
    let responses = request.topics.into_iter().zip(ids).map(|(asked, id)| {
        let failed = if id == TopicId::default() {
            Some(unknown_partition())
        } else if deleted
            .binary_search_by_key(&id, |summary| summary.partition.topic)
            .is_err()
        {
            Some(Failed::new(
                ErrorCode::UnknownTopicOrPartition,
                "The group has no start offset in the topic.",
            ))
        } else {
            None
        };
        let (error_code, error_message) = Failed::fields(failed.as_ref());
        delete::DeleteShareGroupOffsetsResponseTopic {
            topic_name: asked.topic_name,
            topic_id: if failed.is_none() {
                id.0
            } else {
                uuid::Uuid::nil()
            },
            error_code,
            error_message,
        }
    });
    Ok(responses.collect())
}
