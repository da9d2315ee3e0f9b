#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use super::*;
use crate::{Config, Log, Shutdown, log::tests::one};

fn open(dir: &Path, opened_after: Shutdown) -> Result<Log, Error> {
    let config = Config {
        segment_bytes: 3 * one(0, 0, 1).len() as u64,
        opened_after,
        ..Config::default()
    };
    Log::open(dir, config).map(|(log, _)| log)
}

/// Segments at 0, 3, 6 and 9.
fn listed(dir: &Path) -> Log {
    let mut log = open(dir, Shutdown::Unclean).unwrap();
    log.append(&Vec::from_iter((0..12).map(|at| one(at, 0, 1))))
        .unwrap();
    log.sync().unwrap();
    log.list_segments();
    log
}

fn remove_segment(dir: &Path, base: i64) {
    for extension in files::SEGMENT_EXTENSIONS {
        drop(fs::remove_file(
            dir.join(files::segment(Offset(base), extension)),
        ));
    }
}

#[test]
fn a_removed_segment_is_damage_until_a_salvage_has_reported_it() {
    for (base, opened_after) in [
        (3, Shutdown::Clean),
        (6, Shutdown::Unclean),
        (0, Shutdown::Clean),
    ] {
        let dir = tempfile::tempdir().unwrap();
        listed(dir.path()).close().unwrap();
        remove_segment(dir.path(), base);
        let error = open(dir.path(), opened_after).unwrap_err();
        assert!(matches!(error, Error::MissingSegment { .. }) && error.is_damage());
        let damages = crate::salvage(dir.path(), |_| true, |_| Vec::new()).unwrap();
        let lost = Vec::from_iter(damages.into_iter().map(|damage| damage.offsets));
        assert_eq!(lost, [Offset(base)..Offset(base + 3)]);
        let log = open(dir.path(), Shutdown::Unclean).unwrap();
        assert_eq!(log.end_offset(), Offset(12));
    }
}

#[test]
fn a_log_with_gaps_and_without_an_intact_list_opens() {
    let dir = tempfile::tempdir().unwrap();
    listed(dir.path()).close().unwrap();
    remove_segment(dir.path(), 3);
    let list = dir.path().join(files::SEGMENTS);
    fs::write(&list, [0; 20]).unwrap();
    open(dir.path(), Shutdown::Unclean).unwrap();
    fs::remove_file(list).unwrap();
    open(dir.path(), Shutdown::Unclean).unwrap();
}

#[test]
fn segments_that_the_log_has_removed_itself_are_not_missed() {
    let changes: [fn(&mut Log); 4] = [
        |log| log.delete_before(Offset(7)).unwrap(),
        |log| log.release_before(Offset(7)).unwrap(),
        |log| {
            log.truncate_to(Offset(4)).unwrap();
            log.append(&Vec::from_iter((20..30).map(|at| one(at, 0, 1))))
                .unwrap();
        },
        |log| {
            let left = log.begin_pass().unwrap();
            let step = log.begin_cleaning(&left).unwrap().unwrap();
            let cleaned = step.run(&BTreeSet::from([1]), &AtomicBool::new(false));
            log.finish_cleaning(cleaned.unwrap().unwrap()).unwrap();
        },
    ];
    for change in changes {
        let dir = tempfile::tempdir().unwrap();
        change(&mut listed(dir.path()));
        open(dir.path(), Shutdown::Unclean).unwrap();
    }
}
