//! The runtime of all coordinators: one state machine for each partition of an internal topic that this broker leads.
//!
//! The runtime loads a machine from its partition, runs its commands, appends its records, and releases a reply once every
//! record before it is committed. A key (a group id, a transactional id) selects the partition by Kafka's hash.
//!
//! ```text
//! submit, query ──> shard (one task) ──> Machine ──> Step: records, replies, follow-up work
//!                     `── records ──> partition::Handle ── committed ──> replies, follow-up work
//! roster, image ──> leadership: a shard starts and ends with its leader epoch
//! ```

pub(crate) mod journal;
mod leadership;
mod load;
pub mod prefixed;
pub(crate) mod shard;
mod step;
mod topic;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub use broker_coordinator_machine::Ticket;
use broker_metadata as metadata;
use broker_partition::Roster;
use machine::metadata::image::{Image, Topic};
use model::batch::Record;
use model::batch::txn::{Marker, Producer};
use model::{BrokerId, Epoch, TopicId};
use parking_lot::RwLock;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use self::journal::Journal;
use self::shard::{MAILBOX_MAX, Request, Setup};
pub use self::step::Step;
pub use self::topic::partition_of;
use crate::Unavailable;

/// Topics that were deleted, or that a restore has given up, by name and id.
pub type Gone = Arc<[(Arc<str>, TopicId)]>;

/// The reason why a stored record cannot be decoded.
pub type Unreadable = Box<dyn std::error::Error + Send + Sync>;

/// A pure state machine together with the encoding of its records.
///
/// Each method changes the state at once, and writes the records of that change to the [`Step`]. If the append fails, the
/// runtime drops the machine and loads a new one.
pub trait Machine: Send + Sized + 'static {
    /// The internal topic that holds the records.
    const TOPIC: &'static str;

    type Settings: Clone + Send + Sync + 'static;
    type Command: Send + 'static;
    type Reply: Send + 'static;

    fn new(settings: &Self::Settings) -> Self;

    /// Applies a stored record. `transaction` is set for a record of a transactional batch.
    ///
    /// # Errors
    /// The runtime logs the error and skips the record.
    fn load(&mut self, record: &Record, transaction: Option<Producer>) -> Result<(), Unreadable>;

    /// Applies a stored transaction marker. `timestamp` is in milliseconds since 1970.
    fn load_marker(&mut self, _marker: Marker, _timestamp: i64) {}

    /// The log is loaded and committed, and this broker coordinates from now on.
    fn lead(&mut self, step: &mut Step<Self>);

    /// Runs a command. The machine replies to `ticket` in this step or in a later one.
    fn run(
        &mut self,
        key: &Arc<str>,
        ticket: Ticket,
        command: Self::Command,
        step: &mut Step<Self>,
    );

    /// The time at which [`Self::elapse`] is due, by the clock of [`Step::now_ms`].
    fn next_deadline_ms(&self) -> Option<i64> {
        None
    }

    /// Must move [`Self::next_deadline_ms`] past the current time.
    fn elapse(&mut self, _step: &mut Step<Self>) {}

    /// Called once in [`Options::sweep_every`].
    fn sweep(&mut self, _step: &mut Step<Self>) {}

    /// Topics were deleted while this machine led. [`Self::lead`] must look for earlier deletions itself.
    fn forget(&mut self, _gone: &Gone, _step: &mut Step<Self>) {}
}

/// The settings of a runtime and of its internal topic.
#[derive(Clone, Debug)]
pub struct Options {
    pub partitions: i32,
    /// A smaller cluster gets one replica for each broker.
    pub replication_factor: i16,
    /// The configs with which the topic is created.
    pub topic_configs: Vec<(String, String)>,
    /// The time that the ISR may take to acknowledge an append.
    pub append_timeout: Duration,
    pub sweep_every: Duration,
}

/// The machines of one kind on this broker. Cheap to clone.
pub struct Runtime<M: Machine>(Arc<Inner<M>>);

struct Inner<M: Machine> {
    settings: M::Settings,
    options: Options,
    metadata: metadata::Handle,
    roster: Roster,
    /// By partition.
    shards: RwLock<BTreeMap<i32, Slot<M>>>,
}

/// A running shard and its leader epoch.
struct Slot<M: Machine> {
    epoch: Epoch,
    requests: mpsc::Sender<Request<M>>,
    ready: Arc<AtomicBool>,
    journal: Arc<dyn Journal>,
    task: JoinHandle<()>,
}

