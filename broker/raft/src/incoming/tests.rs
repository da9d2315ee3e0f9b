#![allow(clippy::unwrap_used)]

use tempfile::TempDir;

use super::*;

fn incoming() -> (TempDir, Incoming) {
    let dir = tempfile::tempdir().unwrap();
    let shelf = Arc::new(Shelf::open(dir.path()).unwrap());
    (dir, Incoming::new(GroupId(1), shelf))
}

/// One byte from the leader of `term`.
fn chunk(term: u64, offset: u64, is_last: bool) -> Chunk {
    Chunk {
        of: (Vote::new_committed(term, 0), None),
        offset,
        is_last,
        bytes: Bytes::from_static(b"x"),
    }
}

fn files(dir: &TempDir) -> usize {
    let files = std::fs::read_dir(dir.path()).unwrap().map(Result::unwrap);
    files.filter(|file| file.file_name() != "reserve").count()
}

#[tokio::test]
async fn a_transfer_that_starts_again_or_is_not_installed_leaves_no_file() {
    let (dir, incoming) = incoming();
    for _ in 0..3 {
        incoming.receive(chunk(1, 0, false)).await.unwrap();
        assert_eq!(files(&dir), 1);
    }
    let whole = incoming.receive(chunk(1, 1, true)).await.unwrap();
    assert_eq!(whole.unwrap().file.metadata().unwrap().len(), 2);
    assert_eq!(files(&dir), 0);
}

#[tokio::test(start_paused = true)]
async fn a_transfer_is_removed_when_it_falls_silent_and_not_before() {
    let (dir, incoming) = incoming();
    tokio::spawn(incoming.clone().expire());
    for offset in 0..10 {
        incoming.receive(chunk(1, offset, false)).await.unwrap();
        sleep(CHECK_INTERVAL * 3 / 4).await;
        assert_eq!(files(&dir), 1);
    }
    sleep(CHECK_INTERVAL * 2).await;
    assert_eq!(files(&dir), 0);
}

#[tokio::test]
async fn a_chunk_of_a_former_leader_does_not_get_into_the_file() {
    let (_dir, incoming) = incoming();
    incoming.receive(chunk(2, 0, false)).await.unwrap();
    assert!(incoming.receive(chunk(1, 1, true)).await.is_err());
    assert!(incoming.receive(chunk(2, 1, true)).await.unwrap().is_some());
}
