//! An application that runs transactions, and ends them in each possible way.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::rc::Rc;

use futures::future::join;
use kafka_wire::{ApiKey, ErrorCode};
use simulated_os::{random, time, trace};

use super::Journal;
use super::outcome::Outcome;
use crate::check::ensure;
use crate::client::back_off;
use crate::client::kafka::transaction::{Protocol, Transactor};
use crate::client::kafka::{Client, Error};
use crate::world::World;

/// The errors of a transaction that has timed out, or of an instance that is fenced or has expired.
const ENDED: [ErrorCode; 5] = [
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::InvalidTxnState,
    ErrorCode::ProducerFenced,
    ErrorCode::TransactionAbortable,
];

pub(crate) struct Application<'a> {
    world: &'a World,
    journal: &'a Journal,
    /// Also the name of its group.
    name: String,
    timeout_ms: i32,
    /// It has a group, and commits offsets of the first partition.
    has_offsets: bool,
    /// With version 1, it keeps its epoch after an unanswered `EndTxn`, as Kafka's clients do.
    risks_late_ends: bool,
    begun: Cell<u32>,
    /// The transaction that has sent each offset.
    offsets: RefCell<Vec<Rc<Outcome>>>,
}

impl<'a> Application<'a> {
    pub(crate) fn new(world: &'a World, journal: &'a Journal, number: u64) -> Self {
        Self {
            world,
            journal,
            name: format!("{}-{number}", journal.name),
            timeout_ms: *random::pick(&[500, 2_000, 8_000]),
            has_offsets: false,
            risks_late_ends: false,
            begun: Cell::default(),
            offsets: RefCell::default(),
        }
    }

    pub(crate) fn with_offsets(self) -> Self {
        Self {
            has_offsets: true,
            risks_late_ends: random::one_in(2),
            ..self
        }
    }

    /// Ends with a commit after the faults, and perhaps an abandoned transaction.
    pub(crate) async fn run(&self) {
        let pause_ms_max = *random::pick(&[400, 2_000]);
        let mut instance = self.start(&self.name).await;
        while self.world.is_loading() {
            instance = self.step(instance).await;
            if self.has_offsets && random::one_in(3) {
                self.read_offset(&mut instance).await;
            }
            time::sleep(random::millis(0..=pause_ms_max)).await;
        }
        while self.commit_one(&mut instance).await.is_err() {
            instance = self.start(&instance.id).await;
        }
        if random::one_in(2) {
            _ = self.begin(&mut instance).await;
        }
    }

    /// Waits until the group's coordinator has a stable offset, and checks it.
    pub(crate) async fn await_offset(&self) {
        let mut instance = self.instance(&self.name);
        while !self.read_offset(&mut instance).await {
            back_off().await;
        }
    }

    /// One transaction. Returns the instance for the next one.
    async fn step(&self, mut instance: Transactor) -> Transactor {
        let result = match random::below(24) {
            0 => return self.abandon(instance).await,
            1 | 2 => return self.replace(instance).await,
            3 => self.linger(&mut instance).await,
            4 | 5 => self.give_up_a_write(&mut instance).await,
            6..12 => self.abort_one(&mut instance).await,
            _ => self.commit_one(&mut instance).await,
        };
        let is_exposed = instance.may_arrive_late(ApiKey::TxnOffsetCommit)
            || (instance.may_arrive_late(ApiKey::EndTxn) && !self.risks_late_ends);
        if (result.is_err() || is_exposed) && self.init(&mut instance).await.is_err() {
            return self.start(&instance.id).await;
        }
        instance
    }

    async fn commit_one(&self, instance: &mut Transactor) -> Result<(), Error> {
        let outcome = self.begin(instance).await?;
        self.commit(instance, &outcome).await
    }

    async fn abort_one(&self, instance: &mut Transactor) -> Result<(), Error> {
        let outcome = self.begin(instance).await?;
        self.abort(instance, &outcome).await
    }

    /// The commit meets the timeout, or comes after it.
    async fn linger(&self, instance: &mut Transactor) -> Result<(), Error> {
        let outcome = self.begin(instance).await?;
        let timeout_ms = self.timeout_ms as u64;
        time::sleep(random::millis(timeout_ms - 400..=timeout_ms + 100)).await;
        self.commit(instance, &outcome)
            .await
            .inspect_err(|_| self.journal.count("timed out"))
    }

    /// The batch races with the abort.
    async fn give_up_a_write(&self, instance: &mut Transactor) -> Result<(), Error> {
        let outcome = self.begin(instance).await?;
        time::timeout(random::micros(0..=3_000), self.write(instance, &outcome)).await;
        self.abort(instance, &outcome).await?;
        match instance.protocol {
            Protocol::V1 => self.init(instance).await,
            Protocol::V2 => Ok(()),
        }
    }

    /// Nobody takes the id again, so only the timeout ends the transaction.
    async fn abandon(&self, mut instance: Transactor) -> Transactor {
        if self.begin(&mut instance).await.is_ok() {
            self.journal.count("abandoned");
        }
        self.start(&format!("{}-{}", self.name, self.begun.get()))
            .await
    }

