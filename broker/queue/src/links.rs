//! From a queue to its host, and from a host back to the session: the only place that knows where a
//! queue lives.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SendError, Sender};
use std::sync::{Arc, OnceLock, Weak};

use broker_metadata as metadata;
use broker_runtime::background::Background;
use broker_runtime::clock;
use broker_runtime::cut::Barrier;
use bytes::Bytes;
use machine::metadata::command::{Command, Reply as Submitted};
use machine::metadata::feature::Level;
use machine::metadata::image::{Image, Queue, QueueKind};
use model::{BrokerId, ShardId, TopicId};
use parking_lot::{Mutex, RwLock};
use tokio::runtime;
use tokio::sync::{Notify, SetOnce, watch};
use uuid::Uuid;

use super::Config;
use super::budget::Budget;
use super::classic::Input;
use super::deletion::{self, Deletions, UnderWay};
use super::inflight::Permit;
use super::moving::Moves;
use super::moving::routes::Routes;
use super::outbox::Outbox;
use super::owner::Owners;
use super::policies::Policies;
use super::pressure::Pressure;
use super::progress::Progress;
use super::protocol::{LINKS_LEVEL, Op, QueueId, Refusal, Reply, Request, Response, SessionKey};
use super::remote::{Applied, Remote};
use super::session::Shared;
use super::shard_load::ShardLoad;
use super::store::capture::Pins;
use super::stream::Streams;

/// Who serves a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Host {
    /// A driver thread of this broker.
    Driver(usize),
    /// The home broker of a classic queue.
    Broker(BrokerId),
    /// Whoever leads the shard.
    Shard(ShardId),
    /// This broker, for the leaders of the topic's partitions.
    Topic(TopicId),
}

impl Host {
    /// Whether `op` concerns deliveries of a classic queue that has become a quorum queue since. Their positions mean
    /// other messages in the shard.
    pub(crate) fn has_outdated(self, queue: &Queue, op: &Op) -> bool {
        matches!(
            (self, queue.kind),
            (Self::Shard(_), QueueKind::Classic { .. })
        ) && op.names_deliveries()
    }
}

/// What one session sends one host at once.
pub(crate) struct Batch {
    pub(crate) session: SessionKey,
    pub(crate) requests: Vec<Request>,
    /// Given back when the host has taken the batch.
    pub(crate) permit: Permit,
}

pub(crate) struct Links {
    broker: BrokerId,
    config: Config,
    budget: Arc<Budget>,
    pressure: Pressure,
    /// That of the config, until somebody sets another.
    disk_free_bytes_min: AtomicU64,
    owners: Owners,
    deletions: Deletions,
    policies: Policies,
    ledgers: super::ledger::Shared,
    moves: Moves,
    routes: Routes,
    pins: Arc<Pins>,
    shard_load: Mutex<ShardLoad>,
    /// A round of syncs of classic queues has ended.
    synced: Notify,
    /// `None` in a handle without hosts.
    metadata: Option<metadata::Handle>,
    background: Background,
    runtime: Option<runtime::Handle>,
    drivers: OnceLock<Vec<Sender<Input>>>,
    /// Index of the newest image that each has in its inbox, or has had.
    told: Vec<AtomicU64>,
    remote: OnceLock<Remote>,
    streams: SetOnce<Streams>,
    sessions: RwLock<HashMap<u64, Weak<Shared>>>,
    /// Number of the session that is opened next.
    next_session: AtomicU64,
    /// A simulation watches the entries that this broker's shards apply.
    #[cfg(test)]
    pub(crate) observer: OnceLock<Observer>,
}

#[cfg(test)]
type Observer = Box<dyn Fn(&broker_raft::Entry) + Send + Sync>;

