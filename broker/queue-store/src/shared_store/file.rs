//! A file that is being written: bodies one behind the other, and nothing else.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use uuid::Uuid;

use super::reference::{Reference, file_name};

/// Its own name goes with it; the queues' names stay.
#[derive(Debug)]
pub struct BodyFile {
    /// Drawn, so that no reference of an earlier life means this one.
    pub(super) id: u64,
    path: PathBuf,
    file: File,
    len: AtomicU64,
    /// It has bytes or names that no sync has begun with.
    changed: AtomicBool,
    /// A sync has failed: trying again would lie.
    poisoned: AtomicBool,
    /// Who finds nothing changed has to know how the sync ends that is under way.
    syncing: Mutex<()>,
}

impl BodyFile {
    pub(super) fn create(dir: &Path) -> io::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let (high, low) = Uuid::new_v4().as_u64_pair();
        let id = high ^ low;
        let path = dir.join(file_name(id));
        Ok(Self {
            id,
            file: File::create_new(&path)?,
            path,
            len: AtomicU64::new(0),
            changed: AtomicBool::new(false),
            poisoned: AtomicBool::new(false),
            syncing: Mutex::new(()),
        })
    }

    pub(super) fn takes_more(&self, bytes_max: u64) -> bool {
        self.len.load(Ordering::Relaxed) < bytes_max && !self.poisoned.load(Ordering::Acquire)
    }

    /// In one write. For one caller at a time.
    pub(super) fn append(&self, bodies: &[Option<&[u8]>]) -> io::Result<Vec<Option<Reference>>> {
        let start = self.len.load(Ordering::Relaxed);
        let mut end = start;
        let mut refer = |body: &[u8]| {
            let reference = Reference::to(self.id, end, body);
            end += body.len() as u64;
            reference
        };
        let references = bodies.iter().map(|body| body.map(&mut refer)).collect();
        let bodies: Vec<&[u8]> = bodies.iter().flatten().copied().collect();
        match bodies[..] {
            // It may be large.
            [one] => self.file.write_all_at(one, start)?,
            _ => self.file.write_all_at(&bodies.concat(), start)?,
        }
        self.len.store(end, Ordering::Relaxed);
        self.changed.store(true, Ordering::Release);
        Ok(references)
    }

    /// Gives it a name in `dir`, too.
    pub(super) fn link_into(&self, dir: &Path) -> io::Result<()> {
        std::fs::hard_link(&self.path, dir.join(file_name(self.id)))?;
        self.changed.store(true, Ordering::Release);
        Ok(())
    }

    /// Makes durable what was written before, and the count of its names. Fails for good once it has failed.
    pub(super) fn sync(&self) -> Result<(), commitlog::Error> {
        let _syncing = self.syncing.lock();
        if self.poisoned.load(Ordering::Acquire) {
            return Err(commitlog::Error::Poisoned);
        }
        if self.changed.swap(false, Ordering::AcqRel) {
            let synced = durable::sync_all(&self.file).inspect_err(|_| self.poison());
            synced.map_err(commitlog::Error::io("sync", &self.path))?;
        }
        Ok(())
    }

    /// Nothing more is confirmed by it.
    pub(super) fn poison(&self) {
        self.poisoned.store(true, Ordering::Release);
    }
}

impl Drop for BodyFile {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.path) {
            tracing::debug!(path = %self.path.display(), %error, "a name of shared bodies remains until the next start");
        }
    }
}
