//! Idempotent producers and consumers on a plain topic, with or without retention.

mod shrinking;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join_all, join3};
use kafka_wire::ErrorCode;
use model::Offset;
use model::batch::{Builder, Record};
use simulated_os::{random, time, trace};

use super::{Workload, duplicates};
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::{Client, Error, Partition, topic};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "records",
    settings: &[],
    bounds: &[],
    expects: &[
        "compressed: with Gzip",
        "compressed: with Snappy",
        "compressed: with Lz4",
        "compressed: with Zstd",
        "records: acknowledged",
        "records: read",
        "records: read from each follower",
        "records: deleted by retention",
        "records: write beside the removal of a follower",
    ],
    excuses: &[duplicates::FORGOTTEN],
    run: |world| Box::pin(run(world)),
};

pub(super) const RETENTION_BYTES: usize = 8_000;
const FOLLOWER_WAIT: Duration = Duration::from_secs(60);

/// The knowledge of the clients about one partition.
pub(super) struct History {
    pub(super) partition: Partition,
    has_retention: bool,
    /// Each value that was acknowledged or read.
    values: BTreeMap<i64, Bytes>,
    offsets: BTreeMap<Bytes, i64>,
}

async fn run(world: Rc<World>) {
    let has_retention = random::one_in(3);
    let retention = RETENTION_BYTES.to_string();
    let configs = [
        ("retention.bytes", retention.as_str()),
        ("segment.ms", "1000"),
    ];
    let configs = &configs[..if has_retention { 2 } else { 0 }];
    let partitions = topic::create(&world, "records", random::within(1..=3) as i32, configs).await;
    join_all(partitions.into_iter().map(|partition| async {
        let history = RefCell::new(History::new(partition, has_retention));
        let producers = (0..random::within(1..=2)).map(|number| produce(&world, &history, number));
        let nearby = consume_nearby(&world, &history);
        join3(join_all(producers), consume(&world, &history), nearby).await;
        world.await_phase(Phase::Reading).await;
        await_followers(&world, &history).await;
        shrinking::run(&world, &history).await;
        read_each_replica(&world, &history).await;
    }))
    .await;
}

pub(super) async fn produce(world: &World, history: &RefCell<History>, number: u64) {
    let partition = history.borrow().partition.clone();
    let mut client = Client::new(&world.cluster, "producer");
    let (producer, mut sequence) = (client.new_producer().await, 0);
    let (pause_ms_max, mut last_offset) = (*random::pick(&[300, 1_000, 4_000]), -1);
    while world.is_loading() {
        let value = |at| {
            Bytes::from(format!(
                "{number}:{}:{at}:{}",
                producer.id,
                "x".repeat(random::index(200))
            ))
        };
        let values: Vec<_> = (sequence..sequence + random::within(1..=4) as i32)
            .map(value)
            .collect();
        let mut batch = Builder::new(Offset(0)).producer(producer.id, producer.epoch, sequence);
        for value in &values {
            batch.push(time::wall_ms(), None, Some(value));
        }
        match client
            .produce_until_answered(&partition, batch.build().expect("it has records"))
            .await
        {
            Ok(offset) => {
                trace::note(
                    "records",
                    format_args!(
                        "{partition} acknowledges {}:{sequence} at {offset}",
                        producer.id
                    ),
                );
                ensure!(
                    offset > last_offset,
                    "a producer's records are in order",
                    "{partition} has {offset} after {last_offset}"
                );
                check::count("records: acknowledged");
                (sequence, last_offset) = (sequence + values.len() as i32, offset);
                (offset..)
                    .zip(values)
                    .for_each(|(offset, value)| history.borrow_mut().learn(offset, value));
            }
            Err(error) => {
                return check::fail(
                    "an idempotent producer gets no fatal error",
                    format_args!(
                        "{partition} answers {}:{sequence} with {error:?}",
                        producer.id
                    ),
                );
            }
        }
        time::sleep(random::millis(0..=pause_ms_max)).await;
    }
}

/// Follows the end, and now and then goes back to the start.
pub(super) async fn consume(world: &World, history: &RefCell<History>) {
    let partition = history.borrow().partition.clone();
    let (mut client, mut next) = (Client::new(&world.cluster, "consumer"), 0);
    while world.is_loading() {
        match client.fetch(&partition, next, Uncommitted).await {
            Ok(fetched) => {
                history
                    .borrow_mut()
                    .learn_read(next, &fetched.records, fetched.broker);
                next = if random::one_in(60) { 0 } else { fetched.next };
            }
            Err(Error::Code(ErrorCode::OffsetOutOfRange)) => {
                let start = client.offsets(&partition, Uncommitted).await.start;
                ensure!(
                    history.borrow().has_retention,
                    "no end goes back",
                    "{partition} has no offset {next}"
                );
                next = next.max(start);
            }
            Err(_) => {}
        }
        back_off().await;
    }
}

