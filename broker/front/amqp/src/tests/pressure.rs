//! `connection.blocked`: who publishes while memory is short, and who does not.

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm, connection, queue};
use broker_queue::Threshold;
use model::BrokerId;

use super::{Config, Fixture};

#[tokio::test(flavor = "multi_thread")]
async fn a_publisher_is_told_that_it_waits_and_is_not_read_until_consumers_have_made_room() {
    let small = broker_queue::Config {
        memory_bytes_max: 1 << 20,
        // Whatever disk the tests run on.
        disk_free_bytes_min: 1,
        ..broker_queue::Config::default()
    };
    let fixture = Fixture::with_queues(Config::default(), small).await;
    fixture.register(BrokerId(0)).await;
    let (mut publisher, mut consumer) = (fixture.client().await, fixture.client().await);
    let declare = queue::Declare {
        queue: "q".into(),
        durable: true,
        arguments: amqp_wire::Table(vec![("x-queue-type".into(), "quorum".into())]),
        ..queue::Declare::default()
    };
    publisher.ask(declare.clone()).await;
    publisher.ask(confirm::Select::default()).await;
    let publish = basic::Publish {
        routing_key: "q".into(),
        ..basic::Publish::default()
    };
    let mut published = 0;
    let reason = loop {
        let body = vec![7; 100 << 10];
        publisher
            .publish(publish.clone(), &Properties::default(), &body)
            .await;
        published += 1;
        match publisher.hear().await {
            Method::Basic(basic::Method::Ack(_)) => {}
            Method::Connection(connection::Method::Blocked(blocked)) => break blocked.reason,
            other => panic!("expected an ack or blocked, got {other:?}"),
        }
    };
    assert_eq!(reason.as_str(), "low on memory");
    publisher.say(1, declare).await;

    let get = basic::Get {
        queue: "q".into(),
        no_ack: true,
        ..basic::Get::default()
    };
    // The last is there only if it had begun to come before the shortage.
    for _ in 1..published {
        consumer.ask(get.clone()).await;
        consumer.content().await;
    }
    let mut heard = Vec::new();
    for _ in 0..3 {
        heard.push(publisher.hear().await);
    }
    // The last ack may come at any time; the declare was read after the block only.
    heard.retain(|method| !matches!(method, Method::Basic(_)));
    assert_eq!(heard[0], connection::Unblocked {}.into());
    assert!(matches!(
        heard[1],
        Method::Queue(queue::Method::DeclareOk(_))
    ));
    let last = consumer.ask(get).await;
    assert!(
        matches!(last, Method::Basic(basic::Method::GetOk(_))),
        "{last:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_publish_that_gets_a_connection_blocked_waits_with_it() {
    let any_disk = broker_queue::Config {
        disk_free_bytes_min: 1,
        ..broker_queue::Config::default()
    };
    let fixture = Fixture::with_queues(Config::default(), any_disk).await;
    let (mut publisher, mut watcher) = (fixture.client().await, fixture.client().await);
    let declare = queue::Declare {
        queue: "q".into(),
        ..queue::Declare::default()
    };
    let mut count = async || match watcher.ask(declare.clone()).await {
        Method::Queue(queue::Method::DeclareOk(ok)) => ok.message_count,
        other => panic!("expected declare-ok, got {other:?}"),
    };
    assert_eq!(count().await, 0);
    publisher.ask(confirm::Select::default()).await;
    let queues = &fixture.front.queues;
    queues.set_memory_max(Threshold::Bytes(0));
    drop(queues.pressure().wait_for(Option::is_some).await.unwrap());

    let publish = basic::Publish {
        routing_key: "q".into(),
        ..basic::Publish::default()
    };
    publisher
        .publish(publish, &Properties::default(), b"m")
        .await;
    let reason = "low on memory".into();
    assert_eq!(
        publisher.hear().await,
        connection::Blocked { reason }.into()
    );
    assert_eq!(count().await, 0);

    queues.set_memory_max(Threshold::Bytes(64 << 20));
    assert_eq!(publisher.hear().await, connection::Unblocked {}.into());
    let confirm = publisher.hear().await;
    assert!(matches!(confirm, Method::Basic(basic::Method::Ack(_))));
    assert_eq!(count().await, 1);
}
