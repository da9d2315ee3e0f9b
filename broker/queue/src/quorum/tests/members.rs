//! Members of a shard that apply the same entries, restart from their snapshots, get those of others and fall
//! behind: at equal indexes they are equal, byte by byte.
//!
//! Each seed is a history of its own. `SEEDS` says how many there are, and `SEED` names the first.

use broker_runtime::dice::Dice;
use machine::queue::{Resolution, Version};
use machine::value::Value;

use super::*;
use crate::Message;
use crate::quorum::parking::Resolve;

/// Histories of a run that is not told how many.
const SEEDS: u64 = 60;
const ENTRIES: u64 = 60;
const QUEUES: u64 = 3;
const SESSIONS: u64 = 3;

struct Member {
    shard: Shard,
    dir: String,
    applied: usize,
    /// Its own snapshot, and how many entries that covers.
    snapshot: Option<(usize, Vec<u8>)>,
}

impl Member {
    /// Its state for another broker. Takes a snapshot for that, which is its newest from then on.
    fn whole(&mut self) -> Vec<u8> {
        let own = own_snapshot(&self.shard);
        let Completion(complete) = self.shard.completion().unwrap();
        let mut whole = Vec::new();
        complete(&mut own.as_slice(), &mut whole).unwrap();
        self.snapshot = Some((self.applied, own));
        whole
    }
}

struct History<'a> {
    broker: &'a Broker,
    dice: Dice,
    log: Vec<Entry>,
    members: Vec<Member>,
    now_ms: i64,
    published: u64,
    batches: u64,
}

fn declare(queue: u64, dice: &mut Dice) -> Command {
    let mut arguments = Table::new();
    let mut add = |name: &str, value: i64| {
        arguments.insert(name.to_owned(), Value::Int(value));
    };
    add("x-delivery-limit", dice.below(4).cast_signed() - 1);
    if dice.some(2) {
        add("x-max-length", 5 + dice.below(20).cast_signed());
    }
    if dice.some(2) {
        add("x-retain-bytes", 1 << 20);
    }
    if dice.some(2) {
        add("x-consumer-timeout", 500);
    }
    if dice.some(2) {
        add("x-delayed-retry-min", 30);
        let all = Value::String("all".to_owned());
        arguments.insert("x-delayed-retry-type".to_owned(), all);
    }
    if dice.some(2) {
        if dice.some(2) {
            let max = Value::Int(1 + dice.below(30).cast_signed());
            arguments.insert("x-max-parked".to_owned(), max);
        }
        let key = Value::String("routing-key".to_owned());
        arguments.insert("x-group-key".to_owned(), key);
    }
    if dice.some(2) {
        let nowhere = Value::String("nowhere".to_owned());
        arguments.insert("x-dead-letter-exchange".to_owned(), nowhere);
    }
    Command::Declare {
        queue,
        vhost: "/".to_owned(),
        name: format!("q{queue}"),
        arguments,
    }
}

impl<'a> History<'a> {
    fn new(broker: &'a Broker, seed: u64) -> Self {
        let members = (0..3).map(|_| {
            let dir = uuid::Uuid::new_v4().to_string();
            Member {
                shard: shard_in(broker, &dir),
                dir,
                applied: 0,
                snapshot: None,
            }
        });
        Self {
            broker,
            dice: Dice(seed.wrapping_mul(2).wrapping_add(1)),
            log: Vec::new(),
            members: members.collect(),
            now_ms: 1_000_000,
            published: 0,
            batches: 0,
        }
    }

