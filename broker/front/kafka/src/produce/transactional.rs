//! Checks the transactional batches of a produce request with their coordinator (KIP-890).
//!
//! The coordinator is asked once for all partitions in which the transaction is not open yet. A batch that continues an
//! open transaction needs no such call.

use std::collections::HashMap;

use broker_coordinator_machine::txn::{Error, Partition};
use broker_partition::{Origin, Role};
use broker_txn::Failed as NotJoined;
use kafka_wire::ErrorCode;
use kafka_wire::messages::produce::Request;
use machine::access::acl::{Operation, ResourceType};
use machine::replica::transactions::Verification;
use model::TopicPartition;
use model::batch::Header;
use model::batch::txn::Producer;
use tokio::sync::MutexGuard;

use super::Failed;
use crate::dispatch::Call;
use crate::groups::shared;
use crate::session::Rights;
use crate::{directory, error_code, transactions};

const ABORTABLE_FROM: i16 = 11;
const VERSION_2_FROM: i16 = 12;
const UNANSWERED: Origin = Origin::Opening(Verification::Unanswered);

/// The results for the partitions of one request.
#[derive(Default)]
pub(super) struct Verified<'a> {
    by_partition: HashMap<TopicPartition, Result<Origin, Failed>>,
    /// The client may write with its transactional id.
    is_authorized: bool,
    /// The connection's later batches wait until this request is answered.
    _turn: Option<MutexGuard<'a, ()>>,
}

impl Verified<'_> {
    /// The origin with which a transactional batch is appended.
    pub(super) fn origin(&self, partition: TopicPartition) -> Result<Origin, Failed> {
        match self.by_partition.get(&partition) {
            Some(result) => result.clone(),
            // The partition or its ACL has appeared since the check. The client retries.
            None if self.is_authorized => Ok(UNANSWERED),
            None => Err(Failed::code(ErrorCode::TransactionalIdAuthorizationFailed)),
        }
    }
}

/// A transactional batch for a partition that exists, and to which the client may write.
struct Batch {
    target: TopicPartition,
    partition: Partition,
    producer: Producer,
}

/// An error holds for the whole request.
pub(super) async fn verify<'a>(request: &Request, call: &'a Call) -> Result<Verified<'a>, Failed> {
    let mut verified = Verified::default();
    let Some(id) = &request.transactional_id else {
        return Ok(verified);
    };
    let rights = call.rights();
    let Some(batches) = transactional_batches(request, &rights) else {
        return Ok(verified);
    };
    if !rights.image.has_transactions()
        || !rights.may(Operation::Write, ResourceType::TransactionalId, id)
    {
        return Err(Failed::code(ErrorCode::TransactionalIdAuthorizationFailed));
    }
    verified.is_authorized = true;
    let Some(producer) = batches.first().map(|batch| batch.producer) else {
        return Ok(verified);
    };
    if producer.id < 0 || batches.iter().any(|batch| batch.producer != producer) {
        return Err(Failed::code(ErrorCode::InvalidProducerIdMapping));
    }
    let turn = call.client.session.transaction_turn.lock().await;
    let adds = call.version >= VERSION_2_FROM;
    let (mut asked, mut partitions) = (Vec::new(), Vec::new());
    for batch in batches {
        let replica = call.front.roster.get(batch.target);
        if replica
            .as_ref()
            .is_some_and(|replica| replica.is_in_transaction(producer))
        {
            verified
                .by_partition
                .insert(batch.target, Ok(Origin::Client));
            continue;
        }
        let leading = replica
            .map(|replica| replica.status())
            .filter(|status| status.role == Role::Leader);
        let verification = match leading {
            None => Verification::Unanswered,
            Some(_) if adds => Verification::Added,
            Some(_) if !transactions::verifies(&call.front, &rights.image) => Verification::Skipped,
            Some(status) => Verification::Confirmed {
                leader_epoch: status.leader_epoch,
                log_end: status.log_end,
            },
        };
        verified
            .by_partition
            .insert(batch.target, Ok(Origin::Opening(verification)));
        if !matches!(
            verification,
            Verification::Unanswered | Verification::Skipped
        ) {
            asked.push(batch.target);
            partitions.push(batch.partition);
        }
    }
    if asked.is_empty() {
        return Ok(verified);
    }
    let joined = call
        .front
        .transactions
        .join(shared(id), producer, adds, partitions)
        .await;
    for (n, target) in asked.into_iter().enumerate() {
        let is_member = joined.as_ref().map(|joined| joined.get(n) == Some(&true));
        if let Some(instead) = unless_joined(is_member, call.version) {
            verified.by_partition.insert(target, instead);
        }
    }
    Ok(Verified {
        _turn: Some(turn),
        ..verified
    })
}

/// The result for a partition that the coordinator has not confirmed as a member of the transaction.
fn unless_joined(
    is_member: Result<bool, &NotJoined>,
    version: i16,
) -> Option<Result<Origin, Failed>> {
    Some(match is_member {
        Ok(true) => return None,
        Ok(false) if version >= ABORTABLE_FROM => {
            Err(Failed::code(ErrorCode::TransactionAbortable))
        }
        Ok(false) => Err(Failed {
            at_log: false,
            ..broker_partition::AppendError::NotInTransaction.into()
        }),
        Err(NotJoined::Unavailable(_) | NotJoined::Refused(Error::Concurrent)) => Ok(UNANSWERED),
        Err(refused) => Err(Failed {
            message: matches!(refused, NotJoined::Refused(Error::Full))
                .then(|| refused.to_string()),
            ..Failed::code(error_code::transaction(refused, false))
        }),
    })
}

/// `None` if the request has no transactional batch at all.
fn transactional_batches(request: &Request, rights: &Rights) -> Option<Vec<Batch>> {
    let mut batches: Option<Vec<Batch>> = None;
    for asked in &request.topic_data {
        let topic = directory::topic(&rights.image, &asked.name, asked.topic_id);
        let topic = topic.filter(|topic| {
            // A mirror takes no marker, so a transaction that had joined one could never end.
            !topic.internal
                && rights.image.links.mirror(topic.id).is_none()
                && rights.has(Operation::Write, ResourceType::Topic, &topic.name)
        });
        for data in &asked.partition_data {
            let header = data
                .records
                .clone()
                .and_then(|records| Header::parse(&records.into_bytes()).ok());
            let Some(header) = header.filter(Header::is_transactional) else {
                continue;
            };
            let topic = topic.filter(|topic| directory::partition(topic, data.index).is_some());
            batches
                .get_or_insert_default()
                .extend(topic.map(|topic| Batch {
                    target: TopicPartition {
                        topic: topic.id,
                        partition: data.index,
                    },
                    partition: (topic.name.clone(), data.index),
                    producer: header.producer(),
                }));
        }
    }
    batches
}
