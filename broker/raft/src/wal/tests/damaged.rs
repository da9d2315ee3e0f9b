//! Synced bytes of the log change.

use std::collections::BTreeSet;

use super::super::record;
use super::*;

const OTHER: GroupId = GroupId(77);

/// The terms of [`GROUP`]'s entries, and the affected groups.
fn repaired(dir: &Path) -> (BTreeMap<u64, u64>, Vec<GroupId>) {
    let mut affected = Vec::new();
    let note = |groups: &BTreeSet<GroupId>| {
        affected.extend(groups);
        Ok(())
    };
    let (wal, thread) = Wal::repair_and_open(dir, config(), (), note).expect("opens");
    let found = terms(&wal);
    wal.stop();
    thread.join().expect("writer");
    (found, affected)
}

async fn vote(wal: &Wal, group: GroupId) {
    let record = Record::vote(group, &Vote::new_committed(2, 1));
    wal.write_durably(vec![record]).await.expect("durable");
}

fn flip(dir: &Path, whole: &[u8], at: usize) {
    let mut bytes = whole.to_vec();
    bytes[at] ^= 1 << (at % 8);
    std::fs::write(file::path(dir, 1), bytes).expect("changed");
}

#[tokio::test]
async fn a_changed_byte_is_noted_once_and_leaves_a_prefix_of_the_log() {
    let dir = tempfile::tempdir().expect("directory");
    with_wal(dir.path(), async |wal| {
        append(wal, 0..3, 1, 64).await;
        vote(wal, GROUP).await;
        append(wal, 3..5, 2, 64).await;
        vote(wal, OTHER).await;
    })
    .await;
    let whole = std::fs::read(file::path(dir.path(), 1)).expect("file");
    let each = entry(0, 1, 64).0.len();
    let all = [(0, 1), (1, 1), (2, 1), (3, 2), (4, 2)];
    for at in 0..5 * each + record::HEADER_BYTES {
        flip(dir.path(), &whole, at);
        let (found, affected) = repaired(dir.path());
        assert!(affected.contains(&GROUP), "byte {at}");
        assert_eq!(
            found,
            all[..found.len()].iter().copied().collect(),
            "byte {at}"
        );
        if (each + record::HEADER_BYTES..2 * each).contains(&at) {
            assert_eq!((found.len(), &affected[..]), (1, &[GROUP][..]), "byte {at}");
        }
        assert_eq!(repaired(dir.path()), (found, Vec::new()), "byte {at}");
    }
}

#[tokio::test]
async fn a_damaged_entry_that_was_purged_hurts_no_group() {
    let dir = tempfile::tempdir().expect("directory");
    with_wal(dir.path(), async |wal| {
        append(wal, 0..4, 1, 64).await;
        let purge = Record::purge(GROUP, &log_id(1, 2));
        wal.write_durably(vec![purge]).await.expect("durable");
    })
    .await;
    let whole = std::fs::read(file::path(dir.path(), 1)).expect("file");
    flip(dir.path(), &whole, 2 * entry(0, 1, 64).0.len() - 1);
    assert_eq!(repaired(dir.path()), ([(3, 1)].into(), Vec::new()));
}

#[tokio::test]
async fn a_hole_does_not_cut_a_lone_member_at_its_restart() {
    let dir = tempfile::tempdir().expect("directory");
    with_wal(dir.path(), async |wal| {
        append(wal, 0..3, 1, 64).await;
        vote(wal, OTHER).await;
        vote(wal, GROUP).await;
        let blank = Record {
            kind: Kind::Blank,
            ..entry(3, 2, 0).0
        };
        wal.write_durably(vec![blank]).await.expect("durable");
    })
    .await;
    let whole = std::fs::read(file::path(dir.path(), 1)).expect("file");
    flip(dir.path(), &whole, 3 * entry(0, 1, 64).0.len());
    assert_eq!(repaired(dir.path()).0.len(), 4);
}

#[tokio::test]
async fn a_hole_that_hides_a_truncation_does_not_join_two_logs() {
    let dir = tempfile::tempdir().expect("directory");
    with_wal(dir.path(), async |wal| {
        append(wal, 0..3, 1, 64).await;
        wal.log(GROUP).lock().truncate_from(2);
        wal.write_durably(vec![Record::truncate(GROUP, 2)])
            .await
            .expect("durable");
        append(wal, 2..5, 2, 64).await;
        vote(wal, GROUP).await;
    })
    .await;
    let path = file::path(dir.path(), 1);
    let mut bytes = std::fs::read(&path).expect("file");
    let each = entry(0, 1, 64).0.len();
    bytes[3 * each..4 * each + record::HEADER_BYTES].fill(0);
    std::fs::write(&path, bytes).expect("changed");
    // This start fails before it has written the cut.
    let impossible = Config {
        file_bytes: usize::MAX,
        ..config()
    };
    assert!(Wal::open(dir.path(), impossible, ()).is_err());
    assert_eq!(repaired(dir.path()).0, [(0, 1), (1, 1), (2, 1)].into());
}
