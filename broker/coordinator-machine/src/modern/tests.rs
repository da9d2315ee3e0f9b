//! A coordinator with its log and a small cluster, for the scenarios and the randomized test.

mod clients;
mod consumers;
mod migration;
mod random;
mod share;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::{BufMut, Bytes};
use model::{TopicId, TopicPartition};

use crate::*;

const SESSION_MS: i32 = 45_000;
const REBALANCE_MS: i32 = 20_000;

/// Topics are named by one letter. Partition `p` has `replicas` replicas, in the racks from `p % 3` on.
#[derive(Default)]
pub(super) struct FakeCluster {
    topics: BTreeMap<String, TopicShape>,
    version: u64,
    pub(super) replicas: usize,
    assignment_interval_ms: i32,
}

pub(super) const RACKS: [&str; 3] = ["r0", "r1", "r2"];

impl FakeCluster {
    /// Creates the topic or changes its number of partitions.
    pub(super) fn set(&mut self, name: &str, partitions: i32) -> TopicShape {
        self.version += 1;
        let id = TopicId(format!("{:032x}", self.version).parse().unwrap());
        let topic = self.topics.entry(name.to_owned());
        let topic = topic.or_insert(TopicShape { id, partitions });
        topic.partitions = partitions;
        *topic
    }

    /// Reads a list such as `t0 t1 u0`.
    fn parse(&self, text: &str) -> Partitions {
        let one = |word: &str| TopicPartition {
            topic: self.topics[&word[..1]].id,
            partition: word[1..].parse().unwrap(),
        };
        text.split_whitespace().map(one).collect()
    }

    fn print(&self, partitions: &Partitions) -> String {
        let one = |p: &TopicPartition| {
            format!("{}{}", self.topic_name(p.topic).unwrap_or("?"), p.partition)
        };
        partitions.iter().map(one).collect::<Vec<_>>().join(" ")
    }
}

impl Cluster for FakeCluster {
    fn is_paused(&self, _: &GroupId) -> bool {
        false
    }

    fn version(&self) -> u64 {
        self.version
    }

    fn topic(&self, name: &str) -> Option<TopicShape> {
        self.topics.get(name).copied()
    }

    fn topic_name(&self, id: TopicId) -> Option<&str> {
        Some(self.topics.iter().find(|(_, topic)| topic.id == id)?.0)
    }

    fn racks(&self, partition: TopicPartition) -> Vec<&str> {
        let first = usize::try_from(partition.partition).unwrap();
        (0..self.replicas).map(|n| RACKS[(first + n) % 3]).collect()
    }

    fn timing(&self, _: GroupKind, _: &GroupId) -> Timing {
        Timing {
            session_timeout_ms: SESSION_MS,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: self.assignment_interval_ms,
        }
    }
}

/// Grants reservations up to this size.
#[derive(Debug)]
struct Budget(usize);

impl MemoryBudget for Budget {
    fn reserve(&self, bytes: usize) -> Option<Bytes> {
        (bytes <= self.0).then(Bytes::new)
    }
}

/// xorshift64*.
pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) as usize % bound
    }
}

/// The group is called `g`.
struct World {
    config: Config,
    state: State,
    cluster: FakeCluster,
    log: Vec<Record>,
    now_ms: i64,
    last_ticket: u64,
    replies: BTreeMap<Ticket, Reply>,
}

impl World {
    /// Has the topics `t` with 4 partitions and `u` with 2.
    fn new(configure: impl FnOnce(&mut Config)) -> Self {
        let mut config = Config {
            initial_rebalance_delay_ms: 0,
            ..Config::default()
        };
        configure(&mut config);
        let mut cluster = FakeCluster::default();
        cluster.set("t", 4);
        cluster.set("u", 2);
        Self {
            state: State::new(config.clone()),
            config,
            cluster,
            log: Vec::new(),
            now_ms: 1_000_000,
            last_ticket: 0,
            replies: BTreeMap::new(),
        }
    }

