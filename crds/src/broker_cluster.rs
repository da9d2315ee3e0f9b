//! `BrokerCluster`: a set of brokers.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Toleration;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::argument::{Argument, lacks, lacks_when, one_line};
use crate::quantity::{Amount, Bytes};

mod access_status;
mod backup;
mod external;
mod links;
mod operation;
mod progress;
mod recovery;
mod security;
mod status;
mod template;
mod tenant;

pub use access_status::{
    BrokerAddress, CertificatesStatus, IssuedCertificate, ListenerStatus, PeerTls, Protocol,
    Rotation, RotationPhase,
};
pub use backup::{
    BACKUP_HEALTHY, Backup, BackupStatus, CONFIRM_STORE_CHANGE, HANDED_OVER, ObjectStore, Order,
    RESTORE_HELD, RESTORED, Restore, RestorePhase, RestoreStatus, SELF_CONTAINED, STANDBY,
    TIERING_HEALTHY, TakeOver,
};
pub use external::{Access, ExternalListener, ExternalPorts, Routing, ServiceType, TrafficPolicy};
pub use links::Links;
pub use operation::{
    APPROVE_RESTART, Rebalance, RebalanceAction, Rebuild, RebuildPolicy, Update, UpdateStrategy,
};
pub use progress::{
    LeavingBroker, PlanSummary, PlannedBroker, RebalanceStatus, RebuildStatus, Relocation,
    RelocationPhase, Restart, Roll, RollPhase, ScaleIn, ScaleInPhase, Stop, StopPhase, Upgrade,
    UpgradePhase,
};
pub use recovery::{Recovery, RecoveryPhase, RecoveryStatus};
pub use security::{
    CertificateAuthority, CertificateSource, ClientCertificates, IssuerRef, Mechanism,
    NetworkPolicy, OAuth, OAuthConsole, OAuthGroup, Security, TlsPorts,
};
pub use status::{BrokerClusterStatus, BrokerStatus, StorageStatus};
pub use template::{
    Mount, PodTemplate, PodVolume, ServiceAccountTemplate, ServiceTemplate, Sidecar, Template,
    UserIds,
};
pub use tenant::{Tenant, TenantQuotas};

/// Ports that every broker uses for the admin API and for its peers.
pub const ADMIN_PORT: i32 = 9644;
pub const PEER_PORT: i32 = 7644;

/// Condition: every listener needs TLS and a login. Otherwise the message says what is open.
pub const SECURED: &str = "Secured";
/// Condition: every certificate can be used, and none is about to expire.
pub const CERTIFICATES_HEALTHY: &str = "CertificatesHealthy";

