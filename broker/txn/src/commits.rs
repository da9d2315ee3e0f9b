//! Finds the transactions that a copy of `__transaction_state` has decided to commit, without a coordinator.

use std::collections::BTreeMap;

use broker_coordinator::runtime::Unreadable;
use broker_coordinator_machine::txn::{Partition, Status, Transaction, TransactionalId};
use model::batch::Batch;
use model::batch::txn::Producer;

use crate::record;

/// The committed transactions whose markers may be missing. Any other transaction that is open in a partition is
/// undecided or aborted.
#[derive(Debug, Default)]
pub struct Commits(BTreeMap<TransactionalId, Transaction>);

impl Commits {
    /// Takes in the next batch of a partition of the topic.
    ///
    /// # Errors
    /// A record cannot be decoded.
    pub fn load(&mut self, batch: &Batch) -> Result<(), Unreadable> {
        for stored in batch.records().filter(|_| !batch.header.is_control()) {
            let (id, transaction) = record::decode(&stored?)?;
            match transaction.filter(|of| of.status == Status::PrepareCommit) {
                Some(transaction) => self.0.insert(id, transaction),
                None => self.0.remove(&id),
            };
        }
        Ok(())
    }

    /// Whether the transaction that `producer` has open in `partition` is committed.
    pub fn has(&self, producer: Producer, partition: &Partition) -> bool {
        self.0.values().any(|of| {
            // The decision has raised the epoch under version 2.
            let epoch = of.producer.epoch.saturating_sub(of.is_version_2.into());
            (of.producer.id, epoch) == (producer.id, producer.epoch)
                && of.partitions.contains(partition)
        })
    }
}

#[cfg(test)]
mod tests {
    use model::batch::Builder;

    use super::*;

    /// The record of the id `t`, whose producer 7 has epoch 4 and partition 0 of `a`.
    fn batch(status: Status, is_version_2: bool) -> Batch {
        let transaction = Transaction {
            producer: Producer { id: 7, epoch: 4 },
            previous_id: None,
            next_id: None,
            last_epoch: None,
            timeout_ms: 1,
            status,
            partitions: [("a".into(), 0)].into(),
            start_ms: 0,
            update_ms: 0,
            is_version_2,
        };
        let (key, value) = record::encode("t", Some(&transaction)).unwrap();
        let mut builder = Builder::default();
        builder.push(0, Some(&key), value.as_deref());
        Batch::parse(&builder.build().unwrap()).unwrap()
    }

    #[test]
    fn only_the_transaction_of_the_newest_prepared_commit_is_committed() {
        let mut commits = Commits::default();
        for (status, is_version_2, committed) in [
            (Status::Ongoing, false, None),
            (Status::PrepareCommit, false, Some(4)),
            (Status::CompleteCommit, false, None),
            (Status::PrepareCommit, true, Some(3)),
            (Status::PrepareAbort, true, None),
        ] {
            commits.load(&batch(status, is_version_2)).unwrap();
            let has =
                |id, epoch, number| commits.has(Producer { id, epoch }, &("a".into(), number));
            let epochs: Vec<i16> = (0..9).filter(|epoch| has(7, *epoch, 0)).collect();
            assert_eq!(epochs, Vec::from_iter(committed), "{status:?}");
            assert!(!(0..9).any(|epoch| has(8, epoch, 0) || has(7, epoch, 1)));
        }
    }
}