impl Links {
    pub(crate) fn new(
        broker: BrokerId,
        config: Config,
        metadata: Option<metadata::Handle>,
    ) -> Self {
        Self {
            broker,
            budget: Arc::new(Budget::new(config.memory_bytes_max)),
            pressure: Pressure::default(),
            disk_free_bytes_min: config.disk_free_bytes_min.into(),
            owners: Owners::default(),
            deletions: Deletions::default(),
            policies: Policies::default(),
            ledgers: super::ledger::Shared::new(config.memory_bytes_max),
            moves: Moves::default(),
            routes: Routes::default(),
            pins: Arc::default(),
            shard_load: Mutex::default(),
            synced: Notify::new(),
            told: (0..config.drivers.max(1)).map(|_| 0.into()).collect(),
            config,
            background: (metadata.as_ref().map(metadata::Handle::background))
                .cloned()
                .unwrap_or_default(),
            metadata,
            runtime: runtime::Handle::try_current().ok(),
            drivers: OnceLock::new(),
            remote: OnceLock::new(),
            streams: SetOnce::new(),
            sessions: RwLock::default(),
            next_session: AtomicU64::new(Uuid::new_v4().as_u64_pair().0),
            #[cfg(test)]
            observer: OnceLock::new(),
        }
    }

    /// Names the driver threads; once, before any session opens.
    pub(crate) fn set_drivers(&self, drivers: Vec<Sender<Input>>) {
        if self.drivers.set(drivers).is_err() {
            tracing::error!("drivers of queues were named twice");
        }
    }

    pub(crate) fn set_remote(&self, remote: Remote) {
        if self.remote.set(remote).is_err() {
            tracing::error!("links to other brokers were named twice");
        }
    }

    pub(crate) fn set_streams(&self, streams: Streams) {
        if self.streams.set(streams).is_err() {
            tracing::error!("the host of streams was named twice");
        }
    }

    /// `None` where there are no topics.
    pub(crate) fn streams(&self) -> Option<&Streams> {
        self.streams.get()
    }

    /// Waits until streams are served.
    pub(super) async fn streams_started(&self) {
        self.streams.wait().await;
    }

    pub(crate) fn drivers(&self) -> &[Sender<Input>] {
        self.drivers.get().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn broker(&self) -> BrokerId {
        self.broker
    }

    pub(crate) fn config(&self) -> &Config {
        &self.config
    }

    pub(crate) fn budget(&self) -> &Arc<Budget> {
        &self.budget
    }

    pub(crate) fn pressure(&self) -> &Pressure {
        &self.pressure
    }

    /// Counts a command for a shard that carried so many requests. True if this broker is busy.
    pub(crate) fn add_shard_load(&self, count: usize) -> bool {
        self.shard_load.lock().add(count, clock::now())
    }

    pub(super) fn disk_free_bytes_min(&self) -> &AtomicU64 {
        &self.disk_free_bytes_min
    }

    pub(super) fn policies(&self) -> &Policies {
        &self.policies
    }

    pub(crate) fn ledgers(&self) -> &super::ledger::Shared {
        &self.ledgers
    }

    pub(super) fn moves(&self) -> &Moves {
        &self.moves
    }

    pub(super) fn routes(&self) -> &Routes {
        &self.routes
    }

    pub(super) fn pins(&self) -> &Arc<Pins> {
        &self.pins
    }

    pub(super) fn synced(&self) -> &Notify {
        &self.synced
    }

    /// Always open in a handle without hosts.
    pub(super) fn barrier(&self) -> Barrier {
        let barrier = self.metadata.as_ref().map(metadata::Handle::barrier);
        barrier.cloned().unwrap_or_default()
    }

    /// Limits nothing in a handle without hosts.
    pub(super) fn background(&self) -> &Background {
        &self.background
    }

    pub(super) fn owners(&self) -> &Owners {
        &self.owners
    }

    pub(crate) fn image(&self) -> Arc<Image> {
        let metadata = self.metadata.as_ref();
        metadata.map(metadata::Handle::image).unwrap_or_default()
    }

    /// Has the metadata group carry out a command.
    pub(crate) async fn submit(
        &self,
        command: Command,
    ) -> Result<Submitted, metadata::Unavailable> {
        match &self.metadata {
            Some(metadata) => metadata.submit(command).await,
            None => Err(metadata::Unavailable),
        }
    }

    /// The image with all that was committed before this call; `None` when the quorum does not answer.
    pub(crate) async fn current_image(&self) -> Option<Arc<Image>> {
        let metadata = self.metadata.as_ref()?;
        metadata.catch_up_together().await.ok()?;
        Some(metadata.image())
    }

    /// Waits while this broker is behind the metadata. False if it is cut off, so that its image may be stale.
    pub(crate) async fn await_freshness(&self) -> bool {
        match &self.metadata {
            Some(metadata) => metadata.await_freshness(clock::now()).await,
            None => true,
        }
    }

    /// Waits until the brokers that hold a lease have this broker's image.
    pub(crate) async fn await_others(&self) {
        if let Some(metadata) = &self.metadata {
            metadata.await_others().await;
        }
    }

    /// `None` in a handle without hosts.
    pub(crate) fn metadata(&self) -> Option<&metadata::Handle> {
        self.metadata.as_ref()
    }

    /// Follows the metadata; `None` in a handle without hosts.
    pub(crate) fn images(&self) -> Option<watch::Receiver<Arc<Image>>> {
        self.metadata.as_ref().map(metadata::Handle::watch)
    }

    /// Whether hosts answer to a [`Resume`](super::protocol::Resume), wherever they are.
    pub(crate) fn is_at_level_4(&self) -> bool {
        self.image().level >= Level(4)
    }

    /// See [`LINKS_LEVEL`].
    pub(crate) fn is_at_links_level(&self) -> bool {
        self.image().level >= Level(LINKS_LEVEL)
    }

    /// Runs a task of this module, also from a driver's thread.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        #[cfg(test)]
        let Some(task) = broker_runtime::process::adopt(task) else {
            return;
        };
        if let Some(runtime) = &self.runtime {
            runtime.spawn(task);
        }
    }

