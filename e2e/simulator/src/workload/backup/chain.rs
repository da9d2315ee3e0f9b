//! Writes over several partitions, each after the acknowledgement of the one before. Any instant has a prefix of them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use model::Offset;
use model::batch::Builder;
use serde_json::Value;
use simulated_os::{random, time, trace};

use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::produce::Producer;
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::world::World;

const TOPICS_MAX: usize = 4;
const TIERED: [(&str, &str); 2] = [
    ("remote.storage.enable", "true"),
    ("local.retention.ms", "2000"),
];

#[derive(Default)]
pub(super) struct Chain {
    /// The acknowledged steps, each with the time of its answer.
    steps: RefCell<Vec<(Step, i64)>>,
}

#[derive(Debug)]
enum Step {
    Topic(Vec<Partition>),
    /// Its value is its index in the chain.
    Record(Partition, i64),
}

/// The end of each partition that a cluster has.
pub(super) type Ends = BTreeMap<Partition, i64>;

struct Writer<'a> {
    chain: &'a Chain,
    client: Client,
    producer: Producer,
    ends: Ends,
}

impl Chain {
    pub(super) async fn write(&self, world: &World) {
        let mut client = Client::new(&world.cluster, "chain");
        let mut writer = Writer {
            chain: self,
            producer: client.new_producer().await,
            client,
            ends: Ends::new(),
        };
        let mut topics = 0;
        while world.is_loading() {
            for _ in 0..random::within(1..=10) {
                if topics == 0 || (topics < TOPICS_MAX && random::one_in(30)) {
                    writer.add_topic(world, topics).await;
                    topics += 1;
                }
                writer.add_record().await;
            }
            time::sleep(pause(world).await).await;
        }
    }

    pub(super) fn acknowledged(&self) -> usize {
        self.steps.borrow().len()
    }

    pub(super) fn acknowledged_before(&self, time_ms: i64) -> usize {
        // A broker's clock counts whole milliseconds from its own start.
        (self.steps.borrow()).partition_point(|(_, at_ms)| at_ms + 2 < time_ms)
    }

    /// Checks each record that a restored cluster has.
    pub(super) async fn read(&self, cluster: &Rc<Cluster>) -> Ends {
        let (mut client, mut ends) = (Client::new(cluster, "reader"), Ends::new());
        for (partition, written) in self.values() {
            let path = format!("/v1/topics/{}", partition.topic);
            if (admin::ask(cluster, "GET", &path, &Value::Null).await).is_err() {
                continue;
            }
            let (offsets, records) = client.read_all(&partition, Uncommitted).await;
            let read = records.iter().map(|of| (of.offset.0, of.value.clone()));
            let expected = (0..offsets.end).zip(written.into_iter().map(Some));
            ensure!(
                read.eq(expected) && records.len() as i64 == offsets.end,
                "a restored topic keeps its bytes and offsets",
                "{partition} has {offsets:?} with {records:?}"
            );
            ends.insert(partition, offsets.end);
        }
        ends
    }

    /// `len_min` steps were acknowledged before the point.
    pub(super) fn check_instant(&self, ends: &Ends, len_min: usize, point: &Value) {
        let steps = self.steps.borrow();
        let is_held = |(step, _): &&(Step, i64)| match step {
            Step::Topic(partitions) => ends.contains_key(&partitions[0]),
            Step::Record(partition, offset) => ends.get(partition) > Some(offset),
        };
        let len = steps.iter().take_while(is_held).count();
        let of_all = steps.len();
        trace::note("backup", format_args!("it has {len} of {of_all} steps"));
        let Some(lacking) = steps.get(len) else {
            return;
        };
        if let Some(later) = steps[len..].iter().find(is_held) {
            let detail = format_args!("{point} has {later:?}, and lacks {lacking:?}");
            check::fail("a restored point is one instant", detail);
        }
        ensure!(
            len >= len_min,
            "a point has all that was acknowledged before it",
            "{point} lacks {lacking:?}"
        );
        check::count("backup: restored a point inside the chain");
    }

    fn values(&self) -> BTreeMap<Partition, Vec<Bytes>> {
        let mut values = BTreeMap::<_, Vec<_>>::new();
        for (index, (step, _)) in self.steps.borrow().iter().enumerate() {
            match step {
                Step::Topic(all) => values.extend(all.iter().map(|of| (of.clone(), Vec::new()))),
                Step::Record(at, _) => values.entry(at.clone()).or_default().push(value(index)),
            }
        }
        values
    }

    fn push(&self, step: Step) {
        let index = self.acknowledged();
        let text = match &step {
            Step::Topic(partitions) => format!("the topic {}", partitions[0].topic),
            Step::Record(partition, offset) => format!("offset {offset} of {partition}"),
        };
        trace::note("chain", format_args!("step {index} is {text}"));
        self.steps.borrow_mut().push((step, time::wall_ms()));
    }
}

impl Writer<'_> {
    async fn add_topic(&mut self, world: &World, number: usize) {
        let configs = if random::one_in(3) { &TIERED[..] } else { &[] };
        let count = if number == 0 { 3 } else { 1 };
        let partitions = topic::create(world, &format!("chain-{number}"), count, configs).await;
        (self.ends).extend(partitions.iter().map(|partition| (partition.clone(), 0)));
        self.chain.push(Step::Topic(partitions));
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

fn value(index: usize) -> Bytes {
    format!("step {index}").into()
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
