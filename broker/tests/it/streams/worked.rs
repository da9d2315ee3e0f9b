//! A topic that is worked as a queue, while others read it as it is.

use std::collections::BTreeSet;

use super::*;
use amqp_wire::method::exchange;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

pub(super) fn fed(name: &str, topic: &str, start: &str) -> queue::Declare {
    let arguments = [
        ("x-queue-type", "quorum"),
        ("x-source-topic", topic),
        ("x-source-offset", start),
        ("x-dead-letter-exchange", "dead"),
    ];
    let arguments = arguments.map(|(name, value)| (name.into(), value.to_owned().into()));
    queue::Declare {
        queue: name.into(),
        durable: true,
        arguments: Table(arguments.to_vec()),
        ..queue::Declare::default()
    }
}

/// A consumer that holds so many messages at a time.
pub(super) async fn worker(cluster: &Cluster, broker: usize, queue: &str, prefetch: u16) -> Client {
    let mut client = connect(cluster, broker).await;
    let qos = basic::Qos {
        prefetch_count: prefetch,
        ..basic::Qos::default()
    };
    client.ask(qos).await;
    let consume = basic::Consume {
        queue: queue.into(),
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    client
}

pub(super) async fn taken(client: &mut Client) -> (u64, bool, String) {
    let (deliver, content) = timeout(LONG, client.delivery()).await.unwrap();
    let body = String::from_utf8(content.body.to_vec()).unwrap();
    (deliver.delivery_tag, deliver.redelivered, body)
}

fn nack(delivery_tag: u64, requeue: bool) -> basic::Nack {
    basic::Nack {
        delivery_tag,
        requeue,
        ..basic::Nack::default()
    }
}

fn ack(delivery_tag: u64) -> basic::Ack {
    basic::Ack {
        delivery_tag,
        multiple: false,
    }
}

/// Asks the admin API; the answer is its status line.
pub(super) async fn post(cluster: &Cluster, path: &str, body: &str) -> String {
    let answer = ask_admin(cluster, "POST", path, body).await;
    answer.lines().next().unwrap().to_owned()
}

async fn ask_admin(cluster: &Cluster, method: &str, path: &str, body: &str) -> String {
    let address = cluster.address(0, Listener::Admin);
    let mut stream = TcpStream::connect(&address).await.unwrap();
    let length = body.len();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    let read = timeout(LONG, stream.read_to_string(&mut answer)).await;
    read.unwrap().unwrap();
    answer
}

/// Scrapes until the queue `work` is said to lag by so many records, or nothing is said of it.
async fn await_lag(cluster: &Cluster, wanted: Option<&str>) {
    let series = r#"millrace_queue_source_lag{vhost="/",queue="work"} "#;
    let mut scrapes = tokio::time::interval(std::time::Duration::from_millis(50));
    let began = scrapes.tick().await;
    loop {
        let metrics = ask_admin(cluster, "GET", "/metrics", "").await;
        let lag = metrics.lines().find_map(|line| line.strip_prefix(series));
        if lag == wanted {
            return;
        }
        assert!(
            scrapes.tick().await < began + LONG,
            "{lag:?}, not {wanted:?}"
        );
    }
}

#[tokio::test]
async fn what_has_not_come_into_a_queue_yet_is_its_lag() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    producer.produce("orders", kafka::batch(&["a", "b"])).await;
    let mut setup = connect(&cluster, 0).await;
    let mut work = fed("work", "orders", "first");
    work.arguments
        .0
        .push(("x-max-length".into(), Value::I32(2)));
    setup.ask(work).await;
    await_lag(&cluster, Some("0")).await;

    // The queue is full, and does not move.
    let more = kafka::batch(&["c", "d", "e"]);
    producer.produce("orders", more).await;
    await_lag(&cluster, Some("3")).await;
    // Readers are shown a marker in its place.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap();
    let at = (now.as_millis() + 3_600_000).to_string();
    let headers = [(model::batch::DELIVER_AT.as_bytes(), Some(at.as_bytes()))];
    let mut later = Builder::new(Offset(0));
    later.push_with_headers(kafka::T0, None, Some(b"later"), &headers);
    producer.produce("orders", later.build().unwrap()).await;
    await_lag(&cluster, Some("4")).await;
    let _worker = worker(&cluster, 0, "work", 10).await;
    await_lag(&cluster, Some("0")).await;

    let delete = queue::Delete {
        queue: "work".into(),
        ..queue::Delete::default()
    };
    setup.ask(delete).await;
    await_lag(&cluster, None).await;
}

