#![allow(clippy::unwrap_used)]

use machine::replica::needs::Room;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use machine::replica::{Ack, Admission, Membership, Rules};
use model::archive::ObjectName;
use model::batch::{Batch, Builder};
use model::{BrokerId, Epoch, TopicId, TopicPartition};
use uuid::Uuid;

use machine::replica::producers::Producers;

use super::*;
use crate::{Answer, Opening, Timing, Watermarks};

pub(crate) const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: 1000,
    synced_only: false,
};

pub(crate) fn led_by(leader: i32, epoch: i32) -> Membership {
    Membership {
        leader: Some(BrokerId(leader)),
        leader_epoch: Epoch(epoch),
        partition_epoch: epoch,
        replicas: vec![BrokerId(1), BrokerId(2)],
        in_sync: vec![BrokerId(leader)],
        ..Membership::default()
    }
}

/// Broker 2 follows broker 1 in epoch 3. Each batch gets a segment of its own.
pub(crate) fn follower(directory: &Path) -> Local {
    let opening = Opening {
        this: BrokerId(2),
        partition: TopicPartition {
            topic: TopicId::default(),
            partition: 0,
        },
        directory: directory.join("log"),
        membership: &led_by(1, 3),
        rules: RULES,
        log: commitlog::Config {
            segment_bytes: batch(0).len() as u64,
            retention_bytes: Some(0),
            ..commitlog::Config::default()
        },
        timing: Timing {
            sync_ms: 100,
            sync_bytes: 1 << 20,
            sync_timeout_ms: 10_000,
        },
        watermarks: Arc::new(Watermarks::load(directory)),
        damaged: false,
        wall_ms: 0,
    };
    let mut local = opening.open().unwrap();
    local.assign(led_by(1, 3), RULES, None, 0);
    local
}

/// The one record of the producer whose id is its offset.
fn batch(offset: i64) -> Bytes {
    let builder = Builder::new(Offset(offset)).leader_epoch(Epoch(3));
    let mut builder = builder.producer(offset, 0, 0);
    builder.push(7, None, None);
    builder.build().unwrap()
}

/// A follower with the offsets below 6.
fn filled(directory: &Path, high_watermark: i64) -> Local {
    let mut local = follower(directory);
    for offset in 0..6 {
        let answer = Answer::Records {
            from: Offset(offset),
            high_watermark: Offset(high_watermark),
            log_start: Offset(0),
            batches: vec![batch(offset)],
            gaps: Default::default(),
        };
        assert!(local.fetched(Epoch(3), answer, 0).0);
    }
    local
}

pub(crate) fn tier(start: i64, end: i64, epoch: i64) -> Option<Tier> {
    let manifest = ManifestRef {
        object: ObjectName {
            timeline: Uuid::nil(),
            deadline_ms: 0,
            id: Uuid::nil(),
        },
        start: 0,
        end,
        epoch,
        bytes: 0,
        inherited: 0,
        waits_from: None,
    };
    Some(Tier {
        start: Offset(start),
        manifest: (end > start).then_some(manifest),
    })
}

pub(crate) fn waiting_from(offset: i64, mut tier: Option<Tier>) -> Option<Tier> {
    tier.as_mut()?.manifest.as_mut()?.waits_from = Some(offset);
    tier
}

pub(crate) fn range(local: &Local) -> (i64, i64) {
    (local.log().start_offset().0, local.log().end_offset().0)
}

#[test]
fn a_replica_deletes_only_committed_records_that_the_store_has() {
    for (stored, high_watermark, start) in [
        (tier(0, 0, 3), 6, 0),
        (tier(0, 4, 3), 6, 4),
        (tier(0, 4, 3), 2, 2),
        (tier(0, 6, 3), 6, 6),
        (tier(0, 4, 2), 6, 0),
        (tier(0, 7, 3), 6, 0),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let mut local = filled(directory.path(), high_watermark);
        local.set_tier(stored);
        local.sweep(0, 0, 0);
        local
            .offload(Retention::NOTHING, &local.needs(Room::Enough), 0)
            .unwrap();
        assert_eq!(range(&local), (start, 6), "{stored:?}");
        assert_eq!(local.log_start(), Offset(0));
    }
}

#[test]
fn a_replica_keeps_the_records_whose_release_the_store_lacks() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = filled(directory.path(), 6);
    local.set_tier(waiting_from(2, tier(0, 5, 3)));
    local
        .offload(Retention::NOTHING, &local.needs(Room::Enough), 0)
        .unwrap();
    assert_eq!(range(&local), (2, 6));
}

