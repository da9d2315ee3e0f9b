use machine::metadata::image::{Queue, QueueKind};
use model::BrokerId;

use super::*;

fn to(ids: std::ops::Range<u64>) -> Routed {
    let queue = |id| Queue {
        vhost: "/".into(),
        name: "q".into(),
        id,
        kind: QueueKind::Classic { home: BrokerId(0) },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    };
    Routed {
        queues: ids.map(queue).map(Arc::new).collect(),
        ..Routed::default()
    }
}

fn enabled() -> (PublishCounts, PublishTally) {
    let counts = PublishCounts::default();
    counts.enable();
    let tally = counts.tally(&"/".into());
    (counts, tally)
}

#[test]
fn each_publish_is_added_once() {
    let (counts, mut tally) = enabled();
    tally.count("x", &to(0..2), false, 5);
    tally.flush();
    tally.count("x", &to(1..2), false, 2);
    tally.count("x", &Routed::default(), true, 1);
    drop(tally);
    let (_, total) = counts.totals().pop_first().unwrap();
    assert_eq!((total.published, total.unroutable), (8, 1));
    assert_eq!(
        BTreeMap::from_iter(total.queues()),
        BTreeMap::from([(0, 5), (1, 7)])
    );
}

#[test]
fn a_full_table_has_room_again_after_deletions() {
    let (counts, mut tally) = enabled();
    tally.count("deleted", &to(0..1), false, 1);
    tally.flush();
    tally.count("amq.direct", &to(0..60_000), false, 1);
    tally.count("amq.topic", &to(0..1), false, 1);
    tally.flush();
    assert!(counts.is_full());
    assert_eq!(counts.totals().len(), 2);

    let mut image = Image::genesis();
    image.next_queue_id = 60_000;
    counts.forget_deleted(&image);
    assert!(!counts.is_full());
    let totals = counts.totals();
    let left: Vec<_> = totals
        .iter()
        .map(|((_, name), total)| (&**name, total.queues().count()))
        .collect();
    assert_eq!(left, [("amq.direct", 0)]);
}
