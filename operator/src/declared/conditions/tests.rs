use crds::topic::Topic;
use serde_json::{Value, json};

use super::*;

fn kinds(metadata: &Value, summary: &Summary, health: &Health) -> Vec<String> {
    let topic: Topic = serde_json::from_value(json!({
        "metadata": metadata, "spec": { "clusterRef": { "name": "main" } },
        "status": { "conditions": [{
            "type": PARTITIONS_ADDED, "status": "True", "reason": PARTITIONS_ADDED, "message": "",
            "observedGeneration": 2, "lastTransitionTime": "2026-01-01T00:00:00Z",
        }] },
    }))
    .unwrap();
    let found = findings(&topic, summary, health, Vec::new()).into_iter();
    let holding = found.filter(|finding| finding.holds == Some(true));
    holding.map(|finding| finding.kind.to_owned()).collect()
}

#[test]
fn a_pause_is_no_progress() {
    let sound = Health::sound("");
    let paused = json!({ "annotations": { PAUSE: "true" } });
    let waits = |reason| Cause::new(reason, "").reconciling();
    assert_eq!(kinds(&paused, &waits(PAUSED), &sound), [AVAILABLE, PAUSED]);
    assert_eq!(
        kinds(&json!({}), &waits("Placing"), &sound),
        [AVAILABLE, PROGRESSING]
    );
}

#[test]
fn the_warning_about_added_partitions_lasts_until_the_next_edit() {
    let (stalled, health) = (Cause::new("Refused", "").stalled(), Health::unknown());
    let at = |generation: i64| kinds(&json!({ "generation": generation }), &stalled, &health);
    assert_eq!(at(2), [PARTITIONS_ADDED]);
    assert!(at(3).is_empty());
}

#[test]
fn nothing_is_available_without_a_controller_and_a_closer_cause_stays() {
    let cause = Cause::new("PartitionsOffline", "");
    for (health, available, reason) in [
        (Health::sound(""), Some(false), "NoController"),
        (Health::degraded(cause.clone()), Some(false), "NoController"),
        (Health::down(cause), Some(false), "PartitionsOffline"),
        (Health::unknown(), None, "NotObserved"),
    ] {
        let health = health.without_controller();
        assert_eq!((health.available, health.cause.reason), (available, reason));
    }
}
