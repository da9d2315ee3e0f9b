//! Disk use follows the live messages of queues, without further writes.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use amqp_wire::method::{Method, basic, confirm, connection, queue};
use amqp_wire::{Properties, Table};
use api::client::Admin;
use broker_runtime::background::Kind;
use tokio::time::{sleep, timeout};

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

const SETTINGS: &[&str] = &[
    "millrace.amqp.guest.loopback=true",
    // So that a small backlog reaches the body log.
    "millrace.raft.snapshot.log.bytes=2097152",
];
const BODY_BYTES: usize = 250_000;
/// Two files of the write-ahead log, the reserves for a snapshot and for cleaning, and small files.
const FIXED_BYTES: u64 = 15 << 20;

fn disk_bytes(path: &Path) -> u64 {
    let own = path.metadata().map_or(0, |file| file.blocks() * 512);
    let below = std::fs::read_dir(path).into_iter().flatten().flatten();
    own + below.map(|file| disk_bytes(&file.path())).sum::<u64>()
}

async fn await_small_disks(cluster: &Cluster) {
    let largest = || {
        let brokers = cluster.running().into_iter();
        brokers.map(|id| disk_bytes(&cluster.data_dir(id))).max()
    };
    let shrunk = async {
        while largest() > Some(FIXED_BYTES) {
            sleep(Duration::from_millis(100)).await;
        }
    };
    let shrunk = timeout(LONG, shrunk).await;
    assert!(shrunk.is_ok(), "{:?} bytes remain", largest());
}

async fn publisher(cluster: &Cluster) -> Client {
    let mut client = connect(cluster, 0).await;
    client.ask(confirm::Select::default()).await;
    client
}

