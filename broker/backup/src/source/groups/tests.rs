use archive::Head;
use model::archive::{ManifestRef, ObjectName, PointRef};
use uuid::Uuid;

use super::*;

/// The plan for a log of term 2 with the entries `first_index..100`. A head and a manifest are each an end and an epoch.
fn planned(
    (first_index, bytes): (u64, u64),
    head: Option<(i64, i64)>,
    manifest: Option<(i64, i64)>,
) -> (i64, bool, bool) {
    let position = |(end, epoch)| Position {
        log: LogKey::Metadata,
        start: 0,
        end,
        epoch,
        state: Bytes::new(),
        has_base: true,
    };
    let whole = Covered {
        from: 0,
        continues: false,
        trusts_manifest: false,
    };
    let point = PointRef {
        number: 1,
        time_ms: 0,
    };
    let task = Task {
        position: position((100, 2)),
        head: head.map(|at| Head::after(None, &position(at), None, (whole, 1), point)),
        manifest: manifest.map(|(end, epoch)| ManifestRef {
            object: ObjectName {
                timeline: Uuid::nil(),
                deadline_ms: 0,
                id: Uuid::nil(),
            },
            start: 0,
            end,
            epoch,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        }),
        is_tiered: false,
    };
    let logged = Logged {
        first_index,
        bytes,
        snapshot: None,
        leads: true,
    };
    let term_at = |index| (index + 1 >= first_index).then_some(2);
    let covered = plan(&task, logged, term_at);
    (covered.from, covered.continues, covered.trusts_manifest)
}

#[test]
fn a_first_upload_is_left_to_a_base_unless_the_log_is_small_and_whole() {
    assert_eq!(planned((0, 10), None, None), (0, false, false));
    assert_eq!(planned((1, 10), None, None), (100, false, false));
    let large = (0, FIRST_PIECES_BYTES + 1);
    assert_eq!(planned(large, None, None), (100, false, false));
}

#[test]
fn pieces_begin_at_the_later_of_the_head_and_the_base() {
    let log = (40, u64::MAX);
    assert_eq!(planned(log, Some((40, 2)), Some((9, 1))), (40, true, true));
    assert_eq!(planned(log, Some((9, 1)), Some((60, 2))), (60, false, true));
}

#[test]
fn purged_entries_and_another_term_ask_for_a_base() {
    let log = (40, 10);
    assert_eq!(
        planned(log, Some((39, 2)), Some((9, 1))),
        (100, false, true)
    );
    assert_eq!(
        planned(log, Some((50, 1)), Some((45, 1))),
        (100, false, false)
    );
    assert_eq!(planned(log, Some((101, 2)), None), (100, false, false));
}
