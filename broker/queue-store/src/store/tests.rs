//! Failures of the disk under one queue's bodies.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use commitlog::Shutdown;

use super::{Config, Store};
use crate::message::Message;
use crate::testing::{message, text, transient};

fn store(dir: &Path) -> Store {
    opened(dir, Shutdown::Unclean).0
}

fn opened(dir: &Path, opened_after: Shutdown) -> (Store, Vec<machine::queue::Message>) {
    let mut store = Store::new(Config {
        dir: dir.to_owned(),
        opened_after,
        cache_bytes_max: 1 << 20,
        resources: commitlog::Resources::default(),
    });
    let config = machine::queue::Config::new(machine::queue::Kind::Classic);
    let mut restored = Vec::new();
    store.open(&config, |(m, _)| restored.push(m)).unwrap();
    (store, restored)
}

fn put(store: &mut Store, message: Message) {
    let durable = message.persistent;
    store.put(1, (&message).into(), durable, false);
}

fn sync(store: &mut Store) -> Result<(), commitlog::Error> {
    let task = store.begin_sync().unwrap().unwrap();
    task.run().map(|_| ())
}

#[track_caller]
fn check(store: &mut Store, expected: &[(u64, &str)]) {
    for (position, body) in expected {
        let message = store.get(*position).unwrap().unwrap();
        assert_eq!(text(&message), *body);
    }
}

#[test]
fn an_append_that_failed_is_written_later() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("q");
    let mut queue = store(&dir);
    std::fs::write(&dir, "no directory").unwrap();
    put(&mut queue, message("0"));
    queue.append().unwrap_err();
    assert!(!queue.is_broken());
    check(&mut queue, &[(0, "0")]);
    std::fs::remove_file(&dir).unwrap();
    assert!(queue.append().unwrap());
    queue.close().unwrap();
    check(&mut store(&dir), &[(0, "0")]);
}

#[test]
fn what_is_in_doubt_after_a_failed_sync_is_written_again_as_far_as_it_is_needed() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("q");
    let mut queue = store(&dir);
    for body in ["0", "1"] {
        put(&mut queue, message(body));
    }
    queue.append().unwrap();
    sync(&mut queue).unwrap();
    for body in ["2", "3"] {
        put(&mut queue, message(body));
    }
    put(&mut queue, transient("4"));
    queue.settle(0);
    queue.append().unwrap();
    let point = dir.join("recovery-point");
    let synced = std::fs::read(&point).unwrap();
    std::fs::remove_file(&point).unwrap();
    std::fs::create_dir(&point).unwrap();
    sync(&mut queue).unwrap_err();
    assert!(queue.is_broken());
    // The settlement took a place, too.
    let last = queue.next();
    put(&mut queue, message("last"));
    queue.append().unwrap_err();
    let needed = [1, 3, 4, last];
    queue.reopen(1, needed.into_iter()).unwrap_err();
    check(&mut queue, &[(3, "3"), (4, "4"), (last, "last")]);
    std::fs::remove_dir(&point).unwrap();
    std::fs::write(&point, synced).unwrap();
    queue.reopen(1, needed.into_iter()).unwrap();
    assert!(queue.append().unwrap());
    sync(&mut queue).unwrap();
    check(&mut queue, &[(1, "1"), (3, "3"), (4, "4"), (last, "last")]);
    assert!(queue.get(2).unwrap().is_none());
    drop(queue);
    let (_, restored) = opened(&dir, Shutdown::Unclean);
    let restored: Vec<u64> = restored.iter().map(|m| m.position).collect();
    assert_eq!(restored, [1, 3, last]);
}

#[test]
fn a_body_that_left_memory_is_read_from_its_new_place_until_it_is_settled() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = store(&dir.path().join("q"));
    for body in ["0", "1", "2"] {
        queue.put(1, (&transient(body)).into(), false, true);
    }
    assert!(queue.evict(1) > 0);
    check(&mut queue, &[(0, "0"), (2, "2")]);
    assert!(queue.append().unwrap());
    queue.evict(usize::MAX);
    queue.append().unwrap();
    assert_eq!(queue.held_bytes(), 0);
    check(&mut queue, &[(2, "2"), (0, "0"), (1, "1")]);
    queue.settle(1);
    assert!(queue.get(1).unwrap().is_none());
    check(&mut queue, &[(2, "2")]);
}