impl<M: Machine> Clone for Runtime<M> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<M: Machine> Runtime<M> {
    /// Runs a shard for each partition that this broker leads, until the last clone is dropped.
    pub fn start(
        settings: M::Settings,
        options: Options,
        metadata: metadata::Handle,
        roster: Roster,
    ) -> Self {
        let runtime = Self::without_shards(settings, options, metadata, roster);
        tokio::spawn(leadership::follow(Arc::downgrade(&runtime.0)));
        runtime
    }

    fn without_shards(
        settings: M::Settings,
        options: Options,
        metadata: metadata::Handle,
        roster: Roster,
    ) -> Self {
        Self(Arc::new(Inner {
            settings,
            options,
            metadata,
            roster,
            shards: RwLock::default(),
        }))
    }

    /// A runtime of one partition whose log is in memory. It is ready for every key.
    #[cfg(any(test, feature = "testing"))]
    pub async fn in_memory(
        settings: M::Settings,
        options: Options,
        metadata: metadata::Handle,
    ) -> Self {
        let options = Options {
            partitions: 1,
            ..options
        };
        let runtime = Self::without_shards(settings, options, metadata, Roster::default());
        runtime
            .ensure_topic()
            .await
            .expect("a lone broker creates the topic");
        let slot = runtime
            .0
            .coordinate(crate::testing::Memory::open(), Epoch(0));
        while slot.mailbox().is_err() {
            tokio::task::yield_now().await;
        }
        runtime.0.shards.write().insert(0, slot);
        runtime
    }

    /// Runs `command` if this broker coordinates `key`.
    ///
    /// # Errors
    /// [`Unavailable`]. The command may have taken effect.
    pub async fn submit(
        &self,
        key: &Arc<str>,
        command: M::Command,
    ) -> Result<M::Reply, Unavailable> {
        self.await_return().await?;
        tell(&self.mailbox_of(key)?, Arc::clone(key), command).await
    }

    /// As [`Self::submit`], for a command that concerns a whole partition. The machine gets an empty key.
    ///
    /// # Errors
    /// [`Unavailable`]. The command may have taken effect.
    pub async fn submit_to(
        &self,
        partition: i32,
        command: M::Command,
    ) -> Result<M::Reply, Unavailable> {
        self.await_return().await?;
        let mailbox = self.mailbox(&self.0.metadata.image(), partition)?;
        tell(&mailbox, Arc::default(), command).await
    }

    /// Reads the machine of `key`. Returns once the state that was read is committed.
    ///
    /// # Errors
    /// [`Unavailable`].
    pub async fn query<T: Send + 'static>(
        &self,
        key: &str,
        look: impl FnOnce(&M) -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        self.await_return().await?;
        ask(&self.mailbox_of(key)?, look).await
    }

    /// Reads every machine of this broker. The second value tells that a machine is left out because it is not ready.
    pub async fn each<T: Send + 'static>(
        &self,
        look: impl Fn(&M) -> T + Clone + Send + 'static,
    ) -> (Vec<T>, Option<Unavailable>) {
        let (found, incomplete) = self.each_by_partition(look).await;
        (found.into_values().collect(), incomplete)
    }

    /// As [`Self::each`], with the partition of each machine.
    pub async fn each_by_partition<T: Send + 'static>(
        &self,
        look: impl Fn(&M) -> T + Clone + Send + 'static,
    ) -> (BTreeMap<i32, T>, Option<Unavailable>) {
        let mailbox_of = |(partition, slot): (&i32, &Slot<M>)| (*partition, slot.mailbox());
        let mailboxes: Vec<_> = self.0.shards.read().iter().map(mailbox_of).collect();
        let (mut found, mut incomplete) = (BTreeMap::new(), None);
        for (partition, mailbox) in mailboxes {
            let seen = match mailbox {
                Ok(requests) => ask(&requests, look.clone()).await,
                Err(unavailable) => Err(unavailable),
            };
            match seen {
                Ok(seen) => {
                    found.insert(partition, seen);
                }
                // The new coordinator answers for a partition that has moved.
                Err(Unavailable::NotCoordinator) => {}
                Err(unavailable) => incomplete = Some(unavailable),
            }
        }
        (found, incomplete)
    }

    /// The coordinator of `key`. Creates the topic at the first call.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`] while the topic cannot be created or the partition has no leader.
    pub async fn find(&self, key: &str) -> Result<BrokerId, Unavailable> {
        self.ensure_topic().await?;
        self.coordinator(key)
    }

    /// As [`Self::find`], without creating the topic.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`] while the topic does not exist or the partition has no leader.
    pub fn coordinator(&self, key: &str) -> Result<BrokerId, Unavailable> {
        Self::coordinator_in(&self.0.metadata.image(), key).ok_or(Unavailable::NotAvailable)
    }

    /// The coordinator of `key` that `image` names.
    pub fn coordinator_in(image: &Image, key: &str) -> Option<BrokerId> {
        let topic = Self::topic(image)?;
        topic::leader(topic, partition_of(key, topic.partitions.len()))
    }

    /// # Errors
    /// [`Unavailable::NotAvailable`] while too few brokers have registered to hold the topic.
    pub async fn ensure_topic(&self) -> Result<(), Unavailable> {
        topic::ensure(&self.0.metadata, M::TOPIC, &self.0.options).await
    }

    /// The internal topic, if it exists.
    pub fn topic(image: &Image) -> Option<&Topic> {
        topic::find(image, M::TOPIC)
    }

    async fn await_return(&self) -> Result<(), Unavailable> {
        let is_current = self.0.metadata.await_return().await;
        is_current.then_some(()).ok_or(Unavailable::NotAvailable)
    }

    fn mailbox_of(&self, key: &str) -> Result<mpsc::Sender<Request<M>>, Unavailable> {
        let image = self.0.metadata.image();
        let topic = Self::topic(&image).ok_or(Unavailable::NotCoordinator)?;
        self.mailbox(&image, partition_of(key, topic.partitions.len()))
    }

    fn mailbox(
        &self,
        image: &Image,
        partition: i32,
    ) -> Result<mpsc::Sender<Request<M>>, Unavailable> {
        let leader = Self::topic(image).and_then(|topic| topic::leader(topic, partition));
        let is_elected = leader.map(|leader| leader == self.0.metadata.this_broker());
        // The replica follows the image a moment later.
        match (self.0.shards.read().get(&partition), is_elected) {
            (_, Some(false)) | (None, None) => Err(Unavailable::NotCoordinator),
            (Some(slot), _) => slot.mailbox(),
            (None, Some(true)) => Err(Unavailable::Loading),
        }
    }
}

