//! The object store: the manifests that leaders have written, and the answers that a broker's keeper reads from them.

use machine::metadata::tier::Tier;
use machine::replica::producers::Producers;
use model::Offset;
use model::archive::{ManifestRef, ObjectName};
use model::batch::txn::{Aborted, Marker};
use model::batch::{self, Batch};
use replica::{Local, Refill, Waits};
use uuid::Uuid;

pub(crate) const TIMELINE: Uuid = Uuid::from_u128(9);
/// The batches that a reader gets from the store at once.
const READ_BATCHES_MAX: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Store {
    /// By the number in the manifest's name.
    manifests: Vec<Manifest>,
    /// The end of the last outage.
    pub(crate) back_at_us: u64,
}

#[derive(Debug, Default)]
struct Manifest {
    batches: Vec<Batch>,
    slab_ends: Vec<Offset>,
    /// The aborted transactions that overlap the last slab.
    aborted: Vec<Aborted>,
}

impl Store {
    pub(crate) fn is_down(&self, now_us: u64) -> bool {
        now_us < self.back_at_us
    }

    /// A leader's answer to a consumer, or `None` if the local log gives it.
    pub(crate) fn read(
        &self,
        local: &Local,
        from: Offset,
        now_us: u64,
    ) -> Option<Result<Vec<Batch>, (Offset, Offset)>> {
        let tier = local.tier()?;
        if from >= tier.start.max(local.log().start_offset()) {
            return None;
        }
        if from < tier.start || from >= tier.end() {
            return Some(Err((tier.start, tier.end())));
        }
        let manifest = tier.manifest.filter(|_| !self.is_down(now_us));
        Some(Ok(self.block(manifest, from).cloned().collect()))
    }

    /// The answer to [`Local::lacks_records`].
    pub(crate) fn refill(&self, manifest: ManifestRef, from: Offset) -> Refill {
        if from.0 == manifest.end {
            return Refill::End(self.manifest(manifest).aborted.clone());
        }
        let block = self.block(Some(manifest), from);
        Refill::Batches(block.map(|batch| batch.bytes.clone()).collect())
    }

    /// The answer to [`Local::lacks_producers`]: the footer of the slab that has the record before `below`.
    pub(crate) fn producers(&self, manifest: ManifestRef, below: Offset) -> Producers {
        let manifest = self.manifest(manifest);
        let end = manifest
            .slab_ends
            .iter()
            .find(|end| **end >= below)
            .unwrap();
        let batches = manifest.batches.iter();
        let mut producers = Producers::default();
        for batch in batches.take_while(|batch| batch.header.base_offset < *end) {
            match Marker::of(batch) {
                Some(marker) => producers.observe_marker(&batch.header, marker),
                None => producers.observe(&batch.header),
            }
        }
        producers
    }

    /// The whole log of a replica that has the batches `held`.
    pub(crate) fn join(
        &self,
        tier: Tier,
        local: &Local,
        held: Vec<Batch>,
    ) -> Result<Vec<Batch>, String> {
        let end = local.log().end_offset();
        if end < tier.end() {
            return Err(format!("ends at {end}, and the store at {}", tier.end()));
        }
        let first = held.first().map_or(end, |batch| batch.header.base_offset);
        let stored = self.batches(tier.manifest).iter();
        let stored = stored.filter(|batch| batch.header.next_offset() > tier.start);
        let (older, shared): (Vec<_>, Vec<_>) = stored
            .cloned()
            .partition(|batch| batch.header.base_offset < first);
        if shared
            .iter()
            .zip(&held)
            .any(|(one, other)| one.bytes != other.bytes)
        {
            return Err("differs from the store".to_owned());
        }
        Ok([older, held].concat())
    }

    /// Writes a manifest with one more slab, which ends at the leader's last stable offset.
    pub(crate) fn extend(&mut self, local: &Local, tier: Tier) -> Option<ManifestRef> {
        let (from, end) = (local.unstored_from(), local.last_stable_offset());
        let runs = local.reader().read_until(from, end, usize::MAX).ok()?;
        let slab = runs.into_iter().flat_map(|run| batch::split(run).unwrap());
        let slab = Vec::from_iter(slab.filter(|batch| batch.header.next_offset() <= end));
        let last = &slab.last()?.header;
        let batches = [self.batches(tier.manifest), &slab].concat();
        let mut waits = Waits::default();
        batches.iter().for_each(|batch| waits.observe(batch));
        waits.start_at(local.log().start_offset());
        let manifest = ManifestRef {
            object: ObjectName {
                timeline: TIMELINE,
                deadline_ms: i64::MAX,
                id: Uuid::from_u128(self.manifests.len() as u128),
            },
            start: tier.manifest.map_or(from.0, |of| of.start),
            end: last.next_offset().0,
            epoch: local.reader().epoch_at(last.last_offset())?.0.into(),
            bytes: 0,
            inherited: 0,
            waits_from: waits.oldest().map(|offset| offset.0),
        };
        let before = tier.manifest.map(|of| self.manifest(of).slab_ends.clone());
        let mut slab_ends = before.unwrap_or_default();
        slab_ends.push(last.next_offset());
        self.manifests.push(Manifest {
            batches,
            slab_ends,
            aborted: local.aborted().overlapping(from..end).ok()?,
        });
        Some(manifest)
    }

    fn manifest(&self, reference: ManifestRef) -> &Manifest {
        &self.manifests[usize::try_from(reference.object.id.as_u128()).unwrap()]
    }

    fn batches(&self, manifest: Option<ManifestRef>) -> &[Batch] {
        manifest.map_or(&[], |manifest| &self.manifest(manifest).batches)
    }

    fn block(&self, manifest: Option<ManifestRef>, from: Offset) -> impl Iterator<Item = &Batch> {
        let stored = self.batches(manifest).iter();
        let stored = stored.skip_while(move |batch| batch.header.next_offset() <= from);
        stored.take(READ_BATCHES_MAX)
    }
}
