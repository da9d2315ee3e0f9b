//! What can be asked of the metadata group, and what it answers.

use std::sync::Arc;

use model::{BrokerId, Epoch, ShardId, TopicId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::feature::Levels;
use super::image::{ConfigResource, Destination, Endpoint, ExchangeKind, RestartPermit};
use super::owner::{Owned, Owner};
use super::policy::{Author, Policy};
use super::user::{Permission, TopicPermission, User};
use super::{quota, rebalance, security, shard};
use crate::value::{Table, Value};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    RegisterBroker {
        id: BrokerId,
        incarnation: Uuid,
        rack: Option<String>,
        endpoints: Vec<Endpoint>,
        /// Epoch of the life before this one, where that ended in order: with every log closed.
        #[serde(default)]
        previous_epoch: Option<i64>,
        /// The data that the life before has left, however it ended. It counts from level 10 on.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        last_life: Option<super::restarted::LastLife>,
        /// What the broker's build carries out.
        #[serde(default)]
        levels: Levels,
    },
    /// The leader of the group has seen no sign of life: out of every ISR, leaders moved.
    FenceBroker {
        id: BrokerId,
        epoch: i64,
    },
    UnfenceBroker {
        id: BrokerId,
        epoch: i64,
    },
    /// Controlled shutdown: move leaderships away first.
    DrainBroker {
        id: BrokerId,
        epoch: i64,
    },
    /// The stop was called off, or the operator took the drain back.
    CancelDrain {
        id: BrokerId,
    },
    /// Asks for the cluster's one restart permit; the same holder and broker renews it.
    GrantRestartPermit {
        broker: BrokerId,
        holder: String,
        token: Uuid,
        ttl_ms: i64,
    },
    ReleaseRestartPermit {
        token: Uuid,
    },
    /// What the file of the group's leader says of `unclean.leader.election.enable`: it decides the
    /// elections, as the controller's does in Kafka, and every broker must decide them alike.
    AdoptUncleanDefault {
        enabled: bool,
    },
    CreateTopic {
        name: String,
        id: TopicId,
        assignment: Assignment,
        configs: Vec<(String, String)>,
    },
    DeleteTopic {
        id: TopicId,
    },
    CreatePartitions {
        topic: TopicId,
        /// New total.
        count: i32,
        /// Replicas of the added ones only; empty = placed by the cluster.
        assignments: Vec<Vec<BrokerId>>,
    },
    AlterConfigs {
        resource: ConfigResource,
        /// `None` removes the key.
        changes: Vec<(String, Option<String>)>,
    },
    /// A leader proposes a new ISR (KIP-497). Refused unless both epochs are current.
    AlterPartition {
        topic: TopicId,
        partition: i32,
        leader: BrokerId,
        leader_epoch: Epoch,
        partition_epoch: i32,
        isr: Vec<BrokerId>,
    },
    /// A replica's log cannot be used: it leaves the ISR, and another member leads. Refused where no
    /// other member is active, since somebody must have what was acknowledged.
    ResignReplica {
        topic: TopicId,
        partition: i32,
        replica: BrokerId,
        partition_epoch: i32,
    },
    /// Preferred election; `None` = every partition that is not led by its preferred replica.
    ElectPreferred {
        partitions: Option<Vec<(TopicId, i32)>>,
    },
    /// Unclean election of partitions without a leader, each asked for by somebody who accepts the loss.
    ElectUnclean {
        partitions: Vec<(TopicId, i32)>,
    },
    AllocateProducerIds {
        broker: BrokerId,
    },
    CreateVhost {
        name: String,
    },
    DeclareExchange {
        vhost: String,
        name: String,
        kind: ExchangeKind,
        durable: bool,
        auto_delete: bool,
        internal: bool,
        arguments: Table,
    },
    DeleteExchange {
        vhost: String,
        name: String,
        if_unused: bool,
    },
    DeclareQueue {
        vhost: String,
        name: String,
        quorum: bool,
        /// Where a classic queue goes: the declaring broker unless `x-queue-leader-locator` says else.
        home: BrokerId,
        durable: bool,
        auto_delete: bool,
        exclusive: Option<Uuid>,
        arguments: Table,
    },
    DeleteQueue {
        vhost: String,
        name: String,
    },
    /// As [`Command::DeleteQueue`], but a later queue of the same name is not found. Of level 5.
    DeleteQueueById {
        vhost: String,
        name: String,
        id: u64,
    },
    /// Of a queue whose home is away. Refused unless the queue is stranded when this is applied, see
    /// [`super::topology::deletion::is_stranded`]. Of level 5.
    DeleteStrandedQueue {
        vhost: String,
        name: String,
        id: u64,
    },
    Bind {
        vhost: String,
        source: String,
        destination: Destination,
        routing_key: String,
        arguments: Table,
    },
    Unbind {
        vhost: String,
        source: String,
        destination: Destination,
        routing_key: String,
        arguments: Table,
    },
    /// Moves replicas, or calls moves off. Each partition is decided by itself: the answer is a
    /// [`Reply::Reassigned`].
    ReassignPartitions {
        partitions: Vec<Reassignment>,
        /// Whether a partition may come out with more or fewer replicas than it has.
        allow_factor_change: bool,
    },
    /// The broker is to be forgotten, whether it runs or not.
    UnregisterBroker {
        id: BrokerId,
    },
    /// Sets and removes limits of one user, client id or address.
    AlterQuotas {
        entity: quota::Entity,
        /// `None` removes the limit.
        changes: Vec<(String, Option<quota::Bound>)>,
    },
    /// What the file of the group's leader says of `min.insync.replicas`. With the first of these eligible
    /// leader replicas are kept (KIP-966).
    AdoptInSyncDefault {
        min: usize,
    },
    /// Raises the level of the log, see [`super::feature`]. Refused unless exactly these brokers are
    /// registered, whose builds carry it out.
    FinalizeLevel {
        level: i16,
        registrations: Vec<(BrokerId, i64)>,
    },
    /// As [`Command::AlterConfigs`], for changes that follow from what the resource holds: refused when that
    /// is no longer `before`. Of level 2.
    ReviseConfigs {
        resource: ConfigResource,
        before: Vec<(String, String)>,
        changes: Vec<(String, Option<String>)>,
    },
    /// Sets a policy of a virtual host. Its pattern and definition were checked by whoever asks. Of level 4.
    SetPolicy {
        vhost: String,
        author: Author,
        policy: Policy,
    },
    /// Declares a queue that is a topic: one that is there, or a new one of one partition. Of level 4.
    DeclareStream {
        vhost: String,
        name: String,
        arguments: Table,
        topic: StreamTopic,
    },
    /// Of level 4.
    ClearPolicy {
        vhost: String,
        author: Author,
        name: String,
    },
    /// Sets a user, or takes the place of the one with its name. Of level 4.
    PutUser(User),
    /// With all that the user was granted. Of level 4.
    DeleteUser {
        name: String,
    },
    /// `None` takes it away. Its patterns were checked by whoever asks. Of level 4.
    SetPermission {
        vhost: String,
        user: String,
        permission: Option<Permission>,
    },
    /// As [`Command::SetPermission`], for the routing keys of one exchange. Of level 4.
    SetTopicPermission {
        vhost: String,
        user: String,
        exchange: String,
        permission: Option<TopicPermission>,
    },
    /// With all that is in it. Of level 4.
    DeleteVhost {
        name: String,
    },
    /// Says of a virtual host what its users want to know: a description, tags. Of level 4.
    DescribeVhost {
        name: String,
        about: Table,
    },
    /// A parameter of a virtual host, or without one of the cluster; `None` takes it away. Of level 4.
    SetParameter {
        vhost: Option<String>,
        component: String,
        name: String,
        value: Option<Value>,
    },
    /// Needs level 9.
    Rebalance(rebalance::Request),
    /// Needs level 9.
    Security(security::Request),
    /// Needs level 9.
    Registry(super::registry::Request),
    /// `None` deletes the contract. Needs level 9.
    SetContract {
        name: String,
        contract: Option<Box<super::contract::Contract>>,
    },
    /// `None` removes the policy. Needs level 9.
    SetFailurePolicy {
        group: String,
        policy: Option<Box<super::failure::Policy>>,
    },
    /// Sets or removes the owner of an object, if its owner is `expected`. Needs level 9.
    SwapOwner {
        object: Owned,
        expected: Option<Box<Owner>>,
        owner: Option<Box<Owner>>,
    },
    /// Sets or removes the manifest last applied to an object, if its owner has `uid`. Needs level 9.
    SetApplied {
        object: Owned,
        uid: String,
        manifest: Option<Arc<str>>,
    },
    /// A shard of quorum queues is to have one member more, or one fewer. Of level 5.
    ChangeShard {
        shard: ShardId,
        change: shard::Change,
    },
    /// Says the leader of a shard, when its group has committed the change of that epoch. Of level 5.
    EndShardChange {
        shard: ShardId,
        epoch: u32,
    },
    /// Has a durable classic queue moved to another broker with its messages. `None` cancels. Needs level 9.
    MoveQueue {
        vhost: String,
        name: String,
        id: u64,
        to: Option<BrokerId>,
    },
    /// The queue's home ends an attempt to move it. If `is_copied`, the target becomes the home; otherwise the next
    /// attempt begins. Refused when the attempt has ended already. Needs level 9.
    EndQueueMove {
        vhost: String,
        name: String,
        id: u64,
        attempt: u64,
        is_copied: bool,
    },
    /// Has a classic queue converted into a quorum queue, or cancels that. Its attempts end as those of a move. Needs level 10.
    ConvertQueue {
        vhost: String,
        name: String,
        id: u64,
        is_wanted: bool,
    },
    /// Replaces the overrides of a queue's arguments. The admin API has checked them. Needs level 9.
    OverrideQueue {
        vhost: String,
        name: String,
        id: u64,
        overrides: Table,
    },
    /// Needs level 10.
    Recovery(super::recovery::Request),
    /// Needs level 10.
    Archive(super::archive::Request),
    /// Needs level 10.
    Restore(super::restore::Request),
    /// Needs level 10.
    Link(super::link::Request),
    /// Needs level 11.
    Seal(super::seal::Request),
    /// Refused if the exchange has a binding that is not among `bindings`. Needs level 11.
    DeleteUnusedExchange {
        vhost: String,
        name: String,
        bindings: Vec<super::image::Binding>,
    },
    /// Declares a quorum queue that a topic feeds while `mandate` holds. Needs level 11.
    DeclareFedQueue {
        vhost: String,
        name: String,
        home: BrokerId,
        arguments: Table,
        mandate: Arc<security::Mandate>,
        /// `mandate` replaces that of an existing queue.
        takes_over: bool,
    },
}

