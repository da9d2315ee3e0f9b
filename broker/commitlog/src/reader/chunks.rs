//! The bytes of a segment that a reader looks for batches in, and the memory that they are read into.

use std::{fs::File, io, sync::Arc};

use bytes::Bytes;
use model::{Offset, batch::Invalid};

use super::{corrupt, is_unreadable};
use crate::{
    Buffers, Error,
    buffers::{BUFFER_BYTES, Buffer},
    segment::{Segment, scan, uncached},
};

/// The most that is read at once to check a file range, unless one batch is larger.
pub(super) const CHECKED_BYTES_MAX: usize = 1 << 20;

/// A smaller chunk that is kept would waste too much of a shared buffer.
const KEPT_IN_BUFFER_BYTES_MIN: usize = BUFFER_BYTES / 4 * 3;

/// Reads the chunks of one run.
pub(super) struct Chunks<'a> {
    pub segment: &'a Arc<Segment>,
    /// Set if the bytes are only checked and not kept. They are then read from this file.
    pub checked_in: Option<&'a File>,
    pub buffers: Option<&'a Arc<Buffers>>,
    pub admits: Option<&'a dyn Fn(usize) -> bool>,
    /// The last chunk was read past the page cache.
    pub is_cold: bool,
}

impl Chunks<'_> {
    /// Up to `len` bytes at `position`. Bytes that the disk cannot read count as damage at the offset `from`.
    pub(super) fn read(&mut self, position: u64, len: usize, from: Offset) -> Result<Bytes, Error> {
        match self.read_published(position, len) {
            Err(error) if is_unreadable(&error) => {
                let unreadable = Invalid::Truncated {
                    needed: len,
                    present: 0,
                };
                Err(corrupt(self.segment, position, from, unreadable))
            }
            read => read,
        }
    }

    fn read_published(&mut self, position: u64, len: usize) -> Result<Bytes, Error> {
        let segment = self.segment;
        let available = segment.size().saturating_sub(position);
        let len = len.min(usize::try_from(available).unwrap_or(usize::MAX));
        let fills_buffer = (KEPT_IN_BUFFER_BYTES_MIN..=BUFFER_BYTES).contains(&len);
        let for_kept = self.buffers.filter(|_| fills_buffer);
        let cold = uncached::read_at(segment, position, len, for_kept)?;
        self.is_cold = cold.is_some();
        let read = match (cold, self.checked_in, for_kept) {
            (Some(bytes), ..) => return Ok(bytes),
            (None, Some(file), _) => read_into_buffer(segment, file, position, len, self.buffers),
            (None, None, Some(_)) => {
                read_into_buffer(segment, &*segment.file()?, position, len, for_kept)
            }
            (None, None, None) => return scan::read_at(segment, position, len),
        };
        read.map_err(|error| Error::io("read", segment.path())(error))
    }
}

/// Fewer than `len` bytes only at the end of the file.
fn read_into_buffer(
    segment: &Segment,
    file: &File,
    position: u64,
    len: usize,
    buffers: Option<&Arc<Buffers>>,
) -> io::Result<Bytes> {
    segment.checked.before_read(file, position, len);
    let mut buffer = Buffer::new(len, buffers);
    let into = buffer.memory().get_mut(..len).unwrap_or_default();
    let filled = scan::read_in_pieces(file, into, position)?;
    Ok(buffer.freeze(0, filled))
}
