//! Hosts on other brokers, and sessions of other brokers.
//!
//! A *link* is this broker's one way to a host (a shard, or another broker's classic queues): batches of
//! all sessions gather while one frame is under way. A *pusher* carries what hosts here have to say to
//! the sessions of one other broker, in order, one frame at a time. When a frame's fate is unknown the
//! host says so ([`frame::Frame::Resync`]) and the links resume their consumers with what their sessions
//! hold, so nothing stays lost on the way.

mod announcer;
mod boot;
mod broker_link;
mod copies;
mod doubts;
mod frame;
mod gathered;
mod intake;
mod linger;
mod open;
mod peers;
mod pusher;
mod shard_link;
mod shards;
#[cfg(test)]
mod tests;
mod turns;
mod unsent;

use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use broker_peer::{Handler, Mesh, Service};
use broker_raft::Groups;
use broker_runtime::clock::{self, timeout, wall_ms};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use model::{BrokerId, ShardId};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot};

use self::doubts::Doubts;
use self::frame::{Frame, Proposed};
use self::gathered::Sent;
use self::pusher::Push;
use self::turns::Turns;
use super::beginning;
use super::inflight::Arrived;
use super::links::{Batch, Host, Links, unavailable};
use super::metrics::Metrics;
use super::outbox::Outbox;
use super::progress::Progress;
use super::protocol::{QueueId, Request, Response, SessionKey};
use super::quorum::command::Batches;

pub(crate) use self::shards::Shards;

/// How long a member may take to come to the entry of a digest.
const DIGEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Answer to a frame that could not be read, and had no effect. Others are answered with nothing.
const MALFORMED: &[u8] = b"malformed";

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Remote(Arc<Inner>);

struct Inner {
    links: Arc<Links>,
    mesh: Mesh,
    shards: Shards,
    /// Number of this life, see [`super::quorum::command::Origin`].
    boot: u64,
    /// Number of the next [`Suspicion`](super::classic::Suspicion).
    next_suspicion: AtomicU64,
    turns: Turns,
    to_hosts: Mutex<HashMap<Host, Link>>,
    to_brokers: Mutex<HashMap<BrokerId, mpsc::UnboundedSender<pusher::Charged>>>,
}

/// A command that a leader of a shard has applied.
pub(crate) struct Applied {
    pub(crate) reply: Bytes,
    /// If so, an earlier leader may have applied it too.
    pub(crate) was_sent_again: bool,
}

/// The near end of a link.
#[derive(Clone)]
struct Link {
    batches: mpsc::UnboundedSender<Sent>,
    /// Something may have been lost on the way back.
    resume: Arc<Notify>,
    /// Of a link to the classic queues of a broker.
    doubts: Option<Arc<Doubts>>,
}

impl Remote {
    pub(crate) fn shard_leader(&self, shard: ShardId) -> Option<BrokerId> {
        let leader = self.0.shards.leader(shard);
        *leader.borrow()
    }

    pub(crate) async fn distant_leaders(&self) -> BTreeMap<ShardId, BrokerId> {
        self.0.shards.distant_leaders().await
    }

    pub(crate) fn shards(&self) -> &Shards {
        &self.0.shards
    }

    pub(crate) fn is_wal_full(&self) -> bool {
        self.0.shards.is_wal_full()
    }

    pub(crate) fn progress(&self) -> Vec<Progress> {
        self.0.shards.progress()
    }

    /// `dir` is for the bodies of quorum queues. Reads and writes a file there.
    pub(crate) fn start(
        links: &Arc<Links>,
        mesh: &Mesh,
        groups: Groups,
        metrics: Metrics,
        dir: PathBuf,
    ) -> Self {
        let boot = boot::begin(&dir, wall_ms().cast_unsigned());
        let remote = Self(Arc::new(Inner {
            links: links.clone(),
            mesh: mesh.clone(),
            shards: Shards::new(links.clone(), groups, metrics, dir),
            boot,
            next_suspicion: AtomicU64::new(0),
            turns: Turns::default(),
            to_hosts: Mutex::default(),
            to_brokers: Mutex::default(),
        }));
        mesh.serve(Service::Queue, Arc::new(remote.clone()));
        let mut alive = mesh.alive();
        let peers = alive.borrow_and_update().peers.clone();
        links.spawn(remote.clone().watch_peers(alive, peers));
        links.spawn(announcer::run(mesh.clone(), links.pressure().here()));
        if let Some(images) = links.images() {
            let shards = remote.0.shards.clone();
            let (mesh, remote) = (mesh.clone(), remote.clone());
            links.spawn(async move { shards.follow(images, mesh, remote).await });
        }
        remote
    }

    /// Has whoever leads a shard carry out a command that may take effect twice. `None` when none can take it.
    pub(crate) async fn command(&self, shard: ShardId, command: Bytes) -> Option<Applied> {
        let answer = shard_link::propose(self, shard, &command, None).await;
        Some(Applied {
            reply: answer.reply.ok()?,
            was_sent_again: answer.was_sent_again,
        })
    }

