//! Asks the source for its topics, their ends and their configs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use kafka_wire::messages::{describe_configs, list_offsets};
use kafka_wire::{ApiKey, ErrorCode, Str};
use tokio::time::timeout;

use super::configs::{SetBy, SourceConfig};
use super::lag::Span;
use super::topics::{Catalog, SourceTopic};
use crate::client::{Error, Source};

/// The controller waits no longer for one answer of the source.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const TOPICS_PER_DESCRIPTION: usize = 100;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const TOPIC_RESOURCE: i8 = 2;

/// By topic, and then by partition. A topic has the error of its first partition that did not answer.
pub(super) type Spans = BTreeMap<String, Result<Vec<Span>, Error>>;

pub(super) async fn with_timeout<T>(
    call: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let late = || format!("the source has not answered within {ANSWER_TIMEOUT:?}");
    let answer = timeout(ANSWER_TIMEOUT, call).await;
    answer.unwrap_or_else(|_| Err(Error::Connect(late())))
}

pub(super) fn accepted(api: ApiKey, code: i16) -> Result<(), Error> {
    match code {
        0 => Ok(()),
        code => Err(Error::Refused { api, code }),
    }
}

pub(super) fn is_code(error: &Error, codes: &[ErrorCode]) -> bool {
    matches!(error, Error::Refused { code, .. } if codes.iter().any(|of| of.code() == *code))
}

pub(super) fn is_denied(error: &Error) -> bool {
    use ErrorCode::{
        ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed,
    };
    is_code(
        error,
        &[
            ClusterAuthorizationFailed,
            GroupAuthorizationFailed,
            TopicAuthorizationFailed,
        ],
    )
}

/// Whether the same request will fail again, until somebody changes the source.
pub(super) fn is_lasting(error: &Error) -> bool {
    use ErrorCode::{InvalidRequest, PolicyViolation, SecurityDisabled, UnsupportedVersion};
    matches!(error, Error::Unsupported(_))
        || is_denied(error)
        || is_code(
            error,
            &[
                InvalidRequest,
                PolicyViolation,
                SecurityDisabled,
                UnsupportedVersion,
            ],
        )
}

pub(super) async fn catalog(source: &Source) -> Result<Catalog, Error> {
    let response = with_timeout(source.metadata(None)).await?;
    let topics = response.topics.into_iter().filter_map(|mut topic| {
        if topic.error_code == ErrorCode::UnknownTopicOrPartition.code() {
            return None;
        }
        topic.partitions.sort_by_key(|of| of.partition_index);
        let is_whole = (0..)
            .zip(&topic.partitions)
            .all(|(index, of)| of.partition_index == index);
        let leaders = topic.partitions.iter().filter(|_| is_whole);
        let described = SourceTopic {
            id: Some(topic.topic_id).filter(|id| !id.is_nil()),
            is_internal: topic.is_internal,
            leaders: leaders.map(|of| of.leader_id).collect(),
        };
        Some((topic.name?.to_string(), described))
    });
    Ok(Catalog {
        cluster_id: response.cluster_id.map(|id| id.to_string()),
        brokers: response.brokers.iter().map(|of| of.node_id).collect(),
        topics: topics.collect(),
    })
}

/// Those of `names` that the source says it does not have. A topic that the link may not describe is not among them.
pub(super) async fn absent(source: &Source, names: &[String]) -> Result<BTreeSet<String>, Error> {
    let response = with_timeout(source.metadata(Some(names))).await?;
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    let absent = response
        .topics
        .into_iter()
        .filter(|of| of.error_code == unknown);
    Ok(absent.filter_map(|of| Some(of.name?.to_string())).collect())
}

pub(super) async fn spans(source: &Source, catalog: &Catalog, names: &[String]) -> Spans {
    let mut led: BTreeMap<i32, BTreeMap<&str, Vec<i32>>> = BTreeMap::new();
    let topics = names
        .iter()
        .filter_map(|name| catalog.topics.get_key_value(name));
    let topics: Vec<_> = topics.collect();
    for (name, topic) in &topics {
        for (partition, leader) in (0..)
            .zip(&topic.leaders)
            .filter(|(_, leader)| **leader >= 0)
        {
            let of_leader = led.entry(*leader).or_default();
            of_leader.entry(name.as_str()).or_default().push(partition);
        }
    }
    let mut asked = Vec::new();
    for (leader, partitions) in &led {
        asked.push(of_leader(source, *leader, partitions));
    }
    let answers: BTreeMap<i32, _> = led.keys().copied().zip(join_all(asked).await).collect();
    let no_leader = Error::Refused {
        api: ApiKey::ListOffsets,
        code: ErrorCode::LeaderNotAvailable.code(),
    };
    let span = |name: &str, partition: i32, leader: &i32| {
        let answer = answers.get(leader).ok_or_else(|| no_leader.clone())?;
        let (starts, ends) = answer.as_ref().map_err(Error::clone)?;
        let offset = |listed: &Listed| {
            let found = listed.get(name).and_then(|of| of.get(&partition));
            found.cloned().unwrap_or_else(|| Err(no_leader.clone()))
        };
        Ok::<_, Error>(Span {
            start: offset(starts)?,
            end: offset(ends)?,
        })
    };
    let of_topic = |(name, topic): (&String, &SourceTopic)| {
        let spans = (0..)
            .zip(&topic.leaders)
            .map(|(index, leader)| span(name, index, leader));
        match topic.leaders.is_empty() {
            true => (name.clone(), Err(no_leader.clone())),
            false => (name.clone(), spans.collect()),
        }
    };
    topics.into_iter().map(of_topic).collect()
}

