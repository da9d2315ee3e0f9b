//! Decides which pod and port a local connection goes to, and with which TLS. Pure.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail, ensure};
use api::http::{Tls, Trust};
use api::listener::Plugin;
use api::secret::Secret;
use crds::broker_cluster::{ADMIN_PORT, BrokerClusterSpec};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use super::ports::Service;
use operator::cluster::plugins;
use operator::{is_broker_of, is_ready};

#[cfg(test)]
mod tests;

/// The PEM text for a secured cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Certificates {
    /// Verifies the clients' listeners. Absent: the public CAs do.
    pub(super) ca: Option<String>,
    pub(super) admin_ca: Option<String>,
    /// The user's key and certificate.
    pub(super) identity: Option<Secret>,
}

/// A listener of the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listener {
    pub(super) port: i32,
    pub(super) tls: Option<Tls>,
}

/// A secured cluster is reached by its TLS listeners, also while it keeps plain ones.
pub(super) fn listeners(
    spec: &BrokerClusterSpec,
    certificates: &Certificates,
) -> Result<BTreeMap<Service, Listener>> {
    let Certificates {
        ca,
        admin_ca,
        identity,
    } = certificates;
    let plain = &spec.listeners;
    let (kafka, amqp, management) = if let Some(security) = &spec.security {
        let ports = security.ports;
        let kafka = match (identity, &security.client_certificates) {
            (None, _) => ports.kafka,
            (Some(_), Some(_)) => ports.kafka_certificates,
            (Some(_), None) => bail!(
                "the cluster takes no client certificates; set spec.security.clientCertificates, or leave out --cert-file"
            ),
        };
        let management = plain.management.map(|_| ports.management);
        (kafka, ports.amqp, management)
    } else {
        ensure!(
            ca.is_none() && identity.is_none(),
            "the cluster's listeners have no TLS; set spec.security, or leave out --ca-file and --cert-file"
        );
        let management = plain.management.map(|listener| listener.port);
        (plain.kafka.port, plain.amqp.port, management)
    };
    let listener = |port, ca: &Option<String>, identity: Option<&Secret>| Listener {
        port,
        tls: spec.security.as_ref().map(|_| Tls {
            trust: ca.clone().map_or(Trust::Public, Trust::Pem),
            identity: identity.cloned(),
        }),
    };
    // The HTTP APIs never get the user's certificate, because any web page can send requests to a local port.
    let mut all = BTreeMap::from([
        (Service::Kafka, listener(kafka, ca, identity.as_ref())),
        (Service::Amqp, listener(amqp, ca, identity.as_ref())),
        (Service::Admin, listener(ADMIN_PORT, admin_ca, None)),
    ]);
    all.extend(management.map(|port| (Service::Management, listener(port, ca, None))));
    let registry = plain.registry.map(|plain| {
        spec.security
            .as_ref()
            .map_or(plain.port, |s| s.ports.registry)
    });
    all.extend(registry.map(|port| (Service::Registry, listener(port, ca, None))));
    all.extend(Plugin::ALL.into_iter().filter_map(|plugin| {
        // Any web page can also open a WebSocket to a local port.
        let identity = identity.as_ref().filter(|_| !plugin.is_websocket());
        let port = plugins::port(spec, plugin)?;
        Some((Service::Plugin(plugin), listener(port, ca, identity)))
    }));
    Ok(all)
}

/// The names of the pods to try in order: that of `broker`, or else all, with the ready ones first.
pub(super) fn pods(all: &[Pod], cluster: &str, broker: Option<i32>) -> Result<Vec<String>> {
    let is_running = |pod: &Pod| {
        let phase = pod.status.as_ref().and_then(|status| status.phase.as_ref());
        phase.is_some_and(|phase| phase == "Running")
    };
    let is_leaving = |pod: &Pod| pod.metadata.deletion_timestamp.is_some();
    let mut running: Vec<_> = (all.iter())
        .filter(|pod| is_broker_of(pod, cluster) && is_running(pod))
        .map(|pod| (is_leaving(pod), !is_ready(pod), pod.name_any()))
        .collect();
    running.sort();
    let mut names = running.into_iter().map(|(_, _, name)| name);
    if let Some(broker) = broker {
        let wanted = format!("{cluster}-{broker}");
        let found = names.find(|name| *name == wanted).map(|name| vec![name]);
        return found.with_context(|| format!("the pod {wanted} is not running"));
    }
    ensure!(names.len() > 0, "no broker of {cluster} is running");
    Ok(names.collect())
}