    /// The digest that a member of a shard took at that index; `None` when it does not tell in time.
    pub(crate) async fn digest(
        &self,
        shard: ShardId,
        member: BrokerId,
        index: u64,
    ) -> Option<Bytes> {
        self.ask(member, &Frame::Digest(shard, index)).await
    }

    /// Waits until a member of a shard knows where a queue begins in its topic; false when it does not tell in time.
    pub(crate) async fn has_begun(&self, shard: ShardId, member: BrokerId, queue: QueueId) -> bool {
        self.ask(member, &Frame::Beginning(shard, queue))
            .await
            .is_some()
    }

    /// Has `home` salvage one of its classic queues. The answer is the result as JSON.
    pub(crate) async fn salvage(&self, home: BrokerId, queue: QueueId) -> Option<Bytes> {
        self.ask(home, &Frame::Salvage(queue)).await
    }

    /// Asks a broker for its [consumers of a sealed stream](crate::stream::sealed::consumers).
    pub(crate) async fn sealed_consumers(
        &self,
        broker: BrokerId,
        queue: QueueId,
        seal: uuid::Uuid,
    ) -> Option<u32> {
        let answer = self.ask(broker, &Frame::Consumers(queue, seal)).await?;
        answer.as_ref().try_into().ok().map(u32::from_be_bytes)
    }

    /// Passes a call of [`crate::moving`] to a broker, which may be this one.
    pub(crate) async fn ask_about_move(&self, broker: BrokerId, call: Bytes) -> Option<Bytes> {
        self.ask(broker, &Frame::Move(call)).await
    }

    pub(crate) fn answering_peers(&self) -> Vec<BrokerId> {
        let peers = self.0.mesh.alive().borrow().peers.clone();
        let answering = peers.into_iter().filter(|(_, answers)| *answers);
        answering.map(|(broker, _)| broker).collect()
    }

    /// `None` when the broker has nothing to say, or is of a build that does not know the question.
    async fn ask(&self, member: BrokerId, frame: &Frame) -> Option<Bytes> {
        let frame = frame.encode();
        let answer = if member == self.0.links.broker() {
            self.call(member, frame).await
        } else {
            self.0.mesh.call(member, Service::Queue, frame).await.ok()?
        };
        (!answer.is_empty() && answer != MALFORMED).then_some(answer)
    }

    /// Gives the batch back when its link has ended.
    pub(crate) fn send(&self, host: Host, batch: Batch) -> Option<Batch> {
        // A member of a shard reports the bytes when it applies them.
        if !matches!(host, Host::Shard(shard) if self.0.shards.group(shard).is_some()) {
            self.0.links.background().wrote(batch.permit.bytes());
        }
        let at = clock::now();
        let sent = self.link(host).batches.send(Sent { at, batch });
        sent.err().map(|refused| refused.0.batch)
    }

    /// Tells a session of another broker.
    pub(crate) fn push(&self, session: SessionKey, mut responses: Vec<Response>) {
        for response in &mut responses {
            if let Response::Refused { by, .. } = response {
                by.take_if(|_| !self.0.links.is_at_links_level());
            }
        }
        let broker = session.broker;
        let mut pushers = self.0.to_brokers.lock();
        let pusher = pushers.entry(broker).or_insert_with(|| {
            let (sender, pushes) = mpsc::unbounded_channel();
            let mesh = self.0.mesh.clone();
            self.0.links.spawn(pusher::run(broker, mesh, pushes));
            sender
        });
        let push = Push {
            session: session.number,
            responses,
        };
        // A pusher ends with the broker only.
        drop(pusher.send(push.charged(self.0.links.budget())));
    }

    fn link(&self, host: Host) -> Link {
        let mut links = self.0.to_hosts.lock();
        let link = links.entry(host).or_insert_with(|| {
            let (batches, waiting) = mpsc::unbounded_channel();
            let mut link = Link {
                batches,
                resume: Arc::default(),
                doubts: None,
            };
            match host {
                Host::Shard(shard) => self.0.links.spawn(shard_link::run(
                    self.clone(),
                    shard,
                    waiting,
                    link.resume.clone(),
                )),
                Host::Broker(broker) => {
                    let (links, resume) = (&self.0.links, link.resume.clone());
                    let doubts = Arc::new(Doubts::new(links, broker));
                    link.doubts = Some(doubts.clone());
                    links.spawn(doubts.clone().settle(links.clone()));
                    links.spawn(broker_link::run(
                        self.clone(),
                        broker,
                        waiting,
                        resume,
                        doubts,
                    ));
                }
                // Not remote: its batches never come here.
                Host::Driver(_) | Host::Topic(_) => {}
            }
            link
        });
        link.clone()
    }

    /// Opens the way to a shard, so that it hears of this process' life.
    pub(crate) fn greet(&self, shard: ShardId) {
        self.link(Host::Shard(shard));
    }

    /// What `broker` hosts may have said something that did not arrive.
    pub(crate) fn resume_from(&self, broker: BrokerId) {
        self.0.links.routes().doubt();
        let links = self.0.to_hosts.lock();
        for (host, link) in links.iter() {
            match host {
                Host::Broker(of) if *of != broker => {}
                _ => link.resume.notify_one(),
            }
        }
    }

