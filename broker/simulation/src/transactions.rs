//! A transactional producer with its coordinator, and a reader of committed records.
//!
//! The coordinator is the real state machine. Its log is taken as durable, and it fails over by loading that log. Batches and
//! markers cross the simulated network, and some batches arrive again much later.
//!
//! Checks: a reader sees a record exactly if its transaction was committed [I4], and no transaction stays open [I12].

use std::collections::{BTreeMap, BTreeSet};

use broker_coordinator_machine::Ticket;
use broker_coordinator_machine::txn::{self, Command, Outcome, Output, Reply, State, Transaction};
use machine::replica::transactions::{Verification, Writer};
use machine::replica::{Ack, Refusal};
use model::batch::txn::{Committed, Marker, Producer};
use model::batch::{self, Batch, Builder};
use model::{Offset, TopicPartition};
use replica::Local;

use crate::Mutation;
use crate::dice::Dice;
use crate::event::{Attempt, Connection, Event, NodeId};
use crate::record::{self, Value, value};
use crate::world::World;

/// The producer index of the first transactor, in attempts and values.
pub(crate) const FIRST: usize = 100;
const RETRY_US: u64 = 300_000;
const TIMEOUT_MS: i32 = 2000;

pub(crate) struct Transactor {
    partition: TopicPartition,
    index: usize,
    is_version_2: bool,
    dice: Dice,
    coordinator: State,
    coordinator_epoch: i32,
    stored: Option<Transaction>,
    /// `None` until the producer has an epoch.
    producer: Option<Producer>,
    sequence: i32,
    /// The values of the open transaction.
    written: Vec<Value>,
    next_value: u64,
    /// The batch or the marker that is sent until it is acknowledged.
    pending: Option<Pending>,
    next_attempt: u64,
    committed: BTreeSet<Value>,
    read_from: Offset,
}

struct Pending {
    batch: Batch,
    marker: Option<Marker>,
    first_attempt: u64,
    send_at_us: u64,
}

fn coordinator() -> State {
    State::new(txn::Config {
        timeout_max_ms: TIMEOUT_MS,
        id_expiration_ms: i64::MAX,
        bytes_max: usize::MAX,
    })
}