    pub(crate) fn next_session(&self) -> SessionKey {
        SessionKey {
            broker: self.broker,
            number: self.next_session.fetch_add(1, Ordering::Relaxed),
        }
    }

    /// Takes the place of what is drawn, so that a run can be repeated.
    #[cfg(test)]
    pub(super) fn number_sessions_from(&self, first: u64) {
        self.next_session.store(first, Ordering::Relaxed);
    }

    pub(super) fn shards(&self) -> Option<&super::remote::Shards> {
        self.remote.get().map(Remote::shards)
    }

    pub(crate) fn register(&self, key: SessionKey, shared: &Arc<Shared>) {
        let mut sessions = self.sessions.write();
        sessions.insert(key.number, Arc::downgrade(shared));
    }

    pub(crate) fn forget(&self, key: SessionKey) {
        self.sessions.write().remove(&key.number);
    }

    /// In the order in which they were opened.
    pub(crate) fn sessions(&self) -> Vec<Arc<Shared>> {
        let sessions = self.sessions.read();
        let open = sessions.values().filter_map(Weak::upgrade);
        let mut open: Vec<Arc<Shared>> = open.collect();
        open.sort_unstable_by_key(|session| session.key().number);
        open
    }

    /// The current host of `queue`, also if it has moved since it was looked up.
    pub(crate) fn host(&self, queue: &Queue) -> Host {
        self.route(queue).0
    }

    /// As [`Self::host`], with the version of the answer: see [`Routes::host`].
    #[inline]
    pub(crate) fn route(&self, queue: &Queue) -> (Host, u64) {
        match self.named_host(queue) {
            host @ (Host::Driver(_) | Host::Broker(_)) => self.routes.host(queue.id, host),
            // Its gate may still hold earlier requests.
            host if self.routes.has_any() && queue.was_classic() => {
                self.routes.host(queue.id, host)
            }
            host => (host, 0),
        }
    }

    /// The quorum queue that the classic `queue` has become since it was looked up.
    pub(crate) fn converted(&self, queue: &Queue) -> Option<Arc<Queue>> {
        let image = self.image();
        let now = super::moving::current(&image, queue);
        now.filter(|now| now.was_classic() && !queue.was_classic())
            .cloned()
    }

    /// The host that `queue` itself names.
    pub(crate) fn named_host(&self, queue: &Queue) -> Host {
        match queue.kind {
            QueueKind::Quorum { shard } => Host::Shard(shard),
            QueueKind::Stream { topic, .. } => Host::Topic(topic),
            QueueKind::Classic { home } if home != self.broker => Host::Broker(home),
            QueueKind::Classic { .. } => Host::Driver(self.driver_of(queue.id)),
        }
    }

    pub(crate) fn shard_leader(&self, shard: ShardId) -> Option<BrokerId> {
        self.remote.get()?.shard_leader(shard)
    }

    pub(crate) async fn distant_leaders(&self) -> BTreeMap<ShardId, BrokerId> {
        match self.remote.get() {
            Some(remote) => remote.distant_leaders().await,
            None => BTreeMap::new(),
        }
    }

