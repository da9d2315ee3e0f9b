//! A node's disk, which may be full. [`durable::simulated`] records what a power loss would leave on it.

use std::{
    fs::File,
    io,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

use commitlog::System;

#[derive(Debug, Default)]
pub(crate) struct Disk {
    is_full: AtomicBool,
}

impl Disk {
    pub(crate) fn fill(&self, full: bool) {
        self.is_full.store(full, Ordering::Relaxed);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }
}

impl commitlog::Disk for Disk {
    fn reserve(&self, _path: &Path, _bytes: u64) -> io::Result<()> {
        if self.is_full() {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()> {
        System.sync_file(path, file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        System.sync_directory(path)
    }
}
