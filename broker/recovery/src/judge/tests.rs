use broker_raft::Position;
use uuid::Uuid;

use super::*;
use crate::history::Life;

const PEER: BrokerId = BrokerId(1);

fn statement(incarnation: u128, tokens: &[u64]) -> Statement {
    let life = |token: &u64| Life {
        token: *token,
        epoch: 0,
        from: Position::default(),
    };
    Statement {
        history: History {
            incarnation: Uuid::from_u128(incarnation),
            lives: tokens.iter().map(life).collect(),
            ..History::default()
        },
        is_new: tokens.is_empty(),
        ..Statement::default()
    }
}

fn order(number: u64, id: u128, kept: &[u128]) -> Option<Order> {
    Some(Order {
        number,
        id: Uuid::from_u128(id),
        name: "r".to_owned(),
        kept: kept.iter().map(|id| (PEER, Uuid::from_u128(*id))).collect(),
        ..Order::default()
    })
}

/// The verdict of the first, after a check that the second admits exactly when the first does.
fn verdict(own: &Statement, theirs: &Statement) -> Verdict {
    let verdict = judge(own, PEER, theirs);
    assert_eq!(
        verdict == Verdict::Admit,
        judge(theirs, PEER, own) == Verdict::Admit
    );
    verdict
}

#[test]
fn a_recovery_admits_kept_and_new_directories_only() {
    let survivor = Statement {
        order: order(1, 1, &[1, 2]),
        ..statement(1, &[1])
    };
    assert_eq!(verdict(&statement(2, &[2]), &survivor), Verdict::Admit);
    assert_eq!(verdict(&statement(4, &[]), &survivor), Verdict::Admit);
    let fenced = Verdict::Stop(Stop::Fenced("r".to_owned()));
    assert_eq!(verdict(&statement(3, &[3]), &survivor), fenced);
    let mut knowing = survivor.clone();
    knowing
        .order
        .as_mut()
        .expect("set")
        .lost
        .push((PEER, Uuid::from_u128(4)));
    assert_eq!(
        verdict(&statement(4, &[]), &knowing),
        Verdict::Stop(Stop::Fenced("r".to_owned()))
    );
    let rival = Statement {
        order: order(1, 2, &[3]),
        ..statement(3, &[3])
    };
    assert!(matches!(verdict(&rival, &survivor), Verdict::Refuse(_)));
}

#[test]
fn of_two_histories_the_one_without_a_lease_stops() {
    let mut witness = statement(1, &[1]);
    witness.seen.update(&statement(2, &[2, 3]).history);
    let forked = statement(2, &[2, 4]);
    assert_eq!(
        verdict(&witness, &forked),
        Verdict::Stop(Stop::HoldsForgotten(PEER))
    );
    assert!(matches!(verdict(&forked, &witness), Verdict::Refuse(_)));
    witness.is_serving = true;
    assert!(matches!(verdict(&witness, &forked), Verdict::Refuse(_)));
    assert_eq!(
        verdict(&forked, &witness),
        Verdict::Stop(Stop::SecondHistory(PEER))
    );
    assert_eq!(
        verdict(&statement(2, &[2]), &witness),
        Verdict::Stop(Stop::WentBack(PEER))
    );
}

#[test]
fn a_recovered_clone_neither_stops_nor_commands_a_broker_that_it_dials() {
    let clone = Statement {
        order: order(1, 1, &[1, 2]),
        ..statement(1, &[1])
    };
    for (incarnation, is_serving) in [(2, true), (2, false), (3, true), (3, false)] {
        let own = Statement {
            is_serving,
            ..statement(incarnation, &[2])
        };
        assert_eq!(
            judge_caller(&own, PEER, &clone),
            Verdict::Refuse(UNCONFIRMED_RECOVERY)
        );
    }
}

#[test]
fn an_empty_broker_admits_a_recovered_survivor_that_it_does_not_dial() {
    let survivor = Statement {
        order: order(1, 1, &[1]),
        ..statement(1, &[1])
    };
    let empty = Statement {
        is_new: true,
        ..statement(2, &[])
    };
    assert_eq!(judge_caller(&empty, PEER, &survivor), Verdict::Admit);
}

#[test]
fn a_directory_that_joined_after_a_recovery_is_admitted_without_its_copy_of_the_order() {
    let mut order = order(1, 1, &[1]).expect("set");
    order.admit(PEER, Uuid::from_u128(2));
    order.admit(PEER, Uuid::from_u128(3));
    let survivor = Statement {
        order: Some(order),
        ..statement(1, &[1])
    };
    assert_eq!(verdict(&statement(3, &[3]), &survivor), Verdict::Admit);
    assert_ne!(verdict(&statement(2, &[2]), &survivor), Verdict::Admit);
}

#[test]
fn a_directory_of_an_earlier_cluster_stops_once_the_new_one_serves() {
    let of_origin = |origin: Option<u128>, is_serving| Statement {
        origin: origin.map(Uuid::from_u128),
        is_serving,
        is_voter: true,
        ..statement(1, &[1])
    };
    let old = Statement {
        is_voter: false,
        ..of_origin(Some(1), true)
    };
    let restarted = verdict(&of_origin(Some(2), false), &old);
    assert_eq!(restarted, Verdict::Refuse(OTHER_ORIGIN));
    let called = judge_caller(&old, PEER, &of_origin(Some(2), true));
    assert_eq!(called, Verdict::Refuse(OTHER_ORIGIN));
    assert_eq!(verdict(&old, &of_origin(None, false)), Verdict::Admit);
    assert_eq!(verdict(&old, &of_origin(Some(1), true)), Verdict::Admit);
    assert!(matches!(
        verdict(&old, &of_origin(Some(2), false)),
        Verdict::Refuse(_)
    ));
    let stop = Verdict::Stop(Stop::EarlierCluster(PEER));
    assert_eq!(verdict(&old, &of_origin(Some(2), true)), stop);

    let recovered = Statement {
        order: order(1, 1, &[1]),
        ..of_origin(Some(2), true)
    };
    assert_eq!(verdict(&old, &recovered), Verdict::Admit);
}
