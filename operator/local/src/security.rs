//! TLS, logins and ACLs of a local cluster, as the brokers' settings. Pure.

use std::collections::BTreeMap;

use api::listener::Plugin;
use api::secret::Secret;
use crds::argument::Argument;
use crds::broker_cluster::{
    Access, BrokerClusterSpec, ClientCertificates, ExternalListener, Mechanism, Security, TlsPorts,
};
use operator::cluster::plugins;
use operator::cluster::security_config::{
    COMMON_NAME, DEFAULTS, INTERNAL_SUITES, logins_and_acls, token_claims,
};

use super::layout::{BROKERS_MAX, Layout};

#[cfg(test)]
mod tests;

/// The user that local mode generates for a secured cluster.
pub(super) const ADMINISTRATOR: &str = "admin";

const SUPER_USERS: &str = "super.users";

// Files in `Layout::tls_dir`.
pub(super) const CA: &str = "ca.crt";
pub(super) const KEYSTORE: &str = "broker.pem";
pub(super) const CLIENT_CAS: &str = "client-cas.crt";
pub(super) const JWKS_CA: &str = "jwks-ca.crt";
pub(super) const CLIENT_SECRET: &str = "oidc-client.secret";
pub(super) const TOKEN_KEY: &str = "delegation-token.key";

/// What a secured cluster serves without TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Plain {
    Closed,
    /// For an external listener with `InsecurePlaintext`. Its clients log in, and ACLs apply.
    Amqp,
    /// `keepPlainListeners`.
    Kept,
}

impl Plain {
    pub(super) fn of(spec: &BrokerClusterSpec) -> Self {
        let is_plain_amqp =
            |l: &ExternalListener| l.access == Access::InsecurePlaintext && l.amqp.is_some();
        match &spec.security {
            Some(security) if security.keeps_plain_listeners() => Self::Kept,
            Some(_) if spec.listeners.external.iter().any(is_plain_amqp) => Self::Amqp,
            _ => Self::Closed,
        }
    }

    /// What the external listeners with `InsecurePlaintext` serve of MQTT and STOMP.
    pub(super) fn plugins_of(spec: &BrokerClusterSpec) -> Vec<Plugin> {
        let external = spec.listeners.external.iter();
        let plain = external.filter(|l| l.access == Access::InsecurePlaintext);
        let served = plain.flat_map(ExternalListener::served);
        Vec::from_iter(served.filter_map(|(protocol, _)| plugins::of(protocol)))
    }

