//! Brings blocks into the cache: for readers that wait, and ahead of readers that go on.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use archive::{Error, Manifest, Slab};
use futures::stream::{FuturesOrdered, StreamExt};
use model::Offset;
use model::archive::ManifestRef;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::Remote;
use super::cache::{Arrival, Claim, Key, Log, Stage};
use super::damage::Failure;
use super::demands::{Asked, Wanted};
use super::piece::{Part, Piece, Place};
use crate::{Read, ReadError};

/// Blocks that are loaded ahead of one reader. The number doubles with each block that it reaches, up to this.
const DEPTH_MAX: usize = 8;
/// The usual size of a block. It only tells how many footers to ask for.
const BLOCK_BYTES: u64 = 4 << 20;
/// Waiting readers are woken this often, to show that they are still there.
const ROLL_CALL_INTERVAL: Duration = Duration::from_secs(1);
/// A load that waits for room looks this often whether a hold has ended.
const ROOM_INTERVAL: Duration = Duration::from_millis(50);

/// The records of one log that only the store has.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub(super) log: Log,
    pub(super) manifest: ManifestRef,
    /// From the log's start to the local start.
    pub(super) offsets: Range<Offset>,
}

impl Remote {
    /// The block that has `offset`. Never waits. After [`ReadError::Loading`], `wake` is called when the reader should ask again.
    pub(super) fn piece(
        self: &Arc<Self>,
        stored: &Stored,
        offset: Offset,
        wake: impl Fn() + Send + Sync + 'static,
    ) -> Result<Arc<Piece>, ReadError> {
        if let Some(piece) = self.cache.lock().find(stored.log, offset) {
            return Ok(piece);
        }
        let wanted = (stored.log, offset);
        let asked = self.demands.lock().ask(wanted, Instant::now());
        match asked {
            Asked::Failed(why) => return Err(ReadError::Store(why)),
            Asked::New => self.spawn(self.clone().meet(wanted, stored.clone(), wake)),
            Asked::Pending => {}
        }
        Err(ReadError::Loading)
    }

    /// Reads batches of a loaded block, and begins the loads of the next blocks.
    pub(super) fn read(
        self: &Arc<Self>,
        stored: &Stored,
        piece: &Piece,
        read: &Read,
        limit: Offset,
    ) -> Result<Part, ReadError> {
        let part = piece.read(read, limit);
        let part = part.map_err(|why| self.failure(stored.log, Failure::passing(why)))?;
        self.metrics.read_bytes.inc_by(part.run.len() as u64);
        let (key, end) = (
            Key::of(stored.log, &piece.place.block),
            piece.place.block.to,
        );
        let is_to_end = part.next.0 >= end;
        let depth = self.cache.lock().was_read(&key, is_to_end, Instant::now());
        if is_to_end {
            self.room_freed.notify_one();
        }
        if depth > 0 && end < stored.offsets.end.0.min(stored.manifest.end) {
            let (remote, stored) = (self.clone(), stored.clone());
            self.spawn(async move {
                // The reader meets a failure itself when it gets there.
                let _loading = remote.load_ahead(&stored, Offset(end), depth).await;
            });
        }
        Ok(part)
    }

    pub(super) fn failure(&self, log: Log, failure: Failure) -> ReadError {
        ReadError::Store(self.report(log, failure))
    }

    /// Counts and logs a failure, and keeps damage for the status. Returns the text for the reader.
    fn report(&self, log: Log, failure: Failure) -> String {
        self.metrics.failed(log.partition, &failure.why);
        self.damages.lock().note(log.partition, &failure);
        failure.why
    }

    /// Waits for room in the order of arrival, and then for the block.
    pub(super) async fn obtain(
        self: &Arc<Self>,
        claim: Claim,
        place: Place,
    ) -> Result<Arc<Piece>, Failure> {
        let joined = self.cache.lock().join(&claim, Instant::now());
        let mut arrival = match joined {
            Some(arrival) => arrival,
            None => {
                let _turn = self.turn.lock().await;
                loop {
                    if let Some(arrival) = self.begin(claim, &place) {
                        break arrival;
                    }
                    let _freed = timeout(ROOM_INTERVAL, self.room_freed.notified()).await;
                }
            }
        };
        let arrived = arrival.wait_for(Option::is_some).await.ok();
        let arrived = arrived.and_then(|arrived| arrived.clone());
        arrived.unwrap_or_else(|| Err(Failure::passing("the broker stops".to_owned())))
    }

    /// Loads a block for as long as a reader asks for it.
    async fn meet(self: Arc<Self>, wanted: Wanted, stored: Stored, wake: impl Fn()) {
        let mut loading = std::pin::pin!(self.load_at(wanted, &stored.manifest));
        let failure = loop {
            tokio::select! {
                loaded = &mut loading => break loaded.err(),
                () = sleep(ROLL_CALL_INTERVAL) => wake(),
            }
            if self.demands.lock().is_abandoned(&wanted, Instant::now()) {
                break None;
            }
        };
        let failure = failure.map(|failure| failure.below(stored.offsets.end));
        let failure = failure.map(|failure| self.report(wanted.0, failure));
        self.demands.lock().ended(wanted, failure, Instant::now());
        self.keep_swept();
        wake();
    }

