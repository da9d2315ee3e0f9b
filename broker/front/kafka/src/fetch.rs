//! `Fetch`: batches from the leaders of their partitions, at once or when there are enough.
//!
//! Copies nothing: what the log hands out goes to the socket as it is, from memory or from the page cache.

mod catch_up;
mod nearby;
mod poll;
mod reading;
mod session;
mod watched;

use broker_auth::Listener;
use broker_partition::{Limit, ReadData};
use broker_runtime::background::STEP_BYTES;
use kafka_wire::messages::fetch::{
    EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData, Request,
    Response,
};
use kafka_wire::{ErrorCode, External, Records, Str, Versions};
use machine::access::acl::{Operation, ResourceType};
use machine::metadata::image::Image;
use model::{BrokerId, Epoch};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

use self::nearby::Nearby;
use self::session::{Key, Told, Wanted};
use self::watched::{Terms, Watched};
use super::directory;
use super::dispatch::{Answer, Call, Serve};
use super::session::Rights;

pub(super) use self::catch_up::CatchUp;
pub(super) use self::session::Sessions;

const READ_COMMITTED: i8 = 1;
/// The client reads where it is.
const NOWHERE_ELSE: i32 = -1;
/// First version whose answer to a wrong broker names the right one, and first that gives its address.
const LEADERS_FROM: i16 = 12;
const ENDPOINTS_FROM: i16 = 16;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(4, 18);

    async fn serve(self, call: Call) -> Answer<Response> {
        let front = &call.front;
        let begun = match front
            .fetch_sessions
            .begin(&self, call.version, Instant::now())
        {
            Ok(begun) => begun,
            Err(code) => {
                return Response {
                    error_code: code.code(),
                    ..Response::default()
                }
                .into();
            }
        };
        let committed = self.isolation_level == READ_COMMITTED;
        let of_all = begun
            .wanted
            .iter()
            .map(|wanted| usize::try_from(wanted.from.partition_max_bytes).unwrap_or_default());
        let by_quota = call.fetch_bytes_max();
        let step = call.client.catch_up.begin(begun.wanted.len());
        if let Some(at) = step.and_then(|step| step.begins_at) {
            tokio::select! {
                () = tokio::time::sleep_until(at) => {}
                () = front.stop.cancelled() => {}
            }
        }
        let min_bytes = usize::try_from(self.min_bytes).unwrap_or_default();
        let terms = Terms {
            min_bytes: min_bytes.min(by_quota),
            step_bytes: step.map(|_| STEP_BYTES.max(min_bytes.saturating_mul(2))),
            max_bytes: usize::try_from(self.max_bytes)
                .unwrap_or_default()
                .min(front.limits.load().fetch_bytes_max)
                .min(by_quota)
                .min(of_all.fold(0, usize::saturating_add)),
            patience: Duration::from_millis(u64::try_from(self.max_wait_ms).unwrap_or_default()),
            limit: call.read_limit(committed),
            sends_files: call.client.takes_files && front.limits.load().sendfile,
        };
        let image = front.metadata.image();
        let nearby = Nearby::of(&self, call.version, &front.config);
        let is_follower = self.replica_id >= 0 || self.replica_state.replica_id >= 0;
        let is_link = terms.limit == Limit::Stored;
        let mut watched: Vec<Watched> = begun
            .wanted
            .iter()
            .map(|wanted| Watched::find(front, &image, wanted, nearby))
            .collect();
        let session = &call.client.session;
        if session.permissions.is_restricted() {
            let rights = Rights {
                session: session.clone(),
                image,
            };
            refuse_denied(&mut watched, &begun.wanted, &rights, is_follower, is_link);
        }
        let (readers, stop) = (front.roster.readers(), &front.stop);
        let (eviction, replies) = (call.client.await_eviction(front), &front.replies);
        let first = step.map_or(0, |step| step.first);
        watched.rotate_left(first);
        let (mut polled, claim) =
            poll::poll(watched, terms, readers, eviction, replies, stop).await;
        // Nothing is left if the broker has stopped meanwhile.
        let first = first.min(polled.len());
        polled.rotate_right(first);
        let behind_bytes = polled.iter().map(Watched::behind_bytes).sum();
        let background = front.metadata.background();
        call.client.catch_up.end(background, behind_bytes);
        if polled.iter().any(Watched::is_beyond) {
            let leadership = front.metadata.leadership().await;
            polled.iter_mut().for_each(|w| w.confirm(&leadership));
        }

        // The poll may have waited for longer than a revocation may take.
        if session.permissions.is_restricted() {
            if session.confirm(front).await.is_err() {
                return Answer::Close;
            }
            let rights = call.rights();
            refuse_denied(&mut polled, &begun.wanted, &rights, is_follower, is_link);
        }

        let lines: Vec<(Key, PartitionData)> = polled
            .into_iter()
            .zip(&begun.wanted)
            .map(|(watched, wanted)| (wanted.key.clone(), line(watched, committed, call.version)))
            .collect();
        let told: Vec<_> = lines
            .iter()
            .map(|(key, line)| (key.clone(), told(line)))
            .collect();
        let keep = front.fetch_sessions.tell(&begun, &told);
        let lines = lines
            .into_iter()
            .zip(keep)
            .filter_map(|(line, keep)| keep.then_some(line));
        let responses = by_topic(lines);
        let node_endpoints = if call.version >= ENDPOINTS_FROM {
            endpoints(&front.metadata.image(), call.listener(), &responses)
        } else {
            Vec::new()
        };
        let response = Response {
            session_id: begun.session_id,
            responses,
            node_endpoints,
            ..Response::default()
        };
        let mut partitions = response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions);
        let elsewhere =
            partitions.any(|line| line.error_code == ErrorCode::NotLeaderOrFollower.code());
        // As for produce: the client would ask here who leads.
        if elsewhere && !front.metadata.contact().is_informed() {
            return Answer::Last(response);
        }
        Answer::Counted(response, claim)
    }
}

