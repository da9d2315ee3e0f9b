//! `AddOffsetsToTxn` and `TxnOffsetCommit`: a group's offsets as part of a transaction (KIP-447).

use std::sync::Arc;

use broker_coordinator::Unavailable;
use broker_coordinator_machine::{
    self as group, Commit, CommitPartition, Reply, Transactional, txn,
};
use broker_txn::Failed;
use kafka_wire::messages::add_offsets_to_txn;
use kafka_wire::messages::txn_offset_commit::{
    Request, Response, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
};
use kafka_wire::{ErrorCode, Versions};
use machine::access::acl::{Operation, ResourceType};
use machine::metadata::image::Topic;
use model::batch::txn::Producer;

use super::{code_of, offsets_partition, submit, verifies};
use crate::dispatch::{Answer, Call, Serve};
use crate::groups::{shared, shared_option};
use crate::session::Rights;
use crate::{directory, error_code};

const ADD_FENCED_FROM: i16 = 2;
/// Older producers fail on `COORDINATOR_LOAD_IN_PROGRESS`.
const LOADING_FROM: i16 = 2;
const ABORTABLE_FROM: i16 = 4;
const VERSION_2_FROM: i16 = 5;
/// From this version on, topics are named by id, and an unknown group or a stale member epoch has its own code.
const TOPIC_IDS_FROM: i16 = 6;

impl Serve for add_offsets_to_txn::Request {
    const OFFERED: Versions = Versions::new(0, 4);

    async fn serve(self, call: Call) -> Answer<add_offsets_to_txn::Response> {
        let error_code = code_of(&add_offsets(&self, &call).await);
        add_offsets_to_txn::Response {
            error_code,
            ..Default::default()
        }
        .into()
    }
}

async fn add_offsets(
    request: &add_offsets_to_txn::Request,
    call: &Call,
) -> Result<Producer, ErrorCode> {
    // A producer sends this request before it looks for the group's coordinator.
    let created = call.front.groups.ensure_offsets_topic().await;
    let partition = offsets_partition(&call.front.metadata.image(), &request.group_id);
    let command = txn::Command::Add {
        producer: Producer {
            id: request.producer_id,
            epoch: request.producer_epoch,
        },
        partitions: vec![
            created
                .ok()
                .and(partition)
                .ok_or(ErrorCode::CoordinatorNotAvailable)?,
        ],
        is_version_2: false,
    };
    submit(call, &request.transactional_id, command, ADD_FENCED_FROM).await
}

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 6);

    async fn serve(self, call: Call) -> Answer<Response> {
        let rights = call.rights();
        let mut response = Response::default();
        let mut partitions = Vec::new();
        for asked in &self.topics {
            let topic = find(&rights, &self, asked, call.version);
            let lines = asked.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let topic = topic.and_then(|topic| {
                    let known = directory::partition(topic, partition_index);
                    known
                        .map(|_| topic)
                        .ok_or(ErrorCode::UnknownTopicOrPartition)
                });
                partitions.extend(topic.map(|topic| CommitPartition {
                    topic: topic.name.clone(),
                    topic_id: topic.id,
                    partition: partition_index,
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                    metadata:
                        shared_option(partition.committed_metadata.as_ref()).unwrap_or_default(),
                }));
                TxnOffsetCommitResponsePartition {
                    partition_index,
                    error_code: code_of(&topic),
                }
            });
            response.topics.push(TxnOffsetCommitResponseTopic {
                name: asked.name.clone(),
                topic_id: asked.topic_id,
                partitions: lines.collect(),
            });
        }
        if partitions.is_empty() {
            return response.into();
        }
        let count = partitions.len();
        let codes = commit(&self, &call, partitions).await;
        let codes = codes.unwrap_or_else(|code| vec![for_version(code, call.version); count]);
        let lines = response
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions);
        for (line, code) in lines
            .filter(|line| line.error_code == ErrorCode::None.code())
            .zip(codes)
        {
            line.error_code = code.code();
        }
        response.into()
    }
}

