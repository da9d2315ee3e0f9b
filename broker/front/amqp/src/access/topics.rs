//! The topic behind a stream or a fed queue. The right to it comes on top of the permission for the queue or the exchange.

use broker_auth::topics::{self, Use};
use machine::access::acl::{Operation, ResourceType};
use machine::access::{Action, Rights};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::routing::Routed;

use super::{Denied, Resource};
use crate::topology::Client;

impl Client {
    pub(crate) fn may_consume(&self, queue: &Queue) -> Result<(), Denied> {
        self.may(Action::Read, Resource::Queue(&queue.name))?;
        self.may_read_topic(queue)
    }

    pub(crate) fn may_publish(&self, exchange: &str, routed: &Routed) -> Result<(), Denied> {
        self.may(Action::Write, Resource::Exchange(exchange))?;
        self.may_write_topics(routed)
    }

    pub(crate) fn may_read_topic(&self, queue: &Queue) -> Result<(), Denied> {
        self.may_reach_topic(Operation::Read, queue)
    }

    /// One denied stream refuses the whole publish.
    #[inline]
    pub(crate) fn may_write_topics(&self, routed: &Routed) -> Result<(), Denied> {
        let is_restricted = self.access.permissions.is_restricted();
        let later = routed.later.iter().flat_map(|later| &later.queues);
        let queues = routed.queues.iter().chain(later);
        // Without ACLs, a stream's own topic needs no further right.
        queues
            .filter(|queue| matches!(queue.kind, QueueKind::Stream { owned, .. } if is_restricted || !owned))
            .try_for_each(|queue| self.may_reach_topic(Operation::Write, queue))
    }

    /// Passes if `operation` on the queue has no effect on a topic.
    pub(crate) fn may_reach_topic(
        &self,
        operation: Operation,
        queue: &Queue,
    ) -> Result<(), Denied> {
        let image = self.front.metadata.image();
        let topic = topics::reached(&image, &self.access.permissions, operation, queue);
        topic.map_or(Ok(()), |topic| self.may_topic(operation, topic))
    }

    /// Without an authorizer, the permission to configure the stream covers its new topic.
    pub(crate) fn may_create_topic(&self, topic: &str) -> Result<(), Denied> {
        match self.access.permissions.origin.listener.checks_acls {
            true => self.may_topic(Operation::Create, topic),
            false => Ok(()),
        }
    }

    pub(crate) fn may_topic(&self, operation: Operation, topic: &str) -> Result<(), Denied> {
        let (access, image) = (&self.access, self.front.metadata.image());
        let asked = Use {
            operation,
            topic,
            vhost: &self.vhost,
        };
        let permits = |vhost: &str, action, name: &str| self.permits(&image, vhost, action, name);
        if asked.is_allowed(&image, &access.login, &access.permissions, permits) {
            return Ok(());
        }
        let action = topics::action(operation).unwrap_or(Action::Read);
        let what = format!("topic '{topic}'");
        if !access.permissions.origin.listener.checks_acls {
            return Err(self.denied(action, what));
        }
        let resource = format!("{:?}:{topic}", ResourceType::Topic);
        access
            .permissions
            .report_denial(&format!("{operation:?}"), &resource);
        Err(self.denial(action, what))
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
