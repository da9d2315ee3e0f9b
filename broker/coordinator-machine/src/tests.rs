//! Scenarios as text: requests against the left margin, what comes of them indented below. Run with
//! `REWRITE=1` to write down what the machine does now, then read the difference.

mod scenario;

use bytes::Bytes;

use model::TopicId;

use super::{
    Command, Commit, CommitPartition, Config, Decision, Error, Join, Protocol, Reply, State,
    Ticket, subscription,
};
use scenario::check;

#[test]
fn a_member_takes_an_id_then_joins_then_leads() {
    check("first_member");
}

#[test]
fn members_that_come_during_the_initial_delay_share_the_first_generation() {
    check("initial_delay");
}

#[test]
fn a_join_a_leave_and_a_silence_each_make_a_new_generation() {
    check("rebalances");
}

#[test]
fn a_static_member_comes_back_unnoticed() {
    check("static_members");
}

#[test]
fn a_join_that_cannot_be_is_refused_with_its_own_reason() {
    check("refused_joins");
}

#[test]
fn a_sync_or_heartbeat_that_does_not_fit_is_refused_with_its_own_reason() {
    check("refused_syncs");
}

#[test]
fn the_protocol_most_members_prefer_is_chosen() {
    check("votes");
}

/// Were each name looked for among all others, this would go on for many minutes.
#[test]
fn members_may_name_very_many_protocols() {
    const NAMED: usize = 200_000;
    let mut state = State::new(Config::default());
    for (ticket, prefix) in (1..).zip(["a", "b"]) {
        let own = (0..NAMED).map(|n| format!("{prefix}{n}"));
        let protocols = own.chain(["range".to_owned()]).map(|name| Protocol {
            name: name.into(),
            metadata: Bytes::new(),
        });
        let join = Command::Join(Join {
            member_id: "".into(),
            fresh_member_id: prefix.into(),
            instance_id: None,
            client_id: "".into(),
            client_host: "".into(),
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 10_000,
            protocol_type: "connect".into(),
            protocols: protocols.collect(),
            id_required_first: false,
            can_skip_assignment: true,
        });
        let decision = state.decide(&"g".into(), Ticket(ticket), join, 0);
        assert!(decision.replies.is_empty(), "both wait");
        state.accept(&decision);
    }
    // The group waits once more when somebody came while it waited.
    let replies = loop {
        let due_ms = state.next_deadline_ms().unwrap();
        let elapsed = state.decide(&"g".into(), Ticket(0), Command::Elapse, due_ms);
        state.accept(&elapsed);
        if !elapsed.replies.is_empty() {
            break elapsed.replies;
        }
    };
    let (_, Reply::Join(Ok(joined))) = &replies[0] else {
        panic!("{:?}", replies[0]);
    };
    assert_eq!(joined.protocol.as_deref(), Some("range"));
}

#[test]
fn who_does_not_fetch_its_assignment_is_dropped() {
    check("late_syncs");
}

#[test]
fn offsets_are_committed_by_members_and_by_consumers_without_a_group() {
    check("commits");
}

#[test]
fn a_commit_is_refused_that_would_write_far_more_than_it_says() {
    let commit = |group: &str, partitions: usize| -> Decision {
        let partition = CommitPartition {
            topic: "t".into(),
            topic_id: TopicId::default(),
            partition: 0,
            offset: 0,
            leader_epoch: -1,
            metadata: "".into(),
        };
        let command = Command::Commit(Commit {
            knows_member_epochs: true,
            member_id: "".into(),
            instance_id: None,
            generation: -1,
            retention_ms: None,
            producer: None,
            partitions: vec![partition; partitions],
        });
        State::new(Config::default()).decide(&group.into(), Ticket(1), command, 0)
    };
    assert_eq!(commit("g", 50_000).records.len(), 50_000);
    let refused = commit(&"g".repeat(32_000), 1_000);
    let reply = Reply::Commit(Err(Error::CommitTooLarge));
    assert_eq!(refused.replies, [(Ticket(1), reply)]);
    assert!(refused.records.is_empty());
}

#[test]
fn offsets_expire_counted_from_when_the_group_became_empty() {
    check("expiry");
}

#[test]
fn a_group_with_members_cannot_be_deleted() {
    check("deletion");
}

#[test]
fn a_fail_over_loads_the_last_generation_and_its_sessions_start_afresh() {
    check("fail_over");
}

#[test]
fn a_full_group_takes_nobody_in() {
    check("group_full");
}

#[test]
fn topics_are_read_from_a_subscription_of_any_version() {
    let subscription = scenario::subscription(&["b", "a"]);
    let names: Vec<_> = subscription::topics(&subscription)
        .unwrap()
        .into_iter()
        .collect();
    assert_eq!(names, ["a".into(), "b".into()]);
}

#[test]
fn bytes_that_are_no_subscription_have_no_topics() {
    for bytes in [
        &b""[..],
        b"\0\0",
        b"\xff\xff\0\0\0\0",
        b"\0\0\x7f\xff\xff\xff",
        b"\0\0\0\0\0\x01\0\x05ab",
        b"\0\0\0\0\0\x01\0\x01\xff",
    ] {
        assert_eq!(
            subscription::topics(&Bytes::from_static(bytes)),
            None,
            "{bytes:?}"
        );
    }
}
