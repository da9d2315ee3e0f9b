//! A host's disk: a folder of real files, with simulated syncs, times and space.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use durable::simulated::{Draw, Remains, Volume};

use crate::time::sleep;
use crate::{Changes, random};

pub(crate) const CAPACITY_BYTES: u64 = 64 << 30;

pub struct Disk {
    root: PathBuf,
    volume: Rc<Volume>,
    /// By the real inode number.
    files: RefCell<BTreeMap<u64, Facts>>,
    /// Set while another program fills the disk. That program also takes each byte that becomes free.
    pub free_bytes: Cell<Option<u64>>,
    /// A sync takes up to this much longer.
    pub sync_delay: Cell<Duration>,
    /// Each sync fails with EIO.
    pub is_failing: Cell<bool>,
    syncs: Cell<u64>,
    changes: Changes,
}

/// The values that `statx` reports in place of the real values. The times are since 1970.
#[derive(Clone, Copy)]
pub(crate) struct Facts {
    pub(crate) inode: u64,
    pub(crate) born: Duration,
    pub(crate) modified: Duration,
    pub(crate) changed: Duration,
}

/// The files of a disk at one moment.
pub struct Snapshot(Remains);

impl Disk {
    pub(crate) fn mount(root: PathBuf) -> io::Result<Self> {
        Ok(Self {
            volume: Volume::mount(&root, false)?,
            root,
            files: RefCell::default(),
            free_bytes: Cell::default(),
            sync_delay: Cell::default(),
            is_failing: Cell::default(),
            syncs: Cell::default(),
            changes: Changes::default(),
        })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Each file and its length, in the order of the names.
    pub fn files(&self) -> io::Result<Vec<(PathBuf, u64)>> {
        let all = self.tree()?.into_iter();
        let files = all.filter(|(_, facts)| facts.is_file());
        Ok(files.map(|(path, facts)| (path, facts.len())).collect())
    }

    /// Returns when the next sync has begun, and is not yet durable.
    pub async fn next_sync(&self) {
        let before = self.syncs.get();
        self.changes.until(|| self.syncs.get() > before).await;
    }

    /// The files that a power loss would leave now.
    pub fn snapshot(&self) -> io::Result<Snapshot> {
        let mut draw: Draw = Box::new(random::below);
        self.volume.remains(&mut draw).map(Snapshot)
    }

    /// Replaces the disk by a copy with new inodes, or by an empty one. No process may run on it.
    pub fn replace(&self, snapshot: Option<Snapshot>) -> io::Result<()> {
        self.volume
            .restore(snapshot.map(|snapshot| snapshot.0).unwrap_or_default())
    }

    pub(crate) fn lose_power(&self) -> io::Result<()> {
        self.volume.restore_in_place(self.snapshot()?.0)
    }

    /// `None` syncs the whole file system.
    pub(crate) async fn sync(&self, file: Option<&Path>) -> io::Result<()> {
        self.syncs.set(self.syncs.get() + 1);
        self.changes.notify();
        let extra_us = self.sync_delay.get().as_micros() as u64;
        sleep(random::micros(200..=3_000 + extra_us)).await;
        if self.is_failing.get() {
            return Err(io::Error::from_raw_os_error(libc::EIO));
        }
        let sync = |path: &Path| durable::sync_all(&File::open(path)?);
        match file {
            Some(file) => sync(file),
            None => (self.tree()?.iter().map(|(path, _)| path.as_path()))
                .chain([self.root()])
                .try_for_each(sync),
        }
    }

    /// Takes space for new blocks.
    pub(crate) fn allocate(&self, bytes: u64) -> io::Result<()> {
        if let Some(free_bytes) = self.free_bytes.get() {
            let left = free_bytes.checked_sub(bytes);
            self.free_bytes.set(Some(left.unwrap_or(free_bytes)));
            left.ok_or_else(|| io::Error::from_raw_os_error(libc::ENOSPC))?;
        }
        Ok(())
    }

    /// A file is born when a process first writes it or asks about it.
    pub(crate) fn with_facts<T>(
        &self,
        inode: u64,
        now: Duration,
        change: impl FnOnce(&mut Facts) -> T,
    ) -> T {
        let mut files = self.files.borrow_mut();
        let new = Facts {
            inode: files.len() as u64 + 1,
            born: now,
            modified: now,
            changed: now,
        };
        change(files.entry(inode).or_insert(new))
    }

    fn tree(&self) -> io::Result<Vec<(PathBuf, fs::Metadata)>> {
        let (mut found, mut open) = (Vec::new(), vec![self.root.clone()]);
        while let Some(directory) = open.pop() {
            for entry in fs::read_dir(directory)? {
                let entry = entry?;
                let facts = entry.metadata()?;
                open.extend(facts.is_dir().then(|| entry.path()));
                found.push((entry.path(), facts));
            }
        }
        found.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(found)
    }
}
