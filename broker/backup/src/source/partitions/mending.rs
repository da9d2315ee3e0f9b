//! Finds damage in the objects of a tiered partition, and replaces them from the leader's log or from what is left of them.
//!
//! A missing object may come back, because an unmounted folder looks the same. So a manifest never loses the entry of a slab
//! that may have the only copy of a record.

use std::ops::Range;

use archive::{Block, Chunk, Pauses, Slab, Slabs, sound};
use broker_partition::Handle;
use broker_partition::tier::footer::Extra;
use broker_partition::tier::{Check, Cursor, Summary};
use bytes::{Bytes, BytesMut};
use futures::{StreamExt, stream};
use machine::metadata::archive::HEALING_LEVEL;
use machine::metadata::feature::Level;
use machine::metadata::tier::Tier;
use model::archive::{LogKey, ManifestRef};
use model::batch::txn::Aborted;
use model::{Offset, TopicPartition};

use super::chunks::{Chunks, Preceded};
use super::resume::History;
use super::slabs::{BLOCK_BYTES, Job};
use super::tiered::{Tiers, retained};
use crate::source::{Consolidated, Error, SLAB_BYTES};

/// Blocks that a check reads at once.
const BLOCKS_AHEAD: usize = 2;

/// A failed read of these offsets.
type Unread = (Range<Offset>, archive::Error);

/// One job on the leader of a partition.
struct Mending<'a> {
    tiers: &'a Tiers,
    partition: TopicPartition,
    job: Job<'a>,
    /// The start of the tier.
    start: Offset,
    history: History,
    /// Brokers of lower levels read a slab to the end of its footer, whatever its entry says.
    may_shorten: bool,
}

impl Tiers {
    /// Reads the objects for `check` past all caches. Damage is also noted for the status and for [`Self::mend`].
    pub(crate) async fn check(
        &self,
        replica: &Handle,
        check: &Check,
        pauses: &Pauses,
    ) -> Result<(), archive::Error> {
        let Some(manifest) = replica.tier().and_then(|tier| tier.manifest) else {
            return Err(archive::Error::new("the partition has no tiered record"));
        };
        let read = async {
            let listed = self.stores().manifest(&manifest).await;
            let listed = listed.map_err(|error| (offsets(manifest.start, manifest.end), error))?;
            let slabs = listed.slabs.iter();
            for slab in slabs.filter(|slab| overlaps(&check.offsets, slab.from, slab.to)) {
                self.read_back(slab, check, pauses).await?;
                // A long backlog frees the disk as it goes.
                if Offset(slab.to) < check.offsets.end {
                    replica.pass_check(Offset(slab.to));
                }
            }
            Ok(())
        };
        read.await.map_err(|(lost, error): Unread| {
            let remote = self.roster().remote();
            remote.note_unreadable(replica.partition(), lost, &error);
            error
        })
    }

    async fn read_back(&self, slab: &Slab, check: &Check, pauses: &Pauses) -> Result<(), Unread> {
        let footer = self.stores().footer(slab).await;
        let footer = footer.map_err(|error| (offsets(slab.from, slab.to), error))?;
        let mut blocks = footer.blocks;
        blocks.retain(|block| check.has_content && overlaps(&check.offsets, block.from, block.to));
        let (stores, slab) = (self.stores().clone(), *slab);
        let read = move |block: Block| {
            let (stores, lost) = (stores.clone(), offsets(block.from, block.to.min(slab.to)));
            async move { (stores.block(&slab, &block).await).map_err(|error| (lost, error)) }
        };
        let reads = stream::iter(blocks).map(read);
        let mut chunks = reads.buffered(BLOCKS_AHEAD).boxed();
        while let Some(chunk) = chunks.next().await.transpose()? {
            let pause = pauses(chunk.bytes.len());
            if !pause.is_zero() {
                tokio::time::sleep(pause).await;
            }
        }
        Ok(())
    }