type Listed = BTreeMap<String, BTreeMap<i32, Result<i64, Error>>>;

async fn of_leader(
    source: &Source,
    leader: i32,
    partitions: &BTreeMap<&str, Vec<i32>>,
) -> Result<(Listed, Listed), Error> {
    let starts = list(source, leader, offsets_request(partitions, EARLIEST)).await?;
    Ok((
        starts,
        list(source, leader, offsets_request(partitions, LATEST)).await?,
    ))
}

fn offsets_request(partitions: &BTreeMap<&str, Vec<i32>>, timestamp: i64) -> list_offsets::Request {
    let partition = |index: &i32| list_offsets::ListOffsetsPartition {
        partition_index: *index,
        timestamp,
        ..Default::default()
    };
    let topics = partitions
        .iter()
        .map(|(name, indexes)| list_offsets::ListOffsetsTopic {
            name: Str::from(*name),
            partitions: indexes.iter().map(partition).collect(),
        });
    list_offsets::Request {
        replica_id: -1,
        topics: topics.collect(),
        timeout_ms: 5_000,
        ..Default::default()
    }
}

async fn list(
    source: &Source,
    leader: i32,
    request: list_offsets::Request,
) -> Result<Listed, Error> {
    let response = with_timeout(source.call(leader, &request)).await?;
    let topics = response.topics.into_iter().map(|topic| {
        let offsets = topic.partitions.iter().map(|of| {
            let code = match of.error_code {
                0 if of.offset < 0 => ErrorCode::OffsetNotAvailable.code(),
                code => code,
            };
            (
                of.partition_index,
                accepted(ApiKey::ListOffsets, code).map(|()| of.offset),
            )
        });
        (topic.name.to_string(), offsets.collect())
    });
    Ok(topics.collect())
}

/// Every name has an entry.
pub(super) async fn configs(
    source: &Source,
    names: &[String],
) -> BTreeMap<String, Result<Vec<SourceConfig>, Error>> {
    let mut found = BTreeMap::<String, Result<Vec<SourceConfig>, Error>>::new();
    let mut failure = None;
    for names in names.chunks(TOPICS_PER_DESCRIPTION) {
        let resource = |name: &String| describe_configs::DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: Str::from(name.as_str()),
            configuration_keys: None,
        };
        let request = describe_configs::Request {
            resources: names.iter().map(resource).collect(),
            ..Default::default()
        };
        match with_timeout(source.call_any(&request)).await {
            Ok(response) => found.extend(response.results.into_iter().map(described)),
            Err(error) => {
                failure = Some(error);
                break;
            }
        }
    }
    let failure = failure.unwrap_or_else(|| Error::Refused {
        api: ApiKey::DescribeConfigs,
        code: ErrorCode::UnknownTopicOrPartition.code(),
    });
    let entry = |name: &String| {
        let configs = found.remove(name);
        (
            name.clone(),
            configs.unwrap_or_else(|| Err(failure.clone())),
        )
    };
    names.iter().map(entry).collect()
}

fn described(
    result: describe_configs::DescribeConfigsResult,
) -> (String, Result<Vec<SourceConfig>, Error>) {
    let configs = result.configs.into_iter().filter_map(|config| {
        Some(SourceConfig {
            key: config.name.to_string(),
            value: config.value?.to_string(),
            // The numbers of Kafka's `ConfigSource`.
            set_by: match config.config_source {
                1 => SetBy::Topic,
                2..=4 => SetBy::Broker,
                _ => SetBy::Default,
            },
        })
    });
    let configs = accepted(ApiKey::DescribeConfigs, result.error_code).map(|()| configs.collect());
    (result.resource_name.to_string(), configs)
}
