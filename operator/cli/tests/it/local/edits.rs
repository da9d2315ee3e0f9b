//! Edited manifests, applied to the objects of an earlier start.

use serde_json::Value;

use super::*;

fn manifests(resources: &[(&str, &str, &str)]) -> String {
    let document = |(kind, name, fields): &(&str, &str, &str)| {
        format!(
            "{{apiVersion: millrace.dev/v1alpha1, kind: {kind}, metadata: {{name: {name}}}, \
             spec: {{clusterRef: {{name: shop}}, {fields}}}}}\n---\n"
        )
    };
    resources.iter().map(document).collect()
}

#[test]
fn edits_are_applied_in_place_unless_a_policy_forbids_it() {
    let place = Place::with(&manifests(&[
        (
            "Topic",
            "grown",
            "partitions: 1, replicationFactor: 1, minInSync: 1",
        ),
        ("Topic", "shrunk", "replicationFactor: 3"),
        ("Topic", "watched", "partitions: 1"),
        ("Queue", "mail", "maxLength: 10, messageTtl: 1m"),
    ]));
    let offset = Offset::claim();
    Cluster::start(&place, &offset).stop();

    let edited = manifests(&[
        (
            "Topic",
            "grown",
            "partitions: 2, replicationFactor: 3, minInSync: 2",
        ),
        // The brokers take this rule only after the lower factor.
        (
            "Topic",
            "shrunk",
            "replicationFactor: 2, placement: {avoidedZones: [zone-c]}",
        ),
        ("Topic", "watched", "partitions: 2, driftPolicy: Report"),
        ("Queue", "mail", "maxLength: 20"),
    ]);
    fs::write(place.path("manifests/shop.yaml"), edited).unwrap();
    let cluster = Cluster::start(&place, &offset);
    let shown = |kind, name| -> Value {
        serde_json::from_str(&ask(&offset, &[kind, "show", name, "-o", "json"])).unwrap()
    };
    let (grown, shrunk) = (shown("topic", "grown"), shown("topic", "shrunk"));
    assert_eq!(grown["placement"]["replication_factor"], 3);
    assert_eq!(grown["min_insync_replicas"], 2);
    assert_eq!(shrunk["placement"]["replication_factor"], 2);
    assert_eq!(
        shrunk["configs"]["millrace.placement.avoided.zones"],
        "zone-c"
    );
    assert_eq!(shown("topic", "watched")["partitions"][1], Value::Null);
    assert_eq!(
        shown("queue", "mail")["overrides"],
        json!({"x-max-length": 20, "x-message-ttl": null})
    );
    let text = cluster.stop();
    assert!(text.contains("splits the history of a key"), "{text}");
    assert!(
        text.contains("not changed because of spec.driftPolicy"),
        "{text}"
    );
}
