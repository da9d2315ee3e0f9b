//! All transactional ids of one partition, with their deadlines, their waiting requests and their memory bound.

use std::collections::{BTreeMap, BTreeSet};

use model::batch::txn::Producer;

use super::packed::Packed;
use super::{
    Command, Config, Error, Outcome, Output, Partition, Reply, Status, Transaction,
    TransactionalId, WAIT_MAX_MS,
};
use crate::Ticket;

/// The memory of an id beside its name, and of a partition beside its topic's name.
const ID_BYTES: usize = 256;
const PARTITION_BYTES: usize = 64;
/// An id must have been idle this long before it gives way to another.
const EVICT_AFTER_MS: i64 = 15 * 60 * 1000;
/// Beyond this fraction of the memory, the ids that have been idle longest are packed.
const UNPACKED_SHARE: usize = 16;
/// Requests that wait for the markers of one id.
const WAITING_MAX: usize = 64;

#[derive(Debug)]
pub struct State {
    config: Config,
    transactions: BTreeMap<TransactionalId, Transaction>,
    /// Of `transactions`.
    bytes: usize,
    /// Idle ids that are in none of the other fields.
    packed: Packed,
    /// Open transactions by the time at which they time out.
    timeouts: BTreeSet<(i64, TransactionalId)>,
    /// Idle ids by their last change.
    idle: BTreeSet<(i64, TransactionalId)>,
    /// Requests for ids whose markers are being written, with the end of their wait.
    waiting: BTreeMap<TransactionalId, (i64, Vec<(Ticket, Command)>)>,
    wait_ends: BTreeSet<(i64, TransactionalId)>,

    outputs: Vec<Output>,
}

impl State {
    pub fn new(config: Config) -> Self {
        Self {
            config,
            transactions: BTreeMap::new(),
            bytes: 0,
            packed: Packed::default(),
            timeouts: BTreeSet::new(),
            idle: BTreeSet::new(),
            waiting: BTreeMap::new(),
            wait_ends: BTreeSet::new(),

            outputs: Vec::new(),
        }
    }

    /// Takes in a record from the log.
    pub fn apply(&mut self, id: &TransactionalId, transaction: Option<Transaction>) {
        self.remove(id).or_else(|| self.packed.remove(id));
        if let Some(transaction) = transaction {
            self.insert(id, transaction);
        }
        self.pack(id);
    }

    /// The log is loaded. Sends the markers of every decided transaction again.
    pub fn lead(&mut self) {
        let prepared = self
            .transactions
            .iter()
            .filter(|(_, t)| t.status.is_prepared());
        self.outputs
            .extend(prepared.map(|(id, transaction)| mark(id, transaction)));
    }

    /// The effects since the last call, in order.
    pub fn outputs(&mut self) -> impl Iterator<Item = Output> {
        self.outputs.drain(..)
    }

    pub fn run(&mut self, id: &TransactionalId, ticket: Ticket, command: Command, now_ms: i64) {
        if !self.transactions.contains_key(id)
            && let Some(idle) = self.packed.remove(id)
        {
            self.insert(id, idle);
        }
        self.pack(id);
        let is_prepared = self
            .transactions
            .get(id)
            .is_some_and(|t| t.status.is_prepared());
        let result = match command {
            Command::Marked if is_prepared => return self.complete(id, now_ms),
            Command::Marked => return,
            Command::Abort { start_ms } => self.abort(id, start_ms, now_ms),
            // A delayed copy must not wait: it would end the transaction that an earlier waiting request opens.
            Command::End {
                is_version_2: false,
                ..
            } if is_prepared => Err(Error::Concurrent),
            command if is_prepared => return self.wait(id, ticket, command, now_ms),
            Command::Init {
                timeout_ms,
                current,
                fresh_id,
            } => self.init(id, timeout_ms, current, fresh_id, now_ms),
            Command::Add {
                producer,
                partitions,
                is_version_2,
            } => self.add(id, producer, partitions, is_version_2, now_ms),
            Command::Verify {
                producer,
                partitions,
            } => self.current(id, producer).map(|transaction| {
                Reply::Verified(
                    partitions
                        .iter()
                        .map(|p| transaction.partitions.contains(p))
                        .collect(),
                )
            }),
            Command::End {
                producer,
                is_commit,
                is_version_2,
                fresh_id,
            } => self.end(id, producer, (is_commit, is_version_2), fresh_id, now_ms),
        };
        self.outputs.push(Output::Reply(ticket, result));
    }

