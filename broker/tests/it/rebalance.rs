//! The controller moves replicas while clients write: scale-out, scale-in, replication factors and zone rules.

mod writer;

use std::collections::BTreeSet;
use std::time::Duration;

use api::admin::{ConfigChanges, ErrorCode, RebalanceRequest, TopicSpec};
use api::client::Admin;
use machine::metadata::image::{Image, Listener, Partition};
use machine::metadata::rebalance::State;
use machine::placement::holdings::Holdings;
use machine::placement::upkeep;
use model::BrokerId;
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, LONG};
use crate::kafka::{batch, client::Client, create};
use crate::shards::{SETTINGS, connect, expect, publish};
use writer::Writer;

/// The least rate that is allowed. It holds a move for much longer than a test takes.
const CRAWL: &str = "1024";

fn admin(cluster: &Cluster, broker: usize) -> Admin {
    Admin::new([cluster.address(broker, Listener::Admin)]).unwrap()
}

fn partitions(image: &Image) -> Vec<&Partition> {
    let topic = &image.topics[&image.topic_names["t"]];
    topic.partitions.iter().map(|p| &**p).collect()
}

async fn set(admin: &Admin, key: &str, value: Option<&str>) {
    let configs = [(
        format!("millrace.rebalance.{key}"),
        value.map(str::to_owned),
    )]
    .into();
    admin
        .alter_configs(&ConfigChanges { configs })
        .await
        .unwrap();
}

async fn add_brokers(cluster: &mut Cluster, count: usize) {
    for _ in 0..count {
        let added = cluster.enlarge();
        cluster.start_broker(added).await;
    }
    cluster.all_in().await;
}

/// No image tells of the voters, or of the controller's progress.
async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let asking = async {
        while !holds().await {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(LONG, asking).await.unwrap();
}

async fn remove(cluster: &mut Cluster, admin: &Admin, id: i32) {
    // The moves may take longer than `until` waits.
    let is_emptied = |image: &Image| {
        let held = Holdings::of(image, BrokerId(id));
        (held.partitions, held.shards) == (0, 0)
    };
    cluster.sees(usize::try_from(id).unwrap(), is_emptied).await;
    until(async || admin.holdings(id).await.is_ok_and(|held| held.is_empty())).await;
    let refused = admin.remove_broker(id).await.unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::InUse), "it still runs");
    cluster.stop_broker(usize::try_from(id).unwrap()).await;
    until(async || admin.remove_broker(id).await.is_ok()).await;
}

/// Every broker has `each` replicas of `t` and as many shards as the others, and everything has a copy in each zone.
#[track_caller]
fn assert_even(image: &Image, each: usize) {
    for id in image.brokers.keys() {
        let held = Holdings::of(image, *id);
        assert_eq!(
            (held.partitions, held.shards),
            (each, 24 / image.brokers.len()),
            "broker {id}"
        );
    }
    let shards = image.shards.values().map(|shard| &shard.members);
    for replicas in partitions(image)
        .into_iter()
        .map(|p| &p.replicas)
        .chain(shards)
    {
        let zones: BTreeSet<&str> = replicas.iter().map(|id| image.zone(*id)).collect();
        assert_eq!((replicas.len(), zones.len()), (3, 3));
    }
}

