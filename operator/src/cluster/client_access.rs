//! How clients reach a cluster, and the Secrets that hold its CA. Pure.

use std::collections::BTreeMap;

use api::listener::Plugin;
use crds::broker_cluster::{ADMIN_PORT, BrokerCluster, BrokerClusterSpec, ListenerStatus};
use crds::condition::{PAUSED, READY};
use kube::ResourceExt;

use super::plugins;

/// Key of [`ca_bundle_secret`] with the CAs that clients trust. It is absent if only public CAs sign the
/// listeners' certificates.
pub const CA_BUNDLE_KEY: &str = "ca.crt";
/// Key of [`ca_bundle_secret`] with the CAs that verify the admin API.
pub const ADMIN_CA_KEY: &str = "admin-ca.crt";
/// Key of [`ca_secret`] with the certificate of the CA that signs now. It changes during a rotation, and so does
/// `status.certificates.caFingerprint`.
pub(crate) const CA_CERTIFICATE_KEY: &str = "tls.crt";
/// Key of [`ca_secret`] with that CA's private key.
pub(crate) const CA_PRIVATE_KEY: &str = "tls.key";

/// The addresses are those with TLS as soon as the spec has `security`, also while plain listeners are kept.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClientAccess {
    /// DNS name of the cluster's Service.
    pub(crate) host: String,
    /// For a client with a password.
    pub(crate) kafka_bootstrap: String,
    /// Absent if `kafka_bootstrap` is plain text. Otherwise it is `SASL_SSL`.
    pub(crate) sasl_mechanism: Option<&'static str>,
    /// For a client with a certificate, with `security.protocol=SSL`. Absent if the cluster takes none.
    pub(crate) kafka_certificate_bootstrap: Option<String>,
    pub(crate) amqp_port: i32,
    /// Only the headless Service has the admin port.
    pub(crate) admin_uri: String,
    /// Absent if the management API is not served.
    pub(crate) management_uri: Option<String>,
    /// Absent if the schema registry is not served.
    pub(crate) registry_uri: Option<String>,
    /// Of the listeners for MQTT and STOMP, by their keys in a user's Secret.
    pub(crate) plugin_uris: BTreeMap<String, String>,
    /// The external listeners whose address is known.
    pub(crate) external: Vec<ListenerStatus>,
    /// In the cluster's namespace. Absent if the cluster takes no client certificates.
    pub(crate) client_ca_secret: Option<String>,
}

pub(crate) fn of(cluster: &BrokerCluster) -> ClientAccess {
    let (name, spec) = (cluster.name_any(), &cluster.spec);
    let namespace = cluster.namespace().unwrap_or_default();
    let host = format!("{name}.{namespace}.svc");
    let security = spec.security.as_ref();
    let with_certificates = security.filter(|s| s.client_certificates.is_some());
    let kafka_port = security.map_or(spec.listeners.kafka.port, |s| s.ports.kafka);
    let listeners = cluster.status.iter().flat_map(|status| &status.listeners);
    let external = listeners.filter(|listener| listener.external && listener.address.is_some());
    let http = security.map_or("http", |_| "https");
    let management = spec.listeners.management.as_ref();
    let management = management.map(|plain| security.map_or(plain.port, |s| s.ports.management));
    let registry = spec
        .listeners
        .registry
        .map(|plain| security.map_or(plain.port, |s| s.ports.registry));
    let plugin_uris = Plugin::ALL.into_iter().filter_map(|plugin| {
        let address = format!("{host}:{}", plugins::port(spec, plugin)?);
        Some(plugins::uri_entry(plugin, security.is_some(), &address))
    });
    ClientAccess {
        plugin_uris: plugin_uris.collect(),
        admin_uri: format!("{http}://{name}-brokers.{namespace}.svc:{ADMIN_PORT}"),
        management_uri: management.map(|port| format!("{http}://{host}:{port}")),
        registry_uri: registry.map(|port| format!("{http}://{host}:{port}")),
        kafka_bootstrap: format!("{host}:{kafka_port}"),
        sasl_mechanism: security.and_then(|s| Some(s.mechanisms.first()?.name())),
        kafka_certificate_bootstrap: with_certificates
            .map(|s| format!("{host}:{}", s.ports.kafka_certificates)),
        amqp_port: security.map_or(spec.listeners.amqp.port, |s| s.ports.amqp),
        external: external.cloned().collect(),
        client_ca_secret: with_certificates.map(|_| ca_secret(&name)),
        host,
    }
}

/// Whether every pod runs the present spec, and so serves the addresses of [`of`].
pub(crate) fn is_served(cluster: &BrokerCluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| {
        let mut holding = status.conditions.iter().filter(|c| c.status == "True");
        let is_paused = holding.clone().any(|c| c.type_ == PAUSED);
        let is_ready = holding
            .any(|c| c.type_ == READY && c.observed_generation == cluster.metadata.generation);
        is_ready && !is_paused && (status.roll.as_ref()).is_none_or(|roll| roll.done >= roll.total)
    })
}

/// Whether the management listener, if there is one, serves the console.
pub fn has_console(spec: &BrokerClusterSpec) -> bool {
    let mode = spec.config.get("millrace.console");
    mode.is_none_or(|mode| mode.to_string().trim() != "off")
}

/// Holds no private key.
pub fn ca_bundle_secret(cluster: &str) -> String {
    format!("{cluster}-ca-bundle")
}

pub fn ca_secret(cluster: &str) -> String {
    format!("{cluster}-brokers-ca")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::validated::tests::cluster;

    #[test]
    fn clients_get_the_tls_ports_while_plain_ones_are_kept() {
        let storage = json!({ "size": "1Gi" });
        let plain = of(&cluster(json!({ "storage": storage })));
        assert_eq!(plain.kafka_bootstrap, "main.shop.svc:9092");
        assert_eq!(plain.sasl_mechanism, None);

        let security = json!({ "keepPlainListeners": true });
        let moving = of(&cluster(
            json!({ "storage": storage, "security": security }),
        ));
        assert_eq!(moving.admin_uri, "https://main-brokers.shop.svc:9644");
        assert_eq!(moving.kafka_bootstrap, "main.shop.svc:9093");
        assert_eq!(moving.sasl_mechanism, Some("SCRAM-SHA-512"));
        assert_eq!((moving.amqp_port, moving.client_ca_secret), (5671, None));
    }
}
