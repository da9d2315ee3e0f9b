//! The text that the brokers keep of a manifest, for the console. Pure.
//!
//! It has no labels, annotations or status. No spec holds a secret: a `User` only names its Secret.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use api::admin::AppliedManifest;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

#[cfg(test)]
mod tests;

pub(crate) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The schema of `spec`, by kind.
static SCHEMAS: LazyLock<BTreeMap<String, Value>> = LazyLock::new(|| {
    let path = "/spec/versions/0/schema/openAPIV3Schema/properties/spec";
    (crds::definition::all().into_iter())
        .filter(|definition| definition.kind != "BrokerCluster")
        .filter_map(|mut d| Some((d.kind, d.crd.pointer_mut(path)?.take())))
        .collect()
});

/// A manifest that is too large loses its spec. The rest still shows that a manifest owns the object.
pub fn of_written(resource: &Value) -> String {
    let metadata = &resource["metadata"];
    let mut head = json!({
        "apiVersion": resource["apiVersion"],
        "kind": resource["kind"],
        "metadata": { "name": metadata["name"] },
    });
    if let Some(namespace) = metadata["namespace"].as_str() {
        head["metadata"]["namespace"] = namespace.into();
    }
    let mut whole = head.clone();
    whole["spec"] = resource["spec"].clone();
    let fitting = Some(whole.to_string()).filter(|text| text.len() <= AppliedManifest::BYTES_MAX);
    fitting.unwrap_or_else(|| head.to_string())
}

/// The API server has added defaults. kubectl's annotation has the spec without them, unless a patch came later.
pub(crate) fn of_stored<K: DeserializeOwned + serde::Serialize>(mut resource: Value) -> String {
    let meaning = |resource: &Value| Some(json!(K::deserialize(resource).ok()?)["spec"].take());
    let written = resource["metadata"]["annotations"][LAST_APPLIED].as_str();
    let written = written.and_then(|text| serde_json::from_str::<Value>(text).ok());
    if let Some(version) = written_version(&resource, written.as_ref()) {
        resource["apiVersion"] = version;
    }
    let stored = meaning(&resource);
    if let Some(written) = written.filter(|w| stored.is_some() && meaning(w) == stored) {
        resource["spec"] = written["spec"].clone();
    } else if let Some(schema) = resource["kind"].as_str().and_then(|kind| SCHEMAS.get(kind)) {
        drop_defaults(&mut resource["spec"], schema);
    }
    of_written(&resource)
}

/// The API server answers in the version that the operator asks for, whichever the user has written.
fn written_version(resource: &Value, last_applied: Option<&Value>) -> Option<Value> {
    let managers = resource["metadata"]["managedFields"].as_array();
    let mut managers = managers.into_iter().flatten();
    let writer = last_applied.or_else(|| managers.find(|m| m["fieldsV1"]["f:spec"].is_object()))?;
    let version = writer["apiVersion"].as_str()?;
    crds::is_served(version).then(|| version.into())
}

/// Keeps `type`, which nearly every manifest states.
fn drop_defaults(value: &mut Value, schema: &Value) {
    match value {
        Value::Object(fields) => fields.retain(|name, field| {
            let schema = &schema["properties"][name];
            let is_default = schema.get("default") == Some(field);
            drop_defaults(field, schema);
            name == "type" || !is_default
        }),
        Value::Array(items) => {
            for item in items {
                drop_defaults(item, &schema["items"]);
            }
        }
        _ => {}
    }
}
