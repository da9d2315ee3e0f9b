//! One queue, classic or quorum: what is ready, who holds what, and who gets the next message.
//!
//! Commands are methods; what has to happen outside comes back as [`Effect`]s in order. The machine
//! holds *positions* and sizes, never bodies. It is deterministic: time is passed in, consumers are
//! served in an order that depends on the commands alone, so every member of a shard that applies the
//! same log has the same state.
//!
//! Invariants: a message is in exactly one of ready, delayed, parked, taken by one consumer, or gone; it is gone by
//! exactly one of [`Effect::Settled`], [`Effect::Died`], [`Effect::Purged`]; a consumer never holds more
//! than its prefetch; with a single active consumer at most one gets messages.

mod allowance;
mod backlog;
pub mod config;
mod consumers;
mod conversion;
mod credit;
mod delayed;
mod disuse;
mod front;
mod groups;
mod limits;
mod oldest;
mod parking;
mod ready;
mod retry;
mod snapshot;
mod timeout;
mod varint;
mod volume;

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

pub use config::{Config, InvalidArgument, Kind, MAX_PARKED, NACK_COUNTS, Overflow};
use consumers::{Consumer, Consumers, Taken};
pub use credit::{Ask, Balance, Credit, Grant};
use delayed::Delayed;
use disuse::Disuse;
use groups::Groups;
pub use groups::{GroupKey, group};
pub use oldest::Oldest;
use parking::Parking;
pub use parking::{Parked, Resolution};
use ready::Ready;
pub use ready::{Message, NEVER};
pub use retry::Retry;
pub use snapshot::{Corrupt, Version};
pub use volume::Volume;

/// One attachment of a consumer. A consumer that attaches again is another one: its number differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ConsumerKey {
    pub broker: i32,
    pub session: u64,
    pub number: u32,
}

/// Why a message left the queue unconsumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reason {
    Rejected,
    Expired,
    MaxLen,
    DeliveryLimit,
}

impl Reason {
    /// As `x-death` and the metrics call it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Rejected => "rejected",
            Self::Expired => "expired",
            Self::MaxLen => "maxlen",
            Self::DeliveryLimit => "delivery_limit",
        }
    }
}

/// How a consumer ends a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Ack,
    /// Given back, for whatever reason.
    Requeue,
    /// Given back as one that failed: it counts towards the delivery limit.
    Fail,
    /// Nobody shall have it again.
    Reject,
}

/// How a delivery comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Return {
    Requeued,
    Failed,
    /// With its channel or connection.
    Lost,
    /// Its consumer has kept it for too long.
    TimedOut,
    /// The consumer's broker is unreachable. The consumer may have seen the delivery, but it did not fail.
    Unreachable,
    /// By nobody's doing: it may not have arrived.
    Undelivered,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    Deliver {
        consumer: ConsumerKey,
        position: u64,
        redelivered: bool,
        /// Deliveries that failed, where the queue counts (quorum).
        delivery_count: u32,
        /// Deliveries that came back, where the queue counts (quorum).
        acquired_count: u32,
    },
    /// Acknowledged: the body may go.
    Settled {
        position: u64,
        /// When the message came in, in milliseconds since 1970.
        enqueued_ms: i64,
    },
    /// To the dead-letter exchange, if there is one; the body may go after that.
    Died {
        position: u64,
        reason: Reason,
        /// Bytes that limits count.
        size: u32,
        /// Deliveries that failed before, where the queue counts (quorum).
        delivery_count: u32,
    },
    /// Dropped by a purge.
    Purged { positions: Vec<u64> },
    /// The consumer's cancel has taken effect: nothing more is delivered to it.
    Cancelled { consumer: ConsumerKey },
    /// It has kept a delivery for longer than it may, in milliseconds, and gets nothing more.
    TimedOut {
        consumer: ConsumerKey,
        after_ms: u64,
    },
    /// The answer to a grant of link credit.
    Balance {
        consumer: ConsumerKey,
        balance: Balance,
    },
    /// Whether a consumer with link credit is the single active one. It may be said again without a change.
    Activity {
        consumer: ConsumerKey,
        is_active: bool,
    },
    /// The effects behind this one take the [`Machine::recount`] of that epoch into account.
    Recounted { consumer: ConsumerKey, epoch: u32 },
    /// An auto-delete queue lost its last consumer, or `x-expires` has run out: delete it. Said again
    /// after a while if it is still there and unused.
    Unused,
}

