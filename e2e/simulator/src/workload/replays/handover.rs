//! An administrator who gives the partitions of a topic other leaders, in two steps.

use serde_json::{Value, json};
use simulated_os::random;

use crate::client::admin;
use crate::cluster::Cluster;

/// Makes a follower the preferred replica of each partition that is not moving.
pub(super) async fn prepare(cluster: &Cluster, topic: &str) {
    let states = admin::get(cluster, &format!("/v1/partitions?topic={topic}")).await;
    let states = states["partitions"].as_array().into_iter().flatten();
    let reorder = |state: &Value| {
        let mut replicas = state["replicas"].as_array().cloned().unwrap_or_default();
        let turns = random::index(replicas.len());
        replicas.rotate_left(turns);
        replicas.sort_by_key(|id| *id == state["leader"]);
        json!({"topic": topic, "partition": state["partition"], "replicas": replicas})
    };
    let resting =
        states.filter(|state| state["adding"] == json!([]) && state["removing"] == json!([]));
    let moves = json!({"moves": Vec::from_iter(resting.map(reorder))});
    let _ = admin::try_once(cluster, "POST", "/v1/partitions/moves", &moves).await;
}

/// Returns whether the request has succeeded.
pub(super) async fn elect(cluster: &Cluster, topic: &str) -> bool {
    let election = json!({"topic": topic});
    let answer = admin::try_once(cluster, "POST", "/v1/partitions/elections", &election);
    answer.await.is_ok()
}
