//! Whether a user may do something to a topic or a group. AMQP, the management API and the console all ask here.
//!
//! With an authorizer the topic's ACLs decide. Without one, RabbitMQ's permissions for the topic's owner do.

use std::sync::Arc;

use machine::access::Action;
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::topology::{SOURCE_TOPIC, retention};
use machine::value::Value;

use super::decision::{self, Request};
use super::login::ADMINISTRATOR;
use super::{Login, Permissions};

/// The virtual host whose permissions hold for a topic that belongs to no other.
pub const DEFAULT_VHOST: &str = "/";

/// One use of a topic.
#[derive(Clone, Copy, Debug)]
pub struct Use<'a> {
    pub operation: Operation,
    pub topic: &'a str,
    /// The virtual host in which the user works. A topic without an owner belongs to it if its name begins with `VHOST.`.
    pub vhost: &'a str,
}

impl<'a> Use<'a> {
    /// `permits` says whether the user has a permission in a virtual host, for a name. A denial is not reported.
    pub fn is_allowed(
        self,
        image: &Image,
        login: &Login,
        permissions: &Permissions,
        mut permits: impl FnMut(&str, Action, &str) -> bool,
    ) -> bool {
        let operation = self.operation;
        let request = |resource, name| Request {
            operation,
            resource,
            name,
        };
        let (topic, cluster) = (
            request(ResourceType::Topic, self.topic),
            request(ResourceType::Cluster, CLUSTER),
        );
        let by_owner = || self.is_allowed_by_owner(image, login, &mut permits);
        // As in Kafka, `Create` and `Delete` on the cluster cover every topic.
        let is_wide = matches!(operation, Operation::Create | Operation::Delete);
        decision::is_allowed(image, permissions, topic, by_owner)
            || (is_wide && decision::is_allowed(image, permissions, cluster, || false))
    }

    fn is_allowed_by_owner(
        self,
        image: &Image,
        login: &Login,
        mut permits: impl FnMut(&str, Action, &str) -> bool,
    ) -> bool {
        // The brokers' own topics hold data of all virtual hosts.
        if self.topic.starts_with("__") && !login.has_tag(ADMINISTRATOR) {
            return false;
        }
        let is_awaited =
            self.operation == Operation::Read && !image.topic_names.contains_key(self.topic);
        if is_awaited && !self.may_await(image, &mut permits) {
            return false;
        }
        let (vhost, name) = self.permission_name(image);
        is_permitted(self.operation, |action| permits(&vhost, action, &name))
    }

    /// Whether the user may declare a queue that this topic feeds. The queue outlives a topic that is deleted with its stream.
    pub fn may_feed(
        self,
        image: &Image,
        mut permits: impl FnMut(&str, Action, &str) -> bool,
    ) -> bool {
        let squats = |owner: Arc<Queue>| &*owner.vhost == DEFAULT_VHOST;
        !owner(image, self.topic).is_some_and(squats) || self.may_await(image, &mut permits)
    }

    /// Whether the user may create this topic for a stream. The stream `QUEUE` of another virtual host needs the name `VHOST.QUEUE`.
    pub fn may_take_name(
        self,
        image: &Image,
        mut permits: impl FnMut(&str, Action, &str) -> bool,
    ) -> bool {
        let mut streams = self.future_owners(image).take(1);
        self.topic.starts_with(&format!("{}.", self.vhost))
            || streams.all(|(vhost, queue)| permits(vhost, Action::Configure, queue))
    }

    /// A queue that waits for the topic would get the messages of its future owner, and could pass them on as dead letters.
    fn may_await(
        self,
        image: &Image,
        permits: &mut impl FnMut(&str, Action, &str) -> bool,
    ) -> bool {
        self.future_owners(image)
            .all(|(vhost, queue)| permits(vhost, Action::Read, queue))
    }

    /// The streams that would create a topic of this name.
    fn future_owners(self, image: &Image) -> impl Iterator<Item = (&'a str, &'a str)> {
        let dots = self.topic.match_indices('.');
        dots.map(move |(dot, _)| (&self.topic[..dot], &self.topic[dot + 1..]))
            .filter(move |(vhost, _)| image.vhosts.contains_key(*vhost))
    }

