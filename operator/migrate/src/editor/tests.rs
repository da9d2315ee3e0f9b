use api::admin::{Binding, Destination, Exchange, ExchangeKind};
use api::manifest::Manifests as _;
use serde_json::json;

use super::*;
use crate::testing::{Lenient, values};

fn editor() -> Editor {
    Editor {
        brokers: Box::new(Lenient),
        refused_by_brokers: |_| Ok(Vec::new()),
    }
}

fn resource(kind: &str, fields: &str) -> Value {
    let head = "apiVersion: millrace.dev/v1alpha1, metadata: {name: a, namespace: shop}";
    let text =
        format!("---\n{{{head}, kind: {kind}, spec: {{clusterRef: {{name: main}}, {fields}}}}}");
    values(&text).remove(0)
}

/// `after` has the fields of the new spec, or `!` and a part of the refusal.
#[track_caller]
fn check(kind: &str, before: &str, edit: &Edit, after: &str) {
    let result = editor().edit(&resource(kind, before).to_string(), edit);
    if let Some(refusal) = after.strip_prefix('!') {
        let message = result.unwrap_err().message;
        assert!(message.contains(refusal), "{message}");
    } else {
        assert_eq!(values(&result.unwrap()), [resource(kind, after)]);
    }
}

/// Each line: the fields before | a setting, with no value to remove it | the fields after.
fn cases(table: &str) -> impl Iterator<Item = (&str, String, Option<&str>, &str)> {
    table.trim().lines().map(|line| {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let (key, value) = cells[1].split_once('=').unwrap();
        let value = Some(value).filter(|value| !value.is_empty());
        (cells[0], key.to_owned(), value, cells[2])
    })
}

fn binding(queue: &str, key: &str) -> Binding {
    Binding {
        destination: Destination::Queue(queue.to_owned()),
        routing_key: key.to_owned(),
        arguments: [].into(),
    }
}

#[test]
fn a_config_changes_where_the_manifest_states_it() {
    let table = "
        retention: {time: 90m} | retention.ms=5400000 | retention: {time: 90m}
        retention: {time: 90m} | retention.bytes=1048576 | retention: {time: 90m, bytes: 1Mi}
        retention: {time: 90m} | retention.ms= |
        | retention.ms=-1 | retention: {time: Unlimited}
        cleanup: Delete | cleanup.policy=compact | cleanup: Compact
        config: {cleanup.policy: delete} | cleanup.policy=compact | config: {cleanup.policy: compact}
        compaction: {minLag: 1s} | min.cleanable.dirty.ratio=0.2 | compaction: {minLag: 1s, minDirtyPercent: 20}
        compaction: {minLag: 1s} | min.cleanable.dirty.ratio=0.555 | config: {min.compaction.lag.ms: 1000, min.cleanable.dirty.ratio: '0.555'}
        schema: {check: Id} | millrace.schema.mode=observe | schema: {check: Id, mode: Observe}
        tiering: {} | local.retention.ms=60000 | tiering: {localTime: 1m}
        tiering: {localTime: 1m} | local.retention.ms= | tiering: {}
        tiering: {localTime: 1m} | remote.storage.enable=false | config: {remote.storage.enable: false, local.retention.ms: 60000}
        | retention.ms=soon | !spec.retention.time
        | segment.byts=1 | !segment.byts
        replicationFactor: 1 | min.insync.replicas=2 | !cannot be above replicationFactor";
    for (before, key, value, after) in cases(table) {
        let (partitions, configs) = (None, [(key, value.map(str::to_owned))].into());
        check(
            "Topic",
            before,
            &Edit::Topic {
                partitions,
                configs,
            },
            after,
        );
    }
}

#[test]
fn an_argument_changes_where_the_manifest_states_it() {
    let table = r#"
        maxLength: 5 | x-message-ttl=1000 | maxLength: 5, messageTtl: 1s
        maxLength: 5 | x-max-length= |
        overflow: DropHead | x-overflow="reject-publish" | overflow: RejectPublish
        arguments: {x-expires: 1000} | x-expires=2000 | arguments: {x-expires: 2000}
        | x-max-length-bytes=2000 | arguments: {x-max-length-bytes: 2000}
        deadLetter: {exchange: x} | x-dead-letter-strategy="at-most-once" | deadLetter: {exchange: x, strategy: AtMostOnce}
        type: Classic, maxPriority: 5 | x-max-priority=6 | !is fixed"#;
    for (before, key, value, after) in cases(table) {
        let arguments = [(key, serde_json::from_str(value.unwrap_or("null")).unwrap())].into();
        check("Queue", before, &Edit::Queue { arguments }, after);
    }
}

#[test]
fn partitions_only_grow() {
    let edit = Edit::Topic {
        partitions: Some(3),
        configs: [].into(),
    };
    check("Topic", "partitions: 2", &edit, "partitions: 3");
    check("Topic", "partitions: 4", &edit, "!cannot shrink");
    check("Queue", "", &edit, "!no such setting");
}

#[test]
fn a_binding_is_added_once_and_removed_only_if_declared() {
    let first = "type: Direct, bindings: [{name: x, destination: {queue: p}}";
    let one = format!("{first}]");
    let two = format!("{first}, {{name: q, destination: {{queue: q}}, routingKey: k}}]");
    let (bind, unbind) = (
        Edit::Bind(binding("q", "k")),
        Edit::Unbind(binding("q", "k")),
    );
    check("Exchange", &one, &bind, &two);
    check("Exchange", &two, &bind, &two);
    check("Exchange", &two, &unbind, &one);
    check("Exchange", &one, &unbind, "!does not declare");
}

#[test]
fn a_group_is_paused_and_tells_its_objective() {
    let before = "topics: [t], slo: {maxLagTime: 90s}";
    let after = format!("{before}, paused: true");
    check("ConsumerGroup", before, &Edit::Pause(true), &after);
    let applied = resource("ConsumerGroup", before).to_string();
    assert_eq!(editor().lag_objective_seconds(&applied), Some(90.0));
}

#[test]
fn text_that_is_no_manifest_is_refused() {
    for text in [
        "",
        "[]",
        "{}",
        r#"{"kind": "ConsumerGroup", "spec": {"paused": []}}"#,
    ] {
        assert!(editor().edit(text, &Edit::Pause(true)).is_err(), "{text}");
    }
}

#[test]
fn an_exchange_is_exported_with_its_lasting_bindings() {
    let mut exchange: Exchange = typed(&json!({
        "vhost": "/", "name": "x", "kind": ExchangeKind::Direct, "durable": true, "auto_delete": false, "internal": false,
        "arguments": {}, "bindings": [binding("amq.gen-1", "k"), binding("q", "k")],
    }))
    .unwrap();
    let export = |exchange: &Exchange| editor().export(Exported::Exchange(exchange), "main");
    let bindings = values(&export(&exchange).unwrap())[0]["spec"]["bindings"].take();
    assert_eq!(bindings[0]["destination"], json!({ "queue": "q" }));
    assert_eq!(bindings.get(1), None);
    exchange.auto_delete = true;
    assert!(
        export(&exchange)
            .unwrap_err()
            .message
            .contains("auto-delete")
    );
}

#[test]
fn settings_include_those_of_typed_fields() {
    let applied = resource("Queue", "maxLength: 1, arguments: {x-expires: 1000}").to_string();
    assert_eq!(
        Vec::from_iter(editor().settings(&applied)),
        ["x-expires", "x-max-length"]
    );
}
