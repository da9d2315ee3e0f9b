//! Queues and consumers that want only some records of a topic.

use super::worked::{fed, post, taken, worker};
use super::*;

/// Records with a key, which is their value too, and perhaps the header `name`.
fn batch(name: &str, records: &[(&str, Option<&str>)]) -> bytes::Bytes {
    let mut builder = Builder::new(Offset(0));
    for (key, header) in records {
        let header = header.map(|value| (name.as_bytes(), Some(value.as_bytes())));
        let key = Some(key.as_bytes());
        builder.push_with_headers(kafka::T0, key, key, header.as_slice());
    }
    builder.build().unwrap()
}

fn filtering(name: &str, key: Value, paid: &'static str) -> queue::Declare {
    let mut declare = fed(name, "orders", "first");
    let headers = Table(vec![("paid".into(), paid.into())]);
    declare.arguments.set("x-source-key", key);
    declare
        .arguments
        .set("x-source-headers", Value::Table(headers));
    declare
}

#[tokio::test]
async fn a_queue_lets_in_what_matches_however_far_apart_and_after_a_rewind_too() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    let first = [("eu.a", Some("yes")), ("eu.b", Some("no")), ("eu.c", None)];
    producer.produce("orders", batch("paid", &first)).await;
    // More records than the queue has room for, and more bytes than are read at once.
    let elsewhere = format!("us.{}", "x".repeat(200));
    let others = batch("paid", &vec![(elsewhere.as_str(), Some("yes")); 1_000]);
    for _ in 0..4 {
        producer.produce("orders", others.clone()).await;
    }
    let paid = |key| batch("paid", &[(key, Some("yes"))]);
    producer.produce("orders", paid("eu.d")).await;
    producer.produce("orders", others).await;

    let mut setup = connect(&cluster, 0).await;
    setup.ask(filtering("work", "eu.*".into(), "yes")).await;
    let mut worker = worker(&cluster, 0, "work", 10).await;
    assert_eq!(taken(&mut worker).await.2, "eu.a");
    assert_eq!(taken(&mut worker).await.2, "eu.d");
    producer.produce("orders", paid("eu.e")).await;
    assert_eq!(taken(&mut worker).await.2, "eu.e");

    let rewind = r#"{"from": {"offset": 1}}"#;
    let status = post(&cluster, "/v1/vhosts/%2F/queues/work/rewind", rewind).await;
    assert_eq!(status, "HTTP/1.1 204 No Content");
    assert_eq!(taken(&mut worker).await.2, "eu.d");
    assert_eq!(taken(&mut worker).await.2, "eu.e");
}

#[tokio::test]
async fn a_filter_that_is_none_or_another_one_is_refused() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    for (declare, expected) in [
        (
            filtering("new", Value::I32(1), "yes"),
            "invalid arg 'x-source-key'",
        ),
        (
            filtering("work", "us".into(), "yes"),
            "inequivalent arg 'x-source-key'",
        ),
        (
            filtering("work", "eu".into(), "no"),
            "inequivalent arg 'x-source-headers'",
        ),
        (
            fed("work", "orders", "first"),
            "inequivalent arg 'x-source-key'",
        ),
    ] {
        let mut client = connect(&cluster, 0).await;
        let same = client.ask(filtering("work", "eu".into(), "yes")).await;
        assert!(matches!(same, Method::Queue(_)), "{same:?}");
        let Method::Channel(channel::Method::Close(close)) = client.ask(declare).await else {
            panic!("expected {expected}");
        };
        assert_eq!(close.reply_code, 406);
        assert!(close.reply_text.contains(expected), "{close:?}");
    }
}

#[tokio::test]
async fn a_consumer_of_a_stream_gets_the_values_that_it_asks_for() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "fruit", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    let records = [
        ("a", Some("apple")),
        ("b", Some("pear")),
        ("c", None),
        ("d", Some("plum")),
    ];
    let records = batch("x-stream-filter-value", &records);
    producer.produce("fruit", records).await;
    let mut client = connect(&cluster, 0).await;
    client.ask(declare("view", Some("fruit"))).await;
    // The last one comes by the other door.
    let to = basic::Publish {
        routing_key: "view".into(),
        ..basic::Publish::default()
    };
    let properties = Properties {
        headers: Some(Table(vec![(
            "x-stream-filter-value".into(),
            "apple".into(),
        )])),
        ..Properties::default()
    };
    client.publish(to, &properties, b"e").await;

    let two = Value::Array(vec!["plum".into(), "apple".into()]);
    for (filter, unfiltered, expected) in [
        ("apple".into(), false, "ae"),
        ("apple".into(), true, "ace"),
        (two, false, "ade"),
        (Value::I32(1), false, "abcde"),
    ] {
        let mut consumer = connect(&cluster, 0).await;
        // What is passed over takes none of it.
        let qos = basic::Qos {
            prefetch_count: 1,
            ..basic::Qos::default()
        };
        consumer.ask(qos).await;
        let mut consume = consume("view", "first".into());
        consume.arguments.set("x-stream-filter", filter);
        consume
            .arguments
            .set("x-stream-match-unfiltered", Value::Bool(unfiltered));
        consumer.ask(consume).await;
        let mut bodies = String::new();
        while !bodies.ends_with('e') {
            bodies += &next(&mut consumer).await.0;
        }
        assert_eq!(bodies, expected);
    }
}