#[tokio::test]
async fn three_brokers_become_six_and_three_again_under_load() {
    let settings = [
        SETTINGS,
        &[
            "min.insync.replicas=2",
            "millrace.rebalance.delay.ms=600000",
        ],
    ]
    .concat();
    let mut cluster = Cluster::start_with(3, &[], &settings).await;
    cluster.limit_zones(3);
    // The records have old timestamps, and a slow run lasts until the first check of retention.
    create(&cluster, "t", 12, 3, &[("retention.ms", "-1")]).await;
    let controller = cluster.controller().await;
    let steady = (controller + 1) % 3;
    let admin = admin(&cluster, steady);
    let mut publisher = connect(&cluster, steady).await;
    publish(&mut publisher, 0..100).await;
    let mut writer = Writer::start(cluster.metadata(steady));
    writer.advances(120).await;

    set(&admin, "bytes.per.second", Some(CRAWL)).await;
    add_brokers(&mut cluster, 3).await;
    let dry_run = RebalanceRequest {
        dry_run: true,
        id: None,
    };
    let plan = admin.start_rebalance(&dry_run).await.unwrap();
    assert!(
        plan.brokers.iter().all(|load| load.after.replicas == 6),
        "{plan:?}"
    );
    assert!(
        plan.bytes >= 18 * 10 * 1024,
        "18 replicas of 10 records: {plan:?}"
    );
    assert_eq!(upkeep::moving(&cluster.metadata(steady).image()), 0);
    set(&admin, "delay.ms", Some("0")).await;
    cluster
        .sees(steady, |image| {
            partitions(image).iter().any(|p| p.is_moving())
        })
        .await;

    // The next controller continues.
    cluster.stop_broker(controller).await;
    cluster.start_broker(controller).await;
    assert_eq!(
        cluster.metadata(steady).image().rebalance.state(),
        Some(State::Running)
    );
    set(&admin, "bytes.per.second", None).await;
    publish(&mut publisher, 100..200).await;
    let image = cluster
        .sees(steady, |image| image.rebalance.state() == Some(State::Done))
        .await;
    assert_even(&image, 6);
    assert!(
        partitions(&image)
            .iter()
            .all(|p| p.leader == p.replicas.first().copied())
    );

    // A scale-in that is cancelled half way leaves the brokers as full as before.
    set(&admin, "bytes.per.second", Some(CRAWL)).await;
    admin.cordon(&[3, 4, 5]).await.unwrap();
    cluster
        .sees(steady, |image| Holdings::of(image, BrokerId(3)).shards < 4)
        .await;
    let status = admin.rebalance().await.unwrap();
    assert!(status.moving > 0 && status.bytes_left > 0, "{status:?}");
    for id in 3..6 {
        admin.uncordon(id).await.unwrap();
    }
    set(&admin, "bytes.per.second", None).await;
    let image = cluster
        .sees(steady, |image| image.rebalance.state() == Some(State::Done))
        .await;
    assert_even(&image, 6);

    admin.cordon(&[3, 4, 5]).await.unwrap();
    publish(&mut publisher, 200..300).await;
    for id in [5, 4, 3] {
        remove(&mut cluster, &admin, id).await;
    }
    let image = cluster.metadata(steady).image();
    assert!(image.cordoned.is_empty());
    assert_even(&image, 12);
    writer.advances(12).await;
    writer.verify().await;
    expect(&mut publisher, 0..300).await;
}

#[tokio::test]
async fn producers_go_on_while_a_topic_with_one_replica_gains_two_and_loses_one() {
    let cluster = Cluster::start_with(3, &[], &["min.insync.replicas=2"]).await;
    create(&cluster, "t", 3, 1, &[]).await;
    let admin = admin(&cluster, 0);
    let mut writer = Writer::start(cluster.metadata(0));
    writer.advances(90).await;
    set(&admin, "bytes.per.second", Some(CRAWL)).await;
    admin.set_replication_factor("t", 3).await.unwrap();
    cluster
        .sees(0, |image| {
            partitions(image).iter().all(|p| p.adding.len() == 2)
        })
        .await;
    writer.advances(90).await;
    let placement = admin.topic("t").await.unwrap().placement.unwrap();
    assert_eq!(placement.replication_factor, 3);
    assert!(
        placement.factor_pending > 0,
        "the throttle holds the copies back: {placement:?}"
    );
    assert_eq!(admin.health().await.unwrap(), api::admin::Health::default());

    set(&admin, "bytes.per.second", None).await;
    let has = |count| {
        move |image: &Image| {
            partitions(image)
                .iter()
                .all(|p| p.isr.len() == count && !p.is_moving())
        }
    };
    cluster.sees(0, has(3)).await;
    admin.set_replication_factor("t", 2).await.unwrap();
    cluster.sees(0, has(2)).await;
    writer.advances(9).await;
    assert_eq!(
        writer.verify().await,
        0,
        "no write was refused for too few replicas"
    );
}

