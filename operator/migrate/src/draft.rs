//! An object in the terms of the admin API, with what its resource is to say around it.

use std::collections::BTreeMap;

use api::admin;
use crds::deletion::DeletionPolicy;
use crds::group_failures::GroupType;

use super::remark::Origin;

#[derive(Debug)]
pub(super) struct Draft {
    pub(super) origin: Origin,
    pub(super) envelope: Envelope,
    pub(super) object: Object,
    /// The bindings that leave an exchange.
    pub(super) bindings: Vec<Entry>,
}

/// The parts of a resource that the brokers' object does not determine.
#[derive(Clone, Debug, Default)]
pub(super) struct Envelope {
    pub(super) cluster: Cluster,
    /// Absent: the manifest states none.
    pub(super) namespace: Option<String>,
    /// Whether `clusterRef` states the cluster's namespace.
    pub(super) is_remote: bool,
    /// Absent: derived from the object's name.
    pub(super) name: Option<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    pub(super) deletion: Option<DeletionPolicy>,
    /// The brokers do not tier the topic, whatever its configs say. The field `tiering` would be refused.
    pub(super) is_untiered: bool,
}

/// A BrokerCluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cluster {
    pub(super) namespace: String,
    pub(super) name: String,
}

#[derive(Debug, PartialEq)]
pub(super) enum Object {
    Topic(String, admin::TopicSpec),
    Queue(Scoped, admin::QueueSpec),
    Exchange(Scoped, admin::ExchangeSpec),
    /// The id, the topics, and the type unless it is the default.
    Group(String, Vec<String>, Option<GroupType>),
}

/// A name in a virtual host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Scoped {
    pub(super) vhost: String,
    pub(super) name: String,
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) origin: Origin,
    /// Absent: derived from the binding.
    pub(super) name: Option<String>,
    pub(super) binding: admin::Binding,
}

/// The kinds, in the order of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum Kind {
    #[value(alias = "topics")]
    Topic,
    #[value(alias = "queues")]
    Queue,
    #[value(alias = "exchanges")]
    Exchange,
    #[value(aliases = ["groups", "consumergroup", "consumergroups"])]
    Group,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Topic => "Topic",
            Self::Queue => "Queue",
            Self::Exchange => "Exchange",
            Self::Group => "ConsumerGroup",
        }
    }
}

impl Draft {
    pub(super) fn new(origin: Origin, envelope: Envelope, object: Object) -> Self {
        Self {
            origin,
            envelope,
            object,
            bindings: Vec::new(),
        }
    }

    /// Two drafts with the same identity declare the same object.
    pub(super) fn identity(&self) -> (&Cluster, Kind, (&str, &str)) {
        let object = &self.object;
        (&self.envelope.cluster, object.kind(), object.name())
    }
}

impl Object {
    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::Topic(..) => Kind::Topic,
            Self::Queue(..) => Kind::Queue,
            Self::Exchange(..) => Kind::Exchange,
            Self::Group(..) => Kind::Group,
        }
    }

    /// The virtual host, which is `/` for a topic or a group, and the name.
    pub(super) fn name(&self) -> (&str, &str) {
        match self {
            Self::Topic(name, _) | Self::Group(name, ..) => ("/", name),
            Self::Queue(at, _) | Self::Exchange(at, _) => (&at.vhost, &at.name),
        }
    }
}

/// Whether the name of a queue or an exchange belongs to the broker.
pub(super) fn is_reserved(name: &str) -> bool {
    name.is_empty() || name.starts_with("amq.")
}

/// Whether the broker has named this queue for a subscription of MQTT or STOMP.
pub(super) fn is_subscription(queue: &str) -> bool {
    let prefixes = ["mqtt-share-", "mqtt-subscription-", "stomp-subscription-"];
    prefixes.iter().any(|prefix| queue.starts_with(prefix))
}

/// Such as `binding from 'shop' to queue 'mail' with key 'a.#' of vhost '/'`.
pub(super) fn binding_subject(source: &Scoped, binding: &admin::Binding) -> String {
    let (kind, name) = destination(binding);
    let (Scoped { vhost, name: from }, key) = (source, &binding.routing_key);
    format!("binding from '{from}' to {kind} '{name}' with key '{key}' of vhost '{vhost}'")
}

/// `queue` or `exchange`, and the name.
pub(super) fn destination(binding: &admin::Binding) -> (&'static str, &str) {
    match &binding.destination {
        admin::Destination::Queue(name) => ("queue", name),
        admin::Destination::Exchange(name) => ("exchange", name),
    }
}
