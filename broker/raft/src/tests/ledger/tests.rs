//! Every rule that machines are held to can be broken.

use super::*;

/// Lets `misbehave` have two machines, of which the first has led term 1 and applied command 7 at index 1.
#[track_caller]
fn check(expected: Rule, misbehave: impl FnOnce(&mut History, &mut History)) {
    let ledger = Arc::default();
    let [mut first, mut second] = [0, 1].map(|id| History::new(BrokerId(id), &ledger));
    first.leadership(true, 1);
    apply(&mut first, 1, 7);
    misbehave(&mut first, &mut second);
    let broken: Vec<Rule> = ledger.lock().broken.iter().map(|(rule, _)| *rule).collect();
    assert_eq!(broken, [expected]);
}

fn apply(machine: &mut History, term: u64, command: u64) {
    let entry = Entry {
        index: 1,
        term,
        now_ms: 0,
        commands: vec![command.to_be_bytes().to_vec().into()],
        leading: false,
        is_recovered: false,
    };
    machine.apply(&entry).expect("applied");
}

fn restore(machine: &mut History, commands: &str) {
    machine.restore(&mut commands.as_bytes()).expect("read");
}

#[test]
fn two_leaders_of_a_term_are_found() {
    check(Rule::ElectionSafety, |_, second| second.leadership(true, 1));
}

#[test]
fn another_term_at_an_applied_index_is_found() {
    check(Rule::LogMatching, |_, second| apply(second, 2, 7));
}

#[test]
fn a_leader_that_has_not_applied_what_came_before_is_found() {
    check(Rule::LeaderCompleteness, |_, second| {
        second.leadership(true, 2)
    });
}

#[test]
fn machines_that_differ_by_a_command_or_a_snapshot_are_found() {
    check(Rule::StateMachineSafety, |_, second| apply(second, 1, 8));
    check(Rule::StateMachineSafety, |_, second| restore(second, "[8]"));
}

#[test]
fn a_snapshot_that_takes_a_machine_back_is_found() {
    check(Rule::MonotonicState, |first, _| restore(first, "[]"));
}
