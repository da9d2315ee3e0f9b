//! The files in the Secret that the brokers mount.

use std::collections::BTreeMap;

/// Text by key, as in a Secret. It holds private keys, so it is never logged.
pub(super) type Files = BTreeMap<String, String>;

pub(in crate::cluster) const DIRECTORY: &str = "/etc/tls";
/// The built-in CA; both of them during a rotation.
pub(in crate::cluster) const CA: &str = "ca.crt";
/// The CAs of client certificates.
pub(in crate::cluster) const CLIENTS_CA: &str = "clients-ca.crt";
pub(in crate::cluster) const JWKS_CA: &str = "jwks-ca.crt";
/// The console's secret at the identity provider.
pub(in crate::cluster) const CLIENT_SECRET: &str = "oidc-client.secret";
pub(in crate::cluster) const TOKEN_KEY: &str = "token.key";
/// Name of the certificate of the PEER and ADMIN listeners.
pub(in crate::cluster) const INTERNAL: &str = "internal";

pub(in crate::cluster) fn secret(cluster: &str) -> String {
    format!("{cluster}-brokers-tls")
}

/// The name of an external listener's certificate, or else of the one for the client listeners inside Kubernetes.
pub(in crate::cluster) fn certificate_name(external: Option<&str>) -> String {
    external.map_or_else(|| "clients".to_owned(), |name| format!("external-{name}"))
}

/// Holds the key and the chain, so that a broker never reads one of them without the other.
pub(in crate::cluster) fn keystore(certificate: &str) -> String {
    format!("{certificate}.pem")
}

/// The last good CAs for `name` from a Secret that the spec names. Empty for a certificate of a public CA.
pub(super) fn given_ca(name: &str) -> String {
    format!("{name}.given")
}

pub(in crate::cluster) fn path(file: &str) -> String {
    format!("{DIRECTORY}/{file}")
}
