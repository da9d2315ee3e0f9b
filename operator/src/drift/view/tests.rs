use super::*;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

fn from<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

fn resource<K: Kind>(mut spec: Value) -> K {
    spec["clusterRef"] = json!({ "name": "main" });
    from(json!({ "metadata": { "name": "orders" }, "spec": spec }))
}

fn topic_view(change: impl Fn(&mut admin::Topic)) -> u64 {
    let mut topic = from(json!({
        "name": "orders", "id": "1", "internal": false, "configs": {}, "min_insync_replicas": 1,
        "partitions": [{ "partition": 0, "replicas": [0, 1], "isr": [0, 1], "leader": 0, "leader_epoch": 0 }],
    }));
    change(&mut topic);
    let mut snapshot = Snapshot::default();
    snapshot.set_topics(&[topic]);
    resource::<Topic>(json!({})).view(&snapshot)
}

#[test]
fn a_topic_is_concerned_by_its_configs_health_and_deletion_but_not_by_its_leader() {
    let before = topic_view(|_| {});
    assert_eq!(before, topic_view(|t| t.partitions[0].leader = Some(1)));
    assert_ne!(before, topic_view(|t| t.partitions[0].leader = None));
    assert_ne!(before, topic_view(|t| t.partitions[0].isr.truncate(1)));
    assert_ne!(before, topic_view(|t| t.name = "other".into()));
    assert_ne!(before, topic_view(|t| t.id = "2".into()));
    let configs = [("retention.ms".to_owned(), "1".to_owned())];
    assert_ne!(before, topic_view(|t| t.configs = configs.clone().into()));
}

/// Views of a Queue `orders` and of an Exchange that binds it.
fn amqp_views(queues: &[&str], bound: &[&str], ready: u64) -> (u64, u64) {
    let queue = |name: &&str| {
        from(json!({
            "vhost": "/", "name": name, "kind": "classic", "durable": true, "auto_delete": false,
            "exclusive": false, "arguments": {}, "members": [], "ready": ready,
        }))
    };
    let bind = |name: &&str| admin::Binding {
        destination: Destination::Queue((*name).to_owned()),
        routing_key: String::new(),
        arguments: admin::Arguments::new(),
    };
    let mut snapshot = Snapshot::default();
    snapshot.add_queues(&queues.iter().map(queue).collect::<Vec<_>>());
    snapshot.add_exchanges(vec![from(json!({
        "vhost": "/", "name": "orders", "kind": "fanout", "durable": true, "auto_delete": false,
        "internal": false, "arguments": {}, "bindings": bound.iter().map(bind).collect::<Vec<_>>(),
    }))]);
    let bindings = json!([{ "name": "all", "destination": { "queue": "orders" } }]);
    let exchange: Exchange = resource(json!({ "type": "Fanout", "bindings": bindings }));
    (
        resource::<Queue>(json!({})).view(&snapshot),
        exchange.view(&snapshot),
    )
}

#[test]
fn a_clients_own_queue_and_binding_concern_no_resource() {
    let with_client = ["orders", "amq.gen-1"];
    assert_eq!(
        amqp_views(&["orders"], &["orders"], 0),
        amqp_views(&with_client, &with_client, 7)
    );
}

#[test]
fn a_declared_binding_or_queue_that_comes_or_goes_concerns_its_resources() {
    let whole = amqp_views(&["orders"], &["orders"], 0);
    let unbound = amqp_views(&["orders"], &[], 0);
    let deleted = amqp_views(&[], &[], 0);
    assert_eq!(whole.0, unbound.0);
    assert_ne!(whole.1, unbound.1);
    assert_ne!(unbound.0, deleted.0);
    assert_ne!(unbound.1, deleted.1);
}

#[test]
fn a_group_is_concerned_by_its_own_lag_and_by_faults_of_its_own_topics() {
    let view = |lagging: &str, offline: &str| {
        let mut snapshot = Snapshot::default();
        snapshot.set_groups(&["orders", "other"].map(|id| {
            let lag = i64::from(id == lagging);
            from(json!({ "id": id, "state": "Stable", "protocol_type": "", "members": 1, "lag_records": lag }))
        }));
        snapshot.set_topics(&[from(json!({
            "name": offline, "id": "1", "internal": false, "configs": {}, "min_insync_replicas": 1,
            "partitions": [{ "partition": 0, "replicas": [0], "isr": [0], "leader_epoch": 0 }],
        }))]);
        resource::<ConsumerGroup>(json!({ "topics": ["read"] })).view(&snapshot)
    };
    let quiet = view("", "");
    assert_eq!(quiet, view("other", "unread"));
    assert_ne!(quiet, view("orders", ""));
    assert_ne!(quiet, view("", "read"));
    assert_ne!(quiet, view("", OFFSETS_TOPIC));
}
