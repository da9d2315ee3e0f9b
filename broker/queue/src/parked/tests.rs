//! Keys that fail, seen and decided about through the queues' own handle.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use machine::value::Value;

use super::*;
use crate::message::Message;
use crate::testing::{Broker, Client, message, text};
use crate::{Outcome, Stats};

const PARKING: [(&str, i64); 2] = [(MAX_PARKED, 4), ("x-delivery-limit", 3)];

fn arguments() -> Vec<(&'static str, Value)> {
    let numbers = PARKING.map(|(name, number)| (name, Value::Int(number)));
    let texts = [
        ("x-group-key", "routing-key"),
        ("x-dead-letter-exchange", ""),
        ("x-dead-letter-routing-key", "dead"),
    ];
    let texts = texts.map(|(name, text)| (name, Value::String(text.to_owned())));
    numbers.into_iter().chain(texts).collect()
}

fn of(key: &str, body: &str) -> Message {
    Message {
        routing_key: key.into(),
        ..message(body)
    }
}

/// Settles the deliveries with these bodies, which have come.
async fn settle(client: &mut Client, bodies: &[&str], outcome: Outcome) {
    let has = |client: &Client, body: &&str| {
        let mut deliveries = client.deliveries.iter();
        deliveries.any(|delivery| text(&delivery.message) == **body)
    };
    client
        .hear(|client| bodies.iter().all(|body| has(client, body)))
        .await;
    let deliveries = std::mem::take(&mut client.deliveries);
    let (asked, others) = deliveries
        .into_iter()
        .partition::<Vec<_>, _>(|delivery| bodies.contains(&text(&delivery.message).as_str()));
    client.deliveries = others;
    let receipts = asked.into_iter().map(|delivery| delivery.receipt);
    client.session.settle(receipts, outcome);
    client.session.flush();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_fails_is_held_until_somebody_decides() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let queue = broker.declare_quorum("work", &arguments()).await;
    let mut client = broker.client();
    client.consume(&queue, 0).await;
    for (key, body) in [("a", "a1"), ("a", "a2"), ("b", "b1"), ("a", "a3")] {
        assert!(client.put(&queue, of(key, body)).await);
    }
    settle(&mut client, &["a1"], Outcome::Reject).await;
    assert!(client.put(&queue, of("b", "b2")).await);
    settle(&mut client, &["b1"], Outcome::Ack).await;
    settle(&mut client, &["b2"], Outcome::Ack).await;
    let stats = |stats: Stats| (stats.ready, stats.unacked, stats.parked, stats.parked_keys);
    let now = broker.queues.stats(&queue).await.unwrap();
    assert_eq!(stats(now), (0, 0, 3, 1));
    let report = broker.queues.parked(&queue, None).await.unwrap();
    assert_eq!((report.keys, report.messages), (1, 3));
    let key = &report.longest[0];
    assert_eq!(
        (&*key.key, key.messages, key.reason),
        ("a", 3, Reason::Rejected)
    );

    // No room for more of it, but for others.
    assert!(client.put(&queue, of("a", "a4")).await);
    assert!(!client.put(&queue, of("a", "a5")).await);
    assert!(client.put(&queue, of("b", "b3")).await);
    settle(&mut client, &["b3"], Outcome::Ack).await;

    let skip = broker
        .queues
        .resolve_parked(&queue, Some("a"), Resolution::Skip);
    let expected = Resolved {
        keys: 1,
        messages: 4,
    };
    assert_eq!(skip.await, Ok(expected));
    settle(&mut client, &["a2"], Outcome::Reject).await;
    let now = broker.queues.stats(&queue).await.unwrap();
    assert_eq!(stats(now), (0, 0, 3, 1));
    let release = broker
        .queues
        .resolve_parked(&queue, None, Resolution::Release);
    assert_eq!(release.await.unwrap().messages, 3);
    for body in ["a2", "a3", "a4"] {
        // One at a time, in order.
        assert_eq!(client.bodies(1).await, [body]);
        client.settle_all(Outcome::Ack);
    }
    let mut mourner = broker.client();
    mourner.consume(&dead, 0).await;
    assert_eq!(mourner.bodies(1).await, ["a1"]);
    let now = broker.queues.stats(&queue).await.unwrap();
    assert_eq!(stats(now), (0, 0, 0, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn who_asks_a_queue_that_parks_nothing_is_told_what_to_declare() {
    let broker = Broker::new();
    let queues = [
        broker.declare("classic", true, &[]).await,
        broker.declare_quorum("quorum", &[]).await,
    ];
    for queue in queues {
        let asked = broker.queues.parked(&queue, None).await;
        assert_eq!(asked, Err(ParkedError::ParksNone));
    }
}