    /// The slabs of the next manifest, in which some of the noted damage is mended. `None` if the manifest stays.
    pub(crate) async fn mend(
        &self,
        (partition, tier): (TopicPartition, Tier),
        level: Level,
        to: &Slabs,
        pauses: &Pauses,
    ) -> Result<Option<Consolidated>, Error> {
        let manifest = tier.manifest.ok_or(Error::Changed)?;
        let listed = sound(self.stores().manifest(&manifest).await)?;
        if listed.is_none() {
            // This needs no log. A new leader may be waiting for the manifest to fill its log.
            let leader_epoch = self
                .roster()
                .get(partition)
                .ok_or(Error::Changed)?
                .status()
                .leader_epoch;
            let store = self.stores().own.as_ref().ok_or(Error::Changed)?;
            let log = LogKey::Partition(partition);
            if let Some(rebuilt) = self.stores().rebuild(log, &manifest).await? {
                tracing::warn!(%partition, object = %manifest.object, "a missing or damaged manifest is rebuilt from its slabs");
                if manifest.object.timeline != to.timeline() {
                    return Ok(Some(Consolidated {
                        slabs: rebuilt.slabs,
                        leader_epoch: Some(leader_epoch),
                    }));
                }
                store.put_back(&manifest, &rebuilt).await?;
                return Ok(None);
            }
        }
        let mut job = self.job(partition, to)?;
        job.log.keep_from(job.log.noted().start);
        // A footer needs the outcome of each transaction in its slab.
        if job.log.commitment()?.stable_end < tier.end() {
            return Err(Error::Changed);
        }
        let leader_epoch = Some(job.log.noted().leader_epoch);
        let (epochs, start) = job.log.epochs()?;
        let mending = Mending {
            tiers: self,
            partition,
            job,
            start: tier.start,
            history: History { epochs, start },
            may_shorten: level >= HEALING_LEVEL,
        };
        let slabs = match listed {
            Some(listed) => mending.slabs(&listed.slabs, pauses).await?,
            None => mending.manifest(&manifest).await?,
        };
        Ok(slabs.map(|slabs| Consolidated {
            slabs,
            leader_epoch,
        }))
    }
}

