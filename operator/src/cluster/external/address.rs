//! The address of each listener, from its Services and the brokers' nodes. Pure.

use std::collections::BTreeMap;

use crds::broker_cluster::{
    BrokerAddress, ExternalListener, ListenerStatus, Protocol, Routing, ServiceType,
};
use k8s_openapi::api::core::v1::{Node, Service};
use kube::ResourceExt;

use super::template;
use crate::cluster::build::external::{bootstrap_name, broker_name};
use crate::cluster::listeners::{self, Listener};
use crate::cluster::validated::Cluster;

#[cfg(test)]
mod tests;

/// Nodes in the bootstrap address of a `NodePort` listener.
const BOOTSTRAP_NODES_MAX: usize = 3;

pub(super) struct Seen<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) services: &'a [Service],
    /// By broker id.
    pub(super) nodes: &'a BTreeMap<i32, Node>,
    /// The status so far. A broker keeps its address while its pod has no node.
    pub(super) before: &'a [ListenerStatus],
}

impl Seen<'_> {
    pub(super) fn listeners(&self) -> Vec<ListenerStatus> {
        let all = self.cluster.listeners.iter();
        all.map(|listener| self.listener(listener)).collect()
    }

    fn listener(&self, listener: &Listener) -> ListenerStatus {
        let Cluster {
            name, namespace, ..
        } = self.cluster;
        let mut status = ListenerStatus {
            name: listener.port_name.clone(),
            protocol: listener.protocol,
            access: listener.access,
            external: false,
            address: Some(format!("{name}.{namespace}.svc:{}", listener.port)),
            brokers: Vec::new(),
        };
        let mut specs = self.cluster.external.iter();
        let Some(spec) = specs.find(|spec| Some(&spec.name) == listener.external.as_ref()) else {
            return status;
        };
        (status.name, status.external) = (spec.name.clone(), true);
        let mut before = self.before.iter();
        let before =
            before.find(|l| l.external && l.name == spec.name && l.protocol == status.protocol);
        let is_placed = (0..self.cluster.replicas).all(|id| self.nodes.contains_key(&id));
        let needs_nodes = spec.service_type == ServiceType::NodePort && spec.host.is_none();
        let kept = before.filter(|_| needs_nodes && !is_placed);
        let kept = kept.and_then(|before| before.address.clone());
        status.address = kept.or_else(|| self.bootstrap(spec, listener.protocol));
        if listener.protocol == Protocol::Kafka {
            let earlier = |id| before?.brokers.iter().find(|b| b.id == id).cloned();
            let kept = |id| earlier(id).filter(|_| !self.nodes.contains_key(&id));
            let brokers = 0..self.cluster.replicas;
            let brokers = brokers.filter_map(|id| self.broker(spec, id).or_else(|| kept(id)));
            status.brokers = brokers.collect();
        }
        status
    }

    fn bootstrap(&self, spec: &ExternalListener, protocol: Protocol) -> Option<String> {
        let service = self.service(&bootstrap_name(self.cluster, spec))?;
        let port = port(service, spec, protocol)?;
        let mut hosts: Vec<String> = match (&spec.host, spec.service_type) {
            (Some(host), _) => vec![host.clone()],
            (None, ServiceType::NodePort) => self.nodes.values().filter_map(node_host).collect(),
            (None, _) => vec![service_host(service, spec)?],
        };
        hosts.sort();
        hosts.dedup();
        let first = hosts.iter().take(BOOTSTRAP_NODES_MAX);
        let addresses: Vec<String> = first.map(|host| join(host, port)).collect();
        (!addresses.is_empty()).then(|| addresses.join(","))
    }

    fn broker(&self, spec: &ExternalListener, id: i32) -> Option<BrokerAddress> {
        let service = self.service(&match spec.routing {
            Routing::Sni => bootstrap_name(self.cluster, spec),
            Routing::PerBroker => broker_name(self.cluster, spec, id),
        })?;
        let node = self.nodes.get(&id);
        let host = match (&spec.broker_host, spec.service_type) {
            (Some(host), _) => template::expand(host, id, node.map(Node::name_any).as_deref()),
            (None, ServiceType::NodePort) => node_host(node?),
            (None, _) => service_host(service, spec),
        }?;
        let port = match &spec.broker_port {
            Some(port) => template::port(port, id),
            None => port(service, spec, Protocol::Kafka),
        }?;
        Some(BrokerAddress { id, host, port })
    }

    fn service(&self, name: &str) -> Option<&Service> {
        let mut services = self.services.iter();
        services.find(|service| service.metadata.name.as_deref() == Some(name))
    }
}

