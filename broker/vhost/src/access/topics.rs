//! The topic behind a stream or a fed queue. The right to it comes on top of the permission for the queue or the exchange.

use broker_auth::Rights;
use broker_auth::topics::{self, Use};
use machine::access::Action;
use machine::access::acl::{Operation, ResourceType};
use machine::metadata::command::Command;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::routing::{Routed, checks};

use super::{Denied, Resource};
use crate::topology::Client;

impl Client {
    pub fn may_consume(&self, queue: &Queue) -> Result<(), Denied> {
        self.may(Action::Read, Resource::Queue(&queue.name))?;
        self.may_read_topic(queue)
    }

    pub fn may_publish(&self, exchange: &str, routed: &Routed) -> Result<(), Denied> {
        self.may(Action::Write, Resource::Exchange(exchange))?;
        self.may_write_topics(routed)
    }

    pub fn may_read_topic(&self, queue: &Queue) -> Result<(), Denied> {
        self.may_reach_topic(Operation::Read, queue)
    }

    /// One denied stream refuses the whole publish.
    #[inline]
    pub fn may_write_topics(&self, routed: &Routed) -> Result<(), Denied> {
        let is_restricted = self.access.permissions.is_restricted();
        let later = routed.later.iter().flat_map(|later| &later.queues);
        let queues = routed.queues.iter().chain(later);
        // Without ACLs, a stream's own topic needs no further right.
        queues
            .filter(|queue| matches!(queue.kind, QueueKind::Stream { owned, .. } if is_restricted || !owned))
            .try_for_each(|queue| self.may_reach_topic(Operation::Write, queue))
    }

    /// Passes if `operation` on the queue has no effect on a topic.
    pub fn may_reach_topic(&self, operation: Operation, queue: &Queue) -> Result<(), Denied> {
        let image = self.front.metadata.image();
        let topic = topics::reached(&image, &self.access.permissions, operation, queue);
        topic.map_or(Ok(()), |topic| self.may_topic(operation, topic))
    }

    /// Without an authorizer, the permission to configure the stream covers a new topic whose name no other virtual host needs.
    pub fn may_create_topic(&self, topic: &str) -> Result<(), Denied> {
        if self.access.permissions.origin.listener.checks_acls {
            return self.may_topic(Operation::Create, topic);
        }
        let image = self.front.metadata.image();
        let permits = |vhost: &str, action, name: &str| self.permits(&image, vhost, action, name);
        match self
            .topic_use(Operation::Create, topic)
            .may_take_name(&image, permits)
        {
            true => Ok(()),
            false => Err(self.denied_by_name(Action::Configure, topic)),
        }
    }

    pub fn may_feed_from(&self, topic: &str) -> Result<(), Denied> {
        self.may_topic(Operation::Read, topic)?;
        let image = self.front.metadata.image();
        let permits = |vhost: &str, action, name: &str| self.permits(&image, vhost, action, name);
        let checks_acls = self.access.permissions.origin.listener.checks_acls;
        match checks_acls
            || self
                .topic_use(Operation::Read, topic)
                .may_feed(&image, permits)
        {
            true => Ok(()),
            false => Err(self.denied_by_name(Action::Read, topic)),
        }
    }

    /// A check tells publishers of its subject's schemas, and bounds the versions that the subject may get.
    pub fn may_attach_check(&self, command: &Command) -> Result<(), Denied> {
        let (Command::DeclareQueue {
            name, arguments, ..
        }
        | Command::DeclareFedQueue {
            name, arguments, ..
        }
        | Command::DeclareStream {
            name, arguments, ..
        }
        | Command::DeclareExchange {
            name, arguments, ..
        }) = command
        else {
            return Ok(());
        };
        let is_guarded = self.access.permissions.origin.listener.checks_acls
            && !self.access.login().has_tag("administrator");
        let topic = checks::guarding_topic(name, arguments).filter(|_| is_guarded);
        topic.map_or(Ok(()), |topic| self.may_topic(Operation::Describe, &topic))
    }

    fn topic_use<'a>(&'a self, operation: Operation, topic: &'a str) -> Use<'a> {
        Use {
            operation,
            topic,
            vhost: &self.vhost,
        }
    }

    fn denied_by_name(&self, action: Action, topic: &str) -> Denied {
        let mut denied = self.denied(action, format!("topic '{topic}'"));
        "; a topic VHOST.QUEUE needs the permission for QUEUE in VHOST"
            .clone_into(&mut denied.advice);
        denied
    }

    pub fn may_topic(&self, operation: Operation, topic: &str) -> Result<(), Denied> {
        let (access, image) = (&self.access, self.front.metadata.image());
        let asked = self.topic_use(operation, topic);
        let permits = |vhost: &str, action, name: &str| self.permits(&image, vhost, action, name);
        if asked.is_allowed(&image, &access.login(), &access.permissions, permits) {
            return Ok(());
        }
        let action = topics::action(operation).unwrap_or(Action::Read);
        let what = format!("topic '{topic}'");
        if !access.permissions.origin.listener.checks_acls {
            let (vhost, name) = asked.permission_name(&image);
            if self.permits(&image, &vhost, action, &name) && !topic.starts_with("__") {
                return Err(self.denied_by_name(Action::Read, topic));
            }
            let mut denied = self.denied(action, what);
            if (&vhost, &*name) != (&self.vhost, topic) {
                denied.advice = format!("; the permission for '{name}' in vhost '{vhost}' decides");
            }
            return Err(denied);
        }
        let resource = format!("{:?}:{topic}", ResourceType::Topic);
        access
            .permissions
            .report_denial(&format!("{operation:?}"), &resource);
        let mut denied = self.denial(action, what);
        denied.advice = format!("; it needs the ACL {operation:?} on that Kafka topic");
        Err(denied)
    }

    /// In any virtual host.
    fn permits(&self, image: &Image, vhost: &str, action: Action, name: &str) -> bool {
        let ask = |rights: &mut Rights| rights.allow(action, name);
        let Some(found) = image.vhosts.get(vhost) else {
            return false;
        };
        match vhost == &*self.vhost {
            true => self.access.ask(vhost, found, ask),
            false => self.access.ask_elsewhere(vhost, found, ask),
        }
    }
}
