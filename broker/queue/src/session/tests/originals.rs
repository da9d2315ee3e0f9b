//! The original of a message stays with it, and reaches no host below level 10.

use bytes::Bytes;
use machine::value::Value;

use super::*;
use crate::message::Original;
use crate::testing::{Broker, message};

fn with_original() -> Message {
    let original = Original {
        protocol: Original::AMQP_1_0,
        metadata: Bytes::from_static(b"sections"),
    };
    Message {
        original: Some(original),
        ..message("m")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn it_survives_dead_lettering_from_either_type_and_a_restart() {
    let broker = Broker::new();
    let to = |queue: &str| {
        [
            ("x-dead-letter-exchange", Value::String(String::new())),
            ("x-dead-letter-routing-key", Value::String(queue.to_owned())),
        ]
    };
    let last = broker.declare("last", true, &[]).await;
    let first = broker.declare("first", true, &to("second")).await;
    let second = broker.declare_quorum("second", &to("last")).await;
    let mut client = broker.client();
    client.put(&first, with_original()).await;
    for queue in [&first, &second, &last] {
        client.settle_all(Outcome::Reject);
        client.consume(queue, 1).await;
        client.bodies(1).await;
    }
    drop(client);
    let broker = broker.restart();
    let (delivery, _) = broker.client().get(&last).await.unwrap();
    assert_eq!(delivery.message.unpack().deaths.unwrap().entries.len(), 2);
    assert_eq!(
        delivery.message.original(Original::AMQP_1_0),
        Some(&b"sections"[..])
    );
}

#[test]
fn a_publish_loses_it_below_the_level() {
    let (_, mut session, _) = consumer();
    let (channel, to) = (
        session.open_channel(),
        [queue_of(ShardId(0), 1, Table::new())],
    );
    session.publish(channel, None, &to, with_original());
    session.seal();
    let Op::Publish { messages, .. } = &session.gathered[0].requests[0].op else {
        panic!("expected a publish");
    };
    assert_eq!(messages.get(0).unpack(), message("m"));
}
