//! Queues that an older build stored with arguments which a new queue cannot have.

use amqp_wire::method::{Method, basic, confirm, queue};
use amqp_wire::{Properties, Table, Value};
use api::admin::{Outcome, QueueKind, QueueSpec};
use api::client::Admin;
use broker::queue::stream::{self, Defaults};
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Listener;
use machine::value;
use model::BrokerId;
use serde_json::json;

use super::{GUEST, call};
use crate::cluster::Cluster;
use crate::streams::connect;

/// Name and type, and an argument that the type refuses with the value -1.
const QUEUES: [(&str, QueueKind, &str); 3] = [
    ("classic", QueueKind::Classic, "x-max-in-memory-length"),
    ("quorum", QueueKind::Quorum, "x-queue-master-locator"),
    ("stream", QueueKind::Stream, "x-max-in-memory-bytes"),
];

/// Logs the command that an older build logged, past the checks of the fronts.
async fn store(cluster: &Cluster, kind: &str, argument: &str) {
    let arguments = value::Table::from([
        (
            "x-queue-type".to_owned(),
            value::Value::String(kind.to_owned()),
        ),
        (argument.to_owned(), value::Value::Int(-1)),
    ]);
    let metadata = cluster.metadata(0);
    let command = if kind == "stream" {
        let defaults = Defaults {
            replication_factor: 1,
            message_bytes_max: 1 << 20,
        };
        stream::command(&metadata.image(), "/", kind, arguments, defaults).unwrap()
    } else {
        Command::DeclareQueue {
            vhost: "/".to_owned(),
            name: kind.to_owned(),
            quorum: kind == "quorum",
            home: BrokerId(0),
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments,
        }
    };
    let reply = metadata.submit(command).await;
    assert_eq!(reply, Ok(Reply::Declared { created: true }));
}

#[tokio::test]
async fn they_open_and_are_declared_again_by_every_route() {
    let mut cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    for (kind, _, argument) in QUEUES {
        store(&cluster, kind, argument).await;
    }
    cluster.stop_broker(0).await;
    cluster.start_broker(0).await;
    cluster.all_in().await;

    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    for (name, kind, argument) in QUEUES {
        let declare = |queue: &str| queue::Declare {
            queue: queue.into(),
            durable: true,
            arguments: Table(vec![
                ("x-queue-type".into(), name.into()),
                (argument.into(), Value::I32(-1)),
            ]),
            ..queue::Declare::default()
        };
        let mut client = connect(&cluster, 0).await;
        let again = client.ask(declare(name)).await;
        assert!(matches!(again, Method::Queue(_)), "{again:?}");
        client.ask(confirm::Select::default()).await;
        let publish = basic::Publish {
            routing_key: name.into(),
            ..basic::Publish::default()
        };
        client.publish(publish, &Properties::default(), b"").await;
        let confirm = client.hear().await;
        assert!(
            matches!(confirm, Method::Basic(basic::Method::Ack(_))),
            "{confirm:?}"
        );
        let new = client.ask(declare("new")).await;
        assert!(matches!(new, Method::Channel(_)), "{new:?}");

        let arguments = json!({ "x-queue-type": name, argument: -1 });
        let body = json!({ "durable": true, "arguments": arguments });
        call(&cluster, 0, &format!("PUT /queues/%2F/{name}"), body).await;

        let spec = QueueSpec {
            kind,
            durable: true,
            auto_delete: false,
            arguments: [(argument.to_owned(), json!(-1))].into(),
        };
        let again = admin.put_queue("/", name, &spec).await.unwrap();
        assert_eq!(again.outcome, Outcome::Unchanged);
        let refused = admin.put_queue("/", "new", &spec).await.unwrap_err();
        assert!(refused.to_string().contains(argument), "{refused}");
    }
}
