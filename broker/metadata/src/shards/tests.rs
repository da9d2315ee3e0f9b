use std::sync::Arc;

use super::*;

const SHARD: ShardId = ShardId(0);
const MEMBERS: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];

/// Gives the first brokers' reports at each time. The first broker leads. Returns the changes of `is_leaderless`.
fn logged(is_leaderless: bool, rounds: &[(Duration, usize)]) -> Vec<Option<bool>> {
    let mut image = Image::genesis();
    let mut shard = Shard::new(SHARD, MEMBERS.to_vec(), MEMBERS[0]);
    shard.is_leaderless = is_leaderless;
    image.shards.insert(SHARD, Arc::new(shard));
    let report = |id: &BrokerId| Report {
        group: GroupId::shard(SHARD),
        is_running: true,
        remembers: true,
        is_damaged: false,
        leads: *id == MEMBERS[0],
        term: 1,
        last: Some((1, 1)),
        voters: MEMBERS.to_vec(),
    };
    let (start, mut faults) = (Instant::now(), Faults::new());
    let round = |&(after, answering): &(Duration, usize)| {
        let reports = MEMBERS
            .iter()
            .take(answering)
            .map(|id| (*id, vec![report(id)]));
        let views = changes(&image, &reports.collect(), &mut faults, start + after);
        views.first().map(|view| view.is_leaderless)
    };
    rounds.iter().map(round).collect()
}

#[test]
fn a_leader_without_a_majority_is_logged_once_that_has_lasted() {
    let rounds = [(Duration::ZERO, 1), (FAULT_AFTER / 2, 1), (FAULT_AFTER, 1)];
    assert_eq!(logged(false, &rounds), [None, None, Some(true)]);
}

#[test]
fn a_fault_that_ends_is_timed_anew() {
    let rounds = [(Duration::ZERO, 1), (FAULT_AFTER / 2, 2), (FAULT_AFTER, 1)];
    assert_eq!(logged(false, &rounds), [None; 3]);
}

#[test]
fn a_logged_fault_stays_until_a_majority_answers() {
    let rounds = [(Duration::ZERO, 0), (Duration::ZERO, 2)];
    assert_eq!(logged(true, &rounds), [None, Some(false)]);
}
