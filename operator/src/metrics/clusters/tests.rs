use serde_json::{Value, json};

use super::*;

/// Three brokers. `ready` has a character for each: `y` is ready, `n` is not, and `-` has no pod.
fn status(phase: &str, current: Option<&str>, ready: &str) -> BrokerClusterStatus {
    let pods = ready.chars().enumerate().filter(|(_, state)| *state != '-');
    let brokers: Vec<Value> = pods
        .map(|(id, state)| json!({ "id": id, "pod": format!("main-{id}"), "ready": state == 'y' }))
        .collect();
    serde_json::from_value(json!({
        "readyReplicas": ready.matches('y').count(),
        "brokers": brokers,
        "roll": {
            "target": "t", "phase": phase, "done": 1, "total": 3,
            "current": current.map(|pod| json!({ "pod": pod, "uid": "u" })),
            "waitingSince": "1970-01-01T00:01:40Z",
        },
    }))
    .unwrap()
}

#[test]
fn a_roll_is_healthy_while_it_explains_every_missing_broker() {
    let restart = Some("main-1");
    for (phase, current, ready, healthy) in [
        ("Rolling", None, "yyy", true),
        ("Rolling", restart, "yyy", true),
        ("Rolling", restart, "yny", true),
        ("Rolling", restart, "y-y", true),
        ("Blocked", restart, "yyy", true),
        ("Rolling", restart, "nny", false),
        ("Rolling", restart, "-yy", false),
        ("Rolling", None, "yny", false),
        ("Blocked", restart, "yny", false),
        ("Paused", None, "yyy", false),
        ("Idle", None, "yyy", false),
    ] {
        let status = status(phase, current, ready);
        let found = figures(3, &status, 100).roll_is_healthy;
        assert_eq!(found, healthy, "{phase} {current:?} {ready}");
    }
}

#[test]
fn a_wait_counts_only_in_a_roll_under_way_and_ends_its_health() {
    for (phase, now, left, waiting, healthy) in [
        ("Rolling", 99, 2, 0, true),
        ("Rolling", 699, 2, 599, true),
        ("Rolling", 700, 2, 600, false),
        ("Blocked", 700, 2, 600, false),
        ("Paused", 700, 0, 0, false),
    ] {
        let expected = Figures {
            wanted: 3,
            ready: 3,
            roll_left: left,
            roll_waiting_seconds: waiting,
            roll_is_healthy: healthy,
            has_certificate_problem: false,
            has_colocated_majority: false,
            is_stopped: false,
        };
        assert_eq!(figures(1, &status(phase, None, "yyy"), now), expected);
    }
}

#[test]
fn the_warning_about_a_majority_is_a_series() {
    let warning = json!({ "type": MAJORITY_COLOCATED, "status": "True", "reason": "OnOneNode", "message": "", "lastTransitionTime": "2030-01-01T00:00:00Z" });
    let status = serde_json::from_value(json!({ "conditions": [warning] })).unwrap();
    assert!(figures(3, &status, 0).has_colocated_majority);
}

#[test]
fn a_stopped_cluster_wants_no_broker_and_is_excused_until_it_has_started() {
    for (phase, wanted) in [("Stopping", 0), ("Stopped", 0), ("Starting", 3)] {
        let stop = json!({ "phase": phase, "since": "2030-01-01T00:00:00Z" });
        let found = figures(
            3,
            &serde_json::from_value(json!({ "stop": stop })).unwrap(),
            0,
        );
        assert_eq!((found.wanted, found.is_stopped), (wanted, true), "{phase}");
    }
}
