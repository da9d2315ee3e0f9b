use serde_json::{Value, json};

use super::*;
use crate::user::testing::user;

fn cluster(namespace: &str, trusted: &[&str]) -> BrokerCluster {
    let spec = json!({
        "storage": { "size": "1Gi" }, "allowedNamespaces": ["*"], "trustedNamespaces": trusted,
        "security": { "superUsers": ["shop.root"] }, "config": { "super.users": "User:a; User:shop.old" },
    });
    let metadata = json!({ "name": "main", "namespace": namespace });
    serde_json::from_value(json!({ "metadata": metadata, "spec": spec })).unwrap()
}

fn with_acl(resource: &str, operation: &str, effect: &str) -> Value {
    let acl =
        json!({ "resource": resource, "operations": ["Describe", operation], "effect": effect });
    json!({ "name": "shop.app", "acls": [acl] })
}

#[test]
fn only_a_trusted_namespace_reaches_beyond_its_own_users() {
    let tagged = |tag: &str| json!({ "name": "shop.app", "tags": [tag] });
    for (spec, is_adoption, refused) in [
        (json!({ "name": "shop.app" }), false, None),
        (json!({ "name": "shop.app" }), true, Some("name")),
        (json!({}), false, Some("name")),
        (json!({ "name": "shopping.app" }), false, Some("name")),
        (
            json!({ "name": "ANONYMOUS", "authentication": "External" }),
            false,
            Some("name"),
        ),
        (json!({ "name": "shop.root" }), false, Some("name")),
        (json!({ "name": "shop.old" }), false, Some("name")),
        (tagged("management"), false, None),
        (tagged("administrator"), false, Some("tags")),
        (tagged("editor"), false, Some("tags")),
        (tagged("monitoring"), false, Some("tags")),
        (tagged("policymaker"), false, Some("tags")),
        (tagged("impersonator"), false, Some("tags")),
        (with_acl("Topic", "All", "Allow"), false, None),
        (with_acl("Cluster", "IdempotentWrite", "Allow"), false, None),
        (with_acl("Cluster", "Alter", "Deny"), false, None),
        (with_acl("Cluster", "Alter", "Allow"), false, Some("acls")),
        (with_acl("Cluster", "All", "Allow"), false, Some("acls")),
        (
            with_acl("User", "CreateTokens", "Allow"),
            false,
            Some("acls"),
        ),
        (
            with_acl("DelegationToken", "Describe", "Allow"),
            false,
            Some("acls"),
        ),
    ] {
        let user = user(spec.clone());
        let verdict = |cluster| check(&user, &cluster, is_adoption).err().map(|r| r.field);
        assert_eq!(verdict(cluster("kafka", &["other"])), refused, "{spec}");
        assert_eq!(verdict(cluster("kafka", &["shop"])), None, "{spec}");
        assert_eq!(verdict(cluster("shop", &[])), None, "{spec}");
    }
}