#[tokio::test]
async fn two_workers_share_a_topic_that_a_kafka_client_reads_whole() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    producer.produce("orders", kafka::batch(&["a", "b"])).await;

    let mut setup = connect(&cluster, 0).await;
    let dead = exchange::Declare {
        exchange: "dead".into(),
        kind: "fanout".into(),
        ..exchange::Declare::default()
    };
    setup.ask(dead).await;
    let letters = queue::Declare {
        queue: "letters".into(),
        ..queue::Declare::default()
    };
    setup.ask(letters).await;
    let bind = queue::Bind {
        queue: "letters".into(),
        exchange: "dead".into(),
        ..queue::Bind::default()
    };
    setup.ask(bind).await;
    setup.ask(fed("work", "orders", "first")).await;

    let mut one = worker(&cluster, 0, "work", 1).await;
    let (tag_a, _, a) = taken(&mut one).await;
    assert_eq!(a, "a");
    let mut two = worker(&cluster, 0, "work", 1).await;
    let (tag_b, _, b) = taken(&mut two).await;
    assert_eq!(b, "b");
    producer.produce("orders", kafka::batch(&["c"])).await;
    // What one gives back the other gets, before what is new.
    one.say(1, ack(tag_a)).await;
    let (tag_c, _, c) = taken(&mut one).await;
    assert_eq!(c, "c");
    two.say(1, nack(tag_b, true)).await;
    let (tag_b, again, b) = taken(&mut two).await;
    assert_eq!((again, &*b), (true, "b"));
    // What is refused is a dead letter, with the queue in its history.
    one.say(1, nack(tag_c, false)).await;
    let mut mourner = worker(&cluster, 0, "letters", 1).await;
    let (_, letter) = timeout(LONG, mourner.delivery()).await.unwrap();
    assert_eq!(&letter.body[..], b"c");
    assert_eq!(header(&letter, "x-first-death-queue"), "work".into());
    two.say(1, ack(tag_b)).await;

    // All of it once more, by the admin API.
    let rewind = r#"{"from": "first"}"#;
    let status = post(&cluster, "/v1/vhosts/%2F/queues/work/rewind", rewind).await;
    assert_eq!(status, "HTTP/1.1 204 No Content");
    // One is free, and so is the other.
    let first = [taken(&mut one).await.2, taken(&mut two).await.2];
    assert!(first.contains(&"a".to_owned()) && first.contains(&"b".to_owned()));
    let not_fed = post(&cluster, "/v1/vhosts/%2F/queues/letters/rewind", rewind).await;
    assert_eq!(not_fed, "HTTP/1.1 400 Bad Request");

    let records = fetched(&mut producer, "orders").await;
    let values = records.iter().map(|record| record.value.clone().unwrap());
    assert!(values.eq(["a", "b", "c"]), "the topic has all of it");
}

