#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::message;

#[test]
fn after_a_failed_sync_nothing_is_confirmed_by_that_file_and_the_route_gets_another() {
    let dir = tempfile::tempdir().unwrap();
    let shared = SharedStore::open(dir.path().join("shared")).unwrap();
    let mut links = HardLinks::default();
    let mut write = || {
        let copies = Copies::among([1, 2].into_iter()).unwrap();
        let pack = Pack::from(&message(&"1".repeat(ROUTE_BYTES_MIN)));
        let file = shared.store(&copies, &pack, 0).unwrap().file.clone();
        links.refer(dir.path(), &file, 0..1).unwrap();
        (file, links.begin_sync())
    };
    let ((first, _), (second, late)) = (write(), write());
    assert_eq!(first.id, second.id);
    first.poison();
    assert!(late.run().is_err());
    let (third, task) = write();
    assert_ne!(third.id, first.id);
    task.run().unwrap();
}

#[test]
fn routes_beyond_the_bound_get_no_file_until_others_are_idle() {
    let dir = tempfile::tempdir().unwrap();
    let shared = SharedStore::open(dir.path().join("shared")).unwrap();
    let pack = Pack::from(&message(&"1".repeat(ROUTE_BYTES_MIN)));
    let is_shared = |queue: u64| {
        let copies = Copies::among([0, queue].into_iter()).unwrap();
        shared.store(&copies, &pack, 0).is_some()
    };
    assert_eq!(
        (1..100).filter(|queue| is_shared(*queue)).count(),
        ROUTES_MAX
    );
    shared.close_idle(IDLE_MS - 1);
    assert!(is_shared(1) && !is_shared(99));
    shared.close_idle(IDLE_MS);
    let mut files = std::fs::read_dir(dir.path().join("shared")).unwrap();
    assert!(files.next().is_none() && is_shared(99));
}
