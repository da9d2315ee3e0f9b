//! Writes the slabs and the manifest of one log.

use bytes::Bytes;
use model::archive::{LogKey, ManifestRef, ObjectName};
use parking_lot::Mutex;
use uuid::Uuid;

use crate::pauses::{self, Pauses};
use crate::store::path_of;
use crate::upload::{DEADLINE_MS, Upload};
use crate::{Block, Chunk, Error, Footer, Manifest, Slab, Timeline, frame};

/// A large job may take one second for each megabyte.
const BYTES_PER_MS: u64 = 1_000;
const ALLOWANCE_MS_MAX: u64 = 366 * 24 * 3_600_000;

/// The objects of one job.
pub struct Slabs {
    timeline: Timeline,
    begun_ms: i64,
    log: Option<LogKey>,
    deadlines: Mutex<Deadlines>,
    pauses: Option<Pauses>,
}

struct Deadlines {
    next_ms: i64,
    /// Of the first object. Later ones have no earlier deadline.
    first_ms: Option<i64>,
}

pub struct SlabWriter {
    upload: Upload,
    blocks: Vec<Block>,
    pauses: Option<Pauses>,
}

impl Slabs {
    pub(crate) fn new(timeline: Timeline, now_ms: i64) -> Self {
        let deadlines = Mutex::new(Deadlines {
            next_ms: now_ms + DEADLINE_MS,
            first_ms: None,
        });
        Self {
            timeline,
            begun_ms: now_ms,
            log: None,
            deadlines,
            pauses: None,
        }
    }

    pub fn with_pauses(mut self, pauses: Pauses) -> Self {
        self.pauses = Some(pauses);
        self
    }

    /// Marks the ids of the slabs with their log, so that [`crate::Store::rebuild`] finds them.
    pub fn of_log(mut self, log: LogKey) -> Self {
        self.log = Some(log);
        self
    }

    pub fn timeline(&self) -> Uuid {
        self.timeline.id
    }

    pub fn begin(&self) -> SlabWriter {
        self.begin_for(self.log)
    }

    /// For a job that writes the slabs of several logs.
    pub fn begin_for(&self, log: Option<LogKey>) -> SlabWriter {
        let bucket = self.timeline.store.bucket.clone();
        let mut object = self.name();
        if let Some(log) = log {
            object.id = Uuid::from_u128(object.id.as_u128() >> 32 << 32 | u128::from(mark(log)));
        }
        SlabWriter {
            upload: Upload::new(bucket, object),
            blocks: Vec::new(),
            pauses: self.pauses.clone(),
        }
    }

    /// Gives the objects that are begun from now on the time to upload so many bytes.
    pub fn allow_for(&self, bytes: u64) {
        let mut deadlines = self.deadlines.lock();
        deadlines.next_ms += (bytes / BYTES_PER_MS).min(ALLOWANCE_MS_MAX) as i64;
    }

    /// The earliest deadline of the job's objects.
    pub fn deadline_ms(&self) -> i64 {
        let deadlines = self.deadlines.lock();
        deadlines.first_ms.unwrap_or(deadlines.next_ms)
    }

    pub async fn manifest(&self, manifest: &Manifest) -> Result<ManifestRef, Error> {
        let is_in_order = manifest.slabs.is_sorted_by_key(|slab| slab.from);
        let Some(reference) = manifest.reference(self.name()).filter(|_| is_in_order) else {
            return Err(Error::new(format!(
                "a manifest of {} has no slab, or has slabs out of order: report this as a bug",
                manifest.log
            )));
        };
        let bytes = frame::encode(manifest, Vec::new())?;
        let (bucket, path) = (&self.timeline.store.bucket, path_of(&reference.object));
        bucket.put(&path, bytes.into()).await?;
        Ok(reference)
    }

    fn name(&self) -> ObjectName {
        let mut deadlines = self.deadlines.lock();
        let deadline_ms = deadlines.next_ms;
        deadlines.first_ms.get_or_insert(deadline_ms);
        ObjectName {
            timeline: self.timeline.id,
            deadline_ms,
            id: id_at(self.begun_ms),
        }
    }
}

/// A UUID of version 7, which holds the time.
fn id_at(time_ms: i64) -> Uuid {
    let mut random = [0; 10];
    random.copy_from_slice(&Uuid::new_v4().as_bytes()[6..]);
    let time_ms = u64::try_from(time_ms).unwrap_or(0);
    uuid::Builder::from_unix_timestamp_millis(time_ms, &random).into_uuid()
}

fn mark(log: LogKey) -> u32 {
    frame::crc(&postcard::to_vec(&log).unwrap_or_default())
}

/// Whether the object's id has the mark of the log.
pub(crate) fn is_slab_of(object: &ObjectName, log: LogKey) -> bool {
    begun_ms(object).is_some() && object.id.as_u128() as u32 == mark(log)
}

/// The time at which the job of a slab or a manifest began. `None` for other objects.
pub(crate) fn begun_ms(object: &ObjectName) -> Option<i64> {
    (object.id.get_version_num() == 7).then(|| (object.id.as_u128() >> 80) as i64)
}

impl SlabWriter {
    /// A chunk without bytes still extends the slab's range.
    pub async fn put(&mut self, chunk: Chunk) -> Result<(), Error> {
        let extent = self.upload.append(&chunk.bytes).await?;
        self.blocks.push(Block {
            from: chunk.from,
            to: chunk.to,
            max_time_ms: chunk.max_time_ms,
            extent,
        });
        pauses::after(self.pauses.as_ref(), chunk.bytes.len()).await;
        Ok(())
    }

    /// The size of the chunks so far.
    pub fn bytes(&self) -> u64 {
        self.upload.len()
    }

    /// A slab needs at least one chunk, from which it has its range.
    pub async fn finish(self, epoch: i64, extra: Bytes) -> Result<Slab, Error> {
        let (mut upload, blocks) = (self.upload, self.blocks);
        let (Some(first), Some(last)) = (blocks.first(), blocks.last()) else {
            return Err(Error::new("a slab has no chunk: report this as a bug"));
        };
        let (from, to) = (first.from, last.to);
        let times = blocks.iter().map(|block| block.max_time_ms);
        let max_time_ms = times.max().unwrap_or(last.max_time_ms);
        let (object, bytes) = (upload.object(), upload.len());
        let footer = frame::encode(&Footer { blocks, extra }, Vec::new())?;
        let footer = upload.append(&footer).await?;
        upload.finish().await?;
        Ok(Slab {
            object,
            from,
            to,
            epoch,
            max_time_ms,
            bytes,
            footer,
            waits_from: None,
        })
    }
}
