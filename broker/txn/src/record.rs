//! The records of `__transaction_state`, with Kafka's own keys and values, so that its tools read them.

use std::sync::Arc;

use broker_coordinator::runtime::{Unreadable, prefixed};
use broker_coordinator_machine::txn::{Status, Transaction, TransactionalId};
use bytes::Bytes;
use kafka_wire::messages::transaction_log_record::{Key, PartitionsSchema, Value};
use kafka_wire::{EncodeError, Str};
use model::batch::Record;
use model::batch::txn::Producer;

const KEY_VERSION: i16 = 0;
const VALUE_VERSION: i16 = 1;

/// The key, and the value unless the id is removed.
pub(crate) fn encode(
    id: &str,
    transaction: Option<&Transaction>,
) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    let key = Key {
        transactional_id: Str::from(id),
    };
    let value = transaction
        .map(|transaction| prefixed::encode(VALUE_VERSION, &value(transaction), VALUE_VERSION));
    Ok((
        prefixed::encode(KEY_VERSION, &key, KEY_VERSION)?,
        value.transpose()?,
    ))
}

pub(crate) fn decode(
    record: &Record,
) -> Result<(TransactionalId, Option<Transaction>), Unreadable> {
    let key: Key = prefixed::decode(record.key.clone().ok_or("the record has no key")?)?;
    let value = record.value.clone().map(prefixed::decode).transpose()?;
    Ok((
        (*key.transactional_id).into(),
        value.map(transaction).transpose()?,
    ))
}

fn value(transaction: &Transaction) -> Value {
    let mut topics: Vec<PartitionsSchema> = Vec::new();
    for (topic, partition) in &transaction.partitions {
        match topics.last_mut() {
            Some(last) if *last.topic == **topic => last.partition_ids.push(*partition),
            _ => topics.push(PartitionsSchema {
                topic: Str::from(&**topic),
                partition_ids: vec![*partition],
            }),
        }
    }
    Value {
        producer_id: transaction.producer.id,
        previous_producer_id: transaction.previous_id.unwrap_or(-1),
        next_producer_id: transaction.next_id.unwrap_or(-1),
        producer_epoch: transaction.producer.epoch,
        next_producer_epoch: -1,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.status as i8,
        transaction_partitions: (transaction.status != Status::Empty).then_some(topics),
        transaction_last_update_timestamp_ms: transaction.update_ms,
        transaction_start_timestamp_ms: transaction.start_ms,
        client_transaction_version: if transaction.is_version_2 { 2 } else { 0 },
    }
}

fn transaction(value: Value) -> Result<Transaction, Unreadable> {
    let code = value.transaction_status;
    let status = Status::ALL.into_iter().find(|status| *status as i8 == code);
    let partitions = value
        .transaction_partitions
        .into_iter()
        .flatten()
        .flat_map(|of| {
            let topic: Arc<str> = (*of.topic).into();
            of.partition_ids
                .into_iter()
                .map(move |partition| (Arc::clone(&topic), partition))
        });
    Ok(Transaction {
        producer: Producer {
            id: value.producer_id,
            epoch: value.producer_epoch,
        },
        previous_id: Some(value.previous_producer_id).filter(|id| *id >= 0),
        next_id: Some(value.next_producer_id).filter(|id| *id >= 0),
        last_epoch: None,
        timeout_ms: value.transaction_timeout_ms,
        status: status.ok_or_else(|| format!("transaction status {code} is not known"))?,
        partitions: partitions.collect(),
        start_ms: value.transaction_start_timestamp_ms,
        update_ms: value.transaction_last_update_timestamp_ms,
        is_version_2: value.client_transaction_version >= 2,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_is_read_as_it_was_written() {
        let transaction = Transaction {
            producer: Producer {
                id: 7,
                epoch: i16::MAX,
            },
            previous_id: Some(3),
            next_id: Some(9),
            last_epoch: None,
            timeout_ms: 60_000,
            status: Status::PrepareCommit,
            partitions: [("a".into(), 0), ("a".into(), 2), ("b".into(), 1)].into(),
            start_ms: 10,
            update_ms: 20,
            is_version_2: true,
        };
        for written in [Some(transaction), None] {
            let (key, value) = encode("id", written.as_ref()).unwrap();
            assert_eq!(key[..], *b"\0\0\0\x02id");
            let record = Record {
                offset: model::Offset(0),
                timestamp: 0,
                key: Some(key),
                value,
                headers: Vec::new(),
            };
            assert_eq!(decode(&record).unwrap(), ("id".into(), written));
        }
    }
}
