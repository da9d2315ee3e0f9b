use serde_json::json;

use super::*;

fn roll(phase: &str, done: i32) -> Roll {
    let fields = json!({ "target": "t", "phase": phase, "done": done, "total": 3 });
    serde_json::from_value(fields).unwrap()
}

#[test]
fn a_flapping_pod_does_not_restart_the_waiting_time() {
    let (ready, not_ready) = (roll("Rolling", 1), roll("Blocked", 0));
    assert!(is_same_wait(&ready, &not_ready));
    assert!(is_same_wait(&not_ready, &ready));
}

#[test]
fn a_pause_has_its_own_waiting_time() {
    let paused = roll("Paused", 1);
    assert!(is_same_wait(&paused, &paused));
    assert!(!is_same_wait(&paused, &roll("Rolling", 1)));
    assert!(!is_same_wait(&roll("Blocked", 1), &paused));
}

#[test]
fn a_roll_waits_for_new_brokers_for_a_while_without_being_blocked() {
    let broker = json!({ "id": 0, "epoch": 1, "incarnation": "", "endpoints": [], "fenced": false, "draining": false, "leaders": 1, "replicas": 3 });
    let seen = serde_json::from_value(json!({
        "cluster_id": "", "index": 1, "answered_by": 0, "controller": 0, "voters": [0], "brokers": [broker],
        "partitions": { "total": 3, "offline": 0, "under_replicated": 0, "under_min_isr": 0 },
    }))
    .unwrap();
    assert!(is_growing(&seen, &[], 3));
    assert!(!is_growing(&seen, &[], 1));
    let waiting = Roll {
        waiting_since: Some(Time(Timestamp::UNIX_EPOCH)),
        ..roll("Rolling", 0)
    };
    let after = |seconds| is_short_wait(Some(&waiting), Timestamp::from_second(seconds).unwrap());
    assert_eq!([after(10), after(GROWTH_SECONDS)], [true, false]);
}

#[test]
fn a_rollout_restart_of_the_stateful_set_outdates_the_pods_before_it() {
    let at = |time: Option<&str>| json!({ "annotations": time.map(|time| json!({ "kubectl.kubernetes.io/restartedAt": time })) });
    let awaits = |of_set, of_pod| {
        let set = json!({ "spec": { "selector": {}, "template": { "metadata": at(of_set) } } });
        let pod = serde_json::from_value(json!({ "metadata": at(of_pod) })).unwrap();
        Deployed::of(&serde_json::from_value(set).unwrap()).awaits_rollout(&pod)
    };
    assert!(awaits(Some("2"), None) && awaits(Some("2"), Some("1")));
    assert!(!awaits(Some("2"), Some("2")) && !awaits(None, Some("1")));
}
