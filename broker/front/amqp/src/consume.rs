//! Consumers of a channel: attach, deliver, settle.

mod arguments;

use std::sync::Arc;

use amqp_wire::method::basic;
use amqp_wire::session::Session as Wire;
use amqp_wire::{Properties, Value, content};
use broker_queue::{
    ConsumeError, ConsumeRequest, Consumer, Delivery, Head, Outcome, Receipt, Session,
};
use broker_queue_store::values;
use bytes::Bytes;
use machine::metadata::image::Queue;
use uuid::Uuid;

use super::channel::{Channel, Mode, Tag, Terms};
use super::metrics::{Metrics, Sent};
use super::outage::Outage;
use super::topology::Client;
use super::transaction::Transaction;
use super::unacked::Unacked;
use super::{reply_code, topology};

/// Deliveries that a channel with a window of its own may hold back, over all its consumers.
const HELD_MAX: usize = 20_000;

/// What RabbitMQ says it was doing when a quorum queue did not answer.
pub(super) const CONSUMING: &str = "consuming from";

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("attempt to reuse consumer tag '{0}'")]
    TagInUse(String),
    #[error("number of consumers has reached the limit of {0} of a connection")]
    TooManyConsumers(usize),
    #[error("queue '{name}' in vhost '{vhost}' in exclusive use")]
    ExclusiveUse { name: Arc<str>, vhost: Arc<str> },
    #[error(transparent)]
    Argument(#[from] arguments::Invalid),
    #[error("reply consumer cannot acknowledge")]
    ReplyConsumerAcks,
    #[error("reply consumer already set")]
    ReplyConsumerSet,
    #[error("prefetch_size!=0 ({0})")]
    PrefetchSize(u32),
    #[error("requeue=false")]
    RecoverWithoutRequeue,
    #[error(
        "delivery acknowledgement on channel {channel} timed out. Timeout value used: {after_ms} ms. This timeout value can be configured, see consumers doc guide to learn more"
    )]
    TimedOut { channel: u16, after_ms: u64 },
    #[error("more than {0} deliveries wait for room in the channel's prefetch window")]
    HeldTooMany(usize),
    #[error(transparent)]
    Outage(#[from] Outage),
}

/// What a consumer is called, and how it is attached to its queue.
pub(super) fn request(
    client: &Client,
    channel: &Channel,
    queue: &str,
    consume: &basic::Consume,
) -> Result<(Tag, ConsumeRequest), reply_code::Error> {
    let tag = tag(channel, consume)?;
    let queue = client.queue(queue)?;
    crate::checks::check_acknowledges(&client.front, &queue, consume.no_ack)?;
    arguments::check_type(&queue, &consume.arguments).map_err(Error::from)?;
    let priority = arguments::priority(&queue, &consume.arguments).map_err(Error::from)?;
    let timeout_ms = arguments::timeout_ms(&queue, &consume.arguments).map_err(Error::from)?;
    let config = &client.front.config;
    let timeout_ms = timeout_ms.or_else(|| config.consumer_timeout_of(&client.vhost(), &queue));
    let request = ConsumeRequest {
        channel: channel.id,
        queue,
        no_ack: consume.no_ack,
        exclusive: consume.exclusive,
        prefetch: limit(channel.prefetch, channel.window),
        priority,
        timeout_ms,
    };
    let terms = Terms {
        queue: request.queue.name.clone(),
        exclusive: consume.exclusive,
        prefetch: request.prefetch,
        arguments: values::from_wire(&consume.arguments),
    };
    let known = Tag {
        tag,
        queue: request.queue.clone(),
        no_ack: consume.no_ack,
        prefetch: channel.prefetch,
        cancel: None,
        ended: None,
        terms: Arc::new(terms),
    };
    Ok((known, request))
}

/// The consumer's tag: the client's, or a new one.
pub(super) fn tag(channel: &Channel, consume: &basic::Consume) -> Result<Arc<str>, Error> {
    let tag: Arc<str> = match consume.consumer_tag.as_str() {
        "" => format!("amq.ctag-{}", Uuid::new_v4().simple()).into(),
        tag => tag.into(),
    };
    if channel.consumer_by_tag(&tag).is_some() {
        return Err(Error::TagInUse(tag.to_string()));
    }
    Ok(tag)
}

