//! Syncs and writes, and the disk that refuses them.

use super::*;

#[test]
fn sync_moves_the_recovery_point_and_a_cut_takes_it_back() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), small(), 10);
    assert_eq!(log.reader().synced_offset(), Offset(0));
    let task = log.begin_sync().unwrap().unwrap();
    log.append(&[one(10, 0, 0)]).unwrap();
    assert_eq!(task.run().unwrap(), Offset(10));
    assert_eq!(log.reader().synced_offset(), Offset(10));
    let late = log.begin_sync().unwrap().unwrap();
    log.truncate_to(Offset(5)).unwrap();
    assert_eq!(late.run().unwrap(), Offset(5), "began before the cut");
    assert!(log.begin_sync().unwrap().is_none());
}

#[test]
fn failed_sync_closes_the_log_for_good() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), small(), 2);
    let mut task = log.begin_sync().unwrap().unwrap();
    // A pipe cannot be synced.
    let (_reader, writer) = std::io::pipe().unwrap();
    let pipe = std::fs::File::from(std::os::fd::OwnedFd::from(writer));
    task.files.push((dir.path().into(), Arc::new(pipe)));
    assert!(matches!(task.run(), Err(Error::Io { .. })));
    assert!(matches!(log.append(&[one(2, 0, 0)]), Err(Error::Poisoned)));
    assert!(matches!(log.sync(), Err(Error::Poisoned)));
    assert_eq!(offsets(log.read(Offset(0), 1 << 20).unwrap()), [0, 1]);
}

#[test]
fn write_that_the_disk_refuses_leaves_the_log_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), Config::default(), 2);
    let path = log.active.path();
    // Every write to this device fails with "no space left".
    let kept = dir.path().join("kept");
    std::fs::rename(&path, &kept).unwrap();
    std::os::unix::fs::symlink("/dev/full", &path).unwrap();
    log.active.close();
    assert!(matches!(log.append(&[one(2, 0, 0)]), Err(Error::Io { .. })));
    assert_eq!(log.end_offset(), Offset(2));
    assert_eq!(offsets(log.read(Offset(0), 1 << 20).unwrap()), [0, 1]);
}

#[test]
fn a_sync_behind_a_failed_one_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("log");
    let mut log = filled(&path, small(), 1);
    let first = log.begin_sync().unwrap().unwrap();
    log.append(&[one(1, 0, 1001)]).unwrap();
    let second = log.begin_sync().unwrap().unwrap();
    std::fs::remove_dir_all(&path).unwrap();
    first.run().unwrap_err();
    std::fs::create_dir(&path).unwrap();
    assert!(matches!(second.run(), Err(Error::Poisoned)));
    assert!(log.is_poisoned());
}

#[test]
fn a_synced_segment_behind_a_gap_survives_a_recovery_point_that_lags() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    let all: Vec<i64> = (0..20).map(|n| n * 3).collect();
    for offset in &all {
        log.append(&[one(*offset, 0, 0)]).unwrap();
    }
    log.sync().unwrap();
    drop(log);
    // That file is not synced, so a power loss can take it.
    std::fs::remove_file(dir.path().join(files::RECOVERY_POINT)).unwrap();
    let log = open(dir.path(), small());
    assert_eq!(offsets(log.read(Offset(0), 1 << 20).unwrap()), all);
}

/// Counts the syncs of a log's parent directories.
#[derive(Debug, Default)]
struct Parents(std::sync::atomic::AtomicUsize);

impl crate::Disk for Parents {
    fn reserve(&self, _directory: &Path, _bytes: u64) -> std::io::Result<()> {
        Ok(())
    }

    fn sync_file(&self, _path: &Path, _file: &std::fs::File) -> std::io::Result<()> {
        Ok(())
    }

    fn sync_directory(&self, _path: &Path) -> std::io::Result<()> {
        Ok(())
    }

    fn sync_parents(&self, _directory: &Path) -> std::io::Result<()> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}

#[test]
fn only_the_first_sync_of_a_new_log_covers_the_name_of_its_directory() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), Arc::new(Parents::default()));
    let mut config = small();
    config.resources.disk = disk.clone();
    let mut log = open(&dir.path().join("log"), config);
    for offset in 0..20 {
        log.append(&[one(offset, 0, 0)]).unwrap();
        log.sync().unwrap();
        assert_eq!(disk.0.load(Ordering::Relaxed), 1);
    }
}
