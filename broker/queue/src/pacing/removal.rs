//! The disk of the logs of classic queues and shards. It frees a deleted segment in slices.

use std::fs::File;
use std::io;
use std::path::Path;

use broker_runtime::disk::remove_gradually;
use commitlog::{Disk, System};

#[derive(Debug)]
pub(crate) struct GradualDisk;

impl Disk for GradualDisk {
    fn reserve(&self, directory: &Path, bytes: u64) -> io::Result<()> {
        System.reserve(directory, bytes)
    }

    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()> {
        System.sync_file(path, file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        System.sync_directory(path)
    }

    fn remove_unread(&self, path: &Path) -> io::Result<()> {
        match remove_gradually(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}
