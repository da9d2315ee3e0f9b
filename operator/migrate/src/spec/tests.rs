use api::admin::{Binding, ExchangeSpec, QueueSpec, TopicSpec};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::super::draft::{Object, Scoped};
use super::super::read_back::Reader;
use super::{exchange, queue, topic};

fn typed<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

fn at() -> Scoped {
    Scoped {
        vhost: "/".into(),
        name: "a".into(),
    }
}

/// `spec` is admitted, and declares exactly the object.
#[track_caller]
fn assert_declares(reader: &mut Reader, mut spec: Value, object: &Object, bindings: &[&Binding]) {
    spec["clusterRef"] = json!({"name": "main"});
    let resource = json!({
        "apiVersion": "millrace.dev/v1alpha1", "kind": object.kind().name(),
        "metadata": {"name": "a"}, "spec": spec,
    });
    reader.text(&resource, object, bindings).unwrap();
}

#[test]
fn topic_configs_take_their_typed_fields_where_the_text_stays_the_same() {
    let (ratio, max_lag) = ("min.cleanable.dirty.ratio", "max.compaction.lag.ms");
    let (required, never) = ("millrace.placement.required.zones", "9223372036854775807");
    let mut reader = Reader::default();
    for (configs, expected) in [
        (
            json!({"retention.ms": "604800000", "retention.bytes": "1073741824", "min.insync.replicas": "2"}),
            json!({"retention": {"time": "168h", "bytes": "1Gi"}, "minInSync": 2}),
        ),
        (
            json!({"retention.ms": "-1", "retention.bytes": "-1"}),
            json!({"retention": {"time": "Unlimited", "bytes": "Unlimited"}}),
        ),
        (
            json!({"retention.bytes": "1001"}),
            json!({"retention": {"bytes": 1001}}),
        ),
        (
            json!({"cleanup.policy": "compact,delete", ratio: "0.07", "delete.retention.ms": "0"}),
            json!({"cleanup": "CompactDelete", "compaction": {"minDirtyPercent": 7, "deleteRetention": "0s"}}),
        ),
        (
            json!({"cleanup.policy": "delete,compact", ratio: "0.50"}),
            json!({"config": {"cleanup.policy": "delete,compact", ratio: "0.50"}}),
        ),
        (
            json!({ratio: "0.5", max_lag: never}),
            json!({"config": {ratio: "0.5", max_lag: never}}),
        ),
        (
            json!({"cleanup.policy": "delete", max_lag: "1000", "preallocate": "true"}),
            json!({"cleanup": "Delete", "config": {max_lag: 1000, "preallocate": true}}),
        ),
        (
            json!({"remote.storage.enable": "true", "local.retention.ms": "21600000"}),
            json!({"tiering": {"localTime": "6h"}}),
        ),
        (
            json!({"remote.storage.enable": "true"}),
            json!({"tiering": {}}),
        ),
        (
            json!({"remote.storage.enable": "true", "local.retention.ms": "-2"}),
            json!({"config": {"remote.storage.enable": true, "local.retention.ms": -2}}),
        ),
        (
            json!({required: "a,1"}),
            json!({"placement": {"requiredZones": ["a", "1"]}}),
        ),
        (
            json!({required: "a, b"}),
            json!({"config": {required: "a, b"}}),
        ),
    ] {
        let wanted: TopicSpec = typed(json!({ "configs": configs }));
        assert_eq!(topic::of(&wanted), expected);
        assert_declares(
            &mut reader,
            expected,
            &Object::Topic("a".into(), wanted),
            &[],
        );
    }
}

