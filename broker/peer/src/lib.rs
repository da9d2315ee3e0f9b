//! Talk between brokers: one framed TCP connection per pair and direction, carrying the calls and
//! one-way messages of every service, and a failure detector per node.
//!
//! A service is a number and a handler of bytes. A [`Question`] gives a service its types and its codec.
#![deny(unsafe_code)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use model::BrokerId;
use parking_lot::{Mutex, RwLock};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use uuid::Uuid;

use link::Link;
use locator::{Locator, Resolver};
pub use parts::{Part, Region};
pub use security::Security;
pub use typed::{Decode, Encode, Json, Question, Unanswered};
pub use vetting::Vetting;

mod connection;
mod frame;
mod link;
mod listener;
mod locator;
mod parts;
mod security;
#[cfg(any(test, feature = "testing"))]
pub mod simulated;
#[cfg(test)]
mod tests;
mod typed;
mod vetting;

/// Bounds and times of the mesh.
#[derive(Clone, Debug)]
pub struct Config {
    /// `millrace.peer.heartbeat.ms`: how often each side of a pair shows that it lives.
    pub heartbeat: Duration,
    /// `millrace.peer.suspect.ms`: silence after which a peer is held dead, counted in heartbeats of this
    /// broker: where the machine is short of processors they come late, and patience grows with them. A peer
    /// that ended is noticed by its connection's end, at once.
    pub suspect_after: Duration,
    /// `millrace.peer.call.timeout.ms`: how long [`Mesh::call`] waits for a reply.
    pub call_timeout: Duration,
    /// `millrace.peer.queue.bytes`: what may wait for one peer, requests and replies each.
    pub queue_bytes_max: usize,
    /// `millrace.peer.frame.bytes`: a longer frame closes the connection.
    pub frame_bytes_max: usize,
    /// `millrace.peer.calls`: calls of one peer that may be under way here; more wait unread.
    pub calls_max: usize,
    pub security: Security,
    pub vetting: Option<Arc<dyn Vetting>>,
}

impl Config {
    /// Heartbeats without a sign of life after which a peer is held dead.
    fn silent_beats_max(&self) -> u128 {
        let beat = self.heartbeat.as_millis().max(1);
        self.suspect_after.as_millis().div_ceil(beat).max(1)
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(50),
            suspect_after: Duration::from_millis(600),
            call_timeout: Duration::from_secs(30),
            queue_bytes_max: 64 << 20,
            frame_bytes_max: 128 << 20,
            calls_max: 8192,
            security: Security::default(),
            vetting: None,
        }
    }
}

/// Who a frame is for. Calls and messages of one service keep their order per peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Service {
    Raft = 1,
    Metadata = 2,
    Replica = 3,
    Queue = 4,
    Coordinator = 5,
    /// Direct replies between the AMQP fronts.
    Reply = 6,
    /// Batches that a damaged log asks of another replica.
    Refetch = 7,
    /// What the leader of the metadata group is asked about its quorum.
    Quorum = 8,
    /// Open connections of AMQP: listed, counted, closed.
    Connections = 9,
    /// What a broker tells of itself: its queues, its process, its machine.
    Survey = 10,
    /// Appends and reads of queues, for the leaders of partitions.
    Leader = 11,
    /// Answered when a broker has applied the metadata up to an index.
    Applied = 12,
    /// Tells a voter with an empty disk that the caller holds the metadata log.
    Bootstrap = 13,
    /// The mesh's own: the first call of a connection. See [`Vetting`].
    Vetting = 14,
    /// The history of a broker's data directory, and forced recovery.
    Recovery = 15,
    /// The state of each Raft group that a broker has.
    Groups = 16,
    /// Whether a broker's process is still the one that has registered.
    Lives = 17,
    /// The ends of the logs of offline partitions.
    LogEnds = 18,
    /// Sizes of a broker's replicas, and the controller's progress with its moves.
    Rebalancer = 20,
    /// Announces a client's connection that one broker forwards to another by SNI.
    Forward = 21,
    /// Partition leaders verify transactions, and transaction coordinators send markers.
    Transactions = 22,
    /// The durable state of share partitions.
    Shares = 23,
    /// Dead letters and their jobs, for the broker that coordinates them.
    DeadLetters = 24,
    /// Depths, rates and lag of a broker's objects, and their history.
    Figures = 25,
    /// The part of an admin request that only one broker can answer.
    Admin = 27,
    /// The cuts and uploads of the points of a backup.
    Backup = 28,
    /// The progress of restores.
    Restore = 29,
    /// The mesh's own: at which IP address a broker is connected to a peer.
    Locate = 32,
    /// The keys that open the credentials of links and shovels.
    Keys = 33,
    /// The progress of mirrors, and the actions on Kafka links.
    Mirror = 34,
    /// The state of shovels and of federation, and the queues whose consumers wait.
    Shovel = 35,
    /// The progress of RabbitMQ links, and the actions on them.
    RabbitLink = 37,
    /// The sessions of MQTT clients, for the broker that coordinates them.
    MqttSessions = 38,
}

