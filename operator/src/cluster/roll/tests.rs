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