impl Transactor {
    pub(crate) fn new(partition: TopicPartition, number: usize, mut dice: Dice) -> Self {
        Self {
            partition,
            index: FIRST + number,
            is_version_2: dice.chance(500),
            dice,
            coordinator: coordinator(),
            coordinator_epoch: 0,
            stored: None,
            producer: None,
            sequence: 0,
            written: Vec::new(),
            next_value: 0,
            pending: None,
            next_attempt: 0,
            committed: BTreeSet::new(),
            read_from: Offset(0),
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_none()
            && self
                .stored
                .as_ref()
                .is_none_or(|stored| stored.status.is_idle())
    }

    pub(crate) fn has_committed(&self, value: Value) -> bool {
        self.committed.contains(&value)
    }

    fn run(&mut self, command: Command, now_ms: i64) -> Option<Result<Reply, txn::Error>> {
        self.coordinator
            .run(&"id".into(), Ticket(0), command, now_ms);
        self.take_outputs()
    }

    fn take_outputs(&mut self) -> Option<Result<Reply, txn::Error>> {
        let mut reply = None;
        for output in self.coordinator.outputs().collect::<Vec<_>>() {
            match output {
                Output::Record(_, stored) => self.stored = stored,
                Output::Reply(_, result) => reply = Some(result),
                Output::Mark {
                    producer,
                    is_commit,
                    raises_epoch,
                    ..
                } => {
                    let marker = Marker {
                        producer,
                        is_commit,
                        coordinator_epoch: self.coordinator_epoch,
                        raises_epoch,
                    };
                    self.send(&marker.batch(1_700_000_000_000), Some(marker));
                }
                Output::Ended(Outcome::Committed) => self.committed.extend(self.written.drain(..)),
                Output::Ended(Outcome::Aborted) => self.written.clear(),
                Output::Ended(Outcome::Fenced | Outcome::TimedOut) => self.crash(),
                Output::Evicted => {}
            }
        }
        reply
    }

    fn send(&mut self, batch: &bytes::Bytes, marker: Option<Marker>) {
        let batch = Batch::parse(batch).unwrap();
        self.pending = Some(Pending {
            batch,
            marker,
            first_attempt: self.next_attempt,
            send_at_us: 0,
        });
    }

    /// The producer's process ends. Its successor begins with `InitProducerId`.
    fn crash(&mut self) {
        self.producer = None;
        self.written.clear();
        self.pending.take_if(|pending| pending.marker.is_none());
    }

    fn fail_over(&mut self) {
        self.coordinator = coordinator();
        self.coordinator_epoch += 1;
        let stored = self.stored.clone().map(|stored| Transaction {
            last_epoch: None,
            ..stored
        });
        self.coordinator.apply(&"id".into(), stored);
        self.coordinator.lead();
    }

    /// The producer's next request. It begins no transaction once the faults have ended.
    fn go_on(&mut self, is_rough: bool, now_ms: i64) {
        let Some(producer) = self.producer else {
            let init = Command::Init {
                timeout_ms: TIMEOUT_MS,
                current: None,
                fresh_id: 1000 + self.index as i64,
            };
            if let Some(Ok(Reply::Producer(producer))) = self.run(init, now_ms) {
                (self.producer, self.sequence) = (Some(producer), 0);
            }
            return;
        };
        if !self.written.is_empty() && (!is_rough || self.dice.chance(400)) {
            let end = Command::End {
                producer,
                is_commit: self.dice.chance(600),
                is_version_2: self.is_version_2,
                fresh_id: None,
            };
            match self.run(end, now_ms) {
                Some(Ok(Reply::Producer(next))) if next != producer => {
                    (self.producer, self.sequence) = (Some(next), 0)
                }
                Some(Ok(_)) => {}
                _ => self.crash(),
            }
        } else if is_rough {
            if !self.is_version_2 {
                self.run(
                    Command::Add {
                        producer,
                        partitions: vec![("t".into(), 0)],
                        is_version_2: false,
                    },
                    now_ms,
                );
            }
            let value = value(self.index, self.next_value);
            let mut builder = Builder::default()
                .producer(producer.id, producer.epoch, self.sequence)
                .transactional();
            record::push(&mut builder, value, 200);
            self.send(&builder.build().unwrap(), None);
            self.written.push(value);
            self.next_value += 1;
            self.sequence += 1;
        }
    }

    pub(crate) fn answered(
        &mut self,
        attempt: u64,
        outcome: &Result<Offset, Option<Refusal>>,
        now_ms: i64,
    ) {
        let Some(pending) = self
            .pending
            .as_ref()
            .filter(|pending| pending.first_attempt <= attempt)
        else {
            return;
        };
        match (outcome, pending.marker) {
            (Ok(_) | Err(Some(Refusal::StaleProducer { .. })), Some(_)) => {
                self.pending = None;
                self.run(Command::Marked, now_ms);
            }
            (Ok(_), None) => self.pending = None,
            (
                Err(Some(
                    Refusal::StaleProducer { .. }
                    | Refusal::OutOfOrder { .. }
                    | Refusal::NotInTransaction,
                )),
                None,
            ) => self.crash(),
            (Err(_), _) => {}
        }
    }

    /// Compares the records that a replica shows from `from` on with the coordinator's decisions. Returns the values that it
    /// shows, and the offset at which to read on.
    fn check(
        &self,
        local: &Local,
        from: Offset,
        mutation: Option<Mutation>,
    ) -> Result<(Vec<Value>, Offset), String> {
        let end = match mutation {
            Some(Mutation::ReadUndecided) => local.machine().high_watermark(),
            _ => local.last_stable_offset(),
        };
        let (mut shown, mut next) = (Vec::new(), from.max(local.reader().start_offset()));
        let runs = local
            .reader()
            .read_until(next, end, usize::MAX)
            .unwrap_or_default();
        let aborted = local
            .aborted()
            .overlapping(next..end)
            .map_err(|error| format!("[I14] {error}"))?;
        let filter = Committed::new(aborted);
        for batch in runs.into_iter().flat_map(|run| batch::split(run).unwrap()) {
            next = batch.header.next_offset();
            if !batch.header.is_transactional() {
                continue;
            }
            for (offset, value) in record::records(&batch) {
                let is_shown = filter.shows(&batch.header);
                if is_shown != self.committed.contains(&value) {
                    return Err(format!(
                        "[I4] {value:x} at {} {offset}: shown is {is_shown}",
                        self.partition
                    ));
                }
                shown.extend(is_shown.then_some(value));
            }
        }
        Ok((shown, next))
    }
}

impl World {
    pub(crate) fn now_ms(&self) -> i64 {
        i64::try_from(self.now_us / 1000).unwrap()
    }

