use api::admin::{LinkFinding, LinkMember, LinkReport, LinkState};
use crds::link::{Action, LinkStatus, Outcome};
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use super::*;

fn link(mut spec: Value) -> Link {
    spec["clusterRef"]["name"] = "main".into();
    spec["kafka"] = json!({ "bootstrap": ["old:9092"], "topics": { "include": ["*"] } });
    let metadata = json!({ "name": "old", "namespace": "shop" });
    serde_json::from_value(json!({ "metadata": metadata, "spec": spec })).unwrap()
}

fn seen(state: LinkState, members: &[(&str, LinkState)]) -> admin::LinkStatus {
    let member = |(name, state): &(&str, LinkState)| LinkMember {
        name: (*name).to_owned(),
        state: *state,
        ..LinkMember::default()
    };
    admin::LinkStatus {
        state,
        members: members.iter().map(member).collect(),
        ..admin::LinkStatus::default()
    }
}

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

#[test]
fn only_the_namespace_of_the_cluster_may_have_a_link_unless_it_is_a_tenant() {
    let cluster = |tenants: Value| -> BrokerCluster {
        let spec = json!({ "storage": { "size": "1Gi" }, "tenants": tenants });
        serde_json::from_value(json!({ "metadata": {}, "spec": spec })).unwrap()
    };
    let reason = |link: Link, tenants| {
        let refusal = check_namespace(&link, Some(&cluster(tenants))).err();
        refusal.map(|refusal| refusal.reason)
    };
    assert_eq!(reason(link(json!({})), json!([])), None);
    let foreign = link(json!({ "clusterRef": { "namespace": "platform" } }));
    assert_eq!(reason(foreign, json!([])), Some("OtherNamespace"));
    let tenants = json!([{ "namespace": "shop" }]);
    assert_eq!(reason(link(json!({})), tenants), Some("TenantNotAllowed"));
}

#[test]
fn an_empty_or_binary_secret_is_refused_without_its_value() {
    let named = ("kafka.secretName", "old");
    assert!(credentials(named, BTreeMap::new()).is_err());
    let values = [("password".to_owned(), b"hunter2\xff".to_vec())];
    let message = credentials(named, values.into()).unwrap_err().message;
    assert!(message.contains("password") && !message.contains("hunter2"));
    let values = [("password".to_owned(), "\u{feff}hunter2 \r\n".into())];
    let read = credentials(named, values.into()).unwrap();
    assert_eq!(read["password"].expose(), "hunter2 ");
}

#[test]
fn a_promotion_waits_for_the_first_copy_and_a_fail_over_waits_for_nothing() {
    use LinkState::{Copying, Following, Promoted, Unreachable};
    let due = |spec, members: &[(&str, LinkState)]| {
        let due = cut_over::due(&link(spec).spec, &[], &seen(Copying, members))?;
        Some((due.action, due.names.join(","), due.is_possible))
    };
    let promote = json!({ "promote": ["a*"] });
    let members = [("a1", Promoted), ("a2", Following), ("b", Copying)];
    let expected = Some((Action::Promote, "a2".to_owned(), true));
    assert_eq!(due(promote.clone(), &members), expected);
    assert!(!due(promote.clone(), &[("a", Copying)]).unwrap().2);
    assert_eq!(due(promote, &[("a", Promoted)]), None);
    let both = json!({ "promote": ["*"], "failOver": ["b"] });
    let expected = Some((Action::FailOver, "b".to_owned(), true));
    assert_eq!(
        due(both, &[("a", Unreachable), ("b", Unreachable)]),
        expected
    );
}

#[test]
fn a_fail_over_that_comes_with_the_resource_waits_for_the_first_copy() {
    use LinkState::{Copying, Following, Unreachable};
    let spec = link(json!({ "failOver": ["*"] })).spec;
    for (generation, state, expected) in [
        (1, Copying, true),
        (1, Following, false),
        (1, Unreachable, false),
        (2, Copying, false),
    ] {
        let due = cut_over::due(&spec, &[], &seen(state, &[("a", state)])).unwrap();
        assert_eq!(cut_over::is_early(&due, Some(generation), state), expected);
    }
}

#[test]
fn a_pattern_of_fail_over_spares_a_later_topic() {
    use LinkState::{Copying, Promoted};
    let spec = link(json!({ "failOver": ["*"] })).spec;
    assert!(cut_over::failed_over(&spec, &[], &[]).is_empty());
    let acted = cut_over::failed_over(&spec, &[], &seen(Promoted, &[("a", Promoted)]).members);
    let later = seen(Copying, &[("a", Promoted), ("b", Copying)]);
    let acted = cut_over::failed_over(&spec, &acted, &later.members);
    assert_eq!(cut_over::due(&spec, &acted, &later), None);
}