/// Why a peer did not answer. The request may have had its effect on `Timeout` and `Unreachable`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("broker {0} cannot be reached")]
    Unreachable(BrokerId),
    #[error("broker {0} did not answer in time")]
    Timeout(BrokerId),
    /// Nothing there serves this service, its handler failed, or too much waits for that peer.
    #[error("broker {0} refused the request")]
    Refused(BrokerId),
}

/// The serving side of a service. A panic in a handler fails that request only.
pub trait Handler: Send + Sync + 'static {
    /// Answers a request. Runs concurrently with other calls of the same peer; started in order.
    fn call(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes>;

    /// Whether calls on a connection without TLS go to [`Self::call_with_files`].
    fn sends_files(&self) -> bool {
        false
    }

    /// As [`Self::call`]. The caller gets the parts as one reply.
    fn call_with_files(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Vec<Part>> {
        let reply = self.call(from, request);
        Box::pin(async move { vec![Part::Bytes(reply.await)] })
    }

    /// Takes a one-way message, in order per peer. Must not block.
    fn message(&self, from: BrokerId, message: Bytes) {
        let _ = (from, message);
    }
}

/// Which peers answer, as seen from this broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alive {
    /// Every known peer but this broker.
    pub peers: BTreeMap<BrokerId, bool>,
}

impl Alive {
    /// Whether `broker` answered within the suspicion time. Unknown brokers are not alive.
    pub fn is_alive(&self, broker: BrokerId) -> bool {
        self.peers.get(&broker).copied().unwrap_or(false)
    }
}

/// The end of a connection to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Counts the lost connections to that peer, from 1.
    pub number: u64,
    /// The connection was closed or reset, by the end of the peer's process or on the way. Otherwise this broker gave up.
    pub is_closed_by_peer: bool,
}

/// Who this broker is to its peers.
#[derive(Clone, Debug)]
pub struct Identity {
    pub broker: BrokerId,
    pub cluster_id: String,
    /// Drawn when the data directory was made.
    pub incarnation: Uuid,
}

/// Where a peer listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    pub host: String,
    pub port: u16,
}

/// Handle to the mesh of this broker. Cheap to clone.
#[derive(Clone)]
pub struct Mesh(Arc<Inner>);

struct Inner {
    identity: Arc<Identity>,
    config: Arc<Config>,
    handlers: Arc<Handlers>,
    peers: RwLock<BTreeMap<BrokerId, Peer>>,
    alive: watch::Sender<Alive>,
    accepting: Mutex<Vec<JoinHandle<()>>>,
    resolver: Resolver,
    sources: locator::Sources,
    /// In place of connections.
    #[cfg(any(test, feature = "testing"))]
    wire: std::sync::OnceLock<Arc<dyn simulated::Wire>>,
}

struct Peer {
    link: Arc<Link>,
    address: watch::Sender<Address>,
    running: JoinHandle<()>,
}

#[derive(Default)]
struct Handlers(RwLock<BTreeMap<Service, Arc<dyn Handler>>>);

impl Handlers {
    fn get(&self, service: Service) -> Option<Arc<dyn Handler>> {
        self.0.read().get(&service).cloned()
    }
}

impl Mesh {
    /// A mesh that accepts peers on `listeners`; it reaches out to those of [`Mesh::set_peers`].
    pub fn start(identity: Identity, config: Config, listeners: Vec<TcpListener>) -> Self {
        let mesh = Self::new(identity, config, locator::system_resolver());
        mesh.accept(listeners);
        mesh
    }

    fn accept(&self, listeners: Vec<TcpListener>) {
        let inner = Arc::downgrade(&self.0);
        self.serve(Service::Locate, Arc::new(locator::Server(inner.clone())));
        let knock: listener::Knock = Arc::new(move |from, source| {
            if let Some(inner) = inner.upgrade() {
                inner.sources.lock().insert(from, source);
                if let Some(peer) = inner.peers.read().get(&from) {
                    peer.link.knock();
                }
            }
        });
        let order = Arc::default();
        for listener in listeners {
            let accepting = tokio::spawn(listener::accept(
                listener,
                Arc::clone(&self.0.identity),
                Arc::clone(&self.0.config),
                Arc::clone(&self.0.handlers),
                Arc::clone(&knock),
                Arc::clone(&order),
            ));
            self.0.accepting.lock().push(accepting);
        }
    }

