//! One connection's use of queues: what it sends ([`Session`]) and what it hears ([`Events`]).
//!
//! Requests gather per host until [`Session::flush`]; order is kept per host, so per channel and queue.
//! A front reads what its socket has, calls `publish`, `settle` … for all of it, then `flush`es once.

mod attached;
mod calls;
mod credit;
mod drains;
mod events;
mod gathered;
mod modifying;
mod packing;
mod publishes;
mod reading;
mod requeues;
mod shared;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use broker_runtime::clock::now;
use bytes::Bytes;
use machine::metadata::image::Queue;
use machine::routing::{Later, Routed};
use parking_lot::Mutex;

use super::Error;
use super::dead_letter::{self, Copies, Publish};
use super::inflight::Inflight;
use super::links::{Batch, Links};
use super::mailbox::Mailbox;
use super::mailbox::charge::Charge;
use super::message::Message;
use super::pack::{Head, Packed};
pub use super::protocol::Outcome;
use super::protocol::{Delivered, Op, Refusal, Request, Response, Resume};
use attached::Attached;
pub use calls::{Attaching, Caller};
pub use credit::UNSETTLED_MAX;
pub use events::Events;
use gathered::Gathered;
pub use modifying::{Annotation, AnnotationsTooLarge};
use packing::Packing;
use publishes::{Open, Publishes};
pub(super) use shared::Shared;

/// Settlements for which room is made before it is known that they are of one consumer.
const SETTLED_AHEAD: usize = 255;

/// A channel over the life of its session; a channel number opened again gets another id, so nothing
/// late from the closed one can reach it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ChannelId(u32);

/// A consumer (or the unacknowledged `basic.get`s of a channel on one queue) of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Consumer(u32);

/// Names a delivery that waits for its settlement. A front keeps it by delivery tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Receipt {
    pub consumer: Consumer,
    pub position: u64,
}

#[derive(Clone, Debug)]
pub struct Delivery {
    pub receipt: Receipt,
    pub message: Packed,
    pub redelivered: bool,
    /// For the `x-delivery-count` header: 0 = leave it out.
    pub delivery_count: u32,
    /// For the `x-acquired-count` header: 0 = leave it out.
    pub acquired_count: u32,
    /// With the last of those that came together, and with each large one: they count in the memory of the queues until those are written.
    share: Option<Arc<Charge>>,
}

impl Delivery {
    /// The body, without a copy. It counts in the memory of the queues as long as the delivery would.
    pub fn shared_body(&self) -> Bytes {
        struct Body(Delivery);
        impl AsRef<[u8]> for Body {
            fn as_ref(&self) -> &[u8] {
                self.0.message.split().1
            }
        }
        Bytes::from_owner(Body(self.clone()))
    }
}