/// The topic of a stream queue, and what it is made with if it is not there.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StreamTopic {
    pub name: String,
    /// Whoever declares the queue knows that the topic may be there, and others may write to it.
    pub shared: bool,
    pub id: TopicId,
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
}

/// What is to become of one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reassignment {
    pub topic: TopicId,
    pub partition: i32,
    /// `None` calls off the move that is under way.
    pub replicas: Option<Vec<BrokerId>>,
}

/// Where a new topic's replicas go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Assignment {
    /// Spread over racks by the placement machine.
    Spread {
        partitions: i32,
        replication_factor: i16,
    },
    Manual(Vec<Vec<BrokerId>>),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    Done,
    Registered {
        epoch: i64,
    },
    TopicCreated {
        id: TopicId,
    },
    PartitionEpoch(i32),
    /// First id and length of a block.
    ProducerIds {
        first: i64,
        len: i32,
    },
    /// `created` is false when an equal one was there already.
    Declared {
        created: bool,
    },
    RestartPermit(Arc<RestartPermit>),
    Refused(Refusal),
    /// For each partition in the order asked for: why it stays as it was, if it does.
    Reassigned(Vec<Option<Refusal>>),
    Registry(Result<super::registry::Outcome, super::registry::Refusal>),
}

/// Why a command changed nothing. Each front maps these to its own codes in one place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("topic '{0}' already exists")]
    TopicExists(String),
    #[error("topic not found")]
    UnknownTopic,
    #[error("partition not found")]
    UnknownPartition,
    #[error("{0}")]
    InvalidPartitions(String),
    #[error("Excessively large number of partitions per request.")]
    TooManyPartitions,
    #[error("{0}")]
    InvalidReplicationFactor(String),
    #[error("{0}")]
    InvalidReplicaAssignment(String),
    #[error("{0}")]
    InvalidTopicName(String),
    #[error("{0}")]
    InvalidConfig(String),
    #[error("the configs have changed meanwhile")]
    ConfigsChanged,
    #[error("leader epoch is not current")]
    FencedLeaderEpoch,
    #[error("partition epoch is not current")]
    StalePartitionEpoch,
    #[error("a replica is not eligible for the ISR")]
    IneligibleReplica,
    #[error("broker registration is stale")]
    StaleBrokerEpoch,
    #[error("the restart permit is held for broker {broker} by {holder}")]
    PermitHeld { broker: BrokerId, holder: Arc<str> },
    #[error("no exchange, queue or vhost named '{0}'")]
    NotFound(Arc<str>),
    /// RabbitMQ's 406: same name, other properties. The text names the property.
    #[error("{0}")]
    Inequivalent(String),
    /// RabbitMQ's 406: what an exchange of that type does not take. Of level 3, as are the exchanges that it
    /// speaks of.
    #[error("{0}")]
    InvalidArgument(String),
    #[error("{0}")]
    InUse(String),
    /// RabbitMQ's 405: an exclusive queue of another connection.
    #[error("{0}")]
    Locked(String),
    #[error("No partition reassignment is in progress.")]
    NoReassignmentInProgress,
    #[error("Broker ID {0} is not currently registered")]
    BrokerNotRegistered(BrokerId),
    #[error(
        "the command needs level {needed} of {name}, and the cluster is at {finalized}; when every broker has the new build, raise it with kafka-features upgrade --feature {name}={needed}",
        name = super::feature::NAME
    )]
    LevelTooLow { needed: i16, finalized: i16 },
    #[error(
        "broker {broker} carries out the levels {min} to {max} of {name}, and the cluster is at {finalized}; start it with a build that knows that level",
        name = super::feature::NAME, min = levels.min, max = levels.max
    )]
    LevelNotSupported {
        broker: BrokerId,
        levels: Levels,
        finalized: i16,
    },
    #[error("the deletion was interrupted, and nothing was deleted; try again")]
    SealLifted,
}
