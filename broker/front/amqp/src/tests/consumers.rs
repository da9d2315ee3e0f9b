//! The order of a consumer's frames, and what counts against its channel's prefetch.

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, queue, tx};
use bytes::BytesMut;

use super::{Client, Fixture};

/// Declares a queue and publishes `count` messages to it.
async fn fill(client: &mut Client, name: &str, count: usize) {
    let declare = queue::Declare {
        queue: name.into(),
        ..queue::Declare::default()
    };
    client.ask(declare.clone()).await;
    for _ in 0..count {
        let publish = basic::Publish {
            routing_key: name.into(),
            ..basic::Publish::default()
        };
        client.publish(publish, &Properties::default(), b"").await;
    }
    client.ask(declare).await;
}

fn consume(queue: &str) -> Method {
    let consume = basic::Consume {
        queue: queue.into(),
        consumer_tag: "t".into(),
        ..basic::Consume::default()
    };
    consume.into()
}

fn cancel(no_wait: bool) -> Method {
    let consumer_tag = "t".into();
    basic::Cancel {
        consumer_tag,
        no_wait,
    }
    .into()
}

fn ack(delivery_tag: u64) -> basic::Ack {
    basic::Ack {
        delivery_tag,
        multiple: false,
    }
}

/// Sends the methods in one write.
async fn pipeline(client: &mut Client, methods: &[Method]) {
    let mut out = BytesMut::new();
    for method in methods {
        method.write(&mut out, 1);
    }
    client.raw(&out).await;
}

/// The next `count` methods in short; a delivery is the name of its queue.
async fn hear(client: &mut Client, count: usize) -> String {
    let mut heard = Vec::new();
    for _ in 0..count {
        heard.push(match client.hear().await {
            Method::Basic(basic::Method::Deliver(deliver)) => {
                client.content().await;
                deliver.routing_key.to_string()
            }
            Method::Basic(basic::Method::ConsumeOk(_)) => "consume-ok".to_owned(),
            Method::Basic(basic::Method::CancelOk(_)) => "cancel-ok".to_owned(),
            Method::Basic(basic::Method::Cancel(_)) => "cancel".to_owned(),
            Method::Queue(queue::Method::DeleteOk(_)) => "delete-ok".to_owned(),
            other => panic!("after {heard:?} came {other:?}"),
        });
    }
    heard.join(" ")
}

#[tokio::test]
async fn a_cancelled_tag_is_free_and_its_deliveries_precede_the_next_consumer() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    fill(&mut client, "a", 2).await;
    fill(&mut client, "b", 1).await;
    pipeline(&mut client, &[consume("a"), cancel(true), consume("b")]).await;
    assert_eq!(hear(&mut client, 5).await, "consume-ok a a consume-ok b");
    pipeline(&mut client, &[cancel(false), cancel(false), consume("a")]).await;
    assert_eq!(hear(&mut client, 3).await, "cancel-ok cancel-ok consume-ok");
}

#[tokio::test(flavor = "multi_thread")]
async fn delete_ok_precedes_the_cancel_on_the_same_channel() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    for _ in 0..50 {
        fill(&mut client, "q", 0).await;
        let delete = queue::Delete {
            queue: "q".into(),
            ..queue::Delete::default()
        };
        pipeline(&mut client, &[consume("q"), delete.into()]).await;
        assert_eq!(hear(&mut client, 3).await, "consume-ok delete-ok cancel");
    }
}

#[tokio::test]
async fn a_get_takes_no_room_in_the_prefetch_of_the_channel() {
    let fixture = Fixture::new().await;
    let mut client = fixture.client().await;
    fill(&mut client, "got", 1).await;
    fill(&mut client, "q", 3).await;
    let qos = basic::Qos {
        prefetch_count: 1,
        global: true,
        ..basic::Qos::default()
    };
    client.ask(qos).await;
    let get = basic::Get {
        queue: "got".into(),
        ..basic::Get::default()
    };
    client.ask(get).await;
    client.content().await;
    client.say(1, consume("q")).await;
    assert_eq!(hear(&mut client, 2).await, "consume-ok q");

    // A rolled back acknowledgement leaves it what it was.
    client.ask(tx::Select {}).await;
    client.say(1, ack(1)).await;
    assert_eq!(client.ask(tx::Rollback {}).await, tx::RollbackOk {}.into());
    for tags in [&[2][..], &[1, 3]] {
        for tag in tags {
            client.say(1, ack(*tag)).await;
        }
        assert_eq!(client.ask(tx::Commit {}).await, tx::CommitOk {}.into());
        assert_eq!(hear(&mut client, 1).await, "q");
    }
}
