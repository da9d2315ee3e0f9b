//! An object store, with the reads that need no timeline.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use model::archive::{ManifestRef, ObjectName};
use object_store::memory::InMemory;
use object_store::path::Path;
use uuid::Uuid;

use crate::bucket::Bucket;
use crate::frame::{self, OBJECT_BYTES_MAX};
use crate::{Block, Chunk, Counts, Error, Footer, Location, Manifest, Slab, Timeline, read};

/// It makes no request and no thread until it is used, and it notices changed keys.
#[derive(Clone)]
pub struct Store {
    pub(crate) bucket: Bucket,
}

impl Store {
    /// Fails only if the location has neither a Secret, nor keys in the environment, nor workload identity.
    pub fn open(location: &Location) -> Result<Self, Error> {
        Bucket::open(location).map(|bucket| Self { bucket })
    }

    pub fn in_memory() -> Self {
        let bucket = Bucket::over(Arc::new(InMemory::new()), "memory".to_owned());
        Self { bucket }
    }

    pub fn identity(&self) -> &str {
        self.bucket.identity()
    }

    pub fn counts(&self) -> Counts {
        self.bucket.counts()
    }

    /// The failure of the latest request or retry. `None` after a success.
    pub fn last_failure(&self) -> Option<Error> {
        self.bucket.last_failure()
    }

    /// Checks that the keys may write, read, list and delete, and that the store obeys create-if-absent.
    pub async fn probe(&self, timeline: Uuid) -> Result<(), Error> {
        // The listing comes first, because some stores create a missing bucket for a write.
        self.bucket.folders().await?;
        // With this deadline a sweep removes what an interrupted probe leaves.
        let path = path_of(&ObjectName {
            timeline,
            deadline_ms: 0,
            id: Uuid::new_v4(),
        });
        let first = Bytes::from_static(b"first");
        self.bucket.create(&path, first.clone()).await?;
        let is_created_again = self.bucket.create(&path, "again".into()).await?;
        let content = self.bucket.find(&path, 0..first.len() as u64).await?;
        self.bucket.delete(vec![path]).await?;
        let fault = match content {
            None => {
                "does not have an object that it has just accepted: use a store with consistent reads"
            }
            Some(content) if is_created_again || content != first => {
                "ignores create-if-absent, so two clusters could overwrite each other's points: use a store that obeys If-None-Match"
            }
            Some(_) => return Ok(()),
        };
        let store = self.identity();
        Err(Error::new(format!("the object store {store} {fault}")))
    }

    /// Writes an object with a random name, which exists while `look` runs.
    pub async fn with_probe<T, F>(
        &self,
        timeline: Uuid,
        look: impl FnOnce(ObjectName) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let object = ObjectName {
            timeline,
            deadline_ms: 0,
            id: Uuid::new_v4(),
        };
        let path = path_of(&object);
        self.bucket.put(&path, "probe".into()).await?;
        let outcome = look(object).await;
        let _left_to_a_sweep = self.bucket.delete(vec![path]).await;
        outcome
    }

    pub async fn has(&self, object: &ObjectName) -> Result<bool, Error> {
        Ok(self.bucket.find(&path_of(object), 0..1).await?.is_some())
    }

    /// In the order of their ids. A timeline may have no point yet.
    pub async fn timelines(&self) -> Result<Vec<Uuid>, Error> {
        let folders = self.bucket.folders().await?;
        let id = |folder: &Path| Uuid::try_parse(folder.as_ref()).ok();
        let mut ids: Vec<Uuid> = folders.iter().filter_map(id).collect();
        ids.sort_unstable();
        Ok(ids)
    }

    pub fn timeline(&self, id: Uuid) -> Timeline {
        let store = self.clone();
        Timeline { store, id }
    }

    pub async fn manifest(&self, manifest: &ManifestRef) -> Result<Manifest, Error> {
        let object = manifest.object;
        let path = path_of(&object);
        let bytes = self.bucket.get(&path, 0..OBJECT_BYTES_MAX).await?;
        let read: Manifest = frame::decode(&bytes, &object)?;
        if read.reference(object) != Some(*manifest) {
            return Err(Error::damaged(&object, "it is another manifest"));
        }
        Ok(read)
    }

    /// Leaves out the blocks behind the slab's entry, whose records were uploaded again into the next slab.
    pub async fn footer(&self, slab: &Slab) -> Result<Footer, Error> {
        let bytes = read::one(self, slab.object, slab.footer).await?;
        let mut footer: Footer = frame::decode(&bytes, &slab.object)?;
        let is_within = |block: &Block| block.from < slab.to || block.to <= slab.to;
        footer.blocks.retain(is_within);
        Ok(footer)
    }

    pub async fn block(&self, slab: &Slab, block: &Block) -> Result<Chunk, Error> {
        Ok(Chunk {
            from: block.from,
            to: block.to,
            max_time_ms: block.max_time_ms,
            bytes: read::one(self, slab.object, block.extent).await?,
        })
    }

    /// Bytes of a slab's chunks, for a reader without the footer. The caller checks their content.
    pub async fn unchecked(&self, slab: &Slab, range: Range<u64>) -> Result<Bytes, Error> {
        let len = range.end - range.start;
        let bytes = read::get(self, slab.object, range).await?;
        if (bytes.len() as u64) < len {
            return Err(Error::damaged(&slab.object, "it is too short"));
        }
        Ok(bytes)
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Store").field(&self.identity()).finish()
    }
}

pub(crate) fn path_of(object: &ObjectName) -> Path {
    Path::from(object.to_string())
}
