//! Members, leaders and a state store under a seeded schedule. Writes are lost, repeated and reordered, and leaders and the
//! state store fail over. No record is locked twice, none returns after a confirmed acknowledgement, and none is lost.

use std::collections::{BTreeMap, BTreeSet};

use model::Epoch;

use super::*;

const MEMBERS: [&str; 3] = ["a", "b", "c"];

/// `SplitMix64`.
pub(super) struct Dice(pub(super) u64);

struct World {
    dice: Dice,
    rules: Rules,
    now_ms: i64,
    log: Vec<Extent>,
    store: StateStore,
    /// The state store's topic after compaction.
    snapshot: Option<Record>,
    /// Writes on their way, each with the version that it carries.
    network: Vec<(Command, u64)>,
    partition: SharePartition,
    fence: Fence,
    sequence: i32,
    written: u64,
    /// The members' view: holder, end of the lock and delivery count, by offset.
    locks: BTreeMap<i64, (&'static str, i64, i16)>,
    /// Final acknowledgements whose answer waits for a version.
    unconfirmed: Vec<(u64, i64)>,
    confirmed: BTreeSet<i64>,
    /// Accepted by a member, or written as a dead letter.
    handled: BTreeSet<i64>,
}

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % bound as u64) as usize
    }

    pub(super) fn number(&mut self, bound: usize) -> i64 {
        self.below(bound) as i64
    }
}

impl World {
    fn new(seed: u64) -> Self {
        let mut dice = Dice(seed);
        let deliveries_max = 2 + dice.number(5) as i16;
        let rules = Rules {
            deliveries_max,
            in_flight_max: 5 + dice.number(40),
            has_dead_letters: true,
            ..RULES
        };
        let mut world = Self {
            dice,
            rules,
            now_ms: 0,
            log: Vec::new(),
            store: StateStore::default(),
            snapshot: None,
            network: Vec::new(),
            partition: SharePartition::load(&Stored::starting_at(0), &rules),
            fence: Fence {
                state_epoch: 0,
                leader_epoch: Epoch(0),
            },
            sequence: 0,
            written: 0,
            locks: BTreeMap::new(),
            unconfirmed: Vec::new(),
            confirmed: BTreeSet::new(),
            handled: BTreeSet::new(),
        };
        world.run(Command::Alter(vec![(place(0), 0)]));
        world.elect();
        world
    }

    fn run(&mut self, command: Command) -> Reply {
        let (records, reply) = self.store.decide(&"g".into(), command, self.now_ms);
        for record in records {
            self.snapshot = Some(record.clone());
            self.store.apply(record);
        }
        reply
    }

    fn step(&mut self) {
        let member = MEMBERS[self.dice.below(MEMBERS.len())];
        match self.dice.below(100) {
            0..10 => self.produce(),
            10..35 => self.fetch(member),
            35..60 => self.acknowledge(member),
            60..70 => self.send_write(),
            70..82 => self.deliver_write(),
            82..88 => self.write_dead_letters(),
            88..94 => {
                self.now_ms += self.dice.number(600);
                self.partition.expire(&self.rules, self.now_ms);
                self.locks
                    .retain(|_, (_, until_ms, _)| *until_ms > self.now_ms);
            }
            94..96 => {
                self.partition.release_member(member, &self.rules);
                self.locks.retain(|_, (holder, ..)| *holder != member);
            }
            96..98 => self.elect(),
            _ => {
                self.store = StateStore::default();
                self.store.apply(self.snapshot.clone().unwrap());
            }
        }
        assert_eq!(self.partition.locked_records(), self.locks.len() as u64);
    }

    fn produce(&mut self) {
        let gap = if self.dice.below(8) == 0 {
            self.dice.number(50)
        } else {
            0
        };
        let first = self.log.last().map_or(0, |last| last.offsets.end) + gap;
        let offsets = first..first + 1 + self.dice.number(12);
        self.log.push(Extent {
            offsets,
            is_deliverable: self.dice.below(8) != 0,
        });
    }

    fn fetch(&mut self, member: &'static str) {
        let ask = Acquire {
            member: member.into(),
            records_max: 1 + self.dice.number(20),
            is_exact: self.dice.below(2) == 0,
        };
        let mut count = 0;
        for run in fetch(
            &mut self.partition,
            &self.log,
            &ask,
            &self.rules,
            self.now_ms,
        ) {
            assert!(run.deliveries <= self.rules.deliveries_max);
            for offset in run.offsets {
                count += 1;
                let lock = (
                    member,
                    self.now_ms + i64::from(self.rules.lock_ms),
                    run.deliveries,
                );
                assert_eq!(
                    self.locks.insert(offset, lock),
                    None,
                    "{offset} is locked twice"
                );
                assert!(
                    !self.confirmed.contains(&offset),
                    "{offset} returns after its acknowledgement"
                );
                assert!(
                    self.log
                        .iter()
                        .any(|batch| batch.is_deliverable && batch.offsets.contains(&offset))
                );
            }
        }
        assert!(!ask.is_exact || count <= ask.records_max);
    }

