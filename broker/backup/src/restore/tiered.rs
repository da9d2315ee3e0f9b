//! Finds the offset at which a restored tiered partition continues on the disks. The records below it stay in the store.

use std::collections::BTreeMap;

use archive::{Catalog, Head, Slab, sound};
use broker_partition::tier::Stores;
use broker_partition::tier::footer::Extra;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use machine::metadata::image::Image;
use machine::metadata::restore::tiers::Stored;
use machine::replica::producers::Producers;
use model::Offset;
use model::archive::{LogKey, ManifestRef};

use super::trouble::Trouble;

const MANIFESTS_AHEAD: usize = 16;

/// The tiered partitions of a point whose slabs need no copy on a disk.
#[derive(Clone, Default)]
pub(super) struct Tiered(BTreeMap<LogKey, Stored>);

/// The beginning of a local log.
#[derive(Default)]
pub(super) struct LocalStart {
    pub(super) offset: i64,
    pub(super) producers: Producers,
}

impl Tiered {
    /// `image` says which partitions are tiered. The manifests come from the heads, because only they match the point's logs.
    pub(super) fn of(image: &Image, catalog: &Catalog) -> Self {
        let stored = image.archive.tiers.keys().filter_map(|&partition| {
            let log = LogKey::Partition(partition);
            let head = catalog.heads.get(&log)?;
            let stored = Stored {
                partition,
                start: Offset(head.start),
                manifest: head.prefix()?,
            };
            Some((log, stored))
        });
        Self(stored.collect())
    }

    pub(super) fn get(&self, log: LogKey) -> Option<Stored> {
        self.0.get(&log).copied()
    }

