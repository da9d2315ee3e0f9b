//! Members of a shard with a ledger, in a seeded run of snapshots, crashes and lost disks.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod full_size;
mod inbox;

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_raft::{Entry, StateMachine as _};
use bytes::Bytes;
use machine::ledger::{Decision, Delivery, Event, Stamp, Terms, Verdict};
use machine::value::{Table, Value};
use model::{BrokerId, ShardId};
use tempfile::TempDir;

use crate::ledger::call::{self, Answer, Call, Request};
use crate::links::Links;
use crate::message::Message;
use crate::metrics::Metrics;
use crate::protocol::{self, Op};
use crate::quorum::command::{Command, Origin};
use crate::quorum::{Shard, snapshot};

const LEDGER: u64 = 1;
const QUEUE: u64 = 2;

struct Member {
    shard: Shard,
    dir: TempDir,
    /// The last durable snapshot, behind the number of entries in it.
    durable: Option<(usize, Vec<u8>)>,
}

/// Every member must give the reply of the first to every entry, also when it applies the entry again.
struct Group {
    members: Vec<Member>,
    log: Vec<(Entry, Vec<Bytes>)>,
}

fn shard(dir: &TempDir) -> Shard {
    let links = Arc::new(Links::new(BrokerId(0), crate::Config::default(), None));
    Shard::new(
        ShardId(0),
        links,
        Metrics::default(),
        Arc::default(),
        dir.path().join("shards/0"),
    )
}

impl Member {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        Self {
            shard: shard(&dir),
            dir,
            durable: None,
        }
    }

    fn write_snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.shard.snapshot()(&mut bytes).unwrap();
        bytes
    }

    fn restart(&mut self, log: &[(Entry, Vec<Bytes>)]) {
        self.shard = shard(&self.dir);
        if let Some((_, bytes)) = &self.durable {
            self.shard.restore(&mut &bytes[..]).unwrap();
        }
        for (entry, replies) in &log[self.durable.as_ref().map_or(0, |(entries, _)| *entries)..] {
            assert_eq!(
                &self.shard.apply(entry).unwrap(),
                replies,
                "entry {}",
                entry.index
            );
        }
    }
}

impl Group {
    fn new(receipts_max: u64) -> Self {
        Self::of(Delivery::Queue("q".to_owned()), receipts_max)
    }

    fn of(delivery: Delivery, receipts_max: u64) -> Self {
        let terms = Terms {
            queue_id: LEDGER,
            revision: 1,
            is_in_force: true,
            consumer: "c@1".to_owned(),
            result_version: 1,
            delivery,
            is_external: false,
            refuses_renamed: false,
            accepts: vec![1],
            keep_ms: 1 << 40,
            receipts_max,
        };
        let arguments = Table::from([(
            Terms::ARGUMENT.to_owned(),
            Value::String(serde_json::to_string(&terms).unwrap()),
        )]);
        let declare = |queue, name: &str, arguments| Command::Declare {
            queue,
            vhost: "/".to_owned(),
            name: name.to_owned(),
            arguments,
        };
        let mut group = Self {
            members: (0..3).map(|_| Member::new()).collect(),
            log: Vec::new(),
        };
        for command in [
            Command::Adopt { level: 9 },
            declare(LEDGER, "c@1.refused", arguments),
            declare(QUEUE, "q", Table::new()),
        ] {
            group.apply(&command);
        }
        group
    }

    fn apply(&mut self, command: &Command) -> Bytes {
        let index = self.log.len() as u64 + 1;
        let entry = Entry {
            index,
            term: 1,
            now_ms: index.cast_signed(),
            commands: vec![command.encode()],
            leading: false,
            is_recovered: false,
        };
        let replies: Vec<_> = self
            .members
            .iter_mut()
            .map(|member| member.shard.apply(&entry).unwrap())
            .collect();
        assert!(
            replies.iter().all(|own| *own == replies[0]),
            "entry {index}"
        );
        self.log.push((entry, replies[0].clone()));
        replies[0][0].clone()
    }

