//! Durable classic queues, as differences: a head has the set of unsettled positions, and chunks have their messages.
//!
//! A piece has the new messages that were unsettled at its cut. A slab has those that were unsettled when it was read,
//! which include the ones of every later cut. So a queue that drains quickly uploads almost nothing.

mod layout;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use archive::{Chunk, Covered, Head, Manifest, Parcels, Position, Slab, Slabs};
use broker_queue::Queues;
use broker_queue::backup::{Capture, Live};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use model::archive::{LogKey, ManifestRef};
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

pub(crate) use self::layout::{classic_messages, layout};
use super::groups::chunk;
use super::{CHUNK_BYTES, Consolidated, Error, FIRST_PIECES_BYTES, SLAB_BYTES, Source, Task};

/// Less garbage is not worth a rewrite.
const GARBAGE_BYTES_MIN: u64 = 8 << 20;
/// So many small slabs are tolerated.
const SMALL_SLABS_MAX: u64 = 24;

struct ClassicSource {
    queues: Queues,
    /// The latest cut, and the queues that had unsettled messages then.
    noted: Mutex<(u64, BTreeMap<LogKey, Arc<Capture>>)>,
}

/// The messages of one capture.
#[derive(Clone)]
struct Reading {
    capture: Arc<Capture>,
    unsettled: Arc<Live>,
}

pub(crate) fn source(queues: Queues) -> impl Source {
    ClassicSource {
        queues,
        noted: Mutex::default(),
    }
}

impl Source for ClassicSource {
    fn has(&self, log: LogKey) -> bool {
        matches!(log, LogKey::Classic(_))
    }

    fn note(
        &self,
        cut: u64,
        _image: Arc<Image>,
    ) -> BoxFuture<'_, Vec<(Position, Option<model::Epoch>)>> {
        Box::pin(async move {
            let (mut positions, mut captures) = (Vec::new(), BTreeMap::new());
            for (id, capture) in self.queues.note(cut).await {
                let position = Position {
                    log: LogKey::Classic(id),
                    start: capture.start.cast_signed(),
                    end: capture.end.cast_signed(),
                    epoch: capture.epoch,
                    state: capture.unsettled.clone(),
                    has_base: false,
                };
                if capture.start < capture.end {
                    captures.insert(position.log, capture);
                }
                positions.push((position, None));
            }
            let mut noted = self.noted.lock();
            if noted.0 <= cut {
                *noted = (cut, captures);
            }
            positions
        })
    }

    fn upload<'a>(
        &'a self,
        cut: u64,
        task: &'a Task,
        to: &'a mut Parcels,
    ) -> BoxFuture<'a, Result<Covered, Error>> {
        Box::pin(async move {
            let log = task.position.log;
            let reading = Reading::of(self.noted_at(cut, log).ok_or(Error::Changed)?)?;
            let capture = &reading.capture;
            let continues = |epoch, end: i64| capture.continues(epoch, end.cast_unsigned());
            let covered = plan(task, &reading.unsettled, capture.bytes, continues);
            let mut from = covered.from.cast_unsigned();
            if reading.unsettled.positions_from(from).next().is_none() {
                return Ok(covered);
            }
            while from < capture.end {
                let (chunk, has_missing) = reading.read(from..capture.end).await?;
                if has_missing && !self.queues.has_kept(cut) {
                    return Err(Error::Changed);
                }
                from = chunk.to.cast_unsigned();
                to.put(log, chunk).await?;
            }
            Ok(covered)
        })
    }

    fn release(&self, cut: u64) {
        self.queues.release(cut);
        let mut noted = self.noted.lock();
        if noted.0 <= cut {
            *noted = (cut + 1, BTreeMap::new());
        }
    }

    fn stored(&self, _ends: &[(LogKey, i64)]) {}

    fn consolidate<'a>(
        &'a self,
        log: LogKey,
        end: i64,
        before: Option<&'a Manifest>,
        to: &'a Slabs,
    ) -> BoxFuture<'a, Result<Option<Consolidated>, Error>> {
        Box::pin(async move {
            let LogKey::Classic(id) = log else {
                return Err(Error::Changed);
            };
            let capture = self.queues.capture(id).await.ok_or(Error::Changed)?;
            let reading = Reading::of(Arc::new(capture))?;
            let capture = &reading.capture;
            let mut slabs = needed(before, capture);
            let reached = slabs
                .last()
                .map_or(capture.start, |last| last.to.cast_unsigned());
            if reached >= capture.end.min(end.cast_unsigned()) {
                return Ok(None);
            }
            let live_bytes = capture.bytes_with_headers();
            if is_rewrite_due(&slabs, live_bytes) {
                to.allow_for(2 * live_bytes);
                slabs = self.rewrite(id, &reading, to).await?;
            } else {
                slabs.push(self.write_slab(id, &reading, reached, to).await?);
            }
            Ok(Some(Consolidated {
                slabs,
                leader_epoch: None,
            }))
        })
    }
}

