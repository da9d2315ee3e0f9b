//! Restores a point into a new cluster.

use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;
use simulated_os::{random, time, trace};

use crate::check;
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::scenario::Settings;
use crate::store::{self, Snapshot};
use crate::workload::second_cluster;
use crate::world::World;

const FIRST_SUBNET: u8 = 10;
const PATIENCE: Duration = Duration::from_secs(90);

pub(super) struct Order<'a> {
    pub(super) snapshot: &'a Snapshot,
    pub(super) timeline: &'a str,
    pub(super) choice: Choice,
    /// The steps of the chain that are known to be older than the point.
    pub(super) acknowledged: usize,
}

#[derive(Debug)]
pub(super) enum Choice {
    Newest,
    Named(String),
    Time(i64),
}

pub(super) struct Restored {
    pub(super) cluster: Rc<Cluster>,
    /// As `/v1/restore` describes it.
    pub(super) point: Value,
}

/// Returns when the cluster serves. One of its brokers may be killed meanwhile.
pub(super) async fn start(world: &World, number: u8, order: &Order<'_>) -> Restored {
    let name = format!("back{number}");
    let (choice, url) = (&order.choice, &order.snapshot.url);
    trace::note(
        "backup",
        format_args!("{name} restores {choice:?} of {url}"),
    );
    let cluster = second_cluster::start(world, (&name, FIRST_SUBNET + number), settings(order));
    for broker in &cluster.brokers {
        store::give_keys(&broker.host);
        let error_ms = world.cluster.brokers[0].host.clock_error_ms.get();
        broker.host.clock_error_ms.set(error_ms);
    }
    if random::one_in(3) {
        time::sleep(random::millis(0..=1_500)).await;
        cluster.any_broker().kill();
    }
    let mut status = Value::Null;
    let serving = async {
        while status["phase"] != "held" {
            back_off().await;
            status = admin::get(&cluster, "/v1/restore").await;
        }
        cluster.await_whole().await;
    };
    if time::timeout(PATIENCE, serving).await.is_none() {
        let detail = format_args!("{choice:?}: {status} {}", cluster.problem.take());
        check::fail("a point that is restorable can be restored", detail);
    }
    let point = status["point"].take();
    trace::note("backup", format_args!("{name} has restored {point}"));
    Restored { cluster, point }
}

fn settings(order: &Order<'_>) -> Settings {
    let mut settings = Settings::new();
    let mut set = |key: &str, value: &dyn fmt::Display| {
        settings.insert(key.to_owned(), value.to_string());
    };
    set("millrace.restore.url", &order.snapshot.url);
    set("millrace.restore.endpoint", &store::ENDPOINT);
    set("millrace.restore.credentials.dir", &store::KEYS_FOLDER);
    set("millrace.restore.timeline", &order.timeline);
    match &order.choice {
        Choice::Newest => {}
        Choice::Named(name) => set("millrace.restore.backup", name),
        Choice::Time(ms) => {
            let time = Timestamp::from_millisecond(*ms).expect("it is a point's time");
            set("millrace.restore.time", &time);
        }
    }
    // With a store of its own, the cluster keeps its topics tiered.
    if random::one_in(2) {
        set("millrace.object.store.url", &order.snapshot.url);
        set("millrace.object.store.endpoint", &store::ENDPOINT);
        set("millrace.object.store.credentials.dir", &store::KEYS_FOLDER);
    }
    settings
}

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Newest => "the newest point",
            Self::Named(_) => "a named point",
            Self::Time(_) => "to a time",
        })
    }
}
