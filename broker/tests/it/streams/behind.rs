//! A consumer that is far behind the end of a stream yields to live traffic.

use std::time::Duration;

use broker_runtime::background::Kind;

use super::{GUEST, begin, connect, declare, next};
use crate::cluster::Cluster;
use crate::kafka;

const RECORDS: i64 = 140;

#[tokio::test]
async fn it_pauses_only_beside_live_traffic() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let background = cluster.metadata(0).background().clone();
    kafka::create(&cluster, "t", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    let value = "v".repeat(100_000);
    for _ in 0..RECORDS {
        producer.produce("t", kafka::batch(&[&value])).await;
    }
    let mut client = connect(&cluster, 0).await;
    client.ask(declare("view", Some("t"))).await;
    for is_pinned in [false, true] {
        background.enable(is_pinned);
        if is_pinned {
            background.pin_lowest();
        }
        let before = background.usage(Kind::CatchUp);
        let mut consumer = connect(&cluster, 0).await;
        begin(&mut consumer, "view", "first".into(), 2).await;
        for offset in 0..RECORDS {
            assert_eq!(next(&mut consumer).await.2, offset);
        }
        let usage = background.usage(Kind::CatchUp);
        assert!(usage.bytes > before.bytes);
        assert_eq!(usage.paused > Duration::ZERO, is_pinned);
    }
}