/// A cluster of brokers.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "BrokerCluster",
    plural = "brokerclusters",
    namespaced,
    status = "BrokerClusterStatus",
    shortname = "mbc",
    category = "millrace",
    derive = "PartialEq",
    doc = "A cluster of brokers that serve Kafka and AMQP clients.",
    // For new resources only: a stored one has to stay updatable and deletable.
    validation = Rule::new("(size(self.metadata.name) <= 40 && self.metadata.name.matches('^[a-z][-a-z0-9]*$')) || (oldSelf != null && oldSelf.hasValue())")
        .optional_old_self(true).field_path(".metadata.name")
        .message("metadata.name also names Services and pods: start it with a letter, use only a-z, 0-9 and '-', and at most 40 characters"),
    // A size that no claim has taken yet can be taken back.
    validation = Rule::new("!quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size))) || (has(oldSelf.status) && has(oldSelf.status.storage) && !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.status.storage.size))))")
        .field_path(".spec.storage.size")
        .message("storage.size cannot shrink, because Kubernetes cannot shrink a volume: keep at least status.storage.size"),
    validation = Rule::new("!has(self.spec.restore) || (has(oldSelf.spec.restore) && self.spec.restore == oldSelf.spec.restore) || ((has(oldSelf.status) && has(oldSelf.status.restore)) ? oldSelf.status.restore.phase in ['Preparing', 'Copying'] : has(oldSelf.spec.restore)) || (has(self.spec.restore.follow) && self.spec.restore.follow && !has(self.spec.takeOver) && ((has(self.spec.handOver) && self.spec.handOver) || (has(self.spec.restore.discard) && self.spec.restore.discard) || (has(oldSelf.status) && has(oldSelf.status.restore) && oldSelf.status.restore.phase == 'Following'))) || (has(self.spec.objectStore) && self.spec.restore.from.url == self.spec.objectStore.url && !has(self.spec.restore.time) && !has(self.spec.restore.backup) && !has(self.spec.restore.timeline) && !has(self.spec.restore.follow) && !(has(oldSelf.status) && has(oldSelf.status.restore) && oldSelf.status.restore.phase == 'Following'))")
        .field_path(".spec.restore")
        .message("restore is only for a new cluster, and cannot change once that serves: create another BrokerCluster, or use a Restore. Any cluster may name its own objectStore in restore.from alone. To become a standby, a cluster needs restore.follow, either handOver or restore.discard, and no takeOver"),
    validation = Rule::new("has(self.spec.restore) || !has(oldSelf.spec.restore) || !has(oldSelf.status) || !has(oldSelf.status.restore) || oldSelf.status.restore.phase != 'Following'")
        .field_path(".spec.restore")
        .message("a standby needs restore: set takeOver first, and remove both once the cluster has taken over"),
    scale(
        spec_replicas_path = ".spec.replicas",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    ),
    printcolumn(name = "Brokers", type_ = "integer", json_path = ".spec.replicas"),
    printcolumn(
        name = "Up",
        type_ = "integer",
        json_path = ".status.readyReplicas",
        description = "Brokers that are ready"
    ),
    printcolumn(
        name = "Phase",
        type_ = "string",
        json_path = ".status.roll.phase",
        description = "What the rolling restart does"
    ),
    printcolumn(
        name = "UnderMinISR",
        type_ = "integer",
        json_path = ".status.health.underMinInSync"
    ),
    printcolumn(
        name = "Offline",
        type_ = "integer",
        json_path = ".status.health.offline"
    ),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(
        name = "Available",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].status"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    printcolumn(
        name = "Health",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Available\")].reason",
        priority = 1
    ),
    printcolumn(
        name = "Image",
        type_ = "string",
        json_path = ".status.image",
        priority = 1
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[x_kube(
    validation = Rule::new(lacks("config", &["node.id", "broker.id", "cluster.id", "broker.rack", "listeners", "advertised.listeners", "log.dirs", "log.dir", "controller.quorum.voters", "millrace.amqp.users.file"]))
        .message("node.id, cluster.id, broker.rack, listeners, advertised.listeners, log.dirs, controller.quorum.voters and millrace.amqp.users.file are set by the operator").field_path(".config"),
    validation = Rule::new(lacks("config", &["default.replication.factor", "min.insync.replicas", "num.partitions"]))
        .message("state default.replication.factor, min.insync.replicas and num.partitions as spec.defaults").field_path(".config"),
    validation = Rule::new("!has(self.defaults) || !has(self.defaults.replicationFactor) || self.defaults.replicationFactor <= self.replicas")
        .message("defaults.replicationFactor cannot be above replicas").field_path(".defaults"),
    validation = Rule::new("!has(self.defaults) || !has(self.defaults.minInSync) || self.defaults.minInSync <= self.replicas")
        .message("defaults.minInSync cannot be above replicas").field_path(".defaults"),
    validation = Rule::new("!has(self.security) || has(oldSelf.security) || has(self.security.keepPlainListeners)")
        .message("security closes the plain listeners of this cluster: set security.keepPlainListeners to true while clients move, or to false to close them now").field_path(".security"),
    validation = Rule::new("has(self.security) || !has(oldSelf.security) || (has(oldSelf.security.keepPlainListeners) && oldSelf.security.keepPlainListeners)")
        .message("removing security opens the cluster to everybody: set security.keepPlainListeners to true first").field_path(".security"),
    validation = Rule::new("!has(self.backup) || has(self.objectStore)")
        .message("backup needs objectStore").field_path(".backup"),
    validation = Rule::new("!has(self.takeOver) || (has(self.restore) && has(self.restore.follow) && self.restore.follow)")
        .message("takeOver is for a standby, which has restore.follow").field_path(".takeOver"),
    validation = Rule::new("!has(self.takeOver) || !has(self.handOver) || !self.handOver")
        .message("takeOver and handOver contradict each other: remove the earlier one").field_path(".takeOver"),
    validation = Rule::new("!has(self.handOver) || !self.handOver || has(self.backup)")
        .message("handOver needs backup, which the standby follows").field_path(".handOver"),
    validation = Rule::new(lacks_when("has(self.links)", "config", &["millrace.links.allow"]))
        .message("millrace.links.allow would compete with links.allow: remove it").field_path(".config"),
    validation = Rule::new("!has(self.stopped) || !self.stopped || self.storage.reclaim == oldSelf.storage.reclaim")
        .message("storage.reclaim cannot change while the cluster is stopped: start it first").field_path(".storage"),
    validation = Rule::new("has(self.security) || !has(self.listeners.external) || self.listeners.external.all(l, l.access == 'InsecurePlaintext')")
        .message("an external listener needs spec.security, unless it has access: InsecurePlaintext").field_path(".listeners"),
    validation = Rule::new("!has(self.listeners.external) || self.listeners.external.all(l, l.access != 'ClientCertificate') || (has(self.security) && has(self.security.clientCertificates))")
        .message("an external listener with access ClientCertificate needs security.clientCertificates").field_path(".listeners")
)]
#[serde(rename_all = "camelCase")]
pub struct BrokerClusterSpec {
    /// Image of the brokers. Absent: the operator's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// When the kubelet fetches the image.
    #[serde(default)]
    pub image_pull_policy: ImagePullPolicy,
    /// Secrets of this namespace by which a private image is fetched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub image_pull_secrets: Vec<PullSecret>,
    /// Number of brokers. When it is lowered, the brokers with the highest ids are emptied and then
    /// removed with their volumes.
    #[serde(default = "three")]
    #[schemars(range(min = 1, max = 100))]
    pub replicas: i32,
    /// With true, all brokers stop and keep their volumes. Other edits take effect when they start again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<bool>,
    /// The disk of each broker. Its size can grow; its class is immutable.
    #[x_kube(validation = Rule::new("has(self.class) == has(oldSelf.class) && (!has(self.class) || self.class == oldSelf.class)")
        .message("storage.class is fixed when the cluster is created"))]
    pub storage: Storage,
    /// Where a broker's rack comes from, over which replicas are spread.
    #[serde(default)]
    pub rack: Rack,
    /// Broker configs by their Kafka names. A dynamic key takes effect without a restart.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 128, "additionalProperties" = one_line()))]
    pub config: BTreeMap<String, Argument>,
    /// What topics get that do not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub defaults: Option<Defaults>,
    /// Compute resources of each broker. Absent: requests of 100m CPU and 256Mi memory, unless the cluster is
    /// from a release without this default or was created in a namespace with a LimitRange. {} sets none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    /// Labels that the brokers' nodes must have. Among these nodes brokers are still spread over racks
    /// and machines. A broker whose volume lies on one node cannot leave it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub node_selector: BTreeMap<String, String>,
    /// Taints of nodes that the brokers run on all the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Atomic)]
    pub tolerations: Vec<Toleration>,
    /// How a change that needs a restart reaches the brokers.
    #[serde(default)]
    pub update: Update,
    /// Ports that clients use.
    #[serde(default)]
    pub listeners: Listeners,
    /// TLS, logins and ACLs for all clients, and an audit log. An empty block secures everything.
    /// Absent: clients use plain text, and Kafka and the admin API need no login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub security: Option<Security>,
    /// The built-in CA. Every cluster has one for the mutual TLS between its brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<CertificateAuthority>,
    /// A NetworkPolicy for the brokers' pods. Absent: the operator makes none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<NetworkPolicy>,
    /// Who may log in by AMQP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amqp: Option<Amqp>,
    /// Other namespaces whose resources may name this cluster in clusterRef. "*" allows every
    /// namespace. The cluster's own namespace is always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 256),
        inner(length(max = 63), pattern(r"^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$"))
    )]
    pub allowed_namespaces: Vec<String>,
    /// Allowed namespaces whose User resources may have any name, tag and ACL, and may adopt users; * is every
    /// namespace. In other allowed namespaces a user's name starts with the namespace and a dot, and the user cannot
    /// administer the cluster. The cluster's own namespace is always trusted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 256),
        inner(length(max = 63), pattern(r"^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$"))
    )]
    pub trusted_namespaces: Vec<String>,
    /// Namespaces that are confined to their own names and virtual hosts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["namespace".into()]))]
    pub tenants: Vec<Tenant>,
    /// Lowest feature level of the cluster. The operator raises the level once every broker
    /// supports it. A level is never lowered. Absent: the operator leaves the level alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub feature_level: Option<i32>,
    /// A request to spread replicas and leaders evenly over the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<Rebalance>,
    /// What happens to a broker whose node or volume is lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebuild: Option<Rebuild>,
    /// A request to go on from the surviving brokers after a majority is lost for good. Acknowledged
    /// data may be lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
    /// The bucket for the backup and for tiered records. Its url and endpoint stay in force while a partition is tiered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object_store: Option<ObjectStore>,
    /// A continuous backup into objectStore. An empty block turns it on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
    /// Starts a new cluster from a backup. It can be corrected until the cluster serves, and may stay afterwards.
    /// With follow it makes a standby, also of a cluster that has handed over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
    /// Makes a standby serve, which cannot be undone. Promote waits until the primary has handed over, and loses nothing.
    /// FailOver starts from the newest point, and loses what the primary took later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub take_over: Option<TakeOver>,
    /// With true, the cluster closes to its clients and takes a last point for its standby. With false, it serves again: set
    /// that only if no standby has taken over. Absent: the operator changes neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hand_over: Option<bool>,
    /// Ends the hold of the restore that has this status.restore.id. The field may stay: it does not finish a later restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 36))]
    pub finish_restore: Option<String>,
    /// The addresses to which links and shovels may connect. Absent: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub links: Option<Links>,
    /// The id of the data on volumes that an earlier cluster left. It is needed only when their claims
    /// were made anew. Absent: the id on the claims, or else a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    pub cluster_id: Option<String>,
    /// Additions to the brokers' pods and Services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
}