    /// The offset from which a local log needs the records of a tiered partition.
    pub(super) fn local_from(&self, log: LogKey, head: &Head) -> Option<i64> {
        Some(local_from(head, &self.get(log)?.manifest))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Stored> {
        self.0.values().copied()
    }

    /// About the size of these logs on a disk.
    pub(super) fn local_bytes(&self, catalog: &Catalog, logs: impl Iterator<Item = LogKey>) -> u64 {
        let bytes = |log| match self.get(log).zip(catalog.heads.get(&log)) {
            Some((stored, head)) => tail_bytes(head, &stored.manifest),
            None => catalog.bytes(std::iter::once(log)),
        };
        logs.map(bytes).fold(0, u64::saturating_add)
    }

    /// The size of the slabs of these logs.
    pub(super) fn stored_bytes(&self, logs: impl Iterator<Item = LogKey>) -> u64 {
        let sizes = logs.filter_map(|log| Some(self.get(log)?.manifest.bytes));
        sizes.fold(0, u64::saturating_add)
    }

    /// Reads one manifest and one footer for each of these logs that is tiered.
    pub(super) async fn local_starts(
        &self,
        (store, catalog): (&Stores, &Catalog),
        logs: impl Iterator<Item = LogKey>,
    ) -> Result<BTreeMap<LogKey, LocalStart>, Trouble> {
        let mut reads = Vec::new();
        for log in logs {
            if let Some((stored, head)) = self.get(log).zip(catalog.heads.get(&log)) {
                let wanted = local_from(head, &stored.manifest);
                reads.push(local_start(store.clone(), stored, wanted));
            }
        }
        let local_starts = stream::iter(reads).buffer_unordered(MANIFESTS_AHEAD);
        local_starts.try_collect().await
    }
}

/// Delayed records wait only in a local log. The head's state names an offset below all of them.
fn local_from(head: &Head, manifest: &ManifestRef) -> i64 {
    let hidden = <[u8; 8]>::try_from(&*head.state).map(i64::from_be_bytes);
    hidden.map_or(manifest.end, |from| from.min(manifest.end))
}

/// It assumes that all records of a log have about the same size.
fn tail_bytes(head: &Head, manifest: &ManifestRef) -> u64 {
    let size_of = |records: u64| {
        let all = manifest.end.abs_diff(manifest.start);
        let bytes = (u128::from(manifest.bytes) * u128::from(records)).checked_div(all.into());
        u64::try_from(bytes.unwrap_or(0)).unwrap_or(u64::MAX)
    };
    let from = local_from(head, manifest).max(manifest.start);
    // The size of the pieces includes those that the slabs repeat.
    let of_pieces = size_of(head.end.abs_diff(manifest.end)).min(head.bytes);
    size_of(manifest.end.abs_diff(from)).saturating_add(of_pieces)
}

/// A footer has the producers only at its slab's end. So a local log begins at the end of a slab, or at the log's start.
///
/// A transaction may span that offset. It was decided before its slab was written, and the footer lists it if it was aborted.
/// Its later batches open it in the local log, and its marker is in the point.
///
/// A lost slab does not hold up the cluster, whichever it is. The status names its records, as in a running cluster.
async fn local_start(
    store: Stores,
    stored: Stored,
    wanted: i64,
) -> Result<(LogKey, LocalStart), Trouble> {
    let (log, manifest) = (LogKey::Partition(stored.partition), &stored.manifest);
    let without_producers = |offset| {
        let producers = Producers::default();
        Ok((log, LocalStart { offset, producers }))
    };
    let with_lost_producers = |offset: i64| {
        tracing::warn!(partition = %stored.partition, offset, "a tiered object is missing or damaged, so a producer's retry of a batch below this offset may be stored twice");
        without_producers(offset)
    };
    let slabs = match store.manifest(manifest).await {
        Err(error) if error.is_damage() => match store.rebuild(log, manifest).await? {
            Some(rebuilt) => rebuilt.slabs,
            None if wanted == manifest.end => return with_lost_producers(wanted),
            None => return Err(error.into()),
        },
        listed => listed?.slabs,
    };
    let is_below = |slab: &&Slab| stored.start.0 < slab.to && slab.to <= wanted;
    let Some(slab) = slabs.iter().rfind(is_below) else {
        return without_producers(stored.start.0);
    };
    let Some(footer) = sound(store.footer(slab).await)? else {
        return with_lost_producers(slab.to);
    };
    let (offset, producers) = (slab.to, extra(slab, footer.extra)?.producers);
    Ok((log, LocalStart { offset, producers }))
}

pub(super) fn extra(slab: &Slab, bytes: bytes::Bytes) -> Result<Extra, Trouble> {
    Extra::decode(bytes).ok_or_else(|| {
        Trouble::Damage(format!(
            "the footer of the object {} has an unknown format; restore it with a newer release",
            slab.object
        ))
    })
}

#[cfg(test)]
pub(super) mod tests {
    use bytes::Bytes;
    use model::archive::ObjectName;
    use uuid::Uuid;

    use super::*;

    /// Slabs have the offsets below 100, and pieces those from 80 to 119. Each record has 10 bytes.
    pub(in crate::restore) fn head(start: i64, state: &[u8]) -> Head {
        let object = ObjectName {
            timeline: Uuid::nil(),
            deadline_ms: 0,
            id: Uuid::nil(),
        };
        Head {
            start,
            end: 120,
            epoch: 0,
            state: Bytes::copy_from_slice(state),
            has_base: false,
            manifest: Some(ManifestRef {
                object,
                start: 0,
                end: 100,
                epoch: 0,
                bytes: 1_000,
                inherited: 0,
                waits_from: None,
            }),
            from: 80,
            since: None,
            bytes: 400,
            wanted: None,
        }
    }

    #[test]
    fn a_disk_gets_the_records_behind_the_slabs_and_the_delayed_ones() {
        let bytes = |head: Head| head.prefix().map(|of| tail_bytes(&head, &of));
        assert_eq!(bytes(head(5, &[])), Some(200));
        assert_eq!(bytes(head(5, &70_i64.to_be_bytes())), Some(500));
        assert_eq!(bytes(head(5, &110_i64.to_be_bytes())), Some(200));
        assert_eq!(bytes(head(100, &[])), None);
    }
}
