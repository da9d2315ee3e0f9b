//! The next manifest of a tiered partition.
//!
//! Its slabs may be the only copy of their records. So a manifest grows at its end, and loses only slabs below the log's
//! start. A slab is replaced by nothing but the same records.

use archive::{Slab, Slabs};
use broker_partition::Roster;
use broker_partition::backup::Excerpt;
use broker_partition::tier::{Stores, Summary};
use model::{Offset, TopicPartition};

use super::chunks::Preceded;
use super::pace::Pace;
use super::resume::History;
use super::slabs::{self, Job};
use crate::source::{Consolidated, Error, SLAB_BYTES};

/// One step copies inherited slabs up to this size or this number. New slabs of the partition wait meanwhile.
const STEP_BYTES: u64 = SLAB_BYTES;
const STEP_SLABS: usize = 64;

/// The tiered partitions of this broker. Unlike a backup's source, it does not make retention wait for points.
pub(crate) struct Tiers {
    roster: Roster,
    stores: Stores,
    pace: Pace,
}

impl Tiers {
    pub(crate) fn new(roster: Roster, stores: Stores) -> Self {
        let rates = roster.clone();
        Self {
            roster,
            stores,
            pace: Pace::new(move || rates.tier_rates().0),
        }
    }

    pub(crate) fn roster(&self) -> &Roster {
        &self.roster
    }

    pub(crate) fn stores(&self) -> &Stores {
        &self.stores
    }

    pub(super) fn pace(&self) -> &Pace {
        &self.pace
    }

    /// A job on the log that this broker leads.
    pub(super) fn job<'a>(
        &'a self,
        partition: TopicPartition,
        to: &'a Slabs,
    ) -> Result<Job<'a>, Error> {
        Ok(Job {
            log: self.log(partition)?,
            to,
            stores: &self.stores,
            pace: Some(&self.pace),
            producers_expire_ms: self.roster.producers_expire_ms(),
        })
    }

    /// The end up to which the leader wants slabs now.
    pub(crate) fn due(&self, partition: TopicPartition) -> Option<Offset> {
        self.roster.get(partition)?.upload_due()
    }

    /// About the size of the committed records from `from` on.
    pub(crate) async fn bytes_from(&self, partition: TopicPartition, from: Offset) -> Option<u64> {
        let log = self.log(partition).ok()?;
        let range = from.max(log.noted().start)..log.commitment().ok()?.high_watermark;
        log.size_bytes(range).await.ok()
    }

    /// Drops the slabs below `start`, and adds one if they end before `wanted`. `None` if nothing changes.
    pub(crate) async fn extend(
        &self,
        (partition, start): (TopicPartition, Offset),
        before: &[Slab],
        wanted: Offset,
        to: &Slabs,
    ) -> Result<Option<Consolidated>, Error> {
        let job = self.job(partition, to)?;
        let leader_epoch = Some(job.log.noted().leader_epoch);
        let mut slabs = retained(before, start).to_vec();
        let end = slabs.last().map_or(start, |last| Offset(last.to));
        if end < wanted {
            let next = self.next(job, (partition, &slabs), end).await?;
            slabs.extend(next);
        }
        let is_changed = slabs != before && !slabs.is_empty();
        Ok(is_changed.then_some(Consolidated {
            slabs,
            leader_epoch,
        }))
    }

    /// The slab that follows `slabs`, which end at `end`. Without a slab, that is the log's start.
    async fn next(
        &self,
        mut job: Job<'_>,
        (partition, slabs): (TopicPartition, &[Slab]),
        end: Offset,
    ) -> Result<Option<Slab>, Error> {
        let last = slabs.last();
        job.log.keep_from(end);
        let (epochs, start) = job.log.epochs()?;
        let history = History { epochs, start };
        let range = end.max(start)..job.log.commitment()?.stable_end;
        // Without a slab the leader first moves the log's start to its local one.
        if range.is_empty() || (last.is_none() && start > end) {
            return Ok(None);
        }
        let mut carried = Summary::default();
        if let Some(last) = last {
            if end > start && history.epoch_before(last.to)? != last.epoch {
                return Err(Error::Disjoint(format!(
                    "the leader's records before offset {end} are not those in the store; move the leadership to another replica"
                )));
            }
            // After a hole, the footers list only the producers that write again.
            if start <= end {
                let remote = self.roster.remote();
                carried = remote.summary(partition, slabs, Some(&job.log)).await?;
            }
        }
        let (bytes_max, _) = self.pace.sizes((SLAB_BYTES, 0));
        job.to.allow_for(self.pace.allowance(2 * bytes_max));
        let slab = job.slab(&history, range, Preceded::Tiered, &mut carried);
        Ok(Some(slab.await?))
    }

    /// Copies some slabs of other timelines into that of `to`. It begins with the newest, which retention keeps longest.
    ///
    /// A damaged slab stays as it is. Its error is returned only if no other slab could be copied.
    pub(crate) async fn adopt(
        &self,
        (partition, start): (TopicPartition, Offset),
        before: &[Slab],
        to: &Slabs,
    ) -> Result<Consolidated, Error> {
        let leader_epoch = Some(self.log(partition)?.noted().leader_epoch);
        let mut slabs = retained(before, start).to_vec();
        let timeline = to.timeline();
        let is_inherited = |at: &usize| {
            slabs
                .get(*at)
                .is_some_and(|of| of.object.timeline != timeline)
        };
        let inherited: Vec<usize> = (0..slabs.len()).rev().filter(is_inherited).collect();
        let (mut bytes, mut copied, mut damage) = (0, 0, None);
        let (step_bytes, _) = self.pace.sizes((STEP_BYTES, 0));
        let largest = slabs.iter().map(|slab| slab.bytes).max().unwrap_or(0);
        to.allow_for(self.pace.allowance(step_bytes + largest));
        for at in inherited {
            let has_room = bytes < step_bytes && copied < STEP_SLABS;
            let Some(slab) = slabs.get_mut(at).filter(|_| has_room) else {
                break;
            };
            match slabs::copy(&self.stores, slab, to, &self.pace).await {
                Ok(copy) => (*slab, bytes, copied) = (copy, bytes + copy.bytes, copied + 1),
                Err(error) if error.is_damage() => {
                    let (remote, offsets) =
                        (self.roster.remote(), Offset(slab.from)..Offset(slab.to));
                    remote.note_unreadable(partition, offsets, &error);
                    damage = damage.or(Some(error));
                }
                Err(error) => return Err(error.into()),
            }
        }
        match damage {
            Some(error) if copied == 0 => Err(error.into()),
            _ => Ok(Consolidated {
                slabs,
                leader_epoch,
            }),
        }
    }

    fn log(&self, partition: TopicPartition) -> Result<Excerpt, Error> {
        self.roster.excerpt(partition).ok_or(Error::Changed)
    }
}

/// The slabs that a log with this start needs. The slab before a hole stays, so that a manifest never begins too late.
pub(super) fn retained(slabs: &[Slab], start: Offset) -> &[Slab] {
    let begun = slabs.partition_point(|slab| slab.from <= start.0);
    let has_records = slabs.last().is_some_and(|last| last.to > start.0);
    let kept = slabs.get(begun.saturating_sub(1)..).filter(|_| has_records);
    kept.unwrap_or_default()
}
