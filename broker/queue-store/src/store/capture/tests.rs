#![allow(clippy::unwrap_used)]

use std::path::Path;

use commitlog::Shutdown;
use machine::queue::Kind;

use super::*;
use crate::live::Live;
use crate::message::Message;
use crate::store::Config;
use crate::store::archived::Expected;
use crate::store::copy::Inbound;
use crate::testing::{message, text, transient};

fn config(dir: &Path) -> Config {
    Config {
        dir: dir.to_owned(),
        opened_after: Shutdown::Unclean,
        cache_bytes_max: 1 << 20,
        resources: commitlog::Resources::default(),
    }
}

fn open(dir: &Path) -> Store {
    let mut store = Store::new(config(dir));
    let config = machine::queue::Config::new(Kind::Classic);
    store.open(&config, drop).unwrap();
    store
}

fn put(store: &mut Store, message: &Message) {
    store.put(7, message.into(), message.persistent, false);
}

fn filled(dir: &Path, bodies: &[&str]) -> Store {
    let mut store = open(dir);
    for body in bodies {
        put(&mut store, &message(body));
    }
    store
}

fn capture(store: &mut Store) -> Capture {
    let (capture, sync) = store.capture(Volume::default()).unwrap();
    assert_eq!(capture.is_synced(), sync.is_none());
    sync.map(|sync| sync.run().unwrap());
    assert!(capture.is_synced());
    capture
}

/// The bodies that a restore gets from chunks of one message each, and whether one was missing.
fn restored(capture: &Capture) -> (Vec<String>, bool) {
    let unsettled = Live::decode(&capture.unsettled).unwrap();
    let mut expected = Expected::new(&capture.unsettled).unwrap();
    let (mut from, mut bodies, mut has_missing) = (capture.start, Vec::new(), false);
    while from < capture.end {
        assert!(expected.missing() > 0);
        let chunk = capture.read(&unsettled, from..capture.end, 2).unwrap();
        (from, has_missing) = (chunk.to, has_missing || chunk.has_missing);
        let messages = expected.take(chunk.bytes.clone()).unwrap();
        assert!(messages.iter().all(|copied| copied.time_ms == 7));
        bodies.extend(messages.iter().map(|copied| text(&copied.message)));
        assert_eq!(expected.take(chunk.bytes).unwrap(), [], "an overlap");
    }
    assert_eq!(expected.missing(), 0);
    (bodies, has_missing)
}

#[test]
fn a_capture_has_the_persistent_messages_that_were_unsettled() {
    let dir = tempfile::tempdir().unwrap();
    let mut store = filled(&dir.path().join("q"), &["0", "1", "2"]);
    put(&mut store, &transient("3"));
    put(&mut store, &message("4"));
    store.settle(0);
    store.settle(2);
    let capture = capture(&mut store);
    store.settle(1);
    put(&mut store, &message("later"));
    store.append().unwrap();
    assert_eq!(capture.start, 1);
    assert_eq!(restored(&capture), (vec!["1".into(), "4".into()], false));
    assert!(!capture.is_outdated());
    store.delete().unwrap();
    assert!(capture.is_outdated());
}

#[test]
fn settled_messages_stay_readable_until_their_cut_is_released() {
    let (dir, large) = (tempfile::tempdir().unwrap(), "x".repeat(200_000));
    let (mut store, pins) = (filled(&dir.path().join("q"), &[&large]), Arc::default());
    let capture = capture(&mut store);
    Pins::begin(&pins, 1);
    store.pin(&pins);
    store.settle(0);
    let mut reclaimed = || {
        store.append().unwrap();
        (0..2).for_each(|_| store.reclaim(Volume::default()).unwrap());
        restored(&capture)
    };
    assert!(reclaimed() == (vec![large], false));
    pins.release(1);
    assert_eq!(reclaimed(), (vec![], true));
    assert!(!pins.have_held(1));
}

#[test]
fn a_restart_and_a_move_continue_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let (old, new) = (dir.path().join("old"), dir.path().join("new"));
    let mut store = filled(&old, &["0", "1"]);
    store.settle(1);
    let first = capture(&mut store);
    drop(store);
    let mut store = open(&old);
    assert_eq!(capture(&mut store).epoch, first.epoch, "nothing is new");
    store.settle(0);
    put(&mut store, &message("3"));
    let second = capture(&mut store);
    assert!(second.epoch != first.epoch && second.continues(first.epoch, first.end));

    let mut copy = Inbound::new(config(&new)).unwrap();
    store.begin_copy([3].into_iter());
    copy.append(store.copy_out(0, 1 << 20).unwrap()).unwrap();
    copy.finish([3].into_iter(), store.marks()).unwrap();
    copy.inherit(&store.lives()).unwrap();
    drop(copy);
    let moved = capture(&mut open(&new));
    assert!(moved.continues(second.epoch, second.end));
    assert_eq!(restored(&moved).0, ["3"]);
}

#[test]
fn an_empty_disk_an_older_copy_and_a_salvage_do_not_continue_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let (own, older) = (dir.path().join("own"), dir.path().join("older"));
    let mut store = filled(&own, &["0"]);
    let first = capture(&mut store);
    std::fs::create_dir(&older).unwrap();
    for file in std::fs::read_dir(&own).unwrap().flatten() {
        std::fs::copy(file.path(), older.join(file.file_name())).unwrap();
    }
    let slab = store.begin_slab_epoch();
    put(&mut store, &message("1"));
    let second = capture(&mut store);
    assert!(second.continues(slab, first.end));

    let empty = capture(&mut filled(&dir.path().join("empty"), &["a", "b", "c"]));
    assert!(!empty.continues(first.epoch, first.end));
    let older = capture(&mut filled(&older, &["b", "c"]));
    assert!(older.continues(first.epoch, first.end));
    assert!(!older.continues(first.epoch, second.end) && !older.continues(slab, first.end));

    store.salvage(0).unwrap();
    store.reopen(0, [0, 1].into_iter()).unwrap();
    assert!(second.is_outdated());
    assert!(!capture(&mut store).continues(second.epoch, second.end));
}
