//! All classic queues of a broker share one bound on open files.

use std::path::Path;

use amqp_wire::Properties;
use amqp_wire::method::{Method, basic, confirm, queue};
use machine::metadata::image::Listener;

use super::GUEST;
use crate::amqp_client::Client;
use crate::cluster::Cluster;

const QUEUES: usize = 60;
const BOUND: usize = 8;

/// Segment files below `dir` that this process has open.
fn open_segments(dir: &Path) -> usize {
    let descriptors = std::fs::read_dir("/proc/self/fd").unwrap();
    let paths = descriptors.filter_map(|entry| std::fs::read_link(entry.ok()?.path()).ok());
    paths
        .filter(|path| path.starts_with(dir) && path.extension().is_some_and(|e| e == "log"))
        .count()
}

#[tokio::test]
async fn more_queues_than_open_files_keep_their_messages() {
    let bound = format!("millrace.queue.open.files={BOUND}");
    let mut cluster = Cluster::start_with(1, &[], &[GUEST, &bound]).await;
    let mut client = Client::connect(cluster.address(0, Listener::Amqp).parse().unwrap()).await;
    client.ask(confirm::Select::default()).await;
    let persistent = Properties {
        delivery_mode: Some(2),
        ..Properties::default()
    };
    let names: Vec<String> = (0..QUEUES).map(|n| format!("q{n}")).collect();
    // The second round appends to files that the bound has closed.
    for body in [b"first", b"again"] {
        for name in &names {
            let declare = queue::Declare {
                queue: name.as_str().into(),
                durable: true,
                ..queue::Declare::default()
            };
            client.ask(declare).await;
            let publish = basic::Publish {
                routing_key: name.as_str().into(),
                ..basic::Publish::default()
            };
            client.publish(publish, &persistent, body).await;
            let heard = client.hear().await;
            let is_ack = matches!(heard, Method::Basic(basic::Method::Ack(_)));
            assert!(is_ack, "{heard:?}");
        }
    }
    let open = open_segments(&cluster.data_dir(0).canonicalize().unwrap().join("queues"));
    // A file that a sync is using stays open beyond the bound.
    assert!((1..=2 * BOUND).contains(&open), "{open} open files");

    drop(client);
    cluster.stop_broker(0).await;
    cluster.start_broker(0).await;
    cluster.all_in().await;
    let mut client = Client::connect(cluster.address(0, Listener::Amqp).parse().unwrap()).await;
    for name in &names {
        for body in [b"first", b"again"] {
            let get = basic::Get {
                queue: name.as_str().into(),
                no_ack: true,
                ..basic::Get::default()
            };
            let heard = client.ask(get).await;
            let is_message = matches!(heard, Method::Basic(basic::Method::GetOk(_)));
            assert!(is_message, "{name}: {heard:?}");
            assert_eq!(client.content().await.body.to_vec(), body);
        }
    }
}
