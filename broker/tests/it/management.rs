//! RabbitMQ's management API on several brokers: each answers for all of them.

use std::io::Write as _;
use std::time::Duration;

use amqp_wire::method::{Method as AmqpMethod, connection};
use machine::metadata::image::{Image, Listener};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{interval, timeout};

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams;

/// Lets `guest` in.
const GUEST: &str = "millrace.amqp.guest.loopback=true";

async fn send(cluster: &Cluster, broker: usize, request: &str, body: Value) -> reqwest::Response {
    let (method, path) = request.split_once(' ').unwrap();
    let url = format!("http://{}/api{path}", cluster.management(broker));
    let http = api::http::builder(&Default::default())
        .unwrap()
        .no_proxy()
        .build()
        .unwrap();
    let method: Method = method.parse().unwrap();
    let request = http
        .request(method, url)
        .basic_auth("guest", Some("guest"))
        .header("X-Reason", "moving on")
        .json(&body);
    timeout(LONG, request.send()).await.unwrap().unwrap()
}

/// Asks one broker; what it answers, `null` when that is nothing.
async fn ask(cluster: &Cluster, broker: usize, request: &str, body: Value) -> Value {
    let response = send(cluster, broker, request, body).await;
    let status = response.status();
    let text = response.text().await.unwrap();
    assert!(status.is_success(), "{request}: {status} {text}");
    serde_json::from_str(&text).unwrap_or_default()
}

/// Waits until a broker knows a queue. What is in it is there to see once its publishers have their confirms.
async fn knows(cluster: &Cluster, broker: usize, queue: &str) {
    let declared = |image: &Image| image.vhosts["/"].queues.contains_key(queue);
    cluster.sees(broker, declared).await;
}

async fn publish(cluster: &Cluster, broker: usize, queue: &str) {
    let message = json!({
        "properties": {},
        "routing_key": queue,
        "payload": queue,
        "payload_encoding": "string",
    });
    let publish = "POST /exchanges/%2F/amq.default/publish";
    let published = ask(cluster, broker, publish, message).await;
    assert_eq!(published, json!({ "routed": true }));
}

#[tokio::test]
async fn any_broker_shows_and_closes_the_connections_of_all() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    let address = cluster.address(0, Listener::Amqp).parse().unwrap();
    let mut client = Client::connect(address).await;
    let connections = ask(&cluster, 1, "GET /connections", Value::Null).await;
    assert_eq!(connections.as_array().map(Vec::len), Some(1));
    let connection = &connections[0];
    assert_eq!(connection["user"], "guest");
    assert_eq!(connection["channels"], 1);
    let node = connection["node"].as_str().unwrap();
    assert!(node.starts_with("millrace-0@"), "{node}");

    let name = connection["name"].as_str().unwrap();
    let name = name.replace(' ', "%20").replace('>', "%3E");
    let close = format!("DELETE /connections/{name}");
    ask(&cluster, 1, &close, Value::Null).await;
    let AmqpMethod::Connection(connection::Method::Close(close)) = client.hear().await else {
        panic!("expected the connection's end");
    };
    let told = (close.reply_code, &*close.reply_text);
    assert_eq!(told, (320, "CONNECTION_FORCED - moving on"));
}

#[tokio::test]
async fn any_broker_shows_and_hands_out_what_queues_hold() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    for (broker, name) in ["q0", "q1"].into_iter().enumerate() {
        // Where a classic queue is declared, there it is.
        let path = format!("PUT /queues/%2F/{name}");
        ask(&cluster, broker, &path, json!({})).await;
        let other = 1 - broker;
        knows(&cluster, other, name).await;
        publish(&cluster, other, name).await;
        let path = format!("GET /queues/%2F/{name}");
        let queue = ask(&cluster, other, &path, Value::Null).await;
        assert_eq!(queue["messages"], 1, "{queue}");
    }
    let listed = ask(&cluster, 0, "GET /queues", Value::Null).await;
    let listed = listed.as_array().unwrap();
    let hosts: Vec<&Value> = listed.iter().map(|queue| &queue["node"]).collect();
    assert_ne!(hosts[0], hosts[1]);
    assert!(
        listed.iter().all(|queue| queue["messages_ready"] == 1),
        "{listed:?}"
    );
    let get = json!({ "count": 1, "ackmode": "ack_requeue_false", "encoding": "auto" });
    let got = ask(&cluster, 0, "POST /queues/%2F/q1/get", get).await;
    assert_eq!(got[0]["payload"], "q1");
}

