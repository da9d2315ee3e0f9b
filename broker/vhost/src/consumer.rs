//! A consumer in any protocol: its checks, its attachment to a queue, and its settlements.

mod arguments;

use std::sync::Arc;

use amqp_wire::Table;
use broker_queue::{Attaching, ChannelId, ConsumeError, ConsumeRequest, Outcome, Receipt, Session};
use machine::access::Action;
use machine::metadata::image::Queue;

use super::access::Resource;
use super::metrics::Metrics;
use super::outage::Outage;
use super::topology::Client;
use super::{checks, reply_code, stream};

/// The operation that RabbitMQ's error text names when a quorum queue does not answer.
pub const CONSUMING: &str = "consuming from";

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("queue '{name}' in vhost '{vhost}' in exclusive use")]
    ExclusiveUse { name: Arc<str>, vhost: Arc<str> },
    #[error(transparent)]
    Argument(#[from] arguments::Invalid),
    #[error(transparent)]
    Outage(#[from] Outage),
}

/// The options of a consumer, as in `basic.consume`.
#[derive(Clone, Copy, Debug)]
pub struct Wanted<'a> {
    pub no_ack: bool,
    pub exclusive: bool,
    /// 0 is no limit.
    pub prefetch: u16,
    pub arguments: &'a Table,
}

/// Checks the rights and the arguments of a consumer, and begins to attach it to a queue of any type.
pub fn attach(
    client: &Client,
    session: &mut Session,
    channel: ChannelId,
    queue: &str,
    wanted: &Wanted<'_>,
) -> Result<(Arc<Queue>, Attaching), reply_code::Error> {
    client.may(Action::Read, Resource::Queue(queue))?;
    let request = request(client, channel, queue, wanted)?;
    let queue = request.queue.clone();
    client.may_read_topic(&queue)?;
    let attaching = match stream::selection(&request, wanted.arguments)? {
        Some(selection) => session.read(request, selection),
        None => session.attach(request),
    };
    Ok((queue, attaching))
}

/// Finds the queue and checks the arguments. The caller checks the rights, as [`attach`] does.
pub fn request(
    client: &Client,
    channel: ChannelId,
    queue: &str,
    wanted: &Wanted<'_>,
) -> Result<ConsumeRequest, reply_code::Error> {
    let queue = client.queue(queue)?;
    checks::check_acknowledges(&client.front, &queue, wanted.no_ack)?;
    arguments::check_type(&queue, wanted.arguments).map_err(Error::from)?;
    let priority = arguments::priority(&queue, wanted.arguments).map_err(Error::from)?;
    let timeout_ms = arguments::timeout_ms(&queue, wanted.arguments).map_err(Error::from)?;
    let config = &client.front.config;
    let timeout_ms = timeout_ms.or_else(|| config.consumer_timeout_of(&client.vhost(), &queue));
    Ok(ConsumeRequest {
        channel,
        queue,
        no_ack: wanted.no_ack,
        exclusive: wanted.exclusive,
        prefetch: wanted.prefetch,
        priority,
        timeout_ms,
    })
}

/// Why a host did not attach a consumer.
pub fn refused(queue: &Queue, error: &ConsumeError) -> Error {
    match error {
        ConsumeError::ExclusiveUse(name) => Error::ExclusiveUse {
            name: name.clone(),
            vhost: queue.vhost.clone(),
        },
        ConsumeError::Queue(error) => Outage::of(queue, CONSUMING, error).into(),
    }
}

/// Settles deliveries for a client, and counts them.
pub fn settle(
    session: &mut Session,
    receipts: impl ExactSizeIterator<Item = Receipt>,
    outcome: Outcome,
    metrics: &Metrics,
) {
    let counter = match outcome {
        Outcome::Ack => &metrics.messages_acknowledged,
        Outcome::Requeue | Outcome::Fail => &metrics.messages_requeued,
        Outcome::Reject => &metrics.messages_rejected,
    };
    counter.inc_by(receipts.len() as u64);
    match outcome {
        Outcome::Requeue => session.requeue(receipts),
        outcome => session.settle(receipts, outcome),
    }
}
