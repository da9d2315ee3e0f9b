//! The thread that removes deleted files. A disk that is told of what becomes free (mounted with `discard`) can take
//! hundreds of milliseconds for a large one, and nobody's append is to wait for that.
//!
//! What comes here got another name when it was deleted. A start looks for such names and removes what has them, so
//! that a broker that stops need not wait for the rest.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::mpsc,
};

use commitlog::{Disk, System};

use super::threads;

/// Cheap to clone. The thread ends with the last clone, once nothing is left to be removed. No more waits for it than
/// there is on the disk.
#[derive(Clone, Debug)]
pub(super) struct Remover(mpsc::Sender<PathBuf>);

impl Remover {
    pub(super) fn start() -> io::Result<Self> {
        let (sender, paths) = mpsc::channel();
        threads::spawn("log-remover".to_owned(), move || remove_all(paths))?;
        Ok(Self(sender))
    }

    /// Removes a file, or a directory with all that is in it, when its turn comes.
    pub(super) fn run(&self, path: PathBuf) {
        if self.0.send(path).is_err() {
            tracing::error!(
                "the thread that removes deleted files is gone: they are left until the next start"
            );
        }
    }
}

/// The system's disk, but that nobody waits for it to remove a file.
impl Disk for Remover {
    fn reserve(&self, directory: &Path, bytes: u64) -> io::Result<()> {
        System.reserve(directory, bytes)
    }

    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()> {
        System.sync_file(path, file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        System.sync_directory(path)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.run(path.to_owned());
        Ok(())
    }
}

fn remove_all(paths: impl IntoIterator<Item = PathBuf>) {
    for path in paths {
        if let Err(error) = remove(&path) {
            tracing::error!(path = %path.display(), %error, "deleted files are left until the next start");
        }
    }
}

/// A file may have gone with its directory.
fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    };
    match removed {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
        _ => Ok(()),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn what_is_gone_or_stays_holds_up_nothing_else() {
        let dir = tempfile::tempdir().unwrap();
        let (log, file) = (dir.path().join("log"), dir.path().join("file"));
        fs::create_dir(&log).unwrap();
        fs::write(log.join("segment"), "records").unwrap();
        fs::write(&file, "records").unwrap();
        // Nothing can be below a file.
        remove_all([file.join("below"), log.clone(), log.join("segment"), file]);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
