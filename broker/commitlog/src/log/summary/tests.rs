#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::{fs, path::PathBuf};

use super::*;
use crate::{Retention, log::tests::one};

/// A log with one record a batch. Record `n` has the timestamp `1000 + n`, and each epoch has ten records.
fn filled(dir: &Path, config: &Config, records: i32) -> Log {
    let mut log = Log::open(dir, config.clone()).unwrap().0;
    for n in 0..records {
        let offset = i64::from(n);
        log.append(&[one(offset, n / 10, 1000 + offset)]).unwrap();
    }
    log
}

fn segment(dir: &Path) -> PathBuf {
    dir.join(files::segment(Offset(0), "log"))
}

fn records(log: &Log) -> usize {
    let mut count = 0;
    let reader = log.reader();
    reader.headers(log.start_offset(), |_| count += 1).unwrap();
    count
}

#[test]
fn resumed_log_opens_no_segment_until_it_is_used() {
    for (count, segment_bytes) in [(3, 1 << 20), (300, 1 << 20), (30, 400)] {
        let dir = tempfile::tempdir().unwrap();
        let config = || Config {
            segment_bytes,
            ..Config::default()
        };
        let mut log = filled(dir.path(), &config(), count);
        let known = |log: &Log| (log.end_offset(), log.size_bytes(), log.reader().epochs());
        let before = known(&log);
        let summary = log.suspend().unwrap().unwrap();

        let config = config();
        let mut log = Log::resume(dir.path(), &config, &summary).unwrap();
        assert_eq!(known(&log), before);
        assert_eq!(log.reader().synced_offset(), log.end_offset());
        assert_eq!(log.suspend().unwrap().as_ref(), Some(&summary));
        assert_eq!(config.resources.descriptors.tick(), 0);

        let mut log = Log::resume(dir.path(), &config, &summary).unwrap();
        log.append(&[one(count.into(), 99, 5)]).unwrap();
        assert_eq!(records(&log), usize::try_from(count).unwrap() + 1);
        assert!(segment_bytes == 400 || log.active_base() == Offset(0));
        let newest = log.reader().newest_batch().unwrap().unwrap();
        assert_eq!(newest.header.max_timestamp, 999 + i64::from(count));
    }
}

#[test]
fn resumed_log_is_rolled_and_deleted_on_time_and_not_opened_before() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), &Config::default(), 3);
    let summary = log.suspend().unwrap().unwrap();
    let config = Config {
        segment_ms: 50,
        ..Config::default()
    };
    let mut log = Log::resume(dir.path(), &config, &summary).unwrap();
    let limits = Retention {
        ms: Some(100),
        bytes: None,
    };
    assert_eq!(log.retain(limits, 1102, Offset(3)).unwrap(), None);
    assert!(!log.roll_if_due(1049).unwrap());
    assert_eq!(config.resources.descriptors.tick(), 0);
    assert!(log.roll_if_due(1050).unwrap());
    assert_eq!(log.retain(limits, 1102, Offset(3)).unwrap(), None);
    let start = log.retain(limits, 1103, Offset(3)).unwrap();
    assert_eq!(start, Some(Offset(3)));
}

#[test]
fn damage_in_a_resumed_log_does_not_make_its_newer_records_expire() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), &Config::default(), 3);
    let summary = log.suspend().unwrap().unwrap();
    let mut log = Log::resume(dir.path(), &Config::default(), &summary).unwrap();
    let mut bytes = fs::read(segment(dir.path())).unwrap();
    let end_of_second = bytes.len() / 3 * 2;
    bytes[end_of_second - 1] ^= 1;
    fs::write(segment(dir.path()), bytes).unwrap();
    log.roll(Offset(3)).unwrap();
    let limits = Retention {
        ms: Some(100),
        bytes: None,
    };
    assert_eq!(log.retain(limits, 1101, Offset(3)).unwrap(), None);
}