#[test]
fn queue_arguments_take_their_typed_fields_where_these_admit_the_value() {
    let unfit = json!({
        "x-expires": 999, "x-max-length-bytes": 0, "x-max-priority": 0, "x-single-active-consumer": false, "own": [1.5],
    });
    let mut reader = Reader::default();
    for (wanted, expected) in [
        (
            json!({"kind": "quorum", "arguments": {
                "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead", "x-dead-letter-strategy": "at-least-once",
                "x-delivery-limit": -1, "x-max-length": 0, "x-max-length-bytes": 2_000_000, "x-overflow": "reject-publish",
                "x-message-ttl": 0, "x-expires": 90_000, "x-single-active-consumer": true,
            }}),
            json!({
                "type": "Quorum", "deadLetter": {"exchange": "", "routingKey": "dead", "strategy": "AtLeastOnce"},
                "deliveryLimit": -1, "maxLength": 0, "maxLengthBytes": "2M", "overflow": "RejectPublish",
                "messageTtl": "0s", "expires": "90s", "singleActiveConsumer": true,
            }),
        ),
        (
            json!({"kind": "classic", "durable": false, "arguments": {"x-max-priority": 5}}),
            json!({"type": "Classic", "durable": false, "maxPriority": 5}),
        ),
        (
            json!({"kind": "classic", "arguments": unfit}),
            json!({"type": "Classic", "arguments": unfit}),
        ),
        (
            json!({"kind": "quorum", "arguments": {"x-dead-letter-strategy": "at-most-once"}}),
            json!({"type": "Quorum", "arguments": {"x-dead-letter-strategy": "at-most-once"}}),
        ),
    ] {
        let wanted: QueueSpec = typed(wanted);
        assert_eq!(queue::of("/", &wanted), expected);
        assert_declares(&mut reader, expected, &Object::Queue(at(), wanted), &[]);
    }
}

#[test]
fn exchange_arguments_and_flags_take_their_typed_fields() {
    let mut reader = Reader::default();
    for (wanted, expected) in [
        (
            json!({"kind": "topic", "durable": false, "auto_delete": true, "internal": true,
                   "arguments": {"alternate-exchange": "rest", "own": 1}}),
            json!({"type": "Topic", "durable": false, "autoDelete": true, "internal": true,
                   "alternateExchange": "rest", "arguments": {"own": 1}}),
        ),
        (
            json!({"kind": "consistent_hash", "arguments": {"hash-property": "message_id"}}),
            json!({"type": "ConsistentHash", "hashOn": {"property": "MessageId"}}),
        ),
        (
            json!({"kind": "delayed_message", "arguments": {"x-delayed-type": "fanout"}}),
            json!({"type": "DelayedMessage", "delayedType": "Fanout"}),
        ),
        (
            json!({"kind": "recent_history", "arguments": {"x-recent-history-length": 5}}),
            json!({"type": "RecentHistory", "historyLength": 5}),
        ),
    ] {
        let wanted: ExchangeSpec = typed(wanted);
        assert_eq!(exchange::of("/", &wanted), expected);
        assert_declares(&mut reader, expected, &Object::Exchange(at(), wanted), &[]);
    }
}

#[test]
fn a_binding_has_headers_only_with_x_match_at_an_exchange_that_routes_by_them() {
    let mut reader = Reader::default();
    let matching = json!({"x-match": "any", "a": "1"});
    for (kind, arguments, field, expected) in [
        (
            "headers",
            matching.clone(),
            "headers",
            json!({"match": "Any", "values": {"a": "1"}}),
        ),
        (
            "headers",
            json!({"x-match": "all"}),
            "headers",
            json!({"match": "All", "values": {}}),
        ),
        ("headers", json!({"a": 1}), "arguments", json!({"a": 1})),
        ("direct", matching.clone(), "arguments", matching),
    ] {
        let source: ExchangeSpec = typed(json!({ "kind": kind }));
        let binding: Binding =
            typed(json!({"destination": {"queue": "q"}, "arguments": arguments}));
        let entry = exchange::entry("b", &source, &binding);
        assert_eq!(
            entry,
            json!({"name": "b", "destination": {"queue": "q"}, field: expected})
        );
        let mut spec = exchange::of("/", &source);
        spec["bindings"] = json!([entry]);
        assert_declares(
            &mut reader,
            spec,
            &Object::Exchange(at(), source),
            &[&binding],
        );
    }
}
