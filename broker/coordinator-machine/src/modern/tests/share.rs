//! Scenarios of the members of share groups.

use super::*;

fn share(member: &str, epoch: i32, topics: Option<&str>) -> MemberHeartbeat {
    MemberHeartbeat {
        kind: GroupKind::Share,
        topics: topics.map(names),
        ..beat(member, epoch)
    }
}

#[test]
fn members_take_their_targets_at_once_and_share_partitions() {
    let mut w = World::new(|config| config.modern.share_size_max = 3);
    assert_eq!(w.beat(share("a", 0, Some(""))), "InvalidRequest");
    assert_eq!(w.beat(share("a", 0, Some("u"))), "2 [u0 u1]");
    assert_eq!(w.beat(share("b", 0, Some("u"))), "3 [u1]");
    assert_eq!(w.beat(share("a", 2, None)), "3 [u0]");
    assert_eq!(w.beat(share("a", 2, None)), "3");
    assert_eq!(w.beat(share("a", 1, None)), "FencedEpoch");
    assert_eq!(w.beat(share("c", 0, Some("u"))), "4 [u0]");
    assert_eq!(w.beat(share("d", 0, Some("u"))), "GroupFull");
    w.fail_over();
    assert_eq!(w.listed(), "share Stable 3");
    assert_eq!(w.beat(share("a", -1, None)), "-1");
    w.pass(SESSION_MS);
    assert_eq!(w.state.share_group("g"), ShareGroupStatus::Empty);
}

#[test]
fn a_share_group_keeps_its_id_until_it_is_deleted() {
    let mut w = World::new(|_| ());
    assert_eq!(
        w.ask(Command::CreateShareGroup),
        Reply::CreateShareGroup(ShareGroupStatus::Empty)
    );
    w.send(Command::ExpireOffsets);
    w.fail_over();
    assert_eq!(w.beat(join("a", "t")), "GroupNotFound");
    assert_eq!(w.commit("", -1, "t0"), Err(Error::GroupNotFound));
    let join_group = classic_join(&w.cluster, "a", false, &Partitions::new());
    assert_eq!(
        w.ask(Command::Join(join_group)),
        Reply::Join(Err(Error::InconsistentProtocol))
    );
    assert_eq!(w.ask(Command::Delete), Reply::Delete(Ok(())));
    assert_eq!(w.state.share_group("g"), ShareGroupStatus::Absent);
    w.beat(join("a", "t"));
    w.compact();
    w.fail_over();
    assert_eq!(w.beat(share("b", 0, Some("t"))), "GroupNotFound");
    assert_eq!(
        w.ask(Command::CreateShareGroup),
        Reply::CreateShareGroup(ShareGroupStatus::OtherType)
    );
}
