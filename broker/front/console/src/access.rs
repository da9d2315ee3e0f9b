//! The rights of a console user.
//!
//! Queues and exchanges go by RabbitMQ's permissions. Topics and groups go by their ACLs. Without an authorizer they go
//! by the permissions of the virtual host `/`, as they do for an AMQP client.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use broker_auth::{Login, Permissions};
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::access::{Action, Rights};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::topology::{SOURCE_TOPIC, retention};
use machine::value::Value;

use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Management,
    PolicyMaker,
    Monitoring,
    Administrator,
}

pub(crate) struct Access {
    image: Arc<Image>,
    login: Login,
    permissions: Permissions,
    /// By virtual host.
    rights: RefCell<BTreeMap<Arc<str>, Rights>>,
    queues_by_topic: OnceCell<BTreeMap<Arc<str>, Arc<Queue>>>,
}

impl Role {
    fn tag(self) -> &'static str {
        match self {
            Self::Management => "management",
            Self::PolicyMaker => "policymaker",
            Self::Monitoring => "monitoring",
            Self::Administrator => "administrator",
        }
    }
}

impl Access {
    pub(crate) fn new(image: Arc<Image>, login: Login, permissions: Permissions) -> Self {
        Self {
            image,
            login,
            permissions,
            rights: RefCell::default(),
            queues_by_topic: OnceCell::new(),
        }
    }

    /// Every user with a session has [`Role::Management`].
    pub(crate) fn is(&self, role: Role) -> bool {
        role == Role::Management
            || self.login.has_tag(role.tag())
            || self.login.has_tag(Role::Administrator.tag())
    }

    pub(crate) fn must_be(&self, role: Role) -> Result<()> {
        self.is(role).then_some(()).ok_or_else(|| {
            Problem::forbidden(format!(
                "this page needs a user with the tag {}",
                role.tag()
            ))
        })
    }

    pub(crate) fn enters(&self, vhost: &str) -> bool {
        self.is(Role::Administrator) || self.login.enters(&self.image, vhost)
    }

    pub(crate) fn sees(&self, object: Object<'_>) -> bool {
        self.may(Operation::Describe, object)
    }

    pub(crate) fn may(&self, operation: Operation, object: Object<'_>) -> bool {
        self.denied(operation, object).is_none()
    }

    pub(crate) fn check(&self, operation: Operation, object: Object<'_>) -> Result<()> {
        let Some(object) = self.denied(operation, object) else {
            return Ok(());
        };
        let (vhost, _) = self.permission_name(object);
        let needed = match action(operation) {
            _ if self.has_acls() && !object.kind.is_amqp() => {
                format!("an ACL for {operation:?} on the {object}")
            }
            Some(action) => {
                format!("the permission to {action} the {object} in the virtual host '{vhost}'")
            }
            None => format!("a permission for the {object} in the virtual host '{vhost}'"),
        };
        Err(Problem::forbidden(format!(
            "the user '{}' needs {needed}",
            self.login.name
        )))
    }

    /// The object on which the user lacks the right: `object` itself, or the topic behind a queue.
    fn denied<'a>(&'a self, operation: Operation, object: Object<'a>) -> Option<Object<'a>> {
        if !object.kind.is_amqp() {
            return (!self.allows_in_kafka(operation, object)).then_some(object);
        }
        let is_allowed = match action(operation) {
            Some(action) => self.allows(object.vhost, action, object.label()),
            None => self.enters(object.vhost),
        };
        if !is_allowed {
            return Some(object);
        }
        if object.kind != Kind::Queue || operation != Operation::Read || !self.has_acls() {
            return None;
        }
        let queue = self
            .image
            .vhosts
            .get(object.vhost)?
            .queues
            .get(object.name)?;
        self.denied(operation, Object::topic(topic_behind(&self.image, queue)?))
    }

    fn allows_in_kafka(&self, operation: Operation, object: Object<'_>) -> bool {
        // The admin API lets an administrator grant itself every ACL.
        if self.is(Role::Administrator) {
            return true;
        }
        // The brokers create their own topics on first use, with their own settings.
        if operation == Operation::Create && object.name.starts_with("__") {
            return false;
        }
        if self.has_acls() {
            let allows = |resource, name| {
                self.permissions
                    .allowed(&self.image, resource, name)
                    .contains(operation)
            };
            return match (object.kind, operation) {
                (Kind::Group, _) => allows(ResourceType::Group, object.name),
                (_, Operation::Create | Operation::Delete) => {
                    allows(ResourceType::Topic, object.name)
                        || allows(ResourceType::Cluster, CLUSTER)
                }
                _ => allows(ResourceType::Topic, object.name),
            };
        }
        // The brokers' own topics hold data of all virtual hosts.
        let is_internal = object.kind == Kind::Topic && object.name.starts_with("__");
        let (vhost, name) = self.permission_name(object);
        let allows = |action| !is_internal && self.allows(vhost, action, name);
        match action(operation) {
            Some(action) => allows(action),
            None => {
                self.is(Role::Monitoring)
                    || [Action::Read, Action::Write, Action::Configure]
                        .into_iter()
                        .any(allows)
            }
        }
    }

    /// The virtual host and the name that permissions match. A topic that holds the messages of a queue goes by that queue.
    fn permission_name<'a>(&'a self, object: Object<'a>) -> (&'a str, &'a str) {
        match object.kind {
            Kind::Queue | Kind::Exchange => (object.vhost, object.label()),
            Kind::Group => ("/", object.name),
            Kind::Topic => {
                let queue = self
                    .queues_by_topic
                    .get_or_init(|| queues_by_topic(&self.image))
                    .get(object.name);
                queue.map_or(("/", object.name), |queue| (&queue.vhost, &queue.name))
            }
        }
    }

    fn allows(&self, vhost: &str, action: Action, name: &str) -> bool {
        let Some((vhost, found)) = self.image.vhosts.get_key_value(vhost) else {
            return false;
        };
        let user = &self.login.name;
        let compile = || Rights::new(user, vhost, &found.granted(user), self.login.is_trusted());
        self.rights
            .borrow_mut()
            .entry(vhost.clone())
            .or_insert_with(compile)
            .allow(action, name)
    }

    fn has_acls(&self) -> bool {
        self.permissions.origin.listener.checks_acls
    }
}

/// The topic of a stream, or the topic that feeds a queue.
pub(crate) fn topic_behind<'a>(image: &'a Image, queue: &'a Queue) -> Option<&'a str> {
    match (queue.kind, queue.arguments.get(SOURCE_TOPIC)) {
        (QueueKind::Stream { topic, .. }, _) => Some(&image.topics.get(&topic)?.name),
        (_, Some(Value::String(source))) => Some(source),
        _ => None,
    }
}

/// The streams with topics of their own, and the queues that retain their messages.
fn queues_by_topic(image: &Image) -> BTreeMap<Arc<str>, Arc<Queue>> {
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values().chain(vhost.histories.values()));
    let with_topic = queues.filter_map(|queue| {
        let topic = match queue.kind {
            QueueKind::Stream { topic, owned } => owned.then_some(topic),
            _ => retention::topic_of(image, queue),
        };
        Some((image.topics.get(&topic?)?.name.clone(), queue.clone()))
    });
    with_topic.collect()
}

/// `None` for an operation that only describes.
fn action(operation: Operation) -> Option<Action> {
    match operation {
        Operation::Describe | Operation::DescribeConfigs => None,
        Operation::Read => Some(Action::Read),
        Operation::Write => Some(Action::Write),
        _ => Some(Action::Configure),
    }
}
