//! Messages on their way to the client: resends and retained ones first, then those of its queues and of the fan-out.
//!
//! Live messages wait while retained ones are sent, so that an old value never follows a newer one.

use std::hash::Hasher as _;

use broker_queue::{Delivery, Event, Outcome, Receipt};
use broker_runtime::clock::wall_ms;
use broker_vhost::consumer;
use broker_vhost::metrics::Sent;
use broker_vhost::outage::Outage;
use mqtt_wire::{Ack, AckKind, PublishHead, Qos, Reason, topic};
use siphasher::sip::SipHasher13;
use tokio::time::{Instant, timeout};

use super::end::violation;
use super::resending::shared_mark;
use super::{Connection, End};
use crate::message::{Arrived, Message};
use crate::outbound::{Copied, Decision, Offer, Resend};
use crate::retained::{Next, Search};
use crate::subscriptions::{DeliveryOptions, Source, Subscription};
use crate::{names, sessions, statistics};

/// A message that has left its queue in time is still sent for this long after its expiry. Expiries count whole seconds.
const EXPIRY_GRACE_MS: i64 = 1_000;

/// The retained messages that a subscription has still to get.
pub(super) struct Replay {
    pub(super) search: Search,
    qos: Qos,
    id: Option<u32>,
    /// The figures below `$SYS` come first.
    wants_statistics: bool,
}

/// A message with all that its PUBLISH needs.
pub(super) struct Outgoing<'a> {
    pub(super) message: &'a Message,
    pub(super) options: DeliveryOptions,
    /// The position in the session's queue.
    pub(super) position: Option<u64>,
    pub(super) delivery: Option<&'a Delivery>,
    /// The packet id that it had on an earlier connection, unless its position gives that.
    pub(super) resent_id: Option<u16>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// The client's acknowledgement of this packet id settles it.
    InFlight(u16),
    Done,
    /// It has expired, or the client takes only smaller packets. A ledger would take an acknowledgement for its effect.
    Dropped,
    /// It waits for room in the window.
    Later,
}

impl<'a> Outgoing<'a> {
    /// A message that no queue waits to have settled.
    pub(super) fn unqueued(message: &'a Message, options: DeliveryOptions) -> Self {
        Self {
            message,
            options,
            position: None,
            delivery: None,
            resent_id: None,
        }
    }
}

impl Replay {
    pub(super) fn of(subscription: &Subscription) -> Self {
        Self {
            search: Search {
                filter: subscription.filter.clone(),
                after: None,
            },
            qos: subscription.qos(),
            id: subscription.id,
            wants_statistics: subscription.wants_statistics(),
        }
    }

    pub(super) fn resumed(subscription: &Subscription, search: Search) -> Self {
        Self {
            search,
            ..Self::of(subscription)
        }
    }

    pub(super) fn filter(&self) -> &str {
        &self.search.filter
    }
}

impl Connection {
    pub(super) fn take_events(&mut self, events: Vec<Event>) -> Result<(), End> {
        let mut outcome = Ok(());
        for event in events {
            match event {
                Event::Confirmed { confirms, .. } => self.take_confirms(&confirms),
                Event::Delivered { deliveries, .. } => {
                    let queues = self.queues();
                    queues.has_returns |= deliveries.iter().any(|of| of.redelivered);
                    queues.pending.extend(deliveries);
                }
                Event::Cancelled { consumer, .. } | Event::TimedOut { consumer, .. } => {
                    if let Some(lost) = self
                        .queues()
                        .consumers
                        .iter()
                        .find(|consuming| consuming.consumer == consumer)
                    {
                        let text = format!(
                            "queue '{}' has cancelled the subscription; connect again",
                            lost.queue.name
                        );
                        outcome = Err(End::refused(Reason::UNSPECIFIED_ERROR, text));
                    }
                }
                _ => {}
            }
        }
        outcome
    }

