//! How much room a file system has, and how large files leave it.

mod gradual;
mod schedule;

use std::io;
use std::path::Path;

pub use gradual::remove_gradually;
pub use schedule::CheckSchedule;

/// Files that must be left to be made: a segment takes three, and every small file one more while it is replaced.
const FREE_INODES_MIN: u64 = 64;

/// Bytes of the file system that holds a directory.
#[derive(Clone, Copy, Debug)]
pub struct Disk {
    pub total_bytes: u64,
    /// What this process may still write: less than what is unused, where some is kept for root;
    /// nothing when hardly another file can be made.
    pub free_bytes: u64,
}

impl Disk {
    /// Blocks as long as the file system takes to answer.
    ///
    /// # Errors
    ///
    /// `statvfs`'s, above all that the directory is gone.
    pub fn holding(directory: &Path) -> io::Result<Self> {
        let stat = rustix::fs::statvfs(directory)?;
        // Some file systems have no fixed number of inodes, and say 0.
        let has_inodes = stat.f_files == 0 || stat.f_favail >= FREE_INODES_MIN;
        let free_blocks = if has_inodes { stat.f_bavail } else { 0 };
        Ok(Self {
            total_bytes: stat.f_blocks.saturating_mul(stat.f_frsize),
            free_bytes: free_blocks.saturating_mul(stat.f_frsize),
        })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "uses up the inodes of the file system of TMPDIR: run e2e/faults/full-disk"]
    fn a_disk_is_full_before_its_last_inode_is_used() {
        let directory = tempfile::tempdir().unwrap();
        let free_bytes = || Disk::holding(directory.path()).unwrap().free_bytes;
        let mut files = Vec::new();
        while free_bytes() > 0 {
            files.push(tempfile::tempfile_in(&directory).unwrap());
        }
        let mut spare = tempfile::tempfile_in(&directory).unwrap();
        io::Write::write_all(&mut spare, b"there are blocks").unwrap();
        files.clear();
        assert!(free_bytes() > 0);
    }
}
