//! The partitions' part of a backup: leaders note their logs at a cut, and keep the records that the store lacks.
//!
//! A replica is noted by whoever comes first after the cut: its driver, before it changes the replica, or the backup. So a
//! cut costs a driver nothing for an idle partition.

mod excerpt;
mod followed;
mod restoration;

use std::sync::atomic::{AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use machine::metadata::tier::Tier;
use model::{Epoch, Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::oneshot;

pub use self::excerpt::Excerpt;
pub use self::followed::Followed;
pub use self::restoration::Restoration;
use crate::driver::{Job, Mailbox};
use crate::handle::Shared;
use crate::space::Space;
use crate::tier::Checks;
use crate::tuning::Tuning;
use crate::{Handle, Role, Roster};

/// The replicas of a broker that is backed up. Leaders keep their records for the store until this is dropped.
#[derive(Debug)]
pub struct Backup {
    roster: Roster,
}

/// A leader's log at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Noted {
    pub leader_epoch: Epoch,
    /// Of the local log.
    pub start: Offset,
    pub end: Offset,
    /// The topic's `cleanup.policy` has `compact`.
    pub is_compacted: bool,
    pub tier: Option<Tier>,
    /// The local log has delayed batches.
    pub has_hidden: bool,
    /// See [`Pins::rewrites`].
    rewrites: u64,
}

/// How far a leader's records are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Commitment {
    pub high_watermark: Offset,
    /// The last stable offset, without regard to the topic's delivery delay.
    pub stable_end: Offset,
    /// See [`crate::Status::watermark_settled`].
    pub is_settled: bool,
}

/// What all replicas of a broker share for a backup.
#[derive(Debug)]
pub(crate) struct Host {
    drivers: Vec<Mailbox>,
    pub(crate) tuning: Arc<Tuning>,
    /// The number of [`Backup`]s.
    backups: AtomicUsize,
    space: OnceLock<Space>,
}

/// What a backup and the driver share of one replica.
#[derive(Debug, Default)]
pub(crate) struct Pins {
    /// The latest cut at which the replica was noted. A follower has no [`Noted`].
    noted: Mutex<(u64, Option<Noted>)>,
    /// The store has the log below this offset.
    stored: AtomicI64,
    /// The first offset that each [`Excerpt`] needs.
    excerpts: Mutex<Vec<Offset>>,
    /// Raised before and after compaction replaces segments, so it is odd meanwhile.
    rewrites: AtomicU64,
    /// An upload has found that compaction removed records below this offset.
    compacted_below: AtomicI64,
    pub(crate) checks: Checks,
}

impl Backup {
    pub fn begin(roster: Roster) -> Self {
        roster.backup().backups.fetch_add(1, Ordering::Relaxed);
        Self { roster }
    }

    /// Has every driver finish the work that it began before the cut. False if one has stopped, or has met a later cut.
    pub async fn pass(&self, cut: u64) -> bool {
        let ask = |driver: &Mailbox| {
            let (answer, answered) = oneshot::channel();
            driver.send(Job::Pass { answer });
            answered
        };
        let passed = futures::future::join_all(self.roster.backup().drivers.iter().map(ask)).await;
        passed.into_iter().all(|passed| passed == Ok(cut))
    }

    /// The replicas that led at the cut. Call it after [`Self::pass`].
    pub fn leaders_at(&self, cut: u64) -> Vec<(Handle, Noted)> {
        let noted = |(_, replica): (_, Handle)| replica.0.note(cut).map(|noted| (replica, noted));
        self.roster.all().into_iter().filter_map(noted).collect()
    }

    /// The log of a partition, if this broker still leads it as it did at `noted`. Without that, as it leads it now.
    pub fn excerpt(&self, partition: TopicPartition, noted: Option<Noted>) -> Option<Excerpt> {
        let replica = self.roster.get(partition)?;
        let noted = noted.or_else(|| replica.0.as_leader())?;
        replica.commitment(noted.leader_epoch)?;
        Some(Excerpt::new(replica, noted, self.roster.readers().clone()))
    }

