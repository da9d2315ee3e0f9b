//! The partitions of topics, internal topics and streams. A chunk is whole batches, exactly as followers copy them.
//!
//! A log in the store is one history. Leader epochs tell where an unclean election has replaced records, and gaps in
//! the offsets tell where compaction has removed some. Neither is ever joined to what was uploaded before.
//! A tiered partition is the exception: its slabs are the log, and they are never replaced.

mod chunks;
mod layout;
mod mending;
mod pace;
mod resume;
mod slabs;
#[cfg(test)]
mod tests;
mod tiered;
mod upload;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use archive::{Covered, Manifest, Parcels, Position, Slabs};
use broker_partition::backup::{Backup, Noted};
use broker_partition::tier::Stores;
use broker_partition::{Handle, ReadError, Roster};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use machine::metadata::tier::Tier;
use model::archive::LogKey;
use model::{Epoch, Offset, TopicPartition};
use parking_lot::Mutex;

pub(crate) use self::layout::{Inherited, commits, layout, layout_as};
pub(crate) use self::tiered::Tiers;
use super::{Consolidated, Error, Source, Task};

/// The time that all new leaders together get to learn how far their predecessors had committed.
const SETTLE_TIMEOUT: Duration = Duration::from_millis(250);

struct Partitions {
    backup: Arc<Backup>,
    stores: Stores,
    /// The latest cut, and the leaders at it.
    noted: Mutex<(u64, HashMap<TopicPartition, Noted>)>,
}

/// Leaders keep the records that the store lacks until the result is dropped.
pub(crate) fn source(roster: Roster, stores: Stores) -> impl Source {
    Partitions {
        backup: Arc::new(Backup::begin(roster)),
        stores,
        noted: Mutex::default(),
    }
}

impl Source for Partitions {
    fn has(&self, log: LogKey) -> bool {
        partition(log).is_ok()
    }

    fn note(&self, cut: u64, _: Arc<Image>) -> BoxFuture<'_, Vec<(Position, Option<Epoch>)>> {
        Box::pin(async move {
            if !self.backup.pass(cut).await {
                return Vec::new();
            }
            let backup = Arc::clone(&self.backup);
            let look = tokio::task::spawn_blocking(move || Leaders::at(&backup, cut));
            let mut leaders = look.await.unwrap_or_default();
            leaders.settle().await;
            *self.noted.lock() = (cut, leaders.noted);
            leaders.positions
        })
    }

    fn upload<'a>(
        &'a self,
        cut: u64,
        task: &'a Task,
        to: &'a mut Parcels,
    ) -> BoxFuture<'a, Result<Covered, Error>> {
        Box::pin(async move {
            let partition = partition(task.position.log)?;
            let noted = {
                let (latest, noted) = &*self.noted.lock();
                noted.get(&partition).copied().filter(|_| *latest == cut)
            };
            let log = noted.and_then(|noted| self.backup.excerpt(partition, Some(noted)));
            upload::upload(log.ok_or(Error::Changed)?, task, to).await
        })
    }

    fn release(&self, cut: u64) {
        let mut noted = self.noted.lock();
        if noted.0 == cut {
            noted.1 = HashMap::new();
        }
    }

    fn stored(&self, ends: &[(LogKey, i64)]) {
        for (log, end) in ends {
            if let Ok(partition) = partition(*log) {
                self.backup.stored(partition, Offset(*end));
            }
        }
    }

    fn consolidate<'a>(
        &'a self,
        log: LogKey,
        end: i64,
        before: Option<&'a Manifest>,
        to: &'a Slabs,
    ) -> BoxFuture<'a, Result<Option<Consolidated>, Error>> {
        Box::pin(async move {
            let log = self.backup.excerpt(partition(log)?, None);
            let log = log.ok_or(Error::Changed)?;
            let leader_epoch = Some(log.noted().leader_epoch);
            let job = slabs::Job {
                log,
                to,
                stores: &self.stores,
                pace: None,
                producers_expire_ms: self.backup.producers_expire_ms(),
            };
            let before = before.map_or(&[][..], |before| &before.slabs);
            let slabs = job.run(before, Offset(end)).await?;
            Ok(slabs.map(|slabs| Consolidated {
                slabs,
                leader_epoch,
            }))
        })
    }
}

