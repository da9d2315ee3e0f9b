//! Asks the source for its groups, their offsets and their members.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, Bytes};
use futures::future::join_all;
use kafka_wire::messages::{consumer_group_describe, describe_groups, list_groups, offset_fetch};
use kafka_wire::{ApiKey, ErrorCode, Str};

use super::survey::{accepted, with_timeout};
use crate::client::{Error, Source};

const GROUPS_PER_DESCRIPTION: usize = 100;

#[derive(Clone, Debug)]
pub(super) struct SourceGroup {
    pub(super) id: String,
    pub(super) coordinator: i32,
    pub(super) kind: Kind,
    /// False also where the listing has no states, as before Kafka 2.6.
    is_empty: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Classic,
    /// KIP-848.
    Consumer,
    /// Its state is not in committed offsets.
    Share,
    /// KIP-1071.
    Streams,
}

/// The offset and its metadata, by topic and partition.
pub(super) type Commits = BTreeMap<(String, i32), (i64, String)>;

/// The topics that a group's members read. It is empty if the source does not tell them, as during a rebalance.
pub(super) type Subscription = BTreeSet<String>;

/// The groups of the brokers that have answered, and the error of one that has not.
pub(super) async fn list(source: &Source, brokers: &[i32]) -> (Vec<SourceGroup>, Option<Error>) {
    let mut asked = Vec::new();
    for broker in brokers {
        asked.push(list_at(source, *broker));
    }
    let (mut groups, mut failure) = (Vec::new(), None);
    for answer in join_all(asked).await {
        match answer {
            Ok(listed) => groups.extend(listed),
            Err(error) => failure = Some(error),
        }
    }
    (groups, failure)
}

async fn list_at(source: &Source, coordinator: i32) -> Result<Vec<SourceGroup>, Error> {
    let response = with_timeout(source.call(coordinator, &list_groups::Request::default())).await?;
    accepted(ApiKey::ListGroups, response.error_code)?;
    let groups = response.groups.iter().map(|group| SourceGroup {
        id: group.group_id.to_string(),
        coordinator,
        is_empty: ["Empty", "Dead"].contains(&group.group_state.as_str()),
        kind: match (
            group.group_type.to_ascii_lowercase().as_str(),
            &*group.protocol_type,
        ) {
            ("share", _) | (_, "share") => Kind::Share,
            ("streams", _) | (_, "streams") => Kind::Streams,
            ("consumer", _) => Kind::Consumer,
            _ => Kind::Classic,
        },
    });
    Ok(groups.collect())
}

/// With `is_stable`, an offset in an open transaction is the error `UNSTABLE_OFFSET_COMMIT`, from Kafka 2.5 on.
pub(super) async fn commits(
    source: &Source,
    coordinator: i32,
    group: &str,
    is_stable: bool,
) -> Result<Commits, Error> {
    let mut request = offset_fetch::Request {
        group_id: Str::from(group),
        topics: None,
        require_stable: is_stable,
        ..Default::default()
    };
    let mut answer = with_timeout(source.call(coordinator, &request)).await;
    if matches!(answer, Err(Error::Encode { .. })) {
        request.require_stable = false;
        answer = with_timeout(source.call(coordinator, &request)).await;
    }
    let response = answer?;
    let mut commits = Commits::new();
    if response.error_code == ErrorCode::GroupIdNotFound.code() {
        return Ok(commits);
    }
    accepted(ApiKey::OffsetFetch, response.error_code)?;
    for topic in response.topics {
        for of in topic.partitions {
            if of.error_code == ErrorCode::UnstableOffsetCommit.code() {
                accepted(ApiKey::OffsetFetch, of.error_code)?;
            }
            if of.error_code == 0 && of.committed_offset >= 0 {
                let metadata = of.metadata.unwrap_or_default().to_string();
                let key = (topic.name.to_string(), of.partition_index);
                commits.insert(key, (of.committed_offset, metadata));
            }
        }
    }
    Ok(commits)
}