#[tokio::test]
async fn a_queue_that_is_rewound_to_a_time_gets_the_records_from_there_on() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    kafka::create(&cluster, "orders", 1, 1, &[]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    // A millisecond apart.
    let records = ["a", "b", "c", "d", "e"];
    producer.produce("orders", kafka::batch(&records)).await;
    let mut setup = connect(&cluster, 0).await;
    setup.ask(fed("work", "orders", "first")).await;
    let mut worker = worker(&cluster, 0, "work", 10).await;
    for expected in records {
        let (tag, _, body) = taken(&mut worker).await;
        assert_eq!(body, expected);
        worker.say(1, ack(tag)).await;
    }

    let rewind = format!(r#"{{"from": {{"time_ms": {}}}}}"#, kafka::T0 + 2);
    let status = post(&cluster, "/v1/vhosts/%2F/queues/work/rewind", &rewind).await;
    assert_eq!(status, "HTTP/1.1 204 No Content");
    // Whatever came too often would come before it.
    producer.produce("orders", kafka::batch(&["new"])).await;
    for expected in ["c", "d", "e", "new"] {
        assert_eq!(taken(&mut worker).await.2, expected);
    }
}

#[tokio::test]
async fn next_is_what_is_written_after_the_declare_also_to_a_topic_that_comes_later() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let mut producer = kafka::client::Client::connect(&cluster, 0).await;
    let mut setup = connect(&cluster, 0).await;
    for round in 0..20 {
        let name = |what: &str| format!("{what}-{round}");
        let (topic, early, late) = (name("orders"), name("early"), name("late"));
        setup.ask(fed(&early, &topic, "next")).await;
        kafka::create(&cluster, &topic, 1, 1, &[]).await;
        producer.produce(&topic, kafka::batch(&["a"])).await;
        setup.ask(fed(&late, &topic, "next")).await;
        producer.produce(&topic, kafka::batch(&["b"])).await;
        for (queue, expected) in [(early, "a"), (late, "b")] {
            let mut worker = worker(&cluster, 0, &queue, 1).await;
            assert_eq!(taken(&mut worker).await.2, expected, "{queue}");
        }
    }
}

#[tokio::test]
async fn each_record_enters_the_queue_once_whoever_leads() {
    const KILLED: usize = 2;
    const RECORDS: usize = 120;
    let settings = [GUEST, "default.replication.factor=3"];
    let mut cluster = Cluster::start_with(3, &[KILLED], &settings).await;
    let mut client = connect(&cluster, 0).await;
    client.ask(declare("s", None)).await;
    // One queue for each shard: some of them are led by the broker that is killed.
    let queues: Vec<String> = (0..8).map(|n| format!("work{n}")).collect();
    for queue in &queues {
        client.ask(fed(queue, "s", "first")).await;
    }
    client.ask(confirm::Select::default()).await;
    for number in 0..RECORDS {
        publish(&mut client, "", "s", &number.to_string()).await;
        if number == RECORDS / 2 {
            cluster.kill_broker(KILLED);
        }
    }
    for queue in &queues {
        let mut worker = worker(&cluster, 1, queue, 50).await;
        let mut seen = BTreeSet::new();
        while seen.len() < RECORDS {
            let (tag, again, body) = taken(&mut worker).await;
            let is_new = seen.insert(body.clone());
            // What was on its way when the leader changed may come again, and says so.
            assert!(is_new || again, "{queue} has {body} twice");
            worker.say(1, ack(tag)).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declare_fails_while_a_partition_of_the_source_has_no_leader() {
    let settings = [GUEST, "millrace.amqp.operation.timeout.ms=120000"];
    let mut cluster = Cluster::start_with(3, &[], &settings).await;
    kafka::create(&cluster, "orders", 3, 1, &[]).await;
    cluster.stop_broker(2).await;
    let declare = async |declare: queue::Declare| {
        let mut client = connect(&cluster, 0).await;
        client.say(1, declare).await;
        // Answered behind a declare that asks for no answer.
        client.ask(confirm::Select::default()).await
    };
    let unanswered = queue::Declare {
        no_wait: true,
        ..fed("work", "orders", "next")
    };
    let spec = r#"{"kind": "quorum", "arguments": {"x-source-topic": "orders"}}"#;
    let (answered, unanswered, put) = tokio::join!(
        declare(fed("work", "orders", "next")),
        declare(unanswered),
        ask_admin(&cluster, "PUT", "/v1/vhosts/%2F/queues/other", spec),
    );
    for answer in [answered, unanswered] {
        let Method::Connection(connection::Method::Close(close)) = answer else {
            panic!("{answer:?}");
        };
        assert!(close.reply_text.contains("no start offset"), "{close:?}");
    }
    assert!(put.starts_with("HTTP/1.1 503"), "{put}");

    cluster.start_broker(2).await;
    cluster.all_in().await;
    let mut client = connect(&cluster, 0).await;
    let answer = client.ask(fed("work", "orders", "next")).await;
    let is_ok = matches!(answer, Method::Queue(queue::Method::DeclareOk(_)));
    assert!(is_ok, "{answer:?}");
}
