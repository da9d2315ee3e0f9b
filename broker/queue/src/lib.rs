//! Queues as a front sees them: publish, consume, settle, get, purge, on whatever broker a queue lives.
//!
//! One [`Session`] per client connection sends [`protocol::Request`]s to *hosts*; a host is the home
//! broker's driver thread of a classic queue, or the leader of the shard of a quorum queue. Hosts run
//! `machine::queue`, keep the bodies, and answer into the session's [`Events`]. A session never asks
//! whether its host is local: `links` finds the host, `remote` carries requests between brokers.
//!
//! ```text
//! amqp -> Session::publish .. flush => link => host: machine::queue, store, sync => Events -> amqp
//! ```
//!
//! Nothing here reads a client's socket, and nothing here knows AMQP frames.
#![deny(unsafe_code)]

pub mod arguments;
pub mod backup;
pub mod browse;
pub mod conditional;
pub mod digest;
pub mod dump;
pub mod ledger;
pub mod parked;
pub mod protocol;
pub mod replay;
pub mod session;

mod admission;
mod beginning;
mod budget;
mod classic;
mod dead_letter;
mod deletion;
mod deliveries;
mod fence;
pub mod group_size;
mod history;
mod host;
mod inflight;
mod links;
mod mailbox;
mod metrics;
mod moving;
mod outbox;
mod owner;
mod pacing;
mod policies;
mod pressure;
mod progress;
mod quorum;
mod remote;
mod rewind;
mod salvage;
mod shard_load;
#[cfg(test)]
mod simulation;
mod skew;
mod stranded;
pub mod stream;
mod sync;
#[cfg(test)]
mod testing;
mod threshold;
mod time_in_queue;
mod traffic;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;
use std::time::Duration;

use broker_metadata as metadata;
use broker_partition::leaders::Leaders;
use broker_peer::Mesh;
use broker_queue_store::{cache, codec, garbage, live, pack, shared_store, store};
use broker_raft::Groups;
use commitlog::Shutdown;
use machine::metadata::image::{Image, Queue, QueueKind};
use model::{BrokerId, ShardId};
use parking_lot::Mutex;
use tokio::sync::watch;

pub use metrics::seconds;
pub use metrics::{ExchangeCounts, Figures, Metrics, PublishCounts, PublishTally, Sample, Usage};

pub use admission::Admission;
pub use beginning::NotBegun;
pub use broker_queue_store::message;
pub use dead_letter::{Copies, Publish};
pub use machine::queue::Ask;
pub use message::{ANNOTATIONS_BYTES_MAX, Death, Deaths, Message, Reason};
pub use owner::Owner;
pub use pack::{Head, Packed};
pub use pressure::Shortage;
pub use progress::Progress;
pub use protocol::{Refusal, Stats};
pub(crate) use quorum::feeder::SOURCE_OFFSET;
pub use rewind::RewindError;
pub use salvage::SalvageError;
pub use session::{
    Annotation, AnnotationsTooLarge, Attaching, Caller, ChannelId, Confirm, ConsumeError,
    ConsumeRequest, Consumer, Delivery, Event, Events, Notice, Outcome, Receipt, Session,
    UNSETTLED_MAX,
};
pub use threshold::Threshold;
pub use traffic::{Counts, Rates};

/// Between two times that drivers are woken for the metadata alone. They are told before each batch too.
const FOLLOW_REST: Duration = Duration::from_millis(5);