impl Mending<'_> {
    /// The manifest is missing or damaged, and its slabs do not give it.
    async fn manifest(&self, lost: &ManifestRef) -> Result<Option<Vec<Slab>>, Error> {
        let partition = self.partition;
        if self.history.start > self.start {
            return Ok(None);
        }
        tracing::warn!(%partition, object = %lost.object, "a manifest is missing or damaged, and its records are uploaded again");
        let all = self.start..Offset(lost.end);
        self.upload(all, Summary::default()).await.map(Some)
    }

    /// Replaces damaged slabs up to the size of one slab, so that new slabs do not wait for long.
    async fn slabs(&self, listed: &[Slab], pauses: &Pauses) -> Result<Option<Vec<Slab>>, Error> {
        let (partition, remote) = (self.partition, self.tiers.roster().remote());
        let (mut slabs, mut bytes) = (retained(listed, self.start).to_vec(), 0);
        let mut done_to = self.start;
        for noted in remote.unreadable(partition) {
            let check = Check {
                offsets: noted.start.max(done_to)..noted.end,
                has_content: true,
            };
            let is_hit = |(_, slab): &(usize, Slab)| overlaps(&check.offsets, slab.from, slab.to);
            let hit = slabs.iter().copied().enumerate().find(is_hit);
            let Some((at, slab)) = hit.filter(|_| bytes < SLAB_BYTES) else {
                continue;
            };
            let (lost, error) = match self.tiers.read_back(&slab, &check, pauses).await {
                Ok(()) => {
                    remote.forget_unreadable(partition, noted.end);
                    continue;
                }
                Err((_, error)) if !error.is_damage() => return Err(error.into()),
                Err(unread) => unread,
            };
            let (before, after) = (slabs.get(..at).unwrap_or_default(), slabs.get(at + 1));
            let replacing = Box::pin(self.replace((before, &slab, after), lost));
            if let Some(replacement) = replacing.await? {
                tracing::warn!(%partition, object = %slab.object, finding = error.finding(), "a slab is written again");
                (bytes, done_to) = (bytes + slab.bytes.max(1), Offset(slab.to));
                drop(slabs.splice(at..=at, replacement));
            }
        }
        Ok((bytes > 0).then_some(slabs))
    }

    /// The slabs that take the place of a damaged one. `None` if none of the `lost` records can be had.
    async fn replace(
        &self,
        (before, slab, after): (&[Slab], &Slab, Option<&Slab>),
        lost: Range<Offset>,
    ) -> Result<Option<Vec<Slab>>, Error> {
        let needed_from = self.start.max(Offset(slab.from));
        let local = needed_from.max(self.history.start)..Offset(slab.to);
        let footer = sound(self.tiers.stores().footer(slab).await)?;
        if footer.is_none() && local.start > needed_from {
            let rebuilt = Box::pin(self.with_new_footer(before, slab, after));
            if let Some(rebuilt) = rebuilt.await? {
                return Ok(Some(vec![rebuilt]));
            }
        }
        if lost.end <= local.start || (local.start > needed_from && !self.may_shorten) {
            return Ok(None);
        }
        let only_copy = (local.start > needed_from).then_some(Slab {
            to: local.start.0,
            ..*slab
        });
        let mut slabs = Vec::from_iter(only_copy);
        match footer {
            Some(footer) => slabs.push(self.upload_as(slab, local, footer.extra).await?),
            None => {
                let carried = self.summary(&[before, &slabs].concat()).await?;
                slabs.extend(self.upload(local, carried).await?);
            }
        }
        Ok(Some(slabs))
    }

    async fn summary(&self, slabs: &[Slab]) -> Result<Summary, Error> {
        let remote = self.tiers.roster().remote();
        let summary = remote.summary(self.partition, slabs, Some(&self.job.log));
        Ok(Box::pin(summary).await?)
    }

    async fn upload(
        &self,
        mut range: Range<Offset>,
        mut carried: Summary,
    ) -> Result<Vec<Slab>, Error> {
        self.allow_for(self.job.log.size_bytes(range.clone()).await?);
        let mut slabs = Vec::new();
        while !range.is_empty() {
            let (history, rest) = (&self.history, range.clone());
            let slab = self.job.slab(history, rest, Preceded::Tiered, &mut carried);
            let slab = Box::pin(slab).await?;
            range.start = Offset(slab.to);
            slabs.push(slab);
        }
        Ok(slabs)
    }

    /// The local records up to the end of `slab`. Its footer's `extra` still describes that end.
    async fn upload_as(
        &self,
        slab: &Slab,
        range: Range<Offset>,
        extra: Bytes,
    ) -> Result<Slab, Error> {
        self.allow_for(slab.bytes);
        let mut chunks = Chunks::new(&self.job.log, range, Preceded::Tiered, BLOCK_BYTES);
        let mut writer = self.job.to.begin();
        while !chunks.is_done() {
            let (chunk, _) = chunks.next().await?;
            self.tiers.pace().admit(chunk.bytes.len()).await;
            writer.put(chunk).await?;
        }
        Ok(Slab {
            waits_from: slab.waits_from,
            ..writer.finish(slab.epoch, extra).await?
        })
    }

    /// A copy of a slab whose batches are sound. `None` if they are not, or if the outcome of a transaction is unknown.
    async fn with_new_footer(
        &self,
        before: &[Slab],
        slab: &Slab,
        after: Option<&Slab>,
    ) -> Result<Option<Slab>, Error> {
        let (remote, mut cursor) = (self.tiers.roster().remote(), Cursor::start_of(slab));
        let Some(mut next) = sound(remote.salvage(slab, &mut cursor).await)? else {
            return Ok(None);
        };
        self.allow_for(slab.bytes);
        let (mut summary, mut extra) = (self.summary(before).await?, Extra::default());
        let (mut writer, mut from) = (self.job.to.begin(), slab.from);
        while let Some(batches) = next {
            let Some(following) = sound(remote.salvage(slab, &mut cursor).await)? else {
                return Ok(None);
            };
            extra.aborted.extend(summary.observe(&batches));
            let (mut bytes, mut to, mut max_time_ms) = (BytesMut::new(), from, -1);
            for batch in &batches {
                let (epoch, first) = (batch.header.leader_epoch, batch.header.base_offset);
                if extra.epochs.last().is_none_or(|last| last.0 != epoch) {
                    extra.epochs.push((epoch, first.max(Offset(slab.from))));
                }
                bytes.extend_from_slice(&batch.bytes);
                to = batch.header.next_offset().0;
                max_time_ms = max_time_ms.max(batch.header.max_timestamp);
            }
            let chunk = Chunk {
                from,
                to: following.as_ref().map_or(slab.to, |_| to),
                max_time_ms,
                bytes: bytes.freeze(),
            };
            self.tiers.pace().admit(chunk.bytes.len()).await;
            writer.put(chunk).await?;
            (from, next) = (to, following);
        }
        if !summary.producers.transactions().open().is_empty() {
            let Some(later) = self.aborted_across(Offset(slab.to), after).await? else {
                return Ok(None);
            };
            extra.aborted.extend(later);
        }
        summary.waits.start_at(self.history.start);
        (extra.is_stable, extra.waits, extra.producers) = (true, summary.waits, summary.producers);
        Ok(Some(Slab {
            waits_from: slab.waits_from,
            ..writer.finish(slab.epoch, extra.encode()).await?
        }))
    }

    /// The aborts of the transactions that are open at `end`, from the local log or from the slab `after` it.
    async fn aborted_across(
        &self,
        end: Offset,
        after: Option<&Slab>,
    ) -> Result<Option<Vec<Aborted>>, Error> {
        let mut aborted = match after.filter(|after| after.from == end.0) {
            _ if self.history.start <= end => self.job.log.aborted(end..Offset(end.0 + 1)).await?,
            Some(after) => match sound(self.tiers.roster().remote().extra(after).await)? {
                Some(extra) => extra.aborted,
                None => return Ok(None),
            },
            None => return Ok(None),
        };
        aborted.retain(|aborted| aborted.first_offset < end);
        Ok(Some(aborted))
    }

    fn allow_for(&self, bytes: u64) {
        self.job.to.allow_for(self.tiers.pace().allowance(bytes));
    }
}

fn offsets(from: i64, to: i64) -> Range<Offset> {
    Offset(from)..Offset(to)
}

fn overlaps(offsets: &Range<Offset>, from: i64, to: i64) -> bool {
    offsets.start.0.max(from) < offsets.end.0.min(to)
}
