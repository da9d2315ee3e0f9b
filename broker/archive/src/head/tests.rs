use model::archive::ObjectName;
use uuid::Uuid;

use super::*;

fn point(number: u64) -> PointRef {
    let time_ms = number as i64 * 10_000;
    PointRef { number, time_ms }
}

fn at(start: i64, end: i64) -> Position {
    Position {
        log: LogKey::Classic(1),
        start,
        end,
        epoch: 0,
        state: Bytes::new(),
        has_base: false,
    }
}

fn slabs(start: i64, end: i64) -> Option<ManifestRef> {
    let object = ObjectName {
        timeline: Uuid::nil(),
        deadline_ms: end,
        id: Uuid::nil(),
    };
    Some(ManifestRef {
        object,
        start,
        end,
        epoch: 0,
        bytes: 1,
        inherited: 0,
        waits_from: None,
    })
}

fn pieces(from: i64, continues: bool, bytes: u64) -> (Covered, u64) {
    let covered = Covered {
        from,
        continues,
        trusts_manifest: true,
    };
    (covered, bytes)
}

#[test]
fn pieces_add_up_from_the_first_point() {
    let first = Head::after(None, &at(0, 5), None, pieces(0, false, 50), point(1));
    let second = Head::after(Some(&first), &at(0, 9), None, pieces(5, true, 40), point(2));
    assert_eq!((second.from, second.since), (0, Some(point(1))));
    assert_eq!((second.bytes, second.wanted), (90, None));
    assert!(second.is_complete());
}

#[test]
fn a_log_that_is_left_to_slabs_is_incomplete_until_they_reach_its_pieces() {
    let first = Head::after(None, &at(0, 100), None, pieces(100, false, 0), point(1));
    assert!(!first.is_complete());
    assert_eq!(first.wanted.map(|wanted| wanted.end), Some(100));

    let more = pieces(100, true, 10);
    let second = Head::after(Some(&first), &at(0, 110), slabs(0, 60), more, point(2));
    assert!(!second.is_complete());

    let more = pieces(110, true, 10);
    let third = Head::after(Some(&second), &at(0, 120), slabs(0, 105), more, point(3));
    assert!(third.is_complete());
    assert_eq!((third.from, third.bytes, third.wanted), (100, 20, None));
    assert_eq!(third.since.map(|since| since.number), Some(2));
    assert_eq!(third.base(), slabs(0, 105));
}

#[test]
fn an_idle_log_needs_no_point_once_its_old_pieces_are_in_slabs() {
    let first = Head::after(None, &at(0, 5), None, pieces(0, false, 50), point(1));
    assert_eq!(first.unchanged(&at(0, 5), point(360)), first);
    let old = first.unchanged(&at(0, 5), point(361));
    assert!(old.wanted.is_some());

    assert!(old.differs(&at(0, 5), slabs(0, 5)));
    let nothing = pieces(5, true, 0);
    let shelved = Head::after(Some(&old), &at(0, 5), slabs(0, 5), nothing, point(362));
    assert_eq!((shelved.since, shelved.wanted), (None, None));
    assert!(shelved.is_complete());
    assert_eq!(shelved.unchanged(&at(0, 5), point(9_000)), shelved);
}

#[test]
fn a_diverged_log_uses_neither_its_old_pieces_nor_its_manifest() {
    let first = Head::after(
        None,
        &at(0, 50),
        slabs(0, 40),
        pieces(40, false, 9),
        point(1),
    );
    let covered = Covered {
        from: 30,
        continues: false,
        trusts_manifest: false,
    };
    let second = Head::after(
        Some(&first),
        &at(0, 30),
        slabs(0, 40),
        (covered, 0),
        point(2),
    );
    assert_eq!((second.manifest, second.since), (None, None));
    assert!(!second.is_complete());
}

#[test]
fn a_drained_queue_needs_no_earlier_point() {
    let first = Head::after(None, &at(0, 5), None, pieces(0, false, 50), point(1));
    let drained = first.unchanged(&at(5, 5), point(2));
    assert_eq!((drained.since, drained.bytes), (None, 0));
    assert!(drained.is_complete());
}

#[test]
fn a_topic_that_is_no_longer_excluded_is_incomplete() {
    let excluded = at(0, 50).emptied();
    let first = Head::after(None, &excluded, None, pieces(50, false, 0), point(1));
    assert!(first.is_complete());
    assert!(!first.unchanged(&at(0, 50), point(2)).is_complete());
}

#[test]
fn slabs_that_begin_behind_the_start_do_not_complete_a_log() {
    let head = Head::after(
        None,
        &at(0, 50),
        slabs(10, 50),
        pieces(50, false, 0),
        point(1),
    );
    assert!(!head.is_complete());
}

#[test]
fn slabs_that_begin_behind_the_start_replace_no_piece() {
    let large = pieces(0, false, PIECES_BYTES);
    let first = Head::after(None, &at(0, 50), None, large, point(1));
    let nothing = pieces(50, true, 0);
    let second = Head::after(Some(&first), &at(0, 50), slabs(10, 50), nothing, point(2));
    assert_eq!((second.since, second.base()), (Some(point(1)), None));
    assert!(second.is_complete());
}

#[test]
fn a_point_needs_the_slabs_that_a_restore_leaves_in_the_store() {
    let first = Head::after(None, &at(0, 50), None, pieces(0, false, 500), point(1));
    let more = pieces(50, true, 100);
    let second = Head::after(Some(&first), &at(0, 60), slabs(0, 20), more, point(2));
    assert_eq!((second.prefix(), second.base()), (slabs(0, 20), None));
    let tiered = second.tiered();
    assert_eq!(tiered.base(), slabs(0, 20));
    assert!(tiered.is_complete());
    assert!(!tiered.reads_piece(0, 20) && tiered.reads_piece(10, 50));
}

#[test]
fn slabs_never_make_a_log_need_an_earlier_point() {
    let first = Head::after(None, &at(0, 100), None, pieces(100, false, 0), point(1));
    let more = pieces(100, true, 10);
    let later = Head::after(Some(&first), &at(0, 110), None, more, point(20));
    let nothing = pieces(110, true, 0);
    let last = Head::after(Some(&later), &at(0, 110), slabs(0, 100), nothing, point(30));
    assert_eq!(last.since, Some(point(20)));
}

#[test]
fn pieces_behind_a_hole_do_not_continue_a_log() {
    let first = Head::after(None, &at(0, 5), None, pieces(0, false, 50), point(1));
    let second = Head::after(Some(&first), &at(0, 9), None, pieces(7, true, 20), point(2));
    assert!(!second.is_complete());
}