/// No broker hosts a stream: its length is known to its leader, its consumers to the broker that they are on.
#[tokio::test]
async fn any_broker_shows_what_streams_hold_and_who_reads_them() {
    let cluster = Cluster::start_with(3, &[], &[GUEST]).await;
    let arguments = json!({ "x-queue-type": "stream", "x-max-age": "1h" });
    let stream = json!({ "durable": true, "arguments": arguments });
    ask(&cluster, 0, "PUT /queues/%2F/events", stream).await;
    for _ in 0..3 {
        publish(&cluster, 0, "events").await;
    }
    let mut consumer = streams::connect(&cluster, 0).await;
    streams::begin(&mut consumer, "events", "first".into(), 10).await;
    for broker in [0, 1] {
        knows(&cluster, broker, "events").await;
        let shown = ask(&cluster, broker, "GET /queues/%2F/events", Value::Null).await;
        let listed = ask(&cluster, broker, "GET /queues", Value::Null).await;
        for queue in [&shown, &listed[0]] {
            let kind = (&queue["type"], &queue["state"], &queue["arguments"]);
            assert_eq!(kind, (&json!("stream"), &json!("running"), &arguments));
            let figures = (&queue["messages"], &queue["consumers"]);
            assert_eq!(figures, (&json!(3), &json!(1)), "broker {broker}: {queue}");
        }
        assert_eq!(shown["consumer_details"][0]["consumer_tag"], "c");
    }
}

#[tokio::test]
async fn a_policy_has_the_old_messages_of_a_stream_deleted() {
    let settings = [GUEST, "log.retention.check.interval.ms=50"];
    let cluster = Cluster::start_with(1, &[], &settings).await;
    let stream = json!({ "durable": true, "arguments": { "x-queue-type": "stream" } });
    ask(&cluster, 0, "PUT /queues/%2F/events", stream).await;
    publish(&cluster, 0, "events").await;
    let shown = || ask(&cluster, 0, "GET /queues/%2F/events", Value::Null);
    assert_eq!(shown().await["messages"], 1);
    let policy = json!({ "pattern": "^events$", "definition": { "max-age": "1s" } });
    ask(&cluster, 0, "PUT /policies/%2F/brief", policy).await;
    // Nothing tells of what retention deletes.
    let mut looks = interval(Duration::from_millis(50));
    let emptied = async {
        while shown().await["messages"] != 0 {
            looks.tick().await;
        }
    };
    timeout(LONG, emptied).await.unwrap();
}

#[tokio::test]
async fn definitions_of_a_file_are_there_once_the_cluster_is() {
    let definitions = json!({
        "vhosts": [{ "name": "shop" }],
        "queues": [{
            "name": "orders",
            "vhost": "shop",
            "durable": true,
            "auto_delete": false,
            "arguments": { "x-queue-type": "quorum" },
        }],
    });
    let mut file = tempfile::NamedTempFile::new().unwrap();
    write!(file, "{definitions}").unwrap();
    let setting = format!("millrace.definitions.file={}", file.path().display());
    let cluster = Cluster::start_with(1, &[], &[&setting]).await;
    cluster
        .sees(0, |image| {
            let shop = image.vhosts.get("shop");
            shop.is_some_and(|shop| shop.queues.contains_key("orders"))
        })
        .await;
}

/// The other brokers may have the object, so 404 would be a wrong answer.
#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_is_cut_off_refuses_a_deletion() {
    let mut cluster = Cluster::start_with(3, &[1, 2], &[GUEST]).await;
    ask(&cluster, 0, "PUT /vhosts/kept", json!({})).await;
    cluster.kill_broker(1);
    cluster.kill_broker(2);
    let beyond_the_lease = tokio::time::Instant::now() + Duration::from_secs(2);
    let is_current = timeout(LONG, cluster.metadata(0).await_freshness(beyond_the_lease));
    assert!(!is_current.await.unwrap());

    for request in [
        "DELETE /users/unknown",
        "DELETE /vhosts/unknown",
        "DELETE /policies/kept/unknown",
        "DELETE /queues/%2F/unknown",
        "POST /users/bulk-delete",
    ] {
        let response = send(&cluster, 0, request, json!({"users": ["unknown"]})).await;
        assert_eq!(response.status(), 503, "{request}");
    }
    let vhost = ask(&cluster, 0, "GET /vhosts/kept", Value::Null).await;
    assert_eq!(vhost["name"], "kept");
}
