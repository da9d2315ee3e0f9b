use serde_json::{Value, json};

use super::*;

fn spec(mut fields: Value) -> BrokerClusterSpec {
    fields["storage"] = json!({ "size": "1Gi" });
    serde_json::from_value(fields).unwrap()
}

fn certificates(ca: bool, identity: bool) -> Certificates {
    Certificates {
        ca: ca.then(|| "ca".to_owned()),
        admin_ca: ca.then(|| "admin-ca".to_owned()),
        identity: identity.then(|| Secret::new("key")),
    }
}

fn describe((service, listener): (Service, Listener)) -> String {
    let tls = listener.tls.map_or_else(String::new, |tls| {
        let identity = tls.identity.map_or("", |_| " certificate");
        match tls.trust {
            Trust::Pem(ca) => format!(" {ca}{identity}"),
            other => format!(" {other:?}{identity}"),
        }
    });
    format!("{service} {}{tls}", listener.port)
}

#[test]
fn listeners_follow_the_spec() {
    let management = json!({ "management": { "port": 15672 }, "kafka": { "port": 9000 } });
    let moving = json!({ "keepPlainListeners": true, "ports": { "amqp": 6000 } });
    let cases = [
        (
            json!({}),
            certificates(false, false),
            "Kafka 9092, AMQP 5672, admin 9644",
        ),
        (
            json!({ "listeners": management }),
            certificates(false, false),
            "Kafka 9000, AMQP 5672, management 15672, admin 9644",
        ),
        (
            json!({ "security": moving }),
            certificates(true, false),
            "Kafka 9093 ca, AMQP 6000 ca, admin 9644 admin-ca",
        ),
        (
            json!({ "security": {} }),
            Certificates {
                ca: None,
                ..certificates(true, false)
            },
            "Kafka 9093 Public, AMQP 5671 Public, admin 9644 admin-ca",
        ),
        (
            json!({ "security": { "clientCertificates": {} }, "listeners": management }),
            certificates(true, true),
            "Kafka 9094 ca certificate, AMQP 5671 ca certificate, management 15671 ca, admin 9644 admin-ca",
        ),
        (
            json!({
                "security": { "clientCertificates": {} },
                "listeners": { "mqtt": { "port": 1883 }, "webStomp": { "port": 15674 } },
            }),
            certificates(true, true),
            "Kafka 9094 ca certificate, AMQP 5671 ca certificate, mqtt 8883 ca certificate, web-stomp 15673 ca, admin 9644 admin-ca",
        ),
    ];
    for (fields, certificates, expected) in cases {
        let found = listeners(&spec(fields), &certificates).unwrap();
        let found: Vec<String> = found.into_iter().map(describe).collect();
        assert_eq!(found.join(", "), expected);
    }
}

#[test]
fn a_protection_that_the_cluster_lacks_is_refused() {
    let cases = [
        (json!({}), certificates(true, false), "have no TLS"),
        (json!({}), certificates(false, true), "have no TLS"),
        (
            json!({ "security": {} }),
            certificates(true, true),
            "takes no client certificates",
        ),
    ];
    for (fields, certificates, expected) in cases {
        let error = listeners(&spec(fields), &certificates).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

fn pod(id: usize, state: &str) -> Pod {
    let kind = if state == "foreign" {
        "Job"
    } else {
        "StatefulSet"
    };
    let owner = json!({ "apiVersion": "v1", "kind": kind, "name": "main", "uid": "1" });
    let ready = if state == "unready" { "False" } else { "True" };
    let pod = json!({
        "metadata": {
            "name": format!("main-{id}"),
            "ownerReferences": [owner],
            "deletionTimestamp": (state == "leaving").then_some("2026-01-01T00:00:00Z"),
        },
        "status": {
            "phase": if state == "pending" { "Pending" } else { "Running" },
            "conditions": [{ "type": "Ready", "status": ready }],
        },
    });
    serde_json::from_value(pod).unwrap()
}

#[test]
fn pods_are_tried_by_health() {
    let cases = [
        ("ready ready", None, "main-0 main-1"),
        (
            "leaving unready ready pending foreign",
            None,
            "main-2 main-1 main-0",
        ),
        ("pending foreign", None, "no broker of main is running"),
        ("ready unready", Some(1), "main-1"),
        ("ready leaving", Some(1), "main-1"),
        ("ready pending", Some(1), "the pod main-1 is not running"),
        ("ready foreign", Some(1), "the pod main-1 is not running"),
        ("ready", Some(1), "the pod main-1 is not running"),
    ];
    for (states, broker, expected) in cases {
        let all: Vec<Pod> = (states.split(' ').enumerate())
            .map(|(id, state)| pod(id, state))
            .collect();
        let found = pods(&all, "main", broker);
        let found = found.map_or_else(|error| error.to_string(), |names| names.join(" "));
        assert_eq!(found, expected, "{states}");
    }
}
