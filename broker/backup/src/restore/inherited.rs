//! Replays a point of a restored cluster. The slabs of its tiered partitions may lie only in the store of the source.

use std::collections::BTreeSet;
use std::sync::Arc;

use archive::{Block, Catalog, Chunk, Error, Head, Slab, Timeline};
use broker_partition::tier::Stores;
use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use model::archive::{LogKey, ManifestRef};
use uuid::Uuid;

/// Blocks of about 4 MiB each.
const BLOCKS_AHEAD: usize = 8;

type Chunks = BoxStream<'static, Result<(LogKey, Chunk, bool), Error>>;

/// As [`Timeline::replay`]. The caller stops at the first error.
pub(super) fn replay(
    (timeline, stores): (&Timeline, &Stores),
    mut catalog: Arc<Catalog>,
    logs: BTreeSet<LogKey>,
) -> Chunks {
    let mut parts: Vec<Chunks> = Vec::new();
    for &log in logs.iter().filter(|of| matches!(of, LogKey::Partition(_))) {
        let Some(head) = catalog.heads.get(&log) else {
            continue;
        };
        if let Some((manifest, rest)) = split(head, timeline.id()) {
            parts.push(slabs(stores.clone(), log, manifest, head.start));
            Arc::make_mut(&mut catalog).heads.insert(log, rest);
        }
    }
    parts.push(timeline.replay(catalog, logs));
    stream::iter(parts).flatten().boxed()
}

/// The manifest of a head that reads objects of another timeline, and the head of the records behind that manifest.
fn split(head: &Head, timeline: Uuid) -> Option<(ManifestRef, Head)> {
    let manifest = head.base()?;
    let is_inherited = manifest.object.timeline != timeline || manifest.inherited > 0;
    (is_inherited && head.is_complete() && !head.has_base).then(|| {
        let rest = Head {
            start: manifest.end,
            manifest: None,
            ..head.clone()
        };
        (manifest, rest)
    })
}

/// The blocks that end behind `start`.
fn slabs(stores: Stores, log: LogKey, manifest: ManifestRef, start: i64) -> Chunks {
    let read = async move {
        let mut slabs = stores.manifest(&manifest).await?.slabs;
        slabs.retain(|slab| slab.to > start);
        let of_slab = move |slab: Slab| blocks(stores.clone(), log, slab, start);
        let chunks: Chunks = stream::iter(slabs).flat_map(of_slab).boxed();
        Ok::<Chunks, Error>(chunks)
    };
    stream::once(read).try_flatten().boxed()
}

fn blocks(stores: Stores, log: LogKey, slab: Slab, start: i64) -> Chunks {
    let read = async move {
        let mut blocks = stores.footer(&slab).await?.blocks;
        blocks.retain(|block| block.to > start);
        let fetch = move |block: Block| {
            let stores = stores.clone();
            async move { Ok::<_, Error>((log, stores.block(&slab, &block).await?, true)) }
        };
        let reads = stream::iter(blocks).map(fetch);
        let chunks: Chunks = reads.buffered(BLOCKS_AHEAD).boxed();
        Ok::<Chunks, Error>(chunks)
    };
    stream::once(read).try_flatten().boxed()
}

#[cfg(test)]
mod tests {
    use super::super::tiered;
    use super::*;

    /// Slabs have the offsets below 100, and pieces those from `from` to 119.
    fn head(timeline: Uuid, inherited: u32, from: i64) -> Head {
        let mut head = tiered::tests::head(5, &[]);
        let manifest = head.manifest.as_mut().unwrap();
        (manifest.object.timeline, manifest.inherited) = (timeline, inherited);
        Head { from, ..head }
    }

    #[test]
    fn only_inherited_slabs_of_a_complete_log_are_read_apart() {
        let [own, other] = [1, 2].map(Uuid::from_u128);
        for whole in [head(other, 0, 100), head(own, 1, 80)] {
            let (_, rest) = split(&whole, own).unwrap();
            assert!(rest.is_complete());
            assert_eq!((rest.start, rest.base(), rest.bytes), (100, None, 400));
        }
        assert_eq!(split(&head(own, 0, 100), own), None);
        assert_eq!(split(&head(other, 0, 110), own), None);
    }
}
