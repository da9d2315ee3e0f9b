//! Resources for the tests of users.

use crds::user::User;
use serde_json::{Value, json};

/// The User `shop/app` with these fields in its spec.
pub(crate) fn user(mut spec: Value) -> User {
    spec["clusterRef"] = json!({ "name": "main" });
    let metadata = json!({ "name": "app", "namespace": "shop", "uid": "uid-1" });
    let object = json!({
        "apiVersion": "millrace.dev/v1alpha1", "kind": "User", "metadata": metadata, "spec": spec,
    });
    serde_json::from_value(object).unwrap()
}
