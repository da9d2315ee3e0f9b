//! Writes zeros ahead of a log that syncs little at a time.
//!
//! The blocks of a new file are allocated, but marked as unwritten. The first sync of each block changes that mark, so it also
//! waits for the file system's metadata: on ext4 for a commit of the journal. With zeros ahead, one sync does that for many blocks.

use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::{Room, Writer};

/// Zeros are written page by page. One large write would make a large folio, all of which each later record marks as dirty.
const PAGE_BYTES: usize = 4096;
/// With messages of 1 KB, less than one sync in 200 then has new blocks.
const AHEAD_BYTES: u64 = 256 << 10;
/// Larger writes share the cost of their new blocks among many messages, and zeros would double their bytes.
const SMALL_BYTES_MAX: u64 = 16 << 10;
/// Small writes in a row before zeros are written. A busy log has a few between its large ones.
const SMALL_WRITES_MIN: usize = 32;

/// For one file. Pure.
pub(super) struct Zeros {
    /// The blocks before this offset need none.
    written_to: u64,
    small_writes: usize,
}

impl Zeros {
    pub(super) fn of_new_file() -> Self {
        Self {
            written_to: 0,
            small_writes: 0,
        }
    }

    /// Its blocks were written in its earlier use.
    pub(super) fn of_reused_file() -> Self {
        Self {
            written_to: u64::MAX,
            small_writes: 0,
        }
    }

    /// Counts a write of records.
    pub(super) fn count(&mut self, bytes: u64) {
        self.small_writes = if bytes <= SMALL_BYTES_MAX {
            self.small_writes.saturating_add(1)
        } else {
            0
        };
    }

    /// The whole pages that are to get zeros now, behind records that end at `end`. Mostly none.
    fn take_due(&mut self, end: u64, file_bytes: u64) -> Range<u64> {
        if self.small_writes < SMALL_WRITES_MIN || end + SMALL_BYTES_MAX <= self.written_to {
            return 0..0;
        }
        let page = PAGE_BYTES as u64;
        let from = self.written_to.max(end.next_multiple_of(page));
        self.written_to = from + AHEAD_BYTES;
        from..self.written_to.min(file_bytes / page * page)
    }
}

impl Writer {
    /// The caller has answered its last round. The next round's sync includes the zeros.
    pub(super) fn write_zeros_ahead(&mut self) -> io::Result<()> {
        // On a file system that copies on write they take room.
        if *self.room.borrow() != Room::Ample {
            return Ok(());
        }
        let active = &mut self.active;
        let file_bytes = self.config.file_bytes as u64;
        let due = active.zeros.take_due(active.at, file_bytes);
        for offset in due.step_by(PAGE_BYTES) {
            active.file.write_all_at(&[0; PAGE_BYTES], offset)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE_BYTES: u64 = (1 << 20) + 100;

    /// The ranges that get zeros while writes of these sizes, over and over, fill a file.
    fn ranges(mut zeros: Zeros, sizes: &[u64]) -> Vec<Range<u64>> {
        let (mut end, mut ranges) = (0, Vec::new());
        for bytes in sizes.iter().cycle() {
            end += bytes;
            if end > FILE_BYTES {
                break;
            }
            zeros.count(*bytes);
            let due = zeros.take_due(end, FILE_BYTES);
            if !due.is_empty() {
                assert!(due.start >= end, "no record is overwritten");
                ranges.push(due);
            }
        }
        ranges
    }

    #[test]
    fn small_writes_get_zeros_in_few_steps_up_to_the_end_of_the_file() {
        let expected = [(32, 288), (288, 544), (544, 800), (800, 1024)];
        let expected = expected.map(|(from, to): (u64, u64)| from * 1024..to * 1024);
        assert_eq!(ranges(Zeros::of_new_file(), &[1000]), expected);
    }

    #[test]
    fn a_busy_log_and_a_reused_file_get_none() {
        let busy = [100, 100, 100, SMALL_BYTES_MAX + 1];
        assert!(ranges(Zeros::of_new_file(), &busy).is_empty());
        assert!(ranges(Zeros::of_reused_file(), &[1000]).is_empty());
    }
}
