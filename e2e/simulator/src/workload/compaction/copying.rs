//! An administrator who makes a new replica copy slowly, from leaders that have compacted their logs to different points.

use serde_json::{Value, json};
use simulated_os::{random, time};

use crate::check;
use crate::client::admin;
use crate::client::kafka::{Client, Partition};
use crate::cluster::Cluster;
use crate::world::World;

const BACKOFF: &str = "log.cleaner.backoff.ms";
const RATE: &str = "follower.replication.throttled.rate";

pub(super) async fn run(world: &World, partitions: &[Partition]) {
    if random::one_in(3) {
        return;
    }
    let cluster = &world.cluster;
    while world.is_loading() {
        copy(world, random::pick(partitions)).await;
        time::sleep(random::millis(0..=3_000)).await;
    }
    for broker in &cluster.brokers {
        let body = json!({"broker": broker.id, "configs": {BACKOFF: null, RATE: null}});
        admin::insist(cluster, "PATCH", "/v1/configs/effective", &body).await;
    }
}

/// Without a spare broker only the leader changes, and a fault must supply the replica that copies.
async fn copy(world: &World, partition: &Partition) -> Option<()> {
    let cluster = &world.cluster;
    let described = Client::new(cluster, "administrator")
        .try_describe(&partition.topic)
        .await?;
    let state = described
        .partitions
        .iter()
        .find(|state| state.partition_index == partition.index)?;
    let (leader, mut replicas) = (state.leader_id, state.replica_nodes.clone());
    if replicas.len() != 3 || leader < 0 {
        return None;
    }
    replicas.retain(|id| *id != leader);
    let mut ids = cluster.brokers.iter().map(|broker| broker.id);
    let last = ids
        .find(|id| !state.replica_nodes.contains(id))
        .unwrap_or(leader);
    replicas.push(last);

    configure(cluster, leader, BACKOFF, json!("15000")).await;
    configure(cluster, last, RATE, json!(random::pick(&["1000", "5000"]))).await;
    time::sleep(random::millis(2_000..=10_000)).await;
    if world.is_loading()
        && change_leader(cluster, partition, &replicas).await.is_ok()
        && last != leader
    {
        check::count("compaction: slow copy");
    }
    configure(cluster, leader, BACKOFF, Value::Null).await;
    configure(cluster, last, RATE, Value::Null).await;
    Some(())
}

async fn change_leader(
    cluster: &Cluster,
    partition: &Partition,
    replicas: &[i32],
) -> Result<Value, admin::Error> {
    let (topic, index) = (partition.topic.as_str(), partition.index);
    let moves = json!({"moves": [{"topic": topic, "partition": index, "replicas": replicas}]});
    admin::try_once(cluster, "POST", "/v1/partitions/moves", &moves).await?;
    time::sleep(random::millis(0..=4_000)).await;
    let election = json!({"topic": topic, "partitions": [index]});
    admin::try_once(cluster, "POST", "/v1/partitions/elections", &election).await
}

async fn configure(cluster: &Cluster, broker: i32, key: &str, value: Value) {
    let body = json!({"broker": broker, "configs": {key: value}});
    _ = admin::try_once(cluster, "PATCH", "/v1/configs/effective", &body).await;
}
