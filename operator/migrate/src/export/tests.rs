use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::super::testing::{Lenient, assert_remarks, each};
use super::*;

/// `defaults` with the fields of `fields`.
fn with<T: DeserializeOwned>(mut defaults: Value, fields: Value) -> T {
    let Value::Object(fields) = fields else {
        panic!("{fields}");
    };
    defaults.as_object_mut().unwrap().extend(fields);
    serde_json::from_value(defaults).unwrap()
}

fn partitions(replicas: &[usize]) -> Value {
    let one =
        |n: &usize| json!({"partition": 0, "replicas": vec![0; *n], "isr": [], "leader_epoch": 0});
    replicas.iter().map(one).collect()
}

fn topic(name: &str, fields: Value) -> admin::Topic {
    let defaults = json!({
        "name": name, "id": "", "internal": false, "partitions": partitions(&[3]), "configs": {}, "min_insync_replicas": 1,
    });
    with(defaults, fields)
}

fn queue(name: &str, fields: Value) -> admin::Queue {
    let defaults = json!({
        "vhost": "/", "name": name, "kind": "quorum", "durable": true, "auto_delete": false, "exclusive": false,
        "arguments": {}, "members": [],
    });
    with(defaults, fields)
}

fn exchange(name: &str, fields: Value) -> admin::Exchange {
    let defaults = json!({
        "vhost": "/", "name": name, "kind": "topic", "durable": true, "auto_delete": false, "internal": false,
        "arguments": {}, "bindings": [],
    });
    with(defaults, fields)
}

fn group(id: &str, fields: Value) -> admin::Group {
    let defaults = json!({
        "id": id, "state": "Empty", "protocol_type": "consumer", "members": 0, "lag_records": 0, "coordinator": 0,
        "protocol": "", "membership": [], "partitions": [],
    });
    with(defaults, fields)
}

fn to(queue: &str, key: &str) -> Value {
    json!({"destination": {"queue": queue}, "routing_key": key})
}

fn options() -> Options {
    Options {
        cluster: "main".into(),
        namespace: None,
        kinds: Vec::new(),
        vhosts: Vec::new(),
        unmanaged: false,
        deletion: DeletionPolicy::Retain,
    }
}

fn exported(snapshot: &Snapshot) -> Output {
    export(snapshot, &options(), &Lenient).unwrap()
}

fn shop() -> Snapshot {
    let member = json!({
        "member_id": "", "client_id": "", "host": "", "assigned": [{"topic": "new", "partitions": [0]}],
    });
    let committed = json!([{"topic": "orders", "partition": 0, "committed": 1}]);
    let bindings = json!([to("no", "b"), to("no", "a")]);
    Snapshot {
        vhosts: vec!["/".into(), "eu".into()],
        topics: vec![topic("orders", json!({})), topic("audit", json!({}))],
        queues: vec![queue("no", json!({})), queue("no", json!({"vhost": "eu"}))],
        exchanges: vec![exchange("shop", json!({ "bindings": bindings }))],
        groups: vec![group(
            "Billing",
            json!({"membership": [member], "partitions": committed}),
        )],
        owners: Vec::new(),
    }
}

#[test]
fn the_output_is_minimal_retains_everything_and_does_not_depend_on_the_order_of_answers() {
    let output = exported(&shop());
    assert_remarks(&output, &[]);
    assert_eq!(
        output.manifests,
        include_str!("../../testdata/exported.yaml")
    );
    let mut reversed = shop();
    reversed.topics.reverse();
    reversed.queues.reverse();
    reversed.exchanges[0].bindings.reverse();
    assert_eq!(exported(&reversed).manifests, output.manifests);
}

#[test]
fn options_choose_kinds_and_vhosts_and_set_the_envelope() {
    let options = Options {
        cluster: "shop".into(),
        namespace: Some("prod".into()),
        kinds: vec![Kind::Queue],
        vhosts: vec!["eu".into()],
        deletion: DeletionPolicy::Delete,
        ..options()
    };
    let output = export(&shop(), &options, &Lenient).unwrap();
    assert_eq!(each(&output, "/metadata/namespace"), json!(["prod"]));
    assert_eq!(
        each(&output, "/spec"),
        json!([{"clusterRef": {"name": "shop"}, "name": "no", "vhost": "eu", "type": "Quorum", "deletionPolicy": "Delete"}])
    );
    let error = export(&Snapshot::default(), &options, &Lenient).unwrap_err();
    assert!(
        error.to_string().contains("no virtual host 'eu'"),
        "{error}"
    );
}

