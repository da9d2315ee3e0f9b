//! `ShareFetch`: applies the acknowledgements, and locks further records while those are written.

use std::collections::BTreeMap;
use std::time::Duration;

use broker_coordinator_machine::share::{Acknowledgements, CLOSE_EPOCH, OPEN_EPOCH, SessionError};
use broker_share::{Fetched, Member, Settings};
use kafka_wire::messages::share_fetch::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, Request, Response,
    ShareFetchableTopicResponse,
};
use kafka_wire::{ErrorCode, Records, Str, Versions};
use model::TopicPartition;

use super::acknowledge::Pending;
use super::poll::{Polled, Terms, poll};
use super::{Failed, by_topic, current_leader, partition_of, replica, session_key};
use crate::directory;
use crate::dispatch::{Answer, Call, Serve};

/// Values of `share.acquire.mode` (KIP-1206).
const BATCH_OPTIMIZED: i8 = 0;
const RECORD_LIMIT: i8 = 1;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(1, 2);

    async fn serve(self, call: Call) -> Answer<Response> {
        fetch(self, &call).await.unwrap_or_else(|failed| {
            let response = Response {
                error_code: failed.code.code(),
                error_message: Some(failed.message),
                ..Response::default()
            };
            response.into()
        })
    }
}

async fn fetch(request: Request, call: &Call) -> Result<Answer<Response>, Failed> {
    let front = &call.front;
    let terms = terms(&request, call);
    let (member, partitions) = enter(&request, call, terms.max_wait).await?;
    let settings = front.shares.settings(&member.key.group);
    let pending = acknowledge(&request, call, &member, &settings);
    if request.share_session_epoch == CLOSE_EPOCH {
        front.shares.close_session(&member);
    }

    let rights = call.rights();
    let begin = |partition| {
        let replica = replica(front, &rights, partition);
        let cursor =
            replica.and_then(|replica| Ok(front.shares.cursor(&member.key.group, replica)?));
        Polled {
            partition,
            cursor,
            fetched: Fetched::default(),
        }
    };
    let mut polled: Vec<_> = partitions.into_iter().map(begin).collect();
    drop(rights);
    let claim = poll(call, &member, &settings, &terms, &mut polled).await;
    let acknowledged = pending.durable().await;

    // The request may have waited for longer than a revocation may take.
    let session = &call.client.session;
    if session.permissions.is_restricted() {
        if session.confirm(front).await.is_err() {
            return Ok(Answer::Close);
        }
        let rights = call.rights();
        crate::guard::may_share(&rights, &member.key.group)
            .map_err(|code| Failed::new(code, "Group authorization failed."))?;
        for polled in polled
            .iter_mut()
            .filter(|polled| !polled.fetched.batches.is_empty())
        {
            if let Err(failed) = replica(front, &rights, polled.partition) {
                (polled.cursor, polled.fetched) = (Err(failed), Fetched::default());
            }
        }
    }

    let lists_all = request.share_session_epoch == OPEN_EPOCH && request.max_records > 0;
    let mut response = respond(call, polled, acknowledged, lists_all);
    response.acquisition_lock_timeout_ms = settings.rules.lock_ms;
    let mut lines = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    // As for a fetch: the client would ask this broker for the leader.
    if lines.any(is_misdirected) && !front.metadata.contact().is_informed() {
        return Ok(Answer::Last(response));
    }
    Ok(Answer::Counted(response, claim))
}

fn terms(request: &Request, call: &Call) -> Terms {
    let by_quota = call.fetch_bytes_max();
    let max_bytes = usize::try_from(request.max_bytes).unwrap_or_default();
    Terms {
        min_bytes: usize::try_from(request.min_bytes).unwrap_or_default(),
        max_bytes: max_bytes
            .min(call.front.limits.load().fetch_bytes_max)
            .min(by_quota),
        max_records: request.max_records.into(),
        is_exact: request.share_acquire_mode == RECORD_LIMIT,
        max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or_default()),
    }
}

