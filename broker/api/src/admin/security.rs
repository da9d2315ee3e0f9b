//! The state of TLS on one broker.

use serde::{Deserialize, Serialize};

/// The TLS state of the broker that answers. A broker that is still starting answers too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Security {
    pub broker: i32,
    /// One for each listener with TLS.
    pub certificates: Vec<ListenerCertificate>,
    /// The broker refuses brokers without TLS.
    pub requires_peer_tls: bool,
    /// Brokers that it reaches without TLS now.
    pub plain_peers: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListenerCertificate {
    pub listener: String,
    pub subject: String,
    /// Seconds since 1970.
    pub not_after: i64,
    /// SHA-256 of the DER form of the certificate in use, in lower-case hexadecimal.
    pub fingerprint: String,
    /// The same for each CA of the truststore in use.
    pub trusted: Vec<String>,
    /// One sentence, while the files cannot be used or the certificate is outside its period of validity.
    pub problem: Option<String>,
}

/// Where one broker tells the clients of one Kafka listener to connect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advertised {
    pub broker: i32,
    pub listener: String,
    pub host: String,
    pub port: u16,
}