    pub(crate) fn transact(&mut self, number: usize) {
        let (is_rough, now_ms) = (self.is_rough(), self.now_ms());
        let transactor = &mut self.transactors[number];
        if is_rough && transactor.dice.chance(10) {
            transactor.fail_over();
        }
        transactor.coordinator.elapse(now_ms);
        transactor.take_outputs();
        if is_rough && transactor.dice.chance(10) {
            transactor.crash();
        }
        if transactor.pending.is_none() {
            transactor.go_on(is_rough, now_ms);
        }
        let (after, partition) = (transactor.dice.between(1_000, 30_000), transactor.partition);
        self.later(after, Event::Transactor(number));
        let (leader, epoch) = self.believed_leader(partition);
        self.send_pending(number, leader);

        let node = &self.nodes[leader];
        if let Some(hosted) = node.leads(partition, epoch).filter(|_| node.is_up()) {
            let transactor = &mut self.transactors[number];
            match transactor.check(&hosted.local, transactor.read_from, self.mutation) {
                Ok((_, next)) => transactor.read_from = next,
                Err(violation) => self.ledger.broken(violation),
            }
        }
    }

    fn send_pending(&mut self, number: usize, to: NodeId) {
        let (now_us, is_rough, delay) = (self.now_us, self.is_rough(), self.client_delay());
        let transactor = &mut self.transactors[number];
        let Some(pending) = transactor
            .pending
            .as_mut()
            .filter(|pending| pending.send_at_us <= now_us)
        else {
            return;
        };
        pending.send_at_us = now_us + RETRY_US;
        let attempt = Attempt {
            producer: transactor.index,
            number: transactor.next_attempt,
        };
        transactor.next_attempt += 1;
        // A marker of version 1 cannot be told from that of a later transaction, so it is never late.
        let is_ordered = pending.marker.is_some_and(|marker| !marker.raises_epoch);
        let mut delays = vec![if is_ordered { 0 } else { delay }];
        if is_rough && !is_ordered && transactor.dice.chance(100) {
            delays.push(transactor.dice.between(delay, 2_000_000));
        }
        let (partition, batch, marker) =
            (transactor.partition, pending.batch.clone(), pending.marker);
        let on = Connection {
            producer: attempt.producer,
            number: attempt.number,
            life: self.nodes[to].life,
        };
        for after in delays {
            let writer = marker.map_or(Writer::Client, Writer::Marker);
            self.later(
                after,
                Event::Produce {
                    to,
                    partition,
                    batch: batch.clone(),
                    writer,
                    ack: Ack::InSync,
                    timeout_ms: 1000,
                    attempt,
                    on,
                },
            );
        }
    }