    /// A mesh without peers: calls to itself are served, all else is unreachable. For tests and
    /// one-broker clusters.
    pub fn alone(this: BrokerId) -> Self {
        Self::new(
            Identity {
                broker: this,
                cluster_id: String::new(),
                incarnation: Uuid::nil(),
            },
            Config::default(),
            locator::system_resolver(),
        )
    }

    fn new(identity: Identity, config: Config, resolver: Resolver) -> Self {
        Self(Arc::new(Inner {
            identity: Arc::new(identity),
            config: Arc::new(config),
            handlers: Arc::default(),
            peers: RwLock::default(),
            alive: watch::channel(Alive::default()).0,
            accepting: Mutex::default(),
            resolver,
            sources: Mutex::default(),
            #[cfg(any(test, feature = "testing"))]
            wire: std::sync::OnceLock::new(),
        }))
    }

    /// The broker whose mesh this is.
    pub fn this_broker(&self) -> BrokerId {
        self.0.identity.broker
    }

    /// Reaches out to exactly these peers from now on; a changed address is reconnected.
    pub fn set_peers(&self, addresses: BTreeMap<BrokerId, Address>) {
        let mut peers = self.0.peers.write();
        peers.retain(|id, peer| {
            let keep = addresses.contains_key(id);
            if !keep {
                peer.running.abort();
                self.0.alive.send_modify(|alive| {
                    alive.peers.remove(id);
                });
            }
            keep
        });
        for (id, address) in addresses {
            if id == self.this_broker() {
                continue;
            }
            match peers.get(&id) {
                Some(peer) => {
                    peer.address.send_if_modified(|current| {
                        let changed = *current != address;
                        *current = address;
                        changed
                    });
                }
                None => {
                    peers.insert(id, self.reach_out(id, address));
                }
            }
        }
    }

    fn reach_out(&self, id: BrokerId, address: Address) -> Peer {
        let locator = Locator::new(id, address.clone(), Arc::downgrade(&self.0));
        let (address, address_seen) = watch::channel(address);
        let link = Arc::new(Link::new(id, Arc::clone(&self.0.config)));
        self.0.alive.send_modify(|alive| {
            alive.peers.insert(id, false);
        });
        let alive = self.0.alive.clone();
        let report = Box::new(move |answers| {
            alive.send_if_modified(|alive| {
                alive
                    .peers
                    .get_mut(&id)
                    .is_some_and(|known| std::mem::replace(known, answers) != answers)
            });
        });
        let running = tokio::spawn(Arc::clone(&link).run(
            Arc::clone(&self.0.identity),
            address_seen,
            locator,
            report,
        ));
        Peer {
            link,
            address,
            running,
        }
    }

    /// Sends `request` and waits for the reply. Calls to this broker itself go straight to its handler.
    pub async fn call(
        &self,
        to: BrokerId,
        service: Service,
        request: Bytes,
    ) -> Result<Bytes, Error> {
        if to == self.this_broker() {
            let answer = listener::call(&self.0.handlers, to, service as u8, request);
            return match answer {
                Some(answer) => answer.await.ok_or(Error::Refused(to)),
                None => Err(Error::Refused(to)),
            };
        }
        #[cfg(any(test, feature = "testing"))]
        if let Some(wire) = self.0.wire.get() {
            return wire.call(self.this_broker(), to, service, request).await;
        }
        self.link(to)?.call(service, request).await
    }

