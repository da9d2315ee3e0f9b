//! A broker that has lost the metadata quorum says so, and stores no write that it cannot commit.

use std::time::Duration;

use api::client::Admin;
use kafka_wire::ErrorCode;
use machine::metadata::command::{Assignment, Command};
use machine::metadata::image::Listener;
use model::batch::Builder;
use model::{BrokerId, Offset, TopicId};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::{Cluster, LONG};
use crate::kafka::client::{Client, produce};
use crate::kafka::{batch, batch_of};
use crate::shards;

fn signal(cluster: &Cluster, brokers: &[usize], signal: Signal) {
    for id in brokers {
        let pid = Pid::from_raw(cluster.pid(*id).try_into().unwrap()).unwrap();
        kill_process(pid, signal).unwrap();
    }
}

/// Two of three brokers stop answering, as after a power loss.
async fn the_survivor_reports_the_outage(survivor: usize, others: [usize; 2]) {
    let cluster = Cluster::start_with(3, &others, shards::SETTINGS).await;
    cluster.controller_is(0).await;
    let ids = [survivor, others[0], others[1]].map(|id| BrokerId(id.try_into().unwrap()));
    let create = Command::CreateTopic {
        name: "t".to_owned(),
        id: TopicId(uuid::Uuid::new_v4()),
        assignment: Assignment::Manual(vec![ids.to_vec()]),
        configs: Vec::new(),
    };
    let metadata = cluster.metadata(survivor);
    metadata.submit(create).await.unwrap();
    shards::connect(&cluster, survivor).await;
    let mut producer = Client::connect(&cluster, survivor).await;
    assert_eq!(
        producer.produce("t", batch(&["before"])).await.base_offset,
        0
    );
    let numbered =
        |sequence, value| batch_of(Builder::new(Offset(0)).producer(7, 0, sequence), &[value]);
    assert_eq!(
        producer.produce("t", numbered(0, "first")).await.error_code,
        0
    );
    let gap = producer.produce("t", numbered(5, "refused")).await;
    assert_eq!(gap.error_code, ErrorCode::OutOfOrderSequenceNumber.code());
    let admin = Admin::new([cluster.address(survivor, Listener::Admin)]).unwrap();

    signal(&cluster, &others, Signal::STOP);
    let beyond_the_lease = Instant::now() + Duration::from_secs(2);
    let is_current = timeout(LONG, metadata.await_freshness(beyond_the_lease));
    assert!(!is_current.await.unwrap());
    let seen = admin.cluster().await.unwrap();
    assert_eq!(seen.controller, None);
    assert_eq!(seen.cut_off.unwrap().silent, [ids[1].0, ids[2].0]);
    assert_eq!(seen.partitions.offline, seen.partitions.total);
    let health = admin.health().await.unwrap();
    assert_eq!(health.offline.count, seen.partitions.total);
    assert_eq!(health.queues_unavailable.count, 1);
    assert_eq!(admin.topic("t").await.unwrap().partitions[0].leader, None);
    assert!(!admin.verdict(ids[0].0).await.unwrap().may_stop);
    let metrics = cluster.node(survivor).telemetry().encode();
    assert!(metrics.contains("\nmillrace_controller_active 0\n"));
    assert!(!metrics.contains("millrace_broker_unfenced"));

    // A successor may have the batches of the gap, so the gap must not end its producer.
    let plain = || batch(&["refused"]);
    for (acks, batch) in [(-1, plain()), (1, plain()), (-1, numbered(5, "refused"))] {
        let request = produce("t", acks, Some(batch));
        // The broker closes the connection after each such answer.
        let mut producer = Client::connect(&cluster, survivor).await;
        let response = producer.call(9, &request).await;
        let code = response.responses[0].partition_responses[0].error_code;
        assert_eq!(code, ErrorCode::NotLeaderOrFollower.code());
    }
    assert!(!has_text(&cluster.data_dir(survivor), b"refused"));
    assert!(has_text(&cluster.data_dir(survivor), b"before"));

    signal(&cluster, &others, Signal::CONT);
    let recovered = async {
        while admin.cluster().await.unwrap().controller.is_none() {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(LONG, recovered).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn voters_that_return_with_empty_disks_do_not_end_the_outage() {
    let mut cluster = Cluster::start_with(3, &[1, 2], &[]).await;
    cluster.controller_is(0).await;
    let metadata = cluster.metadata(0).clone();
    let create = Command::CreateTopic {
        name: "t".to_owned(),
        id: TopicId(uuid::Uuid::new_v4()),
        assignment: Assignment::Manual(vec![[0, 1, 2].map(BrokerId).to_vec()]),
        configs: Vec::new(),
    };
    metadata.submit(create).await.unwrap();
    assert!(metadata.await_freshness(Instant::now()).await);

    signal(&cluster, &[1, 2], Signal::STOP);
    for id in [1, 2] {
        cluster.kill_broker(id);
        std::fs::remove_dir_all(cluster.data_dir(id)).unwrap();
    }
    let hears_majority = async |expected: bool| {
        while metadata.contact().has_majority() != expected {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LONG, hears_majority(false)).await.unwrap();
    cluster.start_process(1);
    cluster.start_process(2);
    timeout(LONG, hears_majority(true)).await.unwrap();

    // A renewal would reach beyond this moment within two seconds.
    let beyond_the_lease = Instant::now() + Duration::from_secs(2);
    let is_current = timeout(LONG, metadata.await_freshness(beyond_the_lease));
    assert!(!is_current.await.unwrap());
    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    let seen = admin.cluster().await.unwrap();
    assert_eq!(seen.controller, None);
    assert_eq!(seen.cut_off.unwrap().silent, [1, 2]);
    assert_eq!(admin.topic("t").await.unwrap().partitions[0].leader, None);
    let metrics = cluster.node(0).telemetry().encode();
    assert!(metrics.contains("\nmillrace_controller_active 0\n"));
}

/// Whether a segment below that path holds these bytes.
fn has_text(path: &std::path::Path, text: &[u8]) -> bool {
    if path.extension().is_some_and(|extension| extension == "log") {
        let bytes = std::fs::read(path).unwrap();
        return bytes.windows(text.len()).any(|window| window == text);
    }
    let mut below = std::fs::read_dir(path).into_iter().flatten().flatten();
    below.any(|file| has_text(&file.path(), text))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_controller_that_is_left_alone_reports_the_outage() {
    the_survivor_reports_the_outage(0, [1, 2]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_is_left_alone_reports_the_outage() {
    the_survivor_reports_the_outage(2, [0, 1]).await;
}
