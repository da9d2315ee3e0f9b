//! A BrokerCluster with every default filled in, so that the builders ask nothing any more.

use std::collections::BTreeMap;

use api::config::{Scope, catalogue};
use crds::argument::Argument;
use crds::broker_cluster::{
    BrokerCluster, BrokerClusterSpec, ExternalListener, PEER_PORT, PodTemplate, PullSecret,
    Resources, ServiceTemplate, Storage, UsersSecret,
};
use k8s_openapi::api::core::v1::Toleration;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;

use super::listeners::{self, Listener};
use super::made::Made;
use super::store_config::{self, SecretFolder};
use super::{external, pod_template, quorum, security_config, single_replica};
use crate::plan::Refusal;

#[cfg(test)]
pub(super) mod tests;

/// Longest cluster name: a pod's name and its labels stay below 63 bytes.
const NAME_MAX: usize = 40;

/// Where the users' Secret is mounted.
pub(super) const USERS_DIR: &str = "/etc/users";

/// Also of the pods' labels and of every object's name.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) uid: String,
    /// The brokers' own; fixed when the cluster is made.
    pub(super) cluster_id: String,
    pub(super) image: String,
    /// The spec names the image.
    pub(super) is_image_pinned: bool,
    pub(super) image_pull_policy: String,
    pub(super) image_pull_secrets: Vec<PullSecret>,
    pub(super) replicas: i32,
    /// Voters that the cluster was made with.
    pub(super) voters: i32,
    /// Brokers 0..candidates may vote in the metadata group.
    pub(super) candidates: i32,
    pub(super) storage: Storage,
    /// Size in the claim template. It follows `storage` once the claims have been raised.
    pub(super) claim_size: Quantity,
    pub(super) zone_label: String,
    pub(super) resources: Option<Resources>,
    /// The requests for a spec without `resources`. They are fixed when the cluster is created.
    pub(super) default_resources: Option<Resources>,
    pub(super) node_selector: BTreeMap<String, String>,
    pub(super) tolerations: Vec<Toleration>,
    /// Those for clients, the external ones included.
    pub(super) listeners: Vec<Listener>,
    pub(super) external: Vec<ExternalListener>,
    pub(super) needs_admin_login: bool,
    /// Keys for the TLS of PEER and ADMIN that are not in `properties`, because release 0.1.0 would refuse them.
    pub(super) internal_tls: BTreeMap<String, String>,
    /// A new pod refuses brokers without TLS from its start.
    pub(super) requires_peer_tls: bool,
    /// New pods get the scheduling gate.
    pub(super) gates_pods: bool,
    /// Users file of the AMQP listener.
    pub(super) users: Option<UsersSecret>,
    pub(super) store_secrets: Vec<SecretFolder>,
    pub(super) has_workload_identity: bool,
    pub(super) account_annotations: BTreeMap<String, String>,
    /// The brokers' configuration but for what differs from broker to broker.
    pub(super) properties: BTreeMap<String, String>,
    pub(super) pod: PodTemplate,
    pub(super) clients_template: ServiceTemplate,
    pub(super) brokers_template: ServiceTemplate,
    /// The latest value of `spec.update.restart`.
    pub(super) restart: Option<String>,
    /// Targets of pods that need no restart although their template is an earlier one.
    pub(super) equivalent_targets: Vec<String>,
}

