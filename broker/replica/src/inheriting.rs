//! A replica that starts behind tiered records loads their producers from the object store.
//!
//! Until then its leader takes no batch that may repeat a tiered one, however long the store is away. The metadata bound the
//! producer ids in the store, so a producer with a newer id does not wait.

#[cfg(test)]
mod tests;

use machine::metadata::tier::TieredProducers;
use machine::replica::producers::Producers;
use machine::replica::transactions::Writer;
use model::Offset;
use model::archive::ManifestRef;
use model::batch::Header;

use crate::Local;

impl Local {
    /// The offset below which this replica has not counted the producers, if the manifest has them.
    pub fn lacks_producers(&self) -> Option<(ManifestRef, Offset)> {
        let (tier, below) = self.tier.zip(self.uncounted_below())?;
        Some((tier.manifest.filter(|_| below <= tier.end())?, below))
    }

    /// `None` while this replica may lack some.
    pub fn all_producers(&self) -> Option<&Producers> {
        (self.fault.is_none() && self.uncounted_below().is_none()).then(|| self.machine.producers())
    }

    /// Takes over the producers of the slab that has the record before `below`. A stale answer is ignored.
    pub fn inherit(&mut self, older: Producers, below: Offset) {
        if self.counted_from.take_if(|from| *from == below).is_some() {
            self.machine.inherit_producers(older, below);
            self.uncounted_bytes = self.uncounted_bytes.max(1);
            self.store_producers();
        }
    }

    /// Takes over the bound that the metadata have.
    pub fn set_tiered_producers(&mut self, bound: Option<TieredProducers>) {
        self.tiered_producers = bound;
    }

    /// The bound that this leader has to put into the metadata.
    ///
    /// It also falls, as when a promoted mirror forgets the producers of its source.
    pub fn next_tiered_producers(&self) -> Option<TieredProducers> {
        let manifest = self.tier?.manifest?;
        let newest = self.all_producers()?.newest_id();
        let next = TieredProducers {
            end: Offset(manifest.end),
            ids_below: newest.map_or(0, |id| id.saturating_add(1)),
        };
        let is_news = (self.tiered_producers)
            .is_none_or(|known| known.end < next.end || known.ids_below > next.ids_below);
        (is_news && self.machine.is_leading()).then_some(next)
    }

    /// As [`Self::lacks_producers`], but also while a follower's metadata lack the manifest with its leader's start.
    pub(crate) fn uncounted_below(&self) -> Option<Offset> {
        let (tier, below) = self.tier.zip(self.counted_from)?;
        (tier.start < below).then_some(below)
    }

    /// Whether the client has to send this batch again, because only the store can tell if it is a retry.
    pub(crate) fn awaits_producer(&self, header: &Header, writer: Writer) -> bool {
        self.lacks_producers().is_some_and(|(_, below)| {
            let is_newer = |bound: TieredProducers| bound.excludes(header.producer_id, below);
            !self.tiered_producers.is_some_and(is_newer)
                && self.machine.may_repeat_uncounted(header, writer)
        })
    }
}
