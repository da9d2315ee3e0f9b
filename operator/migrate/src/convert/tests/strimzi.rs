use super::*;

fn topic(name: &str, spec: Value) -> Value {
    let mut topic = json!({
        "apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaTopic",
        "metadata": {"name": name, "labels": {"strimzi.io/cluster": "shop"}},
    });
    topic["spec"] = spec;
    topic
}

#[test]
fn fields_and_configs_become_typed_fields() {
    let config = json!({
        "retention.ms": i64::MAX, "retention.bytes": "-2", "min.insync.replicas": " 2",
        "cleanup.policy": ["delete", "compact"], "min.cleanable.dirty.ratio": 0.1, "segment.ms": null,
    });
    let spec =
        json!({"topicName": "Order_Events", "partitions": 6, "replicas": 3, "config": config});
    let output = converted(&[topic("orders", spec), topic("plain", Value::Null)]);
    assert_remarks(&output, &[]);
    assert_eq!(
        each(&output, "/metadata"),
        json!([{"name": "orders"}, {"name": "plain"}])
    );
    let orders = json!({
        "clusterRef": {"name": "shop"}, "name": "Order_Events", "partitions": 6, "replicationFactor": 3, "minInSync": 2,
        "retention": {"time": "Unlimited", "bytes": "Unlimited"}, "cleanup": "CompactDelete",
        "compaction": {"minDirtyPercent": 10},
    });
    assert_eq!(
        each(&output, "/spec"),
        json!([orders, {"clusterRef": {"name": "shop"}}])
    );
}

#[test]
fn the_servers_fields_and_the_marks_of_deployment_tools_are_not_copied() {
    let mut live = topic("orders", json!({}));
    live["status"] = json!({"topicId": "x"});
    live["metadata"] = json!({
        "name": "orders", "namespace": "prod", "uid": "1", "managedFields": [], "finalizers": ["strimzi.io/topic-operator"],
        "labels": {"strimzi.io/cluster": "shop", "team": "a", "app.kubernetes.io/instance": "old"},
        "annotations": {"argocd.argoproj.io/sync-options": "Prune=false", "argocd.argoproj.io/tracking-id": "old"},
    });
    let output = converted(&[live]);
    let metadata = json!({
        "name": "orders", "namespace": "prod", "labels": {"team": "a"},
        "annotations": {"argocd.argoproj.io/sync-options": "Prune=false"},
    });
    assert_eq!(each(&output, "/metadata"), json!([metadata]));
    assert!(
        output.remarks[0]
            .text
            .ends_with(": app.kubernetes.io/instance, argocd.argoproj.io/tracking-id")
    );
}

#[test]
fn unmanaged_topics_retain_paused_ones_pause_and_internal_or_deleted_ones_go() {
    let mut topics = ["a", "b", "c", "d"].map(|name| topic(name, json!({})));
    topics[0]["metadata"]["annotations"] = json!({"strimzi.io/managed": "false"});
    topics[1]["metadata"]["annotations"] = json!({"strimzi.io/pause-reconciliation": "true"});
    topics[2]["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    topics[3]["spec"]["topicName"] = json!("__consumer_offsets");
    let output = converted(&topics);
    assert_eq!(
        each(&output, "/spec/deletionPolicy"),
        json!(["Retain", null])
    );
    assert_eq!(
        each(&output, "/metadata/annotations"),
        json!([null, {crds::condition::PAUSE: "true"}])
    );
    assert_eq!((output.remarks.len(), output.left_out()), (4, 0));
}

#[test]
fn an_unknown_key_costs_itself_and_an_invalid_value_costs_the_topic() {
    let config = json!({"message.format.version": "2.8", "remote.storage.enable": true});
    let output = converted(&[
        topic("a", json!({"config": config, "replica": 3})),
        topic("b", json!({"config": {"retention.ms": "7d"}})),
        topic(
            "c",
            json!({"replicas": 1, "config": {"min.insync.replicas": 2}}),
        ),
    ]);
    assert_eq!(
        each(&output, "/spec"),
        json!([{"clusterRef": {"name": "shop"}, "tiering": {}}])
    );
    assert_remarks(
        &output,
        &[
            "in:1: left out: KafkaTopic 'a': spec.replica: unknown field",
            "in:1: left out: KafkaTopic 'a': spec.config.message.format.version: Kafka 4",
            "in:1: note: KafkaTopic 'a': spec.config.remote.storage.enable: tiering needs spec.objectStore",
            "in:2: left out: KafkaTopic 'b': spec.config.retention.ms: Invalid value 7d",
            "in:3: left out: KafkaTopic 'c': a Topic cannot state it (spec.minInSync: ",
        ],
    );
}

#[test]
fn merged_clusters_get_each_topic_and_each_name_once() {
    let mut topics = [1, 1, 2, 1].map(|partitions| topic("a", json!({ "partitions": partitions })));
    topics[3]["spec"]["topicName"] = json!("b");
    for (topic, namespace) in topics.iter_mut().zip(["w", "x", "y", "z"]) {
        topic["metadata"]["namespace"] = json!(namespace);
    }
    assert_eq!(converted(&topics).resources, 4);
    let options = Options {
        cluster: Some("one".into()),
        namespace: Some("all".into()),
        deletion: Some(DeletionPolicy::Retain),
        ..Options::default()
    };
    let output = try_convert(&topics, &options).unwrap().output;
    let metadata = json!([{"name": "a", "namespace": "all"}, {"name": "b", "namespace": "all"}]);
    assert_eq!(each(&output, "/metadata"), metadata);
    let spec = json!({"clusterRef": {"name": "one"}, "partitions": 1, "deletionPolicy": "Retain"});
    assert_eq!(each(&output, "/spec"), json!([spec, spec]));
    assert_remarks(
        &output,
        &[
            "in:2: note: KafkaTopic 'a': it repeats KafkaTopic 'a' at in:1",
            "in:3: left out: KafkaTopic 'a': KafkaTopic 'a' at in:1 declares the same object otherwise",
        ],
    );
}

#[test]
fn a_field_of_another_type_is_refused_with_the_fix() {
    let text = refusal(&[
        topic("a", json!({"partitions": "3"})),
        topic("b", json!({"topicName": 7})),
    ]);
    let expected = "in:1: KafkaTopic 'a': spec.partitions: invalid type: string \"3\", expected a whole number without quotes\n\
                    in:2: KafkaTopic 'b': spec.topicName: invalid type: integer `7`, expected a string; put it in quotes";
    assert_eq!(text, expected);
}
