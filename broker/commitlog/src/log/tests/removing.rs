//! Deleted files on a disk that takes its time to remove them.

use std::{fs::File, io, path::PathBuf, sync::Mutex};

use super::*;
use crate::{Disk, System};

/// Removes nothing, and remembers what it was to remove.
#[derive(Debug, Default)]
pub(crate) struct Later(Mutex<Vec<PathBuf>>);

impl Later {
    pub(crate) fn asked(&self) -> Vec<PathBuf> {
        self.0.lock().unwrap().clone()
    }
}

impl Disk for Later {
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
        assert!(!is_open(path), "who closes {path:?} waits for its removal");
        self.0.lock().unwrap().push(path.into());
        Ok(())
    }
}

/// Remembers the files that it may shorten.
#[derive(Debug, Default)]
struct Shortening(Mutex<Vec<PathBuf>>);

impl Disk for Shortening {
    fn reserve(&self, directory: &Path, bytes: u64) -> io::Result<()> {
        System.reserve(directory, bytes)
    }

    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()> {
        System.sync_file(path, file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        System.sync_directory(path)
    }

    fn remove_unread(&self, path: &Path) -> io::Result<()> {
        self.0.lock().unwrap().push(path.into());
        self.remove(path)
    }
}

#[test]
fn segment_with_a_reader_is_never_shortened() {
    for is_read in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let disk = Arc::new(Shortening::default());
        let config = Config {
            resources: Resources {
                disk: disk.clone(),
                ..Resources::default()
            },
            ..Config::default()
        };
        let (mut log, _) = Log::open(dir.path(), config).unwrap();
        log.append(&[many(0, 0, 1, 5)]).unwrap();
        log.sync().unwrap();
        let _reader = is_read.then(|| log.active.clone());
        log.release_all().unwrap();
        assert!(deleted_files(dir.path()).is_empty());
        assert_eq!(disk.0.lock().unwrap().is_empty(), is_read);
    }
}

/// By this process.
fn is_open(path: &Path) -> bool {
    let open = std::fs::read_dir("/proc/self/fd").unwrap();
    let mut open = open.filter_map(|fd| std::fs::read_link(fd.ok()?.path()).ok());
    open.any(|file| file == path)
}

fn deleted_files(dir: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(dir).unwrap().map(|e| e.unwrap().path());
    let is_deleted = |path: &PathBuf| path.to_str().unwrap().ends_with(files::DELETED);
    let mut deleted: Vec<_> = files.filter(is_deleted).collect();
    deleted.sort();
    deleted
}

#[test]
fn segment_that_is_deleted_again_does_not_take_the_place_of_the_first() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Arc::new(Later::default());
    let config = Config {
        resources: Resources {
            disk: disk.clone(),
            ..Resources::default()
        },
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    log.truncate_to(Offset(5)).unwrap();
    let once = deleted_files(dir.path()).len();
    for i in 5..20 {
        log.append(&[one(i, 0, 1000 + i)]).unwrap();
    }
    log.truncate_to(Offset(5)).unwrap();
    let deleted = deleted_files(dir.path());
    assert!(once > 0);
    assert_eq!(deleted.len(), 2 * once);
    assert!(disk.asked().is_empty(), "their delay is not over");
    log.remove_retired(i64::MAX).unwrap();
    let mut asked = disk.asked();
    asked.sort();
    assert_eq!(asked, deleted);
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(log.end_offset(), Offset(5));
    assert!(deleted_files(dir.path()).is_empty());
}

#[test]
fn segment_without_a_delay_is_closed_before_it_is_removed() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Arc::new(Later::default());
    let config = Config {
        retention_bytes: Some(0),
        delete_delay_ms: 0,
        resources: Resources {
            disk: disk.clone(),
            ..Resources::default()
        },
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    log.rest();
    // Opens them all.
    log.read(Offset(0), 1 << 20).unwrap();
    log.apply_retention(0, Offset(20)).unwrap().unwrap();
    assert_eq!(disk.asked().len(), deleted_files(dir.path()).len());
}

#[test]
fn sync_of_an_abandoned_log_says_nothing_of_the_next_in_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let place = dir.path().join("log");
    let mut log = open(&place, small());
    let old: Vec<_> = (0..20).map(|n| one(n, 7, 0)).collect();
    log.append(&old).unwrap();
    let late = log.begin_sync().unwrap().unwrap();
    std::fs::rename(&place, dir.path().join("removed")).unwrap();
    log.abandon();
    let mut next = open(&place, small());
    // More than a start reads again.
    for n in 0..20 {
        next.append(&[one(n, 3, 0)]).unwrap();
    }
    next.close().unwrap();
    late.run().unwrap();
    let next = open(&place, small());
    assert_eq!(next.end_offset(), Offset(20));
    assert_eq!(next.reader().epoch_at(Offset(0)), Some(Epoch(3)));
}

#[test]
fn an_old_segment_that_cannot_be_renamed_blocks_neither_deletions_nor_cuts_and_leaks_no_file() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), small(), 30);
    // A directory cannot be renamed onto a symbolic link.
    let index = dir.path().join(files::segment(Offset(0), "index"));
    let link = dir.path().join(files::segment(Offset(0), "index.deleted"));
    std::fs::remove_file(&index).unwrap();
    std::fs::create_dir(&index).unwrap();
    std::os::unix::fs::symlink("missing", &link).unwrap();
    log.delete_before(Offset(15)).unwrap();
    log.truncate_to(Offset(17)).unwrap();
    assert!(log.remove_retired(i64::MAX).is_err());
    assert_eq!(deleted_files(dir.path()), std::slice::from_ref(&link));
    assert_eq!(segment_files(dir.path()), 1);
    std::fs::remove_dir(index).unwrap();
    std::fs::remove_file(link).unwrap();
    log.remove_retired(i64::MAX).unwrap();
    assert!(log.to_retire.is_empty());
    assert_eq!(offsets(log.read(Offset(15), 1 << 20).unwrap()), [15, 16]);
}