    /// A broker has received a transactional batch, and asks the coordinator unless the transaction is open.
    pub(crate) fn verify(&mut self, at: NodeId, number: usize, batch: &Batch) -> Writer {
        let now_ms = self.now_ms();
        let transactor = &mut self.transactors[number];
        let local = &self.nodes[at].hosted[&transactor.partition].local;
        let (producer, partitions) = (batch.header.producer(), vec![("t".into(), 0)]);
        let open = local
            .machine()
            .producers()
            .transactions()
            .open()
            .get(&producer.id);
        if open.is_some_and(|open| open.producer == producer) {
            return Writer::Client;
        }
        if self.mutation == Some(Mutation::SkipVerification) {
            return Writer::Opening(Verification::Skipped);
        }
        if transactor
            .stored
            .as_ref()
            .is_some_and(|stored| stored.status.is_prepared())
        {
            return Writer::Opening(Verification::Unanswered);
        }
        let command = match transactor.is_version_2 {
            true => Command::Add {
                producer,
                partitions,
                is_version_2: true,
            },
            false => Command::Verify {
                producer,
                partitions,
            },
        };
        match transactor.run(command, now_ms) {
            Some(Ok(Reply::Producer(_))) => Writer::Opening(Verification::Added),
            Some(Ok(Reply::Verified(verified))) if verified == [true] => {
                Writer::Opening(Verification::Confirmed {
                    leader_epoch: local.machine().membership().leader_epoch,
                    log_end: local.log().end_offset(),
                })
            }
            // The replica refuses it, as the front would.
            _ => Writer::Client,
        }
    }

    /// A replica may have given a transaction the wrong outcome. Its compaction would remove the evidence.
    pub(crate) fn check_outcomes(&mut self, n: NodeId, partition: TopicPartition) {
        let local = &self.nodes[n].hosted[&partition].local;
        for transactor in self
            .transactors
            .iter()
            .filter(|of| of.partition == partition)
        {
            if let Err(violation) = transactor.check(local, Offset(0), self.mutation) {
                self.ledger.broken(format!("{violation} on node {n}"));
            }
        }
    }

    /// At the end, every replica shows the committed records that were not deleted, once and in order.
    pub(crate) fn compare_transactions(&mut self) {
        for transactor in &self.transactors {
            let partition = transactor.partition;
            for hosted in self
                .nodes
                .iter()
                .filter_map(|node| node.hosted.get(&partition))
            {
                let local = &hosted.local;
                if local.last_stable_offset() < local.log().end_offset() {
                    self.ledger.broken(format!(
                        "[I12] a transaction hangs at {partition} {}",
                        local.last_stable_offset()
                    ));
                }
                match transactor.check(local, Offset(0), self.mutation) {
                    Ok((shown, _)) if self.plan.compacts => {
                        let newest = |values: &mut dyn Iterator<Item = &Value>| {
                            let mut newest = BTreeMap::from_iter(
                                values.map(|value| (record::key_of(*value), *value)),
                            );
                            newest.retain(|_, value| !record::is_tombstone(*value));
                            newest
                        };
                        let (found, wanted) = (
                            newest(&mut shown.iter()),
                            newest(&mut transactor.committed.iter()),
                        );
                        if found != wanted || !shown.is_sorted_by(|one, next| one < next) {
                            self.ledger.broken(format!(
                                "[I17] the keys of {partition} have {found:x?}, and {wanted:x?} were committed"
                            ));
                        }
                    }
                    Ok((shown, _)) => {
                        let is_whole = local.log().start_offset() > Offset(0)
                            || shown.len() == transactor.committed.len();
                        let newest = transactor.committed.iter().rev().take(shown.len());
                        if !is_whole || !shown.iter().rev().eq(newest) {
                            self.ledger.broken(format!(
                                "[I4] {partition} shows {shown:x?} of {:x?}",
                                transactor.committed
                            ));
                        }
                    }
                    Err(violation) => self.ledger.broken(violation),
                }
            }
        }
    }
}