    fn ask(&mut self, request: Request, messages: Vec<Message>) -> Answer {
        call::decode(&self.apply(&Command::Ledger(Call {
            ledger: LEDGER,
            request,
            messages,
        })))
        .unwrap()
    }

    /// Whether each event was admitted.
    fn offer(&mut self, numbers: &[u128]) -> Vec<bool> {
        let Answer::Decisions(decisions) = self.ask(
            Request::Replay { is_dry_run: false },
            numbers.iter().copied().map(message).collect(),
        ) else {
            panic!("a replay is answered with decisions");
        };
        self.ask(Request::JournalWritten { end: u64::MAX }, Vec::new());
        decisions
            .iter()
            .map(|decision| *decision == Decision::Admitted)
            .collect()
    }

    fn tell_queue(&mut self, ops: impl Iterator<Item = Op>) {
        let origin = Origin {
            broker: BrokerId(0),
            boot: 1,
            seq: self.log.len() as u64,
        };
        self.apply(&Command::Batch(
            origin,
            vec![(
                1,
                ops.map(|op| protocol::Request { queue: QUEUE, op })
                    .collect(),
            )],
        ));
    }

    fn acknowledge(&mut self, count: usize) {
        self.tell_queue((0..count as u64).map(|call| Op::Get {
            consumer: 1,
            call,
            no_ack: true,
        }));
    }

    /// One of the things that happen to a member.
    fn disturb(&mut self, dice: u64) {
        let (at, entries) = ((dice % 3) as usize, self.log.len());
        match dice / 3 % 8 {
            0..4 => self.members[at].durable = Some((entries, self.members[at].write_snapshot())),
            4 => self.members[at].restart(&self.log),
            5 => {
                // The disk has no room for the end of the first snapshot.
                self.members[at].write_snapshot();
                self.members[at].shard.snapshot_ended(false);
                // The member dies before this snapshot replaces the one before it.
                self.members[at].write_snapshot();
                self.members[at].restart(&self.log);
            }
            kind => {
                let sender = &self.members[(at + 1) % 3];
                let Some((entries, own)) = &sender.durable else {
                    return;
                };
                let mut whole = Vec::new();
                (sender.shard.completion().unwrap().0)(&mut &own[..], &mut whole).unwrap();
                let durable = Some((*entries, whole));
                if kind == 6 {
                    self.members[at] = Member::new();
                }
                self.members[at].durable = durable;
                self.members[at].restart(&self.log);
            }
        }
    }

    fn assert_equal_members(&self) {
        let digests: BTreeSet<Bytes> = self
            .members
            .iter()
            .map(|member| snapshot::digest(&member.shard.state).unwrap())
            .collect();
        assert_eq!(digests.len(), 1);
    }
}

fn message(number: u128) -> Message {
    let id = number.to_string();
    let event = Event {
        key: broker_contract::key("s", &id),
        id,
        version: 1,
        ..Event::default()
    };
    let stamp = Stamp {
        ledger: LEDGER,
        event,
        verdict: Verdict::Valid,
        record: None,
    };
    Message {
        stamp: Some(call::encode(&stamp).into()),
        ..Message::default()
    }
}

fn dice(seed: u64) -> impl FnMut() -> u64 {
    let mut state = seed;
    move || {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        state >> 33
    }
}

