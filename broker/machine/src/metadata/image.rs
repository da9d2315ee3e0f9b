//! What the cluster is, at one index of the metadata log. Cheap to clone: maps share structure.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{BrokerId, Epoch, ShardId, TopicId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::archive::Archive;
use super::bindings::Bindings;
use super::contract::{self, Contracts};
use super::feature::{Level, Levels};
use super::indexes::Cached;
use super::link::Links;
use super::owner::{Applied, Owners};
use super::parameter::Parameters;
use super::policy::Policies;
use super::quota::Quotas;
use super::rebalance::{Purpose, Rebalance};
use super::registry::Registry;
use super::restore::Restore;
use super::rights::Revision;
use super::seal::Seals;
use super::security::{Mandate, Security};
use super::shard::Shard;
use super::submission::Answered;
use super::user::{Permissions, TopicPermissions, Users};
use crate::value::{Table, Value};

/// State of the metadata group after applying the entry at `index`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Image {
    /// Index of the last applied Raft entry; 0 before the first.
    pub index: u64,
    pub brokers: OrdMap<BrokerId, Arc<Broker>>,
    pub topics: OrdMap<TopicId, Arc<Topic>>,
    pub topic_names: OrdMap<Arc<str>, TopicId>,
    /// Dynamic configs only; defaults live in the catalogue of `api::config`.
    #[serde(with = "pairs")]
    pub configs: OrdMap<ConfigResource, OrdMap<Arc<str>, Arc<str>>>,
    pub vhosts: OrdMap<Arc<str>, Arc<Vhost>>,
    /// Queue shards: Raft groups that carry quorum queues.
    pub shards: OrdMap<ShardId, Arc<Shard>>,
    /// First producer id not handed out yet (blocks of 1000, KIP-730).
    pub next_producer_id: i64,
    /// Epoch that the next broker registration gets.
    pub next_broker_epoch: i64,
    /// Number of queues that ever were: the id of the next.
    #[serde(default)]
    pub next_queue_id: u64,
    /// Who may restart a broker now; see [`RestartPermit::expires_at_ms`].
    #[serde(default)]
    pub restart_permit: Option<Arc<RestartPermit>>,
    /// `unclean.leader.election.enable` in the file of the broker that leads this group: what holds where
    /// [`Image::configs`] says nothing.
    #[serde(default)]
    pub unclean_default: bool,
    /// `min.insync.replicas` there; with it eligible leader replicas are kept, without it they are not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_sync_default: Option<usize>,
    /// Answers that a submitter may still ask for again.
    #[serde(default)]
    pub answered: OrdMap<BrokerId, Answered>,
    /// Incarnations of brokers that were unregistered while partitions still had replicas on them.
    #[serde(default)]
    pub departed: OrdMap<BrokerId, Uuid>,
    /// Limits of clients, by who they are for and then by name. Without any nothing is counted.
    #[serde(default, with = "pairs")]
    pub quotas: Quotas,
    /// Level of the commands that may be logged, see [`super::feature`].
    #[serde(default, skip_serializing_if = "Level::is_first")]
    pub level: Level,
    /// `None` until the first broker registers, and in metadata that began before this was kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Those of AMQP that are kept here; brokers may know more, from files.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub users: Users,
    /// Of the cluster as a whole.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub parameters: Parameters,
    /// Brokers that get no new replicas, and that the controller empties.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub cordoned: OrdSet<BrokerId>,
    #[serde(default, skip_serializing_if = "Rebalance::is_unused")]
    pub rebalance: Rebalance,
    #[serde(default, with = "pairs", skip_serializing_if = "OrdMap::is_empty")]
    pub owners: Owners,
    #[serde(default, skip_serializing_if = "Applied::is_empty")]
    pub applied: Applied,
    #[serde(default, skip_serializing_if = "Security::is_unused")]
    pub security: Security,
    #[serde(default, skip_serializing_if = "Registry::is_unused")]
    pub registry: Registry,
    #[serde(default, skip_serializing_if = "Contracts::is_empty")]
    pub contracts: Contracts,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub failure_policies: super::failure::Policies,
    /// The number of the last forced recovery that has taken effect here.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub recoveries: u64,
    /// Queue ids that a forced recovery has skipped. The lost end of the log may have declared such queues.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped_queues: Vec<std::ops::Range<u64>>,
    #[serde(default, skip_serializing_if = "Archive::is_unused")]
    pub archive: Archive,
    #[serde(default, skip_serializing_if = "Restore::is_unused")]
    pub restore: Restore,
    #[serde(default, skip_serializing_if = "Links::is_unused")]
    pub links: Links,
    #[serde(default, skip_serializing_if = "Seals::is_unused")]
    pub seals: Seals,
    /// See [`Image::indexes`].
    #[serde(skip)]
    pub cached: Cached,
    #[serde(skip)]
    pub rights: Revision,
}

