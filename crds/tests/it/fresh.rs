//! `yaml/` and the chart's copy of it equal what the types render. `UPDATE=1` writes both.

use std::fs;
use std::path::Path;

use crds::definition;
use serde_json::Value;

#[test]
fn committed_yaml_is_what_the_types_render() {
    check("yaml");
}

/// Files and no link, so that the chart works when it is copied alone.
#[test]
fn the_chart_has_its_own_copy_of_what_the_types_render() {
    check("../charts/millrace/files/crds");
}

fn check(folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    assert!(!folder.is_symlink(), "{} is a link", folder.display());
    let update = std::env::var_os("UPDATE").is_some();
    let mut expected = Vec::new();
    for d in definition::all() {
        let path = folder.join(&d.file);
        let text = definition::yaml(&d.crd).unwrap();
        if update {
            fs::write(&path, &text).unwrap();
        }
        let kept = fs::read_to_string(&path).unwrap_or_default();
        assert!(
            kept == text,
            "{} is stale: run UPDATE=1 cargo test -p crds",
            path.display()
        );
        expected.push(d.file);
    }
    let mut there: Vec<String> = fs::read_dir(&folder)
        .unwrap()
        .map(|e| e.unwrap().file_name().into_string().unwrap())
        .collect();
    there.sort();
    expected.sort();
    assert_eq!(there, expected, "files in yaml/ and kinds differ");
}

#[test]
fn every_status_starts_as_not_observed_and_every_kind_is_in_the_category() {
    for d in definition::all() {
        let status = "/spec/versions/0/schema/openAPIV3Schema/properties/status/default";
        assert_eq!(
            d.crd.pointer(status),
            Some(&serde_json::json!({ "observedGeneration": -1 }))
        );
        assert_eq!(
            d.crd.pointer("/spec/names/categories/0"),
            Some(&"millrace".into())
        );
        assert!(
            !d.crd.to_string().contains("\"nullable\":true"),
            "{}",
            d.kind
        );
    }
}

/// The paths of the defaults below `schema` that lie in a list or a map which server-side apply compares as a whole.
fn atomic_defaults(schema: &Value, path: &str, is_atomic: bool) -> Vec<String> {
    let own = (is_atomic && schema.get("default").is_some()).then(|| path.to_owned());
    let is_atomic = is_atomic
        || schema["x-kubernetes-map-type"] == "atomic"
        || (schema["type"] == "array" && schema["x-kubernetes-list-type"] != "map");
    let fields = schema["properties"].as_object().into_iter().flatten();
    let fields = fields.map(|(name, inner)| (name.as_str(), inner));
    let elements = ["items", "additionalProperties"]
        .into_iter()
        .filter_map(|key| Some((key, schema.get(key)?)));
    let below = (fields.chain(elements))
        .flat_map(|(name, inner)| atomic_defaults(inner, &format!("{path}.{name}"), is_atomic));
    own.into_iter().chain(below).collect()
}

#[test]
fn no_default_makes_an_unchanged_manifest_conflict_under_server_side_apply() {
    for d in definition::all() {
        let schema = &d.crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        assert_eq!(atomic_defaults(schema, &d.kind, false), [""; 0]);
    }
}

#[test]
fn an_acl_means_the_same_with_and_without_the_defaults_that_releases_have_stored() {
    let mut acl =
        serde_json::json!({ "resource": "Topic", "name": "orders", "operations": ["Read"] });
    let written: crds::user::Acl = serde_json::from_value(acl.clone()).unwrap();
    (acl["pattern"], acl["effect"]) = ("Literal".into(), "Allow".into());
    assert_eq!(written, serde_json::from_value(acl).unwrap());
}
