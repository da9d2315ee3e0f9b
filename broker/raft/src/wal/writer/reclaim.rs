//! Frees the oldest files of the log: at each roll, and whenever the log is quiet.

use std::io;
use std::sync::Arc;

use broker_runtime::clock::now;
use broker_runtime::disk::remove_gradually;
use tokio::time::Instant;

use super::super::record::Record;
use super::super::room::Room;
use super::super::{bytes_of, file};
use super::Writer;

/// Emptied files kept to be used again. A quiet log keeps one.
const SPARES_MAX: usize = 2;
/// A file of which at most one part in so many is live is freed at once. A sync of a file that was written before
/// takes a third of the time of one whose blocks are new, and a start reads every file.
const SPARSE: usize = 16;
/// The log is quiet while it writes less than one part in so many of a file between two checks.
const QUIET: usize = 16;

pub(super) struct Shrinking {
    checked: Instant,
    /// Since that check.
    written_bytes: usize,
    /// The last check could free nothing, and nothing was written since.
    is_done: bool,
}

impl Shrinking {
    pub(super) fn new() -> Self {
        Self {
            checked: now(),
            written_bytes: 0,
            is_done: false,
        }
    }

    pub(super) fn count(&mut self, written_bytes: usize) {
        self.written_bytes += written_bytes;
        self.is_done = false;
    }
}

impl Writer {
    pub(super) fn may_shrink(&self) -> bool {
        !self.shrinking.is_done && (self.spares.len() > 1 || self.oldest_closed().is_some())
    }

    /// Moves at most one file's entries, because other writes wait meanwhile.
    pub(super) fn shrink_if_quiet(&mut self) -> io::Result<()> {
        if !self.may_shrink() || now() - self.shrinking.checked < self.config.shrink_interval {
            return Ok(());
        }
        let written_bytes = std::mem::replace(&mut self.shrinking, Shrinking::new()).written_bytes;
        let is_full = *self.room.borrow() != Room::Ample;
        if !is_full && written_bytes >= self.config.file_bytes / QUIET {
            return Ok(());
        }
        self.reclaim(0)?;
        self.shrinking.is_done = !self.move_oldest(is_full)?;
        while self.spares.len() > 1
            && let Some(spare) = self.spares.pop()
        {
            remove_gradually(&file::spare_path(&self.dir, spare))?;
        }
        Ok(())
    }

    /// Moves the oldest file's live entries forward, if the log can then do with fewer files. Returns whether it did.
    fn move_oldest(&mut self, is_full: bool) -> io::Result<bool> {
        let Some(oldest) = self.oldest_closed() else {
            return Ok(false);
        };
        let is_worth = if is_full {
            // The file becomes the spare. Shards stop in the last quarter of the active one.
            self.has_room(self.live_bytes_in(oldest) + self.config.file_bytes / 4)
        } else {
            // Large entries may fill only half of a file.
            let files = self.files.read().keys().copied().collect::<Vec<_>>();
            let live_bytes: usize = files.iter().map(|file| self.live_bytes_in(*file)).sum();
            live_bytes <= (files.len() - 1) * (self.config.file_bytes / 2)
        };
        if !is_worth {
            return Ok(false);
        }
        let live = self.live_in(oldest)?;
        self.write(live.split_at(self.fitting(&live)).0)?;
        self.reclaim(0)?;
        if self.oldest_closed() == Some(oldest) {
            if self.spares.is_empty() {
                return Ok(false);
            }
            self.roll(0)?;
        }
        Ok(true)
    }

    fn oldest_closed(&self) -> Option<u64> {
        let oldest = self.files.read().keys().next().copied();
        oldest.filter(|oldest| *oldest != self.active.sequence)
    }

    fn live_bytes_in(&self, file: u64) -> usize {
        let logs = self.logs.read().clone();
        logs.values().map(|log| log.lock().bytes_in(file)).sum()
    }

    fn live_in(&self, file: u64) -> io::Result<Vec<Record>> {
        let (logs, mut live) = (self.logs.read().clone(), Vec::new());
        for (group, log) in &logs {
            let found = log.lock().find_in(file, &self.files)?;
            for found in found {
                live.push(found.record(*group)?);
            }
        }
        Ok(live)
    }

    /// Frees old files; writes again what holds the oldest, if that is little or the files are too many.
    ///
    /// The indexes are ahead of the disk: the purge or truncation that frees a file may still wait to
    /// be written. So what they say when they are asked is made durable before a file goes.
    pub(super) fn reclaim(&mut self, wanted_bytes: usize) -> io::Result<()> {
        while let Some(oldest) = self.oldest_closed() {
            let logs = self.logs.read().clone();
            let mut held_from = self.active.sequence;
            let (mut state, mut kept_bytes) = (Vec::new(), 0);
            for (group, log) in &logs {
                let log = log.lock();
                held_from = held_from.min(log.oldest_file().unwrap_or(held_from));
                state.extend(log.state_records(*group));
                kept_bytes += log.kept_bytes();
            }
            if held_from <= oldest {
                let live_bytes = self.live_bytes_in(oldest);
                let is_sparse = live_bytes <= self.config.file_bytes / SPARSE;
                // Entries that wait for the object store would be written again at each roll.
                let kept_files = (2 * kept_bytes / self.config.file_bytes as u64) as usize;
                let files_max = self.config.files_max.saturating_add(kept_files);
                let is_due = is_sparse || self.files.read().len() > files_max;
                if !is_due || !self.has_room(live_bytes + wanted_bytes) {
                    return Ok(());
                }
                let live = self.live_in(oldest)?;
                if !self.has_room(bytes_of(&live) + wanted_bytes) {
                    // Nearly all of it is live: snapshots are late, let the log grow meanwhile.
                    return Ok(());
                }
                self.write(&live)?;
            } else {
                if !self.has_room(bytes_of(&state) + wanted_bytes) {
                    // Tried again in the next file.
                    return Ok(());
                }
                self.write(&state)?;
                let free: Vec<u64> = self.files.read().range(..held_from).map(|f| *f.0).collect();
                for sequence in free {
                    self.retire(sequence)?;
                }
            }
        }
        Ok(())
    }

    fn retire(&mut self, sequence: u64) -> io::Result<()> {
        let retired = self.files.write().remove(&sequence);
        // A file that a reader still holds is removed, not reused. No new reader can find it.
        let read = retired.is_some_and(|file| Arc::strong_count(&file) > 1);
        let path = file::path(&self.dir, sequence);
        if self.spares.len() < SPARES_MAX && !read {
            std::fs::rename(&path, file::spare_path(&self.dir, sequence))?;
            self.spares.push(sequence);
        } else if read {
            std::fs::remove_file(&path)?;
        } else {
            remove_gradually(&path)?;
        }
        file::sync_dir(&self.dir)
    }
}
