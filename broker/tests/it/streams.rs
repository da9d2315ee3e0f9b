//! One log, two doors: AMQP clients and Kafka clients on the same partitions.

mod behind;
mod elsewhere;
mod filtered;
mod forged;
mod remembered;
mod retained;
mod worked;

use std::net::SocketAddr;

use amqp_wire::method::{Method, basic, channel, confirm, connection, queue};
use amqp_wire::{Content, Properties, Table, Value};
use kafka_wire::Str;
use machine::metadata::image::Listener;
use model::Offset;
use model::batch::{Builder, Record, split};
use tokio::time::timeout;

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::kafka;

/// Lets the tests' client log in.
const GUEST: &str = "millrace.amqp.guest.loopback=true";

pub(crate) async fn connect(cluster: &Cluster, broker: usize) -> Client {
    let address: SocketAddr = cluster.address(broker, Listener::Amqp).parse().unwrap();
    Client::connect(address).await
}

fn declare(name: &str, topic: Option<&str>) -> queue::Declare {
    let mut arguments = vec![("x-queue-type".into(), "stream".into())];
    arguments.extend(topic.map(|topic| ("x-topic".into(), topic.to_owned().into())));
    queue::Declare {
        queue: name.into(),
        durable: true,
        arguments: Table(arguments),
        ..queue::Declare::default()
    }
}

fn consume(name: &str, start: Value) -> basic::Consume {
    basic::Consume {
        queue: name.into(),
        consumer_tag: "c".into(),
        arguments: Table(vec![("x-stream-offset".into(), start)]),
        ..basic::Consume::default()
    }
}

/// Has the client consume with room for `prefetch` messages.
pub(crate) async fn begin(client: &mut Client, name: &str, start: Value, prefetch: u16) {
    let qos = basic::Qos {
        prefetch_count: prefetch,
        ..basic::Qos::default()
    };
    client.ask(qos).await;
    let ok = client.ask(consume(name, start)).await;
    let is_ok = matches!(ok, Method::Basic(basic::Method::ConsumeOk(_)));
    assert!(is_ok, "{ok:?}");
}

/// The next message: its body, its key and its offset. It is acknowledged.
async fn next(client: &mut Client) -> (String, String, i64) {
    let (deliver, content) = timeout(LONG, client.delivery()).await.unwrap();
    assert!(!deliver.redelivered);
    let ack = basic::Ack {
        delivery_tag: deliver.delivery_tag,
        multiple: false,
    };
    client.say(1, ack).await;
    let body = String::from_utf8(content.body.to_vec()).unwrap();
    let offset = header(&content, "x-stream-offset").as_int().unwrap();
    (body, deliver.routing_key.to_string(), offset)
}

fn header(content: &Content, name: &str) -> Value {
    let properties = Properties::parse(content.properties.clone()).unwrap();
    let headers = properties.headers.unwrap();
    headers.get(name).cloned().unwrap_or(Value::Void)
}

/// Publishes and waits for the confirm.
async fn publish(client: &mut Client, exchange: &str, key: &str, body: &str) {
    let publish = basic::Publish {
        exchange: exchange.into(),
        routing_key: key.into(),
        ..basic::Publish::default()
    };
    let headers = Table(vec![("n".into(), Value::I32(5))]);
    let properties = Properties {
        headers: Some(headers),
        ..Properties::default()
    };
    client.publish(publish, &properties, body.as_bytes()).await;
    let heard = timeout(LONG, client.hear()).await.unwrap();
    let is_ack = matches!(heard, Method::Basic(basic::Method::Ack(_)));
    assert!(is_ack, "{heard:?}");
}

/// Records of partition 0 as a Kafka client fetches them.
async fn fetched(client: &mut kafka::client::Client, topic: &str) -> Vec<Record> {
    let mut request = kafka::fetch(0, 0);
    request.topics[0].topic = Str::from(topic);
    let partition = kafka::only(client.call(12, &request).await);
    assert_eq!(partition.error_code, 0);
    let batches = split(partition.records.unwrap().into_bytes()).unwrap();
    let records = batches.iter().flat_map(|batch| batch.records());
    records.collect::<Result<_, _>>().unwrap()
}

fn record(key: &str, value: &str) -> bytes::Bytes {
    let mut builder = Builder::new(Offset(0));
    let headers = [(&b"h"[..], Some(&b"v"[..]))];
    let (key, value) = (key.as_bytes(), value.as_bytes());
    builder.push_with_headers(kafka::T0, Some(key), Some(value), &headers);
    builder.build().unwrap()
}