/// The replicas that led at a cut.
#[derive(Default)]
struct Leaders {
    positions: Vec<(Position, Option<Epoch>)>,
    noted: HashMap<TopicPartition, Noted>,
    unsettled: Vec<(Handle, Noted)>,
}

impl Leaders {
    fn at(backup: &Backup, cut: u64) -> Self {
        let mut leaders = Self::default();
        for (replica, noted) in backup.leaders_at(cut) {
            leaders.add(replica, noted);
        }
        leaders
    }

    fn add(&mut self, replica: Handle, noted: Noted) {
        if is_unsettled(&replica, noted) {
            self.unsettled.push((replica, noted));
        } else if let Some(position) = position(&replica, noted) {
            self.positions.push((position, Some(noted.leader_epoch)));
            self.noted.insert(replica.partition(), noted);
        }
    }

    async fn settle(&mut self) {
        let deadline = tokio::time::Instant::now() + SETTLE_TIMEOUT;
        for (replica, noted) in std::mem::take(&mut self.unsettled) {
            let mut progress = replica.progress();
            let settled = async {
                while is_unsettled(&replica, noted) && progress.changed().await.is_ok() {}
            };
            let _late = tokio::time::timeout_at(deadline, settled).await;
            self.add(replica, noted);
        }
    }
}

fn is_unsettled(replica: &Handle, noted: Noted) -> bool {
    let commitment = replica.commitment(noted.leader_epoch);
    commitment.is_some_and(|of| !of.is_settled)
}

/// The committed part of what the log had at the cut. The high watermark is read after the cut, so it covers every record
/// that a client had seen before.
fn position(replica: &Handle, noted: Noted) -> Option<Position> {
    let committed = replica.commitment(noted.leader_epoch)?.high_watermark;
    // Slabs have only committed records, which a new leader may not know yet.
    let tiered = noted.tier.map_or(committed, |tier| tier.end());
    let end = noted.end.min(committed.max(tiered));
    let start = noted
        .tier
        .map_or(noted.start, |of| of.start.max(noted.start));
    let hidden_from = noted.has_hidden.then(|| noted.start.0.to_be_bytes());
    let epoch = match end > noted.start {
        true => replica.epoch_at(Offset(end.0 - 1))?,
        false => Epoch::UNKNOWN,
    };
    // Only a follower truncates, so that epoch was read from this leader's log.
    replica.commitment(noted.leader_epoch)?;
    Some(Position {
        log: LogKey::Partition(replica.partition()),
        start: start.0,
        end: end.0,
        epoch: epoch.0.into(),
        state: hidden_from.map_or_else(Bytes::new, |from| Bytes::copy_from_slice(&from)),
        has_base: noted.is_compacted,
    })
}

/// A noted position as the metadata at the cut have it. `tier` is from these, and a leader may know of an earlier one.
///
/// `None` if the position ends before the slabs do. That leader has not caught up with the metadata.
pub(crate) fn at_cut(mut position: Position, tier: Option<Tier>) -> Option<Position> {
    let Some(tier) = tier else {
        if partition(position.log).is_ok() {
            position.state = Bytes::new();
        }
        return Some(position);
    };
    // The local log may begin at its end, and then has no epoch.
    let last = tier.manifest.filter(|of| of.end == position.end);
    (position.end >= tier.end().0).then(|| Position {
        start: tier.start.0,
        epoch: last.map_or(position.epoch, |of| of.epoch),
        has_base: false,
        ..position
    })
}

fn partition(log: LogKey) -> Result<TopicPartition, Error> {
    match log {
        LogKey::Partition(partition) => Ok(partition),
        _ => Err(Error::Changed),
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Storage(why) | ReadError::Damaged { why, .. } => Self::Disk(why),
            _ => Self::Changed,
        }
    }
}
