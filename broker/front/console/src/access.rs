//! The rights of a console user.
//!
//! Queues and exchanges go by RabbitMQ's permissions. Topics and groups go by their ACLs. Without an authorizer they go
//! by the permissions of the virtual host `/`, as they do for an AMQP client.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) use broker_auth::topics::behind as topic_behind;
use broker_auth::topics::{self, DEFAULT_VHOST, Use, action};
use broker_auth::{Login, Permissions, Rights};
use machine::access::Action;
use machine::access::acl::Operation;
use machine::metadata::image::Image;
use machine::metadata::registry::name::topic_of;
use machine::metadata::security::Need;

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
    /// What the request has needed so far.
    needs: RefCell<Vec<Need>>,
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
            needs: RefCell::default(),
        }
    }

    /// The rights of a session, and all that [`Self::check`] has passed. A job that the request starts goes on needing them.
    pub(crate) fn needs(&self) -> Vec<Need> {
        let roles = [
            Role::Management,
            Role::PolicyMaker,
            Role::Monitoring,
            Role::Administrator,
        ];
        let mut needs = vec![Need::Tag(roles.map(|role| role.tag().to_owned()).into())];
        needs.extend_from_slice(&self.needs.borrow());
        needs
    }

    /// Whether the user may write to every queue of the virtual host. It counts as a check.
    pub(crate) fn writes_every_queue(&self, vhost: &str) -> bool {
        let Some(found) = self.image.vhosts.get(vhost) else {
            return false;
        };
        self.needs.borrow_mut().push(Need::EveryQueue {
            action: Action::Write,
            vhost: vhost.to_owned(),
            next_queue_id: self.image.next_queue_id,
        });
        let mut names = found.queues.keys();
        names.all(|name| self.may(Operation::Write, Object::queue(vhost, name)))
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

    /// The subjects that the registry shows this user. `None` stands for all.
    pub(crate) fn subjects(&self) -> Option<BTreeSet<String>> {
        (self.has_acls() && !self.is(Role::Administrator)).then(|| {
            let all = self.image.registry.subjects.keys();
            let seen = all.filter(|subject| self.sees(Object::topic(topic_of(subject))));
            seen.map(ToString::to_string).collect()
        })
    }

    /// Refuses a subject that [`Self::subjects`] leaves out, also one that does not exist.
    pub(crate) fn check_subject(&self, subject: &str) -> Result<()> {
        if !self.has_acls() {
            return Ok(());
        }
        self.check(Operation::Describe, Object::topic(topic_of(subject)))
    }

    pub(crate) fn may(&self, operation: Operation, object: Object<'_>) -> bool {
        self.denied(operation, object).is_none()
    }

    pub(crate) fn check(&self, operation: Operation, object: Object<'_>) -> Result<()> {
        let Some(object) = self.denied(operation, object) else {
            self.note_need(operation, object);
            return Ok(());
        };
        let vhost = match object.kind {
            Kind::Queue | Kind::Exchange => object.vhost.into(),
            Kind::Group => DEFAULT_VHOST.into(),
            Kind::Topic => topic_use(operation, object).permission_name(&self.image).0,
        };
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

    /// As [`Self::may`] for reading or writing an exchange, together with its topic permission for `key`.
    pub(crate) fn may_by_key(&self, operation: Operation, exchange: Object<'_>, key: &str) -> bool {
        let allows_key = |action| {
            self.ask(exchange.vhost, |rights| {
                rights.allow_topic(action, exchange.name, key)
            })
        };
        self.may(operation, exchange) && action(operation).is_some_and(allows_key)
    }

    pub(crate) fn check_by_key(
        &self,
        operation: Operation,
        exchange: Object<'_>,
        key: &str,
    ) -> Result<()> {
        self.check(operation, exchange)?;
        if self.may_by_key(operation, exchange, key) {
            return Ok(());
        }
        Err(Problem::forbidden(format!(
            "the user '{}' needs the topic permission to {} the key '{key}' of the {exchange} in the virtual host '{}'",
            self.login.name,
            action(operation).unwrap_or(Action::Read),
            exchange.vhost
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
        self.denied(operation, self.topic_reached(operation, object)?)
    }

    /// The topic behind a queue, if it needs a right of its own.
    fn topic_reached(&self, operation: Operation, object: Object<'_>) -> Option<Object<'_>> {
        if object.kind != Kind::Queue {
            return None;
        }
        let queue = self
            .image
            .vhosts
            .get(object.vhost)?
            .queues
            .get(object.name)?;
        topics::reached(&self.image, &self.permissions, operation, queue).map(Object::topic)
    }

    fn note_need(&self, operation: Operation, object: Object<'_>) {
        let Some(action) = action(operation) else {
            return;
        };
        let need = match object.kind {
            Kind::Queue | Kind::Exchange => Need::Permission {
                action,
                vhost: object.vhost.to_owned(),
                name: object.label().to_owned(),
            },
            _ if self.is(Role::Administrator) => {
                Need::Tag(vec![Role::Administrator.tag().to_owned()])
            }
            Kind::Topic => Need::Topic {
                operation,
                topic: object.name.to_owned(),
                vhost: DEFAULT_VHOST.to_owned(),
            },
            Kind::Group => Need::Group {
                operation,
                group: object.name.to_owned(),
            },
        };
        self.needs.borrow_mut().push(need);
        if let Some(topic) = self.topic_reached(operation, object) {
            self.note_need(operation, topic);
        }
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
        if action(operation).is_none() && self.is(Role::Monitoring) && !self.has_acls() {
            return true;
        }
        let permits = |vhost: &str, action, name: &str| self.allows(vhost, action, name);
        if object.kind == Kind::Topic {
            return topic_use(operation, object).is_allowed(
                &self.image,
                &self.login,
                &self.permissions,
                permits,
            );
        }
        topics::is_group_allowed(
            &self.image,
            &self.permissions,
            operation,
            object.name,
            permits,
        )
    }

    fn allows(&self, vhost: &str, action: Action, name: &str) -> bool {
        self.ask(vhost, |rights| rights.allow(action, name))
    }

    fn ask(&self, vhost: &str, ask: impl FnOnce(&mut Rights) -> bool) -> bool {
        let Some((vhost, found)) = self.image.vhosts.get_key_value(vhost) else {
            return false;
        };
        let compile = || Rights::new(&self.login, vhost, &found.granted(&self.login.name));
        let mut rights = self.rights.borrow_mut();
        ask(rights.entry(vhost.clone()).or_insert_with(compile))
    }

    fn has_acls(&self) -> bool {
        self.permissions.origin.listener.checks_acls
    }
}

fn topic_use(operation: Operation, topic: Object<'_>) -> Use<'_> {
    Use {
        operation,
        topic: topic.name,
        vhost: DEFAULT_VHOST,
    }
}
