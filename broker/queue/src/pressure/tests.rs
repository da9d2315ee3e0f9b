//! Whose shortage counts, and what it holds back.
#![allow(clippy::unwrap_used)]

use model::BrokerId;
use tokio::time::Instant;

use super::{Pressure, Shortage, TELL_AGAIN, TOLD_FOR};
use crate::testing::{Broker, message, transient};
use crate::{Config, Outcome};

/// So little memory that the scenes below fill it.
fn small() -> Config {
    Config {
        memory_bytes_max: 1 << 20,
        // Whatever disk the tests run on.
        disk_free_bytes_min: 1,
        ..Config::default()
    }
}

#[test]
fn a_shortage_anywhere_is_one_episode_until_the_last_has_ended() {
    let pressure = Pressure::default();
    let anywhere = pressure.anywhere();
    assert_eq!(pressure.episode(), None);
    pressure.set_other(BrokerId(2), Some(Shortage::Memory));
    assert_eq!(*anywhere.borrow(), Some(Shortage::Memory));
    let first = pressure.episode();
    assert!(first.is_some());
    pressure.set_here(Some(Shortage::Disk));
    assert_eq!(*anywhere.borrow(), Some(Shortage::Both));
    pressure.set_other(BrokerId(2), None);
    assert_eq!(*anywhere.borrow(), Some(Shortage::Disk));
    assert_eq!(pressure.episode(), first);
    pressure.set_here(None);
    assert_eq!((*anywhere.borrow(), pressure.episode()), (None, None));
    pressure.set_here(Some(Shortage::Disk));
    assert_ne!(pressure.episode(), first);
}

#[test]
fn full_disks_are_named_and_a_lack_of_memory_is_not() {
    let pressure = Pressure::default();
    pressure.set_other(BrokerId(0), Some(Shortage::Memory));
    pressure.set_other(BrokerId(2), Some(Shortage::Both));
    pressure.set_here(Some(Shortage::Disk));
    assert_eq!(pressure.full_disks(BrokerId(1)), [1, 2].map(BrokerId));
    pressure.set_here(None);
    assert_eq!(pressure.full_disks(BrokerId(1)), [BrokerId(2)]);
}

#[test]
fn the_shortage_of_another_broker_ends_unless_it_is_repeated() {
    let (pressure, before) = (Pressure::default(), Instant::now());
    pressure.set_other(BrokerId(2), Some(Shortage::Disk));
    pressure.expire_others(before + 2 * TELL_AGAIN);
    assert!(pressure.lacks_disk());
    pressure.expire_others(Instant::now() + TOLD_FOR);
    assert!(!pressure.lacks_disk() && pressure.episode().is_none());
}

#[test]
fn every_shortage_survives_the_mesh() {
    let all = [Shortage::Memory, Shortage::Disk, Shortage::Both].map(Some);
    for shortage in all.into_iter().chain([None]) {
        assert_eq!(Shortage::of_bits(Shortage::to_bits(shortage)), shortage);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn quorum_bodies_block_publishers_everywhere_until_consumers_have_made_room() {
    let (home, other) = Broker::pair_with(small()).await;
    let queue = home.declare_quorum("q", &[]).await;
    let mut client = home.client();
    let mut shortage = home.queues.pressure();
    let mut elsewhere = other.queues.pressure();
    let body = "x".repeat(100 << 10);
    let mut bystander = home.client();
    bystander.put(&queue, message(&body)).await;
    while shortage.borrow().is_none() {
        client.put(&queue, message(&body)).await;
    }
    assert_eq!(*shortage.borrow_and_update(), Some(Shortage::Memory));
    elsewhere.wait_for(Option::is_some).await.unwrap();
    assert!(!bystander.session.is_blocked(), "it did not publish since");
    client.put(&queue, message(&body)).await;
    assert!(client.session.is_blocked());
    let mut consumer = home.client();
    consumer.consume(&queue, 0).await;
    assert!(!consumer.session.is_blocked());
    let published = client.confirms.len() + bystander.confirms.len();
    consumer.bodies(published).await;
    consumer.settle_all(Outcome::Ack);
    client.session.capacity().await;
    assert!(!client.session.is_blocked());
    shortage.wait_for(Option::is_none).await.unwrap();
    elsewhere.wait_for(Option::is_none).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn classic_caches_give_way_to_the_log_before_publishers_wait() {
    let broker = Broker::bounded(small());
    let queues = [
        broker.declare("a", true, &[]).await,
        broker.declare("b", false, &[]).await,
    ];
    let mut client = broker.client();
    let filler = "x".repeat(50 << 10);
    for number in 0..60 {
        for queue in &queues {
            client.session.capacity().await;
            client.send(queue, transient(&format!("{number} {filler}")));
            client.session.flush();
        }
    }
    client.hear(|client| client.confirms.len() == 120).await;
    let mut shortage = broker.queues.pressure();
    shortage.wait_for(Option::is_none).await.unwrap();
    assert!(broker.queues.links.budget().used_bytes() < 1 << 20);
    for queue in &queues {
        client.consume(queue, 0).await;
        let bodies = client.bodies(60).await;
        for (number, body) in bodies.iter().enumerate() {
            assert!(body.starts_with(&format!("{number} ")), "place {number}");
        }
        client.settle_all(Outcome::Ack);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_consumes_while_a_disk_alarm_holds_its_publishes() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    let pressure = broker.queues.links.pressure();
    pressure.set_other(BrokerId(9), Some(Shortage::Disk));
    assert!(client.put(&queue, message(&"x".repeat(1 << 20))).await);
    let held = client.send(&queue, message("held"));
    client.session.flush();

    client.consume(&queue, 1).await;
    assert_eq!(client.bodies(1).await[0].len(), 1 << 20);
    client.settle_all(Outcome::Ack);
    let stats = client.session.stats(&queue).await.unwrap();
    assert_eq!(stats.messages(), 0);
    assert!(!client.confirms.contains_key(&held));

    pressure.set_other(BrokerId(9), None);
    assert_eq!(client.bodies(1).await, ["held"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn held_publishes_at_the_bound_stop_a_connection_only_at_its_next_publish() {
    let broker = Broker::bounded(Config {
        session_inflight_bytes_max: 1,
        ..Config::default()
    });
    let queue = broker.declare_quorum("q", &[]).await;
    let (mut client, pressure) = (broker.client(), broker.queues.links.pressure());
    client.send(&queue, message("held"));
    pressure.set_other(BrokerId(9), Some(Shortage::Disk));
    assert!(pressure.admits(usize::MAX), "this uses up the grace");
    client.session.flush();

    client.session.capacity().await;
    assert!(!client.session.has_room() && !client.session.is_full());
    client.session.block_if_short();
    assert!(client.session.is_full() && client.session.is_blocked());
}
