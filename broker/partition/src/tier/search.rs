//! Finds tiered records by their time. The manifest and a footer lead to one block.

use std::sync::Arc;

use archive::{Block, Manifest, Slab};
use model::{Epoch, Offset};

use super::Remote;
use super::cache::{Claim, Key, Stage};
use super::damage::Failure;
use super::loading::{Stored, slabs_from};
use super::piece::{Contents, Piece, Place};
use crate::{Pool, ReadError, TimedOffset};

/// How exactly a search by time finds a record that only the object store has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precision {
    Record,
    /// The answer is the start of the record's block, with the block's newest time. No block is downloaded.
    Block,
}

impl Remote {
    /// The first record with this time or a later one.
    pub(super) async fn first_at(
        self: &Arc<Self>,
        stored: &Stored,
        timestamp: i64,
        precision: Precision,
        readers: &Pool,
    ) -> Result<Option<TimedOffset>, ReadError> {
        let (manifest, start) = (self.manifest_of(stored).await?, stored.offsets.start);
        let mut searched = start;
        for slab in slabs_from(&manifest, start) {
            if searched >= stored.offsets.end {
                break;
            }
            if slab.from > searched.0 {
                let missing = searched..stored.offsets.end.min(Offset(slab.from));
                return Err(self.failure(stored.log, Failure::hole(missing)));
            }
            searched = Offset(slab.to);
            if slab.max_time_ms < timestamp {
                continue;
            }
            let contents = self.contents_of(stored, slab).await?;
            for block in contents.blocks_from(start) {
                if block.max_time_ms < timestamp || block.from >= stored.offsets.end.0 {
                    continue;
                }
                if precision == Precision::Block {
                    return Ok(Some(TimedOffset {
                        offset: start.max(Offset(block.from)),
                        timestamp: block.max_time_ms,
                        epoch: Epoch::UNKNOWN,
                    }));
                }
                let search = move |piece: &Piece| piece.first_at(start, timestamp);
                let found = self.search(stored, contents.place(slab, block), readers, search);
                if let Some(found) = found.await? {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
    }

    /// The newest time of the records, unless it is before `since`.
    pub(super) async fn newest_time(
        self: &Arc<Self>,
        stored: &Stored,
        since: i64,
        readers: &Pool,
    ) -> Result<Option<i64>, ReadError> {
        let (manifest, start) = (self.manifest_of(stored).await?, stored.offsets.start);
        let Some((first, later)) = slabs_from(&manifest, start).split_first() else {
            return Ok(None);
        };
        let later = later.iter().filter(|slab| slab.from < stored.offsets.end.0);
        let mut newest = later.map(|slab| slab.max_time_ms).max();
        let may_win = |time: i64, newest: Option<i64>| time >= since && Some(time) > newest;
        if may_win(first.max_time_ms, newest) {
            // The newest record of the first slab may be deleted.
            let contents = self.contents_of(stored, first).await?;
            for block in contents.blocks_from(start).iter().rev() {
                if !may_win(block.max_time_ms, newest) {
                    continue;
                }
                let mut time = Some(block.max_time_ms);
                if block.from < start.0 {
                    let search = move |piece: &Piece| piece.newest_time(start);
                    let place = contents.place(first, block);
                    time = self.search(stored, place, readers, search).await?;
                }
                newest = newest.max(time);
            }
        }
        Ok(newest.filter(|newest| *newest >= since))
    }

    /// Estimates the time of the record at `offset` from the times of its block and the one before. It loads no block and
    /// never waits. `None` until the manifest and the footer are in memory, whose loads it begins.
    pub(super) fn estimate_time(self: &Arc<Self>, stored: &Stored, offset: Offset) -> Option<i64> {
        let known = self
            .manifests
            .peek(&stored.manifest.object)
            .and_then(|manifest| {
                let slab = slabs_from(&manifest, offset).first()?;
                let contents = self.footers.peek(&slab.object)?;
                Some(estimate(&manifest, &contents, offset))
            });
        if known.is_none()
            && let Ok(permit) = self.preparations.clone().try_acquire_owned()
        {
            let (remote, manifest) = (self.clone(), stored.manifest);
            self.spawn(async move {
                // A reader of these records reports a failure.
                let _located = remote.locate(&manifest, offset).await;
                drop(permit);
            });
        }
        known.flatten()
    }

    async fn search<T: Send + 'static>(
        self: &Arc<Self>,
        stored: &Stored,
        place: Place,
        readers: &Pool,
        search: impl FnOnce(&Piece) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let claim = Claim {
            key: Key::of(stored.log, &place.block),
            bytes: place.size_bytes(),
            stage: Stage::Finished,
            depth: 1,
        };
        let piece = self.obtain(claim, place).await;
        let piece = piece.map_err(|failure| self.failure(stored.log, failure))?;
        let found = readers.run(move || search(&piece)).await;
        found.unwrap_or(Err(ReadError::NotAvailable))
    }

    async fn manifest_of(self: &Arc<Self>, stored: &Stored) -> Result<Arc<Manifest>, ReadError> {
        let manifest = self.manifest(&stored.manifest).await;
        let (from, end) = (stored.offsets.start.0, stored.manifest.end);
        manifest.map_err(|error| {
            self.failure(
                stored.log,
                Failure::of(&error, from, end).below(stored.offsets.end),
            )
        })
    }

    async fn contents_of(
        self: &Arc<Self>,
        stored: &Stored,
        slab: &Slab,
    ) -> Result<Arc<Contents>, ReadError> {
        let contents = self.contents(slab).await;
        contents.map_err(|error| {
            self.failure(
                stored.log,
                Failure::of(&error, slab.from, slab.to).below(stored.offsets.end),
            )
        })
    }
}

/// Assumes that the records of a block were written at an even rate. The log's first block has only its newest time.
fn estimate(manifest: &Manifest, contents: &Contents, offset: Offset) -> Option<i64> {
    let Block {
        from,
        to,
        max_time_ms,
        ..
    } = *contents.blocks_from(offset).first()?;
    let in_slab = contents.blocks.iter().rfind(|block| block.to <= from);
    let before_ms = in_slab.map(|block| block.max_time_ms).or_else(|| {
        let slab = manifest.slabs.iter().rfind(|slab| slab.to <= from)?;
        Some(slab.max_time_ms)
    });
    let before_ms = before_ms.filter(|ms| (0..=max_time_ms).contains(ms));
    let span_ms = before_ms.map_or(0, |ms| max_time_ms - ms);
    let later = i128::from(to - 1 - offset.0.max(from));
    let earlier_ms = (i128::from(span_ms) * later).checked_div((to - from).into())?;
    Some(max_time_ms - i64::try_from(earlier_ms).ok()?).filter(|ms| *ms >= 0)
}