    /// What sessions ask, with positions that some consumer may hold.
    fn op(&mut self) -> Op {
        let dice = &mut self.dice;
        let consumer = 1 + u32::try_from(dice.below(3)).unwrap();
        match dice.below(14) {
            0..5 => {
                self.published += 1;
                let body = "x".repeat(usize::try_from(dice.below(300)).unwrap());
                let mut message = message(&format!("{} {body}", self.published));
                message.routing_key = dice.below(5).to_string().into();
                message.expiration = dice.some(4).then(|| dice.below(200));
                message.priority = dice.some(3).then(|| u8::try_from(dice.below(40)).unwrap());
                if self.members[0].shard.state.level >= LEVEL_4 {
                    message.delay_ms = dice.some(6).then(|| dice.below(300));
                }
                Op::Publish {
                    first: self.published,
                    messages: (&message).into(),
                    copies: None,
                }
            }
            5 => {
                let prefetch = u32::try_from(dice.below(5)).unwrap();
                let own_ms = dice.some(3).then(|| dice.below(3) * 200);
                match consume(consumer, prefetch) {
                    Op::Consume(mut resume, call) => {
                        resume.timeout_ms = own_ms;
                        resume.credit = dice.some(3).then(machine::queue::Credit::default);
                        Op::Consume(resume, call)
                    }
                    other => other,
                }
            }
            12 => Op::Grant {
                consumer,
                grant: machine::queue::Grant {
                    serial: self.batches,
                    limit: dice.below(12),
                    ask: machine::queue::Ask::of_code(u8::try_from(dice.below(3)).unwrap())
                        .unwrap(),
                },
            },
            13 => Op::Modify {
                consumer,
                position: self.members[0]
                    .shard
                    .state
                    .next
                    .saturating_sub(dice.below(10)),
                outcome: if dice.some(3) {
                    Ends::Reject
                } else {
                    Ends::Fail
                },
                modification: Box::new(crate::protocol::Modification {
                    annotations: vec![crate::protocol::EncodedAnnotation {
                        name: format!("x-{}", dice.below(3)),
                        value: Bytes::from_static(b"v"),
                        header: Bytes::new(),
                    }],
                    retry_at_ms: dice.some(2).then(|| self.now_ms + 100),
                }),
            },
            6 => get(dice.below(100)),
            7 => Op::Cancel { consumer },
            8 => Op::Leave { consumer },
            _ => {
                let newest = self.members[0].shard.state.next;
                let from = newest.saturating_sub(dice.below(30));
                Op::Settle {
                    consumer,
                    positions: (from..newest).collect(),
                    outcome: match dice.below(4) {
                        0 => Ends::Requeue,
                        1 => Ends::Fail,
                        2 => Ends::Reject,
                        _ => Ends::Ack,
                    },
                }
            }
        }
    }

    fn command(&mut self) -> Bytes {
        let queue = self.dice.below(QUEUES);
        let command = match self.dice.below(24) {
            0 => Command::Adopt {
                level: 4 + i16::from(self.dice.some(2)) + i16::from(self.dice.some(2)),
            },
            11 if self.dice.some(4) => Command::Adopt { level: 10 },
            1 => Command::Remove { queue },
            2 | 3 => declare(queue, &mut self.dice),
            4..7 => Command::Tick,
            7 => Command::Gone {
                broker: BrokerId(2),
            },
            8 => match declare(queue, &mut self.dice) {
                Command::Declare { arguments, .. } => Command::Configure { queue, arguments },
                other => other,
            },
            9 => {
                let state = &self.members[0].shard.state;
                let acknowledged = state.retention.acknowledged.keys().take(3);
                let positions = state
                    .letters
                    .keys()
                    .take(3)
                    .chain(acknowledged)
                    .copied()
                    .collect();
                Command::Buried { positions }
            }
            10 => Command::Resolve(Resolve {
                queue,
                group: None,
                until: self.dice.below(200),
                resolution: match self.dice.below(3) {
                    0 => Resolution::Release,
                    1 => Resolution::Skip,
                    _ => Resolution::Discard,
                },
            }),
            _ => {
                self.batches += 1;
                let origin = Origin {
                    broker: BrokerId(2),
                    boot: 1 + self.batches / 40,
                    seq: self.batches,
                };
                let sessions = 1 + self.dice.below(SESSIONS);
                let batches = (0..sessions).map(|session| {
                    let requests = (0..=self.dice.below(8)).map(|_| Request {
                        queue: self.dice.below(QUEUES),
                        op: self.op(),
                    });
                    (session, requests.collect())
                });
                return encode_batch(origin, &batches.collect());
            }
        };
        command.encode()
    }

