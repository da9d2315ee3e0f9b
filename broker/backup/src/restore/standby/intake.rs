//! Writes the chunks of the next step beside the logs that a broker holds. Every method blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use archive::Chunk;
use model::archive::LogKey;
use model::batch;

use super::spool;
use super::state::{Folder, Held, Place};
use crate::source::Layout;

pub(super) struct Intake {
    folder: Folder,
    /// The logs as they are at the next step.
    pub(super) logs: BTreeMap<LogKey, Held>,
    /// The logs that are continued.
    cursors: BTreeMap<LogKey, Cursor>,
    /// For the fresh partitions.
    pub(super) layout: Option<Box<dyn Layout>>,
    pub(super) added_bytes: u64,
    /// The files that need a sync.
    pub(super) written: BTreeSet<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Cursor {
    end: i64,
    /// The leader epoch that the store's batch before `end` must have, until that batch has come.
    awaited: Option<i64>,
    /// The store has another history than the disk.
    has_parted: bool,
}

impl Intake {
    pub(super) fn new(folder: Folder) -> Self {
        Self {
            folder,
            logs: BTreeMap::new(),
            cursors: BTreeMap::new(),
            layout: None,
            added_bytes: 0,
            written: BTreeSet::new(),
        }
    }

    pub(super) fn continue_at(&mut self, log: LogKey, end: i64, awaited: Option<i64>) {
        let cursor = Cursor {
            end,
            awaited,
            has_parted: false,
        };
        self.cursors.insert(log, cursor);
    }

    /// Drops the cursors, and returns the partitions that have not reached their ends. They need a fresh copy.
    pub(super) fn incomplete(&mut self) -> Vec<LogKey> {
        let cursors = std::mem::take(&mut self.cursors).into_iter();
        let incomplete = cursors.filter(|(log, cursor)| {
            let is_whole = self.logs.get(log).is_some_and(|of| cursor.is_at(of.end));
            matches!(log, LogKey::Partition(_)) && !is_whole
        });
        incomplete.map(|(log, _)| log).collect()
    }

    pub(super) fn take(&mut self, log: LogKey, chunk: Chunk, is_from_slab: bool) -> io::Result<()> {
        let (held, cursor) = (self.logs.get_mut(&log), self.cursors.get_mut(&log));
        let (path, bytes) = match (held.map(|held| &mut held.place), cursor) {
            (Some(Place::Spool(_)), Some(cursor)) if chunk.to <= cursor.end => return Ok(()),
            (Some(Place::Spool(spool)), _) => (self.folder.spool(spool.id), &mut spool.bytes),
            (Some(Place::Log { .. }), Some(cursor)) => match cursor.pass(log, &chunk)? {
                true => (self.folder.additions(), &mut self.added_bytes),
                false => return Ok(()),
            },
            _ => {
                let layout = self.layout.as_mut();
                return layout.map_or(Ok(()), |of| of.take(log, chunk, is_from_slab));
            }
        };
        *bytes += spool::append(&path, log, &chunk, is_from_slab)?;
        self.written.insert(path);
        Ok(())
    }
}

impl Cursor {
    /// Returns whether the chunk of a partition adds to the log.
    fn pass(&mut self, log: LogKey, chunk: &Chunk) -> io::Result<bool> {
        let before = self.end;
        let batches = batch::split(chunk.bytes.clone()).map_err(|why| {
            let text = format!("{log} cannot be read: {why}");
            io::Error::new(io::ErrorKind::InvalidData, text)
        })?;
        for batch in batches {
            let header = &batch.header;
            self.see(header.next_offset().0, header.leader_epoch.0.into());
        }
        Ok(self.end > before)
    }

    /// Two logs with the same epoch at one offset are equal up to it.
    fn see(&mut self, next_offset: i64, epoch: i64) {
        if self.has_parted || next_offset < self.end {
            return;
        }
        match self.awaited.take() {
            Some(awaited) => self.has_parted = (next_offset, epoch) != (self.end, awaited),
            None => self.end = next_offset,
        }
    }

    fn is_at(&self, end: i64) -> bool {
        self.end == end && self.awaited.is_none() && !self.has_parted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_continued_only_behind_a_batch_with_its_own_end_and_epoch() {
        let arrives = |batches: &[(i64, i64)]| {
            let mut cursor = Cursor {
                end: 100,
                awaited: Some(3),
                has_parted: false,
            };
            for &(next_offset, epoch) in batches {
                cursor.see(next_offset, epoch);
            }
            cursor.is_at(120)
        };
        assert!(arrives(&[(90, 2), (100, 3), (110, 4), (100, 3), (120, 4)]));
        assert!(!arrives(&[(100, 4), (120, 4)]));
        assert!(!arrives(&[(105, 3), (120, 3)]));
        assert!(!arrives(&[(100, 3), (110, 3)]));
    }
}
