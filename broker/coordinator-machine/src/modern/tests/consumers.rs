//! Scenarios of consumer groups.

use super::*;

/// `a` has `t0 t1` and `b` has `t2 t3`, at epoch 3.
fn pair() -> World {
    let mut w = World::new(|_| ());
    assert_eq!(w.beat(join("a", "t")), "2 [t0 t1 t2 t3]");
    assert_eq!(w.beat(join("b", "t")), "3 []");
    assert_eq!(w.beat(beat("a", 2)), "2 [t0 t1]");
    assert_eq!(w.confirm("a", 2, "t0 t1"), "3");
    assert_eq!(w.beat(beat("b", 3)), "3 [t2 t3]");
    assert_eq!(w.listed(), "consumer Stable 2");
    w
}

fn with_instance(request: MemberHeartbeat) -> MemberHeartbeat {
    MemberHeartbeat {
        instance_id: Some("i".into()),
        ..request
    }
}

#[test]
fn a_partition_moves_only_after_its_owner_has_revoked_it_also_across_a_fail_over() {
    let mut w = World::new(|_| ());
    w.beat(join("a", "t"));
    w.beat(join("b", "t"));
    assert_eq!(w.beat(beat("a", 2)), "2 [t0 t1]");
    w.fail_over();
    assert_eq!(w.confirm("a", 2, "t0 t1 t2"), "2");
    assert_eq!(w.beat(beat("a", 2)), "2");
    assert_eq!(w.beat(beat("b", 3)), "3");
    assert_eq!(w.listed(), "consumer Reconciling 2");
    assert_eq!(w.confirm("a", 2, "t0 t1"), "3");
    assert_eq!(w.beat(beat("b", 3)), "3 [t2 t3]");
}

#[test]
fn a_heartbeat_that_changes_nothing_writes_nothing() {
    let mut w = pair();
    let written = w.log.len();
    w.cluster.set("unrelated", 1);
    assert_eq!(w.beat(beat("a", 3)), "3");
    let owned = Some(w.cluster.parse("t0 t1"));
    let full = MemberHeartbeat {
        epoch: 3,
        owned,
        budget: Arc::new(Budget(0)),
        ..join("a", "t")
    };
    assert_eq!(w.beat(full), "3 [t0 t1]");
    assert_eq!(w.log.len(), written);
}

#[test]
fn the_previous_epoch_is_accepted_only_without_revoked_partitions() {
    let mut w = pair();
    assert_eq!(w.confirm("a", 2, "t0 t1"), "3");
    assert_eq!(w.confirm("a", 2, "t0 t2"), "FencedEpoch");
    assert_eq!(w.beat(beat("a", 2)), "FencedEpoch");
    assert_eq!(w.confirm("a", 1, "t0"), "FencedEpoch");
    assert_eq!(w.confirm("a", 4, "t0"), "FencedEpoch");
    assert_eq!(w.beat(beat("c", 3)), "UnknownMember");
    assert_eq!(w.beat(join("a", "t")), "3 [t0 t1]");
}

#[test]
fn a_silent_member_is_removed_when_its_session_ends() {
    let mut w = pair();
    w.pass(SESSION_MS - 1);
    assert_eq!(w.beat(beat("a", 3)), "3");
    w.pass(1);
    assert_eq!(w.beat(beat("a", 3)), "4 [t0 t1 t2 t3]");
    assert_eq!(w.beat(beat("b", 3)), "UnknownMember");
    w.pass(SESSION_MS);
    assert_eq!(w.listed(), "consumer Empty 0");
    assert_eq!(w.state.next_deadline_ms(), None);
}

#[test]
fn a_member_that_does_not_revoke_is_removed_after_its_rebalance_timeout() {
    for fails_over in [false, true] {
        let mut w = World::new(|_| ());
        w.beat(join("a", "t"));
        w.beat(join("b", "t"));
        w.beat(beat("a", 2));
        if fails_over {
            w.fail_over();
        }
        w.pass(REBALANCE_MS - 1);
        assert_eq!(w.beat(beat("a", 2)), "2");
        w.pass(1);
        assert_eq!(w.beat(beat("b", 3)), "4 [t0 t1 t2 t3]");
    }
}

#[test]
fn new_partitions_new_topics_and_deleted_topics_change_the_assignment() {
    let mut w = World::new(|_| ());
    assert_eq!(w.beat(join("a", "u v")), "2 [u0 u1]");
    w.cluster.set("u", 3);
    assert_eq!(w.beat(beat("a", 2)), "3 [u0 u1 u2]");
    w.cluster.set("v", 1);
    w.fail_over();
    assert_eq!(w.beat(beat("a", 3)), "4 [u0 u1 u2 v0]");
    w.cluster.topics.remove("u");
    w.cluster.set("u", 1);
    assert_eq!(w.beat(beat("a", 4)), "4 [v0]");
    assert_eq!(w.confirm("a", 4, "v0"), "5 [v0 u0]");
}