/// A message that comes in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Arrival {
    /// Greater than all before.
    pub position: u64,
    /// Bytes that limits count.
    pub size: u32,
    /// Its own time to live, in milliseconds.
    pub expiration: Option<u64>,
    pub priority: Option<u8>,
    /// Milliseconds before which nobody gets it.
    pub delay_ms: Option<u64>,
    /// The [`group`] of its key; 0 without one.
    pub group: u64,
}

/// What became of an enqueue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Enqueued {
    Accepted,
    /// `reject-publish`, or no room among what is parked: the publisher gets a nack.
    Refused {
        /// `reject-publish-dlx`: the message also goes to the dead-letter exchange (`maxlen`).
        dead_letter: bool,
    },
}

/// What a `get` took.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Got {
    pub position: u64,
    pub redelivered: bool,
    pub delivery_count: u32,
    pub acquired_count: u32,
    /// Ready messages behind it.
    pub left: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attach {
    pub key: ConsumerKey,
    pub exclusive: bool,
    /// Deliveries that may be unsettled at a time; 0 = no limit.
    pub prefetch: u32,
    /// Deliveries that may be unwritten at a time (see [`Machine::written`]); 0 = no limit.
    pub window: u32,
    /// Bytes that may be unwritten at a time, or with no window in deliveries: unsettled. One delivery may
    /// exceed it; 0 = no limit.
    pub window_bytes: u64,
    /// `x-priority`: higher ones are served first while they have credit.
    pub priority: i32,
    /// Milliseconds for which it may keep a delivery, 0 = as long as it likes; `None`: what the queue says.
    pub timeout_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("queue in exclusive use")]
pub struct ExclusiveInUse;

/// The queue.
#[derive(Clone, Debug, PartialEq)]
pub struct Machine {
    config: Config,
    ready: Ready,
    delayed: Delayed,
    groups: Groups,
    parking: Parking,
    consumers: Consumers,
    /// Orders deliveries over all consumers, for returns "in delivery order".
    deliveries: u64,
    disuse: Disuse,
    /// When deliveries were last looked at that consumers keep.
    looked_at_ms: i64,
}