impl BrokerCluster {
    /// Whether the spec asks that no broker runs.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.spec.stopped == Some(true)
    }

    /// Whether a resource in `namespace` may declare objects in this cluster.
    #[must_use]
    pub fn allows_namespace(&self, namespace: &str) -> bool {
        let mut allowed = self.spec.allowed_namespaces.iter();
        self.metadata.namespace.as_deref() == Some(namespace)
            || allowed.any(|name| name == "*" || name == namespace)
            || self.tenant(namespace).is_some()
    }

    /// Whether the resources of `namespace` may administer the cluster and change the objects of other namespaces.
    #[must_use]
    pub fn trusts_namespace(&self, namespace: &str) -> bool {
        let mut trusted = self.spec.trusted_namespaces.iter();
        let is_named = self.metadata.namespace.as_deref() == Some(namespace)
            || trusted.any(|name| name == "*" || name == namespace);
        is_named && self.tenant(namespace).is_none()
    }

    #[must_use]
    pub fn tenant(&self, namespace: &str) -> Option<&Tenant> {
        let mut tenants = self.spec.tenants.iter();
        tenants.find(|tenant| tenant.namespace == namespace)
    }
}

/// Who may log in by AMQP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Amqp {
    /// Secret of this namespace with a users file. Its users exist beside those of User resources.
    pub users_secret: UsersSecret,
}