async fn declare(client: &mut Client, name: &str, kind: &str) {
    let declare = queue::Declare {
        queue: name.into(),
        durable: true,
        arguments: Table(vec![("x-queue-type".into(), kind.to_owned().into())]),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
}

async fn publish(client: &mut Client, name: &str, body: &[u8]) {
    let publish = basic::Publish {
        routing_key: name.into(),
        ..basic::Publish::default()
    };
    let properties = Properties {
        delivery_mode: Some(2),
        ..Properties::default()
    };
    client.publish(publish, &properties, body).await;
}

/// Returns the broker's next method.
async fn send(client: &mut Client, name: &str, body: &[u8]) -> Method {
    publish(client, name, body).await;
    timeout(LONG, client.hear()).await.unwrap()
}

fn is_confirm(method: &Method) -> bool {
    matches!(method, Method::Basic(basic::Method::Ack(_)))
}

async fn fill(client: &mut Client, name: &str, count: usize) {
    for _ in 0..count {
        assert!(is_confirm(&send(client, name, &[7; BODY_BYTES]).await));
    }
}

async fn get(client: &mut Client, name: &str, no_ack: bool) -> Option<Vec<u8>> {
    let get = basic::Get {
        queue: name.into(),
        no_ack,
        ..basic::Get::default()
    };
    match timeout(LONG, client.ask(get)).await.unwrap() {
        Method::Basic(basic::Method::GetOk(_)) => Some(client.content().await.body.to_vec()),
        Method::Basic(basic::Method::GetEmpty(_)) => None,
        other => panic!("{other:?}"),
    }
}

async fn drain(client: &mut Client, name: &str) -> usize {
    let mut count = 0;
    while get(client, name, true).await.is_some() {
        count += 1;
    }
    count
}

/// A consumer holds the first message, and all later ones are consumed.
async fn an_old_message_pins_no_later_ones(brokers: usize, kind: &str) {
    let mut cluster = Cluster::start_with(brokers, &[], SETTINGS).await;
    let (mut client, mut holder) = (publisher(&cluster).await, connect(&cluster, 0).await);
    declare(&mut client, "work", kind).await;
    assert!(is_confirm(&send(&mut client, "work", b"old").await));
    assert_eq!(get(&mut holder, "work", false).await.unwrap(), b"old");
    fill(&mut client, "work", 80).await;
    assert!(disk_bytes(&cluster.data_dir(0)) > 20_000_000);
    assert_eq!(drain(&mut client, "work").await, 80);
    await_small_disks(&cluster).await;

    drop((client, holder));
    for id in 0..brokers {
        cluster.stop_broker(id).await;
    }
    for id in 0..brokers {
        cluster.start_broker(id).await;
    }
    cluster.all_in().await;
    let mut client = connect(&cluster, 0).await;
    assert_eq!(get(&mut client, "work", true).await.unwrap(), b"old");
    assert_eq!(drain(&mut client, "work").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_message_of_a_classic_queue_pins_no_later_ones() {
    an_old_message_pins_no_later_ones(1, "classic").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_message_of_a_quorum_queue_pins_no_later_ones_on_any_member() {
    an_old_message_pins_no_later_ones(3, "quorum").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pass_pauses_only_beside_live_traffic() {
    let pauses = async |kind: &str, is_pinned: bool| {
        let cluster = Cluster::start_with(1, &[], SETTINGS).await;
        let background = cluster.metadata(0).background().clone();
        let (mut client, mut holder) = (publisher(&cluster).await, connect(&cluster, 0).await);
        declare(&mut client, "work", kind).await;
        assert!(is_confirm(&send(&mut client, "work", b"old").await));
        assert_eq!(get(&mut holder, "work", false).await.unwrap(), b"old");
        fill(&mut client, "work", 80).await;
        if is_pinned {
            background.pin_lowest();
        } else {
            background.enable(false);
        }
        assert_eq!(drain(&mut client, "work").await, 80);
        let cleans = async {
            while background.usage(Kind::Compaction).bytes == 0 {
                sleep(Duration::from_millis(100)).await;
            }
        };
        timeout(LONG, cleans).await.unwrap();
        background.usage(Kind::Compaction).paused > Duration::ZERO
    };
    for kind in ["classic", "quorum"] {
        for is_pinned in [false, true] {
            assert_eq!(Box::pin(pauses(kind, is_pinned)).await, is_pinned, "{kind}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_and_a_deletion_free_the_disk() {
    let cluster = Cluster::start_with(1, &[], SETTINGS).await;
    let mut client = publisher(&cluster).await;
    for (name, kind) in [("a", "classic"), ("b", "quorum"), ("deleted", "quorum")] {
        declare(&mut client, name, kind).await;
        fill(&mut client, name, 40).await;
    }
    for name in ["a", "b"] {
        let purge = queue::Purge {
            queue: name.into(),
            ..queue::Purge::default()
        };
        client.ask(purge).await;
    }
    let delete = queue::Delete {
        queue: "deleted".into(),
        ..queue::Delete::default()
    };
    client.ask(delete).await;
    await_small_disks(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
async fn a_publisher_that_a_full_disk_has_blocked_resumes_after_the_drain() {
    let limit = ["millrace.disk.free.limit.bytes=16777216"];
    let cluster = Cluster::start_with(1, &[], &[SETTINGS, &limit].concat()).await;
    for kind in ["classic", "quorum"] {
        let (mut client, mut consumer) = (publisher(&cluster).await, connect(&cluster, 0).await);
        declare(&mut client, kind, kind).await;
        let mut confirmed = 0;
        let blocked = loop {
            match send(&mut client, kind, &[7; 50_000]).await {
                heard if is_confirm(&heard) => confirmed += 1,
                // The disk has filled between two of the broker's checks.
                Method::Basic(basic::Method::Nack(_)) => {}
                heard => break heard,
            }
        };
        assert!(
            matches!(blocked, Method::Connection(connection::Method::Blocked(_))),
            "{blocked:?}"
        );
        // No block is left, as after another program has filled the volume.
        let ballast = cluster.data_dir(0).with_file_name("ballast");
        assert!(std::fs::write(&ballast, vec![1; 64 << 20]).is_err());
        assert!(drain(&mut consumer, kind).await >= confirmed);
        let mut heard = Vec::new();
        while !heard
            .iter()
            .any(|m| matches!(m, Method::Connection(connection::Method::Unblocked(_))))
        {
            heard.push(
                timeout(LONG, client.hear())
                    .await
                    .expect("the publisher stays blocked"),
            );
        }
        std::fs::remove_file(ballast).unwrap();
        fill(&mut publisher(&cluster).await, kind, 1).await;
        drain(&mut consumer, kind).await;
    }
}

/// Publishes without waiting for a confirm, and returns the connection.
async fn flood(mut client: Client, name: &str, count: usize) -> Client {
    for _ in 0..count {
        publish(&mut client, name, &[7; BODY_BYTES]).await;
    }
    client
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
async fn publishes_in_flight_leave_room_for_consumers() {
    const PUBLISHERS: usize = 8;
    const EACH: usize = 40;
    let limit = ["millrace.disk.free.limit.bytes=16777216"];
    let cluster = Cluster::start_with(1, &[], &[SETTINGS, &limit].concat()).await;
    let mut consumer = connect(&cluster, 0).await;
    declare(&mut consumer, "work", "quorum").await;
    // Together they send more than the volume holds.
    let mut floods = Vec::new();
    for _ in 0..PUBLISHERS {
        floods.push(flood(publisher(&cluster).await, "work", EACH));
    }
    let floods = tokio::spawn(futures::future::join_all(floods));

    let admin = Admin::new([cluster.admin(0)]).unwrap();
    let consumed = async {
        while admin.health().await.unwrap().disks_full.count == 0 {
            sleep(Duration::from_millis(100)).await;
        }
        let mut consumed = 0;
        while consumed < PUBLISHERS * EACH {
            consumed += drain(&mut consumer, "work").await;
            sleep(Duration::from_millis(100)).await;
        }
        consumed
    };
    assert_eq!(timeout(LONG * 3, consumed).await, Ok(PUBLISHERS * EACH));
    floods.await.unwrap();
}

/// Waits until the member has the same state as the others.
async fn await_copy(cluster: &Cluster, member: i32) {
    let admin = Admin::new([cluster.admin(0)]).unwrap();
    let has_copy = async || {
        let digests = admin.digests(0).await.ok()?;
        let of = |id| {
            digests
                .members
                .iter()
                .find(|one| one.broker == id)?
                .digest
                .as_ref()
        };
        let is_healthy = admin.health().await.ok()? == Default::default();
        (is_healthy && of(member)? == of(0)?).then_some(())
    };
    let copied = async {
        while has_copy().await.is_none() {
            sleep(Duration::from_millis(100)).await;
        }
    };
    let copied = timeout(LONG, copied).await;
    assert!(copied.is_ok(), "{:?}", admin.health().await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs three volumes of 128 MiB: run e2e/faults/full-disk"]
async fn a_member_copies_a_backlog_that_is_larger_than_the_free_space() {
    let volumes = std::path::PathBuf::from(std::env::var_os("MILLRACE_IT_SMALL").unwrap());
    let data = tempfile::tempdir().unwrap();
    for id in ["0", "1", "2"] {
        std::os::unix::fs::symlink(volumes.join(id), data.path().join(id)).unwrap();
    }
    let limit = ["millrace.disk.free.limit.bytes=4194304"];
    // Only the end of a process is sure to close its deleted files.
    let mut cluster = Cluster::start_in(data, 3, &[1, 2], &[SETTINGS, &limit].concat()).await;
    let mut client = publisher(&cluster).await;
    declare(&mut client, "work", "quorum").await;
    fill(&mut client, "work", 260).await;
    drop(client);

    // An empty member.
    cluster.kill_broker(2);
    for entry in std::fs::read_dir(cluster.data_dir(2)).unwrap() {
        let path = entry.unwrap().path();
        let removed = std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir_all(&path));
        removed.unwrap();
    }
    cluster.start_process(2);
    await_copy(&cluster, 2).await;

    // A member with most of the backlog, whose next entry the leader has purged.
    cluster.kill_broker(1);
    fill(&mut publisher(&cluster).await, "work", 56).await;
    cluster.start_process(1);
    await_copy(&cluster, 1).await;

    let mut consumer = connect(&cluster, 1).await;
    cluster.stop_broker(0).await;
    assert_eq!(drain(&mut consumer, "work").await, 316);
}
