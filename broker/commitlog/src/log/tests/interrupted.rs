//! Truncations that a crash or a full disk interrupts at each of their syncs.

use std::{fs, io, ops::Range, path::PathBuf, sync::Mutex};

use tempfile::TempDir;

use super::*;

#[derive(Debug, Default)]
struct Interruption {
    /// The number of syncs that succeed before one fails.
    syncs_left: Option<usize>,
    /// The log's files when that sync was called, as a killed process leaves them.
    crashed: Option<TempDir>,
}

#[derive(Debug)]
struct FailingDisk {
    dir: PathBuf,
    interruption: Mutex<Interruption>,
}

impl FailingDisk {
    fn sync(&self) -> io::Result<()> {
        let mut interruption = self.interruption.lock().unwrap();
        let Some(left) = interruption.syncs_left else {
            return Ok(());
        };
        interruption.syncs_left = left.checked_sub(1);
        if left > 0 {
            return Ok(());
        }
        let copy = tempfile::tempdir()?;
        for entry in fs::read_dir(&self.dir)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                fs::copy(entry.path(), copy.path().join(entry.file_name()))?;
            }
        }
        interruption.crashed = Some(copy);
        Err(io::ErrorKind::StorageFull.into())
    }
}

impl crate::Disk for FailingDisk {
    fn reserve(&self, _directory: &Path, _bytes: u64) -> io::Result<()> {
        Ok(())
    }

    fn sync_file(&self, _path: &Path, _file: &fs::File) -> io::Result<()> {
        self.sync()
    }

    fn sync_directory(&self, _path: &Path) -> io::Result<()> {
        self.sync()
    }
}

/// The log's start, the offset to truncate to, and the range that is left.
type Case = (i64, i64, Range<i64>);

const CASES: [Case; 7] = [
    // Between batches, and inside a batch.
    (0, 3, 0..3),
    (0, 5, 0..3),
    // In the gap.
    (0, 8, 0..6),
    (7, 8, 7..7),
    // In the batch that holds the start, and below the start.
    (4, 5, 4..4),
    (4, 2, 2..2),
    // In the active segment.
    (0, 21, 0..20),
];

/// Segments with the offsets 0..6, 10..13 and 20..23. Compaction has removed the others.
fn compacted(dir: &Path, config: Config, start: i64) -> Log {
    let mut log = open(dir, config);
    log.append(&[many(0, 0, 1, 3), many(3, 0, 1, 3)]).unwrap();
    for base in [10, 20] {
        log.roll(Offset(base)).unwrap();
        log.append(&[many(base, 0, 1, 3)]).unwrap();
    }
    log.sync().unwrap();
    (log.shared().compacted_to).store(20, Ordering::Release);
    checkpoint::write_offset(&dir.join(files::COMPACTED_TO), Offset(20)).unwrap();
    log.delete_before(Offset(start)).unwrap();
    log
}

fn reopened(dir: &Path) -> Log {
    let config = Config {
        opened_after: Shutdown::Unclean,
        ..Config::default()
    };
    open(dir, config)
}

/// The offsets of all records from the start on.
fn records(log: &Log) -> Vec<i64> {
    let mut found: Vec<i64> = Vec::new();
    loop {
        let from = found
            .last()
            .map_or_else(|| log.start_offset(), |last| Offset(last + 1));
        let read = offsets(log.read(from, 1 << 20).unwrap());
        if read.is_empty() {
            return found;
        }
        found.extend(read.into_iter().filter(|offset| *offset >= from.0));
    }
}

fn written(range: &Range<i64>) -> Vec<i64> {
    let all = (0..6).chain(10..13).chain(20..23);
    all.filter(|offset| range.contains(offset)).collect()
}

/// Calls `check` for each case and each of its syncs: with the log, the files of a crash, and the case.
fn at_each_sync(check: impl Fn(Log, &Path, &Case)) {
    for case in CASES {
        let (start, offset, _) = case;
        for syncs in 0.. {
            let dir = tempfile::tempdir().unwrap();
            let disk = Arc::new(FailingDisk {
                dir: dir.path().to_owned(),
                interruption: Mutex::default(),
            });
            let mut config = Config::default();
            config.resources.disk = disk.clone();
            let mut log = compacted(dir.path(), config, start);
            disk.interruption.lock().unwrap().syncs_left = Some(syncs);
            let truncated = log.truncate_to(Offset(offset));
            let Some(crashed) = disk.interruption.lock().unwrap().crashed.take() else {
                assert!(
                    truncated.is_ok() && syncs > 0,
                    "{truncated:?} after {syncs} syncs"
                );
                break;
            };
            println!("start {start}, truncation to {offset}, {syncs} syncs before the failure");
            assert!(truncated.is_err());
            check(log, crashed.path(), &case);
        }
    }
}

