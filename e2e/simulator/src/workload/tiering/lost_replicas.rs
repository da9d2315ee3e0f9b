//! A tiered partition with delayed records loses all its replicas, and an empty one goes on from the store.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join, join_all};
use model::batch::DELIVER_AT;
use serde_json::{Value, json};
use simulated_os::{net, random, time, trace};

use super::retries::Retrier;
use super::{LATEST_TIERED, special_offset};
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::writer::Writer;
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::store;
use crate::workload::patience;
use crate::world::{Phase, World};

/// Each value has this name too.
const TOPIC: &str = "replaced";
/// The last replica comes back after this time, because the metadata quorum may need its broker.
const ABSENCE_MAX: Duration = Duration::from_secs(15);

struct Log<'a> {
    world: &'a World,
    cluster: &'a Rc<Cluster>,
    partition: Partition,
}

pub(super) async fn run(world: &World) {
    let configs = [
        ("remote.storage.enable", "true"),
        ("local.retention.ms", *random::pick(&["1", "1000"])),
    ];
    let partitions = topic::create(world, TOPIC, 2, &configs).await;
    let logs = partitions.into_iter().map(|partition| Log {
        world,
        cluster: &world.cluster,
        partition,
    });
    join_all(logs.map(Log::run)).await;
}

impl Log<'_> {
    async fn run(self) {
        let mut retrier = Retrier::new(self.cluster, &self.partition).await;
        let mut values = vec![retrier.write().await];
        let mut writer = Writer::new(self.cluster, &self.partition).await;
        let wait_ms_max = *random::pick(&[0, 10_000, 40_000]);
        for _ in 0..random::within(1..=8) {
            values.push(self.write(&mut writer, values.len(), wait_ms_max).await);
            back_off().await;
        }
        let repeat = async {
            while self.world.is_loading() {
                retrier.repeat().await;
            }
        };
        join(repeat, self.lose_replicas()).await;
        self.world.await_phase(Phase::Reading).await;
        values.push(self.write(&mut writer, values.len(), 0).await);
        values.push(retrier.write().await);
        self.await_delivery(&values).await;
    }

    async fn write(&self, writer: &mut Writer, number: usize, wait_ms_max: u64) -> Bytes {
        let value = Bytes::from(format!("record {number} of {}", self.partition));
        let due_ms = (time::wall_ms() + random::within(0..=wait_ms_max) as i64).to_string();
        let header = (DELIVER_AT.as_ref(), Some(due_ms.as_bytes()));
        let headers = Vec::from_iter((wait_ms_max > 0 && !random::one_in(4)).then_some(header));
        let offset = writer.write(b"key", &value, &headers).await;
        let due = if headers.is_empty() { "now" } else { &due_ms };
        note(format_args!("{value:?} is at {offset}, and due {due}"));
        value
    }

    /// Nothing new is written meanwhile, so the store has each acknowledged record.
    async fn lose_replicas(&self) {
        let store = self.world.store.as_ref().expect("the topic is tiered");
        let losses = async {
            self.await_upload().await;
            if store.spare(TOPIC) {
                let body = json!({"configs": {"min.insync.replicas": "1"}});
                admin::insist(self.cluster, "PUT", &format!("/v1/topics/{TOPIC}"), &body).await;
                for _ in 0..random::within(1..=2) {
                    let last = self.keep_one_replica().await;
                    time::timeout(ABSENCE_MAX, self.replace(last)).await;
                    self.replicate().await;
                }
            }
        };
        patience::while_loading(self.world, losses).await;
        // A late request may have moved the partition again.
        self.world.await_phase(Phase::Healing).await;
        self.replicate().await;
    }

    async fn await_upload(&self) {
        let mut client = Client::new(self.cluster, "observer");
        let end = client.offsets(&self.partition, Uncommitted).await.end;
        while special_offset(&mut client, &self.partition, LATEST_TIERED).await < Some(end - 1) {
            client.forget_leader(&self.partition);
            back_off().await;
        }
    }

    async fn keep_one_replica(&self) -> i32 {
        loop {
            let state = self.state().await;
            if let Some(leader) = state["leader"].as_i64() {
                if state["replicas"] == json!([leader]) {
                    return leader as i32;
                }
                self.move_to(&[leader as i32]).await;
            }
            back_off().await;
        }
    }

    /// The store may be away while the new leader starts.
    async fn replace(&self, last: i32) {
        let (partition, broker) = (&self.partition, &self.cluster.brokers[last as usize]);
        note(format_args!("{partition} loses its replica on {last}"));
        let _down = broker.keep_down();
        broker.kill();
        let mut brokers = Vec::from_iter(self.cluster.brokers.iter());
        brokers.retain(|other| other.id != last);
        let next = random::pick(&brokers);
        let outage = random::one_in(2).then(|| {
            note(format_args!("{} cannot reach the store", next.host.name));
            net::cut((next.host.address, store::ADDRESS))
        });
        while self.state().await["leader"] != next.id {
            self.move_to(&[next.id]).await;
            self.elect().await;
            back_off().await;
        }
        check::count("tiering: an empty replica leads");
        if outage.is_some() {
            time::sleep(random::millis(0..=5_000)).await;
        }
    }

    async fn replicate(&self) {
        loop {
            let state = self.state().await;
            let has_three = |list: &str| state[list].as_array().is_some_and(|ids| ids.len() == 3);
            if has_three("replicas") && has_three("isr") {
                return;
            }
            if !has_three("replicas") {
                let mut ids = Vec::from_iter(self.cluster.brokers.iter().map(|broker| broker.id));
                ids.rotate_left(random::index(self.cluster.brokers.len()));
                ids.sort_by_key(|id| state["leader"] != *id);
                self.move_to(&ids[..3]).await;
            }
            if state["leader"].is_null() {
                self.elect().await;
            }
            time::sleep(random::millis(500..=2_000)).await;
        }
    }

    async fn move_to(&self, replicas: &[i32]) {
        let moved =
            json!({"topic": TOPIC, "partition": self.partition.index, "replicas": replicas});
        let body = json!({"moves": [moved], "allow_factor_change": true});
        drop(admin::try_once(self.cluster, "POST", "/v1/partitions/moves", &body).await);
    }

    async fn elect(&self) {
        let body = json!({"topic": TOPIC, "partitions": [self.partition.index], "unclean": true});
        drop(admin::try_once(self.cluster, "POST", "/v1/partitions/elections", &body).await);
    }

    async fn state(&self) -> Value {
        let states = admin::get(self.cluster, &format!("/v1/partitions?topic={TOPIC}")).await;
        let mut all = states["partitions"].as_array().into_iter().flatten();
        let state = all.find(|state| state["partition"] == self.partition.index);
        state.cloned().unwrap_or_default()
    }

    async fn await_delivery(&self, values: &[Bytes]) {
        let mut lacking = Vec::new();
        let delivery = async {
            loop {
                lacking = self.undelivered(values).await;
                if lacking.is_empty() {
                    return;
                }
                time::sleep(Duration::from_secs(3)).await;
            }
        };
        if patience::after_faults(self.world, delivery).await.is_none() {
            let detail = format_args!("{} lacks {lacking:?}", self.partition);
            check::fail("each tiered record is delivered", detail);
        }
    }

    async fn undelivered(&self, values: &[Bytes]) -> Vec<Bytes> {
        let mut client = Client::new(self.cluster, "reader");
        let (_, records) = client.read_all(&self.partition, Uncommitted).await;
        let is_lacking = |value: &&Bytes| {
            let found = records
                .iter()
                .filter(|record| record.value.as_ref() == Some(value));
            let offsets = Vec::from_iter(found.map(|record| record.offset.0));
            let rule = "a tiered record is delivered once";
            ensure!(offsets.len() <= 1, rule, "{value:?} is at {offsets:?}");
            offsets.is_empty()
        };
        values.iter().filter(is_lacking).cloned().collect()
    }
}

fn note(text: std::fmt::Arguments<'_>) {
    trace::note("tiering", text);
}
