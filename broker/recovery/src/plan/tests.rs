use super::*;

/// A broker with a metadata log up to that index, in a group of the voters 0, 1 and 2.
fn survivor(id: i32, last: u64, remembers: bool) -> (BrokerId, Survivor) {
    let report = Report {
        group: GroupId::METADATA,
        is_running: true,
        remembers,
        is_damaged: false,
        leads: false,
        term: last,
        last: Some((1, last)),
        voters: [0, 1, 2].map(BrokerId).to_vec(),
    };
    let survivor = Survivor {
        incarnation: Uuid::from_u128(id.unsigned_abs().into()),
        is_empty: false,
        kept: Kept::All,
        is_restarted: false,
        groups: vec![report],
    };
    (BrokerId(id), survivor)
}

fn source(survivors: impl Into<Survivors>) -> Option<(BrokerId, (u64, u64))> {
    let (order, _) = plan(&Image::genesis(), &survivors.into())?;
    order.groups[0].source
}

#[test]
fn only_voters_that_remember_make_a_majority() {
    assert_eq!(source([survivor(0, 5, true), survivor(1, 4, true)]), None);
    assert_eq!(
        source([survivor(0, 5, true), survivor(1, 4, false)]),
        Some((BrokerId(0), (1, 5)))
    );
    assert_eq!(
        source([survivor(0, 5, true), survivor(3, 5, true)]),
        Some((BrokerId(0), (1, 5)))
    );
}

#[test]
fn the_longest_log_wins_also_without_a_vote_or_trust() {
    assert_eq!(
        source([survivor(0, 5, true), survivor(3, 6, true)]),
        Some((BrokerId(3), (1, 6)))
    );
    assert_eq!(
        source([survivor(0, 5, true), survivor(1, 7, false)]),
        Some((BrokerId(1), (1, 7)))
    );
}

#[test]
fn a_damaged_copy_is_discarded_however_long() {
    let mut damaged = survivor(1, 9, false);
    damaged.1.groups[0].is_damaged = true;
    let (order, report) =
        plan(&Image::genesis(), &[survivor(0, 5, true), damaged].into()).expect("no majority");
    assert_eq!(order.groups[0].source, Some((BrokerId(0), (1, 5))));
    assert_eq!(order.groups[0].discards, [(BrokerId(1), Some((1, 9)))]);
    assert_eq!((order.groups[0].term, report.to_start), (9, vec![2]));
}

#[test]
fn an_empty_voter_is_listed_to_start_also_while_it_answers() {
    let mut empty = survivor(1, 0, false);
    empty.1.is_empty = true;
    let survivors = [survivor(0, 5, true), empty].into();
    let (_, report) = plan(&Image::genesis(), &survivors).expect("no majority");
    assert_eq!(report.to_start, [1, 2]);
}