/// Those of the groups that have members. Share groups and streams groups count by their state in the listing.
pub(super) async fn active(
    source: &Source,
    groups: &[SourceGroup],
) -> Result<BTreeMap<String, Subscription>, Error> {
    let mut asked: BTreeMap<(i32, bool), Vec<Str>> = BTreeMap::new();
    let mut active = BTreeMap::new();
    for group in groups {
        match group.kind {
            Kind::Classic | Kind::Consumer => {
                let key = (group.coordinator, group.kind == Kind::Consumer);
                asked.entry(key).or_default().push(Str::from(&*group.id));
            }
            Kind::Share | Kind::Streams if group.is_empty => {}
            Kind::Share | Kind::Streams => {
                drop(active.insert(group.id.clone(), Subscription::new()))
            }
        }
    }
    for ((coordinator, is_consumer), ids) in asked {
        for ids in ids.chunks(GROUPS_PER_DESCRIPTION) {
            active.extend(match is_consumer {
                true => active_consumers(source, coordinator, ids.to_vec()).await?,
                false => active_classic(source, coordinator, ids.to_vec()).await?,
            });
        }
    }
    Ok(active)
}

/// A group may have been deleted since the listing.
fn described(api: ApiKey, code: i16) -> Result<(), Error> {
    match code == ErrorCode::GroupIdNotFound.code() {
        true => Ok(()),
        false => accepted(api, code),
    }
}

async fn active_classic(
    source: &Source,
    coordinator: i32,
    groups: Vec<Str>,
) -> Result<Vec<(String, Subscription)>, Error> {
    let request = describe_groups::Request {
        groups,
        ..Default::default()
    };
    let mut active = Vec::new();
    for group in with_timeout(source.call(coordinator, &request))
        .await?
        .groups
    {
        described(ApiKey::DescribeGroups, group.error_code)?;
        // The groups of Connect and of a registry only elect a leader.
        if group.protocol_type == "consumer" && !group.members.is_empty() {
            let members = group.members.into_iter();
            let topics = members.filter_map(|member| subscribed(member.member_metadata));
            active.push((group.group_id.to_string(), topics.flatten().collect()));
        }
    }
    Ok(active)
}

async fn active_consumers(
    source: &Source,
    coordinator: i32,
    group_ids: Vec<Str>,
) -> Result<Vec<(String, Subscription)>, Error> {
    let request = consumer_group_describe::Request {
        group_ids,
        ..Default::default()
    };
    let mut active = Vec::new();
    for group in with_timeout(source.call(coordinator, &request))
        .await?
        .groups
    {
        described(ApiKey::ConsumerGroupDescribe, group.error_code)?;
        let mut topics = Subscription::new();
        for member in &group.members {
            let assigned = member
                .assignment
                .topic_partitions
                .iter()
                .map(|of| &of.topic_name);
            topics.extend(
                member
                    .subscribed_topic_names
                    .iter()
                    .chain(assigned)
                    .map(Str::to_string),
            );
        }
        if !group.members.is_empty() {
            active.push((group.group_id.to_string(), topics));
        }
    }
    Ok(active)
}

/// Every version of a classic consumer's subscription begins with the version and the topics.
fn subscribed(mut metadata: Bytes) -> Option<Vec<String>> {
    metadata.try_get_i16().ok()?;
    let count = metadata.try_get_i32().ok()?;
    let topic = |_| {
        let length = usize::try_from(metadata.try_get_i16().ok()?).ok()?;
        let name = String::from_utf8_lossy(metadata.get(..length)?).into_owned();
        metadata.advance(length);
        Some(name)
    };
    (0..count).map(topic).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_is_read_up_to_its_topics_and_a_cut_one_is_unknown() {
        let whole = Bytes::from_static(b"\0\x03\0\0\0\x02\0\x01a\0\x02bc rest");
        assert_eq!(subscribed(whole.clone()).unwrap(), ["a", "bc"]);
        assert_eq!(subscribed(whole.slice(..12)), None);
        assert_eq!(
            subscribed(Bytes::from_static(b"\0\0\x7f\xff\xff\xff")),
            None
        );
    }
}
