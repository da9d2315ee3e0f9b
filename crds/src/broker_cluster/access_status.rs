//! Addresses and certificates in the status of a `BrokerCluster`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Access;

/// One protocol on one listener.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatus {
    /// The name of an external listener, or else of a port of the cluster's Service.
    pub name: String,
    pub protocol: Protocol,
    pub access: Access,
    /// It is one of spec.listeners.external.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub external: bool,
    /// The host:port that clients start from; several are separated by commas. Absent while it is
    /// not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The addresses that the brokers advertise on an external Kafka listener.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub brokers: Vec<BrokerAddress>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Protocol {
    Kafka,
    Amqp,
    Management,
    Registry,
    Mqtt,
    WebMqtt,
    Stomp,
    WebStomp,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokerAddress {
    pub id: i32,
    pub host: String,
    pub port: i32,
}

/// The built-in CA and the brokers' certificates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CertificatesStatus {
    /// Secret whose ca.crt clients trust.
    pub ca_bundle_secret: String,
    /// SHA-256 of the CA certificate that signs.
    pub ca_fingerprint: String,
    /// When that CA expires.
    pub ca_not_after: Time,
    /// The last value of spec.ca.rotate for which a rotation has begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotated: Option<String>,
    /// The rotation of the CA that is under way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotation: Option<Rotation>,
    /// The certificates that the brokers are given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issued: Vec<IssuedCertificate>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rotation {
    pub phase: RotationPhase,
    /// When the phase began.
    pub since: Time,
    /// The reason why the next phase has not begun.
    pub waiting_for: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RotationPhase {
    TrustBoth,
    Reissue,
    DropOld,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IssuedCertificate {
    /// internal, clients, or external-NAME.
    pub name: String,
    /// When it expires.
    pub not_after: Time,
    /// The Certificate of cert-manager that the operator has applied for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PeerTls {
    Off,
    Optional,
    Required,
}