    pub fn next_deadline_ms(&self) -> Option<i64> {
        let firsts = [self.timeouts.first(), self.wait_ends.first()];
        firsts.into_iter().flatten().map(|(at_ms, _)| *at_ms).min()
    }

    /// Aborts the transactions that have timed out, and refuses the requests that have waited too long.
    pub fn elapse(&mut self, now_ms: i64) {
        let first_due = |set: &BTreeSet<(i64, TransactionalId)>| {
            set.first()
                .filter(|(at_ms, _)| *at_ms <= now_ms)
                .map(|(_, id)| id.clone())
        };
        while let Some(id) = first_due(&self.timeouts) {
            self.outputs.push(Output::Ended(Outcome::TimedOut));
            self.decide(&id, (false, true), None, now_ms);
        }
        while let Some(id) = first_due(&self.wait_ends) {
            for (ticket, _) in self.take_waiting(&id) {
                self.outputs
                    .push(Output::Reply(ticket, Err(Error::Concurrent)));
            }
        }
    }

    /// Removes the ids that have been idle for `transactional.id.expiration.ms`.
    pub fn expire(&mut self, now_ms: i64) {
        let since_ms = now_ms.saturating_sub(self.config.id_expiration_ms);
        let expired = self.packed.expire(since_ms).into_iter();
        self.outputs
            .extend(expired.map(|id| Output::Record(id, None)));
        while let Some((_, id)) = self
            .idle
            .first()
            .filter(|(at_ms, _)| *at_ms <= since_ms)
            .cloned()
        {
            self.remove(&id);
            self.outputs.push(Output::Record(id, None));
        }
    }

    /// The memory that counts against [`Config::bytes_max`].
    pub fn bytes(&self) -> usize {
        self.bytes + self.packed.bytes()
    }

    pub fn get(&self, id: &str) -> Option<Transaction> {
        self.transactions
            .get(id)
            .cloned()
            .or_else(|| self.packed.get(id))
    }

    pub fn all(&self) -> impl Iterator<Item = (TransactionalId, Transaction)> {
        let unpacked = self.transactions.iter();
        let unpacked = unpacked.map(|(id, transaction)| (id.clone(), transaction.clone()));
        unpacked.chain(self.packed.all())
    }

    /// `None` if the lines of this list would not fit [`Config::bytes_max`]. All ids fit while none is packed.
    pub fn bounded<T>(&self, lines: impl Iterator<Item = T>) -> Option<Vec<T>> {
        let lines_max = (self.config.bytes_max / ID_BYTES).max(self.transactions.len());
        let lines = Vec::from_iter(lines.take(lines_max + 1));
        (lines.len() <= lines_max).then_some(lines)
    }

    fn init(
        &mut self,
        id: &TransactionalId,
        timeout_ms: i32,
        current: Option<Producer>,
        fresh_id: i64,
        now_ms: i64,
    ) -> Result<Reply, Error> {
        if !(1..=self.config.timeout_max_ms).contains(&timeout_ms) {
            return Err(Error::InvalidTimeout);
        }
        let transaction = match self.transactions.get(id) {
            None => {
                self.make_room(id, ID_BYTES + id.len(), now_ms)?;
                Transaction::new(fresh_id, timeout_ms, now_ms)
            }
            Some(known) if known.status == Status::Ongoing => {
                known.check_id(current)?;
                self.outputs.push(Output::Ended(Outcome::Fenced));
                self.decide(id, (false, true), None, now_ms);
                return Err(Error::Concurrent);
            }
            Some(known) => {
                known.check_id(current)?;
                let mut next = known.clone();
                next.init(current, fresh_id, timeout_ms)?;
                next
            }
        };
        let producer = transaction.producer;
        self.remove(id);
        self.store(id, transaction, now_ms);
        Ok(Reply::Producer(producer))
    }