    /// Lets retention and compaction go up to `end`.
    pub fn stored(&self, partition: TopicPartition, end: Offset) {
        if let Some(replica) = self.roster.get(partition) {
            replica.0.pins.stored.store(end.0, Ordering::Relaxed);
        }
    }

    /// `producer.id.expiration.ms`.
    pub fn producers_expire_ms(&self) -> i64 {
        self.roster.producers_expire_ms()
    }
}

impl Roster {
    /// Whether producers will soon be refused for lack of disk space.
    pub fn is_disk_tight(&self) -> bool {
        self.backup().space.get().is_some_and(Space::is_tight)
    }

    /// The log of a partition that this broker leads. Without a [`Backup`], retention waits for no point.
    pub fn excerpt(&self, partition: TopicPartition) -> Option<Excerpt> {
        let replica = self.get(partition)?;
        let noted = replica.0.as_leader()?;
        Some(Excerpt::new(replica, noted, self.readers().clone()))
    }

    /// `producer.id.expiration.ms`.
    pub fn producers_expire_ms(&self) -> i64 {
        self.backup().tuning.producers_expire_ms()
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        self.roster.backup().backups.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Host {
    pub(crate) fn new(drivers: Vec<Mailbox>, tuning: Arc<Tuning>) -> Self {
        Self {
            drivers,
            tuning,
            backups: AtomicUsize::new(0),
            space: OnceLock::new(),
        }
    }

    pub(crate) fn watch(&self, space: &Space) {
        self.space.get_or_init(|| space.clone());
    }

    pub(crate) fn is_on(&self) -> bool {
        self.backups.load(Ordering::Relaxed) > 0
    }
}

impl Pins {
    /// The first offset that the backup still needs.
    pub(crate) fn first_needed(&self) -> Offset {
        let stored = Offset(self.stored.load(Ordering::Relaxed));
        let excerpts = self.excerpts.lock();
        excerpts.iter().copied().fold(stored, Offset::min)
    }

    /// The first offset that an upload is reading.
    pub(crate) fn first_read(&self) -> Option<Offset> {
        self.excerpts.lock().iter().copied().min()
    }

    /// The log was truncated, so other records will get the offsets from `end` on.
    pub(crate) fn truncated(&self, end: Offset) {
        self.stored.fetch_min(end.0, Ordering::Relaxed);
        self.compacted_below.fetch_min(end.0, Ordering::Relaxed);
    }

    pub(crate) fn rewrite<T>(&self, replace_segments: impl FnOnce() -> T) -> T {
        self.rewrites.fetch_add(1, Ordering::SeqCst);
        let outcome = replace_segments();
        self.rewrites.fetch_add(1, Ordering::SeqCst);
        outcome
    }
}

impl Shared {
    /// The leader's log at the cut. The driver calls it before its first change of the replica after each cut.
    pub(crate) fn note(&self, cut: u64) -> Option<Noted> {
        let mut noted = self.pins.noted.lock();
        if noted.0 < cut {
            *noted = (cut, self.as_leader());
        }
        noted.1.filter(|_| noted.0 == cut)
    }

    fn as_leader(&self) -> Option<Noted> {
        let now = self.snapshot.read();
        (now.role == Role::Leader).then(|| Noted {
            leader_epoch: now.leader_epoch,
            start: self.reader.start_offset(),
            end: self.reader.end_offset(),
            is_compacted: self.settings.load().topic().compact && self.tier().is_none(),
            tier: self.tier(),
            has_hidden: now.hidden_upto > self.reader.start_offset(),
            rewrites: self.pins.rewrites.load(Ordering::SeqCst),
        })
    }
}

impl Handle {
    /// `None` unless this replica leads in that epoch.
    pub fn commitment(&self, leader_epoch: Epoch) -> Option<Commitment> {
        let now = self.0.snapshot.read();
        let undecided = now.undecided.map(|open| open.first_offset);
        (now.role == Role::Leader && now.leader_epoch == leader_epoch).then(|| Commitment {
            high_watermark: now.high_watermark,
            stable_end: undecided.map_or(now.high_watermark, |at| at.min(now.high_watermark)),
            is_settled: now.watermark_settled,
        })
    }
}
