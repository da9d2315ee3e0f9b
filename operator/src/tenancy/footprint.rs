//! The names that each kind of resource uses in the brokers. Pure.

use std::collections::BTreeMap;

use crds::argument::Argument;
use crds::broker_cluster::Tenant;
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::{Consumer, EventContract};
use crds::exchange::Exchange;
use crds::queue::{Queue, QueueType};
use crds::restore::Restore;
use crds::schema::{Schema, unqualified};
use crds::topic::Topic;
use crds::user::{self, Acl, Operation, ResourceType, User};

use super::Effect::{Changes, Declares, Reads, Refers, Writes};
use super::{Effect, Name, Use};
use crate::plan::failure;

const SUBJECT_ARGUMENT: &str = "x-schema-subject";
const SUBJECT_CONFIG: &str = "millrace.schema.subject";

pub trait Footprint: Sized {
    fn uses(&self) -> Vec<Use>;

    /// A copy without the refused uses, for a kind whose object would go on affecting others if it stayed as it is.
    /// Neither a pause nor the drift policy holds the copy back.
    fn without(&self, _refused: &[Use]) -> Option<Self> {
        None
    }

    /// A copy with the tenant's bounds for a single object, if it has any.
    fn bounded(&self, _tenant: &Tenant) -> Option<Self> {
        None
    }
}

fn of(field: &'static str, name: Name, effect: Effect) -> Use {
    Use {
        field,
        name,
        effect,
    }
}

fn text(arguments: &BTreeMap<String, Argument>, key: &str) -> Option<String> {
    arguments.get(key).map(ToString::to_string)
}

fn checked_by(subject: Option<String>) -> Option<Use> {
    subject.map(|subject| of("schema", Name::Subject(subject), Reads))
}

impl Footprint for Topic {
    fn uses(&self) -> Vec<Use> {
        let mut all = vec![of(
            "name",
            Name::Topic(self.broker_name().to_owned()),
            Declares,
        )];
        all.extend(checked_by(self.spec.configs().remove(SUBJECT_CONFIG)));
        all
    }
}

impl Footprint for Queue {
    fn uses(&self) -> Vec<Use> {
        let (vhost, name) = (self.spec.vhost.clone(), self.broker_name().to_owned());
        let arguments = self.spec.declared_arguments();
        let shown = text(&arguments, "x-topic");
        let own = (self.spec.type_ == QueueType::Stream && shown.is_none()).then(|| {
            match vhost.as_str() {
                "/" => Name::Topic(name.clone()),
                _ => Name::StreamTopic(format!("{vhost}.{name}")),
            }
        });
        let mut all = vec![of("vhost", Name::Queue { vhost, name }, Declares)];
        all.extend(own.map(|topic| of("name", topic, Changes)));
        all.extend(shown.map(|topic| of("arguments", Name::Topic(topic), Writes)));
        let source = text(&arguments, "x-source-topic");
        all.extend(source.map(|topic| of("arguments", Name::Topic(topic), Reads)));
        all.extend(checked_by(text(&arguments, SUBJECT_ARGUMENT)));
        all
    }
}

impl Footprint for Restore {
    fn uses(&self) -> Vec<Use> {
        let mut all = Vec::new();
        if let Some(topic) = &self.spec.topic {
            all.push(of("topic.as", Name::Topic(topic.new_name.clone()), Changes));
            all.push(of("topic.name", Name::Topic(topic.name.clone()), Reads));
        }
        if let Some(queue) = &self.spec.queue {
            let (vhost, name) = (queue.vhost.clone(), queue.new_name.clone());
            // The queue may be a stream, which has a topic.
            let topic = match vhost.as_str() {
                "/" => Name::Topic(name.clone()),
                _ => Name::StreamTopic(format!("{vhost}.{name}")),
            };
            all.push(of("queue.vhost", Name::Queue { vhost, name }, Changes));
            all.push(of("queue.as", topic, Changes));
        }
        all
    }
}

impl Footprint for Exchange {
    fn uses(&self) -> Vec<Use> {
        let (vhost, name) = (self.spec.vhost.clone(), self.broker_name().to_owned());
        let mut all = vec![of("vhost", Name::Exchange { vhost, name }, Declares)];
        let stated = self
            .spec
            .schema
            .as_ref()
            .and_then(|check| check.subject.clone());
        all.extend(checked_by(
            stated.or_else(|| text(&self.spec.arguments, SUBJECT_ARGUMENT)),
        ));
        all
    }
}

impl Footprint for ConsumerGroup {
    fn uses(&self) -> Vec<Use> {
        let mut all = vec![of("groupId", Name::Group(self.id().to_owned()), Declares)];
        let topics = self.spec.topics.iter().cloned();
        all.extend(topics.map(|topic| of("topics", Name::Topic(topic), Reads)));
        let reset = self.spec.reset.iter().flat_map(|reset| &reset.topics);
        all.extend(reset.map(|topic| of("reset", Name::Topic(topic.clone()), Reads)));
        if let Some(policy) = failure::policy(self) {
            let own = failure::new_topics(&policy, None).into_iter();
            let own = own.filter(|topic| *topic != policy.dead_letter_topic);
            all.extend(own.map(|topic| of("topicPrefix", Name::Topic(topic), Changes)));
            all.push(of(
                "deadLetter",
                Name::Topic(policy.dead_letter_topic),
                Changes,
            ));
        }
        all
    }
}

