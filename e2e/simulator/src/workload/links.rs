//! A link that mirrors a topic until its planned promotion. The faults hit either the source or the mirror.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join, join_all};
use kafka_wire::ErrorCode;
use model::Offset;
use model::batch::{Builder, Record};
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::{Workload, second_cluster};
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::{Client, Error, Partition, topic};
use crate::client::{admin, back_off};
use crate::cluster::{Cluster, KAFKA_PORT};
use crate::scenario::Settings;
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "links",
    settings: &[("millrace.links.allow", "10.0.0.0/16")],
    bounds: &[],
    expects: &[
        "links: read from a mirror",
        "links: forwarded",
        "links: promoted",
        "links: written after the promotion",
    ],
    excuses: &[],
    run: |world| Box::pin(run(world)),
};

const TOPIC: &str = "linked";
const PATH: &str = "/v1/links/first";
const SUBNET: u8 = 5;

struct Link<'a> {
    world: &'a World,
    source: Rc<Cluster>,
    mirror: Rc<Cluster>,
    /// The producers write to the mirror, also during its promotion.
    forwards: bool,
    promotion_at: Duration,
    is_promoted: Cell<bool>,
}

/// A partition with one producer at a time, so that each offset has a known value.
struct Log {
    partition: Partition,
    sent: Cell<i64>,
    acknowledged: Cell<i64>,
}

async fn run(world: Rc<World>) {
    let other = second_cluster::start(&world, ("other", SUBNET), Settings::new());
    other.await_whole().await;
    let mut clusters = [Rc::clone(&world.cluster), Rc::clone(&other)];
    clusters.rotate_left(random::index(2));
    let [source, mirror] = clusters;
    let link = Link {
        world: &world,
        source,
        mirror,
        forwards: random::one_in(2),
        promotion_at: time::now() + random::millis(5_000..=world.scenario.load_ms.max(5_000)),
        is_promoted: Cell::new(false),
    };
    let logs = link.create().await;
    let readers = join_all(logs.iter().map(|log| link.follow(log)));
    join(link.move_over(&logs), readers).await;
    world.await_phase(Phase::Reading).await;
    join_all(logs.iter().map(|log| link.read_each_replica(log))).await;
    second_cluster::stop(&other);
}

