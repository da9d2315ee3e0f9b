//! `Exchange`: an AMQP exchange with its bindings.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::argument::lacks_when;
use crate::argument::{Argument, lacks, unchanged};
use crate::cluster_ref::ClusterRef;
use crate::deletion::{DeletionPolicy, Origin};
use crate::policy::{AdoptionPolicy, DriftPolicy};
use crate::schema_check::{self, SchemaCheck};

/// An AMQP exchange and the bindings that leave it.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "millrace.dev",
    version = "v1alpha1",
    kind = "Exchange",
    plural = "exchanges",
    namespaced,
    status = "ExchangeStatus",
    shortname = "mx",
    category = "millrace",
    selectable = ".spec.clusterRef.name",
    derive = "PartialEq",
    doc = "An AMQP exchange and the bindings that leave it.",
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name"
    ),
    printcolumn(name = "Vhost", type_ = "string", json_path = ".spec.vhost"),
    printcolumn(name = "Type", type_ = "string", json_path = ".spec.type"),
    printcolumn(
        name = "Bound",
        type_ = "integer",
        json_path = ".status.bound",
        description = "Declared bindings that are in place"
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
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        priority = 1
    )
)]
#[x_kube(
    validation = Rule::new("has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)")
        .message("name is immutable: another name is another exchange").field_path(".name"),
    validation = Rule::new("has(self.alternateExchange) == has(oldSelf.alternateExchange) && (!has(self.alternateExchange) || self.alternateExchange == oldSelf.alternateExchange)")
        .message("alternateExchange is fixed when the exchange is declared").field_path(".alternateExchange"),
    validation = Rule::new("self.type == 'Headers' || (has(self.delayedType) && self.delayedType == 'Headers') || !has(self.bindings) || self.bindings.all(b, !has(b.headers))")
        .message("a binding has headers only at an exchange of type Headers, or with delayedType Headers").field_path(".bindings"),
    validation = Rule::new("!has(self.bindings) || self.bindings.all(b, !has(b.headers) || !has(dyn(b).arguments))")
        .message("a binding has either headers or arguments").field_path(".bindings"),
    validation = Rule::new("self.type != 'ConsistentHash' || !has(self.bindings) || self.bindings.all(b, b.routingKey.matches('^([1-9][0-9]{0,3}|10000)$'))")
        .message("at an exchange of type ConsistentHash the routing key of a binding is its weight, 1 to 10000").field_path(".bindings"),
    validation = Rule::new("self.type != 'LocalRandom' || !has(self.bindings) || self.bindings.all(b, b.routingKey == '' && has(b.destination.queue))")
        .message("an exchange of type LocalRandom has bindings to queues, without a routing key").field_path(".bindings"),
    validation = Rule::new("self.type == 'ConsistentHash' || !has(self.hashOn)")
        .message("only an exchange of type ConsistentHash has hashOn").field_path(".hashOn"),
    validation = Rule::new("has(self.hashOn) == has(oldSelf.hashOn) && (!has(self.hashOn) || self.hashOn == oldSelf.hashOn)")
        .message("hashOn is fixed when the exchange is declared").field_path(".hashOn"),
    validation = Rule::new("(self.type == 'DelayedMessage') == has(self.delayedType)")
        .message("an exchange of type DelayedMessage needs delayedType, and no other type has it").field_path(".delayedType"),
    validation = Rule::new("self.type == 'RecentHistory' || !has(self.historyLength)")
        .message("only an exchange of type RecentHistory has historyLength").field_path(".historyLength"),
    validation = Rule::new("has(self.delayedType) == has(oldSelf.delayedType) && (!has(self.delayedType) || self.delayedType == oldSelf.delayedType)")
        .message("delayedType is fixed when the exchange is declared").field_path(".delayedType"),
    validation = Rule::new("has(self.historyLength) == has(oldSelf.historyLength) && (!has(self.historyLength) || self.historyLength == oldSelf.historyLength)")
        .message("historyLength is fixed when the exchange is declared").field_path(".historyLength"),
    validation = Rule::new("(has(self.autoDelete) && self.autoDelete) == (has(oldSelf.autoDelete) && oldSelf.autoDelete)")
        .message("autoDelete is fixed when the exchange is declared").field_path(".autoDelete"),
    validation = Rule::new("(has(self.internal) && self.internal) == (has(oldSelf.internal) && oldSelf.internal)")
        .message("internal is fixed when the exchange is declared").field_path(".internal"),
    validation = Rule::new(unchanged("arguments"))
        .message("arguments are fixed when the exchange is declared").field_path(".arguments"),
    validation = Rule::new(lacks_when("has(self.schema)", "arguments", &schema_check::ARGUMENTS))
        .message("state either spec.schema or the arguments x-schema-*").field_path(".arguments"),
    validation = Rule::new("has(self.schema) == has(oldSelf.schema) && (!has(self.schema) || self.schema == oldSelf.schema)")
        .message("schema is fixed when the exchange is declared").field_path(".schema"),
    validation = Rule::new(lacks("arguments", &["alternate-exchange", "hash-header", "hash-property", "x-delayed-type", "x-recent-history-length"]))
        .message("alternateExchange, hashOn, delayedType and historyLength are fields of their own").field_path(".arguments")
)]
#[serde(rename_all = "camelCase")]
pub struct ExchangeSpec {
    /// The BrokerCluster that holds the exchange. Immutable.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable"))]
    pub cluster_ref: ClusterRef,
    /// Name of the exchange in the brokers, where it differs from metadata.name. A predefined exchange such as
    /// amq.topic gets the bindings and is never deleted. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    #[x_kube(validation = Rule::new("!self.startsWith('amq.') || self in ['amq.direct', 'amq.fanout', 'amq.topic', 'amq.headers', 'amq.match']")
        .message("names that begin with 'amq.' belong to the broker; only amq.direct, amq.fanout, amq.topic, amq.headers and amq.match can be given bindings"))]
    pub name: Option<String>,
    /// Virtual host. Immutable.
    #[serde(default = "root_vhost")]
    #[schemars(length(min = 1, max = 255))]
    #[x_kube(validation = Rule::new("self == oldSelf").message("vhost is immutable"))]
    pub vhost: String,
    /// How a message finds its bindings. Immutable.
    #[serde(rename = "type")]
    #[x_kube(validation = Rule::new("self == oldSelf").message("type is fixed when the exchange is declared"))]
    pub type_: ExchangeType,
    /// Whether the exchange outlives a restart of the brokers. Immutable.
    #[serde(default = "yes")]
    #[x_kube(validation = Rule::new("self == oldSelf").message("durable is fixed when the exchange is declared"))]
    pub durable: bool,
    /// The brokers delete the exchange when its last binding goes. The operator then declares it again, unless
    /// driftPolicy is Report. Immutable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub auto_delete: bool,
    /// Only other exchanges can send to it; clients cannot publish to it. Immutable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub internal: bool,
    /// How an exchange of type DelayedMessage routes. Required for that type. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delayed_type: Option<DelayedType>,
    /// Messages that an exchange of type RecentHistory remembers. Absent: 20. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub history_length: Option<i64>,
    /// What of a message decides where it goes, at an exchange of type ConsistentHash. Absent: the routing
    /// key. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash_on: Option<HashOn>,
    /// Exchange that takes what no binding here matches. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub alternate_exchange: Option<String>,
    /// The brokers check each message against the schema registry. Immutable; a policy can change the check of a live exchange.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<SchemaCheck>,
    /// Other exchange arguments by their AMQP names. Immutable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub arguments: BTreeMap<String, Argument>,
    /// Where messages go. Merged by name, so that several owners can each apply their own entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub bindings: Vec<Binding>,
    /// Additive: bindings made by others stay. Exclusive: a binding that is not listed here goes.
    #[serde(default)]
    pub binding_policy: BindingPolicy,
    /// What happens to the exchange when this resource is deleted. DeleteIfUnused waits until it has no
    /// bindings but those of this resource. Absent: Delete if this resource
    /// created the exchange, Retain if it was there before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("self != 'DeleteIfEmpty'")
        .message("DeleteIfEmpty is for topics and queues: use DeleteIfUnused"))]
    pub deletion_policy: Option<DeletionPolicy>,
    /// What to do with an exchange that exists already. Adopt: change it to match this spec. AdoptIfIdentical: manage it
    /// only if nothing has to change. Fail: leave it alone and stall. Absent: Adopt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adoption_policy: Option<AdoptionPolicy>,
    /// What to do when the exchange is changed or deleted directly in the brokers. Correct: undo that. Report: set the
    /// condition Drifted until the next edit of the spec. Absent: Correct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drift_policy: Option<DriftPolicy>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ExchangeType {
    Direct,
    Fanout,
    Topic,
    Headers,
    /// One binding by the hash of the message's routing key, and the same as long as it is there. The
    /// routing key of a binding is its weight.
    ConsistentHash,
    /// One binding by the hash of the message's routing key, and the same as long as all stay.
    ModulusHash,
    /// One binding at random.
    Random,
    /// One at random of the classic queues on the broker that the message was published to.
    LocalRandom,
    /// Routes as delayedType says, after the milliseconds in the message's header x-delay.
    DelayedMessage,
    /// Routes as Fanout, and gives each new binding the latest messages.
    RecentHistory,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DelayedType {
    Direct,
    Fanout,
    Topic,
    Headers,
}

