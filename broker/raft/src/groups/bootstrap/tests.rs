use super::*;
use crate::types::log_id;

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn report(remembers: bool, last: Option<u64>, voters: &[i32]) -> Report {
    Report {
        standing: Standing {
            remembers,
            original: false,
            has_room: true,
            term: 1,
            last: last.map(|index| log_id(1, index)),
        },
        voters: ids(voters),
    }
}

fn holder(last: u64, voters: &[i32]) -> Option<Report> {
    Some(report(true, Some(last), voters))
}

fn empty() -> Option<Report> {
    Some(report(false, None, &[]))
}

/// Broker 0 decides; the reports are those of brokers 1 and up.
fn check(reports: &[Option<Report>], announced: &[i32]) -> Verdict {
    let reports = (1..).map(BrokerId).zip(reports.iter().cloned()).collect();
    decide(BrokerId(0), &reports, &ids(announced).into_iter().collect())
}

fn lost(holders: &[i32], voters: &[i32]) -> Verdict {
    Verdict::Stop(Conflict::QuorumLost {
        holders: ids(holders),
        voters: ids(voters),
    })
}

#[test]
fn a_new_cluster_needs_an_answer_from_every_broker() {
    assert_eq!(check(&[], &[]), Verdict::NewCluster);
    assert_eq!(check(&[empty(), empty()], &[]), Verdict::NewCluster);
    assert_eq!(check(&[empty(), None], &[]), Verdict::Wait(ids(&[2])));
}

#[test]
fn a_voter_stops_when_the_log_survives_only_on_a_minority() {
    assert_eq!(check(&[holder(9, &[0])], &[]), lost(&[1], &[0]));
    let learner = [empty(), empty(), holder(9, &[0, 1, 2])];
    assert_eq!(check(&learner, &[]), lost(&[3], &[0, 1, 2]));
    let one_of_three = [empty(), holder(9, &[0, 1, 2])];
    assert_eq!(check(&one_of_three, &[]), lost(&[2], &[0, 1, 2]));
}

#[test]
fn a_voter_rejoins_while_a_majority_may_have_the_log() {
    let three = holder(9, &[0, 1, 2]);
    assert_eq!(
        check(&[three.clone(), three.clone()], &[1]),
        Verdict::Rejoin
    );
    let stale = holder(4, &[0]);
    assert_eq!(check(&[three.clone(), stale.clone()], &[]), Verdict::Rejoin);
    assert_eq!(check(&[stale, None], &[]), Verdict::Rejoin);
    // The first leader of a new cluster has an entry that its voter has not received yet.
    let voted = Some(report(true, None, &[]));
    assert_eq!(check(&[three, voted], &[]), Verdict::Rejoin);
    // This broker is new, and the only voter has its log.
    assert_eq!(check(&[holder(9, &[1]), empty()], &[]), Verdict::Rejoin);
}

#[test]
fn a_broker_outside_the_configuration_stops_a_new_cluster() {
    let stop = Verdict::Stop(Conflict::Unconfigured(ids(&[7])));
    assert_eq!(check(&[], &[7]), stop);
    assert_eq!(
        check(&[empty()], &[1]),
        Verdict::NewCluster,
        "emptied since"
    );
}
