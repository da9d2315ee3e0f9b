//! The TLS settings of one listener.

use std::fmt;
use std::path::PathBuf;

use rustls::SupportedCipherSuite;
use rustls::crypto::ring::ALL_CIPHER_SUITES;

#[derive(Clone, Debug)]
pub struct Settings {
    /// The certificate, followed by its intermediates.
    pub chain: Source,
    /// May be the same source as `chain`.
    pub key: Source,
    /// The CAs of clients and of other brokers.
    pub trust: Option<Source>,
    pub client_auth: ClientAuth,
    pub allows_tls_1_2: bool,
    pub allows_tls_1_3: bool,
    /// IANA names. Empty allows every suite of the library.
    pub cipher_suites: Vec<String>,
    /// A URI that the certificates of both sides must have among their alternative names.
    pub required_uri: Option<String>,
}

/// PEM text.
#[derive(Clone, PartialEq, Eq)]
pub enum Source {
    File(PathBuf),
    /// The value of the configuration key `key`.
    Inline {
        key: String,
        text: String,
    },
}

/// Kafka's `ssl.client.auth`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    None,
    Requested,
    Required,
}

impl Settings {
    /// The suites that both the versions and the list allow.
    pub(super) fn suites(&self) -> Vec<SupportedCipherSuite> {
        let is_allowed = |suite: &&SupportedCipherSuite| {
            let has_version = match suite {
                SupportedCipherSuite::Tls12(_) => self.allows_tls_1_2,
                SupportedCipherSuite::Tls13(_) => self.allows_tls_1_3,
            };
            let name = suite.suite().as_str().unwrap_or_default();
            let name = name.replace("TLS13_", "TLS_");
            has_version && (self.cipher_suites.is_empty() || self.cipher_suites.contains(&name))
        };
        ALL_CIPHER_SUITES
            .iter()
            .filter(is_allowed)
            .copied()
            .collect()
    }

    pub fn has_cipher_suite(&self) -> bool {
        !self.suites().is_empty()
    }
}

/// Names the source, and never shows its text.
impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(f),
            Self::Inline { key, .. } => key.fmt(f),
        }
    }
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