#[test]
fn objects_of_the_cluster_of_clients_and_of_streams_get_no_resource() {
    let stream = |name, arguments| {
        queue(
            name,
            json!({"kind": "stream", "vhost": "v", "arguments": arguments}),
        )
    };
    let snapshot = Snapshot {
        topics: vec![
            topic("__consumer_offsets", json!({"internal": true})),
            topic("v.own", json!({"partitions": partitions(&[1, 1])})),
            topic("made", json!({"provisional": true})),
            topic("orphan", json!({"provisional": true})),
            topic("shown", json!({})),
        ],
        queues: vec![
            stream("own", json!({})),
            stream("s1", json!({"x-topic": "made"})),
            stream("s2", json!({"x-topic": "shown"})),
            queue("exclusive", json!({"exclusive": true})),
            queue("auto", json!({"auto_delete": true})),
            queue("amq.gen-1", json!({})),
            queue("mail", json!({})),
        ],
        exchanges: vec![
            exchange("", json!({"bindings": [to("mail", "mail")]})),
            exchange("amq.direct", json!({"bindings": [to("auto", "")]})),
            exchange(
                "amq.topic",
                json!({"bindings": [to("exclusive", ""), to("mail", "#")]}),
            ),
            exchange("auto", json!({"auto_delete": true})),
        ],
        ..Snapshot::default()
    };
    let output = exported(&snapshot);
    assert_eq!(
        each(&output, "/spec/name"),
        json!([null, null, null, "own", "s1", "s2", "amq.topic"])
    );
    assert_eq!(
        each(&output, "/metadata/name").as_array().unwrap()[..3],
        ["orphan", "shown", "mail"]
    );
    assert_eq!(
        each(&output, "/spec/bindings")[6].as_array().unwrap().len(),
        1
    );
    assert_remarks(
        &output,
        &[
            "left out: topic 'v.own': partitions: ",
            "note: exclusive, auto-delete and server-named queues belong to their clients and get no resource: 3",
            "note: auto-delete exchanges",
        ],
    );
}

#[test]
fn subscriptions_of_mqtt_and_stomp_clients_get_no_resource() {
    let names = [
        "mqtt-share-g/a",
        "mqtt-subscription-d7qos1",
        "stomp-subscription-a",
    ];
    let bindings = names.map(|name| to(name, "a"));
    let output = exported(&Snapshot {
        queues: Vec::from(names.map(|name| queue(name, json!({})))),
        exchanges: vec![exchange("amq.topic", json!({ "bindings": bindings }))],
        ..Snapshot::default()
    });
    assert_eq!(output.resources, 0);
}

#[test]
fn overrides_replace_and_switch_off_declared_arguments() {
    let fields = json!({
        "arguments": {"x-max-length": 5, "x-message-ttl": 1000},
        "overrides": {"x-max-length": 9, "x-message-ttl": null, "x-delivery-limit": 3},
    });
    let output = exported(&Snapshot {
        queues: vec![queue("mail", fields)],
        ..Snapshot::default()
    });
    let spec = each(&output, "/spec")[0].take();
    let fields = ["maxLength", "messageTtl", "deliveryLimit"].map(|field| &spec[field]);
    assert_eq!(json!(fields), json!([9, null, 3]));
}

#[test]
fn a_reassignment_is_neither_frozen_nor_undone() {
    let placement = json!({"replication_factor": 2, "factor_pending": 1, "moving": 1, "misplaced": 0, "zones": {}});
    let (uneven, throttled) = (partitions(&[4, 3]), json!({THROTTLES[0]: "*"}));
    let output = exported(&Snapshot {
        topics: vec![
            topic(
                "a",
                json!({"partitions": uneven, "placement": placement, "configs": throttled}),
            ),
            topic("b", json!({ "partitions": uneven })),
        ],
        ..Snapshot::default()
    });
    assert_eq!(each(&output, "/spec/replicationFactor"), json!([2, null]));
    assert_eq!(each(&output, "/spec/config"), json!([null, null]));
    assert_remarks(&output, &["left out: topic 'b': replicationFactor: "]);
}

