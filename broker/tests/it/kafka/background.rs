//! Catch-up reads, compaction and the scrub pause for live traffic, and never on an idle broker.

use std::time::Duration;

use broker_runtime::background::{Background, Kind};
use model::batch;
use tokio::time::{sleep, timeout};

use super::client::Client;
use super::{batch, create, fetch, only};
use crate::cluster::{Cluster, LONG};

const BATCHES: usize = 40;
const BATCH_BYTES: usize = 100_000;
const NO_TAIL: &str = "millrace.log.tail.bytes=0";

/// A broker whose topic `t` has 4 MB. Its budget is idle again, and has forgotten the rate of those writes.
async fn filled(settings: &[&str], configs: &[(&str, &str)]) -> (Cluster, Background) {
    let cluster = Cluster::start_with(1, &[], settings).await;
    let background = cluster.metadata(0).background().clone();
    create(&cluster, "t", 1, 1, configs).await;
    let mut client = Client::connect(&cluster, 0).await;
    let value = "v".repeat(BATCH_BYTES);
    for _ in 0..BATCHES {
        assert_eq!(client.produce("t", batch(&[&value])).await.error_code, 0);
    }
    // The average rate of writes takes about a second to fall.
    let mut idle_looks = 0;
    until(|| {
        idle_looks = background.limit().map_or(idle_looks + 1, |_| 0);
        idle_looks > 100
    })
    .await;
    (cluster, background)
}

/// The budget has no event to wait for.
async fn until(mut is_reached: impl FnMut() -> bool) {
    let reached = async {
        while !is_reached() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(LONG, reached).await.unwrap();
}

async fn consume(cluster: &Cluster, from: usize) {
    let mut client = Client::connect(cluster, 0).await;
    let mut offset = i64::try_from(from).unwrap();
    while offset < i64::try_from(BATCHES).unwrap() {
        let records = only(client.call(12, &fetch(offset, 0)).await).records;
        let batches = batch::split(records.unwrap().into_bytes()).unwrap();
        assert_eq!(batches[0].header.base_offset.0, offset);
        offset = batches.last().unwrap().header.next_offset().0;
    }
}

#[tokio::test]
async fn producer_limits_the_budget_until_it_stops() {
    let (cluster, background) = filled(&[], &[]).await;
    let mut client = Client::connect(&cluster, 0).await;
    let limited = async {
        while background.limit().is_none() {
            client.produce("t", batch(&["live"])).await;
        }
    };
    timeout(LONG, limited).await.unwrap();
    until(|| background.limit().is_none()).await;
}

#[tokio::test]
async fn consumer_that_catches_up_pauses_only_beside_live_traffic() {
    let (cluster, background) = filled(&[NO_TAIL], &[]).await;
    consume(&cluster, 0).await;
    let idle = background.usage(Kind::CatchUp);
    assert!(idle.bytes > 0 && idle.paused.is_zero(), "{idle:?}");

    background.pin_lowest();
    consume(&cluster, BATCHES - 2).await;
    assert_eq!(background.usage(Kind::CatchUp), idle, "at the log's end");
    consume(&cluster, 0).await;
    assert!(!background.usage(Kind::CatchUp).paused.is_zero());
}

#[tokio::test]
async fn budget_that_is_switched_off_pauses_no_consumer() {
    let (cluster, background) = filled(&[NO_TAIL, "millrace.background.yield=false"], &[]).await;
    background.pin_lowest();
    consume(&cluster, 0).await;
    let usage = background.usage(Kind::CatchUp);
    assert!(usage.bytes > 0 && usage.paused.is_zero(), "{usage:?}");
}

#[tokio::test]
async fn scrub_pauses_only_beside_live_traffic() {
    let settings = [
        "millrace.log.scrub.interval.ms=10",
        "millrace.log.scrub.bytes.per.second=1000000000",
        "log.retention.check.interval.ms=10",
    ];
    let configs = [("segment.bytes", "1048576"), ("retention.ms", "-1")];
    let (_cluster, background) = filled(&settings, &configs).await;
    let before = background.usage(Kind::Scrub);
    until(|| background.usage(Kind::Scrub).bytes > before.bytes + (8 << 20)).await;
    assert_eq!(background.usage(Kind::Scrub).paused, before.paused);

    background.pin_lowest();
    until(|| background.usage(Kind::Scrub).paused > before.paused).await;
}

#[tokio::test]
async fn compaction_pauses_only_beside_live_traffic() {
    for is_busy in [false, true] {
        let settings = ["log.cleaner.backoff.ms=10"];
        let configs = [("segment.bytes", "1048576"), ("retention.ms", "-1")];
        let (cluster, background) = filled(&settings, &configs).await;
        if is_busy {
            background.pin_lowest();
        }
        let mut client = Client::connect(&cluster, 0).await;
        let compact = super::alter("t", "cleanup.policy", 0, "compact");
        assert_eq!(client.call(1, &compact).await.responses[0].error_code, 0);
        until(|| background.usage(Kind::Compaction).bytes > 4 << 20).await;
        let paused = background.usage(Kind::Compaction).paused;
        assert_eq!(!paused.is_zero(), is_busy);
    }
}
