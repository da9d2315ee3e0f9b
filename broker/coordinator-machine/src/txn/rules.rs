//! The transitions of one transactional id. No rule is called while its markers are being written.

use std::collections::BTreeSet;

use model::batch::txn::Producer;

use super::{EPOCH_MAX, Error, Partition, Status, Transaction};

impl Transaction {
    /// The state after the first `InitProducerId` of an id.
    pub(super) fn new(producer_id: i64, timeout_ms: i32, now_ms: i64) -> Self {
        Self {
            producer: Producer {
                id: producer_id,
                epoch: 0,
            },
            previous_id: None,
            next_id: None,
            last_epoch: None,
            timeout_ms,
            status: Status::Empty,
            partitions: BTreeSet::new(),
            start_ms: -1,
            update_ms: now_ms,
            is_version_2: false,
        }
    }

    /// Refuses a recovering producer whose id is neither the current one nor the one that just ran out of epochs.
    pub(super) fn check_id(&self, current: Option<Producer>) -> Result<(), Error> {
        let is_known = current.is_none_or(|current| {
            current.id == self.producer.id
                || (Some(current.id) == self.previous_id && current.epoch >= EPOCH_MAX)
        });
        is_known.then_some(()).ok_or(Error::Fenced)
    }

    /// Gives an idle id its next epoch, or a new producer id when the epochs have run out.
    pub(super) fn init(
        &mut self,
        current: Option<Producer>,
        fresh_id: i64,
        timeout_ms: i32,
    ) -> Result<(), Error> {
        let given = current.map(|current| current.epoch);
        let raises = given.is_none_or(|epoch| epoch == self.producer.epoch);
        if !raises && given != self.last_epoch {
            return Err(Error::Fenced);
        }
        if self.producer.epoch > EPOCH_MAX || (raises && self.producer.epoch == EPOCH_MAX) {
            self.rotate(fresh_id);
        } else if raises {
            self.producer.epoch += 1;
        }
        self.last_epoch = given;
        (self.status, self.start_ms, self.timeout_ms) = (Status::Empty, -1, timeout_ms);
        Ok(())
    }

    /// Whether the coordinator aborted this producer's transaction in its last epoch, and so gave it no next id.
    pub(super) fn has_timed_out_last_epoch(&self, producer: Producer) -> bool {
        self.status == Status::CompleteAbort
            && self.producer.epoch > EPOCH_MAX
            && (producer.id, producer.epoch) == (self.producer.id, EPOCH_MAX)
    }

    pub(super) fn rotate(&mut self, id: i64) {
        self.previous_id = Some(self.producer.id);
        self.producer = Producer { id, epoch: 0 };
    }

    pub(super) fn check_producer(&self, producer: Producer) -> Result<(), Error> {
        if producer.id != self.producer.id {
            return Err(Error::UnknownProducer);
        }
        if producer.epoch != self.producer.epoch || producer.epoch > EPOCH_MAX {
            return Err(Error::Fenced);
        }
        Ok(())
    }

    pub(super) fn add(&mut self, partitions: Vec<Partition>, is_version_2: bool, now_ms: i64) {
        if self.status != Status::Ongoing {
            (self.status, self.start_ms) = (Status::Ongoing, now_ms);
        }
        self.partitions.extend(partitions);
        self.is_version_2 = is_version_2;
    }

    /// Whether `EndTxn` of version 1 ends a transaction. False for the retry of a request that has ended one.
    pub(super) fn check_end_v1(&self, producer: Producer, is_commit: bool) -> Result<bool, Error> {
        self.check_producer(producer)?;
        match (self.status, is_commit) {
            (Status::Ongoing, _) => Ok(true),
            (Status::CompleteCommit, true) | (Status::CompleteAbort, false) => Ok(false),
            _ => Err(Error::InvalidState),
        }
    }

    /// As [`Self::check_end_v1`] for version 2. There a retry has the epoch before the current one, and an abort is valid
    /// without a transaction: the producer may not know whether its first batch has opened one.
    pub(super) fn check_end_v2(&self, producer: Producer, is_commit: bool) -> Result<bool, Error> {
        let was_rotated = Some(producer.id) == self.previous_id
            && producer.epoch == EPOCH_MAX
            && self.producer.epoch == 0;
        let was_raised = producer.id == self.producer.id
            && producer.epoch < EPOCH_MAX
            && producer.epoch + 1 == self.producer.epoch;
        if was_rotated || was_raised {
            return match (self.status, is_commit) {
                (Status::CompleteCommit, true) | (Status::CompleteAbort, false) => Ok(false),
                (Status::CompleteCommit | Status::CompleteAbort, _) => Err(Error::InvalidState),
                _ => Err(Error::Fenced),
            };
        }
        self.check_producer(producer)?;
        if is_commit && self.status != Status::Ongoing {
            return Err(Error::InvalidState);
        }
        Ok(true)
    }

    /// Decides the transaction. `fresh_id` replaces the producer id afterwards, if the raise uses up its epochs.
    pub(super) fn prepare(
        &mut self,
        is_commit: bool,
        raises_epoch: bool,
        fresh_id: Option<i64>,
        now_ms: i64,
    ) {
        if self.status != Status::Ongoing {
            self.start_ms = now_ms;
        }
        self.status = if is_commit {
            Status::PrepareCommit
        } else {
            Status::PrepareAbort
        };
        self.is_version_2 = raises_epoch;
        if raises_epoch {
            self.last_epoch = Some(self.producer.epoch);
            self.producer.epoch = self.producer.epoch.saturating_add(1);
            self.next_id = fresh_id.filter(|_| self.producer.epoch > EPOCH_MAX);
        }
    }

    /// The id and the epoch of the producer's next transaction.
    pub(super) fn next_producer(&self) -> Producer {
        self.next_id
            .map_or(self.producer, |id| Producer { id, epoch: 0 })
    }

    pub(super) fn complete(&mut self) {
        self.status = match self.status {
            Status::PrepareCommit => Status::CompleteCommit,
            _ => Status::CompleteAbort,
        };
        self.partitions.clear();
        if let Some(id) = self.next_id.take() {
            self.rotate(id);
        }
    }

    /// The time at which the coordinator aborts the open transaction.
    pub(super) fn timeout_at_ms(&self) -> Option<i64> {
        (self.status == Status::Ongoing)
            .then(|| self.start_ms.saturating_add(self.timeout_ms.into()))
    }
}