    /// Fills the output. Returns whether it has stopped for want of room there.
    pub(super) async fn deliver(&mut self) -> Result<bool, End> {
        self.confirm_access().await?;
        let mut sent = Sent::default();
        if self
            .reports_at
            .take_if(|at| *at <= Instant::now())
            .is_some()
        {
            self.report_figures(&mut sent);
        }
        let limit = self.client.front.config.operation_timeout;
        self.ask_about_returned();
        if self.outbound.next_due().is_some() {
            timeout(limit, Box::pin(self.resend(&mut sent))).await??;
        }
        let has_resent = self.outbound.next_due().is_none();
        if has_resent && !self.replays.is_empty() {
            timeout(limit, Box::pin(self.replay(&mut sent))).await?;
            self.confirm_access().await?;
        }
        if has_resent && self.replays.is_empty() {
            self.deliver_queued(&mut sent);
            self.deliver_fanned(&mut sent)?;
        }
        self.client.front.metrics.delivered(sent);
        Ok(self.output.room() == 0)
    }

    async fn replay(&mut self, sent: &mut Sent) {
        while self.output.room() > 0
            && let Some(replay) = self.replays.front_mut()
        {
            if std::mem::take(&mut replay.wants_statistics) {
                let (filter, id) = (replay.search.filter.clone(), replay.id);
                self.replay_figures(&filter, id, sent);
                continue;
            }
            let found = match self
                .mqtt
                .retained
                .next(sessions::split(&self.key).0, &mut replay.search)
            {
                Next::Found(found) => found,
                Next::Later => {
                    tokio::task::yield_now().await;
                    continue;
                }
                Next::End => {
                    self.replays.pop_front();
                    continue;
                }
            };
            let options = DeliveryOptions {
                qos: found.qos.min(replay.qos),
                retain: true,
                ids: replay.id.into_iter().collect(),
            };
            if options.qos != Qos::AtMostOnce && !self.outbound.has_room() {
                return;
            }
            let topic = found.topic.clone();
            let loaded = self.mqtt.retained.load(found).await;
            replay.search.after = Some(topic);
            let Some(message) = loaded else { continue };
            let subscription = Subscription {
                filter: replay.search.filter.clone(),
                qos: options.qos.number(),
                id: replay.id,
                ..Subscription::default()
            };
            if let Fate::InFlight(id) =
                self.offer(&Outgoing::unqueued(&message, options), wall_ms(), sent)
                && self.keeps_deliveries()
            {
                self.outbound.keep(Resend {
                    id,
                    subscription,
                    retain: true,
                    mark: mark(0, &message),
                    topic: message.topic,
                    copy: None,
                });
            }
        }
        self.replays.shrink_to_fit();
    }

    fn replay_figures(&mut self, filter: &str, id: Option<u32>, sent: &mut Sent) {
        let all = std::iter::once(statistics::version()).chain(statistics::figures(&self.mqtt));
        for message in all.filter(|message| topic::matches(filter, &message.topic)) {
            let options = DeliveryOptions {
                qos: Qos::AtMostOnce,
                retain: true,
                ids: id.into_iter().collect(),
            };
            self.offer(&Outgoing::unqueued(&message, options), wall_ms(), sent);
        }
    }

    /// A client that does not take its output misses the round.
    fn report_figures(&mut self, sent: &mut Sent) {
        if !self
            .subscriptions
            .active()
            .any(Subscription::wants_statistics)
        {
            return;
        }
        self.reports_at = Some(Instant::now() + statistics::INTERVAL);
        if self.output.room() == 0 {
            return;
        }
        for message in statistics::figures(&self.mqtt) {
            let arrived = Arrived {
                message,
                copied_to: Vec::new(),
                is_by_filter: true,
            };
            let mut sources = [Source::FanOut, Source::SessionQueue].into_iter();
            if let Some(options) =
                sources.find_map(|source| self.subscriptions.options(&arrived, source))
            {
                self.offer(
                    &Outgoing::unqueued(&arrived.message, options),
                    wall_ms(),
                    sent,
                );
            }
        }
    }