/// Why a host did not attach a consumer.
pub(super) fn refused(queue: &Queue, error: &ConsumeError) -> Error {
    match error {
        ConsumeError::ExclusiveUse(name) => Error::ExclusiveUse {
            name: name.clone(),
            vhost: queue.vhost.clone(),
        },
        ConsumeError::Queue(error) => Outage::of(queue, CONSUMING, error).into(),
    }
}

/// How much a consumer may hold of its queue, by its own prefetch and the channel's window; 0 = no limit.
fn limit(prefetch: u16, window: u16) -> u16 {
    match (prefetch, window) {
        (0, limit) | (limit, 0) => limit,
        (prefetch, window) => prefetch.min(window),
    }
}

/// Changes how much is delivered ahead: to later consumers, or to all of the channel together.
pub(super) fn qos(
    session: &mut Session,
    channel: &mut Channel,
    qos: &basic::Qos,
) -> Result<(), Error> {
    if qos.prefetch_size != 0 {
        return Err(Error::PrefetchSize(qos.prefetch_size));
    }
    if qos.global {
        channel.window = qos.prefetch_count;
        for (consumer, known) in &channel.consumers {
            session.limit(*consumer, limit(known.prefetch, channel.window));
        }
    } else {
        channel.prefetch = qos.prefetch_count;
    }
    Ok(())
}

/// Sends a delivery, or keeps it until the channel's window has room.
#[inline]
pub(super) fn deliver(
    wire: &mut Wire,
    number: u16,
    channel: &mut Channel,
    consumer: Consumer,
    delivery: Delivery,
    sent: &mut Sent,
) -> Result<(), Error> {
    let Some(known) = channel.consumers.get(&consumer) else {
        return Ok(());
    };
    let room = channel.held.is_empty() && channel.has_room();
    if !known.no_ack && !room {
        if channel.held.len() >= HELD_MAX {
            return Err(Error::HeldTooMany(HELD_MAX));
        }
        channel.held.push_back((consumer, delivery));
        return Ok(());
    }
    let unacked = &mut channel.unacked;
    send(wire, number, unacked, known, &delivery, sent);
    Ok(())
}

/// Sends what was held back and has room now.
pub(super) fn deliver_held(wire: &mut Wire, number: u16, channel: &mut Channel, metrics: &Metrics) {
    let mut sent = Sent::default();
    while channel.has_room()
        && let Some((consumer, delivery)) = channel.held.pop_front()
    {
        if let Some(known) = channel.consumers.get(&consumer) {
            let unacked = &mut channel.unacked;
            send(wire, number, unacked, known, &delivery, &mut sent);
        }
    }
    metrics.delivered(sent);
}

/// Takes out what is held back for a consumer that is being cancelled: it was never sent.
pub(super) fn give_back_held(session: &mut Session, channel: &mut Channel, consumer: Consumer) {
    let held = std::mem::take(&mut channel.held);
    let (back, kept): (Vec<_>, Vec<_>) = held.into_iter().partition(|(of, _)| *of == consumer);
    channel.held = kept.into();
    let receipts = back.into_iter().map(|(_, delivery)| delivery.receipt);
    session.settle(receipts, Outcome::Requeue);
}

#[inline]
fn send(
    wire: &mut Wire,
    number: u16,
    unacked: &mut Unacked,
    known: &Tag,
    delivery: &Delivery,
    sent: &mut Sent,
) {
    let delivery_tag = if known.no_ack {
        unacked.next_tag()
    } else {
        unacked.wait(delivery.receipt)
    };
    let (head, body) = delivery.message.open();
    let method = content::Deliver {
        consumer_tag: &known.tag,
        delivery_tag,
        redelivered: delivery.redelivered,
        exchange: head.exchange(),
        routing_key: head.routing_key(),
    };
    let changed = changed_properties(delivery, &head);
    let properties = changed.as_deref().unwrap_or(head.properties);
    wire.send_content(number, &method, properties, body);
    sent.count(known.no_ack, delivery.redelivered);
}

