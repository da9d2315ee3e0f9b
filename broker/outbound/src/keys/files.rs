//! This broker's keys, each in a file that only the broker's user can read.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::task::spawn_blocking;
use uuid::Uuid;

use super::Key;
use crate::Error;

/// In the data directory. It is made with the first key.
const DIRECTORY: &str = "keys";
const KEYS_MAX: usize = 1_024;

pub(super) struct Files {
    directory: PathBuf,
    /// Only keys that are synced.
    keys: Mutex<BTreeMap<Uuid, Key>>,
    writing: Mutex<()>,
}

impl Files {
    /// Leaves out a file that cannot be read. The next exchange replaces it.
    pub(super) fn load(data_directory: &Path) -> Self {
        let directory = data_directory.join(DIRECTORY);
        let mut keys = BTreeMap::new();
        for entry in fs::read_dir(&directory).into_iter().flatten().flatten() {
            let Ok(id) = entry.file_name().to_string_lossy().parse::<Uuid>() else {
                continue;
            };
            match read(&entry.path(), id) {
                Ok(key) => {
                    keys.insert(id, key);
                }
                Err(error) => tracing::warn!(
                    %error,
                    file = %entry.path().display(),
                    "a key of stored credentials cannot be read; this broker asks the others for it"
                ),
            }
        }
        Self {
            directory,
            keys: Mutex::new(keys),
            writing: Mutex::new(()),
        }
    }

    pub(super) fn get(&self, id: Uuid) -> Option<Key> {
        self.keys.lock().get(&id).cloned()
    }

    /// Ordered by id.
    pub(super) fn all(&self) -> Vec<Key> {
        self.keys.lock().values().cloned().collect()
    }

    /// Returns when the keys are synced.
    pub(super) async fn store(self: &Arc<Self>, mut keys: Vec<Key>) -> Result<(), Error> {
        keys.retain(|key| self.get(key.id()).is_none());
        if keys.is_empty() {
            return Ok(());
        }
        let files = Arc::clone(self);
        let written = spawn_blocking(move || keys.into_iter().try_for_each(|key| files.write(key)));
        let written = written.await.unwrap_or_else(|error| Err(error.into()));
        written.map_err(|error| {
            let directory = self.directory.display();
            tracing::warn!(%error, %directory, "a key of stored credentials cannot be written; check the disk");
            Error::KeyNotStored(format!("{error}; check the broker's disk"))
        })
    }

    fn write(&self, key: Key) -> io::Result<()> {
        let _alone = self.writing.lock();
        if self.keys.lock().len() >= KEYS_MAX {
            return Err(io::Error::other(format!("the broker has {KEYS_MAX} keys")));
        }
        durable::create_directory(&self.directory)?;
        durable::replace_private(&self.directory.join(key.id().to_string()), &key.0)?;
        self.keys.lock().insert(key.id(), key);
        Ok(())
    }
}

fn read(path: &Path, id: Uuid) -> io::Result<Key> {
    let key = fs::read(path)?.try_into().ok().map(Key);
    let key = key.filter(|key| key.id() == id);
    key.ok_or_else(|| io::Error::other("the file is damaged"))
}