#[test]
fn the_assignment_interval_delays_new_targets_but_not_the_end_of_a_subscription() {
    let mut w = World::new(|_| ());
    w.cluster.assignment_interval_ms = 1_000;
    w.beat(join("a", "t u"));
    let topics = Some(names("u"));
    assert_eq!(
        w.beat(MemberHeartbeat {
            topics,
            ..beat("a", 2)
        }),
        "2 [u0 u1]"
    );
    assert_eq!(w.confirm("a", 2, "u0 u1"), "2");
    w.pass(999);
    assert_eq!(w.beat(join("b", "t")), "2 []");
    assert_eq!(w.listed(), "consumer Assigning 2");
    w.pass(1);
    assert_eq!(w.beat(beat("b", 2)), "4 [t0 t1 t2 t3]");
}

#[test]
fn the_heartbeat_interval_is_short_after_a_change_unless_that_is_turned_off() {
    for (shortest_ms, expected) in [(100, [100, 500, 5_000]), (0, [5_000; 3])] {
        let mut w = World::new(|config| config.modern.rebalance_heartbeat_ms = shortest_ms);
        w.beat(join("a", "t"));
        let intervals = [0, 1_000, 20_000].map(|ms| {
            w.pass(ms);
            w.try_beat(beat("a", 2)).unwrap().heartbeat_interval_ms
        });
        assert_eq!(intervals, expected);
    }
}

#[test]
fn a_static_member_restarts_without_a_rebalance() {
    let mut w = World::new(|_| ());
    w.beat(with_instance(join("a", "t")));
    assert_eq!(w.beat(with_instance(join("b", "t"))), "UnreleasedInstance");
    assert_eq!(w.beat(with_instance(beat("a", -2))), "-2");
    w.fail_over();
    assert_eq!(w.beat(with_instance(join("b", "t"))), "2 [t0 t1 t2 t3]");
    assert_eq!(w.beat(with_instance(beat("a", 2))), "FencedInstance");
    w.fail_over();
    assert_eq!(w.beat(with_instance(beat("b", -2))), "-2");
    assert_eq!(w.beat(join("c", "t")), "3 []");
    w.pass(SESSION_MS - 1);
    assert_eq!(w.beat(beat("c", 3)), "3");
    w.pass(1);
    assert_eq!(w.beat(beat("c", 3)), "4 [t0 t1 t2 t3]");
}

#[test]
fn most_members_choose_the_assignor() {
    let mut w = World::new(|_| ());
    let mut chosen = |member, name: &str| {
        w.beat(MemberHeartbeat {
            assignor: Some(name.into()),
            ..join(member, "t")
        });
        w.state.describe("g").unwrap().protocol.to_string()
    };
    assert_eq!(chosen("a", "range"), "range");
    assert_eq!(chosen("b", "uniform"), "uniform");
    assert_eq!(chosen("c", "range"), "range");
}

#[test]
fn one_member_resolves_a_pattern_whenever_the_cluster_has_changed() {
    let mut w = World::new(|_| ());
    let by_pattern = |member| MemberHeartbeat {
        pattern: Some("p".into()),
        ..join(member, "")
    };
    let resolve = |w: &mut World, topics, version| {
        w.ask(Command::PatternTopics(PatternTopics {
            pattern: "p".into(),
            topics: names(topics),
            version,
        }));
    };
    let is_asked = |w: &mut World, request| w.try_beat(request).unwrap().resolve.is_some();
    assert!(is_asked(&mut w, by_pattern("a")));
    assert!(!is_asked(&mut w, by_pattern("b")));
    resolve(&mut w, "u", 2);
    assert_eq!(w.beat(beat("a", 1)), "2 [u0]");
    w.pass(1_000);
    assert!(!is_asked(&mut w, beat("a", 2)));
    w.cluster.set("v", 2);
    assert!(!is_asked(&mut w, beat("b", 1)));
    assert!(is_asked(&mut w, beat("a", 2)));
    resolve(&mut w, "u v", 3);
    resolve(&mut w, "u", 2);
    w.fail_over();
    assert_eq!(w.beat(beat("a", 2)), "3 [u0 v0]");
    w.beat(beat("b", -1));
    let pattern = Some("".into());
    assert_eq!(
        w.beat(MemberHeartbeat {
            pattern,
            ..beat("a", 3)
        }),
        "3 []"
    );
    assert!(w.state.modern("g").unwrap().resolutions.is_empty());
    w.fail_over();
}

