use serde_json::json;

use super::*;
use crate::user::testing::user;

#[test]
fn every_field_of_the_spec_becomes_a_right() {
    let all = grants(&user(json!({
        "tags": ["monitoring"],
        "acls": [
            { "resource": "Topic", "name": "o.", "pattern": "Prefix", "operations": ["Read", "Write"], "host": "*" },
            { "resource": "Cluster", "operations": ["Alter"], "effect": "Deny", "host": "FD00:0::1" },
        ],
        "permissions": [{ "read": ".*" }],
        "topicPermissions": [{ "vhost": "shop", "exchange": "e", "write": "^a" }],
        "quotas": { "producerByteRate": "1Ki", "consumerByteRate": 7, "requestPercentage": 50, "controllerMutationRate": 0.5 },
        "limits": { "maxConnections": 0, "maxChannels": 9 },
    })))
    .unwrap();
    assert_eq!(
        Vec::from_iter(rights(&all)),
        [
            "ACL allow Read on Topic prefix 'o.'",
            "ACL allow Write on Topic prefix 'o.'",
            "ACL deny Alter on Cluster 'kafka-cluster' from fd00:0:0:0:0:0:0:1",
            "limit max-channels=9",
            "limit max-connections=0",
            "permission in vhost '/' to configure '', write '', read '.*'",
            "quota consumer_byte_rate=7",
            "quota controller_mutation_rate=0.5",
            "quota producer_byte_rate=1024",
            "quota request_percentage=50",
            "tag monitoring",
            "topic permission at exchange 'e' of vhost 'shop' to write '^a', read ''",
        ]
    );
    assert_eq!(Vec::from_iter(vhosts(&all)), ["/", "shop"]);
}

#[test]
fn changes_name_each_right_and_ignore_the_order() {
    let tagged = |tags: &[&str]| Grants {
        tags: tags.iter().map(|&tag| tag.into()).collect(),
        ..Grants::default()
    };
    assert_eq!(changes(&tagged(&["b", "a"]), &tagged(&["a", "b"])), [""; 0]);
    assert_eq!(
        changes(&tagged(&["a", "b"]), &tagged(&["b", "c"])),
        ["tag a: present -> absent", "tag c: absent -> present"]
    );
}

#[test]
fn a_range_must_fit_its_address() {
    assert_eq!(stored_host("10.0.0.0/8").unwrap(), "10.0.0.0/8");
    assert_eq!(stored_host("fd00::/64").unwrap(), "fd00::/64");
    assert!(stored_host("10.0.0.0/33").is_err());
}

#[test]
fn faults_that_the_schema_lets_in_are_refused_by_field() {
    let operations = ["Read", "Write", "Create", "Delete", "Alter"];
    let topic =
        |n: i32| json!({ "resource": "Topic", "name": n.to_string(), "operations": operations });
    let host = json!({ "resource": "Cluster", "operations": ["Alter"], "host": "300.1.1.1" });
    for (spec, field) in [
        (json!({ "name": ".." }), "name"),
        (json!({ "name": "a\nb" }), "name"),
        (
            json!({ "name": "a,CN=admin", "authentication": "Certificate" }),
            "authentication",
        ),
        (
            json!({ "name": "x".repeat(65), "authentication": "Certificate" }),
            "authentication",
        ),
        (
            json!({ "password": { "secretKeyRef": { "name": "app-credentials" } } }),
            "password.secretKeyRef.name",
        ),
        (json!({ "acls": [host] }), "acls"),
        (
            json!({ "acls": Vec::from_iter((0..205).map(topic)) }),
            "acls",
        ),
        (json!({ "quotas": { "producerByteRate": 0 } }), "quotas"),
    ] {
        assert_eq!(grants(&user(spec)).unwrap_err().field, field);
    }
}
