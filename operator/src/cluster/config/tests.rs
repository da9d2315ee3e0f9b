use super::*;
use crate::cluster::validated::{tests::cluster, validate};
use serde_json::{Value, json};

fn with_config(config: &Value) -> Cluster {
    let spec = json!({ "storage": { "size": "1Gi" }, "config": config });
    validate(&cluster(spec), "img", None).unwrap()
}

#[test]
fn a_misspelt_key_is_refused_unless_the_brokers_run_with_it() {
    let (plain, misspelt) = (json!({}), json!({ "log.retention.huors": 1 }));
    let (plain, misspelt) = (with_config(&plain), with_config(&misspelt));
    let advice =
        "spec.config: no broker reads log.retention.huors: write log.retention.hours or remove it";
    let refusal = check(&misspelt, std::slice::from_ref(&plain.properties)).unwrap_err();
    assert_eq!(refusal.to_string(), advice);
    assert_eq!(
        check(&misspelt, std::slice::from_ref(&misspelt.properties)),
        Ok(())
    );
    assert_eq!(warning(&misspelt).unwrap().message, advice);
    assert_eq!(warning(&plain), None);
}

#[test]
fn a_key_that_resembles_none_is_only_a_warning() {
    let cluster = with_config(&json!({ "custom.plugin.class": "x" }));
    assert_eq!(check(&cluster, &[]), Ok(()));
    assert!(warning(&cluster).is_some());
}