/// A users file in a Secret: one `name:hash` a line, as `millrace amqp-user` prints them. The
/// operator never reads it; brokers look at it with each login, so a change needs no restart.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsersSecret {
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Key of the Secret that holds the file.
    #[serde(default = "users_key")]
    #[schemars(length(min = 1, max = 253))]
    pub key: String,
}

fn users_key() -> String {
    "users".to_owned()
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ImagePullPolicy {
    #[default]
    IfNotPresent,
    Always,
    Never,
}

/// Credentials of a registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PullSecret {
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
}

/// The disk of each broker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// Size of each broker's volume.
    #[x_kube(validation = Rule::new("!quantity(string(self)).isLessThan(quantity('64Mi'))")
        .message("storage.size must be at least 64Mi"))]
    pub size: Bytes,
    /// StorageClass. Absent: the cluster's default class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub class: Option<String>,
    /// What happens to the volumes when this resource is deleted.
    #[serde(default)]
    pub reclaim: Reclaim,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Reclaim {
    /// They stay, and a cluster of the same name finds its data again.
    #[default]
    Retain,
    Delete,
}

/// Where a broker's rack comes from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rack {
    /// Label of the broker's node whose value is the broker's rack. Brokers are spread over its
    /// values.
    #[serde(default = "zone_label")]
    #[schemars(length(min = 1, max = 317))]
    pub key: String,
}

