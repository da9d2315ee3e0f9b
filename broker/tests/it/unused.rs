//! Deletions of topics and exchanges that nothing else uses.

use api::admin::{Binding, ErrorCode};
use api::client::Admin;
use kafka_wire::messages::{consumer_group_heartbeat, find_coordinator, join_group};
use serde_json::{from_value, json};
use tokio::time::timeout;

use crate::cluster::{Cluster, LONG};
use crate::kafka::{client::Client, create};

async fn await_coordinator(client: &mut Client) {
    let find = find_coordinator::Request {
        key: "g".into(),
        ..Default::default()
    };
    while client.call(0, &find).await.error_code != 0 {}
}

async fn assert_only_unread_is_deleted(admin: &Admin) {
    let refusal = admin.delete_topic_if("read", true, false).await;
    assert_eq!(refusal.unwrap_err().code(), Some(ErrorCode::InUse));
    admin.delete_topic_if("unread", true, false).await.unwrap();
}

#[tokio::test]
async fn a_member_that_no_measurement_of_lag_has_seen_keeps_its_topic() {
    let cluster = Cluster::start_with(1, &[], &["millrace.lag.interval.ms=3600000"]).await;
    create(&cluster, "read", 1, 1, &[]).await;
    create(&cluster, "unread", 1, 1, &[]).await;
    let mut client = Client::connect(&cluster, 0).await;
    let join = consumer_group_heartbeat::Request {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["read".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let joining = async {
        await_coordinator(&mut client).await;
        while client.call(1, &join).await.error_code != 0 {}
    };
    timeout(LONG, joining).await.unwrap();
    assert_only_unread_is_deleted(&Admin::new([cluster.admin(0)]).unwrap()).await;
}

#[tokio::test]
async fn a_member_without_an_assignment_keeps_its_topic() {
    let settings = ["group.initial.rebalance.delay.ms=3600000"];
    let cluster = Cluster::start_with(1, &[], &settings).await;
    create(&cluster, "read", 1, 1, &[]).await;
    create(&cluster, "unread", 1, 1, &[]).await;
    let mut client = Client::connect(&cluster, 0).await;
    let mut join = join_group::Request {
        group_id: "g".into(),
        session_timeout_ms: 600_000,
        rebalance_timeout_ms: 600_000,
        protocol_type: "consumer".into(),
        protocols: vec![join_group::JoinGroupRequestProtocol {
            name: "range".into(),
            // Version 0 of a subscription: one topic, and no user data.
            metadata: b"\0\0\0\0\0\x01\0\x04read\xff\xff\xff\xff"[..].into(),
        }],
        ..Default::default()
    };
    let admin = Admin::new([cluster.admin(0)]).unwrap();
    let joining = async {
        await_coordinator(&mut client).await;
        while join.member_id.is_empty() {
            join.member_id = client.call(4, &join).await.member_id;
        }
        client.send(4, &join).await;
        while !(admin.group("g").await).is_ok_and(|group| group.summary.members == 1) {}
    };
    timeout(LONG, joining).await.unwrap();
    assert_only_unread_is_deleted(&admin).await;
}

#[tokio::test]
async fn an_exchange_is_unused_if_it_has_only_the_listed_bindings() {
    let cluster = Cluster::start(1).await;
    let admin = Admin::new([cluster.admin(0)]).unwrap();
    let spec = from_value(json!({"kind": "headers"})).unwrap();
    admin.put_exchange("/", "x", &spec).await.unwrap();
    let bindings = [json!({"n": 1}), json!({"n": [2.5, {"deep": true}]})].map(|arguments| {
        let binding = json!({"destination": {"exchange": "amq.fanout"}, "arguments": arguments});
        from_value::<Binding>(binding).unwrap()
    });
    for binding in &bindings {
        admin.bind("/", "x", binding).await.unwrap();
    }
    let refusal = admin.delete_unused_exchange("/", "x", &bindings[..1]).await;
    assert_eq!(refusal.unwrap_err().code(), Some(ErrorCode::InUse));
    let shown = admin.exchange("/", "x").await.unwrap().bindings;
    assert_eq!(shown, bindings);
    admin
        .delete_unused_exchange("/", "x", &shown)
        .await
        .unwrap();
    assert!(admin.exchange("/", "x").await.unwrap_err().is_not_found());
}
