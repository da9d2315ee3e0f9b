#![allow(clippy::unwrap_used)]

use std::cell::Cell;

use super::*;
use crate::{create_directory, replace, sync_all, sync_directory};

/// Draws the outcome in which only synced changes survive.
fn worst() -> Draw {
    Box::new(|_| 0)
}

fn write_synced(path: &Path, content: &str) {
    fs::write(path, content).unwrap();
    sync_all(&File::open(path).unwrap()).unwrap();
}

#[test]
fn a_file_survives_only_with_a_sync_of_its_content_and_of_each_name_on_its_path() {
    let root = tempfile::tempdir().unwrap();
    let volume = Volume::mount(root.path(), false).unwrap();
    let path = |name: &str| root.path().join(name);
    create_directory(&path("named/inner")).unwrap();
    write_synced(&path("named/inner/whole"), "synced");
    fs::write(path("named/inner/whole"), "synced, and more").unwrap();
    fs::write(path("named/inner/empty"), "not synced").unwrap();
    sync_directory(&path("named/inner")).unwrap();
    write_synced(&path("named/inner/unnamed"), "synced");
    fs::create_dir(path("unnamed")).unwrap();
    write_synced(&path("unnamed/file"), "synced");
    sync_directory(&path("unnamed")).unwrap();

    volume
        .restore(volume.remains(&mut worst()).unwrap())
        .unwrap();

    let read = |name| fs::read_to_string(path(name)).ok();
    assert_eq!(read("named/inner/whole").as_deref(), Some("synced"));
    assert_eq!(read("named/inner/empty").as_deref(), Some(""));
    assert_eq!(read("named/inner/unnamed"), None);
    assert!(!path("unnamed").exists());
}

#[test]
fn a_directory_that_is_created_again_keeps_the_rename_of_a_crashed_process() {
    let root = tempfile::tempdir().unwrap();
    let volume = Volume::mount(root.path(), false).unwrap();
    let directory = root.path().join("wal");
    create_directory(&directory).unwrap();
    replace(&directory.join("spare"), b"").unwrap();
    fs::rename(directory.join("spare"), directory.join("active")).unwrap();

    create_directory(&directory).unwrap();
    write_synced(&directory.join("active"), "acknowledged");
    volume
        .restore(volume.remains(&mut worst()).unwrap())
        .unwrap();

    assert_eq!(fs::read(directory.join("active")).unwrap(), b"acknowledged");
}

#[test]
fn a_planned_loss_comes_before_its_sync_takes_effect() {
    let root = tempfile::tempdir().unwrap();
    let (volume, file) = (
        Volume::mount(root.path(), false).unwrap(),
        root.path().join("file"),
    );
    write_synced(&file, "first");
    sync_directory(root.path()).unwrap();
    let is_notified = Rc::new(Cell::new(false));
    let notified = is_notified.clone();
    volume.lose_power_after(1, worst(), move || notified.set(true));

    write_synced(&file, "second");
    assert!(!is_notified.get());
    write_synced(&file, "third");
    assert!(is_notified.get());

    volume.restore(volume.take_struck().unwrap()).unwrap();
    assert_eq!(fs::read_to_string(file).unwrap(), "second");
}

#[test]
fn a_restore_in_place_leaves_a_file_alone_that_has_lost_nothing() {
    let root = tempfile::tempdir().unwrap();
    let volume = Volume::mount(root.path(), false).unwrap();
    let path = |name: &str| root.path().join(name);
    write_synced(&path("whole"), "synced");
    write_synced(&path("grown"), "synced");
    sync_directory(root.path()).unwrap();
    fs::write(path("grown"), "synced, and more").unwrap();
    fs::create_dir(path("unnamed")).unwrap();
    let whole = File::open(path("whole")).unwrap();

    let remains = volume.remains(&mut worst()).unwrap();
    volume.restore_in_place(remains).unwrap();

    assert_eq!(whole.metadata().unwrap().nlink(), 1);
    assert_eq!(fs::read_to_string(path("grown")).unwrap(), "synced");
    assert!(!path("unnamed").exists());
}

/// The content of `file` after each loss. Equal neighbours count once.
fn contents_after(losses: &[Loss]) -> Vec<Option<String>> {
    let copy = tempfile::tempdir().unwrap();
    let mut contents = Vec::from_iter(losses.iter().map(|loss| {
        loss.write(copy.path()).unwrap();
        fs::read_to_string(copy.path().join("file")).ok()
    }));
    contents.dedup();
    contents
}

#[test]
fn a_recorder_takes_the_syncs_of_other_threads_and_loses_what_was_not_synced() {
    let root = tempfile::tempdir().unwrap();
    let recorder = Recorder::mount(root.path()).unwrap();
    let file = root.path().join("file");
    let write = move || write_synced(&file, "synced");
    std::thread::spawn(write).join().unwrap();

    let contents = contents_after(&recorder.take_losses().unwrap());
    assert_eq!(contents, [None, Some(String::new()), Some("synced".into())]);
}

#[test]
fn a_replaced_file_has_its_old_or_its_new_content_after_a_loss_at_any_sync() {
    let root = tempfile::tempdir().unwrap();
    let recorder = Recorder::mount(root.path()).unwrap();
    let file = root.path().join("file");
    replace(&file, b"old").unwrap();
    recorder.take_losses().unwrap();

    replace(&file, b"new").unwrap();

    let contents = contents_after(&recorder.take_losses().unwrap());
    assert_eq!(contents, [Some("old".into()), Some("new".into())]);
    let contents = contents_after(&recorder.take_losses().unwrap());
    assert_eq!(contents, [Some("new".into())]);
}
