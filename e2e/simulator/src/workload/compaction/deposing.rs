//! A leader is cut off with an uncommitted record. Its successor compacts the start of the new epoch, and a new replica copies that log.

use std::time::Duration;

use futures::future::join;
use simulated_os::{random, time, trace};

use crate::client::kafka::{Client, Partition, topic};
use crate::cluster::Cluster;
use crate::workload::journal::Journal;
use crate::world::World;

const COPY_WAIT: Duration = Duration::from_secs(8);

pub(super) async fn run(world: &World, journal: &Journal, partition: &Partition) {
    let cluster = &world.cluster;
    let replicas = topic::replicas(cluster, partition).await;
    let mut client = Client::new(cluster, "producer");
    let leader = &cluster.brokers[client.leader(partition).await.broker as usize];
    let name = &leader.host.name;
    trace::note("fault", format_args!("{name} is cut off with a write"));
    let _isolation = cluster.isolate(leader);
    let absence = async {
        time::sleep(random::millis(4_000..=14_000)).await;
        let replacing = elect_new_replica(cluster, partition, replicas, leader.id);
        time::timeout(COPY_WAIT, replacing).await;
    };
    // The client gives up early, and does not repeat the record.
    client.timeout = Duration::from_secs(2);
    let write = journal.produce_once(&mut client, partition, b"unrepeated");
    join(write, absence).await;
    trace::note("fault", format_args!("{name} returns"));
    journal.count("deposed leader");
}

/// The new replica takes the place of a follower.
async fn elect_new_replica(
    cluster: &Cluster,
    partition: &Partition,
    mut replicas: Vec<i32>,
    deposed: i32,
) {
    let mut ids = cluster.brokers.iter().map(|broker| broker.id);
    let Some(new) = ids.find(|id| !replicas.contains(id)) else {
        return;
    };
    replicas.sort_by_key(|id| *id == deposed);
    replicas[0] = new;
    topic::make_leader(cluster, partition, &replicas, new).await;
}
