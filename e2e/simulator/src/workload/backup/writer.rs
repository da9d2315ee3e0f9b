//! Writes the steps of the chain.

use std::time::Duration;

use model::Offset;
use model::batch::Builder;
use serde_json::{Value, json};
use simulated_os::{random, time};

use super::chain::{Chain, Ends, Step, value};
use super::messages::Publisher;
use crate::check::ensure;
use crate::client::kafka::produce::Producer;
use crate::client::kafka::{Client, topic};
use crate::client::{admin, amqp, back_off};
use crate::fault::Kind;
use crate::world::World;

const TOPICS_MAX: usize = 4;
const QUEUES_MAX: usize = 2;
const TIERED: [(&str, &str); 2] = [
    ("remote.storage.enable", "true"),
    ("local.retention.ms", "2000"),
];

struct Writer<'a> {
    world: &'a World,
    chain: &'a Chain,
    client: Client,
    producer: Producer,
    topics: usize,
    ends: Ends,
    publishers: Vec<Publisher>,
}

pub(super) async fn run(world: &World, chain: &Chain) {
    let mut client = Client::new(&world.cluster, "chain");
    let mut writer = Writer {
        world,
        chain,
        producer: client.new_producer().await,
        client,
        topics: 0,
        ends: Ends::new(),
        publishers: Vec::new(),
    };
    let queues = random::index(QUEUES_MAX + 1);
    while world.is_loading() {
        for _ in 0..random::within(1..=10) {
            if writer.topics == 0 || (writer.topics < TOPICS_MAX && random::one_in(30)) {
                writer.add_topic().await;
            }
            if writer.publishers.len() < queues && random::one_in(10) {
                writer.add_queue().await;
            }
            match !writer.publishers.is_empty() && random::one_in(3) {
                true => writer.add_message().await,
                false => writer.add_record().await,
            }
        }
        time::sleep(pause(world).await).await;
    }
}

impl Writer<'_> {
    async fn add_topic(&mut self) {
        let configs = if random::one_in(3) { &TIERED[..] } else { &[] };
        let count = if self.topics == 0 { 3 } else { 1 };
        let name = format!("chain-{}", self.topics);
        let partitions = topic::create(self.world, &name, count, configs).await;
        (self.ends).extend(partitions.iter().map(|partition| (partition.clone(), 0)));
        self.topics += 1;
        self.chain.push(Step::Topic(partitions));
    }

    /// A classic queue has only one copy.
    async fn add_queue(&mut self) {
        let mut faults = self.world.scenario.faults.iter();
        let loses_disks = faults.any(|fault| matches!(fault.kind, Kind::LostDisk | Kind::OldDisk));
        let is_classic = !loses_disks && random::one_in(2);
        let arguments = json!({"x-queue-type": if is_classic { "classic" } else { "quorum" }});
        let name = format!("chain-queue-{}", self.publishers.len());
        amqp::create_user(&self.world.cluster).await;
        amqp::queue::declare(&self.world.cluster, &name, &arguments).await;
        self.publishers.push(Publisher::new(name.clone()));
        self.chain.push(Step::Queue(name));
    }

    async fn add_message(&mut self) {
        let drawn = random::index(self.publishers.len());
        let (publisher, body) = (
            &mut self.publishers[drawn],
            value(self.chain.acknowledged()),
        );
        publisher.publish(&self.world.cluster, &body).await;
        self.chain
            .push(Step::Message(publisher.queue.clone(), body));
    }

    async fn add_record(&mut self) {
        let drawn = random::index(self.ends.len());
        let (partition, end) = self.ends.iter_mut().nth(drawn).expect("it is an index");
        let Producer { id, epoch } = self.producer;
        let mut batch = Builder::new(Offset(0)).producer(id, epoch, *end as i32);
        batch.push(
            time::wall_ms(),
            None,
            Some(&value(self.chain.acknowledged())),
        );
        let batch = batch.build().expect("it has a record");
        let answer = self.client.produce_until_answered(partition, batch).await;
        ensure!(
            answer == Ok(*end),
            "the only producer of a partition writes at its end",
            "{partition} answers {answer:?} in place of {end}"
        );
        self.chain.push(Step::Record(partition.clone(), *end));
        *end += 1;
    }
}

/// Most pauses end just before a point is due, so that the next writes meet its cut.
async fn pause(world: &World) -> Duration {
    back_off().await;
    let status = admin::try_once(&world.cluster, "GET", "/v1/backup", &Value::Null).await;
    let until_point = |status: Value| {
        let since_ms = time::wall_ms() - status["newest"]["time_ms"].as_i64()?;
        let interval_ms = status["interval_ms"].as_i64()?;
        let left_ms = (-since_ms).checked_rem_euclid(interval_ms)?;
        Some(Duration::from_millis(left_ms as u64).saturating_sub(random::millis(0..=12)))
    };
    let aimed = status.ok().and_then(until_point);
    (aimed.filter(|_| !random::one_in(4))).unwrap_or_else(|| random::millis(0..=2_000))
}