fn assert_continues(mut log: Log, left: &Range<i64>) {
    assert_eq!(log.start_offset().0..log.end_offset().0, *left);
    log.append(&[many(left.end, 1, 1, 6)]).unwrap();
    log.sync().unwrap();
    log.rest();
    let mut expected = written(left);
    expected.extend(left.end..left.end + 6);
    assert_eq!(records(&log), expected);
    let (dir, bytes) = (
        log.shared().dir.clone(),
        log.shared().bytes.load(Ordering::Relaxed),
    );
    drop(log);
    let log = reopened(&dir);
    assert!(log.compacted_to().0 <= left.end);
    assert_eq!(records(&log), expected);
    assert_eq!(log.shared().bytes.load(Ordering::Relaxed), bytes);
}

#[test]
fn a_failed_truncation_keeps_all_records_or_refuses_appends_until_mend_completes_it() {
    at_each_sync(|mut log, _, (start, offset, left)| {
        if log.is_poisoned() {
            let appended = log.append(&[one(30, 1, 1)]);
            assert!(matches!(appended, Err(Error::Poisoned)), "{appended:?}");
            log.mend().unwrap();
        } else {
            log.mend().unwrap();
            assert_eq!(records(&log), written(&(*start..23)));
            let predicted = log.end_after_truncation(Offset(*offset)).unwrap();
            log.truncate_to(Offset(*offset)).unwrap();
            assert_eq!(log.end_offset(), predicted);
        }
        assert_continues(log, left);
    });
}

#[test]
fn a_log_opens_after_a_crash_in_a_truncation_and_has_the_records_that_stay() {
    at_each_sync(|_, crashed, (_, _, left)| {
        let mut kept = records(&reopened(crashed));
        kept.retain(|offset| left.contains(offset));
        assert_eq!(kept, written(left));
    });
}

#[test]
fn a_compacted_log_is_whole_or_empty_after_a_crash_while_it_is_emptied() {
    at_each_sync(|_, crashed, (start, _, left)| {
        let log = reopened(crashed);
        if left.is_empty() && records(&log) != written(&(*start..23)) {
            let start = log.start_offset().0;
            assert_continues(log, &(start..start));
        }
    });
}

#[test]
fn mend_removes_the_segments_that_a_truncation_could_not_rename() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = compacted(dir.path(), Config::default(), 0);
    // A directory cannot be renamed onto a symbolic link.
    let index = dir.path().join(files::segment(Offset(10), "index"));
    let link = dir.path().join(files::segment(Offset(10), "index.deleted"));
    fs::remove_file(&index).unwrap();
    fs::create_dir(&index).unwrap();
    std::os::unix::fs::symlink("missing", &link).unwrap();
    assert!(matches!(log.truncate_to(Offset(3)), Err(Error::Io { .. })));
    assert!(matches!(log.mend(), Err(Error::Io { .. })));
    fs::remove_dir(index).unwrap();
    fs::remove_file(link).unwrap();
    log.mend().unwrap();
    assert_continues(log, &(0..3));
}

#[test]
fn a_log_that_is_emptied_half_way_opens_as_a_prefix() {
    for blocked in [0, 10, 20] {
        let dir = tempfile::tempdir().unwrap();
        let mut log = compacted(dir.path(), Config::default(), 0);
        // A directory cannot be renamed onto a symbolic link.
        let [segment, link, kept] = ["log", "log.deleted", "kept"]
            .map(|extension| dir.path().join(files::segment(Offset(blocked), extension)));
        fs::rename(&segment, &kept).unwrap();
        fs::create_dir(&segment).unwrap();
        std::os::unix::fs::symlink("missing", &link).unwrap();
        assert!(log.reset_to(Offset(0)).is_err());
        drop(log);
        fs::remove_file(link).unwrap();
        fs::remove_dir(&segment).unwrap();
        fs::rename(kept, segment).unwrap();
        let log = reopened(dir.path());
        assert_eq!(log.start_offset(), Offset(0));
        assert_eq!(
            records(&log),
            written(&(0..log.end_offset().0)),
            "{blocked}"
        );
    }
}