    /// Calls this broker and all live peers at once. A broker is left out if it does not answer `within` that time,
    /// or does not know the service.
    pub fn call_all(
        &self,
        service: Service,
        request: Bytes,
        within: Duration,
    ) -> BoxFuture<'_, Vec<(BrokerId, Bytes)>> {
        let peers = self.0.alive.borrow().peers.clone();
        let answering = peers.into_iter().filter(|(_, answers)| *answers);
        let brokers = answering.map(|(id, _)| id).chain([self.this_broker()]);
        let asked = brokers.map(|id| {
            let call = self.call(id, service, request.clone());
            async move {
                let answer = timeout(within, call).await;
                Some((id, answer.ok()?.ok()?))
            }
        });
        let answers = join_all(asked);
        Box::pin(async { answers.await.into_iter().flatten().collect() })
    }

    /// Queues a one-way message; messages of one service to one peer arrive in order or not at all.
    pub fn send(&self, to: BrokerId, service: Service, message: Bytes) -> Result<(), Error> {
        if to == self.this_broker() {
            listener::deliver(to, service as u8, message, &self.0.handlers);
            return Ok(());
        }
        #[cfg(any(test, feature = "testing"))]
        if let Some(wire) = self.0.wire.get() {
            return wire.send(self.this_broker(), to, service, message);
        }
        self.link(to)?.send(service, message)
    }

    /// Waits until each peer has been connected or tried once. A peer whose name does not resolve is never tried.
    pub fn await_attempts(&self) -> BoxFuture<'static, ()> {
        let peers = self.0.peers.read();
        let attempts: Vec<_> = peers.values().map(|peer| peer.link.attempted()).collect();
        Box::pin(async move {
            for mut attempted in attempts {
                let _removed = attempted.wait_for(Option::is_some).await;
            }
        })
    }

    /// Waits until `broker` is a peer and has been connected or tried at `address`. Until then, its silence in
    /// [`Mesh::alive`] proves nothing.
    pub async fn await_attempt(&self, broker: BrokerId, address: &Address) {
        let mut alive = self.alive();
        let is_peer = |alive: &Alive| alive.peers.contains_key(&broker);
        drop(alive.wait_for(is_peer).await);
        if let Ok(mut attempted) = self.link(broker).map(|link| link.attempted()) {
            drop(attempted.wait_for(|at| at.as_ref() == Some(address)).await);
        }
    }

    /// The data directory of the process that answered last for `broker`; `None` before one did.
    pub fn incarnation(&self, broker: BrokerId) -> Option<Uuid> {
        self.link(broker).ok()?.incarnation()
    }

    /// Whether a connected peer runs a release without [`Vetting`].
    pub fn is_unvetted(&self, peer: BrokerId) -> bool {
        self.link(peer).is_ok_and(|link| link.is_unvetted())
    }

    /// The latest lost connection to a peer. It is set before [`Mesh::alive`] changes.
    pub fn last_loss(&self, to: BrokerId) -> Option<Loss> {
        self.link(to).ok()?.last_loss()
    }

    /// Ends once a connection to the peer has been refused after `loss`. Its process has ended then.
    pub fn refused_after(&self, to: BrokerId, loss: Loss) -> BoxFuture<'static, ()> {
        let refusals = self.link(to).map(|link| link.refused_after());
        Box::pin(async move {
            if let Ok(mut refusals) = refusals {
                // An error means that the broker is no peer any more.
                drop(refusals.wait_for(|after| *after >= loss.number).await);
            }
        })
    }

    /// Where a peer is reached; `None` for this broker and for one that is no peer.
    pub fn address(&self, of: BrokerId) -> Option<Address> {
        let peers = self.0.peers.read();
        Some(peers.get(&of)?.address.borrow().clone())
    }

    /// The IP address at which a peer is connected now.
    pub fn remote_ip(&self, of: BrokerId) -> Option<std::net::IpAddr> {
        self.link(of).ok()?.remote_ip()
    }

    /// Peers that this broker reaches without TLS now.
    pub fn plain_peers(&self) -> Vec<BrokerId> {
        let peers = self.0.peers.read();
        let plain = peers.iter().filter(|(_, peer)| peer.link.is_plain());
        plain.map(|(id, _)| *id).collect()
    }

    pub fn security(&self) -> &Security {
        &self.0.config.security
    }

    /// Reaches out to one more peer, until [`Mesh::set_peers`] leaves it out. One that is known stays as it is.
    pub fn reach(&self, id: BrokerId, address: Address) {
        let mut peers = self.0.peers.write();
        if id != self.this_broker() && !peers.contains_key(&id) {
            peers.insert(id, self.reach_out(id, address));
        }
    }

    fn link(&self, to: BrokerId) -> Result<Arc<Link>, Error> {
        self.0
            .peers
            .read()
            .get(&to)
            .map(|peer| Arc::clone(&peer.link))
            .ok_or(Error::Unreachable(to))
    }

    /// Makes `handler` answer for `service` from now on.
    pub fn serve(&self, service: Service, handler: Arc<dyn Handler>) {
        self.0.handlers.0.write().insert(service, handler);
    }

    /// Longest frame that this broker takes; its peers are configured alike.
    pub fn frame_bytes_max(&self) -> usize {
        self.0.config.frame_bytes_max
    }

    /// How long [`Mesh::call`] waits for a peer.
    pub fn call_timeout(&self) -> Duration {
        self.0.config.call_timeout
    }

    /// The failure detector's view; changes are published as they are noticed.
    pub fn alive(&self) -> watch::Receiver<Alive> {
        self.0.alive.subscribe()
    }

    /// Stops accepting and drops the way to every peer and all handlers.
    pub fn close(&self) {
        for accepting in self.0.accepting.lock().drain(..) {
            accepting.abort();
        }
        self.set_peers(BTreeMap::new());
        self.0.handlers.0.write().clear();
    }
}