#[derive(Clone, Debug)]
pub struct ConsumeRequest {
    pub channel: ChannelId,
    pub queue: Arc<Queue>,
    /// Settled by the session itself once the front has written it to the socket.
    pub no_ack: bool,
    pub exclusive: bool,
    /// `basic.qos` of the channel; 0 = no limit. Ignored with `no_ack`.
    pub prefetch: u16,
    /// `x-priority`.
    pub priority: i32,
    /// `x-consumer-timeout`, of a quorum queue: milliseconds for which it may keep a delivery, 0 = as long as it
    /// likes. `None`: what the queue says.
    pub timeout_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConsumeError {
    /// RabbitMQ's 403: an exclusive consumer is there, or an exclusive one came second.
    #[error("queue '{0}' in exclusive use")]
    ExclusiveUse(Arc<str>),
    #[error(transparent)]
    Queue(#[from] Error),
}

/// Outcome of one publish, by the sequence number that the front gave it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Confirm {
    pub seq: u64,
    pub ack: bool,
}

#[derive(Clone, Debug)]
pub enum Event {
    Confirmed {
        channel: ChannelId,
        confirms: Vec<Confirm>,
    },
    Delivered {
        channel: ChannelId,
        consumer: Consumer,
        deliveries: Vec<Delivery>,
    },
    /// The consumer's last event: after [`Session::cancel`] (`by_client`: send cancel-ok), or because its
    /// queue was deleted or lost (send `basic.cancel`).
    Cancelled {
        channel: ChannelId,
        consumer: Consumer,
        by_client: bool,
    },
    /// The consumer's last event: it has kept a delivery for longer than it may, in milliseconds. What was
    /// late is back in its queue.
    TimedOut {
        channel: ChannelId,
        consumer: Consumer,
        after_ms: u64,
    },
    /// Only for consumers with link credit, and after [`Session::explain_refusals`].
    Notice { channel: ChannelId, notice: Notice },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The answer to an echo or a drain, behind the deliveries that came before it.
    Credit {
        consumer: Consumer,
        /// The consumer's deliveries, and the credit that has lapsed in drains.
        count: u64,
        /// Ready messages. Of a stream, the offsets up to its end.
        available: u64,
        drained: bool,
    },
    /// Whether the consumer is the single active one of its queue: after the attach, and at each change.
    Active { consumer: Consumer, is_active: bool },
    /// The first refusal of a publish. It comes before the publish's [`Confirm`].
    Refused {
        seq: u64,
        /// `None` if the publish had several queues, and none of them has named itself.
        queue: Option<Arc<str>>,
        reason: Refusal,
    },
}

/// The sending half. Everything but `consume`, `get`, `purge`, `stats` and `capacity` returns at once.
pub struct Session {
    shared: Arc<Shared>,
    links: Arc<Links>,
    gathered: Vec<Gathered>,
    /// Of the messages among them, once for each queue.
    gathered_bytes: usize,
    packing: Packing,
    /// The newest publishes, up to `last_publish`, until [`Self::open_publishes`].
    opened: Vec<Open>,
    last_publish: u64,
    next_channel: u32,
    next_consumer: u32,
    /// Shortage during which this session last published.
    published_in: Option<u64>,
    /// Whether publishes may wait for so long only.
    is_hurried: bool,
    /// Whether a client's requeue counts towards the delivery limit where the queue does not say.
    requeues_count: bool,
    /// Whether it is the session of a restore.
    is_restoring: bool,
    /// Consumer that stands for the unacknowledged gets of a channel on a queue.
    getters: HashMap<(ChannelId, u64), Consumer>,
    /// Consumers whose newest grant goes out with the next flush.
    topped_up: Vec<Consumer>,
    explains_refusals: bool,
    /// Whether the session has seen that level, which is never lowered.
    is_at_links_level: bool,
}

pub(super) fn open(links: Arc<Links>) -> (Session, Events) {
    let key = links.next_session();
    let shared = Arc::new(Shared {
        key,
        mailbox: Mailbox::new(links.budget().clone()),
        consumers: Mutex::default(),
        publishes: Mutex::new(Publishes::new()),
        inflight: Arc::new(Inflight::new(
            links.config().session_inflight_bytes_max,
            links.budget().clone(),
        )),
        moves_messages: false.into(),
        replayed: OnceLock::new(),
    });
    links.register(key, &shared);
    let session = Session {
        shared: shared.clone(),
        links: links.clone(),
        gathered: Vec::new(),
        gathered_bytes: 0,
        packing: Packing::default(),
        opened: Vec::new(),
        last_publish: 0,
        next_channel: 0,
        next_consumer: 0,
        published_in: None,
        is_hurried: false,
        requeues_count: false,
        is_restoring: false,
        getters: HashMap::new(),
        topped_up: Vec::new(),
        explains_refusals: false,
        is_at_links_level: false,
    };
    let events = Events::new(shared, links);
    (session, events)
}

// === impl Session ===

impl Session {
    /// The name of a consumer in its queue.
    pub fn key_of(&self, consumer: Consumer) -> machine::queue::ConsumerKey {
        super::host::key_of(self.shared.key, consumer.0)
    }

    pub fn open_channel(&mut self) -> ChannelId {
        self.next_channel += 1;
        ChannelId(self.next_channel)
    }

