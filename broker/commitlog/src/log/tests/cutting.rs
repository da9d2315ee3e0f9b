//! Deleted beginnings and cut ends.

use std::os::unix::fs::FileExt;

use super::*;

#[test]
fn deleted_prefix_stays_deleted_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), small(), 20);
    log.delete_before(Offset(11)).unwrap();
    log.delete_before(Offset(4)).unwrap();
    assert!(log.delete_before(Offset(21)).is_err());
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(log.start_offset(), Offset(11));
    assert_eq!(
        offsets(log.read(Offset(11), 1 << 20).unwrap()),
        (11..20).collect::<Vec<_>>()
    );
}

#[test]
fn records_behind_a_lost_end_are_not_deleted_by_the_old_start() {
    let dir = tempfile::tempdir().unwrap();
    drop(filled(dir.path(), small(), 5));
    // The state after a power loss: the start was synced, and the records before it were not.
    let start = dir.path().join(files::LOG_START);
    checkpoint::write_offset(&start, Offset(8)).unwrap();
    let mut log = open(dir.path(), small());
    log.append(&[one(5, 0, 0)]).unwrap();
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(
        (log.start_offset(), log.end_offset()),
        (Offset(5), Offset(6))
    );
}

#[test]
fn epochs_follow_appends_truncation_and_restart() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = open(dir.path(), small());
    for i in 0..20 {
        log.append(&[one(i, i as i32 / 5, 0)]).unwrap();
    }
    let reader = log.reader();
    assert_eq!(reader.epoch_end(Epoch(1)), (Epoch(1), Offset(10)));
    assert_eq!(reader.epoch_end(Epoch(3)), (Epoch(3), Offset(20)));
    log.truncate_to(Offset(12)).unwrap();
    assert_eq!(reader.epoch_end(Epoch(2)), (Epoch(2), Offset(12)));
    assert_eq!(reader.latest_epoch(), Some(Epoch(2)));
    log.append(&[one(12, 9, 0)]).unwrap();
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(log.reader().epoch_end(Epoch(2)), (Epoch(2), Offset(12)));
    assert_eq!(log.reader().latest_epoch(), Some(Epoch(9)));
    std::fs::remove_file(dir.path().join(files::EPOCHS)).unwrap();
    drop(log);
    let log = open(dir.path(), small());
    assert_eq!(log.reader().epoch_end(Epoch(0)), (Epoch(0), Offset(5)));
    assert_eq!(log.reader().latest_epoch(), Some(Epoch(9)));
}

#[test]
fn a_cut_behind_a_damaged_batch_is_refused_and_a_cut_at_it_removes_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = filled(dir.path(), Config::default(), 20);
    log.sync().unwrap();
    let end_of_batch_5 = 6 * one(0, 0, 0).len() as u64;
    let file = log.active.file().unwrap();
    file.write_all_at(&[0xff], end_of_batch_5 - 3).unwrap();

    let refused = log.truncate_to(Offset(18)).unwrap_err();
    assert!(
        matches!(
            refused,
            Error::Corrupt {
                offset: Offset(5),
                ..
            }
        ),
        "{refused:?}"
    );
    assert_eq!(log.end_offset(), Offset(20));

    log.truncate_to(Offset(5)).unwrap();
    log.append(&[one(5, 1, 0)]).unwrap();
    drop(log);
    let log = open(dir.path(), Config::default());
    assert_eq!(
        offsets(log.read(Offset(0), 1 << 20).unwrap()),
        [0, 1, 2, 3, 4, 5]
    );
}