    /// The virtual host and the name that permissions match.
    pub fn permission_name(self, image: &Image) -> (Arc<str>, Arc<str>) {
        if let Some(queue) = owner(image, self.topic) {
            return (Arc::clone(&queue.vhost), Arc::clone(&queue.name));
        }
        let rest = self.topic.strip_prefix(self.vhost);
        let is_own = rest.is_some_and(|rest| rest.starts_with('.'));
        let vhost = if is_own { self.vhost } else { DEFAULT_VHOST };
        (vhost.into(), self.topic.into())
    }
}

/// Whether a user may do something to a group. Without an authorizer, `permits` decides for the group's name in [`DEFAULT_VHOST`].
pub fn is_group_allowed(
    image: &Image,
    permissions: &Permissions,
    operation: Operation,
    group: &str,
    mut permits: impl FnMut(&str, Action, &str) -> bool,
) -> bool {
    let request = Request {
        operation,
        resource: ResourceType::Group,
        name: group,
    };
    decision::is_allowed(image, permissions, request, || {
        is_permitted(operation, |action| permits(DEFAULT_VHOST, action, group))
    })
}

/// Any permission allows an operation that only describes.
fn is_permitted(operation: Operation, mut permits: impl FnMut(Action) -> bool) -> bool {
    match action(operation) {
        Some(action) => permits(action),
        None => [Action::Read, Action::Write, Action::Configure]
            .into_iter()
            .any(permits),
    }
}

/// The permission that stands for an operation. `None` for one that only describes.
pub fn action(operation: Operation) -> Option<Action> {
    match operation {
        Operation::Describe | Operation::DescribeConfigs => None,
        Operation::Read => Some(Action::Read),
        Operation::Write => Some(Action::Write),
        _ => Some(Action::Configure),
    }
}

/// The topic of a stream, or the topic that feeds a queue.
pub fn behind<'a>(image: &'a Image, queue: &'a Queue) -> Option<&'a str> {
    match (queue.kind, queue.arguments.get(SOURCE_TOPIC)) {
        (QueueKind::Stream { topic, .. }, _) => Some(&image.topics.get(&topic)?.name),
        (_, Some(Value::String(source))) => Some(source),
        _ => None,
    }
}

/// The topic that `operation` on the queue also affects, if the user needs a separate right to it.
///
/// Without an authorizer, only a topic of another virtual host needs one, because it may be created after the queue's declaration.
pub fn reached<'a>(
    image: &'a Image,
    permissions: &Permissions,
    operation: Operation,
    queue: &'a Queue,
) -> Option<&'a str> {
    let has_effect = match (operation, queue.kind) {
        (Operation::Read, _) | (Operation::Write, QueueKind::Stream { .. }) => true,
        (Operation::Delete | Operation::AlterConfigs, QueueKind::Stream { owned, .. }) => owned,
        _ => false,
    };
    let topic = behind(image, queue).filter(|_| has_effect)?;
    let is_foreign = || {
        image.vhosts.len() > 1
            && owner(image, topic).is_some_and(|owner| owner.vhost != queue.vhost)
    };
    (permissions.origin.listener.checks_acls || is_foreign()).then_some(topic)
}

/// The stream that has made the topic for itself, the queue that retains in it, or the history of an exchange.
fn owner(image: &Image, topic: &str) -> Option<Arc<Queue>> {
    let id = *image.topic_names.get(topic)?;
    let owns = |queue: &Arc<Queue>| {
        queue.kind
            == QueueKind::Stream {
                topic: id,
                owned: true,
            }
    };
    let indexes = image.indexes();
    if retention::is_topic(id) {
        return indexes.queues.get(id.0.as_u64_pair().1).cloned();
    }
    if image.topics.get(&id)?.internal {
        let mut histories = image
            .vhosts
            .values()
            .flat_map(|vhost| vhost.histories.values());
        return histories.find(|history| owns(history)).cloned();
    }
    indexes.queues.streams_of(id).into_iter().find(owns)
}
