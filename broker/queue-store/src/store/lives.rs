//! Tells whether a queue's log still continues what a backup has of it.
//!
//! A *life* is a random epoch with the position at which it began. A start, a move and a slab each begin one. An empty
//! disk and a salvage have no earlier life, and an older copy of the disk lacks the latest ones.
//!
//! The file is never synced. A lost or torn one only causes a new upload.

use std::io;
use std::path::Path;

use bytes::{Buf, BufMut};
use crc_fast::CrcAlgorithm;
use uuid::Uuid;

const FILE: &str = "lives";
const LIVES_MAX: usize = 256;
const LIFE_BYTES: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct Lives {
    /// In the order of their starts.
    all: Vec<Life>,
    /// How many of the last ones the file lacks.
    unsaved: usize,
}

#[derive(Clone, Copy, Debug)]
struct Life {
    epoch: i64,
    start: u64,
}

impl Lives {
    pub(super) fn load(dir: &Path) -> Option<Self> {
        Self::decode(&std::fs::read(dir.join(FILE)).ok()?)
    }

    pub(super) fn remove(dir: &Path) -> io::Result<()> {
        match std::fs::remove_file(dir.join(FILE)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the new life's epoch. The first life stands for all of the log.
    pub(super) fn begin(&mut self, start: u64) -> i64 {
        let start = if self.all.is_empty() { 0 } else { start };
        self.all.retain(|life| life.start <= start);
        if self.all.len() >= LIVES_MAX {
            self.all.remove(0);
        }
        let (high, low) = Uuid::new_v4().as_u64_pair();
        let epoch = ((high ^ low) >> 1 | 1).cast_signed();
        self.all.push(Life { epoch, start });
        self.unsaved = self.all.len().min(self.unsaved + 1);
        epoch
    }

    /// The epoch of the position before `end`, which the file has afterwards. 0 for an empty log.
    pub(super) fn epoch_before(&mut self, end: u64, dir: &Path) -> i64 {
        if end == 0 {
            return 0;
        }
        if self.all.is_empty() {
            self.begin(0);
        }
        let at = self.all.partition_point(|life| life.start < end);
        let at = at.saturating_sub(1);
        if at + self.unsaved >= self.all.len() {
            self.save(dir);
        }
        self.all.get(at).map_or(0, |life| life.epoch)
    }

    /// Whether the log is as it was in that epoch, up to `end`.
    pub(super) fn cover(&self, epoch: i64, end: u64) -> bool {
        let mut from_there = self.all.iter().skip_while(|life| life.epoch != epoch);
        end == 0 || (from_there.next().is_some() && from_there.all(|later| later.start >= end))
    }

    pub(super) fn save(&mut self, dir: &Path) {
        match std::fs::write(dir.join(FILE), self.encode()) {
            Ok(()) => self.unsaved = 0,
            Err(error) => {
                tracing::debug!(dir = %dir.display(), %error, "a restart will upload the queue again");
            }
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for life in &self.all {
            out.put_i64(life.epoch);
            out.put_u64(life.start);
        }
        out.put_u64(crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, &out));
        out
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (lives, sum) = bytes.split_last_chunk()?;
        let is_intact =
            u64::from_be_bytes(*sum) == crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, lives);
        let all = lives
            .as_chunks::<LIFE_BYTES>()
            .0
            .iter()
            .map(<[u8; _]>::as_slice)
            .map(|mut life| Life {
                epoch: life.get_i64(),
                start: life.get_u64(),
            });
        is_intact.then(|| Self {
            all: all.collect(),
            unsaved: 0,
        })
    }
}