    pub(crate) fn is_wal_full(&self) -> bool {
        self.remote.get().is_some_and(Remote::is_wal_full)
    }

    pub(super) fn progress(&self) -> Vec<Progress> {
        self.remote.get().map(Remote::progress).unwrap_or_default()
    }

    /// See [`Remote::digest`].
    pub(super) async fn digest(
        &self,
        shard: ShardId,
        member: BrokerId,
        index: u64,
    ) -> Option<Bytes> {
        self.remote.get()?.digest(shard, member, index).await
    }

    /// See [`Remote::has_begun`].
    pub(super) async fn has_begun(&self, shard: ShardId, member: BrokerId, queue: QueueId) -> bool {
        match self.remote.get() {
            Some(remote) => remote.has_begun(shard, member, queue).await,
            None => false,
        }
    }

    /// See [`Remote::salvage`].
    pub(super) async fn salvage(&self, home: BrokerId, queue: QueueId) -> Option<Bytes> {
        self.remote.get()?.salvage(home, queue).await
    }

    /// See [`Remote::sealed_consumers`].
    pub(super) async fn sealed_consumers(
        &self,
        broker: BrokerId,
        queue: QueueId,
        seal: Uuid,
    ) -> Option<u32> {
        self.remote
            .get()?
            .sealed_consumers(broker, queue, seal)
            .await
    }

    /// See [`Remote::ask_about_move`].
    pub(super) async fn ask_about_move(&self, broker: BrokerId, call: Bytes) -> Option<Bytes> {
        self.remote.get()?.ask_about_move(broker, call).await
    }

    /// This broker and the peers that answer.
    pub(super) fn answering_brokers(&self) -> BTreeSet<BrokerId> {
        let peers = self.remote.get().map(Remote::answering_peers);
        let peers = peers.unwrap_or_default();
        peers.into_iter().chain([self.broker]).collect()
    }

    /// Cancels this broker's consumers of some classic queues, whose home is gone.
    pub(super) fn cancel_consumers(&self, is_affected: impl Fn(&Queue) -> bool) {
        for session in self.sessions() {
            for request in session.resumes(false, &is_affected) {
                if let Op::Resume(attached, _) = request.op
                    && !attached.holding
                {
                    let cancelled = Response::Cancelled {
                        consumer: attached.consumer,
                        by_client: false,
                    };
                    self.respond(session.key(), vec![cancelled]);
                }
            }
        }
    }

    /// See [`Remote::command`].
    pub(super) async fn apply(&self, shard: ShardId, command: Bytes) -> Option<Applied> {
        self.remote.get()?.command(shard, command).await
    }

    /// The reply of [`Self::apply`].
    pub(super) async fn command(&self, shard: ShardId, command: Bytes) -> Option<Bytes> {
        Some(self.apply(shard, command).await?.reply)
    }

    pub(crate) fn driver_of(&self, queue: QueueId) -> usize {
        let drivers = self.config.drivers.max(1) as u64;
        usize::try_from(queue % drivers).unwrap_or(0)
    }

    /// Sends a driver the image as it is now, unless it has that. So a batch meets the policies that its sender may
    /// know of. False: the driver has ended.
    pub(super) fn tell_image(&self, driver: usize) -> bool {
        let (Some(inbox), Some(told)) = (self.drivers().get(driver), self.told.get(driver)) else {
            return false;
        };
        let image = self.image();
        let index = image.index;
        if told.load(Ordering::Acquire) >= index {
            return true;
        }
        let is_sent = inbox.send(Input::Follow(image)).is_ok();
        // Only now: another sender had rather tell it again than overtake it.
        told.fetch_max(index, Ordering::AcqRel);
        is_sent
    }

    /// Hands a batch of a session of this broker to its host, or to the new home of a queue that has moved. Never
    /// blocks: what is under way is bounded by who sends it.
    pub(crate) fn send(&self, host: Host, batch: Batch) {
        if !matches!(host, Host::Driver(_) | Host::Broker(_)) {
            return self.send_directly(host, batch);
        }
        for refused in self.routes.send(self, host, batch) {
            self.refuse(refused);
        }
    }

    /// As [`Self::send`], to exactly that host and also during a hand-over.
    pub(crate) fn send_directly(&self, host: Host, batch: Batch) {
        if let Some(refused) = self.dispatch(host, batch) {
            self.refuse(refused);
        }
    }