    /// `None` where nothing was ever sent to the classic queues of `home`.
    fn doubts(&self, home: BrokerId) -> Option<Arc<Doubts>> {
        let links = self.0.to_hosts.lock();
        links.get(&Host::Broker(home))?.doubts.clone()
    }

    /// Batches of another broker for classic queues here. Ends when their
    /// drivers have taken them: that bounds what one broker may have waiting here to a frame.
    fn take(&self, from: BrokerId, batches: Batches) -> oneshot::Receiver<()> {
        let links = &self.0.links;
        let (arrived, taken) = Arrived::new(links.budget().clone());
        for (number, mut requests) in batches {
            copies::unite(&mut requests);
            let session = SessionKey {
                broker: from,
                number,
            };
            let mut by_driver: BTreeMap<usize, Vec<Request>> = BTreeMap::new();
            for request in requests {
                let driver = links.driver_of(request.queue);
                by_driver.entry(driver).or_default().push(request);
            }
            for (driver, requests) in by_driver {
                let bytes = requests.iter().map(Request::memory_bytes).sum();
                let batch = Batch {
                    session,
                    requests,
                    permit: arrived.take(bytes),
                };
                // The mesh serves before the drivers start and after they end. The sender waits for an answer then too.
                if let Some(refused) = links.dispatch(Host::Driver(driver), batch) {
                    self.push(session, unavailable(refused.requests));
                }
            }
        }
        taken
    }

    fn deliver(&self, from: BrokerId, pushes: Vec<Push>) {
        let doubts = self.doubts(from);
        for mut push in pushes {
            // Only classic queues push outcomes of publishes: a shard's are in the reply to the proposal.
            if let Some(doubts) = &doubts {
                doubts.open().close(push.session, &mut push.responses);
            }
            let session = SessionKey {
                broker: self.0.links.broker(),
                number: push.session,
            };
            self.0.links.deliver(from, session, push.responses);
        }
    }
}

impl Handler for Remote {
    fn call(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        match Frame::decode(request) {
            Ok(Frame::Shard(shard, command)) => {
                let shards = self.0.shards.clone();
                let bound = self.0.mesh.call_timeout();
                async move {
                    let proposed = timeout(bound, shards.propose(shard, command)).await;
                    // Who asked has stopped waiting.
                    proposed.unwrap_or(Proposed::Unknown).encode()
                }
                .boxed()
            }
            Ok(Frame::Digest(shard, index)) => {
                let shards = self.0.shards.clone();
                async move {
                    let digest = timeout(DIGEST_TIMEOUT, shards.digest(shard, index)).await;
                    digest.ok().flatten().unwrap_or_default()
                }
                .boxed()
            }
            Ok(Frame::Beginning(shard, queue)) => {
                let shards = self.0.shards.clone();
                async move {
                    let begun = timeout(beginning::TIMEOUT, shards.begun(shard, queue)).await;
                    begun
                        .ok()
                        .flatten()
                        .map_or(Bytes::new(), |()| Bytes::from_static(&[1]))
                }
                .boxed()
            }
            Ok(Frame::Salvage(queue)) => {
                let links = self.0.links.clone();
                async move {
                    let salvaged = super::salvage::here(&links, queue).await;
                    serde_json::to_vec(&salvaged).unwrap_or_default().into()
                }
                .boxed()
            }
            Ok(Frame::Consumers(queue, seal)) => {
                let count = super::stream::sealed::consumers(&self.0.links, queue, seal);
                let answer = count.map(|count| Bytes::copy_from_slice(&count.to_be_bytes()));
                futures::future::ready(answer.unwrap_or_default()).boxed()
            }
            Ok(Frame::Move(call)) => super::moving::answer(self.0.links.clone(), call).boxed(),
            Ok(Frame::Classic(batches)) => {
                let taken = self.take(from, batches);
                taken.map(|_| Bytes::new()).boxed()
            }
            Ok(Frame::Push(pushes)) => {
                let is_large = pusher::is_large(&pushes);
                self.deliver(from, pushes);
                let deliveries = self.0.links.budget().deliveries.clone();
                if is_large && deliveries.is_overfull() {
                    return pusher::hold_reply(deliveries).boxed();
                }
                futures::future::ready(Bytes::new()).boxed()
            }
            Ok(Frame::Resync) => {
                self.resume_from(from);
                futures::future::ready(Bytes::new()).boxed()
            }
            Ok(Frame::Shortage(shortage)) => {
                self.0.links.pressure().set_other(from, shortage);
                futures::future::ready(Bytes::new()).boxed()
            }
            Err(error) => {
                tracing::error!(%from, %error, "frame of a peer is malformed");
                futures::future::ready(Bytes::from_static(MALFORMED)).boxed()
            }
        }
    }
}

/// Answers sessions of this broker.
fn respond(links: &Links, outbox: &mut Outbox) {
    for (session, responses) in outbox.drain() {
        links.respond(session, responses);
    }
}