/// Bounds of this module; each is a documented `millrace.queue.*` key of the broker's config.
#[derive(Clone, Debug)]
pub struct Config {
    /// `millrace.queue.session.inflight.bytes.max`: bytes published by one connection and not yet taken
    /// by their queues. Above it [`Session::capacity`] waits, so the socket is not read.
    pub session_inflight_bytes_max: usize,
    /// `millrace.queue.consumer.unwritten.max`: messages given to a consumer and not yet written to
    /// its socket.
    pub consumer_unwritten_max: u32,
    /// `millrace.queue.consumer.unwritten.bytes.max`: the same in bytes; one message may exceed it.
    pub consumer_unwritten_bytes_max: u64,
    /// `millrace.queue.cache.bytes.max`: bodies kept in memory per classic queue; older ones are read
    /// back from its log.
    pub cache_bytes_max: usize,
    /// `millrace.queue.memory.bytes`: bodies in memory over all queues of this broker, and on their way
    /// to one. Near it the caches give way, at it publishers wait. Not given: two fifths of the memory
    /// of the machine or container.
    pub memory_bytes_max: usize,
    /// `millrace.disk.free.limit.bytes`: with less than this free on the disk of the data directory
    /// publishers wait (RabbitMQ's `disk_free_limit`, there 50 MB). More than a file of the write-ahead
    /// log (`millrace.wal.file.bytes`): publishers shall wait before that has no room for its next.
    pub disk_free_bytes_min: u64,
    /// `millrace.queue.open.files`: segment files that all classic queues together keep open. Not given: a fifth of what
    /// the process may open.
    pub open_files_max: usize,
    /// `millrace.queue.drivers`: threads that carry the classic queues of this broker.
    pub drivers: usize,
    /// `millrace.queue.linger.ms`: how long a command for a busy shard may wait to become larger. Each command costs every
    /// member a sync and some wake-ups, as much as hundreds of messages do. A leader that expires or buries messages, or
    /// that feeds a queue on a busy broker, pauses for as long between small ones.
    pub linger: Duration,
    /// `millrace.queue.stranded.grace.ms`: how long a broker may be fenced before its exclusive and transient queues
    /// are deleted. Publishes to them wait as long for their confirms.
    pub stranded_grace: Duration,
    /// `millrace.queue.consumer.grace.ms`: how long a classic queue keeps the consumers of a silent broker, with their
    /// unacknowledged deliveries.
    pub consumer_grace: Duration,
    /// `millrace.rebalance.bytes.per.second` in the broker's file: how fast classic queues are copied to other brokers,
    /// and from them. The dynamic config of that name comes first.
    pub move_bytes_per_second: u64,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            session_inflight_bytes_max: 16 << 20,
            consumer_unwritten_max: 2_000,
            consumer_unwritten_bytes_max: 8 << 20,
            cache_bytes_max: 8 << 20,
            memory_bytes_max: budget::default_bytes(),
            disk_free_bytes_min: 128 << 20,
            open_files_max: broker_config::available::open_files() / 5,
            drivers: 2,
            linger: Duration::from_millis(1),
            stranded_grace: Duration::from_secs(5),
            consumer_grace: Duration::from_secs(5),
            move_bytes_per_second: i64::MAX.cast_unsigned(),
        }
    }
}

/// Why a queue could not be asked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Deleted, or not declared yet on the broker that would host it.
    #[error("queue '{0}' does not exist")]
    NotFound(Arc<str>),
    /// The home broker is down, or no leader of the shard takes the request.
    #[error("queue '{0}' is not available: its host does not answer")]
    Unavailable(Arc<str>),
    /// The request may still have its effect.
    #[error("queue '{0}' is not available: its host did not answer in time")]
    TimedOut(Arc<str>),
    /// Its host is there, but cannot read its log; the log of the broker says why. It is tried again.
    #[error("queue '{0}' cannot be read by its host")]
    Crashed(Arc<str>),
    /// RabbitMQ's 405: `basic.get` on a single-active-consumer quorum queue.
    #[error("queue '{0}' has a single active consumer and cannot be polled")]
    SingleActiveConsumer(Arc<str>),
}

/// What queues are built from.
pub struct Parts {
    pub config: Config,
    /// Directory of the broker's data; queues live in `queues` below it.
    pub dir: PathBuf,
    pub opened_after: Shutdown,
    /// The image has this broker's registration already: what is in it is from an earlier life.
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub groups: Groups,
    pub metrics: Metrics,
}

/// All queues of the cluster, from this broker. Cheap to clone.
#[derive(Clone)]
pub struct Queues {
    links: Arc<links::Links>,
    drivers: Arc<Drivers>,
}

/// The driver threads; they end with the last handle.
#[derive(Default)]
struct Drivers {
    inboxes: Vec<Sender<classic::Input>>,
    threads: Mutex<Vec<JoinHandle<bool>>>,
}