    /// Gives the batch back if its host cannot be reached.
    pub(super) fn dispatch(&self, host: Host, batch: Batch) -> Option<Batch> {
        match host {
            Host::Driver(index) => {
                match self.drivers().get(index).filter(|_| self.tell_image(index)) {
                    Some(driver) => match driver.send(Input::Batch(batch)) {
                        Err(SendError(Input::Batch(batch))) => Some(batch),
                        _ => None,
                    },
                    None => Some(batch),
                }
            }
            Host::Topic(topic) => match self.streams.get() {
                Some(streams) => {
                    streams.take(topic, batch);
                    None
                }
                None => Some(batch),
            },
            Host::Broker(_) | Host::Shard(_) => match self.remote.get() {
                Some(remote) => remote.send(host, batch),
                None => Some(batch),
            },
        }
    }

    /// For a batch of a session of this broker.
    pub(super) fn refuse(&self, batch: Batch) {
        self.respond(batch.session, unavailable(batch.requests));
    }

    /// Answers sessions, wherever they are.
    pub(crate) fn answer(&self, outbox: &mut Outbox) {
        for (session, responses) in outbox.drain() {
            if session.broker == self.broker {
                self.deliver(self.broker, session, responses);
            } else if let Some(remote) = self.remote.get() {
                remote.push(session, responses);
            }
        }
        outbox.allowed.clear();
    }

    /// As [`Self::respond`], for what a host on the broker `from` says by itself.
    pub(crate) fn deliver(&self, from: BrokerId, session: SessionKey, responses: Vec<Response>) {
        if let Some(shared) = self.session(session.number)
            && shared.hear(Some(from), responses)
            && let Some(remote) = self.remote.get()
        {
            remote.resume_from(from);
        }
    }

    pub(crate) fn session(&self, number: u64) -> Option<Arc<Shared>> {
        self.sessions.read().get(&number)?.upgrade()
    }

    /// Answers a session of this broker.
    pub(crate) fn respond(&self, session: SessionKey, responses: Vec<Response>) {
        if let Some(shared) = self.session(session.number) {
            shared.hear(None, responses);
        }
    }

    /// Has a queue deleted that nobody uses any more. Tried once: its host says so again while it is unused.
    pub(crate) fn delete_unused(&self, queue: &Arc<Queue>) {
        if let Some((metadata, under_way)) = self.begin_deletion(queue) {
            let queue = queue.clone();
            self.spawn(async move {
                deletion::delete(&metadata, &queue).await;
                drop(under_way);
            });
        }
    }

    /// Has a queue deleted that nobody can use any more, by as many tries as it takes.
    pub(crate) fn delete_abandoned(&self, queue: &Arc<Queue>) {
        if let Some((metadata, under_way)) = self.begin_deletion(queue) {
            let queue = queue.clone();
            self.spawn(async move {
                let delete = || deletion::delete(&metadata, &queue);
                deletion::delete_until_gone(deletion::AGAIN, delete).await;
                drop(under_way);
            });
        }
    }

    fn begin_deletion(&self, queue: &Queue) -> Option<(metadata::Handle, UnderWay)> {
        let metadata = self.metadata.clone()?;
        Some((metadata, self.deletions.begin(queue.id)?))
    }
}

/// The answers of a host that cannot be reached.
pub(crate) fn unavailable(requests: Vec<Request>) -> Vec<Response> {
    let answers = requests.into_iter().filter_map(|request| match request.op {
        Op::Publish {
            first, messages, ..
        } => Some(Response::Refused {
            publishes: messages.numbers(first).collect(),
            by: Some((request.queue, Refusal::Unavailable)),
        }),
        Op::Consume(_, call)
        | Op::Get { call, .. }
        | Op::Purge { call }
        | Op::Browse { call, .. }
        | Op::Close { call, .. }
        | Op::Stats { call }
        | Op::Declared { call } => Some(Response::Called {
            call,
            reply: Reply::Unavailable,
        }),
        Op::Cancel { consumer } => Some(Response::Cancelled {
            consumer,
            by_client: true,
        }),
        Op::Resume(..)
        | Op::Leave { .. }
        | Op::Settle { .. }
        | Op::Modify { .. }
        | Op::Grant { .. }
        | Op::Written { .. } => None,
    });
    answers.collect()
}
