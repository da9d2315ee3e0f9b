//! A copy of the write-ahead log from before its repair, which drops entries that may have no other replica.

use std::fs;
use std::io;
use std::path::Path;
use std::time::Duration;

use broker_runtime::disk::Disk;

const FOLDER: &str = "wal.damaged";
/// The image has no program with which a user could remove the copy.
const KEPT_FOR: Duration = Duration::from_secs(7 * 24 * 3600);
/// The copy may take this part of the free space, so that it does not block producers.
const FREE_SPACE_DIVISOR: u64 = 4;

/// Replaces an earlier copy.
pub(super) fn keep(dir: &Path) {
    let copy = dir.join(FOLDER);
    let _absent = fs::remove_dir_all(&copy);
    let free = Disk::holding(dir).map(|disk| disk.free_bytes);
    match free.and_then(|free| write(&dir.join("wal"), &copy, free / FREE_SPACE_DIVISOR)) {
        Ok(()) => {
            tracing::warn!(copy = %copy.display(), "the write-ahead log was copied before its repair; the first start after seven days removes the copy");
        }
        Err(error) => {
            let _partial = fs::remove_dir_all(&copy);
            tracing::warn!(%error, "the write-ahead log is repaired without a copy");
        }
    }
}

pub(super) fn expire(dir: &Path) {
    let copy = dir.join(FOLDER);
    let written = fs::metadata(&copy).and_then(|facts| facts.modified());
    if written.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > KEPT_FOR)) {
        // After a failure the next start tries again.
        let _kept = fs::remove_dir_all(&copy);
    }
}

fn write(wal: &Path, copy: &Path, bytes_max: u64) -> io::Result<()> {
    let (mut names, mut bytes) = (Vec::new(), 0);
    for file in fs::read_dir(wal)? {
        let file = file?;
        if file
            .path()
            .extension()
            .is_some_and(|extension| extension == "wal")
        {
            bytes += file.metadata()?.len();
            names.push(file.file_name());
        }
    }
    if bytes > bytes_max {
        return Err(io::Error::other("the disk has too little free space"));
    }
    fs::create_dir(copy)?;
    for name in names {
        fs::copy(wal.join(&name), copy.join(&name))?;
        durable::sync_all(&fs::File::open(copy.join(&name))?)?;
    }
    durable::sync_directory(copy)
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn a_copy_needs_room_and_goes_after_a_week() {
        let dir = tempfile::tempdir().expect("a directory");
        let (wal, copy) = (dir.path().join("wal"), dir.path().join(FOLDER));
        fs::create_dir(&wal).expect("created");
        fs::write(wal.join("1.wal"), "four").expect("written");
        assert!(write(&wal, &copy, 3).is_err() && !copy.exists());
        write(&wal, &copy, 4).expect("copied");
        expire(dir.path());
        assert_eq!(fs::read(copy.join("1.wal")).expect("kept"), b"four");
        let folder = fs::File::open(&copy).expect("opened");
        folder
            .set_modified(SystemTime::now() - 2 * KEPT_FOR)
            .expect("aged");
        expire(dir.path());
        assert!(!copy.exists());
    }
}