impl ClassicSource {
    fn noted_at(&self, cut: u64, log: LogKey) -> Option<Arc<Capture>> {
        let noted = self.noted.lock();
        noted.1.get(&log).filter(|_| noted.0 == cut).cloned()
    }

    /// All at once, because a manifest that ends earlier than the last one would leave a gap.
    async fn rewrite(&self, id: u64, reading: &Reading, to: &Slabs) -> Result<Vec<Slab>, Error> {
        let (mut slabs, mut from) = (Vec::new(), reading.capture.start);
        while from < reading.capture.end {
            let slab = self.write_slab(id, reading, from, to).await?;
            from = slab.to.cast_unsigned();
            slabs.push(slab);
        }
        Ok(slabs)
    }

    /// A message that is not found was settled since the capture, so no later cut needs it.
    async fn write_slab(
        &self,
        id: u64,
        reading: &Reading,
        mut from: u64,
        to: &Slabs,
    ) -> Result<Slab, Error> {
        let (mut writer, end) = (to.begin(), reading.capture.end);
        while from < end && writer.bytes() < SLAB_BYTES {
            let (chunk, _) = reading.read(from..end).await?;
            from = chunk.to.cast_unsigned();
            writer.put(chunk).await?;
        }
        let epoch = self.queues.end_slab(id).await;
        let epoch = epoch.filter(|_| !reading.capture.is_outdated());
        let epoch = epoch.ok_or(Error::Changed)?;
        Ok(writer.finish(epoch, Bytes::new()).await?)
    }
}

impl Reading {
    fn of(capture: Arc<Capture>) -> Result<Self, Error> {
        let unsettled = Live::decode(&capture.unsettled);
        let unsettled = Arc::new(unsettled.map_err(|error| Error::Disk(error.to_string()))?);
        Ok(Self { capture, unsettled })
    }

    /// The next chunk, and whether one of its bodies was not found.
    async fn read(&self, range: Range<u64>) -> Result<(Chunk, bool), Error> {
        let (this, from) = (self.clone(), range.start);
        let read = spawn_blocking(move || this.capture.read(&this.unsettled, range, CHUNK_BYTES));
        let read = read.await.map_err(|_| Error::Changed)?;
        let is_whole = read.as_ref().is_ok_and(|read| !read.has_missing);
        if !is_whole && self.capture.is_outdated() {
            return Err(Error::Changed);
        }
        let read = read.map_err(|error| Error::Disk(broker_queue::backup::causes(&error)))?;
        Ok((chunk(from, read.to, read.bytes), read.has_missing))
    }
}

/// Decides where the pieces begin. `continues` tells whether the log continues one with that epoch and end.
fn plan(
    task: &Task,
    unsettled: &Live,
    bytes: u64,
    continues: impl Fn(i64, i64) -> bool,
) -> Covered {
    // A message that has come back may be in no chunk.
    let has_none_back = |head: &Head| {
        let before = Live::decode(&head.state);
        before.is_ok_and(|before| unsettled.is_subset_below(head.end.cast_unsigned(), &before))
    };
    let head = task.head.as_ref();
    let head = head.filter(|head| continues(head.epoch, head.end) && has_none_back(head));
    let is_trusted = |manifest: &ManifestRef| {
        continues(manifest.epoch, manifest.end)
            || head.is_some_and(|head| head.manifest == Some(*manifest))
    };
    let manifest = task.manifest.filter(is_trusted);
    let Position { start, end, .. } = task.position;
    let stored = head.map(|of| of.end).max(manifest.map(|of| of.end));
    let from = if head.is_some() || bytes <= FIRST_PIECES_BYTES {
        stored.map_or(start, |stored| stored.max(start))
    } else {
        end
    };
    Covered {
        from,
        continues: head.is_some_and(|head| head.end == from),
        trusts_manifest: manifest.is_some(),
    }
}

/// The published slabs from the first one with an unsettled position on, if the log continues them.
fn needed(before: Option<&Manifest>, capture: &Capture) -> Vec<Slab> {
    let slabs = before.map_or(&[][..], |before| before.slabs.as_slice());
    let is_continued = |last: &Slab| capture.continues(last.epoch, last.to.cast_unsigned());
    if !slabs.last().is_some_and(is_continued) {
        return Vec::new();
    }
    let is_needed = |slab: &&Slab| slab.to.cast_unsigned() > capture.start;
    slabs.iter().filter(is_needed).copied().collect()
}

fn is_rewrite_due(slabs: &[Slab], live_bytes: u64) -> bool {
    let stored_bytes: u64 = slabs.iter().map(|slab| slab.bytes).sum();
    stored_bytes > 2 * live_bytes + GARBAGE_BYTES_MIN
        || slabs.len() as u64 > SMALL_SLABS_MAX + 4 * stored_bytes / SLAB_BYTES
}