    /// From the usual port of a protocol to its second one.
    pub(super) fn distance(self) -> u16 {
        match self {
            Self::Closed => 0,
            Self::Amqp | Self::Kept => BROKERS_MAX,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Settings {
    pub(super) spec: Security,
    pub(super) plain: Plain,
    /// See [`Plain::plugins_of`].
    pub(super) plain_plugins: Vec<Plugin>,
    /// PEM text of the Secret that `clientCertificates.caSecretName` names.
    pub(super) client_ca: Option<String>,
    /// PEM text of the Secret that `oauth.caSecretName` names.
    pub(super) jwks_ca: Option<String>,
    /// From the Secret that `oauth.console.clientSecretName` names.
    pub(super) client_secret: Option<Secret>,
    /// False if the manifests have a user with the name of the [`ADMINISTRATOR`].
    pub(super) generates_administrator: bool,
}

impl Settings {
    /// `spec` is the BrokerCluster's block. Without one, every login that needs no further input is on.
    pub(super) fn new(spec: Option<&Security>) -> Self {
        let all = || Security {
            keep_plain_listeners: None,
            mechanisms: vec![
                Mechanism::ScramSha512,
                Mechanism::ScramSha256,
                Mechanism::Plain,
            ],
            oauth: None,
            client_certificates: Some(ClientCertificates::default()),
            delegation_tokens: true,
            super_users: Vec::new(),
            certificate: None,
            ports: TlsPorts::default(),
        };
        Self {
            spec: spec.cloned().unwrap_or_else(all),
            plain: Plain::Closed,
            plain_plugins: Vec::new(),
            client_ca: None,
            jwks_ca: None,
            client_secret: None,
            generates_administrator: true,
        }
    }

    pub(super) fn takes_certificates(&self) -> bool {
        self.spec.client_certificates.is_some()
    }

    /// Lines for the properties file of broker `i`. They follow those of `config`, the BrokerCluster's own keys.
    pub(super) fn properties(
        &self,
        layout: &Layout,
        i: u16,
        config: &BTreeMap<String, Argument>,
    ) -> String {
        let file = |name: &str| layout.tls_dir().join(name).display().to_string();
        let mut text = String::new();
        let mut set = |key: &str, value: &str| {
            if !(DEFAULTS.contains(&key) && config.contains_key(key)) {
                text += &format!("{key}={value}\n");
            }
        };

        let mut protocols = "KAFKA:SASL_SSL,AMQP:SSL,ADMIN:SSL,PEER:SSL,MANAGEMENT:SSL".to_owned();
        set("ssl.keystore.type", "PEM");
        set("ssl.keystore.location", &file(KEYSTORE));
        set("ssl.truststore.type", "PEM");
        set("ssl.truststore.location", &file(CLIENT_CAS));
        set("listener.name.peer.ssl.truststore.location", &file(CA));
        // Without clientCertificates the CA signs no user's certificate, so only this process can use one here.
        set("listener.name.admin.ssl.client.auth", "requested");
        let is_kept = self.plain == Plain::Kept;
        set(
            "millrace.admin.plaintext",
            if is_kept { "all" } else { "probes" },
        );
        set("millrace.amqp.guest.loopback", "false");
        // The manifest's versions and suites are for clients.
        for listener in ["peer", "admin"] {
            set(
                &format!("listener.name.{listener}.ssl.enabled.protocols"),
                "TLSv1.3",
            );
            set(
                &format!("listener.name.{listener}.ssl.cipher.suites"),
                INTERNAL_SUITES,
            );
        }
        if layout.ports.registry.is_some() {
            protocols += ",REGISTRY:SSL";
        }
        if self.takes_certificates() {
            protocols += ",KAFKA_MTLS:SSL";
            set("listener.name.kafka_mtls.ssl.client.auth", "required");
            set("listener.name.amqp.ssl.client.auth", "requested");
            set("listener.name.management.ssl.client.auth", "requested");
            if layout.ports.registry.is_some() {
                set("listener.name.registry.ssl.client.auth", "requested");
            }
            set("ssl.principal.mapping.rules", COMMON_NAME);
        }
        let plain = Vec::from_iter(layout.plain_listeners().iter().map(|l| l.name));
        let kind = |name: &&str| format!("{name}:{}", name.trim_end_matches("_PLAIN"));
        let mut kinds = Vec::from_iter(plain.iter().map(kind));
        protocols.extend(plain.iter().map(|name| format!(",{name}:PLAINTEXT")));
        for (plugin, _) in layout.plugin_ports() {
            let name = plugin.kind();
            kinds.push(kind(&name));
            protocols += &format!(",{name}:SSL");
            if self.takes_certificates() {
                let key = format!("listener.name.{}.ssl.client.auth", name.to_lowercase());
                set(&key, "requested");
                set(plugins::certificate_login(plugin), "true");
            }
        }
        if !kinds.is_empty() {
            set("millrace.listener.kinds", &kinds.join(","));
        }
        if is_kept {
            set("millrace.authorizer.exempt.listeners", &plain.join(","));
        }
        set("listener.security.protocol.map", &protocols);

        let mut spec = self.spec.clone();
        if self.generates_administrator {
            spec.super_users.push(ADMINISTRATOR.to_owned());
        }
        let mut shared = logins_and_acls(&spec, &file(JWKS_CA), &file(TOKEN_KEY));
        shared.extend(token_claims(&spec, &file(CLIENT_SECRET)));
        if let Some((own, configured)) = shared.get_mut(SUPER_USERS).zip(config.get(SUPER_USERS)) {
            *own += &format!(";{configured}");
        }
        for (key, value) in &shared {
            set(key, value);
        }
        set(
            "millrace.audit.log",
            &layout.audit_file(i).display().to_string(),
        );
        text
    }
}