/// Checks the request as a whole, and takes it into its session. Returns the partitions to fetch.
async fn enter(
    request: &Request,
    call: &Call,
    max_wait: Duration,
) -> Result<(Member, Vec<TopicPartition>), Failed> {
    let key = session_key(call, request.group_id.as_ref(), request.member_id.as_ref())?;
    let limits = [
        request.max_bytes,
        request.min_bytes,
        request.max_records,
        request.max_wait_ms,
    ];
    if request.is_renew_ack && limits != [0; 4] {
        return Err(Failed::invalid(
            "With IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0.",
        ));
    }
    if ![BATCH_OPTIMIZED, RECORD_LIMIT].contains(&request.share_acquire_mode) {
        return Err(Failed::invalid(format_args!(
            "Acquire mode {} is not known.",
            request.share_acquire_mode
        )));
    }
    let epoch = request.share_session_epoch;
    let mut asked = request.topics.iter().flat_map(|topic| &topic.partitions);
    if epoch == OPEN_EPOCH && asked.any(|asked| !asked.acknowledgement_batches.is_empty()) {
        return Err(Failed::invalid(
            "The request that opens a share session cannot acknowledge records.",
        ));
    }
    let added = request.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|asked| partition_of(topic.topic_id, asked.partition_index))
    });
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|index| partition_of(topic.topic_id, *index))
    });
    let (added, forgotten): (Vec<_>, Vec<_>) = (added.collect(), forgotten.collect());
    let front = &call.front;
    match front
        .shares
        .enter_session(key, epoch, (&added, &forgotten), !request.is_renew_ack)
    {
        Ok((member, partitions)) => {
            if epoch == OPEN_EPOCH {
                call.client.share_sessions.add(&front.shares, &member);
            }
            Ok((member, partitions))
        }
        Err(error) => {
            if error == SessionError::LimitReached {
                // Clients ask again at once.
                tokio::select! {
                    () = tokio::time::sleep(max_wait) => {}
                    () = front.stop.cancelled() => {}
                    () = call.client.await_eviction(front) => {}
                }
            }
            Err(error.into())
        }
    }
}

fn acknowledge(request: &Request, call: &Call, member: &Member, settings: &Settings) -> Pending {
    let parsed = request.topics.iter().flat_map(|topic| {
        let acknowledging = topic
            .partitions
            .iter()
            .filter(|asked| !asked.acknowledgement_batches.is_empty());
        acknowledging.map(|asked| {
            let batches = asked.acknowledgement_batches.iter();
            let batches = batches.map(|b| {
                (
                    b.first_offset,
                    b.last_offset,
                    b.acknowledge_types.as_slice(),
                )
            });
            (
                partition_of(topic.topic_id, asked.partition_index),
                Acknowledgements::parse(batches, request.is_renew_ack),
            )
        })
    });
    Pending::apply(call, member, settings, parsed)
}

/// A partition without records, errors or acknowledgements is listed only in the first response of a session.
fn respond(
    call: &Call,
    polled: Vec<Polled>,
    acknowledged: BTreeMap<TopicPartition, Option<Failed>>,
    lists_all: bool,
) -> Response {
    let mut lines = BTreeMap::new();
    for Polled {
        partition,
        cursor,
        fetched,
    } in polled
    {
        let (error_code, error_message) = Failed::fields(cursor.as_ref().err());
        if !lists_all && error_code == 0 && fetched.acquired.is_empty() {
            continue;
        }
        let acquired = fetched.acquired.iter().map(|run| AcquiredRecords {
            first_offset: run.offsets.start,
            last_offset: run.offsets.end - 1,
            delivery_count: run.deliveries,
        });
        let line = PartitionData {
            error_code,
            error_message,
            acquired_records: acquired.collect(),
            records: Records::from(fetched.batches),
            ..PartitionData::default()
        };
        lines.insert(partition, line);
    }
    for (partition, failed) in acknowledged {
        let line = lines.entry(partition).or_default();
        (line.acknowledge_error_code, line.acknowledge_error_message) =
            Failed::fields(failed.as_ref());
    }
    for (partition, line) in &mut lines {
        line.partition_index = partition.partition;

        if let Some((leader_id, leader_epoch)) = current_leader(call, *partition, line.error_code) {
            line.current_leader = LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
            };
        }
    }
    let leaders = lines
        .values()
        .filter(|line| is_misdirected(line))
        .map(|line| line.current_leader.leader_id);
    let image = call.front.metadata.image();
    let node_endpoints = directory::reachable_of(&image, call.listener(), leaders)
        .map(|(broker, endpoint)| NodeEndpoint {
            node_id: broker.id.0,
            host: Str::from(endpoint.host),
            port: i32::from(endpoint.port),
            rack: directory::rack(broker),
        })
        .collect();
    let topics = by_topic(lines).into_iter();
    let responses = topics
        .map(|(topic_id, partitions)| ShareFetchableTopicResponse {
            topic_id,
            partitions,
        })
        .collect();
    Response {
        responses,
        node_endpoints,
        ..Response::default()
    }
}

fn is_misdirected(line: &PartitionData) -> bool {
    line.error_code == ErrorCode::NotLeaderOrFollower.code()
}
