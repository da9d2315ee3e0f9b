//! TLS, logins and ACLs of a local cluster, as the brokers' settings. Pure.

use std::collections::BTreeMap;

use crds::argument::Argument;
use crds::broker_cluster::{ClientCertificates, Mechanism, Security, TlsPorts};

use super::layout::Layout;
use crate::cluster::security_config::{COMMON_NAME, DEFAULTS};

#[cfg(test)]
mod tests;

/// The user that local mode generates for a secured cluster.
pub(super) const ADMINISTRATOR: &str = "admin";

// Files in `Layout::tls_dir`.
pub(super) const CA: &str = "ca.crt";
pub(super) const KEYSTORE: &str = "broker.pem";
pub(super) const CLIENT_CAS: &str = "client-cas.crt";
pub(super) const JWKS_CA: &str = "jwks-ca.crt";
pub(super) const TOKEN_KEY: &str = "delegation-token.key";

#[derive(Clone, Debug)]
pub struct Settings {
    pub(super) spec: Security,
    /// PEM text of the Secret that `clientCertificates.caSecretName` names.
    pub(super) client_ca: Option<String>,
    /// PEM text of the Secret that `oauth.caSecretName` names.
    pub(super) jwks_ca: Option<String>,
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
            client_ca: None,
            jwks_ca: None,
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
        let spec = &self.spec;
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
        set("millrace.admin.plaintext", "probes");
        if self.takes_certificates() {
            protocols += ",KAFKA_MTLS:SSL";
            set("listener.name.kafka_mtls.ssl.client.auth", "required");
            set("listener.name.amqp.ssl.client.auth", "requested");
            set("listener.name.management.ssl.client.auth", "requested");
            set("ssl.principal.mapping.rules", COMMON_NAME);
        }
        set("listener.security.protocol.map", &protocols);

        let mut mechanisms: Vec<&str> = spec.mechanisms.iter().map(|m| m.name()).collect();
        if let Some(oauth) = &spec.oauth {
            mechanisms.push("OAUTHBEARER");
            set("sasl.oauthbearer.jwks.endpoint.url", &oauth.jwks_url);
            set("sasl.oauthbearer.expected.issuer", &oauth.issuer);
            set("sasl.oauthbearer.expected.audience", &oauth.audience);
            if let Some(claim) = &oauth.username_claim {
                set("sasl.oauthbearer.sub.claim.name", claim);
            }
        }
        if self.jwks_ca.is_some() {
            set(
                "millrace.oauthbearer.jwks.truststore.location",
                &file(JWKS_CA),
            );
        }
        set("sasl.enabled.mechanisms", &mechanisms.join(","));
        if spec.delegation_tokens {
            set("millrace.delegation.token.secret.file", &file(TOKEN_KEY));
        }

        set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        );
        let generated = self.generates_administrator.then_some(ADMINISTRATOR);
        let names = spec.super_users.iter().map(String::as_str).chain(generated);
        let mut principals: Vec<String> = names.map(|name| format!("User:{name}")).collect();
        principals.extend(config.get("super.users").map(ToString::to_string));
        set("super.users", &principals.join(";"));
        set(
            "millrace.audit.log",
            &layout.audit_file(i).display().to_string(),
        );
        text
    }
}
