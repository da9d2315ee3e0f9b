#![allow(clippy::unwrap_used)]

use std::path::Path;

use commitlog::Shutdown;

use super::*;
use crate::testing::{message, text, transient};

fn config(dir: &Path) -> Config {
    Config {
        dir: dir.to_owned(),
        opened_after: Shutdown::Unclean,
        cache_bytes_max: 1 << 20,
        resources: commitlog::Resources::default(),
    }
}

/// With the positions and times of what it restores.
fn opened(dir: &Path) -> (Store, Vec<(u64, i64)>) {
    let (mut store, mut restored) = (Store::new(config(dir)), Vec::new());
    let queue = machine::queue::Config::new(machine::queue::Kind::Classic);
    let restore =
        |(of, _): (machine::queue::Message, _)| restored.push((of.position, of.enqueued_ms));
    store.open(&queue, restore).unwrap();
    (store, restored)
}

#[test]
fn a_copy_has_each_message_at_its_position_wherever_its_body_was() {
    let dir = tempfile::tempdir().unwrap();
    let (mut source, _) = opened(&dir.path().join("source"));
    source.put(10, (&transient("evicted")).into(), false, true);
    source.evict(usize::MAX);
    source.put(12, (&message("logged")).into(), true, false);
    source.put(13, (&transient("in memory")).into(), false, true);
    source.put(14, (&message("settled")).into(), true, true);
    source.begin_copy([0, 2, 3, 4].into_iter());
    source.put(15, (&message("later")).into(), true, true);

    let mut copy = Inbound::new(config(&dir.path().join("target"))).unwrap();
    while !source.is_copied() {
        let part = source.copy_out(99, 1).unwrap();
        assert_eq!(part.messages.len(), 1);
        copy.append(part).unwrap();
    }
    copy.finish([0, 2, 3, 5].into_iter(), source.marks())
        .unwrap();
    let mut target = copy.into_store();
    for (position, body) in [
        (0, "evicted"),
        (2, "logged"),
        (3, "in memory"),
        (5, "later"),
    ] {
        assert_eq!(text(&target.get(position).unwrap().unwrap()), body);
    }
    target.close().unwrap();
    assert_eq!(opened(&dir.path().join("target")).1, [(2, 12), (5, 15)]);
}

#[test]
fn a_copy_that_lacks_a_message_is_not_finished() {
    let dir = tempfile::tempdir().unwrap();
    let mut copy = Inbound::new(config(&dir.path().join("target"))).unwrap();
    let finished = copy.finish([7].into_iter(), Marks::default());
    assert!(matches!(finished, Err(Error::Incomplete(1))));
}

#[test]
fn the_copy_of_a_busy_queue_forgets_what_was_settled_meanwhile() {
    let dir = tempfile::tempdir().unwrap();
    let mut copy = Inbound::new(config(dir.path())).unwrap();
    let large = Packed::from(&message(&"x".repeat(SEGMENT_BYTES as usize / 3)));
    let small = Packed::from(&message("x"));
    // The last part is one batch, and the log begins in the middle of it.
    for first in (0..18).step_by(3) {
        let messages = (first..).zip([&small, &small, &large]);
        let messages = messages.map(|(position, message)| Copied {
            position,
            time_ms: 1,
            message: message.clone(),
        });
        let part = Part {
            messages: messages.collect(),
            needed_from: first + 1,
        };
        copy.append(part).unwrap();
    }
    let marks = Marks {
        next: 18,
        ..Marks::default()
    };
    copy.finish([16].into_iter(), marks).unwrap();
    copy.into_store().close().unwrap();
    let files = std::fs::read_dir(dir.path()).unwrap().flatten();
    let bytes: u64 = files.map(|file| file.metadata().unwrap().len()).sum();
    assert!(bytes < SEGMENT_BYTES, "{bytes}");
    assert_eq!(opened(dir.path()).1, [(16, 1)]);
}