#[test]
fn a_refused_promotion_waits_longer_each_time_until_the_spec_is_edited() {
    let spec = link(json!({ "promote": ["a"] })).spec;
    let following = seen(LinkState::Following, &[("a", LinkState::Following)]);
    let due = cut_over::due(&spec, &[], &following).unwrap();
    let (mut last, mut now) = (None, 0);
    for wait in [30, 60, 120, 240, 480, 900, 900] {
        let attempt = cut_over::begin(&due, last.as_ref(), 1, at(now)).unwrap();
        last = Some(cut_over::end(attempt, Ok(LinkReport::default()), at(now)));
        now += wait;
        assert_eq!(cut_over::begin(&due, last.as_ref(), 1, at(now - 1)), None);
    }
    let edited = cut_over::begin(&due, last.as_ref(), 2, at(now - 1));
    assert_eq!(edited.map(|attempt| attempt.attempts), Some(1));
}

#[test]
fn a_link_is_ready_only_while_it_does_all_that_the_spec_asks() {
    use LinkState::{Copying, Following, Paused, Promoted, Stopped, Unreachable};
    let told = |spec: Value, seen: &admin::LinkStatus| {
        let mut status = LinkStatus::default();
        report::observe(&mut status, seen);
        let summary = report::summary(&link(spec).spec, &status, seen);
        let ready = summary.findings().remove(0);
        (ready.holds == Some(true), ready.reason)
    };
    let promote = json!({ "promote": ["a"] });
    for (spec, state, is_ready, reason) in [
        (json!({}), Following, true, "Following"),
        (json!({}), Paused, true, "LinkPaused"),
        (json!({}), Copying, false, "Copying"),
        (json!({}), Unreachable, false, "SourceUnreachable"),
        (json!({}), Stopped, false, "CopyingStopped"),
        (json!({ "promote": ["b"] }), Following, false, "NoMatch"),
        (promote.clone(), Following, false, "Promoting"),
        (promote.clone(), Paused, false, "PromotionPaused"),
        (promote, Promoted, true, "Promoted"),
    ] {
        let expected = (is_ready, reason.to_owned());
        assert_eq!(told(spec, &seen(state, &[("a", state)])), expected);
    }
    let mut conflict = seen(Following, &[]);
    conflict.findings.first.push(LinkFinding {
        is_blocking: true,
        ..LinkFinding::default()
    });
    assert_eq!(told(json!({}), &conflict).1, "PartlyCopied");
}

#[test]
fn an_unanswered_cut_over_gets_its_result_from_the_members() {
    use LinkState::{Following, Promoted, Promoting};
    for field in ["promote", "failOver"] {
        let spec = link(json!({ field: ["a"] })).spec;
        let due = cut_over::due(&spec, &[], &seen(Following, &[("a", Following)])).unwrap();
        let running = cut_over::begin(&due, None, 1, at(0)).unwrap();
        let failed = cut_over::end(running.clone(), Err("No answer.".to_owned()), at(0));
        let settled = |last, spec: &LinkSpec, members: &[(&str, LinkState)]| {
            let members = seen(Following, members).members;
            let acted = cut_over::failed_over(spec, &[], &members);
            let settled = cut_over::settled(last, spec, &acted, &members)?;
            Some((settled.result, settled.next_attempt_at))
        };
        let done = [("a", Promoted), ("b", Following)];
        assert_eq!(
            settled(&failed, &spec, &done),
            Some((Outcome::Succeeded, None))
        );
        assert_eq!(settled(&failed, &spec, &[("a", Promoting)]), None);
        assert_eq!(settled(&failed, &spec, &[]), None);
        assert_eq!(settled(&running, &spec, &done), None);
        let withdrawn = link(json!({})).spec;
        assert_eq!(
            settled(&failed, &withdrawn, &[]),
            Some((Outcome::Failed, None))
        );
    }
}

#[test]
fn a_blocker_is_quoted_with_its_subject_only_if_it_has_one() {
    let told = |subject: &str| {
        let finding = LinkFinding {
            reason: "Why".to_owned(),
            subject: subject.to_owned(),
            message: "Fix it.".to_owned(),
            is_blocking: true,
        };
        report::with_blocker("Refused.", &report::findings([&finding]))
    };
    assert_eq!(told("a"), "Refused. Why, a: Fix it.");
    assert_eq!(told(""), "Refused. Why: Fix it.");
}