impl Drop for Drivers {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Drivers {
    fn stop(&self) {
        for inbox in &self.inboxes {
            // A driver that has ended already has closed its queues.
            drop(inbox.send(classic::Input::Stop));
        }
    }
}

impl Queues {
    /// A handle without hosts, for unit tests of fronts: every queue is unavailable.
    pub fn detached(broker: BrokerId, config: Config) -> Self {
        Self {
            links: Arc::new(links::Links::new(broker, config, None)),
            drivers: Arc::default(),
        }
    }

    /// Recovers the queues whose home is here, begins to serve them and the shards, and follows the
    /// metadata from now on.
    pub fn start(parts: Parts) -> std::io::Result<Self> {
        let image = parts.metadata.image();
        let broker = parts.metadata.this_broker();
        let metadata = Some(parts.metadata.clone());
        let links = Arc::new(links::Links::new(broker, parts.config, metadata));
        let dir = parts.dir.join("queues");
        clean(&dir, &image, broker)?;
        links.set_remote(remote::Remote::start(
            &links,
            &parts.mesh,
            parts.groups,
            parts.metrics.clone(),
            parts.dir.join("shards"),
        ));
        let syncer = sync::Syncer::start(links.clone(), &dir)?;
        let shared = Arc::new(shared_store::SharedStore::open(dir.join("shared"))?);
        let resources = classic::resources(links.config());
        let (mut inboxes, mut threads) = (Vec::new(), Vec::new());
        for index in 0..links.config().drivers.max(1) {
            let context = classic::Context {
                links: links.clone(),
                metrics: parts.metrics.clone(),
                syncer: syncer.clone(),
                shared: shared.clone(),
                resources: resources.clone(),
                dir: dir.clone(),
                opened_after: parts.opened_after,
                index,
            };
            let (inbox, thread) = classic::start(context, image.clone())?;
            inboxes.push(inbox);
            threads.push(thread);
        }
        links.set_drivers(inboxes.clone());
        for queue in left_behind(&image, broker) {
            links.delete_abandoned(queue);
        }
        moving::follow(&links, &Image::default(), &image);
        links.spawn(follow(parts.metadata.watch(), image, links.clone()));
        let grace = links.config().stranded_grace;
        tokio::spawn(metadata::seal::sweep(parts.metadata.clone()));
        tokio::spawn(stranded::sweep(parts.metadata, grace));
        tokio::spawn(pressure::watch(
            Arc::downgrade(&links),
            parts.dir,
            parts.metrics,
        ));
        Ok(Self {
            links,
            drivers: Arc::new(Drivers {
                inboxes,
                threads: Mutex::new(threads),
            }),
        })
    }

    /// Begins to serve stream queues; once, before any session opens. Without it they are unavailable.
    pub fn start_streams(&self, leaders: Leaders) {
        let streams = stream::Streams::start(self.links.clone(), leaders);
        self.links.set_streams(streams);
    }

    /// Ends the drivers: everything taken is written and synced when this returns. Blocks. False when
    /// a queue was not closed cleanly: the data directory must not be marked clean then.
    pub fn close(&self) -> bool {
        self.drivers.stop();
        let mut cleanly = true;
        for thread in self.drivers.threads.lock().drain(..) {
            cleanly &= thread.join().unwrap_or_else(|_| {
                tracing::error!("a driver of classic queues has panicked");
                false
            });
        }
        cleanly
    }

    /// One session per client connection; dropping the [`Session`] is the connection's end: its
    /// consumers leave and what they held unacknowledged goes back to the queues.
    pub fn open(&self) -> (Session, Events) {
        session::open(self.links.clone())
    }

    /// One per client connection that may have exclusive queues.
    pub fn owner(&self) -> Owner {
        self.links.owners().enter()
    }

    /// Has a queue deleted that nobody can use any more, whenever that is possible.
    pub fn delete_abandoned(&self, queue: &Arc<Queue>) {
        self.links.delete_abandoned(queue);
    }