/// `made` is what the cluster was made with, if it was.
///
/// # Errors
/// A name too long for the objects derived from it; a config that brokers would refuse to start with; fewer
/// brokers than there are volumes of.
pub(super) fn validate(
    cluster: &BrokerCluster,
    default_image: &str,
    made: Option<Made>,
) -> Result<Cluster, Refusal> {
    let spec = &cluster.spec;
    let name = cluster.name_any();
    check_name(&name)?;
    for (key, value) in &spec.config {
        check_config_key(key, value)?;
    }
    check_access(spec)?;
    pod_template::check(spec)?;
    if let Some(refusal) = store_config::folder_refusals(spec).pop() {
        return Err(refusal);
    }
    if let Some(resources) = &spec.resources {
        check_resources(resources)?;
    }
    let uid = cluster.uid().unwrap_or_default();
    let made = made.unwrap_or_else(|| Made {
        cluster_id: spec.cluster_id.clone().unwrap_or_else(|| uid.clone()),
        voters: quorum::voters(spec.replicas),
        candidates: quorum::voters(spec.replicas),
        brokers: 0,
    });
    if spec.replicas < made.brokers {
        return Err(Refusal {
            field: "replicas",
            reason: "VolumesLeft",
            message: format!(
                "an earlier cluster of this name left volumes of {} brokers: ask for as many, or \
                 delete its claims (data-{name}-0 and so on) for a new and empty cluster",
                made.brokers
            ),
        });
    }
    let template = spec.template.clone().unwrap_or_default();
    let mut validated = Cluster {
        namespace: cluster.namespace().unwrap_or_default(),
        uid,
        cluster_id: made.cluster_id,
        image: spec
            .image
            .clone()
            .unwrap_or_else(|| default_image.to_owned()),
        is_image_pinned: spec.image.is_some(),
        image_pull_policy: format!("{:?}", spec.image_pull_policy),
        image_pull_secrets: spec.image_pull_secrets.clone(),
        replicas: spec.replicas,
        voters: made.voters,
        candidates: quorum::candidates(spec.replicas, &spec.config, made.candidates),
        storage: spec.storage.clone(),
        claim_size: Quantity(spec.storage.size.to_string()),
        zone_label: spec.rack.key.clone(),
        resources: spec.resources.clone(),
        default_resources: None,
        node_selector: spec.node_selector.clone(),
        tolerations: spec.tolerations.clone(),
        listeners: listeners::of(spec),
        external: spec.listeners.external.clone(),
        needs_admin_login: security_config::needs_admin_login(spec),
        internal_tls: security_config::of(spec),
        requires_peer_tls: false,
        gates_pods: false,
        users: spec.amqp.as_ref().map(|a| a.users_secret.clone()),
        store_secrets: store_config::secret_folders(spec),
        has_workload_identity: store_config::has_workload_identity(spec),
        account_annotations: template.service_account.unwrap_or_default().annotations,
        properties: BTreeMap::new(),
        pod: template.pod.unwrap_or_default(),
        clients_template: template.service.unwrap_or_default(),
        brokers_template: template.brokers_service.unwrap_or_default(),
        restart: spec.update.restart.clone(),
        equivalent_targets: Vec::new(),
        name,
    };
    validated.properties = properties(cluster, &validated);
    if !security_config::is_basic(spec) {
        validated.properties.append(&mut validated.internal_tls);
    }
    Ok(validated)
}

/// # Errors
/// The listeners, `security`, the stores and their keys in `config` do not fit together.
pub fn check_access(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    listeners::check(spec)?;
    external::check(spec)?;
    store_config::check(spec)?;
    super::link_config::check(spec)?;
    super::proxy::check(spec)?;
    security_config::check(spec)
}

/// # Errors
/// The objects made for a cluster of this name could not be named after it.
pub fn check_name(name: &str) -> Result<(), Refusal> {
    if !name.starts_with(|c: char| c.is_ascii_lowercase()) || name.contains('.') {
        return Err(Refusal {
            field: "name",
            reason: "InvalidName",
            message: "metadata.name also names Services: start it with a letter, and use only a-z, 0-9 and '-'".to_owned(),
        });
    }
    if name.len() <= NAME_MAX {
        return Ok(());
    }
    Err(Refusal {
        field: "name",
        reason: "NameTooLong",
        message: format!(
            "metadata.name has {} bytes, at most {NAME_MAX} fit the names of pods",
            name.len()
        ),
    })
}

/// Checks the name of a `BrokerCluster` that a command line gives.
///
/// # Errors
/// The rule that the name breaks.
pub fn check_cluster_name(name: &str) -> Result<(), String> {
    check_name(name).map_err(|refusal| refusal.message)
}

/// The API server answers a malformed quantity in an apply with an internal error that names no field.
pub fn check_resources(resources: &Resources) -> Result<(), Refusal> {
    for (list, amounts) in [
        ("requests", &resources.requests),
        ("limits", &resources.limits),
    ] {
        for (name, amount) in amounts {
            if !is_quantity(amount.to_string().trim()) {
                return Err(Refusal {
                    field: "resources",
                    reason: "InvalidResources",
                    message: format!(
                        "{list}.{name}: '{amount}' is not a quantity: write it like 2Gi, 2G or 500m"
                    ),
                });
            }
        }
    }
    Ok(())
}

