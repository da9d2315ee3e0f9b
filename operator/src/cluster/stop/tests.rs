use StopPhase::{Starting, Stopped, Stopping};

use super::*;
use crate::cluster::build::statefulset;
use crate::cluster::validated::tests::validated;

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap()
}

/// The phase `before` began at 0.
fn after(before: Option<StopPhase>, facts: &str, seconds: i64) -> Option<(StopPhase, i64)> {
    let world = World {
        is_asked: facts.contains("asked"),
        is_paused: facts.contains("paused"),
        has_pods: facts.contains("pods"),
        serves: facts.contains("serves"),
    };
    let since = Time(at(0));
    let before = before.map(|phase| Stop { phase, since });
    next(before.as_ref(), world, at(seconds)).map(|stop| (stop.phase, stop.since.0.as_second()))
}

#[test]
fn a_cluster_is_stopped_when_its_pods_are_gone_and_started_when_it_serves() {
    for (before, facts, expected) in [
        (None, "pods serves", None),
        (None, "pods", None),
        (None, "asked pods serves", Some((Stopping, 9))),
        (None, "asked", Some((Stopped, 9))),
        (Some(Stopping), "asked pods", Some((Stopping, 0))),
        (Some(Stopping), "asked", Some((Stopped, 9))),
        (Some(Stopping), "pods", Some((Starting, 9))),
        (Some(Stopped), "asked", Some((Stopped, 0))),
        (Some(Stopped), "", Some((Starting, 9))),
        (Some(Starting), "pods", Some((Starting, 0))),
        (Some(Starting), "asked pods", Some((Stopping, 9))),
        (Some(Starting), "pods serves", None),
    ] {
        assert_eq!(after(before, facts, 9), expected, "{before:?} {facts}");
    }
}

#[test]
fn a_paused_cluster_neither_stops_nor_starts() {
    assert_eq!(after(None, "paused asked pods serves", 9), None);
    assert_eq!(after(Some(Stopped), "paused", 9), Some((Stopped, 0)));
}

#[test]
fn a_stopped_cluster_names_what_keeps_it_from_starting() {
    let annotation = "the annotation millrace.dev/pause-reconciliation";
    let both = format!("spec.stopped and {annotation}");
    for (is_asked, is_paused, obstacles) in [
        (true, false, "spec.stopped"),
        (true, true, &both),
        (false, true, annotation),
    ] {
        let world = World {
            is_asked,
            is_paused,
            ..World::default()
        };
        let (Summary::Stopped { message, .. }, findings) = conditions(world, &[]) else {
            panic!("not stopped");
        };
        assert!(
            message.ends_with(&format!("; remove {obstacles} to start")),
            "{message}"
        );
        for finding in findings {
            assert_eq!(finding.message.contains("spec.stopped"), is_asked);
        }
    }
}

#[test]
fn a_start_that_fails_stops_hiding_the_brokers() {
    assert_eq!(after(Some(Starting), "pods", START_SECONDS), None);
}

#[test]
fn a_stateful_set_at_zero_keeps_its_number_of_brokers() {
    let mut set = statefulset::build(&validated(json!({ "replicas": 5 }))).unwrap();
    assert!(!Deployed::of(&set).is_scaled_to_zero);
    set.spec.as_mut().unwrap().replicas = Some(0);
    let deployed = Deployed::of(&set);
    assert_eq!((deployed.replicas, deployed.is_scaled_to_zero), (5, true));
}

#[test]
fn a_stop_ends_the_times_of_a_loss_and_of_a_blocked_roll_and_keeps_the_permit() {
    let (long_ago, current) = (
        "2020-01-01T00:00:00Z",
        json!({ "pod": "main-1", "uid": "u", "permit": "p" }),
    );
    let mut status: BrokerClusterStatus = serde_json::from_value(json!({
        "replicas": 3, "readyReplicas": 2, "controllerId": 0,
        "brokers": [{ "id": 2, "pod": "main-2", "ready": false, "lostSince": long_ago }],
        "roll": { "target": "t", "phase": "Blocked", "done": 1, "total": 3, "current": current, "waitingFor": ["x"], "waitingSince": long_ago },
    }))
    .unwrap();
    clear_observations(&mut status, 0);
    let roll = json!({ "target": "t", "phase": "Idle", "done": 0, "total": 3, "current": current });
    assert_eq!(
        json!(status),
        json!({ "replicas": 0, "readyReplicas": 0, "roll": roll })
    );
    let mut restored = BrokerClusterStatus::default();
    clear_observations(&mut restored, 0);
    assert_eq!(restored.replicas, None);
}