#[test]
fn whatever_a_client_may_have_seen_comes_back_as_redelivered() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("q");
    let again = |after, wanted: [bool; 3]| {
        let (queue, restored) = opened(&dir, after);
        let marked: Vec<bool> = restored.iter().map(|m| m.redelivered).collect();
        assert_eq!(marked, wanted);
        queue
    };
    let mut queue = store(&dir);
    for body in ["seen", "seen before a crash", "never seen"] {
        put(&mut queue, message(body));
    }
    queue.delivered(0);
    queue.close().unwrap();
    again(Shutdown::Clean, [true, false, false])
        .close()
        .unwrap();
    again(Shutdown::Clean, [true, false, false]).delivered(1);
    again(Shutdown::Unclean, [true; 3]).close().unwrap();
    again(Shutdown::Clean, [true; 3]);
}

#[test]
fn much_is_read_ahead_only_for_who_asks_in_order() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = store(dir.path());
    for number in 0..4_000 {
        put(&mut queue, message(&number.to_string()));
    }
    queue.append().unwrap();
    let mut most_ahead = |positions: Vec<u64>| {
        let ahead = positions.into_iter().map(|position| {
            check(&mut queue, &[(position, &position.to_string())]);
            queue.ahead.since(0).count()
        });
        ahead.max().unwrap()
    };
    assert!(most_ahead((0..100).rev().collect()) < 16);
    assert!(most_ahead((100..4_000).collect()) > 1_000);
}

#[test]
fn a_backlog_that_is_drained_is_read_before_it_is_asked_for_within_a_bound() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = store(dir.path());
    for number in 0..40_000 {
        put(&mut queue, message(&number.to_string()));
    }
    queue.append().unwrap();
    for position in 0..40_000 {
        assert!(position < 1_000 || queue.ahead.has(position), "{position}");
        check(&mut queue, &[(position, &position.to_string())]);
        if position % 100 == 0 {
            queue.read_on();
            assert!(queue.held_bytes() < 2 << 20);
        }
    }
    assert_eq!(queue.held_bytes(), 0);
}

#[test]
fn what_was_synced_is_not_cut_off_though_the_recovery_point_in_the_file_lags() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, mut points) = (dir.path().join("q"), Vec::new());
    let mut queue = store(&dir);
    for body in ["0", "1"] {
        put(&mut queue, message(body));
        queue.append().unwrap();
        sync(&mut queue).unwrap();
        points.push(std::fs::read(dir.join("recovery-point")).unwrap());
    }
    // As when many logs are synced together.
    let lag = || std::fs::write(dir.join("recovery-point"), &points[0]).unwrap();
    for _life in 0..2 {
        lag();
        queue.reopen(1, [0, 1].into_iter()).unwrap();
        // Before anything is written again.
        drop(queue);
        lag();
        let (next, restored) = opened(&dir, Shutdown::Unclean);
        assert_eq!(restored.len(), 2);
        queue = next;
    }
}

#[test]
fn nothing_is_left_of_a_queue_that_is_deleted_beside_its_first_sync() {
    let dir = tempfile::tempdir().unwrap();
    for round in 0..500 {
        let dir = dir.path().join(round.to_string());
        let mut queue = store(&dir);
        put(&mut queue, message("body"));
        queue.append().unwrap();
        let task = queue.begin_sync().unwrap().unwrap();
        std::thread::scope(|scope| {
            // It fails where the directory has gone first.
            scope.spawn(|| task.run().is_ok());
            queue.delete().unwrap();
        });
        assert!(!dir.exists());
    }
}

#[test]
fn a_sync_that_outlives_its_queue_writes_nothing_into_the_directory() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("q");
    let mut queue = store(&dir);
    put(&mut queue, message("0"));
    queue.append().unwrap();
    let task = queue.begin_sync().unwrap().unwrap();
    queue.delete().unwrap();
    // As when the sync runs after the removal has listed the files.
    std::fs::create_dir(&dir).unwrap();
    task.run().unwrap();
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 0);
}