/// Reads from any broker, which may be a follower, also one that is out of sync.
async fn consume_nearby(world: &World, history: &RefCell<History>) {
    let partition = history.borrow().partition.clone();
    let (mut client, mut next) = (Client::new(&world.cluster, "consumer"), 0);
    while world.is_loading() {
        let broker = world.cluster.any_broker().id;
        match client.fetch_nearby(broker, &partition, next).await {
            Ok(fetched) => {
                history
                    .borrow_mut()
                    .learn_read(next, &fetched.records, broker);
                next = fetched.next;
            }
            Err(Error::Code(ErrorCode::OffsetOutOfRange)) => {
                next = next.max(client.offsets(&partition, Uncommitted).await.start);
            }
            Err(_) => {}
        }
        time::sleep(random::millis(0..=1_500)).await;
    }
}

/// Without a further write, each replica must learn that the last record is committed.
async fn await_followers(world: &World, history: &RefCell<History>) {
    let partition = history.borrow().partition.clone();
    let Some(last) = history.borrow().values.keys().next_back().copied() else {
        return;
    };
    let mut client = Client::new(&world.cluster, "reader");
    let deadline = time::now() + FOLLOWER_WAIT;
    loop {
        let mut lacking = None;
        for broker in topic::replicas(&world.cluster, &partition).await {
            let fetched = client.fetch_nearby(broker, &partition, last).await;
            if !fetched.is_ok_and(|fetched| fetched.next > last) {
                lacking = Some(broker);
            }
        }
        match lacking {
            None => return check::count("records: read from each follower"),
            Some(broker) if time::now() > deadline => {
                let detail = format_args!("broker {broker} does not serve {last} of {partition}");
                return check::fail("a follower serves each committed record", detail);
            }
            Some(_) => back_off().await,
        }
    }
}

pub(super) async fn read_each_replica(world: &World, history: &RefCell<History>) {
    let partition = history.borrow().partition.clone();
    let replicas = topic::replicas(&world.cluster, &partition).await;
    for &broker in &replicas {
        topic::make_leader(&world.cluster, &partition, &replicas, broker).await;
        let mut reader = Client::new(&world.cluster, "reader");
        let (offsets, records) = reader.read_all(&partition, Uncommitted).await;
        let mut history = history.borrow_mut();
        history.learn_read(offsets.start, &records, broker);
        let known_end = history.known_end();
        ensure!(
            offsets.end >= known_end,
            "an acknowledged record is kept",
            "{partition} ends at {} on broker {broker}, and had {known_end}",
            offsets.end
        );
        if offsets.start > 0 {
            check::count("records: deleted by retention");
            // A batch adds at most 80 bytes to each value, and a codec at most 20 to each batch.
            let plain_bytes_max: usize = records
                .iter()
                .flat_map(|record| &record.value)
                .map(|value| value.len() + 80)
                .sum();
            let kept_bytes_max = plain_bytes_max + 20 * reader.compressed_batches_read;
            ensure!(
                history.has_retention && kept_bytes_max >= RETENTION_BYTES,
                "retention deletes only what is due",
                "{partition} has {offsets:?} on broker {broker}"
            );
        }
    }
}

impl History {
    pub(super) fn new(partition: Partition, has_retention: bool) -> Self {
        Self {
            partition,
            has_retention,
            values: BTreeMap::new(),
            offsets: BTreeMap::new(),
        }
    }

    pub(super) fn known_end(&self) -> i64 {
        (self.values.last_key_value()).map_or(0, |(offset, _)| offset + 1)
    }

    fn learn(&mut self, offset: i64, value: Bytes) {
        let partition = &self.partition;
        let known = self.values.entry(offset).or_insert_with(|| value.clone());
        ensure!(
            *known == value,
            "an offset keeps its record",
            "{partition} has {value:?} at {offset}, and had {known:?}"
        );
        let first = *self.offsets.entry(value.clone()).or_insert(offset);
        if first != offset {
            let detail = format_args!("{partition} has {value:?} at {first} and at {offset}");
            duplicates::fail(partition, [first, offset], detail);
        }
    }

    pub(super) fn learn_read(&mut self, from: i64, records: &[Record], broker: i32) {
        for (offset, record) in (from..).zip(records) {
            ensure!(
                record.offset.0 == offset,
                "a read skips no record",
                "broker {broker} has {} of {} in place of {offset}",
                record.offset.0,
                self.partition
            );
            check::count("records: read");
            self.learn(offset, record.value.clone().unwrap_or_default());
        }
    }
}