#[test]
fn records_below_the_start_of_the_tier_go_within_local_retention() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = filled(directory.path(), 6);
    local.set_tier(tier(2, 5, 3));
    local
        .offload(Retention::default(), &local.needs(Room::Enough), 0)
        .unwrap();
    assert_eq!(range(&local), (2, 6));
}

#[test]
fn the_active_segment_is_closed_only_if_the_store_has_all_others() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = filled(directory.path(), 6);
    let retention = Retention {
        ms: Some(10),
        bytes: None,
    };
    for (stored, wall_ms, active, due) in [(4, 18, 5, 6), (5, 17, 5, 0), (5, 18, 6, 6)] {
        local.set_tier(tier(0, stored, 3));
        let found = local.prepare_offload(retention, wall_ms).unwrap();
        assert_eq!((local.log().active_base().0, found.0), (active, due));
    }
}

#[test]
fn a_new_leader_continues_the_log_of_the_store() {
    for (stored, kept) in [
        (tier(0, 4, 3), (0, 6)),
        (tier(0, 9, 3), (9, 9)),
        (tier(0, 4, 4), (4, 4)),
        (tier(8, 0, 3), (8, 8)),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let mut local = filled(directory.path(), 1);
        local.set_tier(stored);
        local.assign(led_by(2, 5), RULES, None, 0);
        assert_eq!(range(&local), kept, "{stored:?}");
        local.inherit(Producers::default(), Offset(kept.0));
        let next = Batch::parse(&batch(50)).unwrap();
        let admission = local.admit(next, Ack::Leader, 0, 0, 0);
        assert!(
            matches!(admission, Admission::Write { base_offset, .. } if base_offset.0 == kept.1)
        );
        local.write(0);
        // A consumer of the tiered records sees no truncation.
        let (_, end) = crate::epoch_end(local.reader(), Epoch(5), Epoch(3));
        assert_eq!(end.0, kept.1);
    }
}

#[test]
fn a_replica_that_started_over_asks_for_its_producers_until_it_has_stored_them() {
    let directory = tempfile::tempdir().unwrap();
    let reopen = |local: Local| {
        if let Some(producers) = local.prepare_close() {
            producers.put(false);
        }
        local.close().unwrap();
        let mut local = follower(directory.path());
        local.set_tier(tier(0, 6, 3));
        local
    };
    let mut local = follower(directory.path());
    local.set_tier(tier(0, 6, 3));
    let (from, start) = (Offset(0), Offset(4));
    assert!(local.fetched(Epoch(3), Answer::Reset { from, start }, 0).0);
    let mut local = reopen(local);
    assert_eq!(local.lacks_producers().map(|(_, below)| below), Some(start));

    let mut older = Producers::default();
    for offset in 2..6 {
        older.observe(&Batch::parse(&batch(offset)).unwrap().header);
    }
    local.inherit(older, start);
    let local = reopen(local);
    assert_eq!(local.lacks_producers(), None);
    let known = local.machine().producers().active().map(|known| known.id);
    assert_eq!(Vec::from_iter(known), [2, 3]);
}

#[test]
fn a_follower_forgets_the_producers_of_a_tail_that_its_leader_cannot_compare() {
    // The tail is of epoch 3, so the leader of that epoch has sent it.
    for (epoch, high_watermark, producers, lacks_below) in
        [(4, 2, 0, Some(Offset(6))), (4, 6, 6, None), (3, 2, 6, None)]
    {
        let directory = tempfile::tempdir().unwrap();
        let mut local = filled(directory.path(), high_watermark);
        local.assign(led_by(1, epoch), RULES, None, 0);
        local.set_tier(tier(0, 6, 4));
        let answer = Answer::Records {
            from: Offset(6),
            high_watermark: Offset(6),
            log_start: Offset(6),
            batches: Vec::new(),
            gaps: Default::default(),
        };
        assert!(local.fetched(Epoch(epoch), answer, 0).0);
        assert_eq!(range(&local), (6, 6));
        assert_eq!(local.machine().producers().active().count(), producers);
        assert_eq!(local.lacks_producers().map(|of| of.1), lacks_below);
    }
}

#[test]
fn the_producers_of_batches_that_retention_has_deleted_survive_a_crash() {
    let directory = tempfile::tempdir().unwrap();
    let mut local = filled(directory.path(), 6);
    local.sweep(0, 0, 0);
    assert!(local.log.start_offset() > Offset(0));
    let files = local.directory.clone();
    drop(local);
    // A power loss may take these two, which are not synced.
    for file in ["producers", "producers-before"] {
        let _missing = std::fs::remove_file(files.join(file));
    }
    assert_eq!(follower(directory.path()).machine.producers().len(), 6);
}