    /// The channel's consumers leave, and what it held unacknowledged (gets too) goes back to the queues.
    /// Nothing about this channel is heard afterwards.
    pub fn close_channel(&mut self, channel: ChannelId) {
        let leaving: Vec<(u32, Arc<Queue>)> = {
            let mut consumers = self.shared.consumers.lock();
            let numbers = consumers.iter().filter(|(_, c)| c.channel == channel);
            let numbers: Vec<u32> = numbers.map(|(number, _)| *number).collect();
            let removed = numbers.iter().filter_map(|number| {
                let attached = consumers.remove(number)?;
                Some((*number, attached.queue))
            });
            removed.collect()
        };
        for (consumer, queue) in leaving {
            self.gather(&queue, Op::Leave { consumer });
        }
        self.getters.retain(|(of, _), _| *of != channel);
        self.open_publishes();
        self.shared.publishes.lock().forget(channel);
        self.flush();
    }

    /// Gives one message to every queue in `routed`. `seq` is the front's sequence number in confirm
    /// mode: [`Event::Confirmed`] comes with it once all queues have the message as durably as it asks,
    /// or one refused it. With no queue the confirm comes by itself, through the same events.
    pub fn publish(
        &mut self,
        channel: ChannelId,
        seq: Option<u64>,
        routed: &[Arc<Queue>],
        message: Message,
    ) {
        self.publish_also_later(channel, seq, routed, None, message);
    }

    /// As [`Self::publish`], also to queues that get the message when it has waited. It is confirmed once.
    pub fn publish_also_later(
        &mut self,
        channel: ChannelId,
        seq: Option<u64>,
        routed: &[Arc<Queue>],
        later: Option<&Later>,
        mut message: Message,
    ) {
        // The message may come from a record, into which any producer can write them.
        if message.has_protocol_metadata() && !self.is_at_links_level {
            self.is_at_links_level = self.links.is_at_links_level();
            if !self.is_at_links_level {
                message.drop_protocol_metadata();
            }
        }
        let hosts = routed.len() + later.map_or(0, |later| later.queues.len());
        let publish = self.number(channel, seq, hosts);
        if let Some(later) = later {
            self.seal();
            let delayed = message.clone().delayed(later.delay_ms);
            self.packer(publish, &later.queues, delayed.size())
                .push(&delayed);
        }
        if !routed.is_empty() {
            self.packer(publish, routed, message.size()).push(&message);
        }
        if later.is_some() {
            // It has more queues than the next one, and may fare otherwise.
            self.seal();
        }
    }

    /// As [`Self::publish`], for a message of which `head` says all.
    #[inline]
    pub fn publish_plain(
        &mut self,
        channel: ChannelId,
        seq: Option<u64>,
        routed: &[Arc<Queue>],
        head: &Head<'_>,
        body: &[u8],
    ) {
        let publish = self.number(channel, seq, routed.len());
        self.packer(publish, routed, head.size() + body.len())
            .push_plain(head, body);
    }

    /// Divides a publish so that each confirm speaks for all of its queues. Those that have `confirmed` an earlier try are left out.
    pub fn separate(&self, targets: &Routed, confirmed: &Copies) -> Vec<Publish> {
        let never_full = |queue: &Queue| dead_letter::is_never_full(&self.links, queue);
        dead_letter::separate(targets, confirmed, confirmed.is_empty(), never_full)
    }

    /// Of a publish that waits for so many queues.
    #[inline]
    fn number(&mut self, channel: ChannelId, seq: Option<u64>, hosts: usize) -> u64 {
        self.block_if_short();
        self.opened.push(Open {
            channel,
            seq,
            hosts: u32::try_from(hosts).unwrap_or(u32::MAX),
            refused: false,
        });
        self.last_publish += 1;
        if hosts == 0 {
            self.open_publishes();
            let publishes = vec![self.last_publish];
            self.shared.mailbox.put([Response::Confirmed { publishes }]);
        }
        self.last_publish
    }

    /// Lets the hearing half know of publishes, before it can hear of them.
    fn open_publishes(&mut self) {
        if !self.opened.is_empty() {
            let mut publishes = self.shared.publishes.lock();
            let opened = std::mem::take(&mut self.opened).into_iter();
            let last = opened.fold(0, |_, open| publishes.open(open));
            debug_assert_eq!(last, self.last_publish, "both halves count alike");
        }
    }

