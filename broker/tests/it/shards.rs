//! Members of a shard come and go while its queues are used.

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use amqp_wire::method::{Method, basic, confirm, queue};
use amqp_wire::{Properties, Table};
use api::client::Admin;
use machine::metadata::image::Listener;
use model::BrokerId;
use tokio::time::timeout;

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};

/// The first queue goes there.
const SHARD: u32 = 0;
/// Snapshots come so soon that a new member needs one.
pub(crate) const SETTINGS: &[&str] = &[
    "millrace.amqp.guest.loopback=true",
    "millrace.raft.snapshot.log.bytes=65536",
];

pub(crate) async fn connect(cluster: &Cluster, broker: usize) -> Client {
    connect_to(&cluster.address(broker, Listener::Amqp)).await
}

pub(crate) async fn connect_to(address: &str) -> Client {
    let mut client = Client::connect(address.parse().unwrap()).await;
    let declare = queue::Declare {
        queue: "work".into(),
        durable: true,
        arguments: Table(vec![("x-queue-type".into(), "quorum".into())]),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
    client.ask(confirm::Select::default()).await;
    client
}

fn body(number: u32) -> Vec<u8> {
    number.to_be_bytes().repeat(256)
}

pub(crate) async fn publish(client: &mut Client, numbers: Range<u32>) {
    for number in numbers {
        let publish = basic::Publish {
            routing_key: "work".into(),
            ..basic::Publish::default()
        };
        client
            .publish(publish, &Properties::default(), &body(number))
            .await;
        let heard = timeout(LONG, client.hear()).await.unwrap();
        assert!(
            matches!(heard, Method::Basic(basic::Method::Ack(_))),
            "{heard:?}"
        );
    }
}

pub(crate) async fn expect(client: &mut Client, numbers: Range<u32>) {
    let consume = basic::Consume {
        queue: "work".into(),
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    for number in numbers {
        let (_, content) = timeout(LONG, client.delivery()).await.unwrap();
        assert_eq!(content.body.to_vec(), body(number));
    }
}

fn admin(cluster: &Cluster) -> Admin {
    Admin::new([cluster.address(0, Listener::Admin)]).unwrap()
}

async fn grow(admin: &Admin, broker: i32) {
    admin.add_member(SHARD, broker).await.unwrap();
    timeout(LONG, admin.await_member(SHARD, broker, true))
        .await
        .unwrap()
        .unwrap();
}

async fn shrink(admin: &Admin, broker: i32) {
    admin.remove_member(SHARD, broker).await.unwrap();
    timeout(LONG, admin.await_member(SHARD, broker, false))
        .await
        .unwrap()
        .unwrap();
}

/// Nobody is told of it.
async fn await_file(path: &Path, exists: bool) {
    let looking = async {
        while path.exists() != exists {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(LONG, looking).await.unwrap();
}

/// The digest that all members have, who are those.
async fn digest_of(admin: &Admin, members: &[i32]) -> Option<String> {
    let mut digests = admin.digests(SHARD).await.unwrap();
    assert!(digests.is_complete() && !digests.differ(), "{digests:?}");
    let mut told: Vec<i32> = digests.members.iter().map(|m| m.broker).collect();
    told.sort_unstable();
    assert_eq!(told, members);
    digests.members.remove(0).digest
}

/// Waits until all members of the queue's shard have the same state.
pub(crate) async fn await_equal_members(cluster: &Cluster) {
    let admin = admin(cluster);
    let asking = async {
        let is_equal =
            |digests: api::admin::ShardDigests| digests.is_complete() && !digests.differ();
        while !admin.digests(SHARD).await.is_ok_and(is_equal) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(LONG, asking).await.unwrap();
}

#[tokio::test]
async fn a_queue_moves_to_a_new_broker_and_back_while_it_is_published_to() {
    let mut cluster = Cluster::start_with(3, &[], SETTINGS).await;
    let admin = admin(&cluster);
    let mut client = connect(&cluster, 0).await;
    publish(&mut client, 0..500).await;
    let before = digest_of(&admin, &[0, 1, 2]).await;
    let bodies = cluster.data_dir(0).join(format!("shards/{SHARD}"));
    await_file(&bodies, true).await;
    let added = cluster.enlarge();
    cluster.start_broker(added).await;
    cluster.all_in().await;
    let moving = async {
        grow(&admin, 3).await;
        for broker in 0..3 {
            shrink(&admin, broker).await;
        }
    };
    tokio::join!(moving, publish(&mut client, 500..1_000));
    assert_ne!(digest_of(&admin, &[3]).await, before);
    await_file(&bodies, false).await;

    grow(&admin, 0).await;
    cluster.stop_broker(1).await;
    cluster.start_broker(1).await;
    cluster.all_in().await;
    grow(&admin, 1).await;
    digest_of(&admin, &[0, 1, 3]).await;
    cluster.stop_broker(added).await;
    expect(&mut connect(&cluster, 2).await, 0..1_000).await;
}

#[tokio::test]
async fn a_member_that_is_dead_is_replaced() {
    let mut cluster = Cluster::start_with(3, &[2], SETTINGS).await;
    let admin = admin(&cluster);
    let mut client = connect(&cluster, 0).await;
    publish(&mut client, 0..10).await;
    let added = cluster.enlarge();
    cluster.start_broker(added).await;
    cluster.all_in().await;
    cluster.kill_broker(2);
    cluster.sees(0, |image| !image.is_active(BrokerId(2))).await;
    let refused = admin.add_member(SHARD, 3).await.unwrap_err();
    assert!(
        refused.to_string().contains("start it or remove it"),
        "{refused}"
    );
    shrink(&admin, 2).await;
    grow(&admin, 3).await;
    digest_of(&admin, &[0, 1, 3]).await;

    // It comes back for the metadata only: the new member makes the majority.
    cluster.start_broker(2).await;
    cluster.all_in().await;
    cluster.stop_broker(1).await;
    publish(&mut client, 10..20).await;
    expect(&mut connect(&cluster, 2).await, 0..20).await;
}