/// Kubernetes' grammar: a signed decimal number, then a unit or an exponent.
fn is_quantity(text: &str) -> bool {
    const UNITS: [&str; 16] = [
        "", "n", "u", "m", "k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei",
    ];
    let unit_at = text.find(|c: char| c.is_ascii_alphabetic());
    let (number, unit) = text.split_at(unit_at.unwrap_or(text.len()));
    let exponent = unit.strip_prefix(['e', 'E']);
    number.parse::<f64>().is_ok()
        && (UNITS.contains(&unit) || exponent.is_some_and(|e| e.parse::<i32>().is_ok()))
}

/// By this build's catalogue, which is not the brokers' where `spec.image` pins another: told here, a mistake
/// stops no broker.
pub(super) fn check_config_key(key: &str, value: &Argument) -> Result<(), Refusal> {
    let invalid = |message| Refusal {
        field: "config",
        reason: "InvalidConfig",
        message,
    };
    crds::argument::check_property(key, value)
        .map_err(|rule| invalid(format!("{key:?}: {rule}")))?;
    let checked = catalogue(Scope::Broker).check_given(key, &value.to_string());
    checked.map(drop).map_err(|refused| {
        let version = env!("CARGO_PKG_VERSION");
        invalid(format!(
            "{refused} (judged as version {version}, the operator's, has it)"
        ))
    })
}

fn properties(cluster: &BrokerCluster, v: &Cluster) -> BTreeMap<String, String> {
    let spec = &cluster.spec;
    let defaults = spec.defaults.clone().unwrap_or_default();
    let rf = single_replica::default_factor(spec);
    let min = defaults.min_in_sync.unwrap_or_else(|| (rf - 1).max(1));
    let mut properties: BTreeMap<String, String> = spec
        .config
        .iter()
        .map(|(k, value)| (k.clone(), value.to_string()))
        .collect();
    properties.extend(store_config::properties(
        spec,
        store_config::DIRECTORY,
        str::to_owned,
    ));
    properties.extend(super::link_config::property(spec));
    let mut set = |key: &str, value: String| properties.insert(key.to_owned(), value);
    set("cluster.id", v.cluster_id.clone());
    set("log.dirs", "/var/lib/millrace/data".to_owned());
    set("controller.quorum.voters", v.peers(v.candidates));
    // Without a host: every address, IPv4 and IPv6, whichever the cluster gives its pods.
    let ports = listeners::ports(&v.listeners).into_iter();
    let ports: Vec<String> = ports
        .map(|(name, _, port)| format!("{name}://:{port}"))
        .collect();
    set("listeners", ports.join(","));
    if let Some(users) = &v.users {
        set(
            "millrace.amqp.users.file",
            format!("{USERS_DIR}/{}", users.key),
        );
    }
    set("default.replication.factor", rf.to_string());
    set("min.insync.replicas", min.to_string());
    set(
        "num.partitions",
        defaults.partitions.unwrap_or(1).to_string(),
    );
    if !spec.config.contains_key("offsets.topic.replication.factor") {
        set(
            "offsets.topic.replication.factor",
            v.replicas.min(3).to_string(),
        );
    }
    properties
}

impl Cluster {
    /// Name of the headless Service, which gives each broker a name of its own.
    pub(super) fn brokers_service(&self) -> String {
        format!("{}-brokers", self.name)
    }

    /// DNS name of a broker's pod; `pod` may be a variable that the kubelet expands.
    pub(super) fn broker_host(&self, pod: &str) -> String {
        format!("{pod}.{}.{}.svc", self.brokers_service(), self.namespace)
    }

    /// The first `count` brokers as `ID@host:port` of their PEER listeners.
    pub(super) fn peers(&self, count: i32) -> String {
        let peer = |id| {
            let host = self.broker_host(&format!("{}-{id}", self.name));
            format!("{id}@{host}:{PEER_PORT}")
        };
        (0..count).map(peer).collect::<Vec<_>>().join(",")
    }

    /// The configuration file.
    pub(super) fn properties_text(&self) -> String {
        self.properties
            .iter()
            .map(|(key, value)| format!("{key}={value}\n"))
            .collect()
    }
}
