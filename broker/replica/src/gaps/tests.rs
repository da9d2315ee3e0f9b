#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use commitlog::{Codec, Means, Policy};
use machine::replica::needs::Room;
use machine::replica::{Ack, Membership, Position, Rules};
use model::batch::{self, txn::Marker, txn::Producer};
use model::{BrokerId, TopicId, TopicPartition};
use tempfile::TempDir;

use super::*;
use crate::{Answer, Looked, Opening, Source, Standing, Timing, Watermarks};

const TOMBSTONES_MS: i64 = 100;
/// Also the time for which a purge waits for an absent replica.
const LAG_MAX_MS: i64 = 1000;
const RULES: Rules = Rules {
    in_sync_min: 1,
    lag_max_ms: LAG_MAX_MS,
    synced_only: false,
};

struct Plain;

impl Codec for Plain {
    fn inflate(&self, batch: &Batch) -> io::Result<Bytes> {
        Ok(batch.payload())
    }

    fn deflate(&self, _: u8, _: &[u8]) -> io::Result<Bytes> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// One of the replicas 1, 2 and 3. Each batch gets a segment of its own.
struct Node {
    local: Local,
    directory: TempDir,
}

fn led_by(leader: i32, epoch: i32) -> Membership {
    Membership {
        leader: Some(BrokerId(leader)),
        leader_epoch: Epoch(epoch),
        partition_epoch: epoch,
        replicas: [1, 2, 3].map(BrokerId).into(),
        in_sync: vec![BrokerId(leader)],
        ..Membership::default()
    }
}

impl Node {
    fn new(id: i32) -> Self {
        Self::open(BrokerId(id), tempfile::tempdir().unwrap(), led_by(1, 0))
    }

    fn open(this: BrokerId, directory: TempDir, membership: Membership) -> Self {
        let opening = Opening {
            this,
            partition: TopicPartition {
                topic: TopicId::default(),
                partition: 0,
            },
            directory: directory.path().join("log"),
            membership: &membership,
            rules: RULES,
            log: commitlog::Config {
                segment_bytes: 1,
                retention_ms: None,
                compaction: Some(Policy {
                    dirty_ratio_min: 0.0,
                    lag_min_ms: 0,
                    lag_max_ms: i64::MAX,
                    tombstones_ms: TOMBSTONES_MS,
                }),
                ..commitlog::Config::default()
            },
            timing: Timing {
                sync_ms: i64::MAX / 2,
                sync_bytes: u64::MAX,
                sync_timeout_ms: 10_000,
            },
            watermarks: Arc::new(Watermarks::load(directory.path())),
            damaged: false,
            wall_ms: 0,
        };
        let mut local = opening.open().unwrap();
        local.assign(membership, RULES, None, 0);
        Self { local, directory }
    }

    /// As after `kill -9`. The named files of the log are lost.
    fn restart(self, without: &[&str]) -> Self {
        let (this, membership) = (self.local.this, self.local.machine.membership().clone());
        drop(self.local);
        for name in without {
            std::fs::remove_file(self.directory.path().join("log").join(name)).unwrap();
        }
        Self::open(this, self.directory, membership)
    }

    fn assign(&mut self, membership: Membership) {
        self.local.assign(membership, RULES, None, 0);
    }

    fn put(&mut self, key: &str, value: Option<&str>) {
        let mut builder = Builder::default();
        builder.push(1, Some(key.as_bytes()), value.map(str::as_bytes));
        let batch = Batch::parse(&builder.build().unwrap()).unwrap();
        self.local.admit(batch, Ack::Written, 0, i64::MAX, 0);
        self.local.write(0);
    }

    /// Writes two batches, so that the log has a closed segment to compact.
    fn go_on(&mut self) {
        self.put("filler", Some("1"));
        self.put("filler", Some("2"));
    }

    fn compact(&mut self, room: Room, now_ms: i64) {
        let local = &mut self.local;
        local.log.sync().unwrap();
        let task = local.begin_compaction_for(local.needs(room), now_ms, now_ms);
        let task = task.unwrap().unwrap();
        let means = Means {
            codec: &Plain,
            keys_bytes_max: 1 << 16,
            producers: task.producers.into_iter().collect(),
            aborted: &|range| task.aborted.overlapping(range),
            stop: &AtomicBool::new(false),
            pace: &|_| (),
        };
        let done = task.compaction.run(&means).unwrap().unwrap();
        local.aborted.remove(done.removed_aborts()).unwrap();
        local.log.finish_compaction(done).unwrap();
    }

    /// A leader writes and compacts at each of these times.
    fn compact_at(&mut self, room: Room, times_ms: &[i64]) {
        for now_ms in times_ms {
            self.go_on();
            self.compact(room, *now_ms);
        }
    }

