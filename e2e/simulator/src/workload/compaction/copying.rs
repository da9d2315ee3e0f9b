//! An administrator who makes a new replica copy slowly, from leaders that have compacted their logs to different points.

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use simulated_os::{random, time};

use crate::check;
use crate::client::admin;
use crate::client::kafka::{Partition, topic};
use crate::cluster::Cluster;
use crate::world::World;

const BACKOFF: &str = "log.cleaner.backoff.ms";
const RATE: &str = "follower.replication.throttled.rate";
const COPY_WAIT: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
struct State {
    leader: Option<i32>,
    replicas: Vec<i32>,
    adding: Vec<i32>,
    bytes: Option<u64>,
    bytes_left: Option<u64>,
}

/// Begins no copy after `end`.
pub(super) async fn run(world: &World, partitions: &[Partition], end: Duration) {
    if random::one_in(3) {
        return;
    }
    let cluster = &world.cluster;
    while world.is_loading() && time::now() < end {
        copy(world, random::pick(partitions)).await;
        time::sleep(random::millis(0..=2_000)).await;
    }
    for broker in &cluster.brokers {
        let body = json!({"broker": broker.id, "configs": {BACKOFF: null, RATE: null}});
        admin::insist(cluster, "PATCH", "/v1/configs/effective", &body).await;
    }
}

/// The leader's cleaner rests. One follower is replaced, and the other one becomes the leader during the copy.
async fn copy(world: &World, partition: &Partition) -> Option<()> {
    let cluster = &world.cluster;
    let state = state(cluster, partition)
        .await
        .filter(|state| state.adding.is_empty())?;
    let leader = state.leader?;
    let follower = pick(state.replicas.iter().copied().filter(|id| *id != leader))?;
    let ids = cluster.brokers.iter().map(|broker| broker.id);
    let new = pick(ids.filter(|id| ![leader, follower].contains(id)))?;

    configure(cluster, leader, BACKOFF, json!("30000")).await;
    configure(cluster, new, RATE, json!(random::pick(&["4000", "10000"]))).await;
    time::sleep(random::millis(2_000..=8_000)).await;
    if state.replicas.contains(&new) {
        topic::move_to(cluster, partition, &[leader, follower]).await;
        time::sleep(random::millis(0..=500)).await;
    }
    topic::move_to(cluster, partition, &[follower, leader, new]).await;
    time::timeout(COPY_WAIT, elect_during_copy(cluster, partition)).await;
    configure(cluster, leader, BACKOFF, Value::Null).await;
    configure(cluster, new, RATE, Value::Null).await;
    Some(())
}

async fn elect_during_copy(cluster: &Cluster, partition: &Partition) {
    let percent_left = random::within(10..=90);
    loop {
        time::sleep(random::millis(50..=250)).await;
        match state(cluster, partition).await {
            Some(state) if state.adding.is_empty() => break,
            Some(State {
                bytes: Some(bytes),
                bytes_left: Some(left),
                ..
            }) if left * 100 <= bytes * percent_left => {
                break check::count("compaction: election during a copy");
            }
            _ => {}
        }
    }
    let election = json!({"topic": partition.topic.as_str(), "partitions": [partition.index]});
    _ = admin::try_once(cluster, "POST", "/v1/partitions/elections", &election).await;
}

async fn state(cluster: &Cluster, partition: &Partition) -> Option<State> {
    let path = format!("/v1/partitions?topic={}", partition.topic);
    let states = admin::try_once(cluster, "GET", &path, &Value::Null)
        .await
        .ok()?;
    let mut all = states["partitions"].as_array()?.iter();
    State::deserialize(all.find(|state| state["partition"] == partition.index)?).ok()
}

fn pick(ids: impl Iterator<Item = i32>) -> Option<i32> {
    let ids: Vec<_> = ids.collect();
    (!ids.is_empty()).then(|| *random::pick(&ids))
}

async fn configure(cluster: &Cluster, broker: i32, key: &str, value: Value) {
    let body = json!({"broker": broker, "configs": {key: value}});
    _ = admin::try_once(cluster, "PATCH", "/v1/configs/effective", &body).await;
}