/// `basic.get-ok` for a delivery.
pub(super) fn send_got(
    wire: &mut Wire,
    number: u16,
    channel: &mut Channel,
    no_ack: bool,
    delivery: &Delivery,
    left: u64,
) {
    let delivery_tag = if no_ack {
        channel.unacked.next_tag()
    } else {
        channel.unacked.wait_got(delivery.receipt)
    };
    let (head, body) = delivery.message.open();
    let method = basic::GetOk {
        delivery_tag,
        redelivered: delivery.redelivered,
        exchange: head.exchange().into(),
        routing_key: head.routing_key().into(),
        message_count: u32::try_from(left).unwrap_or(u32::MAX),
    };
    let changed = changed_properties(delivery, &head);
    let properties = changed.as_deref().unwrap_or(head.properties);
    wire.send_content(number, &method, properties, body);
}

/// What a message is handed out with.
pub(super) fn properties(delivery: &Delivery) -> Properties {
    with_added_headers(delivery).unwrap_or_default()
}

/// `None` when they go out as they came.
#[inline]
fn changed_properties(delivery: &Delivery, head: &Head<'_>) -> Option<Bytes> {
    if !head.has_died() && delivery.delivery_count == 0 && delivery.acquired_count == 0 {
        return None;
    }
    with_added_headers(delivery).map(|properties| properties.to_bytes())
}

/// Its properties with what the broker has to say.
fn with_added_headers(delivery: &Delivery) -> Option<Properties> {
    let message = delivery.message.unpack();
    let counts = [
        ("x-delivery-count", delivery.delivery_count),
        ("x-acquired-count", delivery.acquired_count),
    ];
    // They were checked when the message was published.
    let mut properties = Properties::parse(message.properties.clone()).ok()?;
    if let Some(deaths) = &message.deaths {
        let headers = properties.headers.get_or_insert_default();
        for (name, value) in deaths.headers() {
            headers.set(&name, values::value_to_wire(&value));
        }
        properties.expiration = None;
    }
    for (name, count) in counts {
        if count > 0 {
            let headers = properties.headers.get_or_insert_default();
            headers.set(name, Value::I64(count.into()));
        }
    }
    Some(properties)
}

/// Carries out an ack, nack or reject, now or at commit.
pub(super) fn settle(
    session: &mut Session,
    channel: &mut Channel,
    taken: Vec<(u64, Receipt)>,
    outcome: Outcome,
    metrics: &Metrics,
) {
    if let Mode::Transaction(transaction) = &mut channel.mode {
        transaction.settles.push((taken, outcome));
        return;
    }
    settle_now(session, taken, outcome, metrics);
}

/// The settlements of a committed transaction.
pub(super) fn settle_committed(
    session: &mut Session,
    transaction: &mut Transaction,
    metrics: &Metrics,
) {
    for (taken, outcome) in std::mem::take(&mut transaction.settles) {
        settle_now(session, taken, outcome, metrics);
    }
}

fn settle_now(
    session: &mut Session,
    taken: Vec<(u64, Receipt)>,
    outcome: Outcome,
    metrics: &Metrics,
) {
    let counter = match outcome {
        Outcome::Ack => &metrics.messages_acknowledged,
        Outcome::Requeue | Outcome::Fail => &metrics.messages_requeued,
        Outcome::Reject => &metrics.messages_rejected,
    };
    counter.inc_by(taken.len() as u64);
    let receipts = taken.into_iter().map(|(_, receipt)| receipt);
    match outcome {
        Outcome::Requeue => session.requeue(receipts),
        outcome => session.settle(receipts, outcome),
    }
}

/// `basic.recover`: everything unacknowledged goes back to its queue.
pub(super) fn recover(
    session: &mut Session,
    channel: &mut Channel,
    requeue: bool,
    metrics: &Metrics,
) -> Result<(), Error> {
    if !requeue {
        return Err(Error::RecoverWithoutRequeue);
    }
    let taken = channel.unacked.take_all();
    settle_now(session, taken, Outcome::Requeue, metrics);
    Ok(())
}

/// The queue that a name in a method stands for: the `last` one declared on the channel if empty.
pub(super) fn named(
    last: Option<&str>,
    name: &amqp_wire::ShortStr,
) -> Result<String, topology::Error> {
    if !name.is_empty() {
        return Ok(topology::name(name));
    }
    last.map(str::to_owned)
        .ok_or(topology::Error::NoQueueDeclared)
}