/// A header or a property of the message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(validation = Rule::new("has(self.header) != has(self.property)")
    .message("hashOn is exactly one of header and property"))]
#[serde(rename_all = "camelCase")]
pub struct HashOn {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub header: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub property: Option<HashProperty>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HashProperty {
    CorrelationId,
    MessageId,
    Timestamp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum BindingPolicy {
    #[default]
    Additive,
    Exclusive,
}

/// One binding from the exchange to a queue or another exchange.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Binding {
    /// Name of the entry in this list.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    pub destination: Destination,
    /// Routing key, pattern or weight, at most 255 bytes.
    #[serde(default)]
    #[schemars(length(max = 255))]
    pub routing_key: String,
    /// Headers to match, at an exchange of type Headers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headers: Option<Headers>,
    /// The binding's arguments by their AMQP names, in place of headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub arguments: BTreeMap<String, Argument>,
}

/// A queue or an exchange of the same vhost, by its name in the brokers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(validation = Rule::new("has(self.queue) != has(self.exchange)")
    .message("a destination is exactly one of queue and exchange"))]
#[serde(rename_all = "camelCase")]
pub struct Destination {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub queue: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub exchange: Option<String>,
}

/// Headers that a message must carry.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Headers {
    /// x-match of the binding.
    #[serde(rename = "match", default)]
    pub match_: HeaderMatch,
    #[schemars(extend("maxProperties" = 64))]
    pub values: BTreeMap<String, Argument>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum HeaderMatch {
    #[default]
    All,
    Any,
    /// All, headers that begin with `x-` included.
    AllWithX,
    /// Any, headers that begin with `x-` included.
    AnyWithX,
}