    /// Broker that serves `queue`: its home, or the leader of its shard where this broker knows it.
    pub fn served_by(&self, queue: &Queue) -> Option<BrokerId> {
        match queue.kind {
            QueueKind::Classic { home } => Some(home),
            QueueKind::Quorum { shard } => self.links.shard_leader(shard),
            QueueKind::Stream { topic, .. } => self.links.streams()?.leader(topic),
        }
    }

    /// Who leads a shard, where this broker carries it.
    pub fn shard_leader(&self, shard: ShardId) -> Option<BrokerId> {
        self.links.shard_leader(shard)
    }

    /// The leaders of the shards that this broker does not carry, as their members report them.
    pub async fn distant_leaders(&self) -> BTreeMap<ShardId, BrokerId> {
        self.links.distant_leaders().await
    }

    /// This broker is, and not one of the others.
    pub fn is_short_of_memory(&self) -> bool {
        self.links.budget().is_short(true)
    }

    /// Whether other clients wait for the memory that stalled consumers hold.
    pub fn needs_memory(&self) -> bool {
        use broker_runtime::memory::{Level, PROCESS};
        self.is_short_of_memory() || PROCESS.level() >= Level::Short
    }

    /// This broker is, also by the space that its shards will need.
    pub fn is_short_of_disk(&self) -> bool {
        let here = *self.links.pressure().here().borrow();
        here.is_some_and(Shortage::has_disk)
    }

    /// The brokers that are below their free-space reserve. `this` is the id of this broker.
    pub fn full_disks(&self, this: BrokerId) -> Vec<BrokerId> {
        self.links.pressure().full_disks(this)
    }

    /// What some broker of the cluster is short of, so that publishers have to wait; see
    /// [`Session::is_blocked`].
    pub fn pressure(&self) -> watch::Receiver<Option<Shortage>> {
        self.links.pressure().anywhere()
    }

    /// Removes every ready message; the answer is how many.
    pub async fn purge(&self, queue: &Arc<Queue>) -> Result<u64, Error> {
        let (session, _events) = self.open();
        session.caller().purge(queue).await
    }

    pub async fn stats(&self, queue: &Arc<Queue>) -> Result<Stats, Error> {
        let (session, _events) = self.open();
        session.caller().stats(queue).await
    }
}

/// Tells the drivers and the moves of changes of the metadata since `before`, until the broker goes down.
async fn follow(
    mut images: watch::Receiver<Arc<Image>>,
    mut before: Arc<Image>,
    links: Arc<links::Links>,
) {
    images.mark_changed();
    while images.changed().await.is_ok() {
        for driver in 0..links.drivers().len() {
            if !links.tell_image(driver) {
                return;
            }
        }
        let image = links.image();
        moving::follow(&links, &before, &image);
        before = image;
        broker_runtime::clock::sleep(FOLLOW_REST).await;
    }
}

/// Queues that could not outlive the stop of their home. Exclusive ones go for want of their owner.
fn left_behind(image: &Image, broker: BrokerId) -> Vec<&Arc<Queue>> {
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let here = queues.filter(|queue| {
        matches!(queue.kind, QueueKind::Classic { home } if home == broker) && !queue.durable
    });
    here.collect()
}

/// Removes the files of queues that were deleted or moved while this broker was away, and unfinished copies: the image
/// has come to their declaration and does not name this broker as their home. This broker's registration has ended
/// every earlier attempt to move a queue here.
fn clean(dir: &Path, image: &Image, broker: BrokerId) -> std::io::Result<()> {
    durable::create_directory(dir)?;
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let here = queues.filter(|queue| queue.kind == QueueKind::Classic { home: broker });
    let held: std::collections::BTreeSet<u64> = here.map(|queue| queue.id).collect();
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let id = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse().ok());
        if id.is_some_and(|id| image.skipped_queues.iter().any(|ids| ids.contains(&id))) {
            tracing::warn!(dir = %entry.path().display(), "a forced recovery has left out this classic queue; read it with `millrace dump`, then remove the folder");
        } else if id.is_some_and(|id: u64| image.has_declared(id) && !held.contains(&id)) {
            std::fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}
