//! A segment that is written beside the log, to replace others.

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::Path,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use model::{Offset, batch::Header};

use super::install;
use crate::{Descriptors, Error, segment::Segment};

/// Bytes written at a time.
const BUFFER_BYTES: usize = 1 << 20;

pub(crate) struct Output {
    segment: Arc<Segment>,
    writer: BufWriter<Arc<File>>,
    position: u64,
    index_interval_bytes: u64,
}

impl Output {
    /// [`install::begin`] must have been called for the log in `dir`.
    pub(crate) fn create(
        dir: &Path,
        base: Offset,
        descriptors: &Arc<Descriptors>,
        index_interval_bytes: u64,
    ) -> Result<Self, Error> {
        let segment = Segment::create(install::unfinished(dir).into(), base, descriptors.clone())?;
        Ok(Self {
            writer: BufWriter::with_capacity(BUFFER_BYTES, segment.file()?),
            segment,
            position: 0,
            index_interval_bytes,
        })
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.position
    }

    pub(crate) fn push(&mut self, header: &Header, bytes: &[u8]) -> Result<(), Error> {
        self.writer
            .write_all(bytes)
            .map_err(Error::io("write", self.segment.path()))?;
        self.segment
            .note(header, self.position, self.index_interval_bytes)?;
        self.position += bytes.len() as u64;
        Ok(())
    }

    /// Syncs the segment and returns its size. `newest` is the last segment that it replaces.
    pub(crate) fn finish(mut self, newest: &Segment) -> Result<u64, Error> {
        let new = &self.segment;
        self.writer
            .flush()
            .map_err(Error::io("write", new.path()))?;
        let file = self.writer.get_ref();
        // Retention uses the modification time of a segment whose records have no timestamps.
        let written_ms = newest.modified_ms()?.max(0).cast_unsigned();
        file.set_modified(UNIX_EPOCH + Duration::from_millis(written_ms))
            .map_err(Error::io("write", new.path()))?;
        new.publish(self.position);
        new.write_indexes()?;
        for (path, file) in new.index_files()? {
            durable::sync_all(&file).map_err(Error::io("sync", path))?;
        }
        durable::sync_all(file).map_err(Error::io("sync", new.path()))?;
        Ok(self.position)
    }
}
