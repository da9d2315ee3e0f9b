//! Two Services: one that clients start from, one that gives each broker a name.

use crds::broker_cluster::{ADMIN_PORT, PEER_PORT, ServiceTemplate};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{Cluster, metadata, selector};

/// Both families where the cluster has both, else the one that it has.
const IP_FAMILIES: &str = "PreferDualStack";

/// Where clients start: brokers that are ready.
pub(in crate::cluster) fn clients(cluster: &Cluster) -> Service {
    Service {
        metadata: with(
            metadata(cluster, cluster.name.clone()),
            &cluster.clients_template,
        ),
        spec: Some(ServiceSpec {
            ip_family_policy: Some(IP_FAMILIES.to_owned()),
            selector: Some(selector(cluster)),
            ports: Some(client_ports(cluster)),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}

/// A name for each broker, also while it is not ready: brokers find each other by it to become so.
pub(in crate::cluster) fn brokers(cluster: &Cluster) -> Service {
    let mut ports = client_ports(cluster);
    ports.extend([port("admin", ADMIN_PORT), port("peer", PEER_PORT)]);
    Service {
        metadata: with(
            metadata(cluster, cluster.brokers_service()),
            &cluster.brokers_template,
        ),
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            ip_family_policy: Some(IP_FAMILIES.to_owned()),
            selector: Some(selector(cluster)),
            ports: Some(ports),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}

/// The operator's own labels win over the template's.
pub(super) fn with(mut metadata: ObjectMeta, template: &ServiceTemplate) -> ObjectMeta {
    let mut labels = template.labels.clone();
    labels.extend(metadata.labels.take().unwrap_or_default());
    metadata.labels = Some(labels);
    metadata.annotations = Some(template.annotations.clone()).filter(|all| !all.is_empty());
    metadata
}

fn client_ports(cluster: &Cluster) -> Vec<ServicePort> {
    let inside = cluster.listeners.iter().filter(|l| l.external.is_none());
    inside.map(|l| port(&l.port_name, l.port)).collect()
}

pub(super) fn port(name: &str, port: i32) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port,
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}
