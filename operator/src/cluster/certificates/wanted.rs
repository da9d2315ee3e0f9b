//! The certificates that a cluster needs, with their names. Pure.

use api::identity::Role;
use crds::broker_cluster::{Access, BrokerCluster, CertificateSource, IssuerRef, ListenerStatus};
use kube::ResourceExt;

use super::file;
use crate::cluster::external;
use crate::pki::Leaf;

/// The certificate of some client listeners.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Server {
    pub(super) name: String,
    pub(super) source: Source,
    /// The names that it is issued for.
    pub(super) hosts: Vec<String>,
    /// The names that clients are told. A given certificate has to cover them.
    pub(super) advertised: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Source {
    BuiltIn,
    /// The copy in the brokers' Secret, or else the built-in CA.
    Held,
    Secret(String),
    Issuer(IssuerRef),
}

impl Server {
    pub(super) fn leaf(&self) -> Leaf {
        Leaf {
            common_name: format!("Millrace {}", self.name),
            hosts: self.hosts.clone(),
            is_server: true,
            ..Leaf::default()
        }
    }
}

/// The name by which the operator verifies a broker at any address.
pub(super) fn internal_name(namespace: &str, cluster: &str) -> String {
    format!("{cluster}-brokers.{namespace}.svc")
}

/// One certificate serves all brokers, so scaling needs no new one. Loopback is for tools in a broker's pod.
pub(super) fn internal(namespace: &str, cluster: &str, cluster_id: &str) -> Leaf {
    let mut hosts = broker_hosts(namespace, cluster);
    hosts.push(internal_name(namespace, cluster));
    hosts.extend(["localhost", "127.0.0.1", "::1"].map(str::to_owned));
    Leaf {
        common_name: "Millrace broker".to_owned(),
        hosts,
        uris: vec![Role::Broker.uri(cluster_id)],
        is_server: true,
        is_client: true,
    }
}

pub(super) fn operator(cluster_id: &str) -> Leaf {
    Leaf {
        common_name: "Millrace operator".to_owned(),
        uris: vec![Role::Operator.uri(cluster_id)],
        is_client: true,
        ..Leaf::default()
    }
}

/// `listeners` has the addresses that are known so far.
pub(super) fn servers(cluster: &BrokerCluster, listeners: &[ListenerStatus]) -> Vec<Server> {
    let Some(security) = &cluster.spec.security else {
        return Vec::new();
    };
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let shared = security.certificate.as_ref();
    let mut hosts = forms(&name, &namespace);
    hosts.push(name.clone());
    hosts.extend(broker_hosts(&namespace, &name));
    let broker = |id| format!("{name}-{id}.{}", internal_name(&namespace, &name));
    let mut advertised = vec![format!("{name}.{namespace}.svc")];
    advertised.extend((0..cluster.spec.replicas).map(broker));
    let mut all = vec![server(None, shared, shared, hosts, advertised)];
    let externals = cluster.spec.listeners.external.iter();
    for external in externals.filter(|listener| listener.access != Access::InsecurePlaintext) {
        let known = (listeners.iter()).filter(|l| l.external && l.name == external.name);
        let hosts: Vec<String> = known.flat_map(external::hosts).collect();
        let own = external.certificate.as_ref();
        let name = Some(external.name.as_str());
        all.push(server(name, own.or(shared), own, hosts.clone(), hosts));
    }
    all
}

fn server(
    external: Option<&str>,
    source: Option<&CertificateSource>,
    extra: Option<&CertificateSource>,
    mut hosts: Vec<String>,
    mut advertised: Vec<String>,
) -> Server {
    hosts.extend(extra.iter().flat_map(|extra| extra.extra_names.clone()));
    for names in [&mut hosts, &mut advertised] {
        names.sort();
        names.dedup();
    }
    let source = source.cloned().unwrap_or_default();
    let issuer = source.issuer_ref.map(Source::Issuer);
    let secret = source.secret_name.map(Source::Secret);
    Server {
        name: file::certificate_name(external),
        source: issuer.or(secret).unwrap_or(Source::BuiltIn),
        hosts,
        advertised,
    }
}

fn broker_hosts(namespace: &str, cluster: &str) -> Vec<String> {
    forms(&format!("*.{cluster}-brokers"), namespace)
}

/// The ways in which pods of any namespace write a Service's name.
fn forms(service: &str, namespace: &str) -> Vec<String> {
    let suffixes = ["", ".svc", ".svc.cluster.local"].iter();
    suffixes
        .map(|suffix| format!("{service}.{namespace}{suffix}"))
        .collect()
}