#[test]
fn each_event_is_admitted_once_whatever_happens_to_the_members() {
    for seed in 0..4 {
        let (mut group, mut dice) = (Group::new(u64::MAX), dice(seed));
        let (mut recorded, mut pending) = (BTreeSet::new(), Vec::new());
        for round in 1..=80 {
            let numbers: Vec<u128> = (0..50).map(|_| (dice() % (round * 40)).into()).collect();
            for (number, is_admitted) in numbers.iter().zip(group.offer(&numbers)) {
                assert_eq!(
                    is_admitted,
                    !recorded.contains(number) && !pending.contains(number),
                    "seed {seed}"
                );
                pending.extend(is_admitted.then_some(*number));
            }
            group.disturb(dice());
            let count = dice() as usize % (pending.len() + 1);
            group.acknowledge(count);
            recorded.extend(pending.drain(..count));
            group.disturb(dice());
            if dice().is_multiple_of(5) {
                group.tell_queue([Op::Purge { call: 0 }].into_iter());
                pending.clear();
            }
        }
        let ledger = &group.members[0].shard.state.ledgers[&LEDGER];
        assert_eq!(
            (ledger.horizon.receipts(), ledger.pending),
            (recorded.len() as u64, pending.len() as u64)
        );
        group.assert_equal_members();
    }
}

#[test]
fn members_forget_the_same_receipts_whenever_they_compact() {
    let (mut group, mut dice) = (Group::new(300), dice(7));
    for round in 0..60 {
        let numbers: Vec<u128> = (round * 100..(round + 1) * 100).collect();
        assert!(group.offer(&numbers).iter().all(|is_admitted| *is_admitted));
        group.acknowledge(100);
        group.disturb(dice());
        let member = &mut group.members[0];
        member.durable = Some((group.log.len(), member.write_snapshot()));
    }
    assert_eq!(group.offer(&[5_699, 5_700]), [true, false]);
    group.assert_equal_members();
    let stored = group.members[0]
        .shard
        .stores
        .of(LEDGER)
        .stored(u64::MAX)
        .unwrap()
        .count();
    assert!(
        stored < 2_000,
        "{stored} of 6,000 keys are still on the disk"
    );
}

#[test]
fn the_files_of_a_deleted_ledger_stay_until_no_snapshot_needs_them() {
    let mut group = Group::new(u64::MAX);
    let snapshot = |group: &mut Group| {
        group.members[0].durable = Some((group.log.len(), group.members[0].write_snapshot()))
    };
    let has_files = |group: &Group| {
        group.members[0]
            .dir
            .path()
            .join("shards/0/ledgers/1")
            .exists()
    };
    group.offer(&[1]);
    snapshot(&mut group);
    snapshot(&mut group);
    assert_eq!(group.offer(&[1]), [false]);
    group.apply(&Command::Remove { queue: LEDGER });
    group.members[0].write_snapshot();
    group.members[0].restart(&group.log);
    snapshot(&mut group);
    assert!(has_files(&group));
    snapshot(&mut group);
    assert!(!has_files(&group));
}

#[test]
fn a_member_without_its_receipts_does_not_start() {
    let mut group = Group::new(u64::MAX);
    group.offer(&[1]);
    let member = &group.members[0];
    let bytes = [member.write_snapshot(), member.write_snapshot()];
    std::fs::remove_dir_all(member.dir.path().join("shards/0/ledgers")).unwrap();
    let error = shard(&member.dir).restore(&mut &bytes[1][..]).unwrap_err();
    assert!(
        error.to_string().contains("the snapshot needs 1"),
        "{error}"
    );
}

/// Logs and snapshots on disk hold these forms.
#[test]
fn the_encoding_of_a_stamp_and_of_an_entry_is_fixed() {
    let event = Event {
        key: [1; 16],
        content: None,
        identity: 2,
        source: "s".to_owned(),
        id: "i".to_owned(),
        version: 3,
        place: "p".to_owned(),
    };
    let stamp = Stamp {
        ledger: 9,
        event,
        verdict: Verdict::UnknownVersion,
        record: None,
    };
    assert_eq!(
        call::encode(&stamp),
        [&[9][..], &[1; 16], b"\0\x02\x01s\x01i\x06\x01p\x02\0"].concat()
    );
    let state = machine::ledger::State::Recorded {
        number: 4,
        at_ms: 5,
        token: 6,
    };
    assert_eq!(
        call::encode(&machine::ledger::Entry {
            identity: 2,
            version: 3,
            state
        }),
        [2, 6, 2, 4, 10, 6]
    );
}