#[test]
fn a_refused_heartbeat_leaves_no_group() {
    let good = || join("a", "t");
    let mut w = World::new(|_| ());
    for (request, expected) in [
        (join(" ", "t"), "InvalidRequest"),
        (
            MemberHeartbeat {
                rack: Some("".into()),
                ..good()
            },
            "InvalidRequest",
        ),
        (
            MemberHeartbeat {
                rebalance_timeout_ms: None,
                ..good()
            },
            "InvalidRequest",
        ),
        (
            MemberHeartbeat {
                owned: None,
                ..good()
            },
            "InvalidRequest",
        ),
        (
            MemberHeartbeat {
                topics: None,
                ..good()
            },
            "InvalidRequest",
        ),
        (beat("a", -2), "InvalidRequest"),
        (beat("a", -3), "InvalidRequest"),
        (
            MemberHeartbeat {
                assignor: Some("x".into()),
                ..good()
            },
            "UnsupportedAssignor",
        ),
        (
            MemberHeartbeat {
                budget: Arc::new(Budget(0)),
                ..good()
            },
            "NoMemory",
        ),
        (beat("a", 1), "GroupNotFound"),
    ] {
        assert_eq!(w.beat(request.clone()), expected, "{request:?}");
    }
    assert_eq!((w.listed(), w.log.len()), (String::new(), 0));
}

#[test]
fn members_patterns_and_key_bytes_are_bounded() {
    let mut w = World::new(|config| config.modern.consumer_size_max = 1);
    w.beat(join("a", "t"));
    assert_eq!(w.beat(join("b", "t")), "GroupFull");
    assert_eq!(w.beat(join("a", "t")), "2 [t0 t1 t2 t3]");

    let admitted = |request: &dyn Fn(usize) -> MemberHeartbeat| {
        let mut w = World::new(|_| ());
        (0..1_000)
            .take_while(|n| w.try_beat(request(*n)).is_ok())
            .count()
    };
    let by_pattern = |n: usize| MemberHeartbeat {
        pattern: Some(n.to_string().into()),
        ..join(&n.to_string(), "")
    };
    assert_eq!(admitted(&by_pattern), super::super::pattern::PATTERNS_MAX);
    assert_eq!(admitted(&|n| join(&format!("{n:32000}"), "")), 65);
}

#[test]
fn an_older_epoch_may_commit_the_partitions_that_the_member_has_held_since() {
    let mut w = pair();
    assert_eq!(w.commit("a", 3, "t0 t3"), Ok(()));
    assert_eq!(w.commit("a", 2, "t0 t1"), Ok(()));
    for (member, epoch, partitions) in [
        ("a", 2, "t0 t2"),
        ("a", 1, "t0"),
        ("a", 4, "t0"),
        ("b", 2, "t2"),
    ] {
        assert_eq!(
            w.commit(member, epoch, partitions),
            Err(Error::StaleMemberEpoch)
        );
    }
    assert_eq!(w.commit("", -1, "t0"), Err(Error::UnknownMember));
    let old = w.commit_with("a", 3, "t0", |commit| commit.knows_member_epochs = false);
    assert_eq!(old, Err(Error::MemberEpochsUnsupported));
    let producer = model::batch::txn::Producer { id: 1, epoch: 0 };
    let transactional = |commit: &mut Commit| {
        commit.producer = Some(Transactional {
            producer,
            verified_after: None,
        })
    };
    assert_eq!(w.commit_with("", -1, "t0", transactional), Ok(()));
    assert_eq!(
        w.commit_with("b", 2, "t2", transactional),
        Err(Error::StaleMemberEpoch)
    );

    assert_eq!(w.state.validate_fetch("g", None, -1), Ok(()));
    assert_eq!(w.state.validate_fetch("g", Some("a"), 3), Ok(()));
    assert_eq!(
        w.state.validate_fetch("g", Some("a"), 2),
        Err(Error::StaleMemberEpoch)
    );
    assert_eq!(
        w.state.validate_fetch("g", Some("c"), 3),
        Err(Error::UnknownMember)
    );
}

#[test]
fn members_protect_their_group_and_their_topics_from_deletion_and_expiry() {
    let mut w = World::new(|config| config.offsets_retention_ms = 100);
    w.beat(join("a", "t"));
    w.commit("a", 2, "t0 u0 u1").unwrap();
    assert_eq!(
        w.ask(Command::Delete),
        Reply::Delete(Err(Error::NonEmptyGroup))
    );
    let deleted = w.ask(Command::DeleteOffsets(vec![
        ("t".into(), 0),
        ("u".into(), 0),
    ]));
    assert_eq!(
        deleted,
        Reply::DeleteOffsets(Ok(vec![Err(Error::SubscribedToTopic), Ok(())]))
    );
    let after = |w: &mut World, ms| {
        w.pass(ms);
        w.send(Command::ExpireOffsets);
        w.fail_over();
        w.state.offsets("g").count()
    };
    assert_eq!((after(&mut w, 99), after(&mut w, 1)), (2, 1));
    w.beat(beat("a", -1));
    assert_eq!(after(&mut w, 0), 0);
    assert_eq!(w.listed(), "");
    w.compact();
    assert!(w.log.iter().all(|record| match record {
        Record::Modern { entry, .. } => entry.is_tombstone(),
        other => matches!(other, Record::Offset { value: None, .. }),
    }));
}
