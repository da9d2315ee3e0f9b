//! The topic behind a stream or a fed queue. With an authorizer its ACLs hold for AMQP as they do for Kafka, on top of the
//! permission for the queue or the exchange.

use machine::access::Action;
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::SOURCE_TOPIC;
use machine::routing::Routed;
use machine::value::Value;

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
        match queue.arguments.get(SOURCE_TOPIC) {
            Some(Value::String(source)) => self.may_by_acl(Operation::Read, source),
            _ => self.may_use_stream(Operation::Read, queue),
        }
    }

    /// One denied stream refuses the whole publish.
    #[inline]
    pub(crate) fn may_write_topics(&self, routed: &Routed) -> Result<(), Denied> {
        if !self.access.permissions.is_restricted() {
            return Ok(());
        }
        let later = routed.later.iter().flat_map(|later| &later.queues);
        routed
            .queues
            .iter()
            .chain(later)
            .try_for_each(|queue| self.may_use_stream(Operation::Write, queue))
    }

    /// Passes for a queue that is no stream.
    pub(crate) fn may_use_stream(&self, operation: Operation, queue: &Queue) -> Result<(), Denied> {
        let QueueKind::Stream { topic, .. } = queue.kind else {
            return Ok(());
        };
        match self.front.metadata.image().topics.get(&topic) {
            Some(topic) => self.may_by_acl(operation, &topic.name),
            None => Ok(()),
        }
    }

    /// `Create` and `Delete` on the cluster cover every topic, as in Kafka.
    pub(crate) fn may_by_acl(&self, operation: Operation, topic: &str) -> Result<(), Denied> {
        let (permissions, image) = (&self.access.permissions, self.front.metadata.image());
        let action = match operation {
            Operation::Read => Action::Read,
            Operation::Write => Action::Write,
            _ => Action::Configure,
        };
        let by_cluster = action == Action::Configure
            && permissions
                .allowed(&image, ResourceType::Cluster, CLUSTER)
                .contains(operation);
        if by_cluster || permissions.check(&image, operation, ResourceType::Topic, topic) {
            return Ok(());
        }
        Err(self.denial(action, format!("topic '{topic}'")))
    }
}
