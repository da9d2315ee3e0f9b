//! `AddPartitionsToTxn`: from producers of transaction version 1, and from version 4 on in the form that Kafka's brokers use.

use broker_coordinator::OFFSETS_TOPIC;
use broker_coordinator_machine::txn::{Command, Partition, Reply};
use broker_metadata::Freshness;
use kafka_wire::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction, Request, Response,
};
use kafka_wire::{ErrorCode, Versions};
use machine::access::acl::{Operation, ResourceType};
use model::batch::txn::Producer;
use tokio::time::Instant;

use super::submit;
use crate::dispatch::{Answer, Call, Serve};
use crate::{directory, error_code};

const FENCED_FROM: i16 = 2;
const BROKER_FORMAT_FROM: i16 = 4;

impl Serve for Request {
    const OFFERED: Versions = Versions::new(0, 5);

    async fn serve(self, call: Call) -> Answer<Response> {
        let mut response = Response::default();
        if call.version < BROKER_FORMAT_FROM {
            let transaction = AddPartitionsToTxnTransaction {
                transactional_id: self.v3_and_below_transactional_id,
                producer_id: self.v3_and_below_producer_id,
                producer_epoch: self.v3_and_below_producer_epoch,
                verify_only: false,
                topics: self.v3_and_below_topics,
            };
            response.results_by_topic_v3_and_below = add(&call, &transaction).await;
        } else if call.rights().may_on_cluster(Operation::ClusterAction) {
            for transaction in self.transactions {
                response
                    .results_by_transaction
                    .push(AddPartitionsToTxnResult {
                        topic_results: add(&call, &transaction).await,
                        transactional_id: transaction.transactional_id,
                    });
            }
        } else {
            response.error_code = ErrorCode::ClusterAuthorizationFailed.code();
        }
        response.into()
    }
}

async fn add(
    call: &Call,
    transaction: &AddPartitionsToTxnTransaction,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let (id, topics) = (&transaction.transactional_id, &transaction.topics);
    if call.version < BROKER_FORMAT_FROM
        && !call
            .rights()
            .may(Operation::Write, ResourceType::TransactionalId, id)
    {
        return results(
            topics,
            std::iter::repeat(ErrorCode::TransactionalIdAuthorizationFailed),
        );
    }
    let found = find(call, topics);
    if found.iter().any(Result::is_err) {
        let codes = found
            .into_iter()
            .map(|found| found.err().unwrap_or(ErrorCode::OperationNotAttempted));
        return results(topics, codes);
    }
    let partitions = found.into_iter().flatten().collect();
    let producer = Producer {
        id: transaction.producer_id,
        epoch: transaction.producer_epoch,
    };
    if !transaction.verify_only {
        let is_version_2 = call.version >= BROKER_FORMAT_FROM;
        let added = submit(
            call,
            id,
            Command::Add {
                producer,
                partitions,
                is_version_2,
            },
            FENCED_FROM,
        )
        .await;
        return results(
            topics,
            std::iter::repeat(added.err().unwrap_or(ErrorCode::None)),
        );
    }
    let verify = Command::Verify {
        producer,
        partitions,
    };
    let code = match call.front.transactions.submit(&(**id).into(), verify).await {
        Ok(Reply::Verified(verified)) => {
            let code = |is_part| {
                if is_part {
                    ErrorCode::None
                } else {
                    ErrorCode::TransactionAbortable
                }
            };
            return results(topics, verified.into_iter().map(code));
        }
        Ok(Reply::Producer(_)) => ErrorCode::UnknownServerError,
        Err(failed) => error_code::transaction(&failed, true),
    };
    results(topics, std::iter::repeat(code))
}

/// Each partition of the request, or the reason why it cannot be added.
fn find(call: &Call, topics: &[AddPartitionsToTxnTopic]) -> Vec<Result<Partition, ErrorCode>> {
    let is_current = call.front.metadata.freshness(Instant::now()) == Freshness::Current;
    let rights = call.rights();
    let mut found = Vec::new();
    for asked in topics {
        let topic = directory::topic_named(&rights.image, &asked.name);
        let is_internal = topic.is_some_and(|topic| topic.internal);
        let is_allowed = match call.version {
            BROKER_FORMAT_FROM.. => !is_internal || *asked.name == *OFFSETS_TOPIC,
            _ => !is_internal && rights.may(Operation::Write, ResourceType::Topic, &asked.name),
        };
        found.extend(asked.partitions.iter().map(|index| match topic {
            _ if !is_allowed => Err(ErrorCode::TopicAuthorizationFailed),
            // A mirror takes no marker, so a transaction that had joined one could never end.
            Some(topic) if rights.image.links.mirror(topic.id).is_some() => match is_current {
                true => Err(ErrorCode::PolicyViolation),
                // The mirror may have been promoted. Clients retry this code.
                false => Err(ErrorCode::UnknownTopicOrPartition),
            },
            Some(topic) if directory::partition(topic, *index).is_some() => {
                Ok((topic.name.clone(), *index))
            }
            _ => Err(ErrorCode::UnknownTopicOrPartition),
        }));
    }
    found
}

/// `codes` has one code for each partition, in the order of the request.
fn results(
    topics: &[AddPartitionsToTxnTopic],
    mut codes: impl Iterator<Item = ErrorCode>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let results = topics.iter().map(|topic| {
        let partitions = topic
            .partitions
            .iter()
            .zip(&mut codes)
            .map(|(index, code)| AddPartitionsToTxnPartitionResult {
                partition_index: *index,
                partition_error_code: code.code(),
            });
        AddPartitionsToTxnTopicResult {
            name: topic.name.clone(),
            results_by_partition: partitions.collect(),
        }
    });
    results.collect()
}