    /// Applies one answer with one batch. `None` at the leader's end, and otherwise whether the log was emptied or cut.
    fn fetch(&mut self, leader: &Self) -> Option<bool> {
        let (source, epoch) = (
            &leader.local,
            leader.local.machine.membership().leader_epoch,
        );
        let standing = Standing::of(&self.local.reader, epoch, false);
        let watermark = || source.machine.high_watermark();
        let Looked::Answer(answer) =
            crate::look(&source.reader, &standing, 1, Source::Disk, watermark)
        else {
            return None;
        };
        let is_cut = self.local.is_cut_by(&answer);
        assert!(self.local.fetched(epoch, answer, 0).0);
        Some(is_cut)
    }

    /// Returns how often the log was emptied or cut.
    fn catch_up(&mut self, leader: &Self) -> usize {
        let answers = std::iter::from_fn(|| self.fetch(leader)).take(1000);
        let cuts = answers.filter(|is_cut| *is_cut).count();
        assert_eq!(self.local.log.end_offset(), leader.local.log.end_offset());
        cuts
    }

    /// The newest record of each key but the filler. A tombstone is `-`.
    fn values(&self) -> String {
        let mut values = BTreeMap::new();
        let text = |bytes: Option<Bytes>| {
            bytes.map_or_else(|| "-".into(), |b| String::from_utf8(b.into()).unwrap())
        };
        let each = |batch: &Batch| {
            for record in batch.records().filter(|_| !batch.header.is_control()) {
                let record = record.unwrap();
                values.insert(text(record.key), text(record.value));
            }
        };
        let reader = &self.local.reader;
        reader.batches(reader.start_offset(), each).unwrap();
        values.remove("filler");
        Vec::from_iter(values.iter().map(|(key, value)| format!("{key}={value}"))).join(" ")
    }
}

/// The follower has `a` and `b`. It has missed the deletion of `a`, whose horizon is at `TOMBSTONES_MS`.
fn with_missed_deletion() -> (Node, Node) {
    let (mut leader, mut follower) = (Node::new(1), Node::new(2));
    leader.put("a", Some("1"));
    leader.put("b", Some("1"));
    follower.catch_up(&leader);
    leader.put("a", None);
    leader.compact_at(Room::Enough, &[0]);
    (leader, follower)
}

#[test]
fn with_all_replicas_in_sync_a_tombstone_goes_at_its_horizon() {
    let (mut leader, _) = with_missed_deletion();
    leader.assign(Membership {
        replicas: vec![BrokerId(1)],
        ..led_by(1, 1)
    });
    leader.compact_at(Room::Enough, &[TOMBSTONES_MS - 1]);
    assert_eq!(leader.values(), "a=- b=1");
    leader.compact_at(Room::Enough, &[TOMBSTONES_MS]);
    assert_eq!(leader.values(), "b=1");
}

#[test]
fn a_tombstone_waits_for_an_absent_replica() {
    let (mut leader, mut follower) = with_missed_deletion();
    leader.compact_at(Room::Enough, &[TOMBSTONES_MS + LAG_MAX_MS - 1]);
    assert_eq!(follower.catch_up(&leader), 0);
    assert_eq!(follower.values(), "a=- b=1");
}

#[test]
fn past_the_bound_or_on_a_tight_disk_the_tombstone_goes_and_the_replica_copies_the_log_again() {
    for (room, now_ms) in [
        (Room::Enough, TOMBSTONES_MS + LAG_MAX_MS),
        (Room::Tight, TOMBSTONES_MS),
    ] {
        let (mut leader, mut follower) = with_missed_deletion();
        leader.compact_at(room, &[now_ms]);
        let leader = leader.restart(&[]);
        assert_eq!(leader.values(), "b=1");
        assert_eq!(follower.catch_up(&leader), 1);
        assert_eq!(follower.values(), "b=1");
    }
}

#[test]
fn a_log_that_an_older_release_has_compacted_counts_as_purged() {
    let (mut leader, mut follower) = with_missed_deletion();
    leader.compact_at(Room::Tight, &[TOMBSTONES_MS]);
    let leader = leader.restart(&["purged"]);
    assert_eq!(follower.catch_up(&leader), 1);
    assert_eq!(follower.values(), "b=1");
}

#[test]
fn a_copy_passes_the_purges_of_its_source_on() {
    let (mut leader, mut away) = with_missed_deletion();
    leader.compact_at(Room::Tight, &[TOMBSTONES_MS]);
    let mut copy = Node::new(3);
    assert_eq!(copy.catch_up(&leader), 0);
    let mut copy = copy.restart(&[]);
    copy.assign(led_by(3, 1));
    away.assign(led_by(3, 1));
    assert_eq!(away.catch_up(&copy), 1);
    assert_eq!(away.values(), "b=1");
}

#[test]
fn a_new_replica_goes_on_through_restarts_and_later_compactions() {
    let (mut leader, _) = with_missed_deletion();
    leader.compact_at(Room::Tight, &[TOMBSTONES_MS]);
    leader.put("b", None);
    leader.compact_at(Room::Enough, &[TOMBSTONES_MS]);
    let mut copy = Node::new(3);
    assert_eq!(copy.fetch(&leader), Some(false));
    let (mut leader, mut copy) = (leader.restart(&[]), copy.restart(&[]));
    let (next, late_ms) = (copy.local.log.end_offset(), 10 * LAG_MAX_MS);
    let at = Position { next, held: next };
    (leader.local).follower_at(BrokerId(3), (Epoch(0), 0), at, late_ms);
    leader.compact_at(Room::Tight, &[late_ms + LAG_MAX_MS - 1]);
    assert_eq!(copy.catch_up(&leader), 0);
    assert_eq!(copy.values(), "b=-");
    // The replica has not moved for too long.
    leader.compact_at(Room::Enough, &[late_ms + LAG_MAX_MS]);
    assert_eq!(leader.values(), "");
}

#[test]
fn a_replica_with_aborted_records_starts_over_at_a_leader_that_has_purged_their_marker() {
    let producer = Producer { id: 7, epoch: 0 };
    let mut aborted = Builder::default().producer(7, 0, 0).transactional();
    aborted.push(1, Some(b"a"), Some(b"aborted"));
    let marker = Marker {
        producer,
        is_commit: false,
        coordinator_epoch: 0,
        raises_epoch: false,
    };
    let records = |from, batches: &[Bytes]| Answer::Records {
        from: Offset(from),
        high_watermark: Offset(2),
        log_start: Offset(0),
        batches: batches.to_vec(),
        gaps: Gaps::default(),
    };
    let batches = [(aborted.build().unwrap(), 0), (marker.batch(1), 1)];
    let batches = batches.map(|(bytes, offset)| batch::place(bytes, Offset(offset), Epoch(0)));
    let (mut next_leader, mut new) = (Node::new(2), Node::new(3));
    next_leader.local.fetched(Epoch(0), records(0, &batches), 0);
    new.local.fetched(Epoch(0), records(0, &batches[..1]), 0);
    for node in [&mut next_leader, &mut new] {
        node.assign(led_by(2, 1));
    }
    next_leader.local.expire_producers(i64::MAX);
    next_leader.compact_at(Room::Tight, &[0, 0, TOMBSTONES_MS]);
    assert_eq!(next_leader.local.reader.purged().below, Offset(2));
    assert_eq!(new.catch_up(&next_leader), 1);
    assert_eq!(new.values(), "");
    assert_eq!(new.local.last_stable_offset(), new.local.log.end_offset());
}

#[test]
fn after_an_unclean_election_a_replica_gets_back_the_records_that_it_had_compacted() {
    let (mut former, mut elected) = with_missed_deletion();
    for node in [&mut former, &mut elected] {
        node.assign(led_by(2, 1));
    }
    elected.go_on();
    former.catch_up(&elected);
    assert_eq!(former.values(), "a=1 b=1");
}

/// The first node has `a=1 b=1`. The second leads, and has replaced `a` and compacted since.
fn with_replaced_value() -> (Node, Node) {
    let (mut leader, mut behind) = (Node::new(1), Node::new(2));
    leader.put("a", Some("1"));
    leader.put("b", Some("1"));
    behind.catch_up(&leader);
    leader.put("a", Some("2"));
    leader.compact_at(Room::Enough, &[0]);
    (behind, leader)
}

/// A copy of the compacted log that has only `b`.
fn partial_copy(leader: &Node) -> Node {
    let mut copy = Node::new(3);
    while copy.values().is_empty() {
        copy.fetch(leader).unwrap();
    }
    assert_eq!(copy.values(), "b=1");
    copy.restart(&[])
}

#[test]
fn after_an_unclean_election_a_replica_gets_the_records_that_its_source_had_compacted() {
    let (mut elected, leader) = with_replaced_value();
    let mut copy = Node::new(3);
    copy.catch_up(&leader);
    let mut copy = copy.restart(&[]);
    for node in [&mut copy, &mut elected] {
        node.assign(led_by(2, 1));
    }
    elected.go_on();
    copy.catch_up(&elected);
    assert_eq!(copy.values(), "a=1 b=1");
}

#[test]
fn a_partial_copy_starts_over_at_a_leader_that_has_lost_the_replacing_records() {
    // The second leader's log reaches beyond the compacted part, with other records.
    for fillers in [1, 10] {
        let (mut elected, leader) = with_replaced_value();
        let mut copy = partial_copy(&leader);
        for node in [&mut copy, &mut elected] {
            node.assign(led_by(2, 1));
        }
        let standing = Standing::of(&copy.local.reader, Epoch(1), false);
        assert_eq!(standing.position.next, elected.local.log.end_offset());
        assert!(standing.position.held < standing.position.next);
        (0..fillers).for_each(|_| elected.put("filler", Some("3")));
        assert_eq!(copy.catch_up(&elected), 1);
        assert_eq!(copy.values(), "a=1 b=1");
    }
}

#[test]
fn a_partial_copy_goes_on_after_a_clean_election() {
    let (mut elected, leader) = with_replaced_value();
    elected.catch_up(&leader);
    let mut copy = partial_copy(&leader);
    for node in [&mut copy, &mut elected] {
        node.assign(led_by(2, 1));
    }
    elected.go_on();
    assert_eq!(copy.catch_up(&elected), 0);
    assert_eq!(copy.values(), "a=2 b=1");
}

#[test]
fn a_partial_copy_that_has_led_is_only_truncated_like_any_other_log() {
    let (_, leader) = with_replaced_value();
    let (mut copy, mut follower) = (partial_copy(&leader), Node::new(2));
    for node in [&mut copy, &mut follower] {
        node.assign(led_by(3, 1));
    }
    follower.catch_up(&copy);
    copy.put("c", Some("lost"));
    for node in [&mut copy, &mut follower] {
        node.assign(led_by(2, 2));
    }
    assert_eq!(copy.fetch(&follower), Some(true));
    assert_eq!(copy.values(), "b=1");
}

#[test]
fn a_follower_gets_the_starts_of_epochs_whose_first_batches_are_gone() {
    let at = |offset, epoch| {
        let mut builder = Builder::new(Offset(offset)).leader_epoch(Epoch(epoch));
        builder.push(1, Some(b"a"), Some(b"1"));
        builder.build().unwrap()
    };
    let epochs = [(0, 0), (1, 3), (2, 5), (4, 9), (5, 10)]
        .map(|(epoch, start)| (Epoch(epoch), Offset(start)));
    let answer = Answer::Records {
        from: Offset(0),
        high_watermark: Offset(12),
        log_start: Offset(0),
        batches: vec![at(1, 0), at(7, 2), at(9, 4)],
        gaps: Gaps {
            epochs: epochs.into(),
            ..Gaps::default()
        },
    };
    let mut follower = Node::new(2);
    assert!(follower.local.fetched(Epoch(0), answer, 0).0);
    assert_eq!(follower.local.reader.epochs(), epochs[..4]);
    let follower = follower.restart(&[]);
    assert_eq!(follower.local.reader.epochs(), epochs[..4]);
    assert_eq!(follower.values(), "a=1");
}

/// Release 0.2.0 wrote the keys `a b` in epoch 0, `c c` in epoch 1 and `c c d` in epoch 2, and compacted them. Each value is its offset.
fn compacted_by_release_0_2_0() -> TempDir {
    let files: [(&str, &[u8]); 5] = [
        (
            "00000000000000000000.log",
            include_bytes!("release-0.2.0/00000000000000000000.log"),
        ),
        ("00000000000000000007.log", b""),
        ("compacted-to", include_bytes!("release-0.2.0/compacted-to")),
        (
            "leader-epochs",
            include_bytes!("release-0.2.0/leader-epochs"),
        ),
        (
            "recovery-point",
            include_bytes!("release-0.2.0/recovery-point"),
        ),
    ];
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("log");
    std::fs::create_dir(&log).unwrap();
    for (name, content) in files {
        std::fs::write(log.join(name), content).unwrap();
    }
    directory
}

#[test]
fn a_copy_of_a_log_that_release_0_2_0_has_compacted_does_not_fork_when_it_leads() {
    let leader = Node::open(BrokerId(1), compacted_by_release_0_2_0(), led_by(1, 3));
    let mut copy = Node::open(BrokerId(2), tempfile::tempdir().unwrap(), led_by(1, 3));
    copy.catch_up(&leader);
    assert_eq!(copy.local.reader.epochs(), leader.local.reader.epochs());
    assert_eq!(copy.local.reader.epoch_end(Epoch(0)), (Epoch(0), Offset(2)));

    let mut deposed = Node::open(BrokerId(3), tempfile::tempdir().unwrap(), led_by(3, 0));
    for (key, value) in [
        ("a", "0"),
        ("b", "1"),
        ("x", "lost"),
        ("y", "lost"),
        ("z", "lost"),
    ] {
        deposed.put(key, Some(value));
    }
    for node in [&mut copy, &mut deposed] {
        node.assign(led_by(2, 4));
    }
    deposed.catch_up(&copy);
    assert_eq!(deposed.values(), "a=0 b=1 c=5 d=6");
}