/// The hosts at which clients reach `listener`.
pub(in crate::cluster) fn hosts(listener: &ListenerStatus) -> Vec<String> {
    let addresses = listener.address.iter().flat_map(|list| list.split(','));
    let hosts = addresses.filter_map(|a| Some(a.rsplit_once(':')?.0.trim_matches(['[', ']'])));
    let brokers = listener.brokers.iter().map(|broker| broker.host.as_str());
    hosts.chain(brokers).map(str::to_owned).collect()
}

/// The value of `millrace.advertised.addresses`.
pub(super) fn advertised(listeners: &[ListenerStatus]) -> Option<String> {
    let mut entries = Vec::new();
    for listener in listeners {
        let name = listeners::external_name(&listener.name, listener.protocol);
        let brokers = listener.brokers.iter();
        entries.extend(brokers.map(|b| format!("{}/{name}://{}", b.id, join(&b.host, b.port))));
    }
    (!entries.is_empty()).then(|| entries.join(","))
}

/// One phrase for each address that is not known.
pub(super) fn missing(listeners: &[ListenerStatus], replicas: i32) -> Vec<String> {
    let mut missing = Vec::new();
    for listener in listeners.iter().filter(|listener| listener.external) {
        let name = &listener.name;
        let unknown = listener.address.is_none();
        missing.extend(unknown.then(|| format!("listener {name} has no bootstrap address")));
        if listener.protocol == Protocol::Kafka {
            let ids = (0..replicas).filter(|id| listener.brokers.iter().all(|b| b.id != *id));
            missing.extend(ids.map(|id| format!("listener {name} has no address of broker {id}")));
        }
    }
    missing.dedup();
    missing
}

fn join(host: &str, port: i32) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

fn port(service: &Service, spec: &ExternalListener, protocol: Protocol) -> Option<i32> {
    let name = listeners::external_port_name(&spec.name, protocol);
    let mut ports = service.spec.as_ref()?.ports.iter().flatten();
    let port = ports.find(|port| port.name.as_ref() == Some(&name))?;
    match spec.service_type {
        ServiceType::NodePort => port.node_port,
        ServiceType::LoadBalancer | ServiceType::ClusterIp => Some(port.port),
    }
}

fn service_host(service: &Service, spec: &ExternalListener) -> Option<String> {
    if spec.service_type == ServiceType::ClusterIp {
        let (name, namespace) = (service.name_any(), service.namespace()?);
        return Some(format!("{name}.{namespace}.svc"));
    }
    let balancer = service.status.as_ref()?.load_balancer.as_ref()?;
    let ingress = balancer.ingress.as_ref()?.first()?;
    ingress.hostname.clone().or_else(|| ingress.ip.clone())
}

fn node_host(node: &Node) -> Option<String> {
    let addresses = node.status.as_ref()?.addresses.as_ref()?;
    let of = |kind: &&str| addresses.iter().find(|address| address.type_ == *kind);
    let kinds = ["ExternalDNS", "ExternalIP", "InternalIP", "InternalDNS"];
    let address = kinds
        .iter()
        .filter_map(of)
        .find(|a| !a.address.is_empty())?;
    Some(address.address.clone())
}