impl Link<'_> {
    async fn create(&self) -> Vec<Log> {
        let count = random::within(1..=3) as i32;
        let body = json!({"partitions": count});
        admin::insist(&self.source, "PUT", &format!("/v1/topics/{TOPIC}"), &body).await;
        let brokers = self.source.brokers.iter();
        let bootstrap = Vec::from_iter(brokers.map(|of| of.address(KAFKA_PORT).to_string()));
        let writes = if self.forwards { "forward" } else { "refuse" };
        let kafka =
            json!({"bootstrap": bootstrap, "topics": {"include": [TOPIC]}, "writes": writes});
        admin::insist(
            &self.mirror,
            "PUT",
            PATH,
            &json!({"spec": {"kafka": kafka}}),
        )
        .await;
        // A producer must get its id from a broker that knows the link.
        for broker in &self.mirror.brokers {
            while admin::call(broker, "GET", PATH, &Value::Null)
                .await
                .is_err()
            {
                back_off().await;
            }
        }
        let log = |index| Log {
            partition: Partition {
                topic: TOPIC.into(),
                index,
            },
            sent: Cell::new(0),
            acknowledged: Cell::new(0),
        };
        (0..count).map(log).collect()
    }

    async fn move_over(&self, logs: &[Log]) {
        let write = async |cluster, goes_on: &dyn Fn() -> bool| {
            join_all(logs.iter().map(|log| self.produce(cluster, log, goes_on))).await;
        };
        let is_at_work = || self.world.is_loading() || !self.is_promoted.get();
        if self.forwards {
            join(write(&self.mirror, &is_at_work), self.promote()).await;
        } else {
            write(&self.source, &|| time::now() < self.promotion_at).await;
            self.promote().await;
            write(&self.mirror, &is_at_work).await;
        }
    }

    /// Writes at least one batch.
    async fn produce(&self, cluster: &Rc<Cluster>, log: &Log, goes_on: &dyn Fn() -> bool) {
        let (mut client, partition) = (Client::new(cluster, "producer"), &log.partition);
        let (producer, first) = (client.new_producer().await, log.acknowledged.get());
        loop {
            let (start, was_promoted) = (log.acknowledged.get(), self.is_promoted.get());
            log.sent.set(start + random::within(1..=3) as i64);
            let sequence = (start - first) as i32;
            let mut batch = Builder::new(Offset(0)).producer(producer.id, producer.epoch, sequence);
            for offset in start..log.sent.get() {
                batch.push(time::wall_ms(), None, Some(&log.value(offset)));
            }
            let batch = batch.build().expect("it has records");
            let answer = client.produce_until_answered(partition, batch).await;
            trace::note("links", format_args!("{partition} answers {answer:?}"));
            ensure!(
                answer == Ok(start),
                "a link and its promotion lose and repeat nothing",
                "{partition} answers {answer:?} in place of {start}"
            );
            log.acknowledged.set(log.sent.get());
            if was_promoted {
                check::count("links: written after the promotion");
            } else if self.forwards {
                check::count("links: forwarded");
            }
            time::sleep(random::millis(0..=1_500)).await;
            if !goes_on() {
                return;
            }
        }
    }

    /// Repeats the promotion until it succeeds, as the operator does.
    async fn promote(&self) {
        time::sleep_until(self.promotion_at).await;
        let path = format!("{PATH}/promote");
        loop {
            let status = &admin::get(&self.mirror, PATH).await["status"];
            let rule = "a mirror of a sound source does not stop";
            ensure!(status["state"] != "stopped", rule, "{status}");
            if status["state"] == "promoted" {
                check::count("links: promoted");
                return self.is_promoted.set(true);
            }
            if let Ok(report) = admin::try_once(&self.mirror, "POST", &path, &json!({})).await {
                trace::note("links", format_args!("the promotion reports {report}"));
            }
            time::sleep(random::millis(500..=4_000)).await;
        }
    }

    async fn follow(&self, log: &Log) {
        let (mut client, mut next) = (Client::new(&self.mirror, "consumer"), 0);
        while self.world.is_loading() {
            match client.fetch(&log.partition, next, Uncommitted).await {
                Ok(fetched) => {
                    log.check_read(next, &fetched.records);
                    next = if random::one_in(60) { 0 } else { fetched.next };
                }
                Err(Error::Code(ErrorCode::OffsetOutOfRange)) => {
                    let detail = format_args!("{} has no offset {next}", log.partition);
                    check::fail("no end goes back", detail);
                }
                Err(_) => {}
            }
            back_off().await;
        }
    }

    async fn read_each_replica(&self, log: &Log) {
        let (partition, end) = (&log.partition, log.acknowledged.get());
        let replicas = topic::replicas(&self.mirror, partition).await;
        for &broker in &replicas {
            topic::make_leader(&self.mirror, partition, &replicas, broker).await;
            let mut client = Client::new(&self.mirror, "reader");
            let (offsets, records) = client.read_all(partition, Uncommitted).await;
            log.check_read(0, &records);
            ensure!(
                records.len() as i64 == end,
                "a link and its promotion lose and repeat nothing",
                "{partition} has {offsets:?} on broker {broker}, and had {end}"
            );
        }
    }
}

impl Log {
    fn value(&self, offset: i64) -> Bytes {
        format!("{offset} of {}", self.partition).into()
    }

    fn check_read(&self, from: i64, records: &[Record]) {
        for (offset, record) in (from..).zip(records) {
            let is_same = record.offset.0 == offset && record.value == Some(self.value(offset));
            ensure!(
                is_same && offset < self.sent.get(),
                "a mirror is a prefix of its source",
                "{} has {record:?} in place of {offset}",
                self.partition
            );
            check::count("links: read from a mirror");
        }
    }
}
