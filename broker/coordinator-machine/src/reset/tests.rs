#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use bytes::Bytes;
use model::TopicPartition;

use super::*;
use crate::{
    Cluster, Command, Commit, CommitPartition, Config, Context, Error, Heartbeat, Join, Protocol,
    Reply, Sync, Ticket, Timing, TopicShape,
};

const ASSIGNMENT: Bytes = Bytes::from_static(b"from the leader");

struct Paused(bool);

impl Cluster for Paused {
    fn version(&self) -> u64 {
        self.0.into()
    }

    fn topic(&self, _: &str) -> Option<TopicShape> {
        None
    }

    fn topic_name(&self, _: TopicId) -> Option<&str> {
        None
    }

    fn racks(&self, _: TopicPartition) -> Vec<&str> {
        Vec::new()
    }

    fn timing(&self, _: GroupKind, _: &GroupId) -> Timing {
        Timing {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 0,
        }
    }

    fn is_paused(&self, _: &GroupId) -> bool {
        self.0
    }
}

/// The classic group `g` on the two partitions of `t`, whose logs have the offsets 10 to 100.
struct Group {
    state: State,
    log: Vec<Record>,
    is_paused: bool,
}

fn config() -> Config {
    Config {
        initial_rebalance_delay_ms: 0,
        ..Config::default()
    }
}

fn goals(target: Target) -> Vec<Goal> {
    [0, 1]
        .map(|partition| Goal {
            topic: "t".into(),
            topic_id: TopicId::default(),
            partition,
            bounds: (10, 100),
            target,
        })
        .into()
}

fn reset(id: &str, target: Option<Target>) -> OffsetReset {
    OffsetReset {
        request_id: id.into(),
        goals: target.map(goals),
        is_dry_run: false,
        fences: false,
    }
}

impl Group {
    fn at_50() -> Self {
        let mut group = Self {
            state: State::new(config()),
            log: Vec::new(),
            is_paused: false,
        };
        group.commit("", -1, 50).unwrap();
        group
    }

    fn run(&mut self, command: Command) -> Option<Reply> {
        let context = Context {
            now_ms: 1,
            cluster: &Paused(self.is_paused),
        };
        let mut outcome = self.state.run(&"g".into(), Ticket(1), command, context);
        self.log.append(&mut outcome.records);
        outcome.replies.pop().map(|(_, reply)| reply)
    }

    fn fail_over(&mut self) {
        self.state = State::new(config());
        self.log.iter().for_each(|record| self.state.apply(record));
        self.state.lead(1);
    }

    fn commit(&mut self, member: &str, generation: i32, offset: i64) -> Result<(), Error> {
        let partition = CommitPartition {
            topic: "t".into(),
            topic_id: TopicId::default(),
            partition: 0,
            offset,
            leader_epoch: -1,
            metadata: "".into(),
        };
        let commit = Commit {
            member_id: member.into(),
            instance_id: None,
            generation,
            knows_member_epochs: false,
            retention_ms: None,
            producer: None,
            partitions: vec![partition],
        };
        let Some(Reply::Commit(result)) = self.run(Command::Commit(commit)) else {
            panic!("no answer to a commit")
        };
        result.map(drop)
    }

    fn reset(&mut self, reset: OffsetReset) -> Result<ResetPhase, ResetRefusal> {
        let Some(Reply::Reset(plan)) = self.run(Command::Reset(reset.into())) else {
            panic!("no answer to a reset")
        };
        plan.map(|plan| plan.phase)
    }

    /// The generation and the assignment of the one member `m`.
    fn join(&mut self, member: &str) -> (i32, Bytes) {
        let join = Join {
            member_id: member.into(),
            fresh_member_id: "m".into(),
            instance_id: None,
            client_id: "c".into(),
            client_host: "h".into(),
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 10_000,
            protocol_type: "consumer".into(),
            protocols: vec![Protocol {
                name: "range".into(),
                metadata: Bytes::new(),
            }],
            id_required_first: false,
            can_skip_assignment: false,
        };
        let Some(Reply::Join(Ok(joined))) = self
            .run(Command::Join(join))
            .or_else(|| self.run(Command::Elapse))
        else {
            panic!("no answer to a join")
        };
        let sync = Sync {
            member_id: "m".into(),
            instance_id: None,
            generation: joined.generation,
            protocol_type: None,
            protocol: None,
            assignments: vec![("m".into(), ASSIGNMENT)],
        };
        let Some(Reply::Sync(Ok(synced))) = self.run(Command::Sync(sync)) else {
            panic!("no answer to a sync")
        };
        (joined.generation, synced.assignment)
    }

    fn must_join(&mut self, generation: i32) -> bool {
        self.run(Command::Heartbeat(Heartbeat {
            member_id: "m".into(),
            instance_id: None,
            generation,
        })) != Some(Reply::Heartbeat(Ok(())))
    }

    fn offsets(&self) -> [Option<i64>; 2] {
        [0, 1].map(|partition| Some(self.state.committed("g", "t", partition)?.offset))
    }
}

#[test]
fn a_request_id_is_applied_once_also_by_a_new_coordinator() {
    let mut group = Group::at_50();
    let back = |id| reset(id, Some(Target::Shift(-15)));
    assert_eq!(
        group.reset(OffsetReset {
            is_dry_run: true,
            ..back("a")
        }),
        Ok(ResetPhase::Planned)
    );
    assert_eq!(
        [group.reset(back("a")), group.reset(back("b"))],
        [Ok(ResetPhase::Applied); 2]
    );
    group.fail_over();
    assert_eq!(
        [group.reset(back("a")), group.reset(back("b"))],
        [Ok(ResetPhase::AppliedBefore); 2]
    );
    assert_eq!(group.offsets(), [Some(20), None]);
    group.reset(back("c")).unwrap();
    assert_eq!(group.offsets(), [Some(10), None]);
}

