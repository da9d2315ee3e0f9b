//! An administrator who changes the members of shards, and compares their states.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;
use simulated_os::{random, time};

use crate::check::{self, ensure};
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::world::World;

#[derive(Deserialize)]
struct Shard {
    id: u32,
    members: Vec<i32>,
    joining: Option<i32>,
    leaving: Option<i32>,
    queues: usize,
}

pub(super) async fn change(world: &World) {
    let (cluster, changes_members) = (&world.cluster, !random::one_in(3));
    loop {
        time::sleep(random::millis(0..=8_000)).await;
        let shards = shards_in_use(cluster).await;
        if !world.is_loading() {
            return;
        } else if !shards.is_empty() {
            let shard = random::pick(&shards);
            if changes_members {
                replace_member(cluster, shard).await;
            }
            compare(cluster, shard.id).await;
        }
    }
}

pub(crate) async fn compare_all(cluster: &Cluster) {
    for shard in shards_in_use(cluster).await {
        while !compare(cluster, shard.id).await {
            back_off().await;
        }
    }
}

async fn replace_member(cluster: &Cluster, shard: &Shard) {
    let (old, new) = (*random::pick(&shard.members), cluster.any_broker().id);
    if !shard.members.contains(&new) {
        set_member(cluster, shard.id, new, true).await;
        set_member(cluster, shard.id, old, false).await;
    } else if let Some(_no_loss) = cluster.loss.try_lock() {
        // A shard of two members does not survive the loss of a disk.
        set_member(cluster, shard.id, old, false).await;
        set_member(cluster, shard.id, old, true).await;
    }
}

/// Waits for the end of the change.
async fn set_member(cluster: &Cluster, id: u32, broker: i32, is_member: bool) {
    let (method, change) = match is_member {
        true => ("PUT", "added"),
        false => ("DELETE", "removed"),
    };
    let path = format!("/v1/shards/{id}/members/{broker}");
    let is_done = |shard: &Shard| {
        let is_changing = shard.joining.or(shard.leaving).is_some();
        shard.id == id && !is_changing && shard.members.contains(&broker) == is_member
    };
    loop {
        let is_accepted = admin::ask(cluster, method, &path, &Value::Null)
            .await
            .is_ok();
        time::sleep(random::millis(100..=2_000)).await;
        if is_accepted && shards_in_use(cluster).await.iter().any(is_done) {
            return check::count(format!("queues: {change} member"));
        }
    }
}

/// Whether each member has answered.
async fn compare(cluster: &Cluster, id: u32) -> bool {
    let path = format!("/v1/shards/{id}/digests");
    let Ok(answer) = admin::try_once(cluster, "POST", &path, &Value::Null).await else {
        return false;
    };
    let members = answer["members"].as_array().into_iter().flatten();
    let digests: BTreeSet<_> = members.map(|member| member["digest"].as_str()).collect();
    ensure!(
        digests.iter().flatten().count() <= 1,
        "the members of a shard are equal",
        "{answer}"
    );
    let is_complete = !digests.contains(&None);
    if is_complete {
        check::count("queues: equal members");
    }
    is_complete
}

async fn shards_in_use(cluster: &Cluster) -> Vec<Shard> {
    let shards = admin::get(cluster, "/v1/shards").await;
    let mut shards: Vec<Shard> = serde_json::from_value(shards).expect("it is a list of shards");
    shards.retain(|shard| shard.queues > 0);
    shards
}