#[tokio::test]
async fn both_protocols_write_and_read_one_log() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    producer.produce("orders", record("k1", "from kafka")).await;

    let mut client = connect(&cluster, 0).await;
    let declared = client.ask(declare("view", Some("orders"))).await;
    let Method::Queue(queue::Method::DeclareOk(ok)) = declared else {
        panic!("{declared:?}");
    };
    assert_eq!(ok.message_count, 1);
    let bind = queue::Bind {
        queue: "view".into(),
        exchange: "amq.topic".into(),
        routing_key: "eu.#".into(),
        ..queue::Bind::default()
    };
    client.ask(bind).await;
    client.ask(confirm::Select::default()).await;
    publish(&mut client, "amq.topic", "eu.new", "from amqp").await;

    let records = fetched(&mut producer, "orders").await;
    let published = &records[1];
    assert_eq!(published.key.as_deref(), Some(&b"eu.new"[..]));
    assert_eq!(published.value.as_deref(), Some(&b"from amqp"[..]));
    assert_eq!(published.headers[0], ("n".into(), Some("5".into())));

    // Two consumers, each of which sees everything.
    for _ in 0..2 {
        let mut consumer = connect(&cluster, 0).await;
        begin(&mut consumer, "view", "first".into(), 1).await;
        let first = next(&mut consumer).await;
        assert_eq!(first, ("from kafka".to_owned(), "k1".to_owned(), 0));
        let second = next(&mut consumer).await;
        assert_eq!(second, ("from amqp".to_owned(), "eu.new".to_owned(), 1));
    }
    // One that waits at the end hears of the next record.
    let mut late = connect(&cluster, 0).await;
    begin(&mut late, "view", "next".into(), 10).await;
    producer.produce("orders", record("k2", "later")).await;
    assert_eq!(next(&mut late).await.0, "later");
}

#[tokio::test]
async fn a_consumer_begins_at_an_offset_or_a_time() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "t", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    // A millisecond apart.
    producer.produce("t", kafka::batch(&["a", "b"])).await;
    producer.produce("t", kafka::batch(&["c", "d"])).await;
    let mut client = connect(&cluster, 0).await;
    client.ask(declare("t-view", Some("t"))).await;
    let second = u64::try_from(kafka::T0 / 1_000 + 1).unwrap();
    let starts = [
        (Value::I64(1), Some("b")),
        (Value::I64(-5), Some("a")),
        ("last".into(), Some("c")),
        (Value::Timestamp(second - 1), Some("a")),
        (Value::Timestamp(second), None),
        (Value::I64(99), None),
    ];
    for (start, expected) in starts {
        let mut consumer = connect(&cluster, 0).await;
        begin(&mut consumer, "t-view", start.clone(), 1).await;
        if expected.is_none() {
            producer.produce("t", kafka::batch(&["new"])).await;
        }
        let body = next(&mut consumer).await.0;
        assert_eq!(body, expected.unwrap_or("new"), "{start:?}");
    }
}

#[tokio::test]
async fn a_stream_refuses_what_rabbitmqs_do() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let asked: Vec<(Method, &str)> = vec![
        (
            consume("s", "first".into()).into(),
            "406 PRECONDITION_FAILED - consumer prefetch count is not set for stream queue 's' in vhost '/'",
        ),
        (
            basic::Get {
                queue: "s".into(),
                ..basic::Get::default()
            }
            .into(),
            "540 NOT_IMPLEMENTED - basic.get not supported by stream queues queue 's' in vhost '/'",
        ),
        (
            queue::Purge {
                queue: "s".into(),
                ..queue::Purge::default()
            }
            .into(),
            "540 NOT_IMPLEMENTED - queue.purge not supported by stream queues queue 's' in vhost '/'",
        ),
    ];
    for (method, expected) in asked {
        let mut client = connect(&cluster, 0).await;
        client.ask(declare("s", None)).await;
        let (code, text) = match client.ask(method).await {
            Method::Channel(channel::Method::Close(close)) => (close.reply_code, close.reply_text),
            Method::Connection(connection::Method::Close(close)) => {
                (close.reply_code, close.reply_text)
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(format!("{code} {text}"), expected);
    }
}

#[tokio::test]
async fn consumers_hear_that_their_stream_is_deleted_by_either_door() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    for name in ["by-queue", "by-topic"] {
        let mut consumer = connect(&cluster, 0).await;
        consumer.ask(declare(name, None)).await;
        begin(&mut consumer, name, "first".into(), 10).await;
        if name == "by-queue" {
            let mut other = connect(&cluster, 0).await;
            let delete = queue::Delete {
                queue: name.into(),
                ..queue::Delete::default()
            };
            other.ask(delete).await;
        } else {
            let id = cluster.metadata(0).image().topic_names[name];
            let delete = machine::metadata::command::Command::DeleteTopic { id };
            cluster.metadata(0).submit(delete).await.unwrap();
        }
        let heard = timeout(LONG, consumer.hear()).await.unwrap();
        assert!(
            matches!(heard, Method::Basic(basic::Method::Cancel(_))),
            "{heard:?}"
        );
        let image = cluster.metadata(0).image();
        assert!(image.topics.is_empty() && image.vhosts["/"].queues.is_empty());
    }
}