#[test]
fn an_undo_restores_offsets_and_their_absence() {
    let mut group = Group::at_50();
    assert_eq!(
        group.reset(reset("undo", None)),
        Err(ResetRefusal::NothingToUndo)
    );
    group
        .reset(reset("a", Some(Target::Offset(i64::MAX))))
        .unwrap();
    assert_eq!(group.offsets(), [Some(100); 2]);
    group.fail_over();
    group.reset(reset("undo", None)).unwrap();
    assert_eq!(group.offsets(), [Some(50), None]);
    group.run(Command::Delete);
    group.fail_over();
    assert!(group.state.resets.is_empty());
}

#[test]
fn a_reset_waits_for_members_or_fences_their_commits() {
    let mut group = Group::at_50();
    let (generation, _) = group.join("");
    let earliest = || reset("a", Some(Target::Offset(0)));
    assert_eq!(group.reset(earliest()), Ok(ResetPhase::Waiting));
    assert_eq!(group.commit("m", generation, 60), Ok(()));
    assert_eq!(
        group.reset(OffsetReset {
            fences: true,
            ..earliest()
        }),
        Ok(ResetPhase::Applied)
    );
    for _ in 0..2 {
        assert_eq!(group.commit("m", generation, 70), Err(Error::UnknownMember));
        assert_eq!(group.offsets(), [Some(10); 2]);
        group.fail_over();
    }
}

#[test]
fn a_start_offset_never_replaces_a_commit() {
    let mut group = Group::at_50();
    group.run(Command::Start(goals(Target::Offset(100))));
    group.run(Command::Start(goals(Target::Offset(10))));
    assert_eq!(group.offsets(), [Some(50), Some(100)]);
}

#[test]
fn a_pause_takes_one_rebalance_and_a_new_coordinator_ends_it() {
    let mut group = Group::at_50();
    let (generation, _) = group.join("");
    group.is_paused = true;
    assert!(group.must_join(generation));
    assert_eq!(group.commit("m", generation, 60), Ok(()));
    let (generation, assignment) = group.join("m");
    assert_eq!(&assignment[..], b"\0\0\0\0\0\0\xff\xff\xff\xff");
    group.fail_over();
    assert!(!group.must_join(generation));
    group.is_paused = false;
    assert!(group.must_join(generation));
    assert_eq!(group.join("m").1, ASSIGNMENT);
}

impl Group {
    fn unknown() -> Self {
        Self {
            state: State::new(config()),
            log: Vec::new(),
            is_paused: false,
        }
    }

    /// Whether the copy was taken, and the offset of partition 0 afterwards.
    fn copy(&mut self, offset: i64, may_rewind: bool, is_last: bool) -> (bool, Option<i64>) {
        let offsets = vec![crate::CopiedOffset {
            topic: "t".into(),
            topic_id: TopicId::default(),
            partition: 0,
            offset,
            metadata: "".into(),
            may_rewind,
        }];
        let reply = self.run(Command::Copy(crate::OffsetCopy {
            offsets,
            is_last,
            is_restart: false,
        }));
        let committed = self.state.committed("g", "t", 0);
        assert!(committed.is_none_or(|of| of.shown_leader_epoch() == -1));
        let is_stored = reply == Some(Reply::Copy(crate::CopyOutcome::Stored));
        (is_stored, committed.map(|of| of.offset))
    }
}

#[test]
fn copied_offsets_follow_and_go_back_only_where_the_source_did() {
    let mut group = Group::unknown();
    assert_eq!(group.copy(20, true, false), (true, Some(20)));
    group.fail_over();
    assert_eq!(group.copy(30, false, false), (true, Some(30)));
    assert_eq!(group.copy(25, false, false), (true, Some(30)));
    assert_eq!(group.copy(25, true, false), (true, Some(25)));
    let written = group.log.len();
    group.copy(25, true, false);
    assert_eq!(group.log.len(), written);
}

#[test]
fn a_commit_a_member_or_the_last_copy_ends_the_copying() {
    let takeovers: [fn(&mut Group); 3] = [
        |group| group.commit("", -1, 20).unwrap(),
        |group| drop(group.join("")),
        |group| assert!(group.copy(20, true, true).0),
    ];
    for take_over in takeovers {
        let mut group = Group::unknown();
        group.copy(20, true, false);
        take_over(&mut group);
        assert_eq!(group.copy(30, true, false), (false, Some(20)));
        group.fail_over();
        assert_eq!(group.copy(30, true, true), (false, Some(20)));
    }
}

#[test]
fn a_restart_gives_a_group_in_use_an_offset_unless_it_has_one_in_the_new_topic() {
    let mut group = Group::unknown();
    group.copy(20, true, true);
    for offset in [3, 7] {
        let offsets = vec![crate::CopiedOffset {
            topic: "t".into(),
            topic_id: TopicId("00000000000000000000000000000099".parse().unwrap()),
            partition: 0,
            offset,
            metadata: "".into(),
            may_rewind: true,
        }];
        group.run(Command::Copy(crate::OffsetCopy {
            offsets,
            is_last: false,
            is_restart: true,
        }));
        assert_eq!(group.copy(30, true, false), (false, Some(3)));
    }
}
