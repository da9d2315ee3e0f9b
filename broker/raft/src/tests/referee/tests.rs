//! Every rule can be broken, and alone.

use super::*;
use crate::tests::sighting::Stored;

const THREE: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];

/// The first leads in term 2. All have four entries, of which three are committed and two applied.
fn sound() -> [Sighting; 3] {
    THREE.map(|id| Sighting {
        term: 2,
        leads: id == THREE[0],
        committed: Some((3, 2)),
        purged: None,
        snapshot: Some(1),
        applied: Some(2),
        last: Some(4),
        voters: vec![THREE.into()],
        stored: Stored {
            vote: vote(2, 0, true),
            purged: None,
            terms: [(1, 1), (2, 1), (3, 2), (4, 2)].into(),
        },
    })
}

fn vote(term: u64, candidate: i32, is_won: bool) -> Option<Vote> {
    Some(Vote {
        term,
        candidate: BrokerId(candidate),
        is_won,
    })
}

/// Judges a sound group, and then what `change` makes of it.
#[track_caller]
fn check(expected: &[Rule], change: impl FnOnce(&mut [Sighting; 3], &mut Referee)) {
    let (mut referee, mut members) = (Referee::default(), sound());
    referee.judge(&THREE.into_iter().zip(members.clone()).collect());
    change(&mut members, &mut referee);
    referee.judge(&THREE.into_iter().zip(members).collect());
    let broken: Vec<Rule> = referee.broken.iter().map(|(rule, _)| *rule).collect();
    assert_eq!(broken, expected);
}

#[test]
fn a_member_may_forget_what_is_committed_and_applied_when_it_restarts() {
    check(&[], |[_, second, _], referee| {
        referee.restarts(THREE[1]);
        (second.committed, second.applied) = (Some((1, 1)), Some(1));
    });
}

#[test]
fn two_leaders_of_a_term_are_found() {
    check(&[Rule::ElectionSafety], |[_, second, _], _| {
        second.leads = true
    });
}

#[test]
fn logs_that_differ_before_an_equal_entry_are_found() {
    check(&[Rule::LogMatching], |[_, second, third], _| {
        second.stored.terms.extend([(5, 2), (6, 4)]);
        third.stored.terms.extend([(5, 3), (6, 4)]);
    });
}

#[test]
fn a_leader_without_a_committed_entry_is_found() {
    check(&[Rule::LeaderCompleteness], |[_, second, _], _| {
        (second.term, second.leads) = (3, true);
        second.stored.terms.split_off(&3);
    });
}

#[test]
fn a_commit_of_a_minority_is_found() {
    check(&[Rule::CommittedOnQuorum], |[first, ..], _| {
        first.stored.terms.insert(5, 2);
        (first.committed, first.last) = (Some((5, 2)), Some(5));
    });
}

#[test]
fn a_commit_of_only_one_majority_of_two_is_found() {
    check(&[Rule::CommittedOnQuorum], |[first, _, third], _| {
        first.committed = Some((4, 2));
        first.voters.push([THREE[0], THREE[2]].into());
        third.stored.terms.remove(&4);
    });
}

#[test]
fn a_committed_entry_that_is_replaced_is_found() {
    check(&[Rule::CommittedImmutable], |[_, second, _], _| {
        second.stored.terms.extend([(3, 3), (4, 3)]);
        (second.term, second.committed) = (3, Some((4, 3)));
    });
}

#[test]
fn each_index_that_is_beyond_the_next_is_found() {
    let rule = [Rule::StateOrdering];
    check(&rule, |[first, ..], _| first.purged = Some(2));
    check(&rule, |[first, ..], _| first.snapshot = Some(3));
    check(&rule, |[first, ..], _| first.applied = Some(4));
    check(&rule, |[first, ..], _| first.last = Some(2));
}

#[test]
fn a_term_that_goes_back_over_a_restart_is_found() {
    check(&[Rule::MonotonicTerm], |[_, second, _], referee| {
        referee.restarts(THREE[1]);
        second.term = 1;
    });
}

#[test]
fn a_commit_that_goes_back_is_found() {
    check(&[Rule::MonotonicCommitted], |[_, second, _], _| {
        second.committed = Some((2, 1))
    });
}

#[test]
fn an_applied_index_that_goes_back_is_found() {
    check(&[Rule::MonotonicApplied], |[_, second, _], _| {
        second.applied = Some(1)
    });
}

#[test]
fn a_vote_that_is_forgotten_or_changed_over_a_restart_is_found() {
    for changed in [None, vote(1, 0, true), vote(2, 0, false), vote(2, 1, true)] {
        check(&[Rule::MonotonicVote], |[_, second, _], referee| {
            referee.restarts(THREE[1]);
            second.stored.vote = changed;
        });
    }
}
