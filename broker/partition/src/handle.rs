//! What fronts and coordinators hold of one replica.

mod checking;
mod compacting;
mod sealed;

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicI64, Ordering},
};

use arc_swap::{ArcSwap, ArcSwapOption};
use broker_metadata::Contact;
use bytes::Bytes;
use commitlog::{Fetched, Reader};
use machine::metadata::tier::Tier;
use machine::replica::producers::ActiveProducer;
use machine::replica::transactions::{Open, OpenByProducer};
use model::{
    BrokerId, Epoch, Offset, TopicPartition,
    batch::{Batch, Header, txn::Producer},
};
use parking_lot::RwLock;
use replica::AbortedIndex;
use tokio::sync::{Semaphore, oneshot, watch};

use super::{
    append::{Acks, Append, AppendError, Appended, Origin},
    backup::Pins,
    blocking::Pool,
    driver::{Deletion, Job, Mailbox},
    inspect::{Inspect, Inspector},
    key_versions::KeyVersions,
    nearby::Nearby,
    read::{self, Read, ReadData, ReadError, TimedOffset},
    settings::Settings,
    tier::{Found, Remote, keeper::Keeper},
};

pub use compacting::CompactionDue;

/// Why records could not be deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteError {
    #[error("this broker does not lead the partition")]
    NotLeader {
        leader: Option<BrokerId>,
        epoch: Epoch,
    },
    #[error("offset is outside [{start}, {end}]")]
    OffsetOutOfRange {
        start: Offset,
        /// Of what consumers can read.
        end: Offset,
    },
    #[error(
        "the topic is a mirror, which follows the start of its source; delete the records there, or promote the topic"
    )]
    Mirror,
    #[error("{0}")]
    Storage(String),
    #[error("the broker stops")]
    Stopping,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Leader,
    Follower,
}

/// A replica at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub role: Role,
    /// Who leads as far as this broker knows.
    pub leader: Option<BrokerId>,
    pub leader_epoch: Epoch,
    pub partition_epoch: i32,
    pub log_start: Offset,
    /// The first offset that clients read from this replica's disk. It is above `log_start` only in a tiered partition.
    pub local_start: Offset,
    pub high_watermark: Offset,
    /// Consumers may read what lies below: the high watermark, or less while records wait for the
    /// topic's delivery delay.
    pub readable_end: Offset,
    pub last_stable_offset: Offset,
    /// The oldest transaction without a committed marker. It holds back the last stable offset.
    pub undecided: Option<Open>,
    pub log_end: Offset,
    pub replicas: Vec<BrokerId>,
    pub isr: Vec<BrokerId>,
    /// The smaller of `min.insync.replicas` and the number of replicas.
    pub min_isr: usize,
    pub size_bytes: u64,
    /// Records that wait for the time that they name.
    pub held: u64,
    /// False on a new leader that does not know yet how far its predecessor had come: what it says
    /// about the latest offset may be too little (KIP-207).
    pub watermark_settled: bool,
}

/// What a long poll waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub high_watermark: Offset,
    pub readable_end: Offset,
    pub last_stable_offset: Offset,
    pub log_end: Offset,
    pub log_start: Offset,
    /// The start that other replicas see.
    pub local_start: Offset,
    pub leader_epoch: Epoch,
    /// False on a follower.
    pub leading: bool,
}

/// One replica of one partition on this broker. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Handle(pub(super) Arc<Shared>);

/// What the driver of a replica shares with its handles.
#[derive(Debug)]
pub(super) struct Shared {
    pub partition: TopicPartition,
    pub mailbox: Mailbox,
    pub reader: Reader,
    pub aborted: AbortedIndex,
    pub open: RwLock<OpenByProducer>,
    pub settings: ArcSwap<Settings>,
    pub snapshot: RwLock<Snapshot>,
    pub progress: watch::Sender<Progress>,
    pub nearby: Nearby,
    /// The driver is asked to look for damage and has not looked yet.
    pub suspected: AtomicBool,
    /// The start that guarded retention would have left at the last sweep.
    pub retention_due: AtomicI64,
    pub compaction_due: parking_lot::Mutex<Option<CompactionDue>>,
    pub feeds: parking_lot::Mutex<crate::feeds::Feeds>,
    pub pins: Pins,
    /// The driver stores it before it deletes records by it.
    pub tier: ArcSwapOption<Tier>,
    /// See [`Handle::upload_due`].
    pub upload_due: AtomicI64,
    pub keeper: Keeper,
    pub remote: Arc<Remote>,
    /// Held by the append that is being checked and handed over.
    pub turn: tokio::sync::Mutex<()>,
    pub key_versions: parking_lot::Mutex<KeyVersions>,
    /// Where large batches are inflated, over all partitions.
    pub inflaters: Pool,
    /// Bytes that may still wait for drivers, over all partitions.
    pub room: Arc<Semaphore>,
    /// All of it.
    pub room_max: u32,
    pub contact: Contact,
    pub metadata: broker_metadata::Handle,
    pub space: super::space::Space,
}