#[tokio::test]
async fn three_voters_become_one_and_the_last_broker_serves_alone() {
    let mut cluster = Cluster::start(3).await;
    create(&cluster, "t", 3, 2, &[]).await;
    let admin = admin(&cluster, 0);
    let mut writer = Writer::start(cluster.metadata(0));
    let refused = admin.cordon(&[1, 2]).await.unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::Conflict));
    assert!(
        refused.to_string().contains("topic t needs 2 brokers"),
        "{refused}"
    );
    admin.cordon(&[2]).await.unwrap();
    remove(&mut cluster, &admin, 2).await;
    assert_eq!(admin.cluster().await.unwrap().voters, [0]);
    admin.set_replication_factor("t", 1).await.unwrap();
    admin.cordon(&[1]).await.unwrap();
    remove(&mut cluster, &admin, 1).await;
    create(&cluster, "later", 1, 1, &[]).await;
    writer.advances(9).await;
    writer.verify().await;
}

#[tokio::test]
async fn replicas_and_leaders_follow_the_zone_rules_of_a_topic() {
    let cluster = Cluster::start(3).await;
    create(&cluster, "t", 6, 2, &[]).await;
    let admin = admin(&cluster, 0);
    let writer = Writer::start(cluster.metadata(0));
    let rules = |avoided: &str| TopicSpec {
        configs: [("avoided", avoided), ("leader", "c")]
            .map(|(rule, zones)| {
                (
                    format!("millrace.placement.{rule}.zones"),
                    Some(zones.to_owned()),
                )
            })
            .into(),
        ..TopicSpec::default()
    };
    let refused = admin.put_topic("t", &rules("a,b")).await.unwrap_err();
    assert!(
        refused
            .to_string()
            .contains("needs 2 brokers outside its avoided zones"),
        "{refused}"
    );
    admin.put_topic("t", &rules("a")).await.unwrap();
    let is_placed =
        |p: &&Partition| p.replicas == [BrokerId(2), BrokerId(1)] && p.leader == Some(BrokerId(2));
    cluster
        .sees(0, |image| partitions(image).iter().all(is_placed))
        .await;
    assert_eq!(
        admin.topic("t").await.unwrap().placement.unwrap().misplaced,
        0
    );
    writer.verify().await;
}

#[tokio::test]
async fn no_rebalance_starts_by_itself_when_that_is_switched_off() {
    let settings = [
        "millrace.rebalance.auto=false",
        "millrace.rebalance.delay.ms=0",
    ];
    let mut cluster = Cluster::start_with(1, &[], &settings).await;
    create(&cluster, "t", 4, 1, &[]).await;
    add_brokers(&mut cluster, 1).await;
    let image = cluster
        .sees(0, |image| image.rebalance.state() == Some(State::Cancelled))
        .await;
    assert!(Holdings::of(&image, BrokerId(1)).is_empty());
    admin(&cluster, 1)
        .start_rebalance(&RebalanceRequest::default())
        .await
        .unwrap();
    let image = cluster
        .sees(1, |image| image.rebalance.state() == Some(State::Done))
        .await;
    assert_eq!(Holdings::of(&image, BrokerId(1)).partitions, 2);
}

#[tokio::test]
async fn a_topic_is_deleted_as_empty_only_when_every_leader_confirms_it() {
    let mut cluster = Cluster::start(3).await;
    create(&cluster, "t", 1, 1, &[]).await;
    create(&cluster, "empty", 3, 1, &[]).await;
    let mut client = Client::connect(&cluster, crate::kafka::leader(&cluster, "t")).await;
    assert_eq!(client.produce("t", batch(&["a"])).await.error_code, 0);
    let admin = admin(&cluster, 0);
    let refusal = async |name| admin.delete_topic_if(name, true, true).await.err()?.code();
    assert_eq!(refusal("t").await, Some(ErrorCode::InUse));
    cluster.stop_broker(2).await;
    assert_eq!(refusal("empty").await, Some(ErrorCode::Unavailable));
    cluster.start_broker(2).await;
    until(async || refusal("empty").await.is_none()).await;
    assert!(admin.topic("empty").await.unwrap_err().is_not_found());
}