    fn send(&mut self, command: Command) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        let context = Context {
            now_ms: self.now_ms,
            cluster: &self.cluster,
        };
        let outcome = self.state.run(&"g".into(), ticket, command, context);
        self.log.extend(outcome.records);
        for (ticket, reply) in outcome.replies {
            assert!(self.replies.insert(ticket, reply).is_none(), "two replies");
        }
        ticket
    }

    fn ask(&mut self, command: Command) -> Reply {
        let ticket = self.send(command);
        self.pass(0);
        self.replies.remove(&ticket).expect("a reply")
    }

    fn pass(&mut self, ms: i32) {
        let end_ms = self.now_ms + i64::from(ms);
        while let Some(at_ms) = self.state.next_deadline_ms().filter(|at| *at <= end_ms) {
            self.now_ms = self.now_ms.max(at_ms);
            self.send(Command::Elapse);
        }
        self.now_ms = end_ms;
    }

    /// Keeps the last record of each key, as compaction does.
    fn compact(&mut self) {
        let mut seen = BTreeSet::new();
        self.log.reverse();
        self.log.retain(|record| {
            seen.insert(match record {
                Record::Offset { key, .. } | Record::PendingOffset { key, .. } => {
                    format!("{key:?}")
                }
                Record::Group { .. } => "classic".to_owned(),
                Record::Resets { .. } => "resets".to_owned(),
                Record::Deletion { .. } => "deletion".to_owned(),
                Record::Modern { kind, entry, .. } => {
                    let name: &str = match entry {
                        Entry::Epoch(_) | Entry::TargetEpoch(_) => "",
                        Entry::Profile(id, _)
                        | Entry::Target(id, _)
                        | Entry::Current(id, _)
                        | Entry::Pattern(id, _) => id,
                    };
                    format!("{kind:?} {:?} {name}", std::mem::discriminant(entry))
                }
            })
        });
        self.log.reverse();
    }

    /// Replays the log into a new state, which must equal the old one unless the group is classic.
    fn fail_over(&mut self) {
        let mut state = State::new(self.config.clone());
        self.log.iter().for_each(|record| state.apply(record));
        state.lead_all(Context {
            now_ms: self.now_ms,
            cluster: &self.cluster,
        });
        let durable = |state: &State| {
            let modern = state.modern("g").map(|group| {
                let members = group.members.values();
                let members = members.map(|m| {
                    (
                        m.id.clone(),
                        m.profile.clone(),
                        m.current.clone(),
                        m.target.clone(),
                    )
                });
                let matched = group
                    .resolutions
                    .iter()
                    .map(|(p, r)| (p.clone(), r.topics.clone()));
                (
                    group.epoch,
                    group.target,
                    group.index.clone(),
                    Vec::from_iter(members),
                    Vec::from_iter(matched),
                )
            });
            (state.kind("g"), state.offsets("g").count(), modern)
        };
        assert_eq!(durable(&state), durable(&self.state));
        self.state = state;
    }

    fn try_beat(&mut self, request: MemberHeartbeat) -> Result<MemberStatus, Error> {
        match self.ask(Command::MemberHeartbeat(Box::new(request))) {
            Reply::MemberHeartbeat(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// The answer as `epoch [partitions]`, or the fault.
    fn beat(&mut self, request: MemberHeartbeat) -> String {
        match self.try_beat(request) {
            Ok(MemberStatus {
                epoch,
                assignment: None,
                ..
            }) => epoch.to_string(),
            Ok(MemberStatus {
                epoch,
                assignment: Some(assigned),
                ..
            }) => format!("{epoch} [{}]", self.cluster.print(&assigned)),
            Err(Error::Explained(fault, _)) => format!("{fault:?}"),
            Err(other) => panic!("{other:?}"),
        }
    }

    /// A heartbeat that lists the member's partitions.
    fn confirm(&mut self, member: &str, epoch: i32, owned: &str) -> String {
        let owned = Some(self.cluster.parse(owned));
        self.beat(MemberHeartbeat {
            owned,
            ..beat(member, epoch)
        })
    }

    fn commit(&mut self, member: &str, generation: i32, partitions: &str) -> Result<(), Error> {
        self.commit_with(member, generation, partitions, |_| ())
    }

    fn commit_with(
        &mut self,
        member: &str,
        generation: i32,
        partitions: &str,
        change: impl FnOnce(&mut Commit),
    ) -> Result<(), Error> {
        let partitions = self
            .cluster
            .parse(partitions)
            .into_iter()
            .map(|p| CommitPartition {
                topic: self.cluster.topic_name(p.topic).unwrap().into(),
                topic_id: p.topic,
                partition: p.partition,
                offset: 1,
                leader_epoch: -1,
                metadata: "".into(),
            });
        let mut commit = Commit {
            member_id: member.into(),
            instance_id: None,
            generation,
            knows_member_epochs: true,
            retention_ms: None,
            producer: None,
            partitions: partitions.collect(),
        };
        change(&mut commit);
        match self.ask(Command::Commit(commit)) {
            Reply::Commit(result) => result.map(drop),
            other => panic!("{other:?}"),
        }
    }

    /// Type, state and number of members.
    fn listed(&self) -> String {
        let line = |g: Listed| format!("{} {} {}", g.kind.name(), g.condition.name(), g.members);
        self.state.list().map(line).collect()
    }
}

fn names(topics: &str) -> BTreeSet<Arc<str>> {
    topics.split_whitespace().map(Arc::from).collect()
}

/// A heartbeat in which nothing has changed.
fn beat(member: &str, epoch: i32) -> MemberHeartbeat {
    MemberHeartbeat {
        kind: GroupKind::Consumer,
        member_id: member.into(),
        epoch,
        instance_id: None,
        rack: None,
        client_id: "client".into(),
        client_host: "/host".into(),
        rebalance_timeout_ms: None,
        topics: None,
        pattern: None,
        assignor: None,
        owned: None,
        budget: Arc::new(Budget(usize::MAX)),
    }
}

fn join(member: &str, topics: &str) -> MemberHeartbeat {
    MemberHeartbeat {
        rebalance_timeout_ms: Some(REBALANCE_MS),
        topics: Some(names(topics)),
        owned: Some(Partitions::new()),
        ..beat(member, 0)
    }
}

/// A classic consumer of `t` and `u`, with version 1 of the subscription. `member` is its id if `is_known`.
fn classic_join(cluster: &FakeCluster, member: &str, is_known: bool, owned: &Partitions) -> Join {
    let mut metadata = b"\0\x01\0\0\0\x02\0\x01t\0\x01u".to_vec();
    metadata.put_i32(-1);
    let assignment = super::embedded::encode_assignment(owned.iter().copied(), &[], cluster);
    metadata.put_slice(&assignment[2..assignment.len() - 4]);
    Join {
        member_id: if is_known { member } else { "" }.into(),
        fresh_member_id: member.into(),
        instance_id: None,
        client_id: "client".into(),
        client_host: "/host".into(),
        session_timeout_ms: SESSION_MS,
        rebalance_timeout_ms: REBALANCE_MS,
        protocol_type: "consumer".into(),
        protocols: vec![Protocol {
            name: "sticky".into(),
            metadata: metadata.into(),
        }],
        id_required_first: false,
        can_skip_assignment: true,
    }
}

fn classic_sync(member: &str, generation: i32, assignments: Vec<(MemberId, Bytes)>) -> Command {
    Command::Sync(Sync {
        member_id: member.into(),
        instance_id: None,
        generation,
        protocol_type: None,
        protocol: None,
        assignments,
    })
}

fn classic_beat(member: &str, generation: i32) -> Command {
    Command::Heartbeat(Heartbeat {
        member_id: member.into(),
        instance_id: None,
        generation,
    })
}

fn classic_leave(member: &str) -> Command {
    let members = vec![Leaving {
        member_id: member.into(),
        instance_id: None,
    }];
    Command::Leave(Leave { members })
}