    /// Has publishes count as refused whose outcome is open for longer than that: a queue may have no majority, or a
    /// stream no leader. They may still be taken then. Without it they wait for as long as that lasts.
    pub fn wait_at_most(&mut self, wait_max: Duration) {
        self.is_hurried = true;
        self.shared.publishes.lock().wait_at_most(wait_max);
    }

    /// Has each later refusal announced by a [`Notice::Refused`].
    pub fn explain_refusals(&mut self) {
        self.explains_refusals = true;
    }

    /// Waits until the bytes published and not yet taken by their queues are below the bound and the
    /// session is not blocked. A front awaits it before it reads its socket again. Cancel-safe.
    pub async fn capacity(&self) {
        let has_capacity = || !self.is_blocked() && (self.has_room() || self.can_only_consume());
        if has_capacity() {
            return;
        }
        let mut shortage = self.links.pressure().anywhere();
        while !has_capacity() {
            tokio::select! {
                () = self.room(), if !self.is_blocked() => {}
                // The sender lives as long as this session.
                _ = shortage.changed() => {}
            }
        }
    }

    /// A disk alarm holds publishes in flight until consumers free space, so their bound must not stop a connection's
    /// acknowledgements. Its next publish blocks it.
    fn can_only_consume(&self) -> bool {
        self.links.pressure().lacks_disk() && !self.is_blocked()
    }

    /// As [`Self::capacity`], for what goes on while memory is short, because it makes room.
    pub(super) async fn room(&self) {
        self.shared.inflight.below_bound().await;
    }

    /// This session publishes only messages that then leave another queue. A disk alarm does not hold them, because their
    /// consumers may be the only way to free space.
    pub(super) fn mark_as_moving_messages(&self) {
        self.shared.moves_messages.store(true, Ordering::Relaxed);
    }

    /// This session's publishes are a client's. Background work yields when their answers get slower.
    pub fn mark_as_live(&self) {
        let background = self.links.background().clone();
        self.shared.mailbox.report_to(background);
    }

    /// A queue that a restore is filling takes this session's publishes, and refuses those of all others.
    pub fn mark_as_restoring(&mut self) {
        self.is_restoring = true;
    }

    /// A conversion of `queue` waits until this session has ended.
    pub(super) fn mark_as_replaying(&self, queue: &Queue) {
        self.shared.replayed.get_or_init(|| queue.id);
    }

    /// Whether the conversion of its queue has taken this delivery back, so that a settlement has no effect.
    pub fn is_void(&self, receipt: Receipt) -> bool {
        let consumers = self.shared.consumers.lock();
        let attached = consumers.get(&receipt.consumer.0);
        attached.is_some_and(|attached| attached.is_void(receipt.position))
    }

    pub(super) fn has_room(&self) -> bool {
        self.shared.inflight.is_below_bound()
    }

    /// What is under way and what has gathered are at the bound: a front flushes, and awaits [`Self::capacity`] before it goes
    /// on with what it has read. Messages for many queues take many times the bytes that they came in.
    #[inline]
    pub fn is_full(&self) -> bool {
        !self.shared.inflight.has_room_beside(self.gathered_bytes) && !self.can_only_consume()
    }

    /// Some broker is short of memory or disk.
    pub fn is_short(&self) -> bool {
        self.links.pressure().episode().is_some()
    }

    /// This session publishes, or is about to: it [is blocked](Self::is_blocked) for the shortage that there is now.
    pub fn block_if_short(&mut self) {
        if let Some(episode) = self.links.pressure().episode() {
            self.published_in = Some(episode);
        }
    }

    /// Some broker is short of memory or disk and this session has published since it is: it gets no
    /// further before that is over. The front says so to its client (`connection.blocked`).
    pub fn is_blocked(&self) -> bool {
        let episode = self.links.pressure().episode();
        episode.is_some() && episode == self.published_in
    }

    /// Settles deliveries, in this order. A receipt that is no longer open is ignored.
    pub fn settle(&mut self, receipts: impl IntoIterator<Item = Receipt>, outcome: Outcome) {
        self.settle_by(receipts, |_, _| outcome);
    }

