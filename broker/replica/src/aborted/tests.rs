#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use super::*;

/// Transaction `n` spans the offsets from `10 n` to `10 n + 15`, so each overlaps its successor.
fn abort(n: i64) -> Abort {
    Abort {
        aborted: Aborted {
            producer_id: n,
            first_offset: Offset(10 * n),
            marker_offset: Offset(10 * n + 15),
        },
        stable_below: Offset(10 * n + 10),
    }
}

fn filled(directory: &Path, count: i64) -> AbortedIndex {
    let index = AbortedIndex::new(directory);
    (0..count).for_each(|n| index.extend(vec![abort(n)]));
    index
}

fn producers(index: &AbortedIndex, from: i64, upto: i64) -> Vec<i64> {
    let found = index.overlapping(Offset(from)..Offset(upto)).unwrap();
    found.iter().map(|aborted| aborted.producer_id).collect()
}

#[test]
fn a_search_finds_exactly_the_overlapping_entries_in_the_file_and_in_memory() {
    let directory = tempfile::tempdir().unwrap();
    let index = filled(directory.path(), 1000);
    assert!(index.read().recent.len() < 2 * RECENT);
    for from in (0..10_100).step_by(37) {
        for upto in [from + 1, from + 25, from + 3000] {
            let expected: Vec<i64> = (0..1000)
                .filter(|n| 10 * n < upto && 10 * n + 15 >= from)
                .collect();
            assert_eq!(producers(&index, from, upto), expected, "{from}..{upto}");
        }
    }
    assert_eq!(index.overlapping_cached(Offset(0)..Offset(10)), None);
    assert_eq!(
        index.overlapping_cached(Offset(9999)..Offset(10_100)),
        Some(vec![abort(999).aborted])
    );
}

#[test]
fn rewinding_stops_at_the_cut_and_at_damage() {
    let directory = tempfile::tempdir().unwrap();
    filled(directory.path(), 10).store().unwrap();
    let index = AbortedIndex::new(directory.path());
    assert_eq!(index.rewind(Offset(75)).unwrap(), Some(Offset(65)));
    assert_eq!(producers(&index, 50, 1000), [4, 5]);

    let file = File::options()
        .write(true)
        .open(directory.path().join(FILE))
        .unwrap();
    file.write_all_at(&[0; ENTRY_BYTES], position(2)).unwrap();
    assert!(index.overlapping(Offset(0)..Offset(1000)).is_err());
    assert_eq!(index.rewind(Offset(1000)).unwrap(), Some(Offset(25)));
}

#[test]
fn removed_entries_are_not_found_and_the_index_still_tells_its_reach() {
    let directory = tempfile::tempdir().unwrap();
    let index = filled(directory.path(), 300);
    index.remove(&[Offset(2985), Offset(3005)]).unwrap();
    index.trim(Offset(2970)).unwrap();
    assert_eq!(producers(&index, 0, 4000), [296, 298]);
    assert_eq!(index.rewind(Offset(4000)).unwrap(), Some(Offset(3005)));
    assert_eq!(producers(&index, 0, 4000), [296, 298]);
}

#[test]
fn an_index_that_is_being_rebuilt_answers_no_search() {
    let directory = tempfile::tempdir().unwrap();
    let index = filled(directory.path(), 3);
    assert!(index.begin_rebuild());
    index.rewind(Offset(0)).unwrap();
    assert!(index.reaches(Offset(0)));
    assert_eq!(index.overlapping_cached(Offset(0)..Offset(50)), None);
    assert!(index.overlapping(Offset(0)..Offset(50)).is_err());
    index.extend(vec![abort(0)]);
    index.end_rebuild();
    assert_eq!(producers(&index, 0, 50), [0]);
}
