use super::*;

const KEY: KeyHash = [0, 0];

fn producer(id: i64) -> Producer {
    Producer { id, epoch: 0 }
}

fn judge(table: &Table, key: KeyHash, version: i64) -> VersionCheck {
    table.judge(&Offered(vec![(key, version)]), None, false)
}

fn is_at(table: &Table, key: KeyHash, version: i64) -> bool {
    matches!(judge(table, key, version - 1), VersionCheck::Fails(_))
        && judge(table, key, version) == VersionCheck::Passes
}

#[test]
fn the_last_committed_record_counts_in_any_order_of_markers() {
    for (markers, expected) in [
        ([(1, true), (2, true)], 9),
        ([(2, true), (1, true)], 9),
        ([(2, false), (1, true)], 8),
        ([(1, true), (2, false)], 8),
        ([(1, false), (2, false)], 7),
    ] {
        let mut table = Table::default();
        table.note_committed(KEY, 7);
        table.note_undecided((producer(1), Offset(1)), KEY, 8);
        table.note_undecided((producer(2), Offset(2)), KEY, 9);
        for (id, is_commit) in markers {
            assert!(table.decide(id, is_commit));
        }
        assert!(is_at(&table, KEY, expected), "{markers:?}");
        assert!(table.undecided.is_empty() && table.open.is_empty());
    }
}

#[test]
fn the_next_epoch_of_a_producer_waits_for_the_marker_of_the_last() {
    let mut table = Table::default();
    table.note_undecided((producer(1), Offset(0)), KEY, 9);
    let next = Some(Producer { id: 1, epoch: 1 });
    let verdict = table.judge(&Offered(vec![(KEY, 8)]), next, false);
    assert_eq!(verdict, VersionCheck::AwaitsMarker);
}

#[test]
fn an_older_record_replaces_only_an_older_one() {
    let (mut table, other) = (Table::default(), [1, 1]);
    table.note_committed(KEY, 5);
    for version in [8, 9] {
        table.note_older(KEY, version);
        table.note_older(other, version);
    }
    let verdict = table.judge(&Offered(vec![(other, 9)]), None, true);
    assert_eq!(verdict, VersionCheck::AwaitsOlder);
    table.end_older();
    assert!(is_at(&table, KEY, 5) && is_at(&table, other, 9));
}

#[test]
fn a_huge_transaction_is_bounded_and_its_abort_asks_for_a_new_table() {
    let last = UNDECIDED_MAX as u64;
    for is_commit in [true, false] {
        let mut table = Table::default();
        for key in 0..=last {
            table.note_undecided((producer(1), Offset(0)), [key, 0], 9);
        }
        assert_eq!(table.undecided.len(), UNDECIDED_MAX);
        assert_eq!(judge(&table, [last, 0], 8), VersionCheck::AwaitsMarker);
        assert_eq!(table.decide(1, is_commit), is_commit);
        assert!(!is_commit || (is_at(&table, KEY, 9) && is_at(&table, [last, 0], 9)));
    }
}