    /// As [`Self::settle`]. `outcome` is asked once for each run of receipts of one consumer.
    fn settle_by(
        &mut self,
        receipts: impl IntoIterator<Item = Receipt>,
        outcome: impl Fn(&Self, &Queue) -> Outcome,
    ) {
        let mut receipts = receipts.into_iter().peekable();
        while let Some(first) = receipts.next() {
            let mut positions = Vec::with_capacity(receipts.size_hint().0.min(SETTLED_AHEAD) + 1);
            positions.push(first.position);
            while let Some(next) = receipts.next_if(|next| next.consumer == first.consumer) {
                positions.push(next.position);
            }
            let consumer = first.consumer.0;
            let Some(queue) = self.shared.settled(&self.links, consumer, &mut positions) else {
                continue;
            };
            let op = Op::Settle {
                consumer,
                positions,
                outcome: outcome(self, &queue),
            };
            self.gather(&queue, op);
        }
    }

    /// Sends what has gathered.
    pub fn flush(&mut self) {
        self.gather_top_ups();
        self.open_publishes();
        self.seal();
        // An idle session keeps no buffer.
        self.packing = Packing::default();
        if self.is_hurried && !self.gathered.is_empty() {
            self.shared.publishes.lock().sent(now());
        }
        self.gathered_bytes = 0;
        for gathered in self.gathered.drain(..) {
            let permit = self.shared.inflight.take(gathered.bytes);
            let session = self.shared.key;
            self.links.send(
                gathered.host,
                Batch {
                    session,
                    requests: gathered.requests,
                    permit,
                },
            );
        }
    }

    /// No more deliveries for this consumer; [`Event::Cancelled`] comes after those under way. What it
    /// holds unacknowledged stays with the channel.
    pub fn cancel(&mut self, consumer: Consumer) {
        let queue = {
            let mut consumers = self.shared.consumers.lock();
            let Some(attached) = consumers.get_mut(&consumer.0) else {
                return;
            };
            // A host that forgets it must not attach it again.
            attached.resume.holding = true;
            attached.queue.clone()
        };
        let op = Op::Cancel {
            consumer: consumer.0,
        };
        self.gather(&queue, op);
        self.flush();
    }

    /// Knows a consumer from now on, before its host does.
    fn enter(&mut self, channel: ChannelId, queue: &Arc<Queue>, resume: Resume) -> Consumer {
        self.next_consumer += 1;
        let mut consumers = self.shared.consumers.lock();
        // Under the lock, so that a conversion either is seen here or finds the consumer.
        let queue = self.links.converted(queue).unwrap_or_else(|| queue.clone());
        let attached = Attached::new(channel, queue, resume, self.links.is_at_level_4());
        consumers.insert(self.next_consumer, attached);
        Consumer(self.next_consumer)
    }

    fn gather(&mut self, queue: &Arc<Queue>, op: Op) {
        self.seal();
        let (host, version) = self.links.route(queue);
        if host.has_outdated(queue, &op) {
            return;
        }
        let request = Request {
            queue: queue.id,
            op,
        };
        let bytes = request.memory_bytes();
        self.gathered_bytes += bytes;
        let mut all = self.gathered.iter_mut();
        match all.find(|g| (g.host, g.version) == (host, version)) {
            Some(gathered) => gathered.push(request, bytes),
            None => self.gathered.push(Gathered {
                host,
                version,
                requests: vec![request],
                bytes,
            }),
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let consumers = std::mem::take(&mut *self.shared.consumers.lock());
        for (consumer, attached) in consumers.into_entries() {
            self.gather(&attached.queue, Op::Leave { consumer });
        }
        self.flush();
        self.links.forget(self.shared.key);
    }
}

/// Marks, in place of a prefetch, what stands for gets.
const GETTER: u32 = u32::MAX;

fn delivery(consumer: Consumer, delivered: Delivered) -> Delivery {
    Delivery {
        receipt: Receipt {
            consumer,
            position: delivered.position,
        },
        message: delivered.message,
        redelivered: delivered.redelivered,
        delivery_count: delivered.delivery_count,
        acquired_count: delivered.acquired_count,
        share: None,
    }
}
