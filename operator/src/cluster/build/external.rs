//! The Services of the external listeners.

use crds::broker_cluster::{
    ExternalListener, ExternalPorts, Protocol, Routing, ServiceTemplate, ServiceType,
};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};

use super::{Cluster, LISTENER, metadata, selector, service};
use crate::cluster::listeners::external_port_name;

pub(in crate::cluster) fn bootstrap_name(cluster: &Cluster, listener: &ExternalListener) -> String {
    format!("{}-{}-bootstrap", cluster.name, listener.name)
}

pub(in crate::cluster) fn broker_name(
    cluster: &Cluster,
    listener: &ExternalListener,
    id: i32,
) -> String {
    format!("{}-{}-{id}", cluster.name, listener.name)
}

/// Only Kafka needs a Service for each broker, since every broker serves every queue.
pub(in crate::cluster) fn services(cluster: &Cluster) -> Vec<Service> {
    let mut all = Vec::new();
    for listener in &cluster.external {
        all.push(bootstrap(cluster, listener));
        if let (Routing::PerBroker, Some(kafka)) = (listener.routing, listener.kafka) {
            all.extend((0..cluster.replicas).map(|id| broker(cluster, listener, kafka, id)));
        }
    }
    all
}

fn bootstrap(cluster: &Cluster, listener: &ExternalListener) -> Service {
    let served = listener.served();
    let ports = served.map(|(protocol, ports)| port(listener, protocol, ports));
    let spec = ServiceSpec {
        selector: Some(selector(cluster)),
        ports: Some(ports.collect()),
        ..ServiceSpec::default()
    };
    let template = listener.service.clone().unwrap_or_default();
    let name = bootstrap_name(cluster, listener);
    build(cluster, listener, name, template, spec)
}

fn broker(
    cluster: &Cluster,
    listener: &ExternalListener,
    mut kafka: ExternalPorts,
    id: i32,
) -> Service {
    kafka.node_port = listener.first_broker_node_port.map(|first| first + id);
    let mut selector = selector(cluster);
    selector.insert("apps.kubernetes.io/pod-index".to_owned(), id.to_string());
    let spec = ServiceSpec {
        selector: Some(selector),
        ports: Some(vec![port(listener, Protocol::Kafka, kafka)]),
        // A broker leads partitions before its readiness probe passes, and until it has been drained.
        publish_not_ready_addresses: Some(true),
        ..ServiceSpec::default()
    };
    let mut template = listener.broker_service.clone().unwrap_or_default();
    for value in (template.labels.values_mut()).chain(template.annotations.values_mut()) {
        *value = value.replace("{id}", &id.to_string());
    }
    let name = broker_name(cluster, listener, id);
    build(cluster, listener, name, template, spec)
}

fn build(
    cluster: &Cluster,
    listener: &ExternalListener,
    name: String,
    mut template: ServiceTemplate,
    spec: ServiceSpec,
) -> Service {
    let labels = &mut template.labels;
    labels.insert(LISTENER.to_owned(), listener.name.clone());
    let kind = match listener.service_type {
        ServiceType::LoadBalancer => "LoadBalancer",
        ServiceType::NodePort => "NodePort",
        ServiceType::ClusterIp => "ClusterIP",
    };
    let ranges = listener.load_balancer_source_ranges.clone();
    Service {
        metadata: service::with(metadata(cluster, name), &template),
        spec: Some(ServiceSpec {
            type_: Some(kind.to_owned()),
            load_balancer_class: listener.load_balancer_class.clone(),
            load_balancer_source_ranges: Some(ranges).filter(|all| !all.is_empty()),
            external_traffic_policy: listener.external_traffic_policy.map(|p| format!("{p:?}")),
            ..spec
        }),
        ..Service::default()
    }
}

/// The target is a name, so a pod that does not have the listener yet gets no connection.
fn port(listener: &ExternalListener, protocol: Protocol, ports: ExternalPorts) -> ServicePort {
    let name = external_port_name(&listener.name, protocol);
    ServicePort {
        node_port: ports.node_port,
        ..service::port(&name, ports.service_port.unwrap_or(ports.port))
    }
}
