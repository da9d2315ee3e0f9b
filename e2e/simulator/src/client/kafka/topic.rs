//! Creates topics, and chooses the leader of a partition.

use serde_json::{Value, json};

use super::Partition;
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::world::World;

pub(crate) async fn create(
    world: &World,
    name: &str,
    partitions: i32,
    configs: &[(&str, &str)],
) -> Vec<Partition> {
    let mut body = json!({"partitions": partitions, "replication_factor": 3, "configs": {}});
    let flush = world
        .scenario
        .syncs_each_batch
        .then_some(&("flush.messages", "1"));
    for (key, value) in configs.iter().chain(flush) {
        body["configs"][key] = json!(value);
    }
    admin::insist(&world.cluster, "PUT", &format!("/v1/topics/{name}"), &body).await;
    (0..partitions)
        .map(|index| Partition {
            topic: name.into(),
            index,
        })
        .collect()
}

/// Waits until the partition is not moving.
pub(crate) async fn replicas(cluster: &Cluster, partition: &Partition) -> Vec<i32> {
    loop {
        let state = state(cluster, partition).await;
        if state["adding"] == json!([]) && state["removing"] == json!([]) {
            return serde_json::from_value(state["replicas"].clone())
                .expect("replicas are numbers");
        }
        back_off().await;
    }
}

/// Begins a move. The cluster may refuse it, because a broker that is being drained takes no replica.
pub(crate) async fn move_to(cluster: &Cluster, partition: &Partition, replicas: &[i32]) {
    let (topic, index) = (partition.topic.as_str(), partition.index);
    let wanted = json!({"topic": topic, "partition": index, "replicas": replicas});
    let body = json!({"moves": [wanted], "allow_factor_change": true});
    _ = admin::ask(cluster, "POST", "/v1/partitions/moves", &body).await;
}

/// Makes `broker` the preferred one of `replicas`, and waits until it leads.
pub(crate) async fn make_leader(
    cluster: &Cluster,
    partition: &Partition,
    replicas: &[i32],
    broker: i32,
) {
    let (topic, index) = (partition.topic.as_str(), partition.index);
    let mut order = replicas.to_vec();
    order.sort_by_key(|id| *id != broker);
    let moves = json!({"moves": [{"topic": topic, "partition": index, "replicas": order}]});
    let election = json!({"topic": topic, "partitions": [index]});
    while state(cluster, partition).await["leader"] != broker {
        admin::insist(cluster, "POST", "/v1/partitions/moves", &moves).await;
        admin::insist(cluster, "POST", "/v1/partitions/elections", &election).await;
        back_off().await;
    }
}

pub(crate) async fn state(cluster: &Cluster, partition: &Partition) -> Value {
    let states = admin::get(
        cluster,
        &format!("/v1/partitions?topic={}", partition.topic),
    )
    .await;
    let mut all = states["partitions"].as_array().into_iter().flatten();
    all.find(|state| state["partition"] == partition.index)
        .cloned()
        .unwrap_or_default()
}
