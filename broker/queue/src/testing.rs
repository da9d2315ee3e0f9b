//! Brokers and clients for the tests of queues: real hosts and disks, metadata in memory.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_metadata as metadata;
use broker_peer::{self as peer, Address, Identity, Mesh};
use broker_raft::Groups;
use commitlog::DataDir;
use machine::metadata::command::{Command, Reply};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::policy::{ApplyTo, Author, Policy};
use machine::value::{Table, Value};
use model::{BrokerId, ShardId};
use tokio::net::TcpListener;

use super::{
    Ask, ChannelId, Config, ConsumeRequest, Consumer, Delivery, Event, Events, Message, Metrics,
    Notice, Outcome, Parts, Queues, Session,
};
pub(super) use broker_queue_store::testing::{message, text, transient};

const HERE: BrokerId = BrokerId(1);
const THERE: BrokerId = BrokerId(2);

async fn mesh(broker: BrokerId) -> (Mesh, Address) {
    mesh_with(broker, peer::Config::default()).await
}

/// A mesh, and where its peers reach it.
pub(super) async fn mesh_with(broker: BrokerId, config: peer::Config) -> (Mesh, Address) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = Address {
        host: "127.0.0.1".to_owned(),
        port: listener.local_addr().unwrap().port(),
    };
    let identity = Identity {
        broker,
        cluster_id: "test".to_owned(),
        incarnation: uuid::Uuid::nil(),
    };
    let mesh = Mesh::start(identity, config, vec![listener]);
    (mesh, address)
}

/// One broker's queues over a directory that outlives them.
pub(super) struct Broker {
    pub(super) queues: Queues,
    pub(super) metadata: metadata::Handle,
    pub(super) dir: Arc<tempfile::TempDir>,
    pub(super) mesh: Mesh,
    /// Where peers reach it, if it has some.
    address: Option<Address>,
}

