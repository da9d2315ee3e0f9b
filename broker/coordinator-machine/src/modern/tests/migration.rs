//! Scenarios of groups that change their type.

use super::super::embedded;
use super::*;

const REBALANCING: Reply = Reply::Heartbeat(Err(Error::RebalanceInProgress));

/// The generation that the classic member `c` gets.
fn rejoin(w: &mut World, is_known: bool, owned: &str) -> Result<i32, Error> {
    let join = classic_join(&w.cluster, "c", is_known, &w.cluster.parse(owned));
    match w.ask(Command::Join(join)) {
        Reply::Join(joined) => joined.map(|joined| joined.generation),
        other => panic!("{other:?}"),
    }
}

fn synced(w: &mut World, generation: i32) -> String {
    let Reply::Sync(Ok(synced)) = w.ask(classic_sync("c", generation, Vec::new())) else {
        panic!("the sync is refused");
    };
    let assignment = embedded::assignment(&synced.assignment, &w.cluster).unwrap();
    w.cluster.print(&assignment.partitions)
}

/// A classic group whose only member `c` has `t0 t1 u0 u1`, with `user_data`.
fn classic_group(policy: &str, user_data: &[u8]) -> World {
    let mut w =
        World::new(|config| config.modern.migration = MigrationPolicy::parse(policy).unwrap());
    w.cluster.set("t", 2);
    assert_eq!(rejoin(&mut w, false, ""), Ok(1));
    let all = w.cluster.parse("t0 t1 u0 u1").into_iter();
    let mut bytes = embedded::encode_assignment(all, &[], &w.cluster).to_vec();
    bytes.truncate(bytes.len() - 4);
    bytes.put_slice(user_data);
    w.ask(classic_sync("c", 1, vec![("c".into(), bytes.into())]));
    w.commit("c", 1, "t0").unwrap();
    w
}

const NO_USER_DATA: &[u8] = &[0xff; 4];

#[test]
fn a_live_group_is_upgraded_and_downgraded_and_keeps_its_offsets() {
    let mut w = classic_group("bidirectional", NO_USER_DATA);
    assert_eq!(w.beat(join("a", "t u")), "2 []");
    w.fail_over();
    assert_eq!(w.ask(classic_beat("c", 1)), REBALANCING);
    assert_eq!(rejoin(&mut w, true, "t0 t1 u0 u1"), Ok(1));
    assert_eq!(synced(&mut w, 1), "t0 u0");
    assert_eq!(w.beat(beat("a", 2)), "2");
    assert_eq!(w.commit("c", 1, "t1"), Ok(()));
    assert_eq!(rejoin(&mut w, true, "t0 u0"), Ok(2));
    assert_eq!(synced(&mut w, 2), "t0 u0");
    assert_eq!(w.beat(beat("a", 2)), "2 [t1 u1]");
    assert_eq!(w.ask(classic_beat("c", 2)), Reply::Heartbeat(Ok(())));
    assert_eq!(w.commit("c", 1, "t1"), Err(Error::IllegalGeneration));
    assert_eq!(w.listed(), "consumer Stable 2");

    w.beat(beat("a", -1));
    assert_eq!(w.listed(), "classic PreparingRebalance 1");
    assert_eq!(w.ask(classic_beat("c", 2)), REBALANCING);
    w.compact();
    w.fail_over();
    assert_eq!(
        w.ask(classic_beat("c", 2)),
        Reply::Heartbeat(Err(Error::IllegalGeneration))
    );
    assert_eq!(rejoin(&mut w, true, ""), Ok(4));
    assert_eq!(w.state.offsets("g").count(), 2);
}

#[test]
fn the_policy_and_the_assignments_decide_whether_a_live_group_changes() {
    for (policy, user_data, after_join, after_leave) in [
        ("disabled", NO_USER_DATA, "classic", "classic"),
        ("downgrade", NO_USER_DATA, "classic", "classic"),
        ("upgrade", NO_USER_DATA, "consumer", "consumer"),
        ("BIDIRECTIONAL", b"\0\0\0\x01x", "classic", "classic"),
        ("bidirectional", b"\0", "classic", "classic"),
    ] {
        let mut w = classic_group(policy, user_data);
        let is_refused = w.beat(join("a", "t")) == "GroupNotFound";
        assert_eq!(is_refused, after_join == "classic");
        assert_eq!(w.state.kind("g").unwrap().name(), after_join, "{policy}");
        w.beat(beat("a", -1));
        assert_eq!(w.state.kind("g").unwrap().name(), after_leave, "{policy}");
    }
}

#[test]
fn an_empty_group_changes_its_type_whatever_the_policy() {
    let mut w = classic_group("disabled", NO_USER_DATA);
    w.ask(classic_leave("c"));
    assert_eq!(w.beat(join("a", "u")), "2 [u0 u1]");
    assert_eq!(rejoin(&mut w, false, ""), Err(Error::InconsistentProtocol));
    w.beat(beat("a", -1));
    w.fail_over();
    assert_eq!(rejoin(&mut w, true, ""), Err(Error::UnknownMember));
    assert_eq!(rejoin(&mut w, false, ""), Ok(1));
    w.fail_over();
    assert_eq!(w.state.offsets("g").count(), 1);
}

#[test]
fn an_upgrade_answers_the_joins_that_wait() {
    let mut w = classic_group("upgrade", NO_USER_DATA);
    let newcomer = classic_join(&w.cluster, "d", false, &Partitions::new());
    let ticket = w.send(Command::Join(newcomer));
    w.beat(join("a", "t"));
    assert_eq!(
        w.replies[&ticket],
        Reply::Join(Err(Error::RebalanceInProgress))
    );
}

#[test]
fn a_classic_member_that_does_not_join_again_in_time_is_removed() {
    let mut w = classic_group("upgrade", NO_USER_DATA);
    w.beat(join("a", "t u"));
    assert_eq!(w.ask(classic_beat("c", 1)), REBALANCING);
    w.pass(REBALANCE_MS - 1);
    assert_eq!(w.ask(classic_beat("c", 1)), REBALANCING);
    w.pass(1);
    assert_eq!(w.beat(beat("a", 2)), "3 [t0 t1 u0 u1]");
}

#[test]
fn a_subscription_that_is_cut_short_is_malformed() {
    let w = World::new(|_| ());
    let join = classic_join(&w.cluster, "c", false, &w.cluster.parse("t0 u1"));
    let bytes = &join.protocols[0].metadata;
    let whole = embedded::subscription(bytes, &w.cluster).unwrap();
    assert_eq!(w.cluster.print(&whole.owned), "t0 u1");
    for len in 0..bytes.len() {
        assert!(
            embedded::subscription(&bytes[..len], &w.cluster).is_none(),
            "{len}"
        );
    }
}

#[test]
fn a_static_member_that_upgrades_a_rebalancing_group_gets_the_partitions() {
    let mut w = World::new(|_| {});
    w.cluster.set("t", 2);
    let mut first = classic_join(&w.cluster, "c", false, &Partitions::new());
    first.instance_id = Some("one".into());
    assert!(matches!(w.ask(Command::Join(first)), Reply::Join(Ok(_))));
    let mut again = join("a", "t u");
    again.instance_id = Some("one".into());
    assert!(w.beat(again).ends_with("[t0 t1 u0 u1]"));
}
