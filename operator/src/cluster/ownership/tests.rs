use super::*;
use serde_json::{Value, json};

fn verdict(mut metadata: Value) -> Result<(), String> {
    metadata["name"] = json!("orders");
    let metadata = serde_json::from_value(metadata).unwrap();
    check("orders", "Service", &metadata).map_err(|e| e.to_string())
}

fn owned_by(api_version: &str, kind: &str, name: &str) -> Value {
    let owner = json!({ "apiVersion": api_version, "kind": kind, "name": name, "uid": "u", "controller": true });
    let mut metadata = labelled();
    metadata["ownerReferences"] = json!([owner]);
    metadata
}

fn labelled() -> Value {
    json!({ "labels": { "app.kubernetes.io/managed-by": MANAGER, CLUSTER_LABEL: "orders" } })
}

#[test]
fn a_cluster_takes_its_own_objects_and_the_orphans_of_its_name() {
    let own = owned_by("millrace.dev/v1alpha1", "BrokerCluster", "orders");
    assert_eq!((verdict(own), verdict(labelled())), (Ok(()), Ok(())));
}

#[test]
fn an_object_of_an_application_or_of_another_cluster_is_refused_by_name() {
    let refusal = verdict(json!({ "labels": { CLUSTER_LABEL: "orders" } })).unwrap_err();
    assert!(refusal.starts_with("Service orders exists and was not made for this cluster"));
    let other = owned_by("millrace.dev/v1alpha1", "BrokerCluster", "shop");
    assert!(verdict(other).unwrap_err().contains("BrokerCluster shop"));
    assert!(verdict(owned_by("example.com/v1", "BrokerCluster", "orders")).is_err());
}
