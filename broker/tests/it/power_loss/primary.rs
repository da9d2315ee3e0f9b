//! A broker that writes two points. Between them, logs of each kind grow, appear or go.

use std::collections::BTreeMap;
use std::fs;

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm};
use api::admin::{MessagePage, MessageSearch, NamedBackupSpec, Payload};
use api::client::{Admin, Error};
use machine::metadata::image::Listener;
use serde_json::{Value, from_value, json};
use tempfile::TempDir;
use tokio::time::timeout;
use uuid::Uuid;

use super::{admin, memory_directory, stopped_broker};
use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::disasters::until;

/// The bodies in each topic and queue.
pub(crate) type Contents = BTreeMap<String, Vec<String>>;

pub(crate) struct Point {
    pub(crate) number: u64,
    pub(crate) contents: Contents,
}

pub(crate) struct Primary {
    cluster: Cluster,
    admin: Admin,
    store: TempDir,
}

impl Primary {
    /// After its start it takes a point only on request.
    pub(crate) async fn start() -> Self {
        let store = memory_directory();
        let mut cluster = stopped_broker(&[
            &format!(
                "millrace.object.store.url=file://{}",
                store.path().display()
            ),
            "millrace.backup.enable=true",
            "millrace.backup.interval.ms=86400000",
            "millrace.amqp.guest.loopback=true",
        ]);
        cluster.start_broker(0).await;
        cluster.all_in().await;
        let admin = admin(&cluster);
        Self {
            cluster,
            admin,
            store,
        }
    }

    pub(crate) fn store_url(&self) -> String {
        format!("file://{}", self.store.path().display())
    }

    /// Stops the broker, and empties the store.
    pub(crate) async fn lose_store(mut self) {
        self.cluster.stop_broker(0).await;
        fs::remove_dir_all(self.store.path()).unwrap();
    }

    /// Stops the broker, and returns the store.
    pub(crate) async fn stop(mut self) -> TempDir {
        self.cluster.stop_broker(0).await;
        self.store
    }

    pub(crate) fn timeline(&self) -> Uuid {
        let image = self.cluster.metadata(0).image();
        image.archive.timeline.as_ref().unwrap().id
    }

    /// Returns the number of a whole point in the new timeline.
    pub(crate) async fn begin_timeline(&self) -> u64 {
        self.admin.begin_timeline().await.unwrap();
        self.name_point("continued").await
    }

    /// It has no quorum queue, because the syncs of a shard would hide missing ones.
    pub(crate) async fn write_first(&self) -> Point {
        self.create_topic("grown", json!({"segment.ms": "1"})).await;
        self.produce("grown", &["g0", "g1"]).await;
        self.create_topic("deleted", json!({})).await;
        self.produce("deleted", &["d0"]).await;
        self.declare_queue("classic").await;
        self.publish("classic", &["c0", "c1"]).await;
        let expected = json!({"grown": ["g0", "g1"], "deleted": ["d0"], "classic": ["c0", "c1"]});
        self.take_point("first", expected).await
    }

    pub(crate) async fn write_second(&self) -> Point {
        self.produce("grown", &["g2", "g3"]).await;
        let trim = from_value(json!({"before": {"offset": 1}})).unwrap();
        self.admin.trim_topic("grown", &trim).await.unwrap();
        self.admin.delete_topic("deleted").await.unwrap();
        self.create_topic("created", json!({})).await;
        self.produce("created", &["n0"]).await;
        self.publish("classic", &["c2"]).await;
        self.declare_queue("quorum").await;
        self.publish("quorum", &["q0", "q1"]).await;
        let expected = json!({
            "grown": ["g1", "g2", "g3"],
            "created": ["n0"],
            "classic": ["c0", "c1", "c2"],
            "quorum": ["q0", "q1"],
        });
        self.take_point("second", expected).await
    }

    async fn create_topic(&self, name: &str, configs: Value) {
        let spec = json!({"partitions": 1, "replication_factor": 1, "configs": configs});
        self.admin
            .put_topic(name, &from_value(spec).unwrap())
            .await
            .unwrap();
    }

    async fn produce(&self, topic: &str, bodies: &[&str]) {
        let record = |body| json!({"headers": [], "body": {"text": body}});
        let records = Vec::from_iter(bodies.iter().map(record));
        let produce = from_value(json!({"records": records})).unwrap();
        let produced = self.admin.produce(topic, &produce).await.unwrap();
        assert_eq!(produced.failure, None);
    }

    /// The queue is named after its kind.
    async fn declare_queue(&self, kind: &str) {
        let spec = from_value(json!({"kind": kind})).unwrap();
        self.admin.put_queue("/", kind, &spec).await.unwrap();
    }

    async fn publish(&self, queue: &str, bodies: &[&str]) {
        let address = self.cluster.address(0, Listener::Amqp);
        let mut client = Client::connect(address.parse().unwrap()).await;
        client.ask(confirm::Select::default()).await;
        let persistent = Properties {
            delivery_mode: Some(2),
            ..Properties::default()
        };
        for body in bodies {
            let publish = basic::Publish {
                routing_key: queue.into(),
                ..basic::Publish::default()
            };
            client.publish(publish, &persistent, body.as_bytes()).await;
            let heard = timeout(LONG, client.hear()).await.unwrap();
            assert!(
                matches!(heard, Method::Basic(basic::Method::Ack(_))),
                "{heard:?}"
            );
        }
    }

    async fn take_point(&self, name: &str, expected: Value) -> Point {
        Point {
            number: self.name_point(name).await,
            contents: from_value(expected).unwrap(),
        }
    }

    async fn name_point(&self, name: &str) -> u64 {
        let spec = NamedBackupSpec { keep_ms: None };
        self.admin.put_named_backup(name, &spec).await.unwrap();
        let taken = async || self.admin.named_backup(name).await.unwrap().point;
        until("the point", taken).await.number
    }
}

/// Waits until the broker serves, and can read all topics and queues.
pub(crate) async fn contents(cluster: &Cluster) -> Contents {
    cluster.all_in().await;
    let (admin, search) = (admin(cluster), MessageSearch::default());
    let mut contents = Contents::new();
    for topic in admin.topics().await.unwrap() {
        let read = async || bodies(admin.search_topic(&topic.name, &search).await);
        contents.insert(topic.name.clone(), until(&topic.name, read).await);
    }
    for queue in admin.queues("/").await.unwrap() {
        let read = async || bodies(admin.search_queue("/", &queue.name, &search).await);
        contents.insert(queue.name.clone(), until(&queue.name, read).await);
    }
    contents
}

fn bodies(page: Result<MessagePage, Error>) -> Option<Vec<String>> {
    let page = page.ok().filter(|page| page.unavailable.is_empty())?;
    let bodies = page.messages.into_iter().map(|message| match message.body {
        Some(Payload::Text(text)) => text,
        other => format!("{other:?}"),
    });
    Some(bodies.collect())
}
