use broker_raft::Status;
use machine::metadata::shard::Change::{self, Add, Remove};
use model::BrokerId;

use super::{Step, decide};

fn ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

/// Broker 0 leads.
fn step(change: Change, voters: &[i32], learners: &[i32], current: &[i32]) -> Step {
    let status = Status {
        leader: Some(BrokerId(0)),
        voters: ids(voters),
        learners: ids(learners),
        ..Status::default()
    };
    decide(change, &status, &ids(current))
}

#[test]
fn a_new_member_votes_when_it_has_caught_up() {
    let add = Add(BrokerId(2));
    assert_eq!(step(add, &[0, 1], &[], &[0, 1]), Step::AddLearner);
    assert_eq!(step(add, &[0, 1], &[2], &[0, 1]), Step::Wait);
    assert_eq!(step(add, &[0, 1], &[2], &[0, 1, 2]), Step::AddVoter);
    assert_eq!(step(add, &[0, 1, 2], &[], &[0, 1]), Step::End);
}

#[test]
fn a_member_leaves_when_the_others_can_do_without_it() {
    let (leader, other) = (Remove(BrokerId(0)), Remove(BrokerId(2)));
    assert_eq!(step(other, &[0, 1, 2], &[], &[0, 2]), Step::Wait);
    assert_eq!(step(other, &[0, 1, 2], &[], &[0, 1]), Step::RemoveVoter);
    assert_eq!(step(other, &[0, 1], &[2], &[0, 1]), Step::RemoveLearner);
    assert_eq!(step(other, &[0, 1], &[], &[0, 1]), Step::End);
    assert_eq!(step(leader, &[0, 1, 2], &[], &[0, 1]), Step::Wait);
    assert_eq!(step(leader, &[0, 1, 2], &[], &[0, 1, 2]), Step::HandOver);
}

#[test]
fn a_voter_of_a_joint_membership_has_not_joined_yet() {
    let status = Status {
        voters: ids(&[0, 1, 2]),
        changing: true,
        ..Status::default()
    };
    let next = decide(Add(BrokerId(2)), &status, &status.voters);
    assert_eq!(next, Step::LeaveJoint);
}
