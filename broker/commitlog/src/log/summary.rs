//! The summary of a closed log, from which it resumes without opening a segment or an index.
//!
//! A summary holds a fingerprint of the log's directory, and is ignored unless the directory still has that fingerprint.
//! So nothing has to invalidate it: not a crash, not an older build, and not a person who copies or removes files.
//!
//! ```text
//! u64 fingerprint
//! i64 start, end, index point, compacted to
//! i64 timestamp of the active segment's first batch, and its newest one
//! n x (i32 epoch, i64 first offset)
//! ```

#[cfg(test)]
mod tests;

use std::{hash::Hasher, os::unix::fs::MetadataExt, path::Path, sync::Arc};

use bytes::{Buf, BufMut};
use model::{Epoch, Offset};
use siphasher::sip::SipHasher13;

use super::{Log, contents::Contents, files};
use crate::{Config, Epochs, Error, Recovered, recovery, segment_list::SegmentList};

/// As in a batch without timestamps.
const NO_TIMESTAMP: i64 = -1;

impl Log {
    /// As [`Self::flush`]. Returns the summary for [`Self::resume`], unless the next start has work to do in the
    /// directory. Writes nothing if the log has not changed since it resumed.
    ///
    /// # Errors
    /// As [`Self::close`].
    pub fn suspend(&mut self) -> Result<Option<Vec<u8>>, Error> {
        self.sync()?;
        let summary = self.summary();
        if summary.is_none() || !(self.active.is_small() || self.is_resting()) {
            self.flush()?;
        }
        Ok(summary)
    }

    /// The log in `dir` as [`Self::suspend`] left it, however the last process ended. `None` if its files have changed
    /// since: it needs [`Self::open`] then. The caller must have checked `summary` against a checksum.
    pub fn resume(dir: &Path, config: &Config, mut summary: &[u8]) -> Option<Self> {
        let contents = Contents::of(dir).ok()??;
        if summary.try_get_u64().ok()? != fingerprint(dir, &contents)? {
            return None;
        }
        let mut number = || summary.try_get_i64().ok();
        let (start, end) = (Offset(number()?), Offset(number()?));
        let (indexed, compacted_to) = (Offset(number()?), Offset(number()?));
        let (first_ms, newest_ms) = (number()?, number()?);
        let mut epochs = Epochs::default();
        while summary.has_remaining() {
            let epoch = Epoch(summary.try_get_i32().ok()?);
            epochs.assign(epoch, Offset(summary.try_get_i64().ok()?));
        }
        let (_, active) = contents.segments.last()?;
        let (purged, inherited) = (contents.purged(dir), contents.inherited(dir));
        let dir: Arc<Path> = dir.into();
        let segments = contents.found_segments(&dir, config);
        let shared = recovery::share(dir, config, segments, epochs, start..end, (end, indexed));
        let recovered = Recovered {
            compacted_to,
            purged,
            inherited,
            ..Recovered::default()
        };
        let mut log = Self::assemble(shared, config.clone(), SegmentList::default(), &recovered);
        if log.active.size() > 0 {
            let written_ms = active.mtime().saturating_mul(1000);
            log.began_at(first_ms, written_ms + active.mtime_nsec() / 1_000_000);
        }
        log.resting_newest_ms = Some(newest_ms);
        Some(log)
    }

    /// Whether the log has resumed, and its active segment has not changed since.
    pub fn is_resting(&self) -> bool {
        self.resting_newest_ms.is_some()
    }

    /// Precedes every append, which continues the indexes of the active segment. A segment with a damaged end is closed
    /// instead: readers and the next start could not reach the batches behind the damage.
    pub(super) fn wake(&mut self) -> Result<(), Error> {
        if !self.is_resting() {
            return Ok(());
        }
        self.active.load_indexes()?;
        let end = self.end_offset();
        if end > self.active.base && self.hole_at(Offset(end.0 - 1))?.is_some() {
            self.roll(end)?;
        }
        self.resting_newest_ms = None;
        Ok(())
    }

    /// The log must be synced.
    fn summary(&self) -> Option<Vec<u8>> {
        if !self.active.is_made() || self.listed.last().is_some() {
            return None;
        }
        let shared = self.shared();
        let contents = Contents::of(&shared.dir).ok()??;
        let found = contents.segments.iter();
        let found = found.map(|(base, file)| (*base, file.len()));
        let known = shared.snapshot().into_iter();
        let is_as_known = found.eq(known.map(|segment| (segment.base, segment.size())));
        if !is_as_known || contents.has_directory || contents.deleted().next().is_some() {
            return None;
        }
        let newest_ms = match self.resting_newest_ms {
            Some(newest_ms) => newest_ms,
            None => {
                let newest = self.active.newest().ok()?;
                newest.map_or(NO_TIMESTAMP, |newest| newest.timestamp)
            }
        };
        let mut summary = Vec::with_capacity(128);
        summary.put_u64(fingerprint(&shared.dir, &contents)?);
        summary.put_i64(self.start_offset().0);
        summary.put_i64(self.end_offset().0);
        summary.put_i64(shared.lock_synced().indexed.0);
        summary.put_i64(self.compacted_to().0);
        summary.put_i64(self.active_first_ms.unwrap_or(NO_TIMESTAMP));
        summary.put_i64(newest_ms);
        for (epoch, start) in self.reader.epochs() {
            summary.put_i32(epoch.0);
            summary.put_i64(start.0);
        }
        Some(summary)
    }
}

/// Changes when a file comes or goes, when a segment is written to or replaced, and when the log's start moves.
/// `None` on a file system that counts whole seconds, where a change may leave the times as they are.
fn fingerprint(dir: &Path, contents: &Contents) -> Option<u64> {
    let mut hasher = SipHasher13::new();
    for (base, file) in &contents.segments {
        if file.ctime_nsec() == 0 {
            return None;
        }
        hasher.write_i64(base.0);
        hasher.write_u64(file.ino());
        hasher.write_u64(file.len());
        hasher.write_i64(file.ctime());
        hasher.write_i64(file.ctime_nsec());
    }
    // A reader may build an index, and no index is trusted.
    let is_index = |name: &str| {
        let extension = name.rsplit_once('.');
        extension.is_some_and(|(_, extension)| files::INDEX_EXTENSIONS.contains(&extension))
    };
    for name in contents.others.iter().filter(|name| !is_index(name)) {
        hasher.write(name.as_bytes());
        hasher.write_u8(b'/');
    }
    // This file is overwritten in place, and its times may not survive a power loss.
    let start = contents.offset(dir, files::LOG_START);
    hasher.write_i64(start.unwrap_or(Offset::UNKNOWN).0);
    Some(hasher.finish())
}
