use super::*;

const MIB: u64 = 1 << 20;

/// A quiet member with that many messages of 1 MiB.
fn member(messages: u64, stored_mib: u64, releasable_mib: u64, log_mib: u64) -> Holdings {
    Holdings {
        volume: Volume {
            messages,
            bytes: messages * MIB,
        },
        raft: Footprint {
            log_bytes: log_mib * MIB,
            is_snapshot_old: true,
            ..Footprint::default()
        },
        bodies: Usage {
            stored_bytes: stored_mib * MIB,
            releasable_bytes: releasable_mib * MIB,
            ..Usage::default()
        },
        ..Holdings::default()
    }
}

#[test]
fn a_backlog_is_left_alone_with_the_entries_that_a_restarting_member_needs() {
    assert_eq!(member(800, 800, 0, 80).plan(), Plan::default());
}

#[test]
fn a_drained_shard_frees_its_files_and_its_entries_without_a_pass() {
    let expected = Plan {
        takes_snapshot: true,
        frees_bodies: true,
        cleans_bodies: false,
        kept_log_bytes: Some(MIB),
    };
    assert_eq!(member(0, 800, 800, 80).plan(), expected);
    assert_eq!(member(0, 0, 0, 1).plan(), Plan::default());
}

#[test]
fn one_old_message_before_settled_ones_causes_a_pass() {
    assert!(member(1, 100, 0, 0).plan().cleans_bodies);
}

#[test]
fn a_busy_shard_is_left_to_its_regular_snapshots() {
    let busy = Holdings {
        written_bytes: 100 * MIB,
        ..member(1, 100, 0, 80)
    };
    assert_eq!(busy.plan(), Plan::default());
}

#[test]
fn a_large_ledger_keeps_the_entries() {
    let with_ledger = Holdings {
        receipts: 10_000_000,
        ..member(0, 0, 0, 80)
    };
    assert_eq!(with_ledger.plan(), Plan::default());
}

#[test]
fn a_snapshot_is_taken_only_if_it_can_tell_more_than_the_last() {
    let mut pinned = member(1, 100, 0, 0);
    pinned.raft.is_snapshot_old = false;
    assert!(pinned.plan().takes_snapshot, "after a restart");
    (pinned.bodies.knows_needs, pinned.bodies.knows_positions) = (true, true);
    assert!(pinned.plan().frees_bodies && !pinned.plan().takes_snapshot);
    (pinned.raft.is_snapshot_old, pinned.bodies.is_being_sent) = (true, true);
    assert!(pinned.plan().frees_bodies && !pinned.plan().takes_snapshot);
}

#[test]
fn a_body_log_that_could_not_be_opened_is_freed_without_a_new_body() {
    use crate::links::Links;
    use crate::message::Message;
    use crate::quorum::body_log::Shelving;
    use crate::quorum::body_log::reclaim::Needs;

    let parent = tempfile::tempdir().unwrap();
    let (dir, aside) = (parent.path().join("bodies"), parent.path().join("aside"));
    let log = BodyLog::new(dir.clone());
    let shelving = Shelving {
        generation: log.generation(),
        bodies: vec![(0, (&Message::default()).into())],
        reach: 1,
    };
    log.append(&shelving).unwrap();
    std::fs::rename(&dir, &aside).unwrap();
    std::fs::write(&dir, "").unwrap();
    assert!(log.open(1).is_err() && !log.reopen());
    std::fs::remove_file(&dir).unwrap();
    std::fs::rename(&aside, &dir).unwrap();

    assert!(log.reopen() && log.usage(1).releasable_bytes > 0);
    let needs = Needs {
        first: 1,
        next: 1,
        listed: None,
    };
    log.snapshot_written(log.generation(), needs);
    log.snapshot_ended(true);
    let links = Links::new(model::BrokerId(1), crate::Config::default(), None);
    log.reclaim(&CleaningPace::new(&links)).unwrap();
    assert_eq!(log.usage(1).stored_bytes, 0);
}
