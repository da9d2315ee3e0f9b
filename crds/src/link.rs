//! `Link`: a cluster follows a running Kafka or RabbitMQ.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster_ref::ClusterRef;

/// The source, and the topics or virtual hosts to cut over. In a pattern, * stands for any text.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "Link",
    plural = "links",
    namespaced,
    status = "LinkStatus",
    shortname = "mln",
    category = "millrace",
    selectable = ".spec.clusterRef.name",
    derive = "PartialEq",
    doc = "Copies topics from a running Kafka, or moves queues from a running RabbitMQ. Deleting it promotes nothing and deletes no data.",
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name"
    ),
    printcolumn(name = "State", type_ = "string", json_path = ".status.state"),
    printcolumn(
        name = "Lag",
        type_ = "integer",
        json_path = ".status.lagSeconds",
        description = "Seconds behind the source"
    ),
    printcolumn(name = "Percent", type_ = "integer", json_path = ".status.percent"),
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
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[x_kube(
    validation = Rule::new("has(self.kafka) != has(self.rabbitmq)").message("give either kafka or rabbitmq"),
    validation = Rule::new("has(self.kafka) == has(oldSelf.kafka)").message("the kind of the source is immutable: create another Link")
)]
#[serde(rename_all = "camelCase")]
pub struct LinkSpec {
    /// The BrokerCluster, which must be in this namespace. Its spec.links.allow must cover the source. Immutable.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable"))]
    pub cluster_ref: ClusterRef,
    /// A Kafka, a Redpanda or another Millrace, whose topics are copied at the same offsets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kafka: Option<KafkaSource>,
    /// A RabbitMQ, whose definitions are copied and whose messages are moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rabbitmq: Option<RabbitSource>,
    /// With true, nothing is copied, and the lag grows.
    #[serde(default)]
    pub paused: bool,
    /// Patterns of the topics or virtual hosts that are cut over once both sides agree. A refused promotion is tried
    /// again after 30 seconds, and then at growing intervals. A promotion cannot be undone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 255)))]
    pub promote: Vec<String>,
    /// Patterns of the topics or virtual hosts that are cut over at once, without the source. Records that were not
    /// copied are missing. Each pattern acts once, and goes before promote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 255)))]
    pub fail_over: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSource {
    /// Brokers of the source, each as HOST:PORT.
    #[schemars(length(min = 1, max = 16), inner(length(max = 300)))]
    #[x_kube(validation = Rule::new(r"self.all(a, a.matches('^([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$'))")
        .message("write each address like kafka.example.com:9093, without a scheme or a user"))]
    pub bootstrap: Vec<String>,
    /// Secret of this namespace with the login and the certificates. Absent: plain text without a login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 253),
        regex(pattern = r"^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$")
    )]
    pub secret_name: Option<String>,
    /// The topics that are copied.
    pub topics: NameFilter,
    /// The groups whose offsets are copied. Absent: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<NameFilter>,
    /// With true, the source's ACLs are copied. They grant rights in this cluster.
    #[serde(default)]
    pub acls: bool,
    /// The source's schema registry, whose schemas are copied with their ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry: Option<Registry>,
    /// The answer to a producer before the promotion. Forward passes its records to the source.
    #[serde(default)]
    pub writes: Writes,
}

/// Selects the names that match a pattern of include and none of exclude.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct NameFilter {
    /// Patterns of the selected names. "*" selects all.
    #[schemars(length(min = 1, max = 256), inner(length(min = 1, max = 255)))]
    pub include: Vec<String>,
    /// Patterns of the names that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 255)))]
    pub exclude: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct Registry {
    /// The address of the registry. Its login is in the Secret.
    #[schemars(length(max = 1024))]
    #[x_kube(validation = Rule::new("self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')")
        .message("write url like https://registry.example.com:8081, without a user or a query"))]
    pub url: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Writes {
    #[default]
    Refuse,
    Forward,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct RabbitSource {
    /// The source's AMQP address.
    #[schemars(length(max = 1024))]
    #[x_kube(validation = Rule::new("self.matches('^amqps?://[!-~]+$') && !self.matches('[@?#]')")
        .message("write url like amqps://rabbit.example.com, without a user or a query"))]
    pub url: String,
    /// The address of the source's management API.
    #[schemars(length(max = 1024))]
    #[x_kube(validation = Rule::new("self.matches('^https?://[!-~]+$') && !self.matches('[@?#]')")
        .message("write management like https://rabbit.example.com:15671, without a user or a query"))]
    pub management: String,
    /// Secret of this namespace with the keys username and password, and with any certificates.
    #[schemars(
        length(max = 253),
        regex(pattern = r"^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$")
    )]
    pub secret_name: String,
    /// Patterns of the virtual hosts. Absent: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 255)))]
    pub vhosts: Vec<String>,
    /// OnDemand moves messages while a consumer waits for them here. Drain moves all.
    #[serde(default)]
    pub messages: Messages,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Messages {
    #[default]
    OnDemand,
    Drain,
}

/// The state that the operator saw.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkStatus {
    /// Generation of the spec that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// When the brokers gave the figures. The operator asks every 10 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_at: Option<Time>,
    /// Absent while the brokers do not tell it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<State>,
    /// The source's cluster id, or RabbitMQ's cluster name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_id: Option<String>,
    /// The age of the newest state of the source that is wholly copied, rounded up. Absent until the first copy is complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_seconds: Option<i64>,
    /// Records or messages that are here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<i64>,
    /// Records or messages that are only at the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remaining: Option<i64>,
    /// The share of copied in the sum of copied and remaining.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<i32>,
    /// The numbers of topics or virtual hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<Members>,
    /// The first 20 differences and parts that do not move. `millrace link show` has more.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// The uid and the resourceVersion of the Secret that the brokers have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_version: Option<String>,
    /// The last attempt at spec.promote or spec.failOver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut_over: Option<CutOver>,
    /// The patterns of spec.failOver that have acted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_over: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum State {
    Copying,
    Following,
    Paused,
    NeedsCredentials,
    Unreachable,
    Stopped,
    Promoting,
    Promoted,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Members {
    /// All that the link has.
    pub total: i32,
    /// Those that have stopped.
    pub stopped: i32,
    /// Those that are promoted or have failed over.
    pub promoted: i32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// One word for programs, such as Diverged or Conflict.
    pub reason: String,
    /// The topic, partition, group, subject or queue.
    pub subject: String,
    /// The cause and the fix.
    pub message: String,
    /// With false, it is a warning.
    pub blocking: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CutOver {
    /// The field of the spec that asked for it.
    pub action: Action,
    /// The outcome of the attempt.
    pub result: Outcome,
    /// Generation of the spec that asked for it. After an edit the next attempt starts at once.
    pub generation: i64,
    /// Attempts in a row for this generation.
    pub attempts: i32,
    /// No attempt starts before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_attempt_at: Option<Time>,
    /// The brokers' answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The first 20 failed checks of a promotion, or possible losses of a fail-over.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Action {
    Promote,
    FailOver,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Outcome {
    Running,
    Succeeded,
    Failed,
}

impl LinkSpec {
    /// The field that names the Secret, without `spec.`, and the Secret's name.
    #[must_use]
    pub fn secret(&self) -> Option<(&'static str, &str)> {
        match (&self.kafka, &self.rabbitmq) {
            (Some(kafka), _) => Some(("kafka.secretName", kafka.secret_name.as_deref()?)),
            (None, Some(rabbit)) => Some(("rabbitmq.secretName", &rabbit.secret_name)),
            (None, None) => None,
        }
    }
}