    fn acknowledge(&mut self, member: &'static str) {
        let mut verdicts = BTreeMap::new();
        let mut is_valid = true;
        for (offset, (holder, ..)) in &self.locks {
            if self.dice.below(if *holder == member { 2 } else { 200 }) == 0 {
                is_valid &= *holder == member;
                verdicts.insert(
                    *offset,
                    [
                        [ACCEPT, ACCEPT, ACCEPT, RELEASE, RELEASE, REJECT, RENEW]
                            [self.dice.below(7)],
                    ],
                );
            }
        }
        let result = self.apply(member, &verdicts);
        assert_eq!(result.is_ok(), is_valid, "{result:?}");
    }

    fn apply(&mut self, member: &str, verdicts: &BTreeMap<i64, [i8; 1]>) -> Result<(), Refusal> {
        let batches = verdicts
            .iter()
            .map(|(offset, verdict)| (*offset, *offset, verdict.as_slice()));
        let parsed = Acknowledgements::parse(batches, true).unwrap();
        self.partition
            .acknowledge(&member.into(), &parsed, &self.rules, self.now_ms)?;
        for (offset, [verdict]) in verdicts {
            if *verdict == RENEW {
                self.locks.get_mut(offset).unwrap().1 = self.now_ms + i64::from(self.rules.lock_ms);
                continue;
            }
            self.locks.remove(offset);
            if *verdict != RELEASE {
                self.unconfirmed.push((self.partition.version(), *offset));
            }
            if *verdict == ACCEPT {
                self.handled.insert(*offset);
            }
        }
        Ok(())
    }

    fn send_write(&mut self) {
        self.sequence += 1;
        let write = Command::Write {
            partition: place(0),
            fence: self.fence,
            sequence: self.sequence,
            stored: self.partition.stored(),
        };
        self.network.push((write, self.partition.version()));
    }

    /// Delivers any write that was ever sent, mostly a recent one.
    fn deliver_write(&mut self) {
        let among = if self.dice.below(4) == 0 {
            self.network.len()
        } else {
            2
        };
        let back = self.dice.below(among.max(1));
        if let Some(write) = self.network.iter().rev().nth(back).cloned() {
            self.deliver(write);
        }
    }

    fn deliver(&mut self, (write, version): (Command, u64)) {
        let is_current = matches!(write, Command::Write { fence, .. } if fence == self.fence);
        assert_eq!(self.run(write) == Reply::Done, is_current);
        if is_current {
            self.written = self.written.max(version);
            let answered = self
                .unconfirmed
                .extract_if(.., |(needed, _)| *needed <= version);
            self.confirmed.extend(answered.map(|(_, offset)| offset));
        }
    }

    fn flush(&mut self) {
        self.send_write();
        self.deliver(self.network.last().unwrap().clone());
    }

    fn write_dead_letters(&mut self) {
        let due: Vec<_> = self.partition.dead_letters().collect();
        if !due.is_empty() && self.written < self.partition.version() {
            self.flush();
        }
        for letters in due {
            self.handled.extend(letters.offsets.clone());
            self.partition.dead_letters_written(letters.offsets);
        }
    }

    /// The same leader loads the state again, or a new leader does.
    fn elect(&mut self) {
        let leader_epoch = Epoch(self.fence.leader_epoch.0 + self.dice.below(2) as i32);
        let Reply::Opened(fence, stored, _) = self.run(Command::Open {
            partition: place(0),
            leader_epoch,
            topic_partitions: None,
        }) else {
            panic!("the newest leader is refused");
        };
        self.partition = SharePartition::load(&stored, &self.rules);
        (self.fence, self.sequence, self.written) = (fence, 0, 0);
        self.locks.clear();
        self.unconfirmed.clear();
    }

    /// One healthy member finishes the log.
    fn drain(&mut self) {
        self.elect();
        let end = self.log.last().map_or(0, |last| last.offsets.end);
        for _ in 0..=end {
            if self.partition.stored().start == end {
                break;
            }
            self.fetch("a");
            let verdicts = self
                .locks
                .keys()
                .map(|offset| (*offset, [ACCEPT]))
                .collect();
            self.apply("a", &verdicts).unwrap();
            self.write_dead_letters();
        }
        assert_eq!(self.partition.stored(), Stored::starting_at(end));
        let records = self
            .log
            .iter()
            .filter(|batch| batch.is_deliverable)
            .flat_map(|batch| batch.offsets.clone());
        assert_eq!(
            records.collect::<BTreeSet<_>>(),
            self.handled,
            "a record is lost"
        );
    }
}

#[test]
fn no_seed_locks_or_finishes_a_record_twice_or_loses_one() {
    let (seeds, mut confirmed) = (crate::seeded::seeds(200), 0);
    for seed in seeds.clone() {
        println!("seed {seed}");
        let mut world = World::new(seed);
        (0..600).for_each(|_| world.step());
        confirmed += world.confirmed.len();
        world.drain();
    }
    assert!(
        seeds.count() < 200 || confirmed > 10_000,
        "the schedule confirmed only {confirmed} records"
    );
}
