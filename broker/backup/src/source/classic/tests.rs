use machine::metadata::command::Command;
use model::BrokerId;
use model::archive::{ObjectName, PointRef};
use uuid::Uuid;

use super::*;

const OBJECT: ObjectName = ObjectName {
    timeline: Uuid::nil(),
    deadline_ms: 0,
    id: Uuid::nil(),
};
const OWN: i64 = 1;
const FOREIGN: i64 = 2;
const LARGE: u64 = FIRST_PIECES_BYTES + 1;

fn position(unsettled: Range<u64>, end: i64, epoch: i64) -> Position {
    Position {
        log: LogKey::Classic(1),
        start: unsettled.start.cast_signed(),
        end,
        epoch,
        state: Live::from_iter(unsettled).encode(),
        has_base: false,
    }
}

fn head(unsettled: Range<u64>, end: i64, epoch: i64) -> Head {
    let covered = Covered {
        from: 0,
        continues: false,
        trusts_manifest: false,
    };
    let point = PointRef {
        number: 1,
        time_ms: 0,
    };
    let position = position(unsettled, end, epoch);
    Head::after(None, &position, None, (covered, 1), point)
}

/// The plan for a queue that ends at 100 and has the messages 20..90. A manifest is an end and an epoch.
fn planned(bytes: u64, head: Option<Head>, manifest: Option<(i64, i64)>) -> (i64, bool, bool) {
    let task = Task {
        position: position(20..90, 100, OWN),
        head,
        manifest: manifest.map(|(end, epoch)| ManifestRef {
            object: OBJECT,
            start: 0,
            end,
            epoch,
            bytes: 1,
            inherited: 0,
            waits_from: None,
        }),
        is_tiered: false,
    };
    let covered = plan(&task, &(20..90).collect(), bytes, |epoch, _| epoch == OWN);
    (covered.from, covered.continues, covered.trusts_manifest)
}

#[test]
fn only_a_large_queue_without_a_matching_head_is_left_to_slabs() {
    assert_eq!(planned(10, None, None), (20, false, false));
    assert_eq!(planned(LARGE, None, None), (100, false, false));
    let foreign = Some(head(0..50, 50, FOREIGN));
    let manifest = Some((30, FOREIGN));
    assert_eq!(planned(LARGE, foreign, manifest), (100, false, false));
    let drained = Some(head(0..10, 10, OWN));
    assert_eq!(planned(LARGE, drained, None), (20, false, false));
}

#[test]
fn pieces_begin_at_the_later_of_the_head_and_the_slabs() {
    let head = || Some(head(0..50, 50, OWN));
    assert_eq!(planned(LARGE, head(), Some((30, OWN))), (50, true, true));
    assert_eq!(planned(LARGE, head(), Some((70, OWN))), (70, false, true));
}

#[test]
fn a_settled_message_that_has_come_back_is_uploaded_again() {
    let head = Some(head(21..50, 50, OWN));
    assert_eq!(planned(10, head, None), (20, false, false));
}

#[test]
fn slabs_are_rewritten_when_most_is_garbage_or_many_are_small() {
    let slabs = |count, bytes| {
        let slab = Slab {
            object: OBJECT,
            from: 0,
            to: 1,
            epoch: OWN,
            max_time_ms: -1,
            bytes,
            waits_from: None,
            footer: archive::Extent {
                at: 0,
                len: 0,
                crc: 0,
            },
        };
        vec![slab; count]
    };
    assert!(!is_rewrite_due(&slabs(100, SLAB_BYTES), 50 * SLAB_BYTES));
    assert!(is_rewrite_due(&slabs(100, SLAB_BYTES), 49 * SLAB_BYTES));
    assert!(!is_rewrite_due(&slabs(24, 100), 0));
    assert!(is_rewrite_due(&slabs(25, 100), 2_500));
}

#[test]
fn a_layout_names_the_queue_whose_messages_are_in_no_chunk() {
    let mut image = Image::genesis();
    let declare = Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "invoices".to_owned(),
        quorum: false,
        home: BrokerId(1),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: machine::value::Table::new(),
    };
    image.apply(declare, 0, 1);
    let log = LogKey::Classic(image.vhosts["/"].queues["invoices"].id);
    let (dir, config) = (
        tempfile::tempdir().unwrap(),
        broker_queue::Config::default(),
    );
    let heads = [(log, head(3..5, 5, OWN))].into();
    let layout = layout(dir.path(), &config, &image, heads).unwrap();
    let refusal = layout.finish().unwrap_err().to_string();
    assert!(
        refusal.contains("2 messages of queue 'invoices'"),
        "{refusal}"
    );
}
