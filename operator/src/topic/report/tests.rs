use serde_json::{Value, json};

use super::*;

/// Each partition is its numbers of replicas and of in-sync replicas. It is offline without the latter.
fn reported(
    before: &Value,
    partitions: &[(i32, i32)],
    (target, pending): (i32, i32),
) -> Report<TopicStatus> {
    let ids = |n: i32| (0..n).collect::<Vec<_>>();
    let partitions = (0..).zip(partitions).map(|(n, (replicas, isr))| {
        let leader = (*isr > 0).then_some(0);
        json!({ "partition": n, "replicas": ids(*replicas), "isr": ids(*isr), "leader": leader, "leader_epoch": 0 })
    });
    let topic = json!({
        "name": "t", "id": "1", "internal": false, "min_insync_replicas": 2, "retention_ms": 604_800_000,
        "configs": { "kept": "1", "theirs": "2", "ours": "3" }, "partitions": partitions.collect::<Vec<_>>(),
        "placement": {
            "replication_factor": target, "factor_pending": pending, "moving": pending, "misplaced": 0, "zones": {},
        },
    });
    let spec = json!({ "clusterRef": { "name": "main" }, "config": { "theirs": 0, "ours": 3 } });
    of(
        &serde_json::from_value(spec).unwrap(),
        serde_json::from_value(before.clone()).unwrap(),
        &serde_json::from_value(topic).unwrap(),
        None,
        true,
    )
}

#[test]
fn the_worst_fault_decides_and_its_partitions_are_named() {
    for (partitions, available, degraded, named) in [
        (&[(3, 3), (1, 1)][..], true, false, "in sync"),
        (&[(3, 3), (3, 2)], true, true, "replica: t-1"),
        (&[(3, 1), (3, 2)], false, true, "acks=all: t-0"),
        (&[(3, 1), (3, 0), (3, 0)], false, true, "leader: t-1, t-2"),
    ] {
        let health = reported(&json!({}), partitions, (3, 0)).health;
        assert_eq!(
            (health.available, health.degraded),
            (Some(available), Some(degraded))
        );
        assert!(health.cause.message.ends_with(named), "{health:?}");
    }
}

#[test]
fn a_change_of_the_factor_is_progress_and_no_fault() {
    let before = json!({ "topicId": "1", "replicationFactor": 1 });
    let report = reported(&before, &[(3, 3), (3, 1), (1, 1)], (3, 2));
    assert_eq!(report.health.degraded, Some(false));
    assert_eq!(
        report.ready.unwrap_err().reason,
        "ChangingReplicationFactor"
    );
    assert_eq!(report.status.replication_factor, Some(1));
    assert_eq!(
        json!(report.status.replication_change),
        json!({ "target": 3, "partitionsLeft": 2 })
    );

    let done = reported(&before, &[(3, 3)], (3, 0)).status;
    assert_eq!(
        (done.replication_factor, done.replication_change),
        (Some(3), None)
    );
}

#[test]
fn more_partitions_than_in_the_last_status_of_the_same_topic_are_a_warning() {
    let warnings = |id: &str| {
        let before = json!({ "topicId": id, "partitions": 1 });
        reported(&before, &[(3, 3), (3, 3)], (3, 0)).findings.len()
    };
    assert_eq!((warnings("1"), warnings("recreated")), (1, 0));
}

#[test]
fn a_config_that_was_refused_is_not_managed_and_one_that_is_not_reset_yet_still_is() {
    let before = json!({ "managedConfigs": ["kept", "reset"] });
    let status = reported(&before, &[(3, 3)], (3, 0)).status;
    assert_eq!(status.managed_configs, ["kept", "ours"]);
}

#[test]
fn the_status_has_the_values_in_effect_that_the_spec_lacks() {
    let status = reported(&json!({}), &[(3, 3)], (3, 0)).status;
    assert_eq!(
        (status.min_in_sync, status.retention.as_deref()),
        (Some(2), Some("168h"))
    );
    let single = reported(&json!({}), &[(1, 1)], (1, 0)).status;
    assert_eq!(single.min_in_sync, Some(1));
}
