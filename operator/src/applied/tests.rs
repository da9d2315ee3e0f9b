use crds::queue::Queue;

use super::*;

fn queue(mut spec: Value) -> Value {
    spec["clusterRef"] = json!({ "name": "main" });
    json!({
        "apiVersion": "millrace.dev/v1alpha1",
        "kind": "Queue",
        "metadata": { "name": "mail", "namespace": "shop" },
        "spec": spec,
    })
}

#[test]
fn kubectls_annotation_counts_until_a_patch_outdates_it() {
    let written = queue(json!({ "durable": true, "messageTtl": "90m" }));
    let recorded = |ttl: &str| {
        let spec = json!({ "durable": true, "type": "Quorum", "vhost": "/", "messageTtl": ttl });
        let mut stored = queue(spec);
        stored["metadata"]["annotations"] = json!({ LAST_APPLIED: written.to_string() });
        serde_json::from_str::<Value>(&of_stored::<Queue>(stored)).unwrap()
    };
    assert_eq!(recorded("90m"), written);
    let patched = queue(json!({ "type": "Quorum", "messageTtl": "120s" }));
    assert_eq!(recorded("120s"), patched);
}

#[test]
fn a_large_manifest_loses_its_spec() {
    let large = queue(json!({ "name": "x".repeat(AppliedManifest::BYTES_MAX) }));
    let recorded: Value = serde_json::from_str(&of_written(&large)).unwrap();
    assert_eq!(recorded["metadata"], large["metadata"]);
    assert_eq!(recorded.get("spec"), None);
}

#[test]
fn a_manifest_keeps_the_version_that_its_user_wrote() {
    let recorded = |field: &str, value: Value| {
        let mut stored = queue(json!({}));
        stored["metadata"][field] = value;
        serde_json::from_str::<Value>(&of_stored::<Queue>(stored)).unwrap()["apiVersion"].take()
    };
    let mut written = queue(json!({}));
    written["apiVersion"] = "millrace.dev/v1".into();
    let annotations = json!({ LAST_APPLIED: written.to_string() });
    assert_eq!(recorded("annotations", annotations), "millrace.dev/v1");
    let managers = json!([
        { "apiVersion": "millrace.dev/v1alpha1", "fieldsV1": { "f:status": {} } },
        { "apiVersion": "millrace.dev/v1", "fieldsV1": { "f:spec": {} } },
    ]);
    assert_eq!(recorded("managedFields", managers), "millrace.dev/v1");
    assert_eq!(recorded("labels", json!({})), "millrace.dev/v1alpha1");
}
