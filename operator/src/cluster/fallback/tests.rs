use serde_json::{Value, json};

use super::*;
use crate::cluster::build::statefulset;
use crate::cluster::validated::{Cluster, tests::cluster, validate};

fn validated(mut spec: Value) -> Cluster {
    spec["storage"] = json!({ "size": "1Gi" });
    validate(&cluster(spec), "img", None).unwrap()
}

/// The reasons of the refusals, and what is applied if the rest is valid.
fn edit(running: &Value, mut spec: Value) -> (Vec<&'static str>, Option<Cluster>) {
    let running = validated(running.clone());
    let deployed = Deployed::of(&statefulset::build(&running).unwrap());
    spec["storage"] = json!({ "size": "1Gi" });
    let mut object = cluster(spec);
    let refusals = keep_running(&mut object.spec, &running.properties, &deployed);
    let reasons = refusals.iter().map(|refusal| refusal.reason).collect();
    (reasons, validate(&object, "img", None).ok())
}

#[test]
fn refused_fields_keep_their_running_values_and_the_others_change() {
    let resources = json!({ "limits": { "memory": "1024Mi", "cpu": "0.5" } });
    let running = json!({ "config": { "log.segment.bytes": 2_000_000 }, "resources": resources });
    let (reasons, applied) = edit(
        &running,
        json!({
            "image": "new",
            "config": { "log.segment.bytes": "many", "log.retention.huors": 1, "log.retention.ms": 5 },
            "resources": { "limits": { "memory": "2GB" } },
        }),
    );
    assert_eq!(
        reasons,
        ["InvalidConfig", "InvalidConfig", "InvalidResources"]
    );
    let expected = validated(json!({
        "image": "new",
        "config": { "log.segment.bytes": 2_000_000, "log.retention.ms": 5 },
        "resources": resources,
    }));
    assert_eq!(
        statefulset::build(&applied.unwrap()).unwrap(),
        statefulset::build(&expected).unwrap()
    );
}

#[test]
fn a_misspelt_key_that_the_brokers_run_with_is_let_through() {
    let with = |hours: i32| json!({ "config": { "log.retention.huors": hours } });
    assert!(edit(&with(1), with(2)).0.is_empty());
}

#[test]
fn a_request_for_protection_refuses_the_whole_edit() {
    let spec = json!({ "config": { "ssl.client.auth": "required" } });
    assert!(edit(&json!({}), spec).1.is_none());
}