/// Role and watermark, published by the driver.
#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    pub role: Role,
    pub leader: Option<BrokerId>,
    pub leader_epoch: Epoch,
    pub partition_epoch: i32,
    pub replicas: Vec<BrokerId>,
    pub isr: Vec<BrokerId>,
    /// This replica is among them.
    pub in_sync: bool,
    pub min_isr: usize,
    pub high_watermark: Offset,
    pub readable_end: Offset,
    pub last_stable_offset: Offset,
    pub undecided: Option<Open>,
    /// Batches that consumers are not to see lie below.
    pub hidden_upto: Offset,
    pub held: u64,
    pub watermark_settled: bool,
}

impl Shared {
    /// Read it after the local start: it then covers all that this replica has deleted by itself.
    pub(super) fn tier(&self) -> Option<Tier> {
        self.tier.load().as_deref().copied()
    }

    /// The start that clients see.
    pub(super) fn log_start(&self) -> Offset {
        let local_start = self.reader.start_offset();
        self.tier().map_or(local_start, |tier| tier.start)
    }
}

impl Handle {
    pub fn partition(&self) -> TopicPartition {
        self.0.partition
    }

    /// `None` unless the partition is tiered.
    pub fn tier(&self) -> Option<Tier> {
        self.0.tier()
    }

    /// On the leader of a tiered partition: the end up to which slabs are due now.
    ///
    /// Local retention or a tight disk waits for them, or the store lacks too many bytes or too old ones.
    pub fn upload_due(&self) -> Option<Offset> {
        let stored = self.tier()?.end();
        let due = Offset(self.0.upload_due.load(Ordering::Relaxed));
        (due > stored).then_some(due)
    }

    /// The same replica, not only one of the same partition.
    pub(super) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub fn status(&self) -> Status {
        let now = self.0.snapshot.read().clone();
        let log_start = self.0.log_start();
        Status {
            role: now.role,
            leader: now.leader,
            leader_epoch: now.leader_epoch,
            partition_epoch: now.partition_epoch,
            log_start,
            local_start: self.0.reader.start_offset().max(log_start),
            high_watermark: now.high_watermark,
            readable_end: now.readable_end,
            last_stable_offset: now.last_stable_offset,
            undecided: now.undecided,
            log_end: self.0.reader.end_offset(),
            replicas: now.replicas,
            isr: now.isr,
            min_isr: now.min_isr,
            size_bytes: self.0.reader.size_bytes(),
            held: now.held,
            watermark_settled: now.watermark_settled,
        }
    }

    /// Appends one batch and waits as its `acks` say.
    ///
    /// # Errors
    /// See [`AppendError`]; only where a variant says so may the batch have been written.
    pub fn append(&self, append: Append) -> impl Future<Output = Result<Appended, AppendError>> {
        self.append_after(Vec::new(), append, None)
    }

    /// As [`Self::append`], unless `inspector` objects to the records.
    pub fn append_inspected(
        &self,
        append: Append,
        inspector: Option<Arc<dyn Inspect>>,
    ) -> impl Future<Output = Result<Appended, AppendError>> {
        self.append_after(Vec::new(), append, inspector)
    }