impl Broker {
    pub(super) fn new() -> Self {
        let mut image = Image::genesis();
        let register = Command::RegisterBroker {
            id: HERE,
            incarnation: uuid::Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let reply = image.apply(register, 0, 1);
        let Reply::Registered { epoch } = reply else {
            panic!("not registered: {reply:?}");
        };
        image.apply(Command::UnfenceBroker { id: HERE, epoch }, 0, 2);
        image.level = Level(Levels::BUILD.max);
        let metadata = metadata::Handle::in_memory(HERE, image);
        Self::over(Arc::new(tempfile::tempdir().unwrap()), metadata)
    }

    /// The home broker of all queues, and another broker that knows it; both hear the same metadata.
    pub(super) async fn pair() -> (Self, Self) {
        Self::pair_with(Config::default()).await
    }

    /// As [`Self::pair`], the home broker with these bounds.
    pub(super) async fn pair_with(bounds: Config) -> (Self, Self) {
        let (mesh, address) = mesh(HERE).await;
        let (other_mesh, other_address) = self::mesh(THERE).await;
        mesh.set_peers(BTreeMap::from([(THERE, other_address.clone())]));
        other_mesh.set_peers(BTreeMap::from([(HERE, address.clone())]));
        for (mesh, peer) in [(&mesh, THERE), (&other_mesh, HERE)] {
            let mut alive = mesh.alive();
            let answers = alive.wait_for(|alive| alive.is_alive(peer));
            answers.await.unwrap();
        }
        let mut home = Self::new().with(HERE, mesh, bounds);
        home.address = Some(address);
        let mut other = Self::new().with(THERE, other_mesh, Config::default());
        other.address = Some(other_address);
        (home, other)
    }

    /// Reconnects to the other broker of a [pair](Self::pair).
    pub(super) fn meet(&self, peer: &Self) {
        let (id, address) = (peer.mesh.this_broker(), peer.address.clone().unwrap());
        self.mesh.set_peers(BTreeMap::from([(id, address)]));
    }

    /// Loses its own connection to `peer`, which stays a peer, until it [meets](Self::meet) it again. The peer's
    /// connection to this broker stays. The result is the silent listener that this broker dials meanwhile.
    pub(super) async fn disconnect_from(&self, peer: &Self) -> TcpListener {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = Address {
            host: "127.0.0.1".to_owned(),
            port: silent.local_addr().unwrap().port(),
        };
        let id = peer.mesh.this_broker();
        self.mesh.set_peers(BTreeMap::from([(id, address)]));
        let mut alive = self.mesh.alive();
        drop(alive.wait_for(|alive| !alive.is_alive(id)).await.unwrap());
        silent
    }

    fn with(self, broker: BrokerId, mesh: Mesh, bounds: Config) -> Self {
        self.queues.close();
        let image = Image::clone(&self.metadata.image());
        let metadata = metadata::Handle::in_memory(broker, image);
        Self::on(
            self.dir,
            metadata,
            mesh,
            broker_raft::Config::default(),
            bounds,
        )
    }

    pub(super) fn bounded(bounds: Config) -> Self {
        Self::new().with(HERE, Mesh::alone(HERE), bounds)
    }

    /// Its shards take commands of at most `bytes`.
    pub(super) fn with_commands_of(bytes: usize) -> Self {
        let broker = Self::new();
        broker.queues.close();
        let image = Image::clone(&broker.metadata.image());
        let metadata = metadata::Handle::in_memory(HERE, image);
        let raft = broker_raft::Config {
            wal_file_bytes: bytes * 2,
            ..broker_raft::Config::default()
        };
        let mesh = Mesh::alone(HERE);
        Self::on(broker.dir, metadata, mesh, raft, Config::default())
    }

    pub(super) fn over(dir: Arc<tempfile::TempDir>, metadata: metadata::Handle) -> Self {
        let (mesh, raft) = (Mesh::alone(HERE), broker_raft::Config::default());
        Self::on(dir, metadata, mesh, raft, Config::default())
    }

    pub(super) fn on(
        dir: Arc<tempfile::TempDir>,
        metadata: metadata::Handle,
        mesh: Mesh,
        raft: broker_raft::Config,
        bounds: Config,
    ) -> Self {
        let parts = Parts {
            config: bounds,
            dir: dir.path().to_owned(),
            opened_after: DataDir::lock(dir.path()).unwrap().left(),
            metadata: metadata.clone(),
            mesh: mesh.clone(),
            groups: Groups::in_memory(HERE, raft),
            metrics: Metrics::default(),
        };
        Self {
            queues: Queues::start(parts).unwrap(),
            metadata,
            dir,
            mesh,
            address: None,
        }
    }

    /// Everything stops where it is, and the next life begins on the same directory.
    pub(super) fn restart(self) -> Self {
        self.queues.close();
        Self::over(self.dir, self.metadata)
    }

    /// As [`Self::restart`], and known to have stopped in order.
    pub(super) fn restart_cleanly(self) -> Self {
        DataDir::lock(self.dir.path())
            .unwrap()
            .mark_clean()
            .unwrap();
        self.restart()
    }

    pub(super) async fn declare(
        &self,
        name: &str,
        durable: bool,
        arguments: &[(&str, Value)],
    ) -> Arc<Queue> {
        self.declare_as(name, false, durable, arguments).await
    }

    pub(super) async fn declare_quorum(
        &self,
        name: &str,
        arguments: &[(&str, Value)],
    ) -> Arc<Queue> {
        self.declare_as(name, true, true, arguments).await
    }

    async fn declare_as(
        &self,
        name: &str,
        quorum: bool,
        durable: bool,
        arguments: &[(&str, Value)],
    ) -> Arc<Queue> {
        let arguments: Table = arguments
            .iter()
            .map(|(name, value)| ((*name).to_owned(), value.clone()))
            .collect();
        let declare = Command::DeclareQueue {
            vhost: "/".to_owned(),
            name: name.to_owned(),
            quorum,
            home: HERE,
            durable,
            auto_delete: false,
            exclusive: None,
            arguments,
        };
        let reply = self.metadata.submit(declare).await;
        self.find(name)
            .unwrap_or_else(|| panic!("not declared: {reply:?}"))
    }

    /// A user's policy for all queues whose names match.
    pub(super) async fn set_policy(&self, pattern: &str, definition: &[(&str, Value)]) {
        let definition = definition.iter();
        let definition = definition.map(|(name, value)| ((*name).to_owned(), value.clone()));
        let set = Command::SetPolicy {
            vhost: "/".to_owned(),
            author: Author::User,
            policy: Policy {
                name: "policy".into(),
                pattern: pattern.into(),
                apply_to: ApplyTo::Queues,
                priority: 0,
                definition: definition.collect(),
            },
        };
        self.metadata.submit(set).await.unwrap();
    }

    pub(super) fn find(&self, name: &str) -> Option<Arc<Queue>> {
        let image = self.metadata.image();
        let vhost = image.vhosts.get("/")?;
        vhost.queues.get(name).cloned()
    }

    pub(super) fn client(&self) -> Client {
        let (mut session, events) = self.queues.open();
        let channel = session.open_channel();
        Client {
            session,
            events,
            channel,
            seq: 0,
            confirms: BTreeMap::new(),
            deliveries: Vec::new(),
            cancelled: Vec::new(),
            late: Vec::new(),
            notices: Vec::new(),
        }
    }
}

/// A connection with one channel in confirm mode.
pub(super) struct Client {
    pub(super) session: Session,
    pub(super) events: Events,
    pub(super) channel: ChannelId,
    pub(super) seq: u64,
    pub(super) confirms: BTreeMap<u64, bool>,
    pub(super) deliveries: Vec<Delivery>,
    pub(super) cancelled: Vec<(Consumer, bool)>,
    /// Consumers that have kept a delivery for too long.
    pub(super) late: Vec<Consumer>,
    /// Each with the number of unsettled deliveries before it.
    pub(super) notices: Vec<(usize, Notice)>,
}

impl Client {
    pub(super) fn send(&mut self, queue: &Arc<Queue>, message: Message) -> u64 {
        self.seq += 1;
        let routed = [queue.clone()];
        self.session
            .publish(self.channel, Some(self.seq), &routed, message);
        self.seq
    }

