//! Reads one partition, and judges that each committed record is delivered once.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use kafka_wire::ErrorCode;
use model::batch::{HELD_OFFSET, Record};
use simulated_os::{random, time, trace};

use super::{Topic, WORKLOAD, WRONG_CLOCK};
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::kafka::fetch::Isolation::{Committed, Uncommitted};
use crate::client::kafka::{Client, Error, Partition, topic};
use crate::workload::journal::{Write, numeric_header, settling};

const RELEASED: &str = "each delayed record is released";
/// Far more than the longest delay, and than a broker needs to follow its clock.
const PATIENCE: Duration = Duration::from_secs(90);

/// The records that the readers of one partition got.
pub(super) struct Deliveries<'a> {
    topic: &'a Topic<'a>,
    partition: &'a Partition,
    /// The offset at which each write was delivered.
    offsets: RefCell<BTreeMap<usize, i64>>,
    /// Retention has overtaken the consumer up to here.
    unread_end: Cell<i64>,
}

impl<'a> Deliveries<'a> {
    pub(super) fn new(topic: &'a Topic<'a>, partition: &'a Partition) -> Self {
        Self {
            topic,
            partition,
            offsets: RefCell::default(),
            unread_end: Cell::default(),
        }
    }

    /// Never returns.
    pub(super) async fn consume(&self) {
        let (mut client, mut next) = (Client::new(&self.topic.world.cluster, "consumer"), 0);
        loop {
            match client.fetch(self.partition, next, Committed).await {
                Ok(fetched) => {
                    self.learn(&fetched.records, fetched.broker);
                    next = fetched.next;
                }
                Err(Error::Code(ErrorCode::OffsetOutOfRange)) => {
                    ensure!(
                        self.topic.has_retention,
                        "no end goes back",
                        "{} has no offset {next}",
                        self.partition
                    );
                    let start = client.offsets(self.partition, Committed).await.start;
                    if start > next {
                        trace::note(
                            WORKLOAD.name,
                            format_args!(
                                "retention has deleted {next} to {start} of {}",
                                self.partition
                            ),
                        );
                        self.unread_end.set(start);
                        next = start;
                    }
                }
                Err(_) => {}
            }
            // Without a pause, the consumer waits at the leader when a record is released.
            if random::one_in(2) {
                back_off().await;
            }
        }
    }

    fn learn(&self, records: &[Record], broker: i32) {
        let journal = &self.topic.journal;
        for record in records {
            let (offset, held_offset) = (record.offset.0, numeric_header(record, HELD_OFFSET));
            let Some(write) = journal.learn_read(
                self.partition,
                held_offset.unwrap_or(offset),
                record,
                broker,
            ) else {
                continue;
            };
            if let Some(first) = self.offsets.borrow_mut().insert(write.number, offset) {
                ensure!(
                    first == offset,
                    "a record is released once",
                    "{write} is delivered at {first} and at {offset}"
                );
                continue;
            }
            trace::note(
                WORKLOAD.name,
                format_args!("broker {broker} delivers {write} at {offset}"),
            );
            self.topic.judge_time(&write, broker);
            if held_offset.is_some() {
                journal.count("released");
            } else if self.topic.delay_ms > 0 {
                journal.count("read from a delay topic");
            }
        }
    }

    pub(super) async fn read_each_replica(&self) {
        let (cluster, partition) = (&self.topic.world.cluster, self.partition);
        let replicas = topic::replicas(cluster, partition).await;
        // The first round changes the leader while records still wait.
        for _ in 0..2 {
            for &broker in &replicas {
                let (offsets, records) =
                    settling::read_replica(cluster, partition, &replicas, broker).await;
                self.learn(&records, broker);
                self.judge_kept(offsets, &records, broker);
            }
            self.await_delivery().await;
        }
        let mut client = Client::new(cluster, "reader");
        let (_, mut records) = client.read_all(partition, Uncommitted).await;
        // An aborted record is released at no isolation level.
        records.retain(|record| numeric_header(record, HELD_OFFSET).is_some());
        self.learn(&records, client.leader(partition).await.broker);
    }

    fn judge_kept(&self, offsets: Range<i64>, records: &[Record], broker: i32) {
        let partition = self.partition;
        if offsets.start > 0 {
            ensure!(
                self.topic.has_retention,
                "retention deletes only what is due",
                "{partition} has {offsets:?} on broker {broker}"
            );
            self.topic.journal.count("deleted by retention");
        }
        let read: BTreeSet<_> = records.iter().map(|record| record.offset.0).collect();
        for offset in self
            .offsets
            .borrow()
            .values()
            .filter(|offset| offsets.contains(offset))
        {
            ensure!(
                read.contains(offset),
                "each replica has the delivered records",
                "broker {broker} lacks {offset} of {partition}"
            );
        }
    }

    async fn await_delivery(&self) {
        let deadline = time::now() + PATIENCE;
        if self.topic.clocks.ahead_ms.get() > PATIENCE.as_millis() as i64 {
            // A record with a stamp in the future would hold back the topic for that long.
            check::excuse(&WRONG_CLOCK);
            self.topic.set_delay(0).await;
        }
        while let Some(write) = self.undelivered() {
            ensure!(
                time::now() < deadline,
                RELEASED,
                "{write} of {}",
                write.outcome
            );
            back_off().await;
        }
    }

    /// The release of a record before `unread_end` may be among the records that retention has deleted.
    fn undelivered(&self) -> Option<Rc<Write>> {
        let mut stored = self.topic.journal.stored(self.partition).into_iter();
        let (_, write) = stored.find(|(offset, write)| {
            *offset >= self.unread_end.get()
                && write.outcome.is_committed()
                && !self.offsets.borrow().contains_key(&write.number)
        })?;
        Some(write)
    }
}
