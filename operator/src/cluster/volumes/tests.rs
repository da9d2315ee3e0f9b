use super::*;
use crate::cluster::validated::{tests::cluster, validate};
use serde_json::{Value, json};

fn with_storage(storage: &Value) -> Cluster {
    validate(&cluster(json!({ "storage": storage })), "img", None).unwrap()
}

fn claim(name: &str, of: &str) -> PersistentVolumeClaim {
    serde_json::from_value(json!({
        "metadata": { "name": name, "labels": { CLUSTER_LABEL: of } },
        "spec": { "storageClassName": "slow", "resources": { "requests": { "storage": "1Gi" } } },
    }))
    .unwrap()
}

#[test]
fn too_small_a_volume_stalls_a_new_cluster_and_only_warns_one_that_has_data() {
    let small = with_storage(&json!({ "size": "299Mi" }));
    let refusal = check(&small, 0, &[]).unwrap_err().to_string();
    assert!(refusal.contains("at least 300Mi"), "{refusal}");
    check(&small, 3, &[]).unwrap();
    check(&small, 0, &[claim("data-main-0", "main")]).unwrap();
    assert_eq!(warnings(&small, &[])[0].kind, VOLUMES_TOO_SMALL);
    check(&with_storage(&json!({ "size": "300Mi" })), 0, &[]).unwrap();
}

#[test]
fn a_new_broker_does_not_mount_the_claim_of_something_else() {
    let cluster = with_storage(&json!({ "size": "1Gi" }));
    let claims = [claim("data-main-2", "other")];
    let refusal = check(&cluster, 2, &claims).unwrap_err().to_string();
    assert!(refusal.contains("data-main-2"), "{refusal}");
    check(&cluster, 3, &claims).unwrap();
}

#[test]
fn retained_claims_of_another_size_or_class_are_named() {
    let claims = [claim("data-main-0", "main")];
    assert_eq!(
        warnings(&with_storage(&json!({ "size": "1024Mi" })), &claims),
        []
    );
    let other = with_storage(&json!({ "size": "5Gi", "class": "fast" }));
    assert_eq!(
        warnings(&other, &claims)[0].message,
        "the brokers use existing claims as they are: data-main-0 has size 1Gi, not 5Gi; \
         data-main-0 has class slow, not fast"
    );
}
