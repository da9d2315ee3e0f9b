//! A queue's log at one instant, for a backup: its unsettled positions, and a way to read their messages on any thread.

#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use commitlog::{Reader, SyncTask};
use machine::queue::Volume;

use super::lives::Lives;
use super::record::Batches;
use super::{Error, Store, position};

/// About what a message takes beside its body.
const ENVELOPE_BYTES: u64 = 64;

/// Whether the queues of a broker keep the messages that were unsettled at the latest cut.
#[derive(Debug, Default)]
pub struct Pins {
    newest: AtomicU64,
    released: AtomicU64,
}

/// The part of a [`Store`] that exists once a backup has seen the queue.
#[derive(Default)]
pub(super) struct Tracking {
    lives: Lives,
    /// The first unsettled position at the latest cut.
    pin: Option<(u64, Arc<Pins>)>,
    is_outdated: Arc<AtomicBool>,
}

pub struct Capture {
    /// The least unsettled position, or `end`.
    pub start: u64,
    /// The end of the log. No later message gets a lower position once [`Self::is_synced`] holds.
    pub end: u64,
    pub epoch: i64,
    /// An encoded [`crate::live::Live`]. It also has the transient messages that have left memory.
    pub unsettled: Bytes,
    /// About the size of the unsettled messages, without large headers.
    pub bytes: u64,
    pub(super) reader: Option<Reader>,
    pub(super) dir: PathBuf,
    lives: Lives,
    awaits_sync: bool,
    is_outdated: Arc<AtomicBool>,
}

impl Pins {
    /// A new cut ends the pins of all earlier ones.
    pub fn begin(&self, cut: u64) {
        self.newest.fetch_max(cut, Ordering::SeqCst);
        self.release(cut.saturating_sub(1));
    }

    pub fn release(&self, cut: u64) {
        self.released.fetch_max(cut, Ordering::SeqCst);
    }

    /// Whether the pins of this cut have held until now.
    pub fn have_held(&self, cut: u64) -> bool {
        self.released.load(Ordering::SeqCst) < cut
    }

    pub fn are_held(&self) -> bool {
        self.have_held(self.newest.load(Ordering::SeqCst))
    }
}

impl Drop for Tracking {
    fn drop(&mut self) {
        self.is_outdated.store(true, Ordering::SeqCst);
    }
}

impl Capture {
    pub fn is_synced(&self) -> bool {
        let reader = self.reader.as_ref().filter(|_| self.awaits_sync);
        reader.is_none_or(|reader| position(reader.synced_offset()) >= self.end)
    }

    /// The queue was deleted, has moved, or has opened its log again. A message that was not found may have existed.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated.load(Ordering::SeqCst)
    }

    /// Whether this log continues one that had that epoch and end.
    pub fn continues(&self, epoch: i64, end: u64) -> bool {
        end <= self.end && self.lives.cover(epoch, end)
    }

    /// At least half the size of the unsettled messages.
    pub fn bytes_with_headers(&self) -> u64 {
        let logged = self.reader.as_ref().map_or(0, Reader::size_bytes);
        self.bytes.max(logged)
    }
}

impl Store {
    /// Writes what has gathered. The capture is synced when the task has run. `volume` is the queue's.
    pub fn capture(&mut self, volume: Volume) -> Result<(Capture, Option<SyncTask>), Error> {
        if self.is_broken() {
            return Err(Error::Closed);
        }
        self.append()?;
        let reader = self.log.as_ref().map(|log| log.reader());
        let end = reader.as_ref().map_or(0, |log| position(log.end_offset()));
        let sync = match &reader {
            Some(log) if log.synced_offset() < log.end_offset() => self.begin_sync()?,
            _ => None,
        };
        // A moved queue may have lost the bodies of its last messages.
        let unsettled = match self.live.positions_from(end).next() {
            None => self.live.encode(),
            Some(_) => {
                let logged = self.live.positions_from(0).take_while(|at| *at < end);
                logged.collect::<crate::live::Live>().encode()
            }
        };
        let tracking = self.tracking.get_or_insert_default();
        let capture = Capture {
            start: self.live.first().map_or(end, |first| first.min(end)),
            end,
            epoch: tracking.lives.epoch_before(end, &self.config.dir),
            unsettled,
            bytes: volume.bytes + volume.messages * ENVELOPE_BYTES,
            reader,
            dir: self.config.dir.clone(),
            lives: tracking.lives.clone(),
            awaits_sync: sync.is_some(),
            is_outdated: tracking.is_outdated.clone(),
        };
        Ok((capture, sync))
    }

    /// No file with a message that is unsettled now goes while `pins` are held. The driver must begin no cleaning step meanwhile.
    pub fn pin(&mut self, pins: &Arc<Pins>) {
        let pin = self.live.first().map(|first| (first, pins.clone()));
        self.tracking.get_or_insert_default().pin = pin;
    }

    /// Begins an epoch for a slab. A copy of the disk from before lacks it, and may have messages that the slab left out.
    pub fn begin_slab_epoch(&mut self) -> i64 {
        let end = self
            .log
            .as_ref()
            .map_or(0, |log| position(log.end_offset()));
        let lives = &mut self.tracking.get_or_insert_default().lives;
        let epoch = lives.begin(end);
        lives.save(&self.config.dir);
        epoch
    }

    /// What the next home needs to continue the backup. Empty if no backup has seen the queue.
    pub fn lives(&self) -> Vec<u8> {
        let tracking = self.tracking.as_ref();
        tracking.map(|of| of.lives.encode()).unwrap_or_default()
    }

    /// Continues the [`Self::lives`] of the former home, in a complete copy.
    pub(super) fn inherit(&mut self, lives: &[u8]) -> Result<(), Error> {
        let (Some(lives), Some(log)) = (Lives::decode(lives), &mut self.log) else {
            return Ok(());
        };
        // The log must reach the former home's end, or a restart would use positions again.
        let mut mark = Batches::default();
        mark.settled(self.next, &[]);
        log.append(&mark.build())?;
        let tracking = self.tracking.get_or_insert_default();
        tracking.lives = lives;
        tracking.lives.begin(self.next);
        tracking.lives.save(&self.config.dir);
        self.next += 1;
        Ok(())
    }

    /// At a start, once the log is read.
    pub(super) fn resume_lives(&mut self) {
        if let Some(mut lives) = Lives::load(&self.config.dir) {
            lives.begin(self.next);
            self.tracking.get_or_insert_default().lives = lives;
        }
    }

    /// Before a salvage, which may drop messages and settlements.
    pub(super) fn forget_lives(&mut self) -> Result<(), Error> {
        self.tracking = None;
        let dir = &self.config.dir;
        Ok(Lives::remove(dir).map_err(commitlog::Error::io("remove a file of", dir))?)
    }

    pub(super) fn outdate_captures(&mut self) {
        if let Some(tracking) = &mut self.tracking {
            std::mem::take(&mut tracking.is_outdated).store(true, Ordering::SeqCst);
        }
    }

    pub(super) fn pinned_from(&self) -> Option<u64> {
        let (from, pins) = self.tracking.as_ref()?.pin.as_ref()?;
        pins.are_held().then_some(*from)
    }

    /// The least position that the queue or a backup needs.
    pub(super) fn first_needed(&self) -> Option<u64> {
        let firsts = self.pinned_from().into_iter().chain(self.live.first());
        firsts.min()
    }
}
