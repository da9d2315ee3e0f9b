//! What makes bytes durable, or refuses them, and removes what was deleted.
//!
//! The one seam between a log and its disk: everything that a log counts on to be there after a loss of
//! power has passed here, but for what compaction writes beside it, and where many logs are synced with
//! one call ([`crate::run_all`]). Small files that a replica keeps beside its log are synced by themselves, if
//! they have to be. Tests put a disk behind it that fails or fills up.

use std::{
    fmt::Debug,
    fs::{self, File},
    io,
    path::Path,
};

/// See the module. Paths name what is meant; they are not opened.
pub trait Disk: Send + Sync + Debug {
    /// Asked before `bytes` bytes are added to the log in `directory`.
    ///
    /// # Errors
    /// When they are not to be written.
    fn reserve(&self, directory: &Path, bytes: u64) -> io::Result<()>;

    /// The bytes that this process may still write to the file system of `directory`. `u64::MAX` if that is unknown.
    fn free_bytes(&self, directory: &Path) -> u64 {
        let stat = rustix::fs::statvfs(directory);
        stat.map_or(u64::MAX, |stat| stat.f_bavail.saturating_mul(stat.f_frsize))
    }

    /// On return all that was written to `file` is durable; its name need not be.
    ///
    /// # Errors
    /// Any part of it may be lost.
    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()>;

    /// On return the names in the directory are durable.
    ///
    /// # Errors
    /// Any of them may be lost.
    fn sync_directory(&self, path: &Path) -> io::Result<()>;

    /// On return the name of a new log's directory is durable, and that of its parent, which may be as new.
    ///
    /// # Errors
    /// The whole log may be lost.
    fn sync_parents(&self, directory: &Path) -> io::Result<()> {
        durable::sync_parents(directory)
    }

    /// Removes a file that counts as deleted, if it is there. It may go later, and by another thread: a disk that
    /// is told of what becomes free can take hundreds of milliseconds for a large one.
    ///
    /// # Errors
    /// It is left, and asked for again. One that removes later has none: what fails then is left to the next start.
    fn remove(&self, path: &Path) -> io::Result<()> {
        match fs::remove_file(path) {
            Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        }
    }

    /// As [`Self::remove`], for a file whose segment has no reader left. The disk may shorten it first.
    ///
    /// # Errors
    /// As [`Self::remove`].
    fn remove_unread(&self, path: &Path) -> io::Result<()> {
        self.remove(path)
    }
}

/// The operating system's.
#[derive(Clone, Copy, Debug, Default)]
pub struct System;

impl Disk for System {
    fn reserve(&self, _directory: &Path, _bytes: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_file(&self, _path: &Path, file: &File) -> io::Result<()> {
        durable::sync_data(file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        durable::sync_directory(path)
    }
}