impl<M: Machine> Inner<M> {
    fn coordinate(&self, journal: Arc<impl Journal>, epoch: Epoch) -> Slot<M> {
        let (requests, mailbox) = mpsc::channel(MAILBOX_MAX);
        let ready = Arc::default();
        let setup = Setup {
            settings: self.settings.clone(),
            sweep_every: self.options.sweep_every,
            epoch,
            images: self.metadata.watch(),
        };
        let running = shard::run(Arc::clone(&journal), setup, mailbox, Arc::clone(&ready));
        Slot {
            epoch,
            requests,
            ready,
            journal,
            task: tokio::spawn(running),
        }
    }
}

impl<M: Machine> Slot<M> {
    fn mailbox(&self) -> Result<mpsc::Sender<Request<M>>, Unavailable> {
        if self.task.is_finished() {
            Err(Unavailable::NotCoordinator)
        } else if self.journal.is_cut_off() {
            // An answer without a write, such as a committed offset, could be older than what a successor has acknowledged.
            Err(Unavailable::NotAvailable)
        } else if self.ready.load(Ordering::Acquire) {
            Ok(self.requests.clone())
        } else {
            Err(Unavailable::Loading)
        }
    }
}

impl<M: Machine> Drop for Slot<M> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn tell<M: Machine>(
    requests: &mpsc::Sender<Request<M>>,
    key: Arc<str>,
    command: M::Command,
) -> Result<M::Reply, Unavailable> {
    let (answer, answered) = oneshot::channel();
    let request = Request::Command {
        key,
        command,
        answer,
    };
    let gone = |_| Unavailable::NotCoordinator;
    requests.send(request).await.map_err(gone)?;
    answered.await.unwrap_or(Err(Unavailable::NotCoordinator))
}

async fn ask<M: Machine, T: Send + 'static>(
    requests: &mpsc::Sender<Request<M>>,
    look: impl FnOnce(&M) -> T + Send + 'static,
) -> Result<T, Unavailable> {
    let (answer, answered) = oneshot::channel();
    let query: shard::Query<M> = Box::new(move |machine| {
        let seen = look(machine);
        Box::new(move || {
            // The caller may have gone away.
            let _gone = answer.send(seen);
        })
    });
    let gone = |_| Unavailable::NotCoordinator;
    requests.send(Request::Query(query)).await.map_err(gone)?;
    answered.await.map_err(|_| Unavailable::NotCoordinator)
}
