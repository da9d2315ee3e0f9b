//! Copies the slabs of a tiered partition for a topic under a new name.
//!
//! The new topic names only new objects. The old ones may be deleted as soon as their points have left the window.

use archive::{Manifest, Slab, Slabs};
use broker_partition::tier::Stores;
use broker_partition::tier::footer::Extra;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use machine::metadata::restore::tiers::Stored;
use machine::replica::producers::Producers;
use model::archive::LogKey;
use model::{TopicId, TopicPartition};

use super::report::Tracked;
use super::tiered;
use super::trouble::Trouble;

/// Blocks of about 4 MiB each.
const BLOCKS_AHEAD: usize = 4;

pub(super) struct SlabCopy<'a> {
    pub(super) from: &'a Stores,
    pub(super) to: Slabs,
    pub(super) tracked: &'a Tracked,
}

impl SlabCopy<'_> {
    /// The same records, as a partition of `topic`.
    pub(super) async fn partition(&self, old: Stored, topic: TopicId) -> Result<Stored, Trouble> {
        let partition = TopicPartition {
            topic,
            ..old.partition
        };
        let (log, mut slabs) = (LogKey::Partition(partition), Vec::new());
        for slab in self.from.manifest(&old.manifest).await?.slabs {
            if slab.to > old.start.0 {
                slabs.push(self.slab(slab, log).await?);
            }
        }
        Ok(Stored {
            partition,
            start: old.start,
            manifest: self.to.manifest(&Manifest { log, slabs }).await?,
        })
    }

    async fn slab(&self, slab: Slab, log: LogKey) -> Result<Slab, Trouble> {
        let footer = self.from.footer(&slab).await?;
        // A producer that still runs begins a new sequence in the new topic.
        let extra = Extra {
            producers: Producers::default(),
            ..tiered::extra(&slab, footer.extra)?
        };
        let stores = self.from.clone();
        let read = move |block: archive::Block| {
            let stores = stores.clone();
            async move { stores.block(&slab, &block).await }
        };
        let chunks = stream::iter(footer.blocks).map(read);
        let (mut chunks, mut writer) = (
            chunks.buffered(BLOCKS_AHEAD).boxed(),
            self.to.begin_for(Some(log)),
        );
        while let Some(chunk) = chunks.try_next().await? {
            let bytes = chunk.bytes.len() as u64;
            writer.put(chunk).await?;
            (self.tracked).edit(|of| (of.slab_bytes, of.problem) = (of.slab_bytes + bytes, None));
        }
        Ok(Slab {
            to: slab.to,
            waits_from: slab.waits_from,
            ..writer.finish(slab.epoch, extra.encode()).await?
        })
    }
}