impl Footprint for Schema {
    fn uses(&self) -> Vec<Use> {
        let subject = self.subject();
        let mut all = vec![of("subject", Name::Subject(subject.to_owned()), Declares)];
        // These two subjects decide what a topic with a schema check accepts.
        let topic = ["-value", "-key"]
            .iter()
            .find_map(|suffix| subject.strip_suffix(suffix));
        all.extend(topic.map(|topic| of("subject", Name::Topic(topic.to_owned()), Changes)));
        let references = self
            .spec
            .versions
            .iter()
            .flat_map(|version| &version.references);
        all.extend(references.map(|one| {
            of(
                "versions",
                Name::Subject(unqualified(&one.subject).to_owned()),
                Refers,
            )
        }));
        all
    }
}

pub(super) fn topic_target(name: &str) -> Use {
    of("appliesTo.topics", Name::Topic(name.to_owned()), Changes)
}

pub(super) fn exchange_target(vhost: &str, name: &str) -> Use {
    let (vhost, name) = (vhost.to_owned(), name.to_owned());
    of(
        "appliesTo.exchanges",
        Name::Exchange { vhost, name },
        Changes,
    )
}

pub(super) fn queue_target(field: &'static str, vhost: &str, name: &str) -> Use {
    let (vhost, name) = (vhost.to_owned(), name.to_owned());
    of(field, Name::Queue { vhost, name }, Changes)
}

pub(super) fn group_uses(id: &str, inbox: &str, from: &str) -> [Use; 3] {
    [
        of("consumers", Name::Group(id.to_owned()), Changes),
        of("consumers", Name::Topic(inbox.to_owned()), Changes),
        of("consumers", Name::Topic(from.to_owned()), Reads),
    ]
}

fn consumer_uses(vhost: &str, consumer: &Consumer) -> Vec<Use> {
    let mut all = vec![of(
        "consumers",
        Name::Consumer(consumer.name.clone()),
        Declares,
    )];
    all.extend(
        consumer
            .queue
            .iter()
            .map(|queue| queue_target("consumers", vhost, queue)),
    );
    if let Some(group) = &consumer.group {
        all.extend(group_uses(&group.id, &group.inbox, &group.from));
    }
    all
}

impl Footprint for EventContract {
    fn uses(&self) -> Vec<Use> {
        let vhost = &self.spec.vhost;
        let mut all = vec![of(
            "name",
            Name::Contract(self.broker_name().to_owned()),
            Declares,
        )];
        // A contract creates its virtual host, and its consumers' queues of refused events in it. `/` is only the default.
        all.extend((vhost != "/").then(|| of("vhost", Name::Vhost(vhost.clone()), Changes)));
        if let Some(targets) = &self.spec.applies_to {
            all.extend(targets.topics.iter().map(|name| topic_target(name)));
            all.extend(
                targets
                    .exchanges
                    .iter()
                    .map(|name| exchange_target(vhost, name)),
            );
            all.extend(
                targets
                    .queues
                    .iter()
                    .map(|name| queue_target("appliesTo.queues", vhost, name)),
            );
        }
        all.extend(
            self.spec
                .subject
                .clone()
                .map(|subject| of("subject", Name::Subject(subject), Reads)),
        );
        all.extend(
            self.spec
                .consumers
                .iter()
                .flat_map(|consumer| consumer_uses(vhost, consumer)),
        );
        all
    }
}

pub(super) fn acl_use(acl: &Acl) -> Option<Use> {
    let name = acl
        .name
        .clone()
        .filter(|_| acl.effect == user::Effect::Allow)?;
    let name = match acl.resource {
        ResourceType::Topic => Name::Topic(name),
        ResourceType::Group => Name::Group(name),
        ResourceType::TransactionalId => Name::TransactionalId(name),
        ResourceType::Cluster | ResourceType::DelegationToken | ResourceType::User => return None,
    };
    let only_reads = acl.operations.iter().all(|operation| {
        matches!(
            operation,
            Operation::Read | Operation::Describe | Operation::DescribeConfigs
        )
    });
    Some(of("acls", name, if only_reads { Reads } else { Writes }))
}

pub(super) fn permission_use(vhost: &str) -> Use {
    of("permissions", Name::Vhost(vhost.to_owned()), Writes)
}

impl Footprint for User {
    fn uses(&self) -> Vec<Use> {
        let of_topics = self.spec.topic_permissions.iter().map(|one| &one.vhost);
        let vhosts = self.spec.permissions.iter().map(|one| &one.vhost);
        let permissions = vhosts.chain(of_topics).map(|vhost| permission_use(vhost));
        self.spec
            .acls
            .iter()
            .filter_map(acl_use)
            .chain(permissions)
            .collect()
    }

    fn without(&self, refused: &[Use]) -> Option<Self> {
        Some(super::user::without(self, refused))
    }

    fn bounded(&self, tenant: &Tenant) -> Option<Self> {
        super::user::bounded(self, tenant)
    }
}
