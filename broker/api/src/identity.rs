//! The URIs by which a certificate names a broker or the operator of one cluster.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// May speak the internal protocol, and administer the cluster.
    Broker,
    /// May administer the cluster.
    Operator,
}

impl Role {
    pub fn name(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Operator => "operator",
        }
    }

    /// The subject alternative name of a certificate with this role.
    pub fn uri(self, cluster_id: &str) -> String {
        let cluster = utf8_percent_encode(cluster_id, ESCAPED);
        format!("urn:millrace:{cluster}:{}", self.name())
    }
}