#[test]
fn summary_is_ignored_after_any_change_of_the_log() {
    fn opened(dir: &Path) -> Log {
        Log::open(dir, Config::default()).unwrap().0
    }
    let changes: [fn(&Path); 8] = [
        |dir| opened(dir).append(&[one(5, 0, 1)]).unwrap(),
        |dir| opened(dir).truncate_to(Offset(4)).unwrap(),
        |dir| opened(dir).delete_before(Offset(2)).unwrap(),
        |dir| opened(dir).roll(Offset(5)).unwrap(),
        |dir| fs::remove_file(segment(dir)).unwrap(),
        |dir| fs::remove_dir_all(dir).unwrap(),
        |dir| fs::write(dir.join("held"), "").unwrap(),
        |dir| {
            fs::copy(segment(dir), dir.join("copy")).unwrap();
            fs::rename(dir.join("copy"), segment(dir)).unwrap();
        },
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let root = tempfile::tempdir().unwrap();
        let (dir, config) = (root.path().join("log"), Config::default());
        let mut log = filled(&dir, &config, 5);
        log.delete_before(Offset(1)).unwrap();
        let summary = log.suspend().unwrap().unwrap();
        assert_eq!(records(&Log::resume(&dir, &config, &summary).unwrap()), 4);
        assert!(Log::resume(&dir, &config, &summary).is_some());
        change(&dir);
        assert!(Log::resume(&dir, &config, &summary).is_none(), "{number}");
    }
}

#[test]
fn log_with_a_short_segment_or_with_files_to_remove_gets_no_summary() {
    let changes: [fn(&Path); 3] = [
        |dir| fs::write(segment(dir), "short").unwrap(),
        |dir| fs::write(dir.join("old.log.deleted"), "").unwrap(),
        |dir| fs::create_dir(dir.join("compaction")).unwrap(),
    ];
    for change in changes {
        let dir = tempfile::tempdir().unwrap();
        let mut log = filled(dir.path(), &Config::default(), 5);
        change(dir.path());
        assert_eq!(log.suspend().unwrap(), None);
    }
}

#[test]
fn append_behind_the_damaged_end_of_a_resumed_log_is_read_and_survives_a_start() {
    // A batch's base offset, length, magic and body.
    for (count, byte) in [3, 300]
        .into_iter()
        .flat_map(|n| [7, 11, 16, 65].map(|at| (n, at)))
    {
        let dir = tempfile::tempdir().unwrap();
        let mut log = filled(dir.path(), &Config::default(), count);
        let end = log.end_offset();
        let summary = log.suspend().unwrap().unwrap();
        let mut log = Log::resume(dir.path(), &Config::default(), &summary).unwrap();
        let mut bytes = fs::read(segment(dir.path())).unwrap();
        let last = bytes.len() - one(0, 0, 1000).len();
        bytes[last + byte] ^= 4;
        fs::write(segment(dir.path()), bytes).unwrap();

        let batch = one(end.0, 99, 5000);
        log.append(std::slice::from_ref(&batch)).unwrap();
        assert_eq!(log.active_base(), end, "{count} batches, byte {byte}");
        log.close().unwrap();
        for opened_after in [crate::Shutdown::Clean, crate::Shutdown::Unclean] {
            let config = Config {
                opened_after,
                ..Config::default()
            };
            let (log, _) = Log::open(dir.path(), config).unwrap();
            assert_eq!(log.read(end, 1 << 20).unwrap().concat(), batch);
            assert!(log.hole_at(Offset(end.0 - 1)).unwrap().is_some());
        }
    }
}

#[test]
fn lazy_close_and_the_next_start_create_no_index_for_a_small_segment() {
    let config = || Config {
        opened_after: crate::Shutdown::Clean,
        ..Config::default()
    };
    for (count, expected_files) in [(3, 0), (300, 2)] {
        let dir = tempfile::tempdir().unwrap();
        let index_files = || {
            let names = files::INDEX_EXTENSIONS.map(|ending| files::segment(Offset(0), ending));
            let paths = names.iter().map(|name| dir.path().join(name));
            paths.filter(|path| path.exists()).count()
        };
        filled(dir.path(), &config(), count).close_lazily().unwrap();
        for end in [i64::from(count), i64::from(count) + 1] {
            let mut log = Log::open(dir.path(), config()).unwrap().0;
            assert_eq!(log.end_offset(), Offset(end));
            let newest = log.reader().newest_batch().unwrap().unwrap();
            assert_eq!(newest.header.max_timestamp, 999 + end);
            assert_eq!(records(&log), usize::try_from(end).unwrap());
            log.append(&[one(end, 99, 1000 + end)]).unwrap();
            log.close_lazily().unwrap();
            assert_eq!(index_files(), expected_files);
        }
    }
}
