//! An AMQP front and a client for tests: real sockets and real queues, with metadata in memory.
#![allow(clippy::unwrap_used)]

pub mod client;

use std::sync::Arc;

use broker_auth::{Listener, Origin};
use broker_metadata::Handle;
use broker_peer::Mesh;
use broker_queue::{Parts, Queues};
use broker_raft::Groups;
use machine::metadata::command::{Command, Reply};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::{Image, Listener as Kind};
use model::BrokerId;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::{connection, serve};
use broker_vhost::hand_over::HandOver;
use broker_vhost::{Config, Front, Metrics};
use client::Client;

/// A front on a port of its own; everything is gone when it is dropped.
pub struct Fixture {
    pub address: std::net::SocketAddr,
    pub stop: CancellationToken,
    pub front: Arc<Front>,
    /// What its queues are at.
    pub figures: broker_queue::Metrics,
    _dir: tempfile::TempDir,
}

/// Closes each connection of AMQP 1.0.
fn no_amqp_1_0() -> HandOver {
    HandOver::new(|_| Box::pin(async {}))
}

impl Fixture {
    pub async fn new() -> Self {
        Self::with(Config::default()).await
    }

    pub async fn with(config: Config) -> Self {
        Self::with_queues(config, broker_queue::Config::default()).await
    }

    pub async fn with_queues(config: Config, queues: broker_queue::Config) -> Self {
        let this = BrokerId(0);
        let dir = tempfile::tempdir().unwrap();
        let image = Image {
            level: Level(Levels::BUILD.max),
            ..Image::genesis()
        };
        let metadata = Handle::in_memory(this, image);
        let figures = broker_queue::Metrics::default();
        let parts = Parts {
            config: queues,
            dir: dir.path().to_owned(),
            opened_after: commitlog::Shutdown::Clean,
            metadata: metadata.clone(),
            mesh: Mesh::alone(this),
            groups: Groups::in_memory(this, broker_raft::Config::default()),
            metrics: figures.clone(),
        };
        let metrics = Metrics::default();
        let front = Arc::new(Front {
            contents: broker_net::Room::new(config.contents_bytes_max),
            uncommitted_bytes: Arc::default(),
            waiting_bytes: Arc::default(),
            config,
            security: broker_auth::testing::open(metadata.clone()),
            metadata,
            queues: Queues::start(parts).unwrap(),

            replies: broker_vhost::Replies::start(Mesh::alone(this), metrics.clone()),
            tracking: broker_vhost::Tracking::start(Mesh::alone(this)),
            metrics,
            cluster_name: "test".into(),
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        tokio::spawn(serve(
            vec![(listener, Listener::plain(Kind::Amqp))],
            front.clone(),
            no_amqp_1_0(),
            stop.clone(),
        ));
        Self {
            address,
            stop,
            front,
            figures,
            _dir: dir,
        }
    }

    /// `broker` carries the shards of quorum queues from now on.
    pub async fn register(&self, broker: BrokerId) {
        let register = Command::RegisterBroker {
            id: broker,
            incarnation: uuid::Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let reply = self.front.metadata.submit(register).await.unwrap();
        let Reply::Registered { epoch } = reply else {
            panic!("not registered: {reply:?}");
        };
        let unfence = Command::UnfenceBroker { id: broker, epoch };
        self.front.metadata.submit(unfence).await.unwrap();
    }

    /// A connection with channel 1 open.
    pub async fn client(&self) -> Client {
        Client::connect(self.address).await
    }

    /// As [`Self::client`], with the task that ends when its connection does.
    pub async fn served_alone(&self) -> (Client, JoinHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (front, stop) = (self.front.clone(), self.stop.clone());
        let served = tokio::spawn(async move {
            let (stream, address) = listener.accept().await.unwrap();
            let origin = Origin {
                listener: Listener::plain(Kind::Amqp),
                address,
            };
            let arrival = connection::Arrival::Socket(stream, no_amqp_1_0());
            connection::run(arrival, origin, None, front, stop).await;
        });
        (Client::connect(address).await, served)
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
