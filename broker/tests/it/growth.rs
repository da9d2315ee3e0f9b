//! A cluster that has grown survives the loss of any one disk, and an empty disk never starts a second cluster.

use std::time::Duration;

use api::client::Admin;
use kafka_wire::messages::find_coordinator;
use machine::metadata::image::{Image, Listener};
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, LONG};
use crate::kafka::client::Client;
use crate::shards::{SETTINGS, connect, expect, publish};

fn offsets_replicas(image: &Image) -> Option<usize> {
    let topic = &image.topics[image.topic_names.get("__consumer_offsets")?];
    topic.partitions.iter().map(|p| p.isr.len()).min()
}

/// Waits until the brokers report nothing left to replicate, and returns the voters.
async fn grown(cluster: &Cluster) -> Vec<i32> {
    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    let asking = async {
        loop {
            let seen = admin.cluster().await.unwrap();
            if seen.growing.is_empty() {
                return seen.voters;
            }
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(LONG, asking).await.unwrap()
}

async fn replace_disk(cluster: &mut Cluster, id: usize) {
    cluster.stop_broker(id).await;
    std::fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    cluster.start_broker(id).await;
}

/// Starts a cluster with one voter and `count` brokers.
async fn with_one_voter(count: usize, settings: &[&str]) -> Cluster {
    let mut cluster = Cluster::start_with(1, &[], settings).await;
    for _ in 1..count {
        let added = cluster.enlarge();
        cluster.start_broker(added).await;
    }
    cluster.all_in().await;
    cluster
}

async fn grows_to_three_and_survives_each_disk(from: usize) {
    let settings = [SETTINGS, &["offsets.topic.num.partitions=2"]].concat();
    let mut cluster = with_one_voter(from, &settings).await;
    publish(&mut connect(&cluster, 0).await, 0..100).await;
    let find = find_coordinator::Request {
        key: "group".into(),
        ..find_coordinator::Request::default()
    };
    Client::connect(&cluster, 0).await.call(3, &find).await;
    cluster
        .sees(0, |image| offsets_replicas(image) == Some(from))
        .await;

    cluster.configure_voters(&[0, 1, 2]);
    for _ in from..3 {
        let added = cluster.enlarge();
        cluster.start_broker(added).await;
    }
    for id in 1..from {
        cluster.stop_broker(id).await;
        cluster.start_broker(id).await;
    }
    cluster.all_in().await;
    assert_eq!(grown(&cluster).await, [0, 1, 2]);

    for id in 0..3 {
        replace_disk(&mut cluster, id).await;
        cluster.all_in().await;
        let whole = |image: &Image| offsets_replicas(image) == Some(3);
        cluster.sees(id, whole).await;
        crate::shards::await_equal_members(&cluster).await;
    }
    expect(&mut connect(&cluster, 0).await, 0..100).await;
}

#[tokio::test]
async fn a_cluster_grown_from_one_broker_survives_the_loss_of_each_disk() {
    grows_to_three_and_survives_each_disk(1).await;
}

#[tokio::test]
async fn a_cluster_grown_from_two_brokers_survives_the_loss_of_each_disk() {
    grows_to_three_and_survives_each_disk(2).await;
}

#[tokio::test]
async fn five_voters_are_added_when_asked() {
    let mut cluster = Cluster::start_with(1, &[], &["millrace.quorum.size=5"]).await;
    cluster.configure_voters(&[0, 1, 2, 3, 4]);
    for _ in 1..5 {
        let added = cluster.enlarge();
        cluster.start_broker(added).await;
    }
    cluster.all_in().await;
    assert_eq!(grown(&cluster).await, [0, 1, 2, 3, 4]);
}

#[tokio::test]
async fn the_only_voter_stops_with_an_empty_disk_when_a_listed_broker_holds_the_cluster() {
    let mut cluster = with_one_voter(2, &[]).await;
    cluster.list_brokers();
    // The voter must also wait for a broker that is down.
    cluster.stop_broker(1).await;
    replace_disk(&mut cluster, 0).await;
    cluster.start_broker(1).await;
    let why = cluster.failure(0).await;
    assert!(why.contains("the cluster exists on broker 1"), "{why}");
    assert!(why.contains("restore this broker's disk"), "{why}");
    assert!(cluster.metadata(0).image().brokers.is_empty());
}

#[tokio::test]
async fn the_only_voter_stops_with_an_empty_disk_when_an_unlisted_broker_announces_the_cluster() {
    // Only the announcement ends the wait, however slow the machine is.
    let mut cluster = with_one_voter(2, &[]).await;
    cluster.add_setting("millrace.cluster.discovery.ms=600000");
    replace_disk(&mut cluster, 0).await;
    let why = cluster.failure(0).await;
    assert!(why.contains("exists on broker 1"), "{why}");
    assert!(cluster.metadata(0).image().brokers.is_empty());
}
