//! What is deleted because it is old or there is too much of it.

use super::*;

#[test]
fn timestamp_in_the_future_delays_retention_and_not_local_retention() {
    let dir = tempfile::tempdir().unwrap();
    let now_ms = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let (day_ms, end) = (86_400_000, Offset(1));
    let config = Config {
        retention_ms: Some(day_ms),
        ..small()
    };
    let mut log = open(dir.path(), config);
    log.append(&[one(0, 0, now_ms + 365 * day_ms)]).unwrap();
    let (limits, later_ms) = (log.retention(), now_ms + 2 * day_ms);
    assert!(!log.roll_if_due(now_ms).unwrap());
    log.roll_if_beyond(limits, later_ms).unwrap();
    assert_eq!(log.active_base(), end);
    assert_eq!(log.apply_retention(later_ms, end).unwrap(), None);
    assert_eq!(log.retain(limits, now_ms, end).unwrap(), None);
    assert_eq!(log.retain(limits, later_ms, end).unwrap(), Some(end));
}

#[test]
fn old_segments_go_by_time_even_without_traffic() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: Some(100),
        delete_delay_ms: 50,
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    assert_eq!(log.apply_retention(1100, Offset(20)).unwrap(), None);
    let start = log.apply_retention(1112, Offset(20)).unwrap().unwrap();
    assert!(start > Offset(0) && start < Offset(13), "{start}");
    assert!(matches!(
        log.read(Offset(0), 1),
        Err(Error::OutOfRange { .. })
    ));
    assert_eq!(
        log.apply_retention(5000, Offset(20)).unwrap(),
        Some(Offset(20))
    );
    assert_eq!(
        (log.start_offset(), log.end_offset()),
        (Offset(20), Offset(20))
    );
    assert_eq!(log.reader().size_bytes(), 0);
    let waiting = log.retired.len();
    log.remove_retired(5050).unwrap();
    assert!(waiting > 0 && log.retired.is_empty(), "{waiting}");
    assert_eq!(segment_files(dir.path()), 1);
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(
        (log.start_offset(), log.end_offset()),
        (Offset(20), Offset(20))
    );
}

#[test]
fn nothing_above_the_given_offset_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: Some(0),
        retention_bytes: Some(0),
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    let start = log.apply_retention(1 << 40, Offset(9)).unwrap().unwrap();
    assert!(start <= Offset(9), "{start}");
    assert_eq!(log.end_offset(), Offset(20));
}

#[test]
fn size_bound_keeps_the_newest_segments() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: None,
        retention_bytes: Some(500),
        ..small()
    };
    let mut log = filled(dir.path(), config, 40);
    log.apply_retention(0, Offset(40)).unwrap().unwrap();
    assert!(log.reader().size_bytes() >= 500);
    assert!(log.reader().size_bytes() < 500 + 400);
    assert_eq!(
        offsets(log.read(log.start_offset(), 1 << 20).unwrap()).last(),
        Some(&39)
    );
}

#[test]
fn bound_of_nothing_keeps_nothing_that_is_committed() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_bytes: Some(0),
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    assert_eq!(
        log.apply_retention(0, Offset(20)).unwrap(),
        Some(Offset(20))
    );
    assert_eq!(
        (log.end_offset(), log.reader().size_bytes()),
        (Offset(20), 0)
    );
}

#[test]
fn a_record_of_the_future_keeps_its_segment_until_then() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: Some(100),
        ..Config::default()
    };
    let mut log = open(dir.path(), config);
    log.append(&[one(0, 0, 1000), one(1, 0, 9000), one(2, 0, 1000)])
        .unwrap();
    assert_eq!(log.apply_retention(9100, Offset(3)).unwrap(), None);
    assert_eq!(
        log.apply_retention(9101, Offset(3)).unwrap(),
        Some(Offset(3))
    );
}

#[test]
fn closed_segments_go_though_no_new_one_can_be_made() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: Some(100),
        delete_delay_ms: 50,
        ..small()
    };
    let mut log = filled(dir.path(), config, 20);
    let next = files::segment(Offset(20), "log");
    std::fs::create_dir(dir.path().join(next)).unwrap();
    let start = log.apply_retention(5000, Offset(20)).unwrap();
    assert_eq!(start, Some(log.active.base));
    assert!(log.apply_retention(5050, Offset(20)).is_err());
    assert!(log.retired.is_empty());
}

#[test]
#[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
fn an_active_segment_is_deleted_on_a_disk_without_a_free_block() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config {
        retention_ms: Some(1),
        delete_delay_ms: 0,
        ..Config::default()
    };
    let (mut log, _) = Log::open(&dir.path().join("log"), config).unwrap();
    for _ in 0..20 {
        let mut batch = Builder::new(log.end_offset());
        batch.push(1, None, Some(&vec![1; 100_000]));
        log.append(&[batch.build().unwrap()]).unwrap();
    }
    let write = |name, bytes| std::fs::write(dir.path().join(name), vec![1; bytes]);
    assert!(write("ballast", 32 << 20).is_err());
    let end = log.end_offset();
    assert_eq!(log.apply_retention(1_000, end).unwrap(), Some(end));
    write("in the room that was made", 1 << 20).unwrap();
}

#[test]
fn the_size_of_a_range_does_not_depend_on_the_index() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), Config::default());
    for offset in 0..10 {
        log.append(&[one(offset, 0, 1000)]).unwrap();
    }
    let each = log.reader().size_bytes() / 10;
    let bytes = |from, to| {
        log.reader()
            .bytes_between(Offset(from)..Offset(to))
            .unwrap()
    };
    assert_eq!((bytes(7, 10), bytes(2, 6)), (3 * each, 4 * each));
}