/// What the operator last saw and did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExchangeStatus {
    /// Generation of the spec that the rest speaks of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Generation of the spec that was last applied. A difference from that spec is drift.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_generation: Option<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// Name in the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Whether this resource created the exchange or found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Declared bindings that are in place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bound: Option<i32>,
    /// Bindings that this resource has made or is waiting to make. An entry that leaves the spec is
    /// unbound by what is remembered here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub bindings: Vec<BindingStatus>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BindingStatus {
    pub name: String,
    pub state: BindingState,
    /// What was bound.
    pub binding: Binding,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum BindingState {
    Bound,
    /// The destination is not there yet; bound as soon as it is.
    DestinationAbsent,
}

impl Exchange {
    /// The exchange's name in the brokers.
    #[must_use]
    pub fn broker_name(&self) -> &str {
        self.spec
            .name
            .as_deref()
            .or(self.metadata.name.as_deref())
            .unwrap_or_default()
    }
}

impl Binding {
    /// The binding's arguments as AMQP carries them.
    #[must_use]
    pub fn arguments(&self) -> BTreeMap<String, Argument> {
        let Some(headers) = &self.headers else {
            return self.arguments.clone();
        };
        let mut arguments = headers.values.clone();
        let word = match headers.match_ {
            HeaderMatch::All => "all",
            HeaderMatch::Any => "any",
            HeaderMatch::AllWithX => "all-with-x",
            HeaderMatch::AnyWithX => "any-with-x",
        };
        arguments.insert("x-match".to_owned(), word.into());
        arguments
    }
}

fn root_vhost() -> String {
    "/".to_owned()
}

fn yes() -> bool {
    true
}