/// The topic, if it exists and the client may commit offsets for it.
fn find<'a>(
    rights: &'a Rights,
    request: &Request,
    asked: &TxnOffsetCommitRequestTopic,
    version: i16,
) -> Result<&'a Arc<Topic>, ErrorCode> {
    if !rights.may(
        Operation::Write,
        ResourceType::TransactionalId,
        &request.transactional_id,
    ) {
        return Err(ErrorCode::TransactionalIdAuthorizationFailed);
    }
    if !rights.may(Operation::Read, ResourceType::Group, &request.group_id) {
        return Err(ErrorCode::GroupAuthorizationFailed);
    }
    let topic = directory::topic(&rights.image, &asked.name, asked.topic_id);
    if topic.is_none() && version >= TOPIC_IDS_FROM {
        return Err(ErrorCode::UnknownTopicId);
    }
    let name = topic.map_or(&*asked.name, |topic| &*topic.name);
    if !rights.may(Operation::Read, ResourceType::Topic, name) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    topic.ok_or(ErrorCode::UnknownTopicOrPartition)
}

async fn commit(
    request: &Request,
    call: &Call,
    partitions: Vec<CommitPartition>,
) -> Result<Vec<ErrorCode>, ErrorCode> {
    let command = group::Command::Commit(Commit {
        member_id: shared(&request.member_id),
        instance_id: shared_option(request.group_instance_id.as_ref()),
        generation: request.generation_id_or_member_epoch,
        retention_ms: None,
        knows_member_epochs: true,
        producer: Some(verify(request, call).await?),
        partitions,
    });
    let reply = call
        .front
        .groups
        .submit(&shared(&request.group_id), command)
        .await;
    match reply.map_err(|unavailable| error_code::coordinator(&unavailable))? {
        Reply::Commit(Ok(results)) => {
            let code = |result: Result<(), group::Error>| {
                result
                    .err()
                    .map_or(ErrorCode::None, |error| error_code::group(&error))
            };
            Ok(results.into_iter().map(code).collect())
        }
        Reply::Commit(Err(error)) => Err(error_code::group(&error)),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

/// Has the transaction coordinator add the group's partition to the transaction, or confirm that the producer has added it.
async fn verify(request: &Request, call: &Call) -> Result<Transactional, ErrorCode> {
    let (front, image) = (&call.front, call.front.metadata.image());
    if !image.has_transactions() {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let producer = Producer {
        id: request.producer_id,
        epoch: request.producer_epoch,
    };
    if producer.id < 0 || producer.epoch < 0 {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    let partition =
        offsets_partition(&image, &request.group_id).ok_or(ErrorCode::NotCoordinator)?;
    let adds = call.version >= VERSION_2_FROM;
    let mut verified_after = None;
    if !adds {
        if !verifies(front, &image) {
            return Ok(Transactional {
                producer,
                verified_after,
            });
        }
        let last = front.groups.query(&request.group_id, move |state| {
            state.last_marker(producer.id)
        });
        verified_after = Some(
            last.await
                .map_err(|unavailable| error_code::coordinator(&unavailable))?,
        );
    }
    match front
        .transactions
        .join(
            shared(&request.transactional_id),
            producer,
            adds,
            vec![partition],
        )
        .await
    {
        Ok(joined) if joined == [true] => Ok(Transactional {
            producer,
            verified_after,
        }),
        Ok(_) if call.version >= ABORTABLE_FROM => Err(ErrorCode::TransactionAbortable),
        Ok(_) => Err(ErrorCode::InvalidTxnState),
        // The client retries on this code without looking for another group coordinator.
        Err(Failed::Unavailable(_) | Failed::Refused(txn::Error::Concurrent)) => {
            Err(error_code::coordinator(&Unavailable::Loading))
        }
        Err(refused) => Err(error_code::transaction(&refused, false)),
    }
}

/// The code that a client of this version understands.
fn for_version(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::CoordinatorLoadInProgress if version < LOADING_FROM => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::GroupIdNotFound | ErrorCode::StaleMemberEpoch if version < TOPIC_IDS_FROM => {
            ErrorCode::IllegalGeneration
        }
        code => code,
    }
}