/// Which metadata these are: the registration that they began with. Other metadata, as of a cluster that
/// was set up anew, give the same epochs again, but began at another time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// Of the first broker.
    pub incarnation: Uuid,
    /// By the metadata leader's clock.
    pub at_ms: i64,
}

/// Leave to restart one broker, granted to one holder at a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestartPermit {
    pub token: Uuid,
    pub broker: BrokerId,
    pub holder: Arc<str>,
    /// By the metadata leader's clock; anybody may take an expired one.
    pub expires_at_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Broker {
    pub id: BrokerId,
    /// Raised at each registration; fences requests of an earlier life of the same broker.
    pub epoch: i64,
    /// Drawn when a data directory is made; another value under the same id means the disk is new.
    pub incarnation: Uuid,
    pub rack: Option<Arc<str>>,
    pub endpoints: Vec<Endpoint>,
    /// Not a leader and not in an ISR until it has shown that it is alive and caught up.
    pub fenced: bool,
    /// Draining before a stop: gets no new leaderships.
    pub in_controlled_shutdown: bool,
    /// What its build carries out.
    #[serde(default)]
    pub levels: Levels,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoint {
    pub listener: Listener,
    pub host: String,
    pub port: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Listener {
    Kafka,
    Amqp,
    Admin,
    Peer,
    /// RabbitMQ's management API. Never registered: brokers of older builds could not read it.
    Management,
    /// The schema registry. Never registered either.
    Registry,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Topic {
    pub id: TopicId,
    pub name: Arc<str>,
    /// `__consumer_offsets` and its kin.
    pub internal: bool,
    /// Index in the vector = partition number.
    pub partitions: imbl::Vector<Arc<Partition>>,
    /// See [`crate::delivery::Delay`]; `None` while that was never raised. No command goes by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due_up_to_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    /// First one is the preferred leader.
    pub replicas: Vec<BrokerId>,
    /// Empty when none of its last members can be relied on: with nobody in `elr` either, nobody has what was
    /// acknowledged, since a disk was replaced.
    pub isr: Vec<BrokerId>,
    /// `None` = offline: no eligible replica is alive.
    pub leader: Option<BrokerId>,
    pub leader_epoch: Epoch,
    /// Raised at each change of this record; an ISR change that names an older one is refused.
    pub partition_epoch: i32,
    /// Replicas that came new, or whose disk was replaced, since they were last in sync: they may hold
    /// nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub emptied: Vec<BrokerId>,
    /// While it moves: replicas that it did not have before, in rising order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adding: Vec<BrokerId>,
    /// While it moves: replicas that leave when it is complete, in rising order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removing: Vec<BrokerId>,
    /// Not in the ISR, and may lead without loss where nobody of the ISR can (KIP-966).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub elr: Vec<BrokerId>,
    /// Who led last, while nobody does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_known_elr: Vec<BrokerId>,
    /// Set while the controller moves it. A reassignment by a client has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_for: Option<Purpose>,
    /// Replicas that had every acknowledged record when their broker restarted. See [`super::restarted`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarted: Vec<super::restarted::Restarted>,
    /// A forced recovery has allowed one unclean election.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_loss: bool,
    /// `flush.messages` has changed while the partition was offline or had restarted replicas. Their logs may lack acknowledged records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_new_flush_rule: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ConfigResource {
    Topic(Arc<str>),
    Broker(BrokerId),
    /// Kafka's "cluster-wide default" broker resource: the empty name.
    BrokerDefault,
    Group(Arc<str>),
}

/// One AMQP virtual host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Vhost {
    pub exchanges: OrdMap<Arc<str>, Arc<Exchange>>,
    #[serde(deserialize_with = "super::queues::deserialize")]
    pub queues: OrdMap<Arc<str>, Arc<Queue>>,
    /// Bindings by source exchange.
    pub bindings: OrdMap<Arc<str>, Bindings>,
    /// Streams in which exchanges of type `x-recent-history` remember, by exchange.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub histories: OrdMap<Arc<str>, Arc<Queue>>,
    /// What users set.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub policies: Policies,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub operator_policies: Policies,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub permissions: Permissions,
    /// By user.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub topic_permissions: OrdMap<Arc<str>, TopicPermissions>,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub parameters: Parameters,
    /// `description`, `tags`, `default_queue_type`, `tracing`, as they were given.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub about: Table,
    #[serde(default, skip_serializing_if = "contract::Index::is_empty")]
    pub contracts: contract::Index,
    /// Queues with a lower id are older than this virtual host. It is 0 if the virtual host was created below level 10.
    #[serde(default, skip_serializing_if = "super::topology::sources::is_unknown")]
    pub first_queue_id: u64,
    /// The revision at which it was created, or 0 if that was below level 10.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub created_at: u64,
    /// Of topic-fed queues, by the queue's id. See [`super::topology::feed`].
    #[serde(default, with = "pairs", skip_serializing_if = "OrdMap::is_empty")]
    pub mandates: OrdMap<u64, Arc<Mandate>>,
}

impl Vhost {
    /// The `x-queue-type` of queues that are declared without one, unless they are classic.
    pub fn default_queue_type(&self) -> Option<&str> {
        match self.about.get("default_queue_type")? {
            Value::String(kind) if kind == "quorum" || kind == "stream" => Some(kind),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Exchange {
    pub name: Arc<str>,
    pub kind: ExchangeKind,
    pub durable: bool,
    pub auto_delete: bool,
    pub internal: bool,
    pub arguments: Table,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExchangeKind {
    Direct,
    Fanout,
    Topic,
    Headers,
    /// This and those below came with level 3 of [`super::feature`].
    ConsistentHash,
    ModulusHash,
    Random,
    LocalRandom,
    /// This one and the next are of level 4.
    DelayedMessage,
    RecentHistory,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Queue {
    pub vhost: Arc<str>,
    pub name: Arc<str>,
    /// Unique over all queues that ever were.
    pub id: u64,
    pub kind: QueueKind,
    pub durable: bool,
    pub auto_delete: bool,
    /// Token of the connection that owns an exclusive queue.
    pub exclusive: Option<Uuid>,
    /// May be one with those of other queues.
    pub arguments: Arc<Table>,
    /// Values that take the place of declared arguments, see [`Queue::own_arguments`]. Never empty. Needs level 9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overrides: Option<Arc<Table>>,
    /// The broker to which a durable classic queue is being moved. Needs level 9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving_to: Option<BrokerId>,
    /// The shard in which a classic queue is becoming a quorum queue. Needs level 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub converting_to: Option<ShardId>,
    /// The log index at which the current attempt of that move or conversion began; 0 without one. See
    /// [`super::topology::moving`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub move_attempt: u64,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueueKind {
    /// Lives on one broker.
    Classic { home: BrokerId },
    /// Lives in a shard, on all its members.
    Quorum { shard: ShardId },
    /// Is a topic: its messages are the topic's records. Came with level 4.
    Stream {
        topic: TopicId,
        /// The topic was made with the queue, and goes with it.
        owned: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Binding {
    pub source: Arc<str>,
    pub destination: Destination,
    pub routing_key: Arc<str>,
    pub arguments: Table,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Destination {
    Queue(Arc<str>),
    Exchange(Arc<str>),
}

/// A map whose keys are no JSON strings, as a list of pairs.
pub(super) mod pairs {
    use imbl::OrdMap;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(crate) fn serialize<K, V, S>(map: &OrdMap<K, V>, serializer: S) -> Result<S::Ok, S::Error>
    where
        K: Ord + Serialize,
        V: Serialize,
        S: Serializer,
    {
        serializer.collect_seq(map)
    }

    pub(crate) fn deserialize<'de, K, V, D>(deserializer: D) -> Result<OrdMap<K, V>, D::Error>
    where
        K: Ord + Clone + Deserialize<'de>,
        V: Clone + Deserialize<'de>,
        D: Deserializer<'de>,
    {
        let pairs = Vec::<(K, V)>::deserialize(deserializer)?;
        Ok(pairs.into_iter().collect())
    }
}
