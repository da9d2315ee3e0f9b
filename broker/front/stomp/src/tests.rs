//! Tests a cluster below the feature level of STOMP, which `e2e/suites/stomp` cannot set up.

use broker_auth::Listener;
use broker_config::listener::QueueProtocol;
use broker_peer::Mesh;
use broker_queue::{Parts, Queues};
use broker_vhost::{Metrics, Replies, Tracking};
use machine::metadata::feature::Level;
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::*;

/// All that a broker at `level` answers to CONNECT and DISCONNECT.
async fn conversation(level: Level) -> String {
    let (this, dir) = (BrokerId(0), tempfile::tempdir().unwrap());
    let image = Image {
        level,
        ..Image::genesis()
    };
    let metadata = broker_metadata::Handle::in_memory(this, image);
    let queues = Queues::start(Parts {
        config: broker_queue::Config::default(),
        dir: dir.path().to_owned(),
        opened_after: commitlog::Shutdown::Clean,
        metadata: metadata.clone(),
        mesh: Mesh::alone(this),
        groups: broker_raft::Groups::in_memory(this, broker_raft::Config::default()),
        metrics: broker_queue::Metrics::default(),
    });
    let front = Front {
        config: broker_vhost::Config::default(),
        security: broker_auth::testing::open(metadata.clone()),
        metadata,
        queues: queues.unwrap(),
        metrics: Metrics::default(),
        replies: Replies::start(Mesh::alone(this), Metrics::default()),
        tracking: Tracking::start(Mesh::alone(this)),
        contents: broker_net::Room::new(1 << 20),
        uncommitted_bytes: Arc::default(),
        waiting_bytes: Arc::default(),
        cluster_name: "test".into(),
    };
    let file = "node.id=0\ncluster.id=test\nlisteners=PEER://:1\nlog.dirs=/none\ncontroller.quorum.voters=0@localhost:1";
    let config = Config::from_broker(&broker_config::Config::parse(file, &[]).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap())
        .await
        .unwrap();
    let bound = (listener, Listener::plain_for(QueueProtocol::Stomp, false));
    tokio::spawn(serve(
        vec![bound],
        Arc::new(front),
        config,
        CancellationToken::new(),
    ));
    let frames = b"CONNECT\nlogin:guest\npasscode:guest\n\n\0DISCONNECT\n\n\0";
    client.write_all(frames).await.unwrap();
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.unwrap();
    answer
}

#[tokio::test]
async fn a_client_is_refused_until_the_upgrade_is_finalized() {
    let refusal = conversation(Level(9)).await;
    let reason = "STOMP needs millrace.version 10, and the cluster is at 9";
    assert!(
        refusal.starts_with("ERROR\n") && refusal.contains(reason),
        "{refusal}"
    );
    let welcome = conversation(Level(10)).await;
    assert!(welcome.starts_with("CONNECTED\n"), "{welcome}");
}
