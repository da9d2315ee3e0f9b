//! Consumers of a channel: attach, deliver, settle.

use std::sync::Arc;

use amqp_wire::content;
use amqp_wire::method::basic;
use broker_queue::{ConsumeRequest, Consumer, Delivery, Outcome, Receipt, Session};
use broker_queue_store::values;
use broker_vhost::consumer;
use broker_vhost::delivery::changed_properties;
use broker_vhost::metrics::{Metrics, Sent};
use broker_vhost::topology::{self, Client};
use uuid::Uuid;

use super::channel::{Channel, Mode, Tag, Terms};
use super::reply_code;
use super::transaction::Transaction;
use super::unacked::Unacked;
use super::wire::Wire;

/// Deliveries that a channel with a window of its own may hold back, over all its consumers.
const HELD_MAX: usize = 20_000;

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("attempt to reuse consumer tag '{0}'")]
    TagInUse(String),
    #[error("number of consumers has reached the limit of {0} of a connection")]
    TooManyConsumers(usize),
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
}

/// What a consumer is called, and how it is attached to its queue.
pub(super) fn request(
    client: &Client,
    channel: &Channel,
    queue: &str,
    consume: &basic::Consume,
) -> Result<(Tag, ConsumeRequest), reply_code::Error> {
    let tag = tag(channel, consume)?;
    let wanted = consumer::Wanted {
        no_ack: consume.no_ack,
        exclusive: consume.exclusive,
        prefetch: limit(channel.prefetch, channel.window),
        arguments: &consume.arguments,
    };
    let request = consumer::request(client, channel.id, queue, &wanted)?;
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
    wire.send_message(number, &method, properties, body, || delivery.shared_body());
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
    wire.send_message(number, &method, properties, body, || delivery.shared_body());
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
    let receipts = taken.into_iter().map(|(_, receipt)| receipt);
    consumer::settle(session, receipts, outcome, metrics);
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
