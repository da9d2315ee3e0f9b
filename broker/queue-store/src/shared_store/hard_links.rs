//! The names that one queue has, in its own directory, for files of shared bodies.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use super::file::BodyFile;
use super::reference::{file_id, file_name};

#[derive(Default)]
pub struct HardLinks {
    /// The positions among which each file is referred to, by its id.
    positions: BTreeMap<u64, Range<u64>>,
    /// Those of them that more may be written to, as far as [`Self::trim`] has seen.
    open: Vec<(u64, Weak<BodyFile>)>,
    /// The least last position among the others: a backlog has many, which are not looked at before that is settled.
    needed_to: u64,
    unsynced: SyncTask,
}

/// What has to be durable before a queue's references are. Runs on any thread.
#[derive(Default)]
pub struct SyncTask {
    files: Vec<Arc<BodyFile>>,
    /// The queue's directory, if it has a new name.
    dir: Option<PathBuf>,
}

impl HardLinks {
    /// Those in `dir` that are needed for these positions, by id. The others go.
    pub fn restore(dir: &Path, positions: BTreeMap<u64, Range<u64>>) -> io::Result<Self> {
        for entry in std::fs::read_dir(dir)? {
            let entry = entry?;
            let id = entry.file_name().to_str().and_then(file_id);
            if id.is_some_and(|id| !positions.contains_key(&id)) {
                std::fs::remove_file(entry.path())?;
            }
        }
        Ok(Self {
            positions,
            ..Self::default()
        })
    }

    pub fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }

    /// Ids of those that stay, needed or not.
    pub fn open(&self) -> impl Iterator<Item = u64> {
        self.open.iter().map(|(id, _)| *id)
    }

    /// These positions will refer to that file.
    pub(crate) fn refer(
        &mut self,
        dir: &Path,
        file: &Arc<BodyFile>,
        positions: Range<u64>,
    ) -> io::Result<()> {
        if !self.positions.contains_key(&file.id) {
            // A log has none before its first record.
            std::fs::create_dir_all(dir)?;
            file.link_into(dir)?;
            self.open.push((file.id, Arc::downgrade(file)));
            self.unsynced.dir = Some(dir.to_owned());
        }
        let end = positions.end;
        self.positions.entry(file.id).or_insert(positions).end = end;
        self.unsynced.add(file);
        Ok(())
    }

    /// For all that was referred to since the last call.
    pub fn begin_sync(&mut self) -> SyncTask {
        std::mem::take(&mut self.unsynced)
    }

    /// Removes those that nothing from `needed_from` on refers to, nor will.
    pub fn trim(&mut self, dir: &Path, needed_from: u64) {
        let before = self.open.len();
        self.open.retain(|(_, file)| file.strong_count() > 0);
        if self.open.len() == before && needed_from <= self.needed_to {
            return;
        }
        self.retain(dir, |positions| positions.end > needed_from);
    }

    /// Removes the closed files whose positions are not needed.
    pub fn retain(&mut self, dir: &Path, is_needed: impl Fn(Range<u64>) -> bool) {
        let open: Vec<u64> = self.open().collect();
        self.needed_to = u64::MAX;
        self.positions.retain(|id, positions| {
            if open.contains(id) {
                return true;
            }
            if is_needed(positions.clone()) {
                self.needed_to = self.needed_to.min(positions.end - 1);
                return true;
            }
            if let Err(error) = std::fs::remove_file(dir.join(file_name(*id))) {
                tracing::warn!(dir = %dir.display(), %error, "shared bodies remain until the next start");
            }
            false
        });
    }
}

impl SyncTask {
    fn add(&mut self, file: &Arc<BodyFile>) {
        if !self.files.iter().any(|known| Arc::ptr_eq(known, file)) {
            self.files.push(file.clone());
        }
    }

    /// Does what `later`, of the same queue, is to do as well.
    pub fn merge(&mut self, later: Self) {
        for file in &later.files {
            self.add(file);
        }
        self.dir = later.dir.or_else(|| self.dir.take());
    }

    /// After an error nothing is to be confirmed that refers to these files, now or later.
    pub fn run(self) -> Result<(), commitlog::Error> {
        let synced = self.files.iter().try_for_each(|file| file.sync());
        let synced = synced.and_then(|()| self.dir.as_deref().map_or(Ok(()), sync_dir));
        if synced.is_err() {
            // Later tasks take the names for durable.
            self.files.iter().for_each(|file| file.poison());
        }
        synced
    }
}

fn sync_dir(dir: &Path) -> Result<(), commitlog::Error> {
    match durable::sync_directory(dir) {
        // The queue is deleted: that is nothing to the others.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        synced => synced.map_err(commitlog::Error::io("sync", dir)),
    }
}