    fn add(
        &mut self,
        id: &TransactionalId,
        producer: Producer,
        mut partitions: Vec<Partition>,
        is_version_2: bool,
        now_ms: i64,
    ) -> Result<Reply, Error> {
        let known = self.current(id, producer)?;
        partitions.retain(|partition| !known.partitions.contains(partition));
        if known.status != Status::Ongoing || !partitions.is_empty() {
            self.make_room(id, partitions.iter().map(partition_bytes).sum(), now_ms)?;
            let mut transaction = self.remove(id).ok_or(Error::UnknownProducer)?;
            transaction.add(partitions, is_version_2, now_ms);
            self.store(id, transaction, now_ms);
        }
        Ok(Reply::Producer(producer))
    }

    fn end(
        &mut self,
        id: &TransactionalId,
        producer: Producer,
        (is_commit, is_version_2): (bool, bool),
        fresh_id: Option<i64>,
        now_ms: i64,
    ) -> Result<Reply, Error> {
        let known = self.transactions.get(id).ok_or(Error::UnknownProducer)?;
        if let Some(fresh_id) = fresh_id
            .filter(|_| is_version_2 && !is_commit && known.has_timed_out_last_epoch(producer))
        {
            let mut transaction = self.remove(id).ok_or(Error::UnknownProducer)?;
            transaction.rotate(fresh_id);
            let next = transaction.producer;
            self.store(id, transaction, now_ms);
            return Ok(Reply::Producer(next));
        }
        let ends = match is_version_2 {
            true => known.check_end_v2(producer, is_commit)?,
            false => known.check_end_v1(producer, is_commit)?,
        };
        if ends {
            let outcome = if is_commit {
                Outcome::Committed
            } else {
                Outcome::Aborted
            };
            self.outputs.push(Output::Ended(outcome));
            self.decide(id, (is_commit, is_version_2), fresh_id, now_ms);
        }
        let next = self.transactions.get(id).map(Transaction::next_producer);
        next.map(Reply::Producer).ok_or(Error::UnknownProducer)
    }

    fn abort(&mut self, id: &TransactionalId, start_ms: i64, now_ms: i64) -> Result<Reply, Error> {
        let open = self
            .get(id)
            .filter(|known| known.status == Status::Ongoing && known.start_ms == start_ms);
        let producer = open.ok_or(Error::InvalidState)?.producer;
        self.outputs.push(Output::Ended(Outcome::Aborted));
        self.decide(id, (false, true), None, now_ms);
        Ok(Reply::Producer(producer))
    }

    fn current(&self, id: &str, producer: Producer) -> Result<&Transaction, Error> {
        let transaction = self.transactions.get(id).ok_or(Error::UnknownProducer)?;
        transaction.check_producer(producer)?;
        Ok(transaction)
    }

    fn decide(
        &mut self,
        id: &TransactionalId,
        (is_commit, raises_epoch): (bool, bool),
        fresh_id: Option<i64>,
        now_ms: i64,
    ) {
        let Some(mut transaction) = self.remove(id) else {
            return;
        };
        transaction.prepare(is_commit, raises_epoch, fresh_id, now_ms);
        let markers = (!transaction.partitions.is_empty()).then(|| mark(id, &transaction));
        if markers.is_none() {
            transaction.complete();
        }
        self.store(id, transaction, now_ms);
        self.outputs.extend(markers);
    }

    fn complete(&mut self, id: &TransactionalId, now_ms: i64) {
        if let Some(mut transaction) = self.remove(id) {
            transaction.complete();
            self.store(id, transaction, now_ms);
        }
        for (ticket, command) in self.take_waiting(id) {
            self.run(id, ticket, command, now_ms);
        }
    }