    fn deliver_queued(&mut self, sent: &mut Sent) {
        let Some(mut queues) = self.queues.take_if(|queues| !queues.pending.is_empty()) else {
            return;
        };
        let now_ms = wall_ms();
        while self.output.room() > 0
            && let Some(delivery) = queues.pending.front()
        {
            let receipt = delivery.receipt;
            let Some(consuming) = queues
                .consumers
                .iter()
                .find(|of| of.consumer == receipt.consumer)
            else {
                // The client has left its group. Another member gets the message.
                queues.session.settle([receipt], Outcome::Requeue);
                queues.pending.pop_front();
                continue;
            };
            let arrived = Arrived::of(delivery, &self.mqtt.config.exchange);
            let (options, position) = match &consuming.shared {
                None => (
                    self.subscriptions.options(&arrived, Source::SessionQueue),
                    Some(receipt.position),
                ),
                Some((group, filter)) => (
                    self.subscriptions.group_terms(&arrived, group, filter),
                    None,
                ),
            };
            let message = &arrived.message;
            let is_exact = options
                .as_ref()
                .is_some_and(|of| of.qos == Qos::ExactlyOnce);
            let copied_for = (consuming.shared.as_ref())
                .filter(|_| is_exact && self.copies(&consuming.queue, message))
                .and_then(|(group, filter)| self.subscriptions.get(Some(group), filter).cloned());
            if copied_for.is_some() && !self.outbound.has_room_for_copy() {
                break;
            }
            let outgoing = |options| Outgoing {
                message,
                options,
                position,
                delivery: Some(delivery),
                resent_id: None,
            };
            match options.map_or(Fate::Done, |options| {
                self.offer(&outgoing(options), now_ms, sent)
            }) {
                Fate::InFlight(id) => {
                    if let Some(subscription) = copied_for {
                        self.outbound.keep(Resend {
                            id,
                            retain: subscription.retain_as_published && message.retain,
                            subscription,
                            topic: message.topic.clone(),
                            mark: shared_mark(&consuming.queue, receipt.position, message),
                            copy: Some(Copied::of(message)),
                        });
                    }
                }
                Fate::Done => queues.acknowledged.push(receipt),
                Fate::Dropped => queues.session.settle([receipt], Outcome::Reject),
                Fate::Later => break,
            }
            queues.pending.pop_front();
        }
        self.queues = Some(queues);
    }

    fn deliver_fanned(&mut self, sent: &mut Sent) -> Result<(), End> {
        let Some(member) = self.member.as_ref().filter(|_| self.output.room() > 0) else {
            return Ok(());
        };
        let messages = member.inbox.take(self.output.room());
        if messages.is_empty() && member.is_lost() {
            return Err(End::refused(
                Reason::UNSPECIFIED_ERROR,
                "the broker's queue for QoS 0 was deleted; connect again",
            ));
        }
        let now_ms = wall_ms();
        for fanned in messages {
            if let Some(options) = self.subscriptions.options(&fanned.arrived, Source::FanOut) {
                self.offer(
                    &Outgoing::unqueued(&fanned.arrived.message, options),
                    now_ms,
                    sent,
                );
                self.output.hold(fanned);
            }
        }
        Ok(())
    }

    /// Puts a PUBLISH into the output, if the message is due and the client can take it.
    pub(super) fn offer(&mut self, outgoing: &Outgoing<'_>, now_ms: i64, sent: &mut Sent) -> Fate {
        let Outgoing {
            message,
            ref options,
            position,
            delivery,
            resent_id,
        } = *outgoing;
        let dup = resent_id.is_some()
            || (position.is_some() && delivery.is_some_and(|delivery| delivery.redelivered));
        if !dup
            && message
                .expires_at_ms
                .is_some_and(|at_ms| at_ms.saturating_add(EXPIRY_GRACE_MS) <= now_ms)
        {
            return Fate::Dropped;
        }
        let is_marked = options.qos == Qos::ExactlyOnce && self.subscriptions.is_stored;
        let mark = position
            .filter(|_| is_marked)
            .map_or(0, |position| mark(position, message));
        let offer = Offer {
            qos: options.qos,
            position,
            mark,
        };
        let decide = || resent_id.map_or_else(|| self.outbound.decide(offer), Decision::Send);
        let packet_id = match (options.qos != Qos::AtMostOnce).then(decide) {
            None => 0,
            Some(Decision::Send(packet_id)) => packet_id,
            Some(Decision::Skip) => return Fate::Done,
            Some(Decision::Wait) => return Fate::Later,
            Some(Decision::ReleaseFirst(packet_id)) => {
                self.encoder.ack(
                    AckKind::PubRel,
                    packet_id,
                    Reason::SUCCESS,
                    "",
                    self.output.buffer(),
                );
                return Fate::Later;
            }
        };
        let topic = names::deliverable(&message.topic);
        let (topic, alias) = self.aliases.shorten(&topic);
        let head = PublishHead {
            dup,
            qos: options.qos,
            retain: options.retain,
            topic,
            packet_id,
            alias,
            expiry_s: message.expiry_s(now_ms),
            subscription_ids: &options.ids,
            forwarded: &message.forwarded,
        };
        let (version, payload) = (self.encoder.version, &message.payload);
        if head.packet_len(version, payload.len()) > self.encoder.packet_bytes_max {
            self.mqtt.metrics.messages_dropped.inc();
            return Fate::Dropped;
        }
        head.write(version, payload.len(), self.output.buffer());
        self.output
            .push_payload(payload, delivery, options.retain && delivery.is_none());
        self.aliases.sent(topic, alias);
        sent.count(packet_id == 0, dup);
        self.traffic.sent.publishes += 1;
        if packet_id == 0 {
            return Fate::Done;
        }
        self.outbound
            .sent(packet_id, offer, delivery.map(|delivery| delivery.receipt));
        Fate::InFlight(packet_id)
    }

