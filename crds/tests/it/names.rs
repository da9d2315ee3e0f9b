//! Names of a BrokerCluster. The scenario `refused` asks a real API server, also about stored resources.

use crds::admission::Admission;
use serde_json::json;

#[test]
fn a_new_cluster_needs_a_name_that_services_and_pods_can_carry() {
    let admission = Admission::of("BrokerCluster").unwrap();
    let admit = |name: &str| {
        let cluster = json!({
            "apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster",
            "metadata": { "name": name }, "spec": { "storage": { "size": "1Gi" } },
        });
        admission.admit(cluster, None)
    };
    for name in ["a", "kafka-prod-1", &"x".repeat(40)] {
        admit(name).unwrap();
    }
    for name in ["kafka.prod", "1st", &"x".repeat(41)] {
        let violations = admit(name).unwrap_err();
        assert!(
            violations[0].message.contains("start it with a letter"),
            "{violations:?}"
        );
    }
}
