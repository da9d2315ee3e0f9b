//! `ShareAcknowledge`, and the acknowledgements that a `ShareFetch` carries.

use std::collections::BTreeMap;

use broker_coordinator_machine::share::{Acknowledgements, CLOSE_EPOCH, Malformed, OPEN_EPOCH};
use broker_share::{Applied, Member, Settings};
use kafka_wire::messages::share_acknowledge::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, Request, Response, ShareAcknowledgeTopicResponse,
};
use kafka_wire::{ErrorCode, Str, Versions};
use model::TopicPartition;

use super::{Failed, by_topic, current_leader, partition_of, replica, session_key};
use crate::directory;
use crate::dispatch::{Answer, Call, Serve};

/// Acknowledgements that have taken effect on this broker, by partition.
pub(super) struct Pending(Vec<(TopicPartition, Result<Applied, Failed>)>);

impl Serve for Request {
    const OFFERED: Versions = Versions::new(1, 2);

    async fn serve(self, call: Call) -> Answer<Response> {
        let response = acknowledge(self, &call)
            .await
            .unwrap_or_else(|failed| Response {
                error_code: failed.code.code(),
                error_message: Some(failed.message),
                ..Response::default()
            });
        response.into()
    }
}

async fn acknowledge(request: Request, call: &Call) -> Result<Response, Failed> {
    let shares = &call.front.shares;
    let key = session_key(call, request.group_id.as_ref(), request.member_id.as_ref())?;
    let epoch = request.share_session_epoch;
    if epoch == OPEN_EPOCH {
        return Err(Failed::new(
            ErrorCode::InvalidShareSessionEpoch,
            "Only a ShareFetch opens a share session.",
        ));
    }
    let (member, _) = shares.enter_session(key, epoch, (&[], &[]), false)?;
    let settings = shares.settings(&member.key.group);
    let parsed = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|asked| {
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
    let pending = Pending::apply(call, &member, &settings, parsed);
    if epoch == CLOSE_EPOCH {
        shares.close_session(&member);
    }
    let lines = pending
        .durable()
        .await
        .into_iter()
        .map(|(partition, failed)| {
            let (error_code, error_message) = Failed::fields(failed.as_ref());
            let (leader_id, leader_epoch) =
                current_leader(call, partition, error_code).unwrap_or_default();
            let current_leader = LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
            };
            (
                partition,
                PartitionData {
                    partition_index: partition.partition,
                    error_code,
                    error_message,
                    current_leader,
                },
            )
        });
    let responses: Vec<_> = by_topic(lines)
        .into_iter()
        .map(|(topic_id, partitions)| ShareAcknowledgeTopicResponse {
            topic_id,
            partitions,
        })
        .collect();
    let lines = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = lines.filter(|line| line.error_code == ErrorCode::NotLeaderOrFollower.code());
    let image = call.front.metadata.image();
    let node_endpoints = directory::reachable_of(
        &image,
        call.listener(),
        leaders.map(|line| line.current_leader.leader_id),
    )
    .map(|(broker, endpoint)| NodeEndpoint {
        node_id: broker.id.0,
        host: Str::from(endpoint.host),
        port: i32::from(endpoint.port),
        rack: directory::rack(broker),
    })
    .collect();
    Ok(Response {
        acquisition_lock_timeout_ms: settings.rules.lock_ms,
        responses,
        node_endpoints,
        ..Response::default()
    })
}

impl Pending {
    pub(super) fn apply(
        call: &Call,
        member: &Member,
        settings: &Settings,
        parsed: impl Iterator<Item = (TopicPartition, Result<Acknowledgements, Malformed>)>,
    ) -> Self {
        let (front, rights) = (&call.front, call.rights());
        let apply = |(partition, parsed): (TopicPartition, Result<Acknowledgements, Malformed>)| {
            let applied = replica(front, &rights, partition).and_then(|replica| {
                let acknowledgements = parsed.map_err(Failed::invalid)?;
                Ok(front
                    .shares
                    .acknowledge(member, &replica, &acknowledgements, settings)?)
            });
            (partition, applied)
        };
        Self(parsed.map(apply).collect())
    }

    /// Waits for the writes, which run beside each other. A partition that is named twice keeps its first error.
    pub(super) async fn durable(self) -> BTreeMap<TopicPartition, Option<Failed>> {
        let mut outcomes: BTreeMap<_, Option<Failed>> = BTreeMap::new();
        for (partition, applied) in self.0 {
            let failed = match applied {
                Ok(applied) => applied.durable().await.err().map(Failed::from),
                Err(failed) => Some(failed),
            };
            let outcome = outcomes.entry(partition).or_default();
            *outcome = outcome.take().or(failed);
        }
        outcomes
    }
}
