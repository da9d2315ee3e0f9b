use super::*;

fn at(offset: u64) -> Position {
    Position { file: 1, offset }
}

/// Each life as its token and the log's end at its start. The epoch is the token's last two digits.
fn history(lives: &[(u64, u64)], end: u64) -> History {
    let mut history = History {
        end: at(end),
        ..History::default()
    };
    for &(token, from) in lives {
        history.begin(Life {
            token,
            epoch: (token % 100).cast_signed(),
            from: at(from),
        });
    }
    history
}

fn seen(history: &History) -> Seen {
    let mut seen = Seen::default();
    seen.update(history);
    seen
}

#[test]
fn a_directory_is_compared_with_its_last_known_state() {
    let seen = seen(&history(&[(1, 0), (2, 10)], 20));
    for (lives, end, course) in [
        (&[(1, 0), (2, 10)][..], 20, Course::Continues),
        (&[(1, 0), (2, 10), (3, 25)], 30, Course::Continues),
        (&[(1, 0), (2, 10)], 19, Course::WentBack),
        (&[(1, 0)], 10, Course::WentBack),
        (&[], 10, Course::WentBack),
        (&[(1, 0), (2, 10), (3, 19)], 99, Course::Forked),
        (&[(1, 0), (102, 10)], 99, Course::Forked),
    ] {
        assert_eq!(seen.course(&history(lives, end)), course, "{lives:?} {end}");
    }
}

#[test]
fn lives_that_one_side_has_dropped_are_no_fork() {
    let lives: Vec<_> = (1..50).map(|n| (n, n * 10)).collect();
    let (early, late) = (history(&lives[..2], 25), history(&lives, 500));
    assert_eq!(seen(&early).course(&late), Course::Continues);
    assert_eq!(seen(&late).course(&early), Course::WentBack);
}

#[test]
fn a_damaged_record_is_judged_by_the_log_alone() {
    let seen = seen(&history(&[(1, 0)], 20));
    let damaged = |end| History {
        is_cut: true,
        ..history(&[], end)
    };
    assert_eq!(seen.course(&damaged(20)), Course::Continues);
    assert_eq!(seen.course(&damaged(19)), Course::WentBack);
}

#[test]
fn a_directory_is_outdated_once_its_successor_has_registered() {
    let old = history(&[(1, 0)], 20);
    let new = History {
        incarnation: Uuid::from_u128(2),
        ..history(&[(2, 0)], 5)
    };
    let mut seen = seen(&old);
    assert_eq!(seen.course(&new), Course::Continues);
    assert_eq!(seen.course(&old), Course::Continues);
    seen.update(&new);
    assert_eq!(seen.course(&old), Course::WentBack);
}
