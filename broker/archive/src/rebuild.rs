//! Rebuilds a missing or damaged manifest from the footers of its slabs.
//!
//! A slab's id ends with a hash of its log, so a listing finds the candidates. The result counts only if it has the range,
//! the epoch and the size that the metadata name.

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use model::archive::{LogKey, ManifestRef, ObjectName};

use crate::error::apart;
use crate::read::ahead;
use crate::slabs::is_slab_of;
use crate::store::path_of;
use crate::{Error, Extent, Footer, Manifest, Slab, Store, frame};

const FOOTERS_AHEAD: usize = 4;
/// A footer is sought in so many last bytes of a slab, and then in more.
const TAIL_BYTES: [u64; 2] = [64 << 10, 16 << 20];

/// Gives [`Slab::epoch`] and [`Slab::waits_from`] from [`Footer::extra`].
pub type Ending = fn(Bytes) -> Option<(i64, Option<i64>)>;

impl Store {
    /// `None` if the store's slabs do not add up to `lost`.
    pub async fn rebuild(
        &self,
        log: LogKey,
        lost: &ManifestRef,
        ending: Ending,
    ) -> Result<Option<Manifest>, Error> {
        let timelines = match lost.inherited {
            0 => vec![lost.object.timeline],
            _ => self.timelines().await?,
        };
        let mut objects = Vec::new();
        for id in timelines {
            let each = |object, _| objects.extend(is_slab_of(&object, log).then_some(object));
            self.timeline(id).list_objects(None, each).await?;
        }
        // Of two slabs with one range, the later has replaced the earlier.
        objects.sort_unstable_by_key(|object| std::cmp::Reverse(object.id));
        let store = self.clone();
        let describe = move |object| describe(store.clone(), object, ending);
        let found = ahead(stream::iter(objects).map(Ok), FOOTERS_AHEAD, describe);
        let found: Vec<Option<Slab>> = found.try_collect().await?;
        let found: Vec<Slab> = found.into_iter().flatten().collect();
        let manifest = chain(&found, lost).map(|slabs| Manifest { log, slabs });
        Ok(manifest.filter(|manifest| manifest.reference(lost.object) == Some(*lost)))
    }

    /// Writes the result of [`Self::rebuild`] under its old name, which also mends the points that name it.
    pub async fn put_back(&self, lost: &ManifestRef, manifest: &Manifest) -> Result<(), Error> {
        let bytes = frame::encode(manifest, Vec::new())?;
        self.bucket.put(&path_of(&lost.object), bytes.into()).await
    }
}

/// Goes back from the manifest's end. A slab whose upper part was uploaded again ends where the next one begins.
fn chain(found: &[Slab], lost: &ManifestRef) -> Option<Vec<Slab>> {
    let (mut slabs, mut to) = (Vec::new(), lost.end);
    while to > lost.start {
        let mut covering = found.iter().filter(|slab| slab.from < to && to <= slab.to);
        let exact = covering.clone().find(|slab| slab.to == to);
        let slab = *exact.or_else(|| covering.next())?;
        slabs.push(Slab { to, ..slab });
        to = slab.from;
    }
    slabs.reverse();
    Some(slabs)
}

/// `None` if the object is gone, or does not end with a footer.
async fn describe(store: Store, object: ObjectName, ending: Ending) -> Result<Option<Slab>, Error> {
    let path = path_of(&object);
    let size = store.bucket.size(&path).await?;
    for tail_bytes in TAIL_BYTES {
        let start = size.saturating_sub(tail_bytes);
        let Ok(tail) = apart(crate::read::get(&store, object, start..size).await)? else {
            break;
        };
        if let Some((at, footer)) = frame::last::<Footer>(&tail) {
            let extent = Extent {
                at: start + at as u64,
                len: (tail.len() - at) as u32,
                crc: frame::crc(&tail[at..]),
            };
            return Ok(entry(object, extent, footer, ending));
        }
    }
    Ok(None)
}

fn entry(object: ObjectName, extent: Extent, footer: Footer, ending: Ending) -> Option<Slab> {
    let (first, last) = (footer.blocks.first()?, footer.blocks.last()?);
    let times = footer.blocks.iter().map(|block| block.max_time_ms);
    let (epoch, waits_from) = ending(footer.extra)?;
    Some(Slab {
        object,
        from: first.from,
        to: last.to,
        epoch,
        max_time_ms: times.max()?,
        bytes: extent.at,
        footer: extent,
        waits_from,
    })
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::Chunk;

    const ENDING: Ending = |_| Some((3, None));

    async fn slab(store: &Store, log: LogKey, (from, to): (i64, i64)) -> Slab {
        let mut writer = store.timeline(Uuid::nil()).slabs(0).of_log(log).begin();
        let chunk = Chunk {
            from,
            to,
            max_time_ms: to,
            bytes: vec![7; 100_000].into(),
        };
        writer.put(chunk).await.unwrap();
        writer.finish(3, Bytes::new()).await.unwrap()
    }

    #[tokio::test]
    async fn a_manifest_is_rebuilt_only_from_all_slabs_of_its_own_log() {
        let (store, log) = (Store::in_memory(), LogKey::Classic(1));
        let mut slabs = Vec::new();
        for range in [(0, 10), (10, 25), (20, 30)] {
            slabs.push(slab(&store, log, range).await);
            slab(&store, LogKey::Classic(2), range).await;
        }
        slabs[1].to = 20;
        let _of_a_failed_job = slab(&store, log, (20, 28)).await;
        let manifest = Manifest { log, slabs };
        let job = store.timeline(Uuid::nil()).slabs(0).of_log(log);
        let lost = job.manifest(&manifest).await.unwrap();
        let remove = |object| store.bucket.delete(vec![path_of(&object)]);
        remove(lost.object).await.unwrap();

        let rebuilt = store.rebuild(log, &lost, ENDING).await.unwrap().unwrap();
        store.put_back(&lost, &rebuilt).await.unwrap();
        assert_eq!(store.manifest(&lost).await.as_ref(), Ok(&manifest));

        remove(manifest.slabs[0].object).await.unwrap();
        assert_eq!(store.rebuild(log, &lost, ENDING).await, Ok(None));
    }
}
