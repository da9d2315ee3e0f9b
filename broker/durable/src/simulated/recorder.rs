//! Records what a power loss at each sync would leave, while a program with many threads goes on.
//!
//! Each sync gives two outcomes. In both, a file has only its synced content. One has only the synced names, and the other all names.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::{Record, Remains};

static MOUNTED: Mutex<Vec<Weak<Recorder>>> = Mutex::new(Vec::new());

/// Takes the syncs that any thread makes below its root. The file system must not reuse inode numbers; a tmpfs does not.
pub struct Recorder {
    root: PathBuf,
    recording: Mutex<Recording>,
}

/// One outcome of a power loss.
pub struct Loss {
    /// The sync that the loss has prevented, and the names that have survived.
    pub description: String,
    root: PathBuf,
    remains: Remains,
}

#[derive(Default)]
struct Recording {
    record: Record,
    /// No two have the same remains.
    losses: Vec<Loss>,
}

pub(super) fn is_any_mounted() -> bool {
    !lock(&MOUNTED).is_empty()
}

pub(super) fn of(path: &Path) -> Option<Arc<Recorder>> {
    let mounted = lock(&MOUNTED);
    let mut recorders = mounted.iter().filter_map(Weak::upgrade);
    recorders.find(|recorder| path.starts_with(&recorder.root))
}

impl Recorder {
    /// Creates `root`. Nothing in it counts as synced.
    pub fn mount(root: &Path) -> io::Result<Arc<Self>> {
        fs::create_dir_all(root)?;
        let recorder = Arc::new(Self {
            root: root.canonicalize()?,
            recording: Mutex::default(),
        });
        let mut mounted = lock(&MOUNTED);
        mounted.retain(|recorder| recorder.strong_count() > 0);
        mounted.push(Arc::downgrade(&recorder));
        Ok(recorder)
    }

    /// The different outcomes of a loss just before each sync since the last call, and of a loss now. The oldest comes first.
    pub fn take_losses(&self) -> io::Result<Vec<Loss>> {
        let mut recording = lock(&self.recording);
        recording.lose_power(&self.root, "after the last sync")?;
        Ok(std::mem::take(&mut recording.losses))
    }

    pub(super) fn sync(&self, link: &Path, path: &Path) -> io::Result<()> {
        let mut recording = lock(&self.recording);
        let name = Path::new(".").join(path.strip_prefix(&self.root).unwrap_or(path));
        recording.lose_power(&self.root, &format!("at a sync of {}", name.display()))?;
        despite_removals(&self.root, || recording.record.sync(&self.root, link, path))
    }
}

impl Recording {
    fn lose_power(&mut self, root: &Path, when: &str) -> io::Result<()> {
        // Other threads change names until they wait for a sync. Two equal scans show the names of one instant.
        let mut scan = || despite_removals(root, || self.record.observe_tree(root));
        while scan()? != scan()? {}
        for (moment, names) in [(0, "only synced names"), (self.record.moment, "all names")] {
            let remains = (self.record).remains(root, moment, |_, synced| Ok(synced.to_vec()))?;
            if self.losses.iter().all(|loss| loss.remains != remains) {
                self.losses.push(Loss {
                    description: format!("a power loss {when} that leaves {names}"),
                    root: root.to_owned(),
                    remains,
                });
            }
        }
        Ok(())
    }
}

impl Loss {
    /// Replaces `directory` by the files that have survived.
    pub fn write(&self, directory: &Path) -> io::Result<()> {
        if directory.try_exists()? {
            fs::remove_dir_all(directory)?;
        }
        for (path, content) in &self.remains.0 {
            let path = directory.join(path.strip_prefix(&self.root).map_err(io::Error::other)?);
            match content {
                None => fs::create_dir_all(path)?,
                Some(content) => fs::write(path, content)?,
            }
        }
        Ok(())
    }
}

/// Repeats a scan during which another thread has removed a directory below `root`.
fn despite_removals<T>(root: &Path, mut scan: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match scan() {
            Err(error) if error.kind() == io::ErrorKind::NotFound && root.exists() => {}
            scanned => return scanned,
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
