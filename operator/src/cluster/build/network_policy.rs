//! The NetworkPolicy of the brokers' pods. It restricts incoming connections only.

use api::listener::Plugin;
use crds::broker_cluster::BrokerCluster;
use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{Cluster, label_selector, metadata};
use crate::cluster::plugins;

/// `operator` is the operator's namespace. Without it, operators of every namespace are admitted.
pub(in crate::cluster) fn build(
    object: &BrokerCluster,
    cluster: &Cluster,
    operator: Option<&str>,
) -> Option<NetworkPolicy> {
    let given = object.spec.network_policy.as_ref()?;
    let brokers = NetworkPolicyPeer {
        pod_selector: Some(label_selector(cluster)),
        ..NetworkPolicyPeer::default()
    };
    let mut admins = vec![brokers.clone(), operators(operator)];
    admins.extend(given.admin.iter().cloned());
    let mut clients = given.clients.clone();
    if clients.is_empty() {
        let mut names = object.spec.allowed_namespaces.clone();
        let tenants = object.spec.tenants.iter().map(|tenant| &tenant.namespace);
        names.extend(
            tenants
                .filter(|name| !object.spec.allowed_namespaces.contains(name))
                .cloned(),
        );
        names.push(cluster.namespace.clone());
        let is_limited = names.iter().all(|name| name != "*");
        clients.push(namespaces(is_limited.then_some(names)));
    }
    // The plain ports are listed also when they are closed, for the pods that a roll has not reached.
    let mut inside = vec!["kafka", "amqp", "management"];
    inside.extend(object.spec.listeners.registry.map(|_| "registry"));
    for plugin in Plugin::ALL {
        inside.extend(plugins::plain_port(&object.spec, plugin).map(|_| plugins::name(plugin)));
    }
    let mut outside = Vec::new();
    for listener in &cluster.listeners {
        match listener.external {
            Some(_) => outside.push(listener.port_name.as_str()),
            None if listener.has_tls() => inside.push(&listener.port_name),
            None => {}
        }
    }
    let mut ingress = vec![
        rule(&["peer"], Some(vec![brokers])),
        rule(&["admin"], Some(admins)),
        rule(&inside, Some(clients)),
    ];
    // A rule without ports would open them all.
    ingress.extend((!outside.is_empty()).then(|| rule(&outside, None)));
    Some(NetworkPolicy {
        metadata: metadata(cluster, cluster.brokers_service()),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(label_selector(cluster)),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(ingress),
            egress: None,
        }),
    })
}

fn rule(ports: &[&str], from: Option<Vec<NetworkPolicyPeer>>) -> NetworkPolicyIngressRule {
    let port = |name: &&str| NetworkPolicyPort {
        port: Some(IntOrString::String((*name).to_owned())),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    let ports = Some(ports.iter().map(port).collect());
    NetworkPolicyIngressRule { from, ports }
}

/// By the labels that the chart gives the operator's pods.
fn operators(namespace: Option<&str>) -> NetworkPolicyPeer {
    let labels = [
        ("app.kubernetes.io/name", "millrace"),
        ("app.kubernetes.io/component", "operator"),
    ];
    let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned()));
    NetworkPolicyPeer {
        pod_selector: Some(LabelSelector {
            match_labels: Some(labels.into()),
            match_expressions: None,
        }),
        ..namespaces(namespace.map(|name| vec![name.to_owned()]))
    }
}

/// Without `names`, every namespace.
fn namespaces(names: Option<Vec<String>>) -> NetworkPolicyPeer {
    let named = names.map(|names| LabelSelectorRequirement {
        key: "kubernetes.io/metadata.name".to_owned(),
        operator: "In".to_owned(),
        values: Some(names),
    });
    NetworkPolicyPeer {
        namespace_selector: Some(LabelSelector {
            match_expressions: named.map(|named| vec![named]),
            match_labels: None,
        }),
        ..NetworkPolicyPeer::default()
    }
}