    async fn load_at(
        self: &Arc<Self>,
        (log, offset): Wanted,
        manifest: &ManifestRef,
    ) -> Result<(), Failure> {
        let place = self.locate(manifest, offset).await?;
        let claim = Claim {
            key: Key::of(log, &place.block),
            bytes: place.size_bytes(),
            stage: Stage::Awaited,
            // A reader at the start of a block has probably read the one before.
            depth: if offset.0 == place.block.from { 2 } else { 1 },
        };
        self.obtain(claim, place).await.map(drop)
    }

    pub(super) async fn locate(
        self: &Arc<Self>,
        of: &ManifestRef,
        offset: Offset,
    ) -> Result<Place, Failure> {
        let slab = {
            let manifest = self.manifest(of).await;
            let manifest = manifest.map_err(|error| Failure::of(&error, offset.0, of.end))?;
            slabs_from(&manifest, offset).first().copied()
        };
        let Some(slab) = slab.filter(|slab| slab.from <= offset.0) else {
            let end = Offset(slab.map_or(of.end, |slab| slab.from));
            return Err(Failure::hole(offset..end));
        };
        let contents = self.contents(&slab).await;
        let contents = contents.map_err(|error| Failure::of(&error, offset.0, slab.to))?;
        match contents.blocks_from(offset).first() {
            Some(block) if block.from <= offset.0 => Ok(contents.place(&slab, block)),
            _ => {
                let how = format!("it has no block for offset {offset}");
                let error = Error::damaged(&slab.object, &how);
                Err(Failure::of(&error, offset.0, slab.to))
            }
        }
    }

    /// Begins the loads of `depth` blocks from `from` on, as far as there is spare room.
    async fn load_ahead(
        self: &Arc<Self>,
        stored: &Stored,
        from: Offset,
        depth: usize,
    ) -> Option<()> {
        let mut footers = FuturesOrdered::new();
        let manifest = self.manifest(&stored.manifest).await.ok()?;
        for slab in slabs_ahead(&manifest, from..stored.offsets.end, depth) {
            footers.push_back(async move { (slab, self.contents(&slab).await) });
        }
        drop(manifest);
        let mut left = depth;
        while let Some((slab, contents)) = footers.next().await {
            let contents = contents.ok()?;
            for block in contents.blocks_from(from) {
                left = left
                    .checked_sub(1)
                    .filter(|_| block.from < stored.offsets.end.0)?;
                let place = contents.place(&slab, block);
                let claim = Claim {
                    key: Key::of(stored.log, block),
                    bytes: place.size_bytes(),
                    stage: Stage::Ahead,
                    depth: DEPTH_MAX.min(2 * depth),
                };
                self.begin(claim, &place)?;
            }
        }
        Some(())
    }

    /// Starts the load of a block unless it has begun. `None` if there is no room.
    fn begin(self: &Arc<Self>, claim: Claim, place: &Place) -> Option<watch::Receiver<Arrival>> {
        let sender = {
            let (mut cache, now) = (self.cache.lock(), Instant::now());
            if let Some(arrival) = cache.join(&claim, now) {
                return Some(arrival);
            }
            cache.reserve(claim, now)?
        };
        let (arrival, remote, place) = (sender.subscribe(), self.clone(), place.clone());
        self.spawn(async move {
            let loaded = remote.download(place).await;
            let piece = loaded.as_ref().ok().cloned();
            let now = Instant::now();
            remote.cache.lock().arrived(&claim.key, piece, now);
            sender.send_replace(Some(loaded));
            remote.room_freed.notify_one();
        });
        Some(arrival)
    }

    pub(super) async fn download(self: &Arc<Self>, place: Place) -> Result<Arc<Piece>, Failure> {
        let (slab, block) = (place.slab, place.block);
        let failure = |error: Error| Failure::of(&error, block.from, block.to);
        let rate = &self.surroundings.fetch_rate;
        self.limiter.admit(block.extent.len.into(), rate).await;
        let stores = self.stores_of(&slab.object);
        let chunk = self.request(&slab.object, stores.block(&slab, &block));
        let bytes = chunk.await.map_err(failure)?.bytes;
        self.metrics.loaded_bytes.inc_by(bytes.len() as u64);
        match tokio::task::spawn_blocking(move || Piece::check(place, bytes)).await {
            Ok(Ok(piece)) => Ok(Arc::new(piece)),
            Ok(Err(how)) => Err(failure(Error::damaged(&slab.object, &how))),
            Err(error) => Err(Failure::passing(error.to_string())),
        }
    }
}

/// The slabs from the one that has `offset`, or would follow it.
pub(super) fn slabs_from(manifest: &Manifest, offset: Offset) -> &[Slab] {
    let passed = manifest.slabs.partition_point(|slab| slab.to <= offset.0);
    manifest.slabs.get(passed..).unwrap_or_default()
}

/// The slabs that probably have the first `depth` blocks of `offsets`.
fn slabs_ahead(manifest: &Manifest, offsets: Range<Offset>, depth: usize) -> Vec<Slab> {
    let mut blocks = 0;
    let is_needed = |slab: &&Slab| {
        let is_needed = blocks < depth as u64 && slab.from < offsets.end.0;
        // Only the footer tells how much is left of a slab that was begun.
        blocks += match slab.from < offsets.start.0 {
            true => 0,
            false => (slab.bytes / BLOCK_BYTES).max(1),
        };
        is_needed
    };
    let slabs = slabs_from(manifest, offsets.start).iter();
    slabs.take_while(is_needed).copied().collect()
}
