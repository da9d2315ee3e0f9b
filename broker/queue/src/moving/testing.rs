//! Three brokers whose metadata a test replicates by hand, so that each can lag at any step of a move.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::sync::Arc;
use std::time::Duration;

use broker_metadata::Handle;
use broker_peer::{Address, Mesh};
use futures::future::join_all;
use machine::metadata::command::{Command, Reply};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::{Image, Queue};
use machine::value::{Table, Value};
use model::BrokerId;

use super::COPIES_MAX;
use crate::Config;
use crate::testing::{Broker, mesh_with};

pub(super) const HOME: usize = 0;
pub(super) const TARGET: usize = 1;
pub(super) const THIRD: usize = 2;
pub(super) const ALL: [usize; 3] = [HOME, TARGET, THIRD];

pub(super) struct Trio {
    pub(super) brokers: Vec<Broker>,
    addresses: Vec<Address>,
}

pub(super) fn id(index: usize) -> BrokerId {
    BrokerId(i32::try_from(index).unwrap())
}

/// Waits for something that no event announces.
pub(super) async fn eventually(mut holds: impl AsyncFnMut() -> bool) {
    let polled = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let waited = tokio::time::timeout(Duration::from_secs(60), polled).await;
    waited.expect("it never came true");
}

fn registration(index: usize, epoch: i64) -> [Command; 2] {
    let id = id(index);
    let register = Command::RegisterBroker {
        id,
        incarnation: uuid::Uuid::nil(),
        rack: None,
        endpoints: Vec::new(),
        previous_epoch: None,
        last_life: None,
        levels: Levels::BUILD,
    };
    [register, Command::UnfenceBroker { id, epoch }]
}

async fn mesh(index: usize) -> (Mesh, Address) {
    let patient = broker_peer::Config {
        suspect_after: Duration::from_secs(30),
        ..broker_peer::Config::default()
    };
    mesh_with(id(index), patient).await
}

async fn connect(meshes: &[Mesh], addresses: &[Address]) {
    for mesh in meshes {
        mesh.set_peers(
            ALL.map(|index| (id(index), addresses[index].clone()))
                .into(),
        );
    }
    for mesh in meshes {
        let mut others = ALL.map(id).to_vec();
        others.retain(|other| *other != mesh.this_broker());
        let mut alive = mesh.alive();
        let all = alive.wait_for(|alive| others.iter().all(|other| alive.is_alive(*other)));
        all.await.unwrap();
    }
}

/// It begins no copy by itself.
fn start(index: usize, dir: Arc<tempfile::TempDir>, image: Image, mesh: Mesh) -> Broker {
    let bounds = Config {
        cache_bytes_max: 64 << 10,
        disk_free_bytes_min: 1,
        ..Config::default()
    };
    let metadata = Handle::in_memory(id(index), image);
    let broker = Broker::on(dir, metadata, mesh, broker_raft::Config::default(), bounds);
    let copies = &broker.queues.links.moves().copies;
    assert_eq!(copies.forget_permits(COPIES_MAX), COPIES_MAX);
    broker
}

impl Trio {
    pub(super) async fn new() -> Self {
        let mut image = Image::genesis();
        image.level = Level(Levels::BUILD.max);
        for index in ALL {
            for command in registration(index, image.next_broker_epoch) {
                image.apply(command, 0, image.index + 1);
            }
        }
        let (meshes, addresses): (Vec<_>, Vec<_>) =
            join_all(ALL.map(mesh)).await.into_iter().unzip();
        // Before the queues start, since a new connection makes them refuse the publishes that are under way.
        connect(&meshes, &addresses).await;
        let brokers = meshes.into_iter().enumerate().map(|(index, mesh)| {
            let dir = Arc::new(tempfile::tempdir().unwrap());
            start(index, dir, image.clone(), mesh)
        });
        let brokers = brokers.collect();
        Self { brokers, addresses }
    }

    /// Ends the connections between one broker and the others.
    pub(super) fn disconnect(&self, index: usize) {
        self.brokers[index].mesh.close();
        let others = || ALL.into_iter().filter(|other| *other != index);
        for other in others() {
            let peers = others().map(|peer| (id(peer), self.addresses[peer].clone()));
            self.brokers[other].mesh.set_peers(peers.collect());
        }
    }

    /// Stops a broker where it is. It misses `missed`, then registers again and starts.
    pub(super) async fn restart(&mut self, index: usize, missed: &[Command]) {
        let old = &self.brokers[index];
        self.disconnect(index);
        old.queues.close();
        for command in missed {
            self.apply_at(&[index], command).await;
        }
        let [register, unfence] = registration(index, old.metadata.image().next_broker_epoch);
        self.apply(&register).await;
        let image = Image::clone(&old.metadata.image());
        let (mesh, address) = mesh(index).await;
        self.brokers[index] = start(index, old.dir.clone(), image, mesh);
        self.addresses[index] = address;
        // A fenced broker begins no attempt, which could take a permit before `start` has removed them all.
        self.apply(&unfence).await;
        let meshes = Vec::from_iter(self.brokers.iter().map(|broker| broker.mesh.clone()));
        connect(&meshes, &self.addresses).await;
    }

    pub(super) async fn apply(&self, command: &Command) -> Reply {
        self.apply_at(&ALL, command).await
    }

    pub(super) async fn apply_at(&self, brokers: &[usize], command: &Command) -> Reply {
        let mut reply = Reply::Done;
        for index in brokers {
            let metadata = &self.brokers[*index].metadata;
            reply = metadata.submit(command.clone()).await.unwrap();
        }
        reply
    }

    /// A durable queue on [`HOME`].
    pub(super) async fn declare(&self, name: &str, arguments: &[(&str, Value)]) -> Arc<Queue> {
        let arguments = arguments.iter().cloned();
        let arguments: Table = arguments.map(|(k, v)| (k.to_owned(), v)).collect();
        self.apply(&Command::DeclareQueue {
            vhost: "/".to_owned(),
            name: name.to_owned(),
            quorum: false,
            home: id(HOME),
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments,
        })
        .await;
        self.brokers[HOME].find(name).unwrap()
    }

    /// The queue with its new attempt.
    pub(super) async fn request(&self, queue: &Queue, to: Option<usize>) -> Arc<Queue> {
        let request = Command::MoveQueue {
            vhost: "/".to_owned(),
            name: queue.name.to_string(),
            id: queue.id,
            to: to.map(id),
        };
        assert_eq!(self.apply(&request).await, Reply::Done);
        self.brokers[HOME].find(&queue.name).unwrap()
    }

    pub(super) fn has_files(&self, index: usize, queue: &Queue) -> bool {
        let dir = self.brokers[index].dir.path().join("queues");
        dir.join(queue.id.to_string()).exists()
    }

    pub(super) async fn await_files_only_on(&self, index: Option<usize>, queue: &Queue) {
        let is_right = |at| self.has_files(at, queue) == (Some(at) == index);
        eventually(async || ALL.into_iter().all(is_right)).await;
    }
}
