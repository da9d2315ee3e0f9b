//! The templates of an external listener's hosts and ports. Pure.

use std::net::IpAddr;

use crds::broker_cluster::{Access, BrokerClusterSpec, ExternalListener, Routing, ServiceType};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use crate::cluster::listeners::invalid;
use crate::plan::Refusal;

/// `None` if the template has an unknown variable, or has `{node}` and `node` is absent.
pub(super) fn expand(template: &str, id: i32, node: Option<&str>) -> Option<String> {
    let (mut text, mut rest) = (String::new(), template);
    while let Some((before, tail)) = rest.split_once('{') {
        let (variable, after) = tail.split_once('}')?;
        let value = match variable {
            "node" => node?.to_owned(),
            "id" => id.to_string(),
            _ => {
                let offset: u16 = variable.strip_prefix("id+")?.parse().ok()?;
                (id + i32::from(offset)).to_string()
            }
        };
        text.extend([before, &value]);
        rest = after;
    }
    Some(text + rest)
}

pub(super) fn port(template: &IntOrString, id: i32) -> Option<i32> {
    let port = match template {
        IntOrString::Int(port) => *port,
        IntOrString::String(template) => expand(template, id, None)?.parse().ok()?,
    };
    (1..=65_535).contains(&port).then_some(port)
}

/// # Errors
/// An external listener has fields that contradict each other, or would not give each broker its own address.
pub(in crate::cluster) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    spec.listeners.external.iter().try_for_each(|listener| {
        let problem = unused_field(listener).or_else(|| wrong_address(listener, spec.replicas));
        problem.map_or(Ok(()), |p| Err(invalid(format!("{}: {p}", listener.name))))
    })
}

/// A field that could have no effect.
fn unused_field(listener: &ExternalListener) -> Option<String> {
    let mut ports = listener.served();
    let has_node_fields = ports.any(|(_, ports)| ports.node_port.is_some())
        || listener.first_broker_node_port.is_some()
        || listener.external_traffic_policy.is_some();
    let has_balancer_fields =
        listener.load_balancer_class.is_some() || !listener.load_balancer_source_ranges.is_empty();
    let has_broker_fields =
        listener.first_broker_node_port.is_some() || listener.broker_service.is_some();
    let is_sni = listener.routing == Routing::Sni;
    let problem = if has_balancer_fields && listener.service_type != ServiceType::LoadBalancer {
        "loadBalancerClass and loadBalancerSourceRanges need type LoadBalancer"
    } else if has_node_fields && listener.service_type == ServiceType::ClusterIp {
        "node ports and externalTrafficPolicy need type NodePort or LoadBalancer"
    } else if has_broker_fields && (is_sni || listener.kafka.is_none()) {
        "firstBrokerNodePort and brokerService need kafka and routing PerBroker"
    } else if is_sni && listener.access == Access::InsecurePlaintext {
        "routing Sni needs TLS"
    } else {
        return None;
    };
    Some(problem.to_owned())
}

fn wrong_address(listener: &ExternalListener, replicas: i32) -> Option<String> {
    if let Some(host) = listener.host.as_deref().filter(|host| !is_host(host)) {
        return Some(format!("host '{host}' is no DNS name or IP address"));
    }
    let is_sni = listener.routing == Routing::Sni;
    let mut addresses = Vec::new();
    for id in 0..replicas {
        let template = listener.broker_host.as_deref();
        let host = template.map(|template| expand(template, id, Some("node")));
        let host = host.map(|host| host.filter(|host| is_host(host)));
        let port = listener.broker_port.as_ref().map(|t| port(t, id));
        // A client sends no server name for an IP address.
        let is_name = |host: &String| host.parse::<IpAddr>().is_err();
        let address = match (host, port) {
            (Some(None), _) => return Some(format!("brokerHost gives broker {id} no valid host")),
            (_, Some(None)) => return Some(format!("brokerPort gives broker {id} no valid port")),
            (Some(Some(host)), _) if is_sni && is_name(&host) => (host, 0),
            _ if is_sni => return Some("routing Sni needs a DNS name as brokerHost".to_owned()),
            (Some(Some(host)), Some(Some(port))) => (host, port),
            _ => continue,
        };
        if addresses.contains(&address) && template.is_none_or(|t| is_sni || !t.contains("{node}"))
        {
            return Some(
                "two brokers get one address: use {id} in brokerHost or brokerPort".to_owned(),
            );
        }
        addresses.push(address);
    }
    None
}

fn is_host(host: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.trim_matches('-') == label
            && label
                .bytes()
                .all(|b| b.is_ascii_alphanumeric() || b == b'-')
    };
    host.parse::<IpAddr>().is_ok() || (host.len() <= 253 && host.split('.').all(is_label))
}