    fn step(&mut self) {
        self.now_ms += self.dice.below(120).cast_signed();
        let commands = (0..=self.dice.below(3)).map(|_| self.command()).collect();
        self.log.push(Entry {
            now_ms: self.now_ms,
            ..entry(self.log.len() as u64 + 1, commands)
        });
        for at in 0..self.members.len() {
            // The first is never behind: the history goes by what it has.
            if at == 0 || !self.dice.some(4) {
                self.catch_up(at);
            }
            match self.dice.below(12) {
                0 => {
                    let member = &mut self.members[at];
                    member.snapshot = Some((member.applied, own_snapshot(&member.shard)));
                }
                1 => self.restart(at),
                2 if at > 0 => self.install(at),
                _ => {}
            }
        }
    }

    fn catch_up(&mut self, at: usize) {
        let member = &mut self.members[at];
        for entry in &self.log[member.applied..] {
            apply(&mut member.shard, entry);
        }
        member.applied = self.log.len();
    }

    /// From its own snapshot and the log behind that.
    fn restart(&mut self, at: usize) {
        let member = &mut self.members[at];
        member.shard = shard_in(self.broker, &member.dir);
        member.applied = 0;
        if let Some((applied, snapshot)) = &member.snapshot {
            member.shard.restore(&mut snapshot.as_slice()).unwrap();
            member.applied = *applied;
        }
        self.catch_up(at);
    }

    /// Gets the state of the first member, on which its own snapshots are worth nothing any more.
    fn install(&mut self, at: usize) {
        let (whole, applied) = (self.members[0].whole(), self.members[0].applied);
        let member = &mut self.members[at];
        member.shard.restore(&mut whole.as_slice()).unwrap();
        member.applied = applied;
        member.snapshot = Some((applied, whole));
    }

    fn check(&mut self, seed: u64) {
        for at in 0..self.members.len() {
            self.catch_up(at);
        }
        let states = self.members.iter_mut().map(Member::whole);
        let states: Vec<_> = states.collect();
        let differing = states.iter().position(|state| *state != states[0]);
        let Some(differing) = differing else { return };
        let [first, other] = [0, differing].map(|at| &self.members[at].shard.state);
        let encoded = |hosted: &Hosted| {
            let mut bytes = Vec::new();
            hosted.machine.encode(Version::Two, &mut bytes);
            bytes
        };
        for (id, hosted) in &first.queues {
            let there = &other.queues[id];
            let same = encoded(hosted) == encoded(there);
            let machines = (&hosted.machine, &there.machine);
            assert!(same, "SEED={seed}\n{machines:#?}");
        }
        let beside = |state: &State| {
            let replies = state
                .origins
                .values()
                .map(|last| (last.seq, last.reply.clone()));
            let replies: Vec<_> = replies.collect();
            (
                state.next,
                state.level,
                state.removed.clone(),
                state.letters.clone(),
                state.retention.clone(),
                replies,
            )
        };
        assert_eq!(beside(first), beside(other), "SEED={seed}");
        let [first, other] = [&states[0], &states[differing]].map(|whole| bodies_in(whole));
        assert_eq!(first, other, "SEED={seed}");
        panic!("members differ in what this test does not know; SEED={seed}");
    }
}

/// Of a snapshot for others.
fn bodies_in(mut whole: &[u8]) -> Vec<(u64, Message)> {
    let (_, bodies) = snapshot::read(ShardId(0), &mut whole).unwrap();
    let snapshot::Bodies::Here(mut bodies) = bodies else {
        panic!("it is not whole");
    };
    std::iter::from_fn(|| bodies.next().unwrap()).collect()
}

fn told(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

#[tokio::test]
async fn members_are_equal_at_equal_indexes() {
    let broker = Broker::new();
    let seeds = match told("SEED") {
        Some(seed) => seed..seed + told("SEEDS").unwrap_or(1),
        None => 0..told("SEEDS").unwrap_or(SEEDS),
    };
    for seed in seeds {
        let mut history = History::new(&broker, seed);
        for step in 1..=ENTRIES {
            history.step();
            if step % 20 == 0 {
                history.check(seed);
            }
        }
        for member in history.members {
            // Files of many histories would add up.
            drop(member.shard);
            drop(std::fs::remove_dir_all(broker.dir.path().join(member.dir)));
        }
    }
}