    fn wait(&mut self, id: &TransactionalId, ticket: Ticket, command: Command, now_ms: i64) {
        let (until_ms, requests) = self
            .waiting
            .entry(id.clone())
            .or_insert((now_ms + WAIT_MAX_MS, Vec::new()));
        self.wait_ends.insert((*until_ms, id.clone()));
        if requests.len() < WAITING_MAX {
            requests.push((ticket, command));
        } else {
            self.outputs
                .push(Output::Reply(ticket, Err(Error::Concurrent)));
        }
    }

    fn take_waiting(&mut self, id: &TransactionalId) -> Vec<(Ticket, Command)> {
        let Some((until_ms, requests)) = self.waiting.remove(id) else {
            return Vec::new();
        };
        self.wait_ends.remove(&(until_ms, id.clone()));
        requests
    }

    /// Packs idle ids, and then expires long idle ones early, until `bytes` more fit.
    fn make_room(&mut self, asking: &str, bytes: usize, now_ms: i64) -> Result<(), Error> {
        while self.bytes().saturating_add(bytes) > self.config.bytes_max {
            if bytes > self.config.bytes_max {
                return Err(Error::Full);
            }
            if self.pack_oldest(asking) {
                continue;
            }
            let oldest = self.packed.oldest();
            let oldest = oldest.filter(|(at_ms, _)| *at_ms <= now_ms - EVICT_AFTER_MS);
            let (_, id) = oldest.ok_or(Error::Full)?;
            self.packed.remove(&id);
            self.outputs
                .extend([Output::Record(id, None), Output::Evicted]);
        }
        Ok(())
    }

    fn pack(&mut self, except: &str) {
        let idle_max = self.config.bytes_max / UNPACKED_SHARE / ID_BYTES;
        while self.idle.len() > idle_max && self.pack_oldest(except) {}
    }

    fn pack_oldest(&mut self, except: &str) -> bool {
        let oldest = self.idle.iter().find(|(_, id)| **id != *except);
        let Some((_, id)) = oldest.cloned() else {
            return false;
        };
        let idle = self.remove(&id);
        idle.map(|idle| self.packed.insert(id, idle)).is_some()
    }

    /// Inserts a changed state, and asks for its record.
    fn store(&mut self, id: &TransactionalId, mut transaction: Transaction, now_ms: i64) {
        transaction.update_ms = now_ms;
        self.outputs
            .push(Output::Record(id.clone(), Some(transaction.clone())));
        self.insert(id, transaction);
    }

    fn insert(&mut self, id: &TransactionalId, transaction: Transaction) {
        self.bytes += bytes(id, &transaction);
        if let Some(at_ms) = transaction.timeout_at_ms() {
            self.timeouts.insert((at_ms, id.clone()));
        } else if transaction.status.is_idle() {
            self.idle.insert((transaction.update_ms, id.clone()));
        }
        self.transactions.insert(id.clone(), transaction);
    }

    fn remove(&mut self, id: &TransactionalId) -> Option<Transaction> {
        let transaction = self.transactions.remove(id)?;
        self.bytes -= bytes(id, &transaction);
        match transaction.timeout_at_ms() {
            Some(at_ms) => self.timeouts.remove(&(at_ms, id.clone())),
            None => self.idle.remove(&(transaction.update_ms, id.clone())),
        };
        Some(transaction)
    }
}

fn mark(id: &TransactionalId, transaction: &Transaction) -> Output {
    Output::Mark {
        id: id.clone(),
        producer: transaction.producer,
        is_commit: transaction.status == Status::PrepareCommit,
        raises_epoch: transaction.is_version_2,
        partitions: transaction.partitions.iter().cloned().collect(),
    }
}

fn bytes(id: &str, transaction: &Transaction) -> usize {
    ID_BYTES
        + id.len()
        + transaction
            .partitions
            .iter()
            .map(partition_bytes)
            .sum::<usize>()
}

fn partition_bytes((topic, _): &Partition) -> usize {
    PARTITION_BYTES + topic.len()
}