    /// Publishes and waits for the outcome.
    pub(super) async fn put(&mut self, queue: &Arc<Queue>, message: Message) -> bool {
        let seq = self.send(queue, message);
        self.session.flush();
        self.hear(|client| client.confirms.contains_key(&seq)).await;
        self.confirms[&seq]
    }

    pub(super) async fn consume(&mut self, queue: &Arc<Queue>, prefetch: u16) -> Consumer {
        let request = ConsumeRequest {
            channel: self.channel,
            queue: queue.clone(),
            no_ack: false,
            exclusive: false,
            prefetch,
            priority: 0,
            timeout_ms: None,
        };
        self.session.consume(request).await.unwrap()
    }

    /// A request without prefetch.
    pub(super) fn request(&self, queue: &Arc<Queue>, no_ack: bool) -> ConsumeRequest {
        ConsumeRequest {
            channel: self.channel,
            queue: queue.clone(),
            no_ack,
            exclusive: false,
            prefetch: 0,
            priority: 0,
            timeout_ms: None,
        }
    }

    pub(super) async fn link(&mut self, queue: &Arc<Queue>, no_ack: bool) -> Consumer {
        let attaching = self.session.attach_on_credit(self.request(queue, no_ack));
        attaching.attached.await.unwrap();
        attaching.consumer
    }

    /// Grants credit, and returns the [answer](Self::answer).
    pub(super) async fn ask(
        &mut self,
        consumer: Consumer,
        limit: u64,
        ask: Ask,
    ) -> (usize, u64, u64) {
        self.session.grant(consumer, limit, ask);
        self.session.flush();
        self.answer().await
    }

    /// Of the next answer to a grant: the deliveries before it, its count, and the available messages.
    pub(super) async fn answer(&mut self) -> (usize, u64, u64) {
        self.hear(|client| !client.notices.is_empty()).await;
        match self.notices.remove(0) {
            (
                before,
                Notice::Credit {
                    count, available, ..
                },
            ) => (before, count, available),
            other => panic!("expected an answer, got {other:?}"),
        }
    }

    pub(super) async fn hear(&mut self, enough: impl Fn(&Self) -> bool) {
        while !enough(self) {
            for event in self.events.recv().await {
                match event {
                    Event::Confirmed { confirms, .. } => {
                        let confirms = confirms.into_iter().map(|c| (c.seq, c.ack));
                        self.confirms.extend(confirms);
                    }
                    Event::Delivered { deliveries, .. } => self.deliveries.extend(deliveries),
                    Event::Cancelled {
                        consumer,
                        by_client,
                        ..
                    } => self.cancelled.push((consumer, by_client)),
                    Event::TimedOut { consumer, .. } => self.late.push(consumer),
                    Event::Notice { notice, .. } => {
                        self.notices.push((self.deliveries.len(), notice))
                    }
                }
            }
        }
    }

    /// The next deliveries, as their bodies.
    pub(super) async fn bodies(&mut self, count: usize) -> Vec<String> {
        self.hear(|client| client.deliveries.len() >= count).await;
        self.deliveries.iter().map(|d| text(&d.message)).collect()
    }

    pub(super) fn settle_all(&mut self, outcome: Outcome) {
        let deliveries = std::mem::take(&mut self.deliveries);
        let receipts = deliveries.into_iter().map(|d| d.receipt);
        self.session.settle(receipts, outcome);
        self.session.flush();
    }

    pub(super) async fn get(&mut self, queue: &Arc<Queue>) -> Option<(Delivery, u64)> {
        self.session.get(self.channel, queue, false).await.unwrap()
    }
}

/// A quorum queue, as the metadata have it.
pub(super) fn queue_of(shard: ShardId, id: u64, arguments: Table) -> Arc<Queue> {
    Arc::new(Queue {
        vhost: "/".into(),
        name: format!("q{id}").into(),
        id,
        kind: QueueKind::Quorum { shard },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: arguments.into(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    })
}
