//! Removes a large file in slices, so that no sync waits for all of it.
//!
//! A file system that is mounted with `discard` tells the disk of freed blocks, and syncs of other files wait meanwhile.
//! So the name goes at once, and a thread then shortens the open file. If the process ends, the kernel frees the rest.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::mpsc::{self, SyncSender};
use std::time::{Duration, Instant};

const SLICE_BYTES: u64 = 2 << 20;
/// The longest rest after a slice. A rest is as long as its slice took, so a fast disk frees its files fast.
const REST_MAX: Duration = Duration::from_millis(20);
/// Files that wait for the thread. A further one is freed at once by its caller.
const WAITING_MAX: usize = 32;
/// With less free space, files are freed at once.
const FREE_BYTES_MIN: u64 = 1 << 30;

/// Takes each file with its former directory. Starts with the first large file. If it cannot start, its inbox is closed.
static THREAD: LazyLock<SyncSender<(File, PathBuf)>> = LazyLock::new(|| {
    let (sender, files) = mpsc::sync_channel::<(File, PathBuf)>(WAITING_MAX);
    let thread = std::thread::Builder::new().name("disk-freer".to_owned());
    let started = thread.spawn(move || {
        for (file, dir) in files {
            if let Err(error) = shorten(&file, &dir, std::thread::sleep) {
                tracing::debug!(%error, "the rest of a removed file is freed at once");
            }
        }
    });
    if let Err(error) = started {
        tracing::warn!(%error, "no thread can free removed files in slices; they are freed at once");
    }
    sender
});

/// As [`fs::remove_file`], but the space may become free some seconds later. Nobody may have the file open, because it
/// loses its content.
///
/// # Errors
/// Those of [`fs::remove_file`].
pub fn remove_gradually(path: &Path) -> io::Result<()> {
    #[cfg(any(test, feature = "testing"))]
    if crate::process::is_simulated() {
        return fs::remove_file(path);
    }
    let is_large = fs::symlink_metadata(path).is_ok_and(|of| of.len() > SLICE_BYTES);
    let file = is_large.then(|| File::options().write(true).open(path));
    fs::remove_file(path)?;
    if let Some(Ok(file)) = file
        && let Some(dir) = path.parent()
        && has_room(&file)
    {
        // A file that is not taken is closed here.
        drop(THREAD.try_send((file, dir.to_owned())));
    }
    Ok(())
}

fn has_room(file: &File) -> bool {
    let stat = rustix::fs::fstatvfs(file);
    stat.is_ok_and(|stat| stat.f_bavail.saturating_mul(stat.f_frsize) >= FREE_BYTES_MIN)
}

/// Leaves a file alone that has another name.
fn shorten(file: &File, dir: &Path, mut rest: impl FnMut(Duration)) -> io::Result<()> {
    // Otherwise a power loss could bring the name back with a shorter file, which a start would take for a damaged log.
    durable::sync_directory(dir)?;
    let metadata = file.metadata()?;
    let mut bytes = metadata.len();
    while metadata.nlink() == 0 && bytes > 0 && has_room(file) {
        // A cut inside a page or a large folio would zero its rest, and a socket may still refer to that after `sendfile`.
        bytes = (bytes - 1) / SLICE_BYTES * SLICE_BYTES;
        let began = Instant::now();
        file.set_len(bytes)?;
        rest(began.elapsed().min(REST_MAX));
    }
    Ok(())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_file_shrinks_in_slices_unless_it_has_another_name() {
        let dir = tempfile::tempdir().unwrap();
        let (path, link) = (dir.path().join("file"), dir.path().join("link"));
        let file = File::create(&path).unwrap();
        file.set_len(3 * SLICE_BYTES - 1).unwrap();
        fs::hard_link(&path, &link).unwrap();
        let slices_left = || {
            let mut left = Vec::new();
            let note = |_| left.push(file.metadata().unwrap().len() / SLICE_BYTES);
            shorten(&file, dir.path(), note).unwrap();
            left
        };
        fs::remove_file(&path).unwrap();
        assert!(slices_left().is_empty());
        fs::remove_file(&link).unwrap();
        let expected: &[u64] = if has_room(&file) { &[2, 1, 0] } else { &[] };
        assert_eq!(slices_left(), expected);
    }

    #[test]
    fn a_file_stays_whole_unless_its_directory_is_synced() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let file = File::create(&path).unwrap();
        file.set_len(3 * SLICE_BYTES).unwrap();
        fs::remove_file(&path).unwrap();
        shorten(&file, &dir.path().join("gone"), |_| {}).unwrap_err();
        assert_eq!(file.metadata().unwrap().len(), 3 * SLICE_BYTES);
    }

    #[test]
    fn the_name_goes_at_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        for bytes in [1, 3 * SLICE_BYTES] {
            File::create(&path).unwrap().set_len(bytes).unwrap();
            remove_gradually(&path).unwrap();
            let again = remove_gradually(&path).unwrap_err();
            assert_eq!(again.kind(), io::ErrorKind::NotFound);
        }
    }
}
