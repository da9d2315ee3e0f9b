//! The listeners for clients that a spec asks for. Pure.

use api::listener::Plugin;
use crds::broker_cluster::{ADMIN_PORT, Access, BrokerClusterSpec, PEER_PORT, Protocol};

use super::plugins;
use crate::directory::KAFKA_TLS_PORT;
use crate::plan::Refusal;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listener {
    /// In the brokers' configuration.
    pub(super) name: String,
    /// In the pod and in Services.
    pub(super) port_name: String,
    pub(super) port: i32,
    pub(super) protocol: Protocol,
    pub(super) access: Access,
    /// Its name in `spec.listeners.external`.
    pub(super) external: Option<String>,
}

impl Listener {
    pub(super) fn has_tls(&self) -> bool {
        self.access != Access::InsecurePlaintext
    }

    /// Its value in `listener.security.protocol.map`.
    pub(super) fn security_protocol(&self) -> &'static str {
        match (self.access, self.protocol) {
            (Access::InsecurePlaintext, _) => "PLAINTEXT",
            (Access::Sasl, Protocol::Kafka) => "SASL_SSL",
            _ => "SSL",
        }
    }
}

/// The plain listeners come first, because a broker takes the first of each kind as its main one.
pub(super) fn of(spec: &BrokerClusterSpec) -> Vec<Listener> {
    use Access::{ClientCertificate, InsecurePlaintext, Sasl};
    use Protocol::{Amqp, Kafka, Management, Registry};
    let (plain, security) = (&spec.listeners, spec.security.as_ref());
    let mut all = Vec::new();
    let mut add = |name: &str, port_name: &str, protocol, access, port: Option<i32>| {
        all.extend(port.map(|port| Listener {
            name: name.to_owned(),
            port_name: port_name.to_owned(),
            port,
            protocol,
            access,
            external: None,
        }));
    };
    if security.is_none_or(|security| security.keeps_plain_listeners()) {
        let (open, management) = (InsecurePlaintext, plain.management.map(|l| l.port));
        add("KAFKA", "kafka", Kafka, open, Some(plain.kafka.port));
        add("AMQP", "amqp", Amqp, open, Some(plain.amqp.port));
        add("MANAGEMENT", "management", Management, open, management);
        add(
            "REGISTRY",
            "registry",
            Registry,
            open,
            plain.registry.map(|l| l.port),
        );
        for plugin in Plugin::ALL {
            let (protocol, port) = (plugins::protocol(plugin), plugins::plain_port(spec, plugin));
            add(
                plugin.listener(false),
                plugins::name(plugin),
                protocol,
                open,
                port,
            );
        }
    }
    if let Some(security) = security {
        let ports = security.ports;
        let mutual = security.client_certificates.as_ref();
        let mutual = mutual.map(|_| ports.kafka_certificates);
        let http = plain.management.map(|_| ports.management);
        add("KAFKA_TLS", KAFKA_TLS_PORT, Kafka, Sasl, Some(ports.kafka));
        add("KAFKA_MTLS", "kafka-mtls", Kafka, ClientCertificate, mutual);
        add("AMQPS", "amqp-tls", Amqp, Sasl, Some(ports.amqp));
        add("MANAGEMENT_TLS", "management-tls", Management, Sasl, http);
        let registry = plain.registry.map(|_| ports.registry);
        add("REGISTRY_TLS", "registry-tls", Registry, Sasl, registry);
        for plugin in Plugin::ALL {
            let port_name = format!("{}-tls", plugins::name(plugin));
            let (protocol, port) = (plugins::protocol(plugin), plugins::port(spec, plugin));
            add(plugin.listener(true), &port_name, protocol, Sasl, port);
        }
    }
    for external in &plain.external {
        for (protocol, ports) in external.served() {
            all.push(Listener {
                name: external_name(&external.name, protocol),
                port_name: external_port_name(&external.name, protocol),
                port: ports.port,
                protocol,
                access: external.access,
                external: Some(external.name.clone()),
            });
        }
    }
    all
}

/// The name that brokers know an external listener by.
pub(super) fn external_name(name: &str, protocol: Protocol) -> String {
    let suffix = match plugins::of(protocol) {
        Some(plugin) => format!("_{}", plugin.kind()),
        None if protocol == Protocol::Amqp => "_AMQP".to_owned(),
        None => String::new(),
    };
    format!("EXTERNAL_{}{suffix}", name.to_uppercase())
}

/// A port's name has at most 15 characters.
pub(super) fn external_port_name(name: &str, protocol: Protocol) -> String {
    let prefix = match protocol {
        Protocol::Amqp => "a",
        Protocol::Mqtt => "m",
        Protocol::WebMqtt => "wm",
        Protocol::Stomp => "s",
        Protocol::WebStomp => "ws",
        Protocol::Kafka | Protocol::Management | Protocol::Registry => "k",
    };
    format!("{prefix}-{name}")
}

/// Name in the configuration, name of the port, and number of every port of a broker.
///
/// The order is that of release 0.1.0. Another order would restart the brokers of an unchanged manifest.
pub(super) fn ports(listeners: &[Listener]) -> Vec<(&str, &str, i32)> {
    let all = listeners.iter();
    let all = all.map(|l| (l.name.as_str(), l.port_name.as_str(), l.port));
    let (mut ports, later): (Vec<_>, Vec<_>) = all.partition(|p| matches!(p.0, "KAFKA" | "AMQP"));
    ports.extend([("ADMIN", "admin", ADMIN_PORT), ("PEER", "peer", PEER_PORT)]);
    ports.extend(later);
    ports
}

/// # Errors
/// Two listeners have one port, or an external listener lacks the protection that it does not waive by name.
pub(super) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let security = spec.security.as_ref();
    for external in &spec.listeners.external {
        let needed = match (external.access, security) {
            (Access::InsecurePlaintext, _) => continue,
            (_, None) => "spec.security, unless it has access: InsecurePlaintext",
            (Access::ClientCertificate, Some(s)) if s.client_certificates.is_none() => {
                "spec.security.clientCertificates"
            }
            _ => continue,
        };
        return Err(invalid(format!("{} needs {needed}", external.name)));
    }
    let listeners = of(spec);
    let ports = ports(&listeners);
    for (index, (name, _, port)) in ports.iter().enumerate() {
        if let Some((other, ..)) = ports.iter().take(index).find(|p| p.2 == *port) {
            return Err(invalid(format!(
                "{other} and {name} both have port {port}: give each listener a port of its own"
            )));
        }
    }
    Ok(())
}

pub(super) fn invalid(message: String) -> Refusal {
    Refusal {
        field: "listeners",
        reason: "InvalidListener",
        message,
    }
}
