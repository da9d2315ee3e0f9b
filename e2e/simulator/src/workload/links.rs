//! A link that mirrors a topic until its promotion or fail-over. The faults hit either the source or the mirror.

mod ending;
mod log;
mod resync;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{OptionFuture, join, join_all};
use kafka_wire::ErrorCode;
use model::Offset;
use model::batch::Builder;
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use self::ending::Ending;
use self::log::Log;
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
        "links: failed over",
        "links: failed over behind the source",
        "links: written after the promotion",
        "links: copied an offset",
        "links: resynced",
    ],
    excuses: &[],
    run: |world| Box::pin(run(world)),
};

const TOPIC: &str = "linked";
const PATH: &str = "/v1/links/first";
const SUBNET: u8 = 5;

struct Clusters<'a> {
    world: &'a World,
    source: Rc<Cluster>,
    mirror: Rc<Cluster>,
}

struct Link<'a> {
    clusters: &'a Clusters<'a>,
    ending: Ending,
    ends_at: Duration,
    is_promoted: Cell<bool>,
}

async fn run(world: Rc<World>) {
    let other = second_cluster::start(&world, ("other", SUBNET), Settings::new());
    other.await_whole().await;
    let mut both = [Rc::clone(&world.cluster), Rc::clone(&other)];
    both.rotate_left(random::index(2));
    let [source, mirror] = both;
    let clusters = Clusters {
        world: &world,
        source,
        mirror,
    };
    let link = Link {
        clusters: &clusters,
        ending: *random::pick(&Ending::ALL),
        ends_at: time::now() + random::millis(5_000..=world.scenario.load_ms.max(5_000)),
        is_promoted: Cell::new(false),
    };
    let resyncs = (!random::one_in(4)).then(|| resync::run(&clusters));
    join(link.run(), OptionFuture::from(resyncs)).await;
    second_cluster::stop(&other);
}

impl Clusters<'_> {
    async fn link(&self, path: &str, topic: &str, writes: &str) {
        let brokers = self.source.brokers.iter();
        let kafka = json!({
            "bootstrap": Vec::from_iter(brokers.map(|broker| broker.address(KAFKA_PORT).to_string())),
            "topics": {"include": [topic]},
            "groups": {"include": ["linked-*"]},
            "writes": writes,
        });
        let body = json!({"spec": {"kafka": kafka}});
        admin::insist(&self.mirror, "PUT", path, &body).await;
        // A producer must get its id from a broker that knows the link.
        for broker in &self.mirror.brokers {
            while (admin::call(broker, "GET", path, &Value::Null).await).is_err() {
                back_off().await;
            }
        }
    }
}

impl Link<'_> {
    async fn run(&self) {
        let logs = self.create().await;
        let readers = join_all(logs.iter().map(|log| self.follow(log)));
        join(self.move_over(&logs), readers).await;
        self.clusters.world.await_phase(Phase::Reading).await;
        join_all(logs.iter().map(|log| self.read_each_replica(log))).await;
    }

    async fn create(&self) -> Vec<Log> {
        let count = random::within(1..=3) as i32;
        let (path, body) = (format!("/v1/topics/{TOPIC}"), json!({"partitions": count}));
        admin::insist(&self.clusters.source, "PUT", &path, &body).await;
        let writes = match self.ending {
            Ending::Forwarding => "forward",
            Ending::Promotion | Ending::FailOver => "refuse",
        };
        self.clusters.link(PATH, TOPIC, writes).await;
        let partition = |index| Partition {
            topic: TOPIC.into(),
            index,
        };
        (0..count).map(partition).map(Log::new).collect()
    }

    /// Writes at least one batch to each log.
    async fn write(&self, cluster: &Rc<Cluster>, logs: &[Log], goes_on: &dyn Fn() -> bool) {
        join_all(logs.iter().map(|log| self.produce(cluster, log, goes_on))).await;
    }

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
            let answer = self.send(&mut client, partition, batch).await;
            ensure!(
                answer == Ok(start),
                "a link and its promotion lose and repeat nothing",
                "{partition} answers {answer:?} in place of {start}"
            );
            log.acknowledged.set(log.sent.get());
            if was_promoted {
                check::count("links: written after the promotion");
            } else if self.ending == Ending::Forwarding {
                check::count("links: forwarded");
            }
            time::sleep(random::millis(0..=1_500)).await;
            if !goes_on() {
                return;
            }
        }
    }

    /// A former leader that is cut off knows of no fail-over, and refuses as a mirror does.
    async fn send(&self, client: &mut Client, to: &Partition, batch: Bytes) -> Result<i64, Error> {
        loop {
            let answer = client.produce_until_answered(to, batch.clone()).await;
            trace::note("links", format_args!("{to} answers {answer:?}"));
            let is_refused = answer == Err(Error::Code(ErrorCode::PolicyViolation));
            if !(is_refused && self.ending == Ending::FailOver) {
                return answer;
            }
            back_off().await;
        }
    }

    async fn follow(&self, log: &Log) {
        let (mut client, mut next) = (Client::new(&self.clusters.mirror, "consumer"), 0);
        while self.clusters.world.is_loading() {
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
        let replicas = topic::replicas(&self.clusters.mirror, partition).await;
        for &broker in &replicas {
            topic::make_leader(&self.clusters.mirror, partition, &replicas, broker).await;
            let mut client = Client::new(&self.clusters.mirror, "reader");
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