    /// Appends the batches of the coordinator that owns this partition, all or none, and waits for the ISR.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub async fn append_own(
        &self,
        mut batches: Vec<Bytes>,
        timeout: std::time::Duration,
    ) -> Result<(), AppendError> {
        let own = |batches| Append {
            batches,
            acks: Acks::All,
            timeout,
            origin: Origin::Coordinator,
        };
        let Some(last) = batches.pop() else {
            return Ok(());
        };
        let mut preceding = Vec::with_capacity(batches.len());
        for batch in batches {
            preceding.push(self.check(&own(batch), None).await?.batch);
        }
        self.append_after(preceding, own(last), None)
            .await
            .map(drop)
    }

    /// Whether the producer has a transaction open in this partition with this epoch.
    pub fn is_in_transaction(&self, producer: Producer) -> bool {
        let open = self.0.open.read();
        open.get(&producer.id)
            .is_some_and(|open| open.producer == producer)
    }

    async fn append_after(
        &self,
        preceding: Vec<Batch>,
        append: Append,
        inspector: Inspector,
    ) -> Result<Appended, AppendError> {
        let (leader, epoch, role) = self.leadership();
        let leads = role == Role::Leader;
        let elsewhere = AppendError::NotLeader { leader, epoch };
        // The driver has to hear of a producer's batch before it refuses the ones behind it, however it
        // comes to lead meanwhile.
        let is_idempotent = Header::parse(&append.batches).is_ok_and(|h| h.is_idempotent());
        if !leads && !is_idempotent {
            return Err(elsewhere);
        }
        // Each retry of such a batch would be stored again, for as long as the outage lasts.
        let in_sync = || self.0.snapshot.read().isr.clone();
        if !is_idempotent && self.0.contact.refuses_writes(in_sync).await {
            return Err(AppendError::CutOff);
        }
        // Appends reach the driver in the order they came, however long each takes to check.
        let turn = self.0.turn.lock().await;
        let checked = self.check(&append, inspector).await;
        // What is wrong with a batch is for its leader to say.
        let checking::Passed {
            batch,
            log_append_time,
            judged_in,
        } = checked.map_err(|e| if leads { e } else { elsewhere })?;
        let weight = u32::try_from(batch.bytes.len()).unwrap_or(u32::MAX);
        let permit = self
            .0
            .room
            .clone()
            .acquire_many_owned(weight.min(self.0.room_max))
            .await
            .map_err(|_| AppendError::Stopping)?;
        let (answer, answered) = oneshot::channel();
        self.0.mailbox.send(Job::Append {
            partition: self.0.partition,
            preceding,
            batch,
            acks: append.acks,
            timeout: append.timeout,
            log_append_time,
            origin: append.origin,
            judged_in,
            answer,
            permit,
        });
        drop(turn);
        let cut_off = async {
            if append.acks == Acks::All {
                let in_sync = self.0.snapshot.read().isr.clone();
                self.0.contact.lost(&in_sync).await;
            } else {
                std::future::pending().await
            }
        };
        let answer = tokio::select! {
            biased;
            answer = answered => answer.unwrap_or(Err(AppendError::Stopping)),
            () = cut_off => Err(AppendError::CutOff),
        };
        if answer.is_ok() && self.0.tier.load().is_some() {
            Box::pin(self.note_versions(epoch)).await;
        }
        match answer {
            // These errors end a producer. The batches that this log lacks may be in that of an unknown successor.
            Err(
                AppendError::OutOfOrderSequence { .. }
                | AppendError::NotInTransaction
                | AppendError::TransactionOpen,
            ) if !Box::pin(self.still_leads(epoch)).await => Err(AppendError::CutOff),
            answer => answer,
        }
    }

    /// Asks the quorum. A broker that has just returned hears the others, and does not yet know what they have decided.
    async fn still_leads(&self, epoch: Epoch) -> bool {
        !self.is_cut_off() && (self.0.metadata.leadership().await).covers(self.0.partition, epoch)
    }

    /// Reads whole batches. Never waits for appends, but may wait for the disk: see
    /// [`super::Roster::readers`]. Never waits for the object store: see [`ReadError::Loading`].
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn read(&self, read: Read) -> Result<ReadData, ReadError> {
        let reader = &self.0.reader;
        self.read_by(read, |_, limit| {
            crate::large_read::fetch_blocking(commitlog::FetchOptions::default(), |options| {
                reader.fetch(read.offset, limit, read.max_bytes, options)
            })
        })
    }

    /// As [`Self::read`], with the batches that `fetch` finds below the limit that it is given.
    pub(super) fn read_by(
        &self,
        read: Read,
        fetch: impl FnOnce(&Snapshot, Offset) -> Result<Fetched, commitlog::Error>,
    ) -> Result<ReadData, ReadError> {
        let now = self.0.snapshot.read().clone();
        let fetch = |limit| fetch(&now, limit);
        let outcome = self.noting(read::read(&self.0, &now, &read, fetch));
        let outcome = outcome.or_else(|refusal| {
            let found = self.find_stored(&now, &read, refusal)?;
            self.read_stored(found, &read)
        });
        outcome.map_err(|error| self.unless_succeeded(&now, &read, error))
    }

    /// As [`Self::read`] from memory alone; `None` when the disk would be asked, or tiered batches would be copied.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn read_cached(&self, read: Read) -> Result<Option<ReadData>, ReadError> {
        let now = self.0.snapshot.read().clone();
        let outcome = read::read_cached(&self.0, &now, &read).or_else(|refusal| {
            match self.find_stored(&now, &read, refusal)? {
                Found::Nothing(data) => Ok(Some(data)),
                Found::Loaded(_) => Ok(None),
            }
        });
        outcome.map_err(|error| self.unless_succeeded(&now, &read, error))
    }

    /// What a leader's log has not may be in that of a successor that it has not heard of.
    fn unless_succeeded(&self, now: &Snapshot, read: &Read, error: ReadError) -> ReadError {
        let epoch = now.leader_epoch;
        match error {
            ReadError::OffsetOutOfRange { start, end }
                if now.role == Role::Leader && read.offset >= start =>
            {
                if self.is_cut_off_as(now) {
                    let leader = None;
                    return ReadError::NotLeader { leader, epoch };
                }
                ReadError::Beyond { epoch, start, end }
            }
            error => error,
        }
    }

    /// Whether this replica leads as far as it knows, and would not be told if another did.
    pub fn is_cut_off(&self) -> bool {
        let now = self.0.snapshot.read().clone();
        self.is_cut_off_as(&now)
    }

    /// Whether a successor that this broker has not heard of may have later records.
    pub fn may_lack_end(&self) -> bool {
        self.is_cut_off() || self.0.contact.is_catching_up()
    }

    fn is_cut_off_as(&self, now: &Snapshot) -> bool {
        now.role == Role::Leader && self.0.contact.is_lost(&now.isr)
    }

    /// Follows the ends of the log; a fetch long poll waits on it.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    /// The first local record with a timestamp of `timestamp` (milliseconds since 1970) or later. May wait for
    /// the disk. A tiered partition needs [`Self::search_time`].
    ///
    /// # Errors
    /// [`ReadError::Storage`].
    pub fn offset_for_time(&self, timestamp: i64) -> Result<Option<TimedOffset>, ReadError> {
        self.noting(read::offset_for_time(&self.0, timestamp))
    }

    /// The local record with the newest timestamp. May wait for the disk. A tiered partition needs [`Self::search_newest`].
    ///
    /// # Errors
    /// [`ReadError::Storage`].
    pub fn max_timestamp(&self) -> Result<Option<TimedOffset>, ReadError> {
        let waits_from =
            (self.delivery_delay_ms() > 0).then(|| self.0.snapshot.read().readable_end);
        self.noting(read::max_timestamp(&self.0, waits_from))
    }

    /// Milliseconds from append until consumers can read a record.
    pub fn delivery_delay_ms(&self) -> i64 {
        self.0.settings.load().topic().delivery_delay_ms
    }

    /// For how long, and up to how many bytes, readable records are kept. `None` is no limit.
    pub fn retention(&self) -> (Option<i64>, Option<u64>) {
        let settings = self.0.settings.load();
        let topic = settings.topic();
        (
            topic.retention_ms.filter(|_| topic.delete),
            topic.retention_bytes.filter(|_| topic.delete),
        )
    }

    /// The offset below which retention wants to delete records, if the topic's retention is guarded.
    ///
    /// A group may have parked such records. The leader keeps them until [`Self::release_retention`], and its followers
    /// take over its start. A replica on a full disk does not wait.
    pub fn retention_due(&self) -> Option<Offset> {
        let due = Offset(self.0.retention_due.load(Ordering::Relaxed));
        (due > self.0.log_start()).then_some(due)
    }

    pub(super) fn is_disk_short(&self) -> bool {
        self.0.space.is_short()
    }

    /// Lets retention delete records below `below`, at once.
    pub fn release_retention(&self, below: Offset) {
        let partition = self.0.partition;
        self.0
            .mailbox
            .send(Job::ReleaseRetention { partition, below });
    }

    /// The largest epoch at or below `asked` and its end; (-1, -1) when `asked` is not known here.
    pub fn epoch_end(&self, asked: Epoch) -> (Epoch, Offset) {
        let (_, current, _) = self.leadership();
        replica::epoch_end(&self.0.reader, current, asked)
    }

    /// Epoch of the records at `offset`; `None` when it is not known here.
    pub fn epoch_at(&self, offset: Offset) -> Option<Epoch> {
        self.0.reader.epoch_at(offset)
    }

    /// True when records may be deleted: the topic's `cleanup.policy` has `delete`.
    pub fn deletes(&self) -> bool {
        self.0.settings.load().topic().delete
    }

    /// Deletes records below `before`, at most those that consumers can read. Answers the new start.
    /// Followers are told at once: see [`Self::deleted_in_sync`]. A tiered partition's start moves through the metadata.
    ///
    /// # Errors
    /// See [`DeleteError`].
    pub async fn delete_records(&self, before: Offset) -> Result<Offset, DeleteError> {
        let (answer, answered) = oneshot::channel();
        self.0.mailbox.send(Job::DeleteRecords {
            partition: self.0.partition,
            before,
            answer,
        });
        match answered.await.unwrap_or(Err(DeleteError::Stopping))? {
            Deletion::Done(start) => Ok(start),
            Deletion::Tiered(trim) => self.0.keeper.trim(self, trim).await,
        }
    }

    /// Waits until no in-sync follower has a record below `start`: none of them could bring it back as the next
    /// leader (KIP-107). Who asks bounds the wait.
    ///
    /// # Errors
    /// [`DeleteError::NotLeader`] when this replica ceases to lead before.
    pub async fn deleted_in_sync(&self, start: Offset) -> Result<(), DeleteError> {
        loop {
            let changed = self.0.nearby.starts_changed.notified();
            let now = self.0.snapshot.read().clone();
            let (leader, epoch) = (now.leader, now.leader_epoch);
            if now.role != Role::Leader {
                return Err(DeleteError::NotLeader { leader, epoch });
            }
            let has_deleted = |id: &BrokerId| {
                Some(*id) == leader || self.0.nearby.start_of(*id, epoch) >= Some(start)
            };
            // Every later leader takes a tiered partition's start from the metadata.
            let is_trimmed = self.tier().is_some_and(|tier| tier.start >= start);
            if is_trimmed || now.isr.iter().all(has_deleted) {
                return Ok(());
            }
            changed.await;
        }
    }

    /// On a leader: the lowest log start among the in-sync replicas; -1 while a follower has not reported its own.
    pub fn low_watermark(&self) -> Offset {
        if let Some(tier) = self.tier() {
            return tier.start;
        }
        let now = self.0.snapshot.read().clone();
        let followers = now.isr.iter().filter(|id| Some(**id) != now.leader);
        followers
            .map(|id| self.0.nearby.start_of(*id, now.leader_epoch))
            .map(|start| start.unwrap_or(Offset::UNKNOWN))
            .fold(self.0.reader.start_offset(), Offset::min)
    }

    /// The idempotent producers that this replica remembers, by id. `None` when the replica is closed.
    pub async fn producers(&self) -> Option<Vec<ActiveProducer>> {
        let (answer, answered) = oneshot::channel();
        self.0.mailbox.send(Job::DescribeProducers {
            partition: self.0.partition,
            answer,
        });
        answered.await.ok()
    }

    /// Has the driver look where a reader found the log damaged: another replica may have it whole.
    pub(super) fn suspect(&self, offset: Offset) {
        if !self.0.suspected.swap(true, Ordering::AcqRel) {
            self.0.mailbox.send(Job::Suspected {
                partition: self.0.partition,
                offset,
            });
        }
    }

    pub(super) fn noting<T>(&self, read: Result<T, ReadError>) -> Result<T, ReadError> {
        if let Err(ReadError::Damaged { offset, .. }) = &read {
            self.suspect(*offset);
        }
        read
    }

    fn leadership(&self) -> (Option<BrokerId>, Epoch, Role) {
        let now = self.0.snapshot.read();
        (now.leader, now.leader_epoch, now.role)
    }
}
