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

use broker_runtime::disk::remove_gradually;
use commitlog::{Disk, System};

use super::threads;

/// Cheap to clone. The thread ends with the last clone, once nothing is left to be removed. No more waits for it than
/// there is on the disk.
#[derive(Clone, Debug)]
pub(super) struct Remover(mpsc::Sender<(PathBuf, Freeing)>);

#[derive(Clone, Copy, Debug)]
enum Freeing {
    /// Whoever has the file open can still read it.
    AtOnce,
    /// The file loses its content, and no sync waits for all of it.
    InSlices,
}

impl Remover {
    pub(super) fn start() -> io::Result<Self> {
        let (sender, paths) = mpsc::channel();
        threads::spawn("log-remover".to_owned(), move || remove_all(paths))?;
        Ok(Self(sender))
    }

    /// Removes a file, or a directory with all that is in it, when its turn comes.
    pub(super) fn run(&self, path: PathBuf) {
        self.send(path, Freeing::AtOnce);
    }

    fn send(&self, path: PathBuf, freeing: Freeing) {
        if self.0.send((path, freeing)).is_err() {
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

    fn remove_unread(&self, path: &Path) -> io::Result<()> {
        self.send(path.to_owned(), Freeing::InSlices);
        Ok(())
    }
}

fn remove_all(paths: impl IntoIterator<Item = (PathBuf, Freeing)>) {
    for (path, freeing) in paths {
        if let Err(error) = remove(&path, freeing) {
            tracing::error!(path = %path.display(), %error, "deleted files are left until the next start");
        }
    }
}

/// A file may have gone with its directory.
fn remove(path: &Path, freeing: Freeing) -> io::Result<()> {
    let removed = match freeing {
        Freeing::InSlices => remove_gradually(path),
        Freeing::AtOnce if path.is_dir() => fs::remove_dir_all(path),
        Freeing::AtOnce => fs::remove_file(path),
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
        let paths = [file.join("below"), log.clone(), log.join("segment"), file];
        remove_all(paths.map(|path| (path, Freeing::AtOnce)));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }

    #[test]
    fn only_a_file_without_readers_is_freed_in_slices() {
        let dir = tempfile::tempdir().unwrap();
        let (read, unread) = (dir.path().join("read"), dir.path().join("unread"));
        for path in [&read, &unread] {
            File::create(path).unwrap().set_len(8 << 20).unwrap();
        }
        let (sender, sent) = mpsc::channel();
        let remover = Remover(sender);
        remover.remove(&read).unwrap();
        remover.remove_unread(&unread).unwrap();
        let sent: Vec<_> = sent.try_iter().collect();
        assert!(matches!(
            sent.as_slice(),
            [(_, Freeing::AtOnce), (_, Freeing::InSlices)]
        ));
        remove_all(sent);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
