//! A partition whose only replica cannot be used is reported as offline by every broker.

use std::time::Duration;

use api::client::Admin;
use machine::metadata::command::{Assignment, Command};
use machine::metadata::image::Listener;
use model::{BrokerId, TopicId};
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, LONG};
use crate::kafka::batch;
use crate::kafka::client::Client;

#[tokio::test]
async fn partition_whose_only_log_cannot_be_opened_is_offline() {
    let mut cluster = Cluster::start(3).await;
    let id = TopicId(uuid::Uuid::new_v4());
    let create = Command::CreateTopic {
        name: "t".to_owned(),
        id,
        assignment: Assignment::Manual(vec![vec![BrokerId(1)]]),
        configs: Vec::new(),
    };
    cluster.metadata(1).submit(create).await.unwrap();
    let mut producer = Client::connect(&cluster, 1).await;
    assert_eq!(producer.produce("t", batch(&["a"])).await.error_code, 0);
    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    assert_eq!(admin.health().await.unwrap().offline.count, 0);

    cluster.stop_broker(1).await;
    let log = cluster.data_dir(1).join(format!("partitions/{id}-0"));
    std::fs::remove_dir_all(&log).unwrap();
    std::fs::write(&log, "not a directory").unwrap();
    cluster.start_broker(1).await;
    cluster.all_in().await;
    let is_led = |image: &machine::metadata::image::Image| {
        image.topics[&id].partitions[0].leader == Some(BrokerId(1))
    };
    for broker in [0, 1] {
        cluster.sees(broker, is_led).await;
    }

    let reported = async {
        while admin.health().await.unwrap().offline.to_string() != "t-0" {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LONG, reported).await.unwrap();
    let metrics = cluster.node(1).telemetry().encode();
    assert!(metrics.contains("\nmillrace_partitions_offline 1\n"));
    assert_eq!(admin.cluster().await.unwrap().partitions.offline, 1);
    assert_eq!(admin.topic("t").await.unwrap().partitions[0].leader, None);
}