impl Default for Rack {
    fn default() -> Self {
        Self { key: zone_label() }
    }
}

/// What topics get that do not say.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(validation = Rule::new("!has(self.minInSync) || !has(self.replicationFactor) || self.minInSync <= self.replicationFactor")
    .message("defaults.minInSync cannot be above defaults.replicationFactor"))]
#[serde(rename_all = "camelCase")]
pub struct Defaults {
    /// Replicas of each partition (default.replication.factor). Absent: 3, or the number of
    /// brokers if that is less.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 15))]
    pub replication_factor: Option<i32>,
    /// Replicas that must hold a record before acks=all succeeds (min.insync.replicas). Absent: one
    /// less than replicationFactor, at least 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 15))]
    pub min_in_sync: Option<i32>,
    /// Partitions of a topic (num.partitions). Absent: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10000))]
    pub partitions: Option<i32>,
}

/// Compute resources of each broker's container.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Resources {
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub requests: BTreeMap<String, Amount>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub limits: BTreeMap<String, Amount>,
}

/// Ports that clients use.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("self.kafka.port != self.amqp.port").message("listeners need ports of their own"),
    validation = Rule::new("![self.kafka.port, self.amqp.port].exists(p, p in [9644, 7644])")
        .message("ports 9644 (admin) and 7644 (peers) are taken"),
    validation = Rule::new("!has(self.management) || !(self.management.port in [9644, 7644, self.kafka.port, self.amqp.port])")
        .message("the port of listeners.management is taken"),
    validation = Rule::new("!has(self.registry) || !(self.registry.port in [9644, 7644, self.kafka.port, self.amqp.port] || has(self.management) && self.management.port == self.registry.port)")
        .message("the port of listeners.registry is taken"),
    validation = Rule::new(has_own_port("mqtt")).message("the port of listeners.mqtt is taken"),
    validation = Rule::new(has_own_port("webMqtt")).message("the port of listeners.webMqtt is taken"),
    validation = Rule::new(has_own_port("stomp")).message("the port of listeners.stomp is taken"),
    validation = Rule::new(has_own_port("webStomp")).message("the port of listeners.webStomp is taken")
)]
#[serde(rename_all = "camelCase")]
pub struct Listeners {
    #[serde(default = "kafka_listener")]
    pub kafka: Listener,
    #[serde(default = "amqp_listener")]
    pub amqp: Listener,
    /// RabbitMQ's management API and metrics; 15672 is what its tools expect. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub management: Option<Listener>,
    /// The schema registry; 8081 is what its clients expect. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<Listener>,
    /// MQTT; 1883 is RabbitMQ's port. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mqtt: Option<Listener>,
    /// MQTT over WebSockets, at the path /ws; 15675 is RabbitMQ's port. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_mqtt: Option<Listener>,
    /// STOMP; 61613 is RabbitMQ's port. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stomp: Option<Listener>,
    /// STOMP over WebSockets, at the path /ws; 15674 is RabbitMQ's port. Absent: not served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_stomp: Option<Listener>,
    /// Listeners for clients outside the Kubernetes cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub external: Vec<ExternalListener>,
}

impl Default for Listeners {
    fn default() -> Self {
        Self {
            kafka: kafka_listener(),
            amqp: amqp_listener(),
            management: None,
            registry: None,
            mqtt: None,
            web_mqtt: None,
            stomp: None,
            web_stomp: None,
            external: Vec::new(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Listener {
    #[schemars(range(min = 1024, max = 65535))]
    pub port: i32,
}

/// The rule that an optional listener has none of the ports of those before it.
fn has_own_port(field: &str) -> String {
    let optional = ["management", "registry", "mqtt", "webMqtt", "stomp"].into_iter();
    let earlier: String = optional
        .take_while(|other| *other != field)
        .map(|other| format!(" && (!has(self.{other}) || self.{other}.port != self.{field}.port)"))
        .collect();
    format!(
        "!has(self.{field}) || (!(self.{field}.port in [9644, 7644, self.kafka.port, self.amqp.port]){earlier})"
    )
}

fn three() -> i32 {
    3
}

fn zone_label() -> String {
    "topology.kubernetes.io/zone".to_owned()
}

fn kafka_listener() -> Listener {
    Listener { port: 9092 }
}

fn amqp_listener() -> Listener {
    Listener { port: 5672 }
}
