//! The rights and targets that a user, a group, a queue or a contract loses when its namespace may no longer use a name. Pure.
//!
//! The decision goes by the object in the brokers. The resource's author could otherwise keep it with a pause or a spec that is refused.

use api::admin::{
    Acl, AclOperation, AclResource, Arguments, ConsumerSpec, ContractSpec, FailurePolicy, Grants,
    Queue, UserChange,
};
use crds::broker_cluster::BrokerCluster;
use serde_json::Value;

use super::Effect::{Reads, Writes};
use super::footprint::{exchange_target, group_uses, permission_use, queue_target, topic_target};
use super::{Name, Use, check};

/// No client can declare this name. Without an argument, a policy could name an exchange.
const NO_EXCHANGE: &str = "amq.outside-tenant";

/// The ACLs that a user of a tenant loses, and the change of its tags, permissions and bounds.
pub(crate) fn of_user(
    cluster: &BrokerCluster,
    namespace: &str,
    grants: &Grants,
) -> (Vec<Acl>, UserChange) {
    let is_refused = |one: Use| check(cluster, namespace, &one).is_err();
    let acls = grants.acls.iter().filter(|acl| {
        let (name, operation) = (acl.name.clone(), acl.operation);
        let name = match acl.resource {
            _ if acl.is_deny => return false,
            AclResource::Topic => Name::Topic(name),
            AclResource::Group => Name::Group(name),
            AclResource::TransactionalId => Name::TransactionalId(name),
            AclResource::Cluster => {
                return !matches!(
                    operation,
                    AclOperation::Describe | AclOperation::IdempotentWrite
                );
            }
            AclResource::DelegationToken | AclResource::User => return true,
        };
        let effect = match operation {
            AclOperation::Read | AclOperation::Describe | AclOperation::DescribeConfigs => Reads,
            _ => Writes,
        };
        is_refused(Use {
            field: "acls",
            name,
            effect,
        })
    });
    let vhosts = grants.permissions.keys();
    let vhosts = vhosts.filter(|vhost| is_refused(permission_use(vhost)));
    let tags = grants.tags.iter().filter(|tag| *tag != "management");
    let mut change = UserChange {
        remove_tags: tags.cloned().collect(),
        permissions: vhosts.map(|vhost| (vhost.clone(), None)).collect(),
        ..UserChange::default()
    };
    if let Some(bounds) = cluster
        .tenant(namespace)
        .and_then(|own| own.quotas.as_ref())
    {
        for (key, bound) in [
            ("producer_byte_rate", &bounds.producer_byte_rate),
            ("consumer_byte_rate", &bounds.consumer_byte_rate),
        ] {
            let bound = bound.as_ref().map(|bytes| bytes.get() as f64);
            let lower = bound.filter(|bound| grants.quotas.get(key).is_none_or(|own| own > bound));
            change
                .quotas
                .extend(lower.map(|bound| (key.to_owned(), bound)));
        }
        let (key, bound) = ("max-connections", bounds.max_connections.map(i64::from));
        // A negative limit is no limit.
        let is_within = |bound: i64| {
            grants
                .limits
                .get(key)
                .is_some_and(|own| (0..=bound).contains(own))
        };
        let lower = bound.filter(|bound| !is_within(*bound));
        change
            .limits
            .extend(lower.map(|bound| (key.to_owned(), bound)));
    }
    (acls.cloned().collect(), change)
}

/// The policy without the topics that the namespace may not read, if it has any. The brokers would go on copying their records.
pub(crate) fn of_group(
    cluster: &BrokerCluster,
    namespace: &str,
    policy: &FailurePolicy,
) -> Option<FailurePolicy> {
    let mut rest = policy.clone();
    rest.topics.retain(|topic| {
        let read = Use {
            field: "topics",
            name: Name::Topic(topic.clone()),
            effect: Reads,
        };
        check(cluster, namespace, &read).is_ok()
    });
    (rest != *policy).then_some(rest)
}

/// The use of the topic that feeds a queue.
pub(crate) fn source_of(queue: &Queue) -> Option<Use> {
    Some(Use {
        field: "arguments",
        name: Name::Topic(queue.arguments.get("x-source-topic")?.as_str()?.to_owned()),
        effect: Reads,
    })
}

/// The overrides of a queue that is fed from a topic which the namespace may not read, if it lacks them.
///
/// The queue would pass that topic's records on as dead letters. It keeps its messages instead of dropping them.
pub(crate) fn of_queue(
    cluster: &BrokerCluster,
    namespace: &str,
    queue: &Queue,
) -> Option<Arguments> {
    let read = source_of(queue)?;
    check(cluster, namespace, &read).err()?;
    let mut overrides = queue.overrides.clone();
    overrides.extend([
        ("x-dead-letter-exchange".to_owned(), NO_EXCHANGE.into()),
        ("x-message-ttl".to_owned(), Value::Null),
        ("x-overflow".to_owned(), "reject-publish".into()),
    ]);
    (overrides != queue.overrides).then_some(overrides)
}

/// The uses by which a contract affects other objects.
pub(crate) fn targets(spec: &ContractSpec) -> Vec<Use> {
    let vhost = &spec.vhost;
    let mut all = Vec::from_iter(spec.topics.iter().map(|name| topic_target(name)));
    all.extend(
        spec.exchanges
            .iter()
            .map(|name| exchange_target(vhost, name)),
    );
    all.extend(
        spec.queues
            .iter()
            .map(|name| queue_target("appliesTo.queues", vhost, name)),
    );
    all.extend(
        spec.consumers
            .iter()
            .flat_map(|consumer| consumer_targets(vhost, consumer)),
    );
    all
}

/// Removing a consumer deletes its receipts. A consumer is therefore removed only for a refused target, and not for its own name.
pub(crate) fn contract_without(mut spec: ContractSpec, refused: &[Use]) -> ContractSpec {
    let (vhost, stays) = (&spec.vhost, |one: Use| !refused.contains(&one));
    spec.topics.retain(|name| stays(topic_target(name)));
    spec.exchanges
        .retain(|name| stays(exchange_target(vhost, name)));
    spec.queues
        .retain(|name| stays(queue_target("appliesTo.queues", vhost, name)));
    spec.consumers
        .retain(|consumer| consumer_targets(vhost, consumer).into_iter().all(stays));
    spec
}

fn consumer_targets(vhost: &str, consumer: &ConsumerSpec) -> Vec<Use> {
    let field = "consumers";
    let queue = consumer.queue.iter();
    let mut all = Vec::from_iter(queue.map(|queue| queue_target(field, vhost, queue)));
    if let Some(group) = &consumer.group {
        all.extend(group_uses(&group.id, &group.inbox, &group.from));
    }
    all
}