    pub(super) fn take_pub_ack(&mut self, ack: &Ack) {
        let receipt = self.outbound.acknowledged(ack.packet_id);
        self.settle(receipt, ack.reason);
    }

    pub(super) fn take_pub_rec(&mut self, ack: &Ack) {
        if ack.reason.is_error() {
            let receipt = self.outbound.refused(ack.packet_id);
            return self.settle(receipt, ack.reason);
        }
        let (is_known, receipt) = self.outbound.received(ack.packet_id);
        match self.subscriptions.is_stored {
            true => self
                .queues
                .iter_mut()
                .for_each(|queues| queues.received.extend(receipt)),
            false => self.settle(receipt, ack.reason),
        }
        let reason = if is_known {
            Reason::SUCCESS
        } else {
            Reason::PACKET_IDENTIFIER_NOT_FOUND
        };
        self.encoder.ack(
            AckKind::PubRel,
            ack.packet_id,
            reason,
            "",
            self.output.buffer(),
        );
    }

    /// A client that answers with an error has the message dead-lettered, as in RabbitMQ.
    fn settle(&mut self, receipt: Option<Receipt>, reason: Reason) {
        let (Some(receipt), Some(queues)) = (receipt, &mut self.queues) else {
            return;
        };
        match reason.is_error() {
            true => consumer::settle(
                &mut queues.session,
                [receipt].into_iter(),
                Outcome::Reject,
                &self.client.front.metrics,
            ),
            false => queues.acknowledged.push(receipt),
        }
    }

    /// Acknowledges the messages that have had their PUBREC, and waits until their queues have heard of it. After the
    /// PUBREL the client would take a redelivery for a new message.
    pub(super) async fn settle_received(&mut self) -> Result<(), End> {
        let Some(queues) = self
            .queues
            .as_mut()
            .filter(|queues| !queues.received.is_empty())
        else {
            return Ok(());
        };
        queues.acknowledged.extend(&queues.received);
        queues.flush(&self.client.front.metrics);
        let mut awaited = Vec::new();
        for consuming in &queues.consumers {
            if queues
                .received
                .iter()
                .any(|of| of.consumer == consuming.consumer)
            {
                awaited.push(consuming.queue.clone());
            }
        }
        for queue in awaited {
            let answered = queues.session.stats(&queue).await;
            answered.map_err(|error| violation(Outage::of(&queue, "acknowledging in", &error)))?;
        }
        queues.received.clear();
        Ok(())
    }
}

/// Identifies a message on every broker. The content is hashed too, since a restored queue may use its positions again.
pub(super) fn mark(position: u64, message: &Message) -> u64 {
    let mut hasher = SipHasher13::new();
    hasher.write(&position.to_be_bytes());
    hasher.write(message.topic.as_bytes());
    hasher.write(&message.payload);
    hasher.finish().max(1)
}
