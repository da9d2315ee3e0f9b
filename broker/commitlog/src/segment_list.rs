//! The file that names a log's segments, so that a removed segment file is noticed.
//!
//! Offsets cannot tell: cleaning, salvage and older releases leave gaps between segments. The list names only segments
//! that are on the disk for good, and may lack any of them. So it is written without a sync, and a damaged list counts
//! as empty. It is removed durably before a listed segment leaves the log, unless the stored log start explains that.
//!
//! ```text
//! n x i64 base offset, u32 seal
//! ```

#[cfg(test)]
mod tests;

use std::{fs, io, path::Path};

use model::Offset;

use crate::{Disk, Error, checkpoint, log::files};

/// The bases that the file may hold, in order.
#[derive(Debug, Default)]
pub(crate) struct SegmentList(Vec<Offset>);

impl SegmentList {
    pub(crate) fn load(dir: &Path) -> Result<Self, Error> {
        let path = dir.join(files::SEGMENTS);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.map_err(Error::io("load", path))?,
        };
        let sealed = bytes.split_last_chunk::<4>();
        let sealed = sealed.filter(|(bases, seal)| **seal == checkpoint::seal_of(bases));
        let (bases, _) = sealed.map_or(&[][..], |(bases, _)| bases).as_chunks::<8>();
        let bases = bases.iter().map(|base| Offset(i64::from_be_bytes(*base)));
        Ok(Self(bases.collect()))
    }

    /// The listed segments that the log in `dir` needs and that are not among `present`, which is in order. The recovery
    /// point guards the end of a log.
    pub(crate) fn missing(&self, dir: &Path, present: &[Offset]) -> Vec<Offset> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let stored_start = checkpoint::read_offset(&dir.join(files::LOG_START));
        let start = match stored_start {
            // A damaged file may have explained all segments before the first.
            None if dir.join(files::LOG_START).exists() => present.first().copied(),
            start => start,
        };
        let is_missing = |base: &Offset| {
            let next = present.get(present.partition_point(|other| other < base));
            next.is_some_and(|next| next != base && Some(*next) > start)
        };
        self.0.iter().copied().filter(is_missing).collect()
    }

    pub(crate) fn last(&self) -> Option<Offset> {
        self.0.last().copied()
    }

    /// After a failure the file has its old content or none, and the next call tries again.
    pub(crate) fn store(&mut self, dir: &Path, bases: Vec<Offset>) {
        let mut bytes: Vec<u8> = bases.iter().flat_map(|base| base.0.to_be_bytes()).collect();
        bytes.extend(checkpoint::seal_of(&bytes));
        if fs::write(dir.join(files::SEGMENTS), bytes).is_ok() {
            self.0 = bases;
        }
    }

    /// Removes the file durably. That needs no free space.
    pub(crate) fn clear(&mut self, disk: &dyn Disk, dir: &Path) -> Result<(), Error> {
        if self.0.is_empty() {
            return Ok(());
        }
        let path = dir.join(files::SEGMENTS);
        match fs::remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed.map_err(Error::io("remove", path))?,
        }
        disk.sync_directory(dir).map_err(Error::io("sync", dir))?;
        self.0.clear();
        Ok(())
    }
}