impl Machine {
    pub fn new(config: Config, now_ms: i64) -> Self {
        Self {
            ready: Ready::new(config.priorities),
            consumers: Consumers::new(config.single_active_consumer),
            config,
            delayed: Delayed::default(),
            groups: Groups::default(),
            parking: Parking::default(),
            deliveries: 0,
            disuse: Disuse::new(now_ms),
            looked_at_ms: now_ms,
        }
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Goes by other limits from now on. What waits keeps its time to live, as in RabbitMQ; what a queue is
    /// (its type, its priorities, one active consumer) stays.
    pub fn configure(&mut self, now_ms: i64, config: Config, effects: &mut Vec<Effect>) {
        if self.config.consumer_timeout_ms.is_none() && config.consumer_timeout_ms.is_some() {
            self.looked_at_ms = now_ms;
            self.consumers.count_from(now_ms);
        }
        self.config = Config {
            kind: self.config.kind,
            auto_delete: self.config.auto_delete,
            single_active_consumer: self.config.single_active_consumer,
            priorities: self.config.priorities,
            delivers_once: self.config.delivers_once,
            ..config
        };
        self.advance(now_ms, effects);
    }

    /// See [`Config::delivers_once`].
    pub fn deliver_once(&mut self, is_once: bool) {
        self.config.delivers_once = is_once;
    }

    /// Gives the consumers of a decoded classic queue these windows (see [`Attach`]), with nothing unwritten. A
    /// snapshot does not hold all that windows count.
    pub fn set_windows(&mut self, window: u32, window_bytes: u64) {
        self.consumers.set_windows(window, window_bytes);
    }

    /// Somebody has declared the queue again: `x-expires` counts from now.
    pub fn declared(&mut self, now_ms: i64) {
        self.disuse.used(now_ms);
    }

    /// Messages that nobody holds, and that are to be delivered.
    pub fn ready_len(&self) -> u64 {
        self.ready.len() + self.groups.len()
    }

    pub fn ready_bytes(&self) -> u64 {
        self.ready.bytes() + self.groups.bytes()
    }

    /// Messages that wait for their time.
    pub fn delayed_len(&self) -> u64 {
        self.delayed.len()
    }

    /// Messages delivered and not settled.
    pub fn unacked_len(&self) -> u64 {
        self.consumers.taken_len()
    }

    /// `None` also in a queue without `x-single-active-consumer`.
    pub fn single_active_consumer(&self) -> Option<ConsumerKey> {
        self.consumers.single_active()
    }

    /// Whether a consumer has room for a message. Negative priorities do not count, since federation consumes with one.
    pub fn has_waiting_consumer(&self) -> bool {
        self.consumers
            .best_waiting_priority()
            .is_some_and(|priority| priority >= 0)
    }

    /// Consumers attached and not cancelled.
    pub fn consumer_count(&self) -> usize {
        self.consumers.active_len()
    }

    /// When the message that is delivered next came in, in milliseconds since 1970. Shards answer with it, so
    /// it stays as it is; [`Self::oldest`] is for whoever watches.
    pub fn head_ms(&self) -> Option<i64> {
        self.ready.head_ms()
    }

    /// Consumers of one broker, for when it is gone.
    pub fn consumers_of(&self, broker: i32) -> Vec<ConsumerKey> {
        let consumers = self.consumers.iter();
        let keys = consumers.map(|(consumer, _)| consumer.attach.key);
        keys.filter(|key| key.broker == broker).collect()
    }

    /// Every consumer, also those that only hold.
    pub fn consumers(&self) -> Vec<ConsumerKey> {
        let consumers = self.consumers.iter();
        consumers.map(|(consumer, _)| consumer.attach.key).collect()
    }

    /// Every position that the queue still needs, in no particular order.
    pub fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.waiting().chain(self.consumers.positions())
    }

