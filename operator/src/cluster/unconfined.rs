//! The warning about allowed namespaces that nothing confines. Pure.

use crds::broker_cluster::BrokerCluster;
use crds::condition::{Finding, NAMESPACES_UNCONFINED};

/// Names the allowed namespaces that may take any free name and give their users any topic.
pub(super) fn warning(cluster: &BrokerCluster) -> Option<Finding> {
    let allowed = cluster.spec.allowed_namespaces.iter().map(String::as_str);
    let open =
        allowed.filter(|name| !cluster.trusts_namespace(name) && cluster.tenant(name).is_none());
    let open: Vec<&str> = open.collect();
    (!open.is_empty()).then(|| {
        let message = format!(
            "add these namespaces to spec.tenants or spec.trustedNamespaces, because they can adopt any object without an \
             owner and give their users any topic, group and virtual host: {}",
            open.join(", ")
        );
        Finding::warning(NAMESPACES_UNCONFINED, message)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn trusted_namespaces_and_tenants_are_not_named() {
        let named = |allowed: &[&str], trusted: &[&str]| {
            let spec = json!({
                "storage": { "size": "1Gi" }, "allowedNamespaces": allowed, "trustedNamespaces": trusted,
                "tenants": [{ "namespace": "shop" }],
            });
            let cluster = serde_json::from_value(json!({ "metadata": {}, "spec": spec })).unwrap();
            Some(warning(&cluster)?.message.rsplit(": ").next()?.to_owned())
        };
        assert_eq!(named(&["free", "ops", "shop"], &["ops"]).unwrap(), "free");
        assert_eq!(named(&["*"], &["ops"]).unwrap(), "*");
        assert_eq!(named(&["*"], &["*"]), None);
    }
}
