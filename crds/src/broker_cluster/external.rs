//! Listeners for clients outside the Kubernetes cluster.

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CertificateSource, Protocol, ServiceTemplate};

/// A listener with Services of its own.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("has(self.kafka) || has(self.amqp) || has(self.mqtt) || has(self.webMqtt) || has(self.stomp) || has(self.webStomp)")
        .message("an external listener needs kafka or amqp, or one of mqtt, webMqtt, stomp and webStomp"),
    validation = Rule::new("self.routing != 'Sni' || (has(self.brokerHost) && self.brokerHost.contains('{id'))")
        .message("routing Sni needs a brokerHost with {id}, such as broker-{id}.example.com"),
    validation = Rule::new("self.routing != 'Sni' || self.access != 'InsecurePlaintext'")
        .message("routing Sni needs TLS, and access InsecurePlaintext has none"),
    validation = Rule::new("!has(self.certificate) || self.access != 'InsecurePlaintext'")
        .message("a listener with access InsecurePlaintext has no certificate")
)]
#[serde(rename_all = "camelCase")]
pub struct ExternalListener {
    /// Part of the names of its Services: CLUSTER-NAME-bootstrap, and CLUSTER-NAME-ID for each broker.
    #[schemars(length(max = 12), pattern(r"^[a-z][a-z0-9]*$"))]
    pub name: String,
    /// Type of its Services.
    #[serde(rename = "type")]
    pub service_type: ServiceType,
    /// PerBroker: each broker has a Service of its own. Sni: one Service serves all brokers, and the
    /// host name that a client asks for selects the broker.
    #[serde(default)]
    pub routing: Routing,
    /// Sasl: TLS and a password or token. ClientCertificate: mutual TLS. InsecurePlaintext: no TLS,
    /// and no login for Kafka clients.
    #[serde(default)]
    pub access: Access,
    /// Ports for Kafka clients. Absent: Kafka is not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kafka: Option<ExternalPorts>,
    /// Ports for AMQP clients. Absent: AMQP is not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amqp: Option<ExternalPorts>,
    /// Ports for MQTT. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mqtt: Option<ExternalPorts>,
    /// Ports for MQTT over WebSockets. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_mqtt: Option<ExternalPorts>,
    /// Ports for STOMP. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stomp: Option<ExternalPorts>,
    /// Ports for STOMP over WebSockets. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_stomp: Option<ExternalPorts>,
    /// DNS name or IP address that clients start from. Absent: the address of the bootstrap Service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), pattern(r"^[a-z0-9:]([-a-z0-9.:]*[a-z0-9])?$"))]
    pub host: Option<String>,
    /// The host that a broker advertises. {id} is its id, {id+N} the id plus N, and {node} the name of
    /// its node. Absent: the address of its Service, or of its node with NodePort.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 253),
        pattern(r"^([-a-z0-9.:]|\{id(\+[0-9]{1,5})?\}|\{node\})+$")
    )]
    pub broker_host: Option<String>,
    /// The port that a broker advertises: a number, or a template such as "{id+9100}". Absent: the
    /// port of its Service, or the node port with NodePort.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_port: Option<IntOrString>,
    /// Node port of broker 0; broker N has this plus N. Absent: Kubernetes chooses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65435))]
    pub first_broker_node_port: Option<i32>,
    /// The listener's certificate. Absent: from the issuer or Secret of security.certificate, or else
    /// from the built-in CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<CertificateSource>,
    /// Labels and annotations of the bootstrap Service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceTemplate>,
    /// Labels and annotations of each broker's Service. {id} in a value is the broker's id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_service: Option<ServiceTemplate>,
    /// As in a Service of type LoadBalancer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub load_balancer_class: Option<String>,
    /// Networks that the load balancers admit, as in a Service. Absent: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 43)))]
    pub load_balancer_source_ranges: Vec<String>,
    /// As in a Service. With Local the brokers see the clients' own addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_traffic_policy: Option<TrafficPolicy>,
}

impl ExternalListener {
    /// The protocols that it serves, with their ports.
    pub fn served(&self) -> impl Iterator<Item = (Protocol, ExternalPorts)> + use<> {
        let all = [
            (Protocol::Kafka, self.kafka),
            (Protocol::Amqp, self.amqp),
            (Protocol::Mqtt, self.mqtt),
            (Protocol::WebMqtt, self.web_mqtt),
            (Protocol::Stomp, self.stomp),
            (Protocol::WebStomp, self.web_stomp),
        ];
        all.into_iter()
            .filter_map(|(protocol, ports)| Some((protocol, ports?)))
    }
}

/// The ports of one protocol on an external listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExternalPorts {
    /// Port in the brokers' pods. No other listener may have it.
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,
    /// Port of the Services. Absent: as port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub service_port: Option<i32>,
    /// Node port of the bootstrap Service. Absent: Kubernetes chooses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ServiceType {
    LoadBalancer,
    NodePort,
    #[serde(rename = "ClusterIP")]
    ClusterIp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Routing {
    #[default]
    PerBroker,
    Sni,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Access {
    #[default]
    Sasl,
    ClientCertificate,
    InsecurePlaintext,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TrafficPolicy {
    Cluster,
    Local,
}
