//! Clients that write one frame at a time: a held read loses and stalls nothing.

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm, connection, queue};
use bytes::BytesMut;

use super::{Client, Config, Fixture};

const PREFETCH: u64 = 100;

fn to_queue() -> basic::Publish {
    basic::Publish {
        routing_key: "q".into(),
        ..basic::Publish::default()
    }
}

/// A connection that has been read often enough to be held.
async fn established(fixture: &Fixture) -> Client {
    let mut client = fixture.client().await;
    let declare = queue::Declare {
        queue: "q".into(),
        durable: true,
        ..queue::Declare::default()
    };
    client.ask(declare).await;
    for _ in 0..40 {
        let qos = basic::Qos {
            prefetch_count: u16::try_from(PREFETCH).unwrap(),
            ..basic::Qos::default()
        };
        client.ask(qos).await;
    }
    client
}

/// A consumer whose window is full. The queue has as many messages again.
async fn consuming(fixture: &Fixture) -> Client {
    let mut client = established(fixture).await;
    for _ in 0..2 * PREFETCH {
        client
            .publish(to_queue(), &Properties::default(), b"")
            .await;
    }
    let consume = basic::Consume {
        queue: "q".into(),
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    for _ in 0..PREFETCH {
        client.delivery().await;
    }
    client
}

/// Acknowledges `tags` in one write, and awaits the deliveries for which that makes room.
async fn acknowledge(client: &mut Client, tags: std::ops::RangeInclusive<u64>, multiple: bool) {
    let mut out = BytesMut::new();
    for delivery_tag in tags.clone() {
        let ack = basic::Ack {
            delivery_tag,
            multiple,
        };
        Method::from(ack).write(&mut out, 1);
    }
    client.raw(&out).await;
    for tag in tags {
        assert_eq!(client.delivery().await.0.delivery_tag, tag + PREFETCH);
    }
}

#[tokio::test]
async fn acknowledgements_below_the_mark_still_open_the_window_and_a_close_is_answered() {
    let cases = [(true, false, 1), (true, true, 0), (false, false, 0)];
    for (coalesces_reads, multiple, coalesced) in cases {
        let config = Config {
            coalesces_reads,
            ..Config::default()
        };
        let fixture = Fixture::with(config).await;
        let mut client = consuming(&fixture).await;
        acknowledge(&mut client, 1..=1, multiple).await;
        acknowledge(&mut client, 2..=2, multiple).await;
        acknowledge(&mut client, 3..=20, multiple).await;
        assert_eq!(fixture.front.metrics.reads_coalesced.get(), coalesced);
        client.say(0, connection::Close::default()).await;
        let heard = client.hear().await;
        assert_eq!(heard, connection::CloseOk {}.into());
    }
}

#[tokio::test]
async fn another_channel_is_answered_during_a_hold_and_starts_a_backoff() {
    let fixture = Fixture::new().await;
    let mut client = consuming(&fixture).await;
    client.open(2).await;
    acknowledge(&mut client, 1..=1, false).await;
    acknowledge(&mut client, 2..=2, false).await;
    client.say(2, basic::Qos::default()).await;
    assert_eq!(client.hear().await, basic::QosOk {}.into());
    acknowledge(&mut client, 3..=20, false).await;
    assert_eq!(fixture.front.metrics.reads_coalesced.get(), 0);
}

#[tokio::test]
async fn publishes_written_one_at_a_time_are_all_confirmed() {
    let fixture = Fixture::new().await;
    let mut client = established(&fixture).await;
    client.ask(confirm::Select::default()).await;
    let persistent = Properties {
        delivery_mode: Some(2),
        ..Properties::default()
    };
    let (mut sent, mut confirmed) = (0, 0);
    for window in [1, 3, 50, 1, 200, 7] {
        for _ in 0..window {
            client.publish(to_queue(), &persistent, b"body").await;
            // The connection runs on this thread, and reads between the writes.
            tokio::task::yield_now().await;
        }
        sent += window;
        while confirmed < sent {
            match client.hear().await {
                Method::Basic(basic::Method::Ack(ack)) => confirmed = ack.delivery_tag,
                other => panic!("expected a confirm, got {other:?}"),
            }
        }
    }
    assert_eq!(fixture.front.metrics.messages_confirmed.get(), sent);
}
