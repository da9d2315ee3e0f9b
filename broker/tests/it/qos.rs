//! The window of a channel over queues that know nothing of each other.

use std::collections::BTreeSet;

use amqp_wire::method::{Method, basic, confirm, queue};
use amqp_wire::{Properties, Table};
use tokio::time::timeout;

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::connect;

const QUEUES: [&str; 2] = ["a", "b"];
const WINDOW: u16 = 2;
/// In each queue: more than the window.
const MESSAGES: u8 = 3;

/// Declares both queues, and hears nothing else: their answers come behind what they have delivered.
async fn declare(client: &mut Client) {
    for name in QUEUES {
        let declare = queue::Declare {
            queue: name.into(),
            durable: true,
            arguments: Table(vec![("x-queue-type".into(), "quorum".into())]),
            ..queue::Declare::default()
        };
        let heard = timeout(LONG, client.ask(declare)).await.unwrap();
        assert!(matches!(heard, Method::Queue(_)), "{heard:?}");
    }
}

async fn fill(client: &mut Client) {
    client.ask(confirm::Select::default()).await;
    for name in QUEUES {
        for number in 0..MESSAGES {
            let publish = basic::Publish {
                routing_key: name.into(),
                ..basic::Publish::default()
            };
            client
                .publish(publish, &Properties::default(), &[number])
                .await;
            let heard = timeout(LONG, client.hear()).await.unwrap();
            let is_ack = matches!(heard, Method::Basic(basic::Method::Ack(_)));
            assert!(is_ack, "{heard:?}");
        }
    }
}

/// The queue and the body of the next delivery.
async fn next(client: &mut Client) -> (String, u8) {
    let (deliver, content) = timeout(LONG, client.delivery()).await.unwrap();
    (deliver.routing_key.to_string(), content.body[0])
}

#[tokio::test]
async fn a_global_prefetch_holds_over_two_quorum_queues() {
    let cluster = Cluster::start_with(1, &[], &["millrace.amqp.guest.loopback=true"]).await;
    let mut consumer = connect(&cluster, 0).await;
    declare(&mut consumer).await;
    let qos = basic::Qos {
        prefetch_count: WINDOW,
        global: true,
        ..basic::Qos::default()
    };
    consumer.ask(qos).await;
    for name in QUEUES {
        let consume = basic::Consume {
            queue: name.into(),
            ..basic::Consume::default()
        };
        consumer.ask(consume).await;
    }
    fill(&mut connect(&cluster, 0).await).await;

    let mut seen = BTreeSet::new();
    for _ in 0..WINDOW {
        seen.insert(next(&mut consumer).await);
    }
    let all = QUEUES.len() * usize::from(MESSAGES);
    for delivery_tag in (1..).take(all - usize::from(WINDOW)) {
        // The window is full: each ack lets one more through, and no other.
        declare(&mut consumer).await;
        let ack = basic::Ack {
            delivery_tag,
            multiple: false,
        };
        consumer.say(1, ack).await;
        seen.insert(next(&mut consumer).await);
    }
    assert_eq!(seen.len(), all);
}
