//! Writes the slabs of one partition: one more behind those of its manifest, or all of the log as a base.

use std::ops::Range;

use archive::{Slab, Slabs};
use broker_partition::backup::Excerpt;
use broker_partition::tier::footer::Extra;
use broker_partition::tier::{Stores, Summary};
use broker_runtime::clock;
use futures::{StreamExt, stream};
use model::Offset;

use super::chunks::{Chunks, Preceded, Stop};
use super::pace::Pace;
use super::resume::History;
use crate::source::{Error, SLAB_BYTES};

/// A block is read with one request. One batch may make it larger.
pub(super) const BLOCK_BYTES: usize = 4 << 20;
/// Blocks that a copy reads at once.
const BLOCKS_AHEAD: usize = 3;

pub(super) struct Job<'a> {
    pub(super) log: Excerpt,
    pub(super) to: &'a Slabs,
    pub(super) stores: &'a Stores,
    /// Set for a tiered partition.
    pub(super) pace: Option<&'a Pace>,
    pub(super) producers_expire_ms: i64,
}

impl Job<'_> {
    /// All slabs of the next manifest. They may go beyond `wanted`: the present ends are always ends of batches, and
    /// compaction has not passed them.
    pub(super) async fn run(
        mut self,
        before: &[Slab],
        wanted: Offset,
    ) -> Result<Option<Vec<Slab>>, Error> {
        let (epochs, start) = self.log.epochs()?;
        let history = History { epochs, start };
        let commitment = self.log.commitment()?;
        if !commitment.is_settled || wanted <= start {
            return Ok(None);
        }
        if self.log.noted().is_compacted {
            return self.whole(&history, commitment.high_watermark).await;
        }
        let kept = history.matching(before, commitment.high_watermark);
        let stable_end = commitment.stable_end;
        match self.extended(&history, kept, (wanted, stable_end)).await {
            Ok(slabs) => Ok((slabs != before && !slabs.is_empty()).then_some(slabs)),
            // The topic was compacted once.
            Err(Stop::Compacted) => self.whole(&history, stable_end).await,
            Err(Stop::Failed(error)) => Err(error),
        }
    }

    async fn whole(&mut self, history: &History, end: Offset) -> Result<Option<Vec<Slab>>, Error> {
        let range = history.start..end;
        let slabs = self.all(history, range, Preceded::ByNothing).await?;
        Ok((!slabs.is_empty()).then_some(slabs))
    }

    async fn extended(
        &mut self,
        history: &History,
        mut kept: Vec<Slab>,
        (wanted, stable_end): (Offset, Offset),
    ) -> Result<Vec<Slab>, Stop> {
        if let Some(first) = kept.first().filter(|first| first.from > history.start.0) {
            // This leader has records that its predecessor had deleted.
            let range = history.start..Offset(first.from);
            let older = self.all(history, range, Preceded::ByOlderReads).await?;
            return Ok([older, kept].concat());
        }
        let end_of = |slabs: &[Slab]| slabs.last().map_or(history.start, |last| Offset(last.to));
        if end_of(&kept) >= wanted.min(stable_end) {
            return Ok(kept);
        }
        let mut carried = self.carried_after(&mut kept).await?;
        let from = end_of(&kept);
        self.log.keep_from(from);
        let range = from..stable_end;
        let slab = self.slab(history, range, Preceded::ByOlderReads, &mut carried);
        kept.push(slab.await?);
        Ok(kept)
    }

    /// Drops last slabs whose footers cannot be used. The local log still has their records.
    async fn carried_after(&self, slabs: &mut Vec<Slab>) -> Result<Summary, Error> {
        while let Some(last) = slabs.last() {
            if let Some(carried) = self.carried_by(last).await? {
                return Ok(carried);
            }
            tracing::warn!(object = %last.object, "a slab is missing or damaged, and is written again");
            slabs.pop();
        }
        Ok(Summary::default())
    }

    /// `None` if the slab's footer is missing or damaged.
    async fn carried_by(&self, slab: &Slab) -> Result<Option<Summary>, Error> {
        match self.stores.footer(slab).await {
            Ok(footer) => Ok(Extra::decode(footer.extra).map(Summary::from)),
            Err(error) if error.is_damage() => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Slabs for all of a range that begins at the log's start.
    async fn all(
        &mut self,
        history: &History,
        mut range: Range<Offset>,
        preceded: Preceded,
    ) -> Result<Vec<Slab>, Stop> {
        self.log.keep_from(range.start);
        self.to.allow_for(self.log.size_bytes(range.clone()).await?);
        let (mut slabs, mut carried) = (Vec::new(), Summary::default());
        while !range.is_empty() {
            let slab = self.slab(history, range.clone(), preceded, &mut carried);
            let slab = slab.await?;
            range.start = Offset(slab.to);
            slabs.push(slab);
        }
        Ok(slabs)
    }

    /// One slab from the start of `range`. A short rest goes into it too.
    pub(super) async fn slab(
        &self,
        history: &History,
        range: Range<Offset>,
        preceded: Preceded,
        carried: &mut Summary,
    ) -> Result<Slab, Stop> {
        let from = range.start;
        let sizes = (SLAB_BYTES, BLOCK_BYTES);
        let (slab_bytes, block_bytes) = self.pace.map_or(sizes, |pace| pace.sizes(sizes));
        let is_last = self.log.size_bytes(range.clone()).await? <= slab_bytes + slab_bytes / 2;
        let mut chunks = Chunks::new(&self.log, range, preceded, block_bytes);
        let mut writer = self.to.begin();
        while !chunks.is_done() && (is_last || writer.bytes() < slab_bytes) {
            let (chunk, batches) = chunks.next().await?;
            carried.observe(&batches);
            if let Some(pace) = self.pace {
                pace.admit(chunk.bytes.len()).await;
            }
            writer.put(chunk).await?;
        }
        let to = chunks.position();
        let Summary {
            producers, waits, ..
        } = carried;
        waits.start_at(history.start);
        producers.expire(clock::wall_ms().saturating_sub(self.producers_expire_ms));
        let begun = history.epochs.partition_point(|(_, first)| *first <= from);
        let epochs = history.epochs.iter().skip(begun.saturating_sub(1));
        let epochs = epochs.take_while(|(_, first)| *first < to);
        let epochs = epochs.map(|(epoch, first)| (*epoch, from.max(*first)));
        let extra = Extra {
            epochs: epochs.collect(),
            is_stable: to <= self.log.commitment()?.stable_end,
            aborted: self.log.aborted(from..to).await?,
            waits: waits.clone(),
            producers: producers.clone(),
        };
        let epoch = history.epoch_before(to.0)?;
        Ok(Slab {
            waits_from: waits.oldest().map(|offset| offset.0),
            ..writer.finish(epoch, extra.encode()).await?
        })
    }
}

/// Copies a slab with its footer into the timeline of `to`. Every block is checked.
pub(super) async fn copy(
    from: &Stores,
    slab: &Slab,
    to: &Slabs,
    pace: &Pace,
) -> Result<Slab, archive::Error> {
    let footer = from.footer(slab).await?;
    let (from, source) = (from.clone(), *slab);
    let read = move |block: archive::Block| {
        let from = from.clone();
        async move { from.block(&source, &block).await }
    };
    let reads = stream::iter(footer.blocks).map(read);
    let mut chunks = reads.buffered(BLOCKS_AHEAD).boxed();
    let mut writer = to.begin();
    while let Some(chunk) = chunks.next().await.transpose()? {
        pace.admit(chunk.bytes.len()).await;
        writer.put(chunk).await?;
    }
    Ok(Slab {
        to: slab.to,
        waits_from: slab.waits_from,
        ..writer.finish(slab.epoch, footer.extra).await?
    })
}