    /// Those of [`Self::positions`] that consumers hold.
    pub fn unacked_positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.consumers.positions()
    }

    /// The least of [`Self::positions`], without a look at each message of a backlog.
    pub fn least_position(&self) -> Option<u64> {
        let others = self.held_back().chain(self.consumers.positions());
        others.chain(self.ready.least_position()).min()
    }

    /// The ready messages in the order of delivery; last those that were passed over because their key is busy.
    pub fn browse(&self) -> impl Iterator<Item = Message> + '_ {
        let ready = self.ready.messages().map(|(_, message)| message);
        let behind = self.groups.iter().flat_map(|(_, group)| &group.behind);
        ready.chain(behind.copied())
    }

    fn waiting(&self) -> impl Iterator<Item = u64> + '_ {
        self.ready.positions().chain(self.held_back())
    }

    fn held_back(&self) -> impl Iterator<Item = u64> + '_ {
        let behind = self.groups.positions().chain(self.delayed.positions());
        behind.chain(self.parking.positions())
    }

    pub fn enqueue(
        &mut self,
        now_ms: i64,
        arrival: Arrival,
        effects: &mut Vec<Effect>,
    ) -> Enqueued {
        let Arrival {
            position,
            size,
            expiration,
            priority,
            delay_ms,
            group,
        } = arrival;
        if self.would_overflow(size) {
            match self.config.overflow {
                Overflow::DropHead => {}
                Overflow::RejectPublish => return Enqueued::Refused { dead_letter: false },
                Overflow::RejectPublishDlx => return Enqueued::Refused { dead_letter: true },
            }
        }
        if self.refuses_parked(group) {
            return Enqueued::Refused { dead_letter: false };
        }
        let ttl = match (expiration, self.config.message_ttl_ms) {
            (Some(own), Some(queue)) => Some(own.min(queue)),
            (own, queue) => own.or(queue),
        };
        self.end_pause_for(ttl);
        let message = Message {
            position,
            size,
            enqueued_ms: now_ms,
            // Its time to live is for the time in which somebody may have it.
            deadline_ms: ttl.map_or(NEVER, |ttl| {
                after(now_ms, ttl.saturating_add(delay_ms.unwrap_or(0)))
            }),
            priority: self.config.priority_of(priority),
            delivery_count: 0,
            acquired_count: 0,
            redelivered: false,
            group,
        };
        match delay_ms.filter(|delay_ms| *delay_ms > 0) {
            Some(delay_ms) => self.delayed.add(after(now_ms, delay_ms), message),
            None => self.ready.push(message),
        }
        self.advance_with(Some(position), &mut 0, now_ms, effects);
        Enqueued::Accepted
    }

    /// A message that was waiting when its log was written, until `due_ms` if it was delayed: no limit or
    /// consumer is looked at.
    pub fn restore(&mut self, mut message: Message, due_ms: Option<i64>) {
        message.priority = message.priority.min(self.config.priorities);
        match due_ms {
            Some(due_ms) => self.delayed.add(due_ms, message),
            None => self.ready.push(message),
        }
    }

    /// Takes back an enqueue whose publisher is told that it failed. False when the message has been
    /// delivered, or has gone, already. For classic queues: their positions are in order.
    pub fn withdraw(&mut self, position: u64) -> bool {
        self.ready.withdraw(position)
            || self.delayed.withdraw(position)
            || self.groups.withdraw(position)
    }

    pub fn attach(
        &mut self,
        now_ms: i64,
        attach: Attach,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ExclusiveInUse> {
        self.admit(now_ms, Consumer::new(attach), effects)
    }

    fn admit(
        &mut self,
        now_ms: i64,
        consumer: Consumer,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ExclusiveInUse> {
        let attach = consumer.attach;
        let is_as_classic = self.config.kind == Kind::Classic || self.config.was_classic;
        self.consumers.restore_window(&attach);
        if self.consumers.is_consuming(attach.key) {
            // Told again, perhaps with another prefetch.
            self.consumers.limit(attach.key, attach.prefetch);
            self.advance(now_ms, effects);
            return Ok(());
        }
        if is_as_classic && !self.consumers.admits(attach.exclusive) {
            return Err(ExclusiveInUse);
        }
        self.disuse.attached(now_ms);
        self.consumers.attach(consumer, !is_as_classic);
        self.advance(now_ms, effects);
        Ok(())
    }

    /// No more deliveries; what it holds stays with it until settled or [`Self::leave`].
    pub fn cancel(&mut self, now_ms: i64, key: ConsumerKey, effects: &mut Vec<Effect>) {
        let was_active = self.consumers.cancel(key);
        effects.push(Effect::Cancelled { consumer: key });
        self.after_loss(now_ms, was_active, effects);
    }

    /// These consumers are gone: what they hold goes back in delivery order, to none of them. `counted`: towards
    /// the delivery limit (a lost channel or connection); not when only their attachment moved.
    pub fn leave(
        &mut self,
        now_ms: i64,
        keys: &[ConsumerKey],
        counted: bool,
        effects: &mut Vec<Effect>,
    ) {
        let how = if counted {
            Return::Lost
        } else {
            Return::Undelivered
        };
        self.detach(now_ms, keys, how, effects);
    }

    /// As [`Self::leave`], for the consumers of an unreachable broker. Their deliveries count as acquired, not as failed.
    pub fn abandon(&mut self, now_ms: i64, keys: &[ConsumerKey], effects: &mut Vec<Effect>) {
        self.detach(now_ms, keys, Return::Unreachable, effects);
    }

    fn detach(
        &mut self,
        now_ms: i64,
        keys: &[ConsumerKey],
        how: Return,
        effects: &mut Vec<Effect>,
    ) {
        let (mut was_active, mut taken) = (false, Vec::new());
        for key in keys {
            let (active, held) = self.consumers.remove(*key);
            was_active |= active;
            taken.extend(held);
        }
        taken.sort_unstable_by_key(|taken| taken.delivery);
        for taken in taken {
            self.put_back(now_ms, taken.message, how, effects);
        }
        self.after_loss(now_ms, was_active, effects);
    }

    /// Gives back, uncounted, what the consumer holds but for `held`: its other deliveries may have been
    /// lost on the way. A consumer that is not there changes nothing.
    pub fn resume(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        held: &[u64],
        effects: &mut Vec<Effect>,
    ) {
        self.put_back_lost(now_ms, key, held, effects);
        self.advance(now_ms, effects);
    }

    /// [`Self::resume`] and [`Self::cancel`] in one step: the lost deliveries go to other consumers, before later messages.
    pub fn resume_cancelled(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        held: &[u64],
        effects: &mut Vec<Effect>,
    ) {
        let was_active = self.consumers.cancel(key);
        self.put_back_lost(now_ms, key, held, effects);
        effects.push(Effect::Cancelled { consumer: key });
        self.after_loss(now_ms, was_active, effects);
    }

    fn put_back_lost(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        held: &[u64],
        effects: &mut Vec<Effect>,
    ) {
        let mut lost = self.consumers.lost(key, held);
        lost.sort_unstable_by_key(|taken| taken.delivery);
        for taken in lost {
            self.put_back(now_ms, taken.message, Return::Undelivered, effects);
        }
        self.consumers.settled(key);
    }

    /// Ends deliveries. Positions that the consumer does not hold are ignored.
    pub fn settle(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        positions: &[u64],
        outcome: Outcome,
        effects: &mut Vec<Effect>,
    ) {
        for position in positions {
            let Some(message) = self.consumers.release(key, *position) else {
                continue;
            };
            match outcome {
                Outcome::Ack => {
                    self.gone(&message);
                    effects.push(Effect::Settled {
                        position: message.position,
                        enqueued_ms: message.enqueued_ms,
                    });
                }
                Outcome::Reject => self.give_up(now_ms, message, Reason::Rejected, effects),
                Outcome::Requeue => self.put_back(now_ms, message, Return::Requeued, effects),
                Outcome::Fail => self.put_back(now_ms, message, Return::Failed, effects),
            }
        }
        self.consumers.settled(key);
        self.advance(now_ms, effects);
    }

    /// Whether `key` has that delivery and has not settled it.
    pub fn holds(&self, key: ConsumerKey, position: u64) -> bool {
        self.consumers.holds(key, position)
    }

    /// Settles with [`Outcome::Fail`] or [`Outcome::Requeue`]. A quorum queue delivers the message again at `due_ms`,
    /// whatever its own retry delay is.
    pub fn retry_at(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        position: u64,
        failed: bool,
        due_ms: i64,
        effects: &mut Vec<Effect>,
    ) {
        if let Some(message) = self.consumers.release(key, position) {
            let how = if failed {
                Return::Failed
            } else {
                Return::Requeued
            };
            self.put_back_until(now_ms, message, how, Some(due_ms), effects);
        }
        self.consumers.settled(key);
        self.advance(now_ms, effects);
    }

    /// `count` deliveries of a windowed consumer have reached its socket.
    pub fn written(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        count: u32,
        effects: &mut Vec<Effect>,
    ) {
        self.consumers.written(key, count);
        self.advance(now_ms, effects);
    }

    /// Takes the next message for `key`, which need not be attached; settled at once with `no_ack`.
    pub fn get(
        &mut self,
        now_ms: i64,
        key: ConsumerKey,
        no_ack: bool,
        effects: &mut Vec<Effect>,
    ) -> Option<Got> {
        self.disuse.used(now_ms);
        self.release_due(now_ms);
        self.expire(now_ms, effects);
        let message = self.pop_ready(|_, _| true)?;
        let got = Got {
            position: message.position,
            redelivered: message.redelivered,
            delivery_count: message.delivery_count,
            acquired_count: message.acquired_count,
            left: self.ready_len(),
        };
        if no_ack {
            self.gone(&message);
            effects.push(Effect::Settled {
                position: message.position,
                enqueued_ms: message.enqueued_ms,
            });
        } else {
            self.hold(now_ms, key, message);
        }
        Some(got)
    }

    /// Drops every message that nobody holds, parked ones too; the answer is how many.
    pub fn purge(&mut self, effects: &mut Vec<Effect>) -> u64 {
        let positions: Vec<u64> = self.waiting().collect();
        self.ready.clear();
        self.groups.clear(&self.consumers.positions().collect());
        self.parking = Parking::default();
        self.delayed = Delayed::default();
        let count = positions.len() as u64;
        if count > 0 {
            effects.push(Effect::Purged { positions });
        }
        count
    }

    /// When [`Self::tick`] has something to do, in milliseconds since 1970.
    pub fn next_deadline_ms(&self) -> Option<i64> {
        if self.config.group_key.is_some()
            && !self.ready.is_empty()
            && !self.consumers.is_paused
            && self.consumers.turns().next().is_some()
            && self.held_back_bytes().is_none()
        {
            // Many messages were looked at, and all have to wait for others of their keys: it goes on at once.
            return Some(0);
        }
        let unused = self
            .disuse
            .next_ms(&self.config, self.consumers.active_len());
        let expiry = if self.config.is_held {
            NEVER
        } else {
            self.ready.next_deadline_ms()
        };
        let waiting = expiry.min(self.delayed.next_ms());
        let next = waiting.min(self.next_look_ms()).min(unused);
        let next = next.min(self.consumers.awaited_until_ms);
        (next != NEVER).then_some(next)
    }

    /// Expires what is due at the heads, and the queue itself; takes back what consumers keep for too long.
    pub fn tick(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        self.take_back_overdue(now_ms, effects);
        self.give_up_awaited(now_ms, effects);
        self.advance(now_ms, effects);
        self.say_if_unused(now_ms, effects);
    }

    fn put_back(&mut self, now_ms: i64, message: Message, how: Return, effects: &mut Vec<Effect>) {
        self.put_back_until(now_ms, message, how, None, effects);
    }

    fn put_back_until(
        &mut self,
        now_ms: i64,
        mut message: Message,
        how: Return,
        due_ms: Option<i64>,
        effects: &mut Vec<Effect>,
    ) {
        message.redelivered = true;
        if self.config.kind == Kind::Classic {
            self.ready.put_back(message);
            return;
        }
        if self.config.delivers_once {
            return self.die(&message, Reason::DeliveryLimit, effects);
        }
        let failed = matches!(how, Return::Failed | Return::Lost);
        if self.config.every_return_counts {
            let counts = failed || how == Return::Requeued;
            message.delivery_count += u32::from(counts);
        } else {
            message.delivery_count += u32::from(failed);
            message.acquired_count += u32::from(how != Return::Undelivered);
        }
        let is_retried = !matches!(how, Return::Undelivered | Return::Unreachable);
        let retry = self.config.retry.filter(|_| is_retried);
        let delay_ms = match due_ms {
            Some(due_ms) => (due_ms > now_ms).then(|| due_ms.abs_diff(now_ms)),
            None => retry.and_then(|retry| retry.delay_ms(&message, failed)),
        };
        match (self.config.delivery_limit, delay_ms) {
            (Some(limit), _) if message.delivery_count > limit => {
                self.give_up(now_ms, message, Reason::DeliveryLimit, effects);
            }
            (_, Some(delay_ms)) => self.delayed.add(after(now_ms, delay_ms), message),
            (None, None) if matches!(how, Return::Requeued | Return::Failed) => {
                self.ready.put_last(message);
            }
            _ => self.ready.put_first(message),
        }
    }

    /// The queue gives a message up.
    fn die(&mut self, message: &Message, reason: Reason, effects: &mut Vec<Effect>) {
        self.gone(message);
        effects.push(Effect::Died {
            position: message.position,
            reason,
            size: message.size,
            delivery_count: message.delivery_count,
        });
    }

    #[inline]
    fn hold(&mut self, now_ms: i64, key: ConsumerKey, message: Message) {
        let watched = self.watches_consumers();
        if watched && self.consumers.taken_len() == 0 {
            self.looked_at_ms = now_ms;
        }
        self.deliveries += 1;
        let taken = Taken {
            delivery: self.deliveries,
            at_ms: if watched { now_ms } else { 0 },
            message,
        };
        self.consumers.hold(key, taken);
    }

    fn after_loss(&mut self, now_ms: i64, was_active: bool, effects: &mut Vec<Effect>) {
        if was_active && self.consumers.active_len() == 0 {
            self.disuse.left(now_ms);
            self.say_if_unused(now_ms, effects);
        }
        self.advance(now_ms, effects);
    }

    fn say_if_unused(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        if self
            .disuse
            .next_ms(&self.config, self.consumers.active_len())
            <= now_ms
        {
            self.disuse.said(now_ms);
            effects.push(Effect::Unused);
        }
    }

    /// Delivers while someone has credit, then expires and trims what is left.
    fn advance(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        self.advance_with(None, &mut 0, now_ms, effects);
    }

    /// As [`Self::advance`], while the message at position `arriving` is being enqueued.
    fn advance_with(
        &mut self,
        arriving: Option<u64>,
        allowance: &mut u64,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) {
        self.release_due(now_ms);
        self.consumers.tell_activity(effects);
        // A message that waits would count against the limit.
        let is_limited = self.config.length_max.is_some() || self.config.length_bytes_max.is_some();
        while !self.ready.is_empty() {
            self.expire_but(arriving, now_ms, effects);
            let Some(consumer) = self.consumers.next() else {
                break;
            };
            // The limit must not drop a message that a consumer would take.
            let is_over_limit = is_limited && self.is_over_limit();
            let may_go = |consumers: &Consumers, next: &Message| {
                u64::from(next.size) <= *allowance
                    || is_over_limit
                    || (Some(next.position) == arriving
                        && (is_limited || allowance::cannot_wait(next)))
                    || !consumers.needs_allowance(consumer, next.size)
            };
            let Some(message) = self.pop_ready(may_go) else {
                break;
            };
            *allowance = allowance.saturating_sub(message.size.into());
            effects.push(Effect::Deliver {
                consumer,
                position: message.position,
                redelivered: message.redelivered,
                delivery_count: message.delivery_count,
                acquired_count: message.acquired_count,
            });
            self.hold(now_ms, consumer, message);
        }
        self.expire(now_ms, effects);
        self.trim(effects);
        if self.consumers.has_askers() {
            let (has_next, available) = (!self.ready.is_empty(), self.ready_len());
            self.consumers.answer(has_next, available, effects);
        }
    }
}

/// `now_ms` and so many milliseconds.
fn after(now_ms: i64, ms: u64) -> i64 {
    now_ms.saturating_add(i64::try_from(ms).unwrap_or(NEVER))
}
