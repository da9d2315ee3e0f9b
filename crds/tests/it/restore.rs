//! The rule on `spec.restore` reads the status, which the cases of `rules` lack.

use crds::admission::Admission;
use serde_json::json;

#[test]
fn a_restore_can_change_only_until_the_cluster_serves() {
    let admission = Admission::of("BrokerCluster").unwrap();
    let cluster = |url: &str, phase: &str| {
        json!({
            "apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": { "name": "a" },
            "spec": { "storage": { "size": "1Gi" }, "restore": { "from": { "url": url } } },
            "status": { "restore": { "phase": phase, "percent": 0 } },
        })
    };
    for (phase, url, is_admitted) in [
        ("Preparing", "s3://b", true),
        ("Copying", "s3://b", true),
        ("Following", "s3://b", false),
        ("Held", "s3://a", true),
        ("Held", "s3://b", false),
        ("Ignored", "s3://b", false),
    ] {
        let old = admission.admit(cluster("s3://a", phase), None).unwrap();
        let verdict = admission.admit(cluster(url, phase), Some(&old));
        assert_eq!(verdict.is_ok(), is_admitted, "{phase}, {url}: {verdict:?}");
    }
}

#[test]
fn a_standby_keeps_its_restore_until_it_has_taken_over() {
    let admission = Admission::of("BrokerCluster").unwrap();
    for (phase, is_admitted) in [("Following", false), ("Held", true)] {
        let mut cluster = json!({
            "apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": { "name": "a" },
            "spec": { "storage": { "size": "1Gi" }, "restore": { "from": { "url": "s3://a" }, "follow": true } },
            "status": { "restore": { "phase": phase, "percent": 100 } },
        });
        let old = admission.admit(cluster.clone(), None).unwrap();
        cluster["spec"]["restore"].take();
        let verdict = admission.admit(cluster, Some(&old));
        assert_eq!(verdict.is_ok(), is_admitted, "{phase}: {verdict:?}");
    }
}

#[test]
fn the_store_of_a_standby_can_be_corrected_until_it_takes_over() {
    let admission = Admission::of("BrokerCluster").unwrap();
    for (phase, is_admitted) in [("Following", true), ("Finished", false)] {
        let mut cluster = json!({
            "apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": { "name": "a" },
            "spec": { "storage": { "size": "1Gi" }, "restore": { "from": { "url": "s3://a" }, "follow": true } },
            "status": { "restore": { "phase": phase, "percent": 100 } },
        });
        let old = admission.admit(cluster.clone(), None).unwrap();
        cluster["spec"]["restore"]["from"]["secretName"] = json!("other");
        let verdict = admission.admit(cluster, Some(&old));
        assert_eq!(verdict.is_ok(), is_admitted, "{phase}: {verdict:?}");
    }
}
