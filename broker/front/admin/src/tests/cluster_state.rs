//! Owners, the feature level, health and cancelled drains.

use api::admin::{ErrorCode, Owned, OwnedKind, Owner, OwnerSwap, QueueKind, TopicSpec};
use machine::metadata::command::Command;
use model::BrokerId;

use super::{Served, queue_spec, serve_it};

fn owner(name: &str) -> Owner {
    Owner {
        installation: "east".to_owned(),
        namespace: "shop".to_owned(),
        name: name.to_owned(),
        uid: "1".to_owned(),
        created: true,
    }
}

fn swap(expected: Option<&str>, new: Option<&str>) -> OwnerSwap {
    OwnerSwap {
        object: Owned {
            kind: OwnedKind::Topic,
            vhost: String::new(),
            name: "t".to_owned(),
        },
        expected: expected.map(owner),
        owner: new.map(owner),
    }
}

#[tokio::test]
async fn an_owner_changes_only_from_the_expected_one_and_a_read_writes_nothing() {
    let Served {
        admin, metadata, ..
    } = &serve_it().await;
    let refused = admin.swap_owner(&swap(None, Some("a"))).await.unwrap_err();
    assert!(refused.to_string().contains("needs level 9"), "{refused}");
    admin.raise_level(9).await.unwrap();
    let swapped = async |expected, new| admin.swap_owner(&swap(expected, new)).await.unwrap();
    assert_eq!(swapped(None, Some("a")).await, Some(owner("a")));
    let index = metadata.image().index;
    for (expected, new) in [
        (None, Some("b")),
        (None, None),
        (Some("a"), Some("a")),
        (Some("b"), None),
    ] {
        assert_eq!(swapped(expected, new).await, Some(owner("a")));
    }
    assert_eq!(metadata.image().index, index);
    assert_eq!(swapped(Some("a"), Some("b")).await, Some(owner("b")));
    assert_eq!(admin.owners().await.unwrap()[0].owner, owner("b"));
    assert_eq!(swapped(Some("b"), None).await, None);
    let long = admin.swap_owner(&swap(None, Some(&"x".repeat(256)))).await;
    assert_eq!(long.unwrap_err().code(), Some(ErrorCode::Invalid));
}

#[tokio::test]
async fn the_level_rises_as_far_as_the_brokers_support_and_never_falls() {
    let Served { admin, .. } = &serve_it().await;
    let supported = admin.features().await.unwrap().supported;
    let refusal = async |level| admin.raise_level(level).await.unwrap_err().code();
    assert_eq!(refusal(supported + 1).await, Some(ErrorCode::Conflict));
    assert_eq!(admin.raise_level(supported).await.unwrap().level, supported);
    assert_eq!(refusal(supported - 1).await, Some(ErrorCode::Invalid));
}

#[tokio::test]
async fn health_names_what_the_lost_brokers_take_away() {
    let Served {
        admin, metadata, ..
    } = &serve_it().await;
    admin.put_topic("t", &TopicSpec::default()).await.unwrap();
    admin
        .put_queue("/", "work", &queue_spec(QueueKind::Quorum))
        .await
        .unwrap();
    let mut seen = Vec::new();
    for id in [2, 1, 0].map(BrokerId) {
        let epoch = metadata.image().brokers[&id].epoch;
        metadata
            .submit(Command::FenceBroker { id, epoch })
            .await
            .unwrap();
        let health = admin.health().await.unwrap();
        let (offline, refusing) = (health.offline, health.under_min_isr);
        let (degraded, unavailable) = (health.queues_degraded, health.queues_unavailable);
        seen.push(format!("{offline}|{refusing}|{degraded}|{unavailable}"));
    }
    assert_eq!(
        seen,
        [
            "||work in vhost /|",
            "|t-0||work in vhost /",
            "t-0|||work in vhost /"
        ]
    );
}

#[tokio::test]
async fn health_names_the_serving_brokers_that_do_not_answer() {
    let Served {
        admin, metadata, ..
    } = &serve_it().await;
    admin.raise_level(10).await.unwrap();
    // Only broker 0 runs.
    let unanswered = async || admin.health().await.unwrap().brokers_unanswered.first;
    assert_eq!(unanswered().await, [1, 2]);
    let id = BrokerId(2);
    let epoch = metadata.image().brokers[&id].epoch;
    metadata
        .submit(Command::FenceBroker { id, epoch })
        .await
        .unwrap();
    assert_eq!(unanswered().await, [1]);
}

#[tokio::test]
async fn health_names_a_fed_queue_from_below_level_11_until_it_is_declared_again() {
    let Served { admin, .. } = &serve_it().await;
    let mut fed = queue_spec(QueueKind::Quorum);
    for (name, value) in [("x-source-topic", "t"), ("x-source-offset", "first")] {
        fed.arguments.insert(name.to_owned(), value.into());
    }
    let named = async || admin.health().await.unwrap().queues_without_declarer;
    admin.raise_level(10).await.unwrap();
    admin.put_queue("/", "fed", &fed).await.unwrap();
    admin.raise_level(11).await.unwrap();
    assert_eq!(named().await.to_string(), "fed in vhost /");
    admin.put_queue("/", "fed", &fed).await.unwrap();
    assert_eq!(named().await.count, 0);
}

#[tokio::test]
async fn a_drain_can_be_cancelled() {
    let Served {
        admin, metadata, ..
    } = &serve_it().await;
    admin.drain(1).await.unwrap();
    assert!(!metadata.image().is_active(BrokerId(1)));
    admin.cancel_drain(1).await.unwrap();
    assert!(metadata.image().is_active(BrokerId(1)));
    assert!(admin.cancel_drain(7).await.unwrap_err().is_not_found());
}

#[tokio::test]
async fn an_internal_topic_is_not_created_on_request() {
    let Served { admin, .. } = &serve_it().await;
    let spec = TopicSpec::default();
    let refused = admin.put_topic("__transaction_state", &spec).await;
    assert_eq!(refused.unwrap_err().code(), Some(ErrorCode::Invalid));
    admin.put_topic("__mine", &spec).await.unwrap();
}