#[test]
fn what_no_manifest_can_state_is_listed() {
    let mut bindings: Vec<Value> = (0..257)
        .map(|key| to("mail", &format!("k{key:03}")))
        .collect();
    bindings.push(json!({"destination": {"queue": "mail"}, "routing_key": "a", "arguments": {"present": null}}));
    let output = exported(&Snapshot {
        vhosts: vec!["/".into(), "empty".into()],
        topics: vec![topic("purged", json!({"configs": {"retention.ms": "100"}}))],
        queues: vec![
            queue("float", json!({"arguments": {"own": 1.0}})),
            queue("mail", json!({})),
            queue("refused", json!({})),
        ],
        exchanges: vec![exchange("wide", json!({ "bindings": bindings }))],
        groups: vec![group("idle", json!({}))],
        owners: Vec::new(),
    });
    assert_eq!(each(&output, "/metadata/name"), json!(["mail", "wide"]));
    assert_eq!(
        each(&output, "/spec/bindings")[1].as_array().unwrap().len(),
        256
    );
    assert_remarks(
        &output,
        &[
            "left out: queue 'refused' of vhost '/': the brokers refuse to declare it (not here)",
            "left out: topic 'purged': a Topic cannot state it (spec.retention.time: ",
            "left out: queue 'float' of vhost '/': a manifest cannot hold the value of 'own' unchanged",
            "left out: binding from 'wide' to queue 'mail' with key 'a' of vhost '/': a manifest cannot hold the value of 'present'",
            "left out: binding from 'wide' to queue 'mail' with key 'k256' of vhost '/': an Exchange has at most 256",
            "left out: group 'idle': ",
            "left out: vhost 'empty': ",
        ],
    );
}

#[test]
fn the_first_binding_to_a_destination_keeps_its_weight() {
    let bindings = json!([to("b", "1"), to("a", "9"), to("a", "2")]);
    let output = exported(&Snapshot {
        queues: vec![queue("a", json!({})), queue("b", json!({}))],
        exchanges: vec![exchange(
            "x",
            json!({"kind": "consistent_hash", "bindings": bindings}),
        )],
        ..Snapshot::default()
    });
    assert_eq!(each(&output, "/spec/bindings/0/routingKey")[2], "9");
}

#[test]
fn a_managed_object_is_named_or_left_out() {
    let mut snapshot = shop();
    let owner = json!({"installation": "i", "namespace": "prod", "name": "ours", "uid": "u"});
    let record = json!({"object": {"kind": "topic", "name": "orders"}, "owner": owner});
    snapshot.owners.push(with(record, json!({})));
    let all = exported(&snapshot);
    assert_remarks(
        &all,
        &["note: topic 'orders': the Topic prod/ours manages it"],
    );
    let options = Options {
        unmanaged: true,
        ..options()
    };
    let unmanaged = export(&snapshot, &options, &Lenient).unwrap();
    assert_eq!(unmanaged.resources, all.resources - 1);
    assert!(!unmanaged.manifests.contains("name: orders"));
}

#[test]
fn a_topic_with_more_than_15_replicas_is_left_out() {
    let replicated = |name, count| topic(name, json!({"partitions": partitions(&[count])}));
    let output = exported(&Snapshot {
        topics: vec![replicated("most", 15), replicated("more", 16)],
        queues: Vec::new(),
        exchanges: Vec::new(),
        groups: Vec::new(),
        ..shop()
    });
    assert_eq!(each(&output, "/spec/replicationFactor"), json!([15]));
    let remarks = format!("{:?}", output.remarks);
    assert!(remarks.contains("'more'"), "{remarks}");
}

#[test]
fn only_a_topic_that_the_brokers_tier_gets_the_field() {
    let configs = json!({"remote.storage.enable": "true"});
    let output = exported(&Snapshot {
        topics: vec![
            topic("a", json!({"configs": configs, "tiered_bytes": 0})),
            topic("b", json!({"configs": configs})),
        ],
        ..Snapshot::default()
    });
    let specs = each(&output, "/spec");
    let told = |at: usize| json!([specs[at]["tiering"], specs[at]["config"]]);
    assert_eq!(told(0), json!([{}, null]));
    assert_eq!(told(1), json!([null, {"remote.storage.enable": true}]));
}
