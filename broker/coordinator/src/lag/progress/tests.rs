use model::Offset;

use super::*;

fn log(start: i64, end: i64, written_ms: Option<i64>) -> Position {
    Position {
        held_back: None,
        retention: Default::default(),
        start: Some(Offset(start)),
        end: Offset(end),
        written_ms,
    }
}

/// Applies measurements of (committed offset, log), the first at 10,000 ms and then one each second.
fn after(measurements: &[(i64, Position)]) -> (Option<i64>, i64) {
    let mut progress = Progress::default();
    for ((committed, position), second) in measurements.iter().zip(10..) {
        progress.observe(*committed, *position, second * 1000);
    }
    (progress.behind_since_ms, progress.lost)
}

#[test]
fn a_deleted_record_keeps_the_time_that_it_had() {
    let dated = (4, log(0, 10, Some(500)));
    assert_eq!(after(&[dated]), (Some(500), 0));
    assert_eq!(after(&[dated, (4, log(7, 10, Some(900)))]), (Some(500), 3));
    assert_eq!(after(&[dated, (4, log(10, 10, None))]), (Some(500), 6));
}

#[test]
fn a_record_that_was_deleted_undated_is_as_old_as_the_oldest_one_left() {
    assert_eq!(after(&[(4, log(7, 10, Some(900)))]), (Some(900), 3));
}

#[test]
fn in_an_empty_log_the_age_counts_from_the_first_measurement() {
    let empty = (4, log(10, 10, None));
    assert_eq!(after(&[empty, empty, empty]), (Some(10_000), 6));
}

#[test]
fn a_new_commit_forgets_the_time_and_keeps_the_count() {
    let overtaken = (4, log(7, 10, Some(900)));
    assert_eq!(
        after(&[overtaken, (8, log(7, 10, Some(950)))]),
        (Some(950), 3)
    );
    let again = (8, log(10, 12, Some(990)));
    assert_eq!(after(&[overtaken, again]), (Some(990), 5));
}

#[test]
fn records_that_were_committed_before_their_deletion_are_not_lost() {
    let in_time = (7, log(7, 10, Some(900)));
    assert_eq!(after(&[in_time]).1, 0);
    let rewound = (0, log(7, 10, Some(900)));
    assert_eq!(after(&[in_time, rewound]).1, 0);
}

#[test]
fn a_new_leader_whose_log_starts_earlier_causes_no_second_count() {
    let at = |start| (4, log(start, 10, Some(900)));
    assert_eq!(after(&[at(7), at(5), at(7)]).1, 3);
}

#[test]
fn a_negative_commit_loses_nothing() {
    assert_eq!(after(&[(-1, log(7, 10, Some(900)))]), (Some(900), 0));
}

#[test]
fn a_leader_that_does_not_report_its_start_changes_no_count() {
    let older_build = Position {
        start: None,
        ..log(0, 10, Some(900))
    };
    let overtaken = (4, log(7, 10, Some(900)));
    assert_eq!(after(&[overtaken, (4, older_build), overtaken]).1, 3);
}