/// Asks once for each run of partitions of one topic. A fetch in a follower's name needs `ClusterAction`, as in Kafka.
/// A fetch with a link's client id shows delayed records early, so it also needs `DescribeConfigs`.
fn refuse_denied(
    watched: &mut [Watched],
    wanted: &[Wanted],
    rights: &Rights,
    is_follower: bool,
    is_link: bool,
) {
    let may_read = |key: &Key| match directory::topic(&rights.image, &key.topic, key.topic_id) {
        _ if is_follower => rights.may_on_cluster(Operation::ClusterAction),
        Some(topic) => {
            let may = |operation| rights.may(operation, ResourceType::Topic, &topic.name);
            may(Operation::Read) && (!is_link || may(Operation::DescribeConfigs))
        }
        None => {
            !key.topic_id.is_nil() || rights.may(Operation::Read, ResourceType::Topic, &key.topic)
        }
    };
    let mut watched = watched.iter_mut();
    for run in
        wanted.chunk_by(|a, b| a.key.topic_id == b.key.topic_id && a.key.topic == b.key.topic)
    {
        let is_allowed = run.first().is_some_and(|first| may_read(&first.key));
        let partitions = watched.by_ref().take(run.len());
        partitions.filter(|_| !is_allowed).for_each(Watched::deny);
    }
}

fn line(watched: Watched, committed: bool, version: i16) -> PartitionData {
    let partition_index = watched.partition;
    match watched.outcome {
        Ok(data) => PartitionData {
            preferred_read_replica: watched.preferred.map_or(NOWHERE_ELSE, |id| id.0),
            ..success(partition_index, data, committed, version)
        },
        Err(failed) => PartitionData {
            partition_index,
            error_code: failed.code.code(),
            high_watermark: -1,
            current_leader: failed
                .leader
                .filter(|_| version >= LEADERS_FROM)
                .map(leader)
                .unwrap_or_default(),
            // Where there is no such partition nothing was looked for; where it failed there is no list.
            aborted_transactions: matches!(
                failed.code,
                ErrorCode::UnknownTopicOrPartition
                    | ErrorCode::UnknownTopicId
                    | ErrorCode::TopicAuthorizationFailed
            )
            .then(Vec::new),
            records: Some(Records::default()),
            ..PartitionData::default()
        },
    }
}

fn leader((id, epoch): (BrokerId, Epoch)) -> LeaderIdAndEpoch {
    LeaderIdAndEpoch {
        leader_id: id.0,
        leader_epoch: epoch.0,
    }
}

fn success(partition_index: i32, data: ReadData, committed: bool, version: i16) -> PartitionData {
    let diverging = data.diverging.filter(|_| version >= LEADERS_FROM);
    let files = data.files.into_iter().map(|range| External {
        len: range.size_bytes(),
        source: Arc::new(range),
    });
    PartitionData {
        partition_index,
        error_code: ErrorCode::None.code(),
        high_watermark: data.high_watermark.0,
        last_stable_offset: data.last_stable_offset.0,
        log_start_offset: data.log_start.0,
        diverging_epoch: diverging
            .map(|(epoch, end)| EpochEndOffset {
                epoch: epoch.0,
                end_offset: end.0,
            })
            .unwrap_or_default(),
        // Null unless the client asked for committed records only.
        aborted_transactions: committed.then(|| {
            let told = data.aborted.iter().map(|aborted| {
                kafka_wire::messages::fetch::AbortedTransaction {
                    producer_id: aborted.producer_id,
                    first_offset: aborted.first_offset.0,
                }
            });
            told.collect()
        }),
        records: Some(Records::with_external(files.collect(), data.batches)),
        ..PartitionData::default()
    }
}

fn told(line: &PartitionData) -> Told {
    let has_news = line.error_code != ErrorCode::None.code()
        || line.diverging_epoch != EpochEndOffset::default()
        || line.preferred_read_replica != NOWHERE_ELSE
        || line
            .records
            .as_ref()
            .is_some_and(|records| !records.is_empty());
    Told {
        has_news,
        high_watermark: line.high_watermark,
        log_start: line.log_start_offset,
    }
}

/// Lines of one topic that follow each other share its header.
fn by_topic(lines: impl Iterator<Item = (Key, PartitionData)>) -> Vec<FetchableTopicResponse> {
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    for (key, line) in lines {
        match topics.last_mut() {
            Some(last) if last.topic == key.topic && last.topic_id == key.topic_id => {
                last.partitions.push(line);
            }
            _ => topics.push(FetchableTopicResponse {
                topic: key.topic,
                topic_id: key.topic_id,
                partitions: vec![line],
            }),
        }
    }
    topics
}

/// Addresses of the leaders that the response names.
fn endpoints(
    image: &Image,
    listener: &Listener,
    responses: &[FetchableTopicResponse],
) -> Vec<NodeEndpoint> {
    let leaders = responses
        .iter()
        .flat_map(|topic| &topic.partitions)
        .map(|partition| partition.current_leader.leader_id);
    directory::reachable_of(image, listener, leaders)
        .map(|(broker, endpoint)| NodeEndpoint {
            node_id: broker.id.0,
            host: Str::from(endpoint.host),
            port: i32::from(endpoint.port),
            rack: directory::rack(broker),
        })
        .collect()
}
