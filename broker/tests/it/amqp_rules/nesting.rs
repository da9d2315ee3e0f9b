//! Tables of the greatest depth, wherever brokers store, send or convert them.

use amqp_wire::method::{Method, basic, confirm, exchange, queue};
use amqp_wire::table::DEPTH_MAX;
use amqp_wire::{Properties, Table, Value};
use machine::metadata::command::Command;
use model::BrokerId;
use serde_json::{Value as Json, json};
use tokio::time::{interval, timeout};

use super::{GUEST, call};
use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::streams::{begin, connect};

/// Every group takes a snapshot after a few entries.
const SMALL_LOG: &str = "millrace.raft.snapshot.log.bytes=4096";
/// A group compares its log with that bound after so many entries.
const ENTRIES_PER_SNAPSHOT: usize = 64;
const KINDS: [&str; 3] = ["classic", "quorum", "stream"];

fn deep() -> Table {
    let wrap = |value| Table(vec![("deep".into(), value)]);
    (1..DEPTH_MAX).fold(wrap(Value::I64(1)), |inner, _| wrap(Value::Table(inner)))
}

/// The value of the one entry of [`deep`].
fn deep_json() -> Json {
    (1..DEPTH_MAX).fold(json!(1), |inner, _| json!({ "deep": inner }))
}

async fn declare(client: &mut Client, kind: &'static str) {
    let mut arguments = deep();
    arguments.set("x-queue-type", kind.into());
    let declare = queue::Declare {
        queue: kind.into(),
        durable: true,
        arguments,
        ..queue::Declare::default()
    };
    let declared = client.ask(declare).await;
    assert!(matches!(declared, Method::Queue(_)), "{declared:?}");
}

async fn publish(client: &mut Client, publish: basic::Publish, headers: Option<Table>) {
    let properties = Properties {
        headers,
        delivery_mode: Some(2),
        ..Properties::default()
    };
    client.publish(publish, &properties, &[0; 128]).await;
    let confirm = timeout(LONG, client.hear()).await.unwrap();
    let is_ack = matches!(confirm, Method::Basic(basic::Method::Ack(_)));
    assert!(is_ack, "{confirm:?}");
}

/// Declares a deep exchange, and a deep queue of each type with a deep binding. Publishes a message that matches them.
async fn fill(cluster: &Cluster) {
    let mut client = connect(cluster, 0).await;
    let exchange = exchange::Declare {
        exchange: "x".into(),
        kind: "headers".into(),
        durable: true,
        arguments: deep(),
        ..exchange::Declare::default()
    };
    assert_eq!(client.ask(exchange).await, exchange::DeclareOk {}.into());
    for kind in KINDS {
        declare(&mut client, kind).await;
        let bind = queue::Bind {
            queue: kind.into(),
            exchange: "x".into(),
            arguments: deep(),
            ..queue::Bind::default()
        };
        assert_eq!(client.ask(bind).await, queue::BindOk {}.into());
    }
    client.ask(confirm::Select::default()).await;
    let to_all = basic::Publish {
        exchange: "x".into(),
        mandatory: true,
        ..basic::Publish::default()
    };
    publish(&mut client, to_all, Some(deep())).await;
}

/// Fills the logs of the metadata and of the quorum queue's shard until broker 0 has a snapshot of each.
async fn take_snapshots(cluster: &Cluster) {
    let mut client = connect(cluster, 0).await;
    client.ask(confirm::Select::default()).await;
    for _ in 0..ENTRIES_PER_SNAPSHOT {
        let to_quorum = basic::Publish {
            routing_key: "quorum".into(),
            ..basic::Publish::default()
        };
        let broker = BrokerId(0);
        let allocated = cluster
            .metadata(0)
            .submit(Command::AllocateProducerIds { broker });
        let (allocated, ()) = tokio::join!(allocated, publish(&mut client, to_quorum, None));
        allocated.unwrap();
    }
    let snapshots = cluster.data_dir(0).join("raft/snapshots");
    let count = || {
        let files = std::fs::read_dir(&snapshots).unwrap().map(Result::unwrap);
        let names = files.map(|file| file.file_name().into_string().unwrap());
        names.filter(|name| name.ends_with(".snapshot")).count()
    };
    let mut pace = interval(std::time::Duration::from_millis(20));
    let taken = async {
        while count() < 2 {
            pace.tick().await;
        }
    };
    timeout(LONG, taken).await.unwrap();
}

#[tokio::test]
async fn the_deepest_tables_outlive_a_restart_and_are_shown_by_every_broker() {
    let mut cluster = Cluster::start_with(3, &[], &[GUEST, SMALL_LOG]).await;
    fill(&cluster).await;
    take_snapshots(&cluster).await;
    cluster.stop_broker(0).await;
    cluster.start_broker(0).await;
    cluster.all_in().await;

    let get = json!({ "count": 1, "ackmode": "ack_requeue_true", "encoding": "auto" });
    let got = call(&cluster, 1, "POST /queues/%2F/quorum/get", get).await;
    assert_eq!(got[0]["properties"]["headers"]["deep"], deep_json());
    for kind in KINDS {
        let mut client = connect(&cluster, 0).await;
        declare(&mut client, kind).await;
        if kind == "stream" {
            begin(&mut client, kind, "first".into(), 1).await;
        } else {
            let consume = basic::Consume {
                queue: kind.into(),
                arguments: deep(),
                ..basic::Consume::default()
            };
            client.ask(consume).await;
            let path = format!("GET /queues/%2F/{kind}");
            let shown = call(&cluster, 1, &path, Json::Null).await;
            assert_eq!(shown["arguments"]["deep"], deep_json());
            assert_eq!(
                shown["consumer_details"][0]["arguments"]["deep"],
                deep_json()
            );
        }
        let (_, content) = timeout(LONG, client.delivery()).await.unwrap();
        let headers = Properties::parse(content.properties).unwrap().headers;
        assert_eq!(headers.unwrap().get("deep"), deep().get("deep"), "{kind}");
    }

    // An export is imported again, with the deep exchange in it.
    let definitions = call(&cluster, 2, "GET /definitions", Json::Null).await;
    call(&cluster, 2, "DELETE /exchanges/%2F/x", Json::Null).await;
    call(&cluster, 2, "POST /definitions", definitions).await;
    let path = "GET /exchanges/%2F/x/bindings/source";
    let bindings = call(&cluster, 2, path, Json::Null).await;
    assert_eq!(bindings.as_array().map(Vec::len), Some(KINDS.len()));
    assert_eq!(bindings[0]["arguments"]["deep"], deep_json());
}