    /// A new instance takes the id, and the old one tries to finish its transaction.
    async fn replace(&self, mut old: Transactor) -> Transactor {
        let begun = self.begin(&mut old).await;
        let mut new = self.start(&old.id).await;
        let Ok(outcome) = begun else { return new };
        outcome.learn_aborted("a new instance has its id");
        let finish = async {
            if random::one_in(2) {
                _ = self.write(&mut old, &outcome).await;
            }
            ensure!(
                old.end(true).await.is_err(),
                "a fenced producer cannot commit",
                "{outcome}"
            );
            self.journal.count("fenced");
        };
        match join(finish, self.commit_one(&mut new)).await.1 {
            Ok(())
                if !new.may_arrive_late(ApiKey::EndTxn)
                    && !new.may_arrive_late(ApiKey::TxnOffsetCommit) =>
            {
                new
            }
            _ => self.start(&new.id).await,
        }
    }

    fn instance(&self, id: &str) -> Transactor {
        let protocol = *random::pick(&[Protocol::V1, Protocol::V2]);
        Transactor::new(Client::new(&self.world.cluster, "transactor"), id, protocol)
    }

    async fn start(&self, id: &str) -> Transactor {
        let mut instance = self.instance(id);
        let result = self.init(&mut instance).await;
        ensure!(
            result.is_ok(),
            "a new instance gets its transactional id",
            "{id}: {result:?}"
        );
        instance
    }

    async fn init(&self, instance: &mut Transactor) -> Result<(), Error> {
        let result = instance.init(self.timeout_ms).await;
        self.noted(
            format_args!(
                "{} starts as {:?} with {:?}",
                instance.id, instance.producer, instance.protocol
            ),
            result,
        )
    }

    /// Everything before the end.
    async fn begin(&self, instance: &mut Transactor) -> Result<Rc<Outcome>, Error> {
        let name = format!(
            "transaction {} of {}",
            self.begun.replace(self.begun.get() + 1),
            instance.id
        );
        let outcome = Outcome::open(name, instance.may_arrive_late(ApiKey::EndTxn));
        for _ in 0..random::within(1..=3) {
            self.write(instance, &outcome).await?;
            time::sleep(random::millis(0..=*random::pick(&[0, 250]))).await;
        }
        if self.has_offsets && !random::one_in(3) {
            let offset = self.offsets.borrow().len() as i64;
            self.offsets.borrow_mut().push(Rc::clone(&outcome));
            let result = instance
                .send_offset(&self.name, &self.journal.partitions[0], offset)
                .await;
            self.noted(format_args!("{outcome} sends the offset {offset}"), result)?;
        }
        Ok(outcome)
    }

    async fn write(&self, instance: &mut Transactor, outcome: &Rc<Outcome>) -> Result<(), Error> {
        let partition = random::pick(&self.journal.partitions);
        let writes = self.journal.draw_batch(partition, outcome);
        let records: Vec<_> = writes.iter().map(|write| write.record.clone()).collect();
        match instance.write(partition, &records).await {
            Ok(offset) => {
                self.journal.acknowledge(&writes, offset);
                Ok(())
            }
            Err(error) => self.noted(format_args!("{outcome} sends {}", writes[0]), Err(error)),
        }
    }

    async fn commit(&self, instance: &mut Transactor, outcome: &Outcome) -> Result<(), Error> {
        outcome.begin_commit();
        let result = self.noted(format_args!("{outcome} commits"), instance.end(true).await);
        if result.is_ok() {
            outcome.learn_committed("its commit is acknowledged");
            self.journal
                .count(&format!("committed with {:?}", instance.protocol));
        } else if !instance.has_repeated {
            outcome.learn_aborted("its only commit is refused");
        }
        result
    }

    async fn abort(&self, instance: &mut Transactor, outcome: &Outcome) -> Result<(), Error> {
        outcome.learn_aborted("its producer aborts it");
        self.noted(format_args!("{outcome} aborts"), instance.end(false).await)?;
        self.journal.count("aborted");
        Ok(())
    }

    /// False without a stable offset. The application has no request for a commit under way.
    async fn read_offset(&self, instance: &mut Transactor) -> bool {
        let Ok(offset) = instance
            .stable_offset(&self.name, &self.journal.partitions[0])
            .await
        else {
            return false;
        };
        let (senders, evidence) = (
            self.offsets.borrow(),
            format!("the group {} has the offset {offset}", self.name),
        );
        trace::note(self.journal.name, &evidence);
        ensure!(
            offset < senders.len() as i64,
            "a group has only offsets that were sent",
            "{evidence}"
        );
        for (sent, outcome) in (0..).zip(senders.iter()) {
            if sent == offset {
                outcome.learn_committed(&evidence);
                self.journal.count("offset read");
            } else if sent > offset {
                outcome.learn_aborted(&evidence);
            }
        }
        true
    }

    fn noted(&self, request: fmt::Arguments<'_>, result: Result<(), Error>) -> Result<(), Error> {
        trace::note(self.journal.name, format_args!("{request}: {result:?}"));
        ensure!(
            result
                .err()
                .is_none_or(|error| ENDED.map(Error::Code).contains(&error)),
            "a transactional producer gets no fatal error but its fencing",
            "{request}: {result:?}"
        );
        result
    }
}
