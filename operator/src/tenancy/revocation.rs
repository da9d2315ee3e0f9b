//! The rights and targets that a user or a contract loses when its namespace may no longer use a name. Pure.
//!
//! The decision goes by the object in the brokers. The resource's author could otherwise keep it with a pause or a spec that is refused.

use api::admin::{Acl, AclOperation, AclResource, ConsumerSpec, ContractSpec, Grants, UserChange};
use crds::broker_cluster::BrokerCluster;

use super::Effect::{Changes, Reads, Writes};
use super::footprint::{exchange_target, permission_use, queue_target, topic_target};
use super::{Name, Use, check};

/// The ACLs that a user of a tenant loses, and the change of its tags and permissions.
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
    let change = UserChange {
        remove_tags: tags.cloned().collect(),
        permissions: vhosts.map(|vhost| (vhost.clone(), None)).collect(),
        ..UserChange::default()
    };
    (acls.cloned().collect(), change)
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

/// A consumer goes with its receipts, so a wrong name alone does not remove it.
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
        let names = [
            (Name::Group(group.id.clone()), Changes),
            (Name::Topic(group.inbox.clone()), Changes),
            (Name::Topic(group.from.clone()), Reads),
        ];
        all.extend(names.map(|(name, effect)| Use {
            field,
            name,
            effect,
        }));
    }
    all
}
