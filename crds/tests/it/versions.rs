//! `v1` and `v1alpha1` are one schema, and the definitions stay small enough for every way to install them.

use crds::definition;
use serde_json::{Value, json};

fn without_descriptions(value: &Value) -> Value {
    match value {
        Value::Object(map) => (map.iter())
            .filter(|(key, value)| !(*key == "description" && value.is_string()))
            .map(|(key, value)| (key.clone(), without_descriptions(value)))
            .collect(),
        Value::Array(list) => list.iter().map(without_descriptions).collect(),
        other => other.clone(),
    }
}

#[test]
fn both_versions_are_served_alike_and_the_released_one_is_stored() {
    for d in definition::all() {
        let versions = d.crd["spec"]["versions"].as_array().unwrap();
        let heads: Vec<Value> = (versions.iter())
            .map(|v| json!([v["name"], v["served"], v["storage"]]))
            .collect();
        let expected = [json!(["v1", true, false]), json!(["v1alpha1", true, true])];
        assert_eq!(heads, expected, "{}", d.kind);
        assert!(versions[0]["schema"]["openAPIV3Schema"]["description"].is_string());
        // The API server refuses the definition otherwise.
        let is_selectable = versions[0].get("selectableFields").is_some();
        assert!(!is_selectable || versions[0]["schema"] == versions[1]["schema"]);
        for part in ["schema", "subresources", "additionalPrinterColumns"] {
            let [stable, stored] = [0, 1].map(|n| without_descriptions(&versions[n][part]));
            assert!(stable == stored, "{}: {part} differs", d.kind);
        }
    }
}

/// The API server allows 256 KiB of annotations. The rest is for labels, and for the escapes of Go's JSON.
#[test]
fn a_definition_fits_the_annotation_of_kubectl_apply() {
    for d in definition::all() {
        let bytes = d.crd.to_string().len();
        assert!(bytes < 240 << 10, "{} has {bytes} bytes", d.kind);
    }
}
