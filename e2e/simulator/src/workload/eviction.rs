//! An administrator who moves partitions off their leaders while clients read them.

use simulated_os::{random, time};

use super::patience;
use crate::check;
use crate::client::kafka::{Partition, topic};
use crate::cluster::Cluster;
use crate::world::World;

pub(super) const COUNT: &str = "eviction: a partition has left its leader";

/// Works in half of the seeds. Among three brokers, a partition has two replicas for a while.
pub(super) async fn run(world: &World, partitions: &[Partition]) {
    if random::one_in(2) {
        return;
    }
    let pause = || time::sleep(random::millis(1_000..=10_000));
    while patience::while_loading(world, pause()).await.is_some() {
        evict(&world.cluster, random::pick(partitions)).await;
    }
}

async fn evict(cluster: &Cluster, partition: &Partition) {
    let before = topic::replicas(cluster, partition).await;
    let leader = topic::state(cluster, partition).await["leader"].clone();
    let ids = cluster.brokers.iter().map(|broker| broker.id);
    let others: Vec<i32> = ids.filter(|id| leader != *id).take(3).collect();
    topic::move_to(cluster, partition, &others).await;
    if topic::replicas(cluster, partition).await == others {
        check::count(COUNT);
    }
    if others.len() < before.len() {
        topic::move_to(cluster, partition, &before).await;
    }
}
