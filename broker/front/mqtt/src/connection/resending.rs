//! Retained messages, and shared ones with QoS 2, whose exchange outlasts a connection.
//!
//! A lasting session stores such a delivery before its PUBLISH. The queue of a group takes its message back all the same.
//! The member that gets it next finds that a session has taken it, and only acknowledges it.

use std::collections::HashSet;
use std::hash::Hasher as _;
use std::ops::Range;
use std::sync::Arc;

use broker_queue::Delivery;
use broker_runtime::clock::wall_ms;
use broker_vhost::checks;
use broker_vhost::metrics::Sent;
use machine::metadata::image::Queue;
use mqtt_wire::{AckKind, Qos, Reason};
use siphasher::sip::SipHasher13;
use tokio::time::timeout;

use super::delivering::{Fate, Outgoing, mark};
use super::{Connection, End, Replay};
use crate::message::{Arrived, Message};
use crate::outbound::Resend;
use crate::retained::Search;
use crate::subscriptions::Subscription;
use crate::{Mqtt, sessions};

/// A longer message of a group is not copied into a session.
const COPY_BYTES_MAX: usize = 1 << 20;

/// A save stores so many replays with their filters. Each save writes them all.
const SAVED_FILTERS_MAX: usize = 16;

/// A message that the queue of a group has delivered again.
pub(super) struct Returned {
    delivery: Delivery,
    is_taken: bool,
}

impl Connection {
    pub(super) fn keeps_deliveries(&self) -> bool {
        self.subscriptions.is_stored && self.expiry_s > 0 && self.mqtt.stores_session_details()
    }

    /// Whether the session takes over a message of a group with QoS 2. A ledger would count the acknowledgement of the
    /// next member as the message's effect.
    pub(super) fn copies(&self, queue: &Queue, message: &Message) -> bool {
        self.keeps_deliveries()
            && message.size() <= COPY_BYTES_MAX
            && checks::check_acknowledges(&self.client.front, queue, true).is_ok()
    }

    /// The first replays, and the positions of the others among `subscriptions`.
    pub(super) fn saved_replays(
        &self,
        subscriptions: &[Subscription],
    ) -> (Vec<Search>, Vec<Range<usize>>) {
        if self.replays.is_empty() || !self.keeps_deliveries() {
            return Default::default();
        }
        let mut replays = self.replays.iter();
        let first = replays.by_ref().take(SAVED_FILTERS_MAX);
        let searches = first.map(|replay| replay.search.clone()).collect();
        let later: HashSet<&str> = replays.map(Replay::filter).collect();
        let mut ranges: Vec<Range<usize>> = Vec::new();
        for (at, subscription) in subscriptions.iter().enumerate() {
            if subscription.group.is_some() || !later.contains(&*subscription.filter) {
                continue;
            }
            match ranges.last_mut().filter(|last| last.end == at) {
                Some(last) => last.end += 1,
                None => ranges.push(at..at + 1),
            }
        }
        (searches, ranges)
    }

    /// Goes on with the retained messages that the last connection did not send.
    pub(super) async fn resume_replays(&mut self, searches: Vec<Search>, later: Vec<Range<usize>>) {
        if searches.is_empty() && self.outbound.next_due().is_none() {
            return;
        }
        self.mqtt.retained.await_complete().await;
        let positions = self.subscriptions.positions();
        for search in searches {
            let at = positions.get(&(None, &*search.filter)).copied();
            if let Some(subscription) = at
                .map(|at| &self.subscriptions.all[at])
                .filter(|of| !of.is_suspended)
            {
                self.replays
                    .push_back(Replay::resumed(subscription, search));
            }
        }
        let later = later
            .into_iter()
            .filter_map(|range| self.subscriptions.all.get(range));
        let active = later.flatten().filter(|of| !of.is_suspended);
        self.replays.extend(active.map(Replay::of));
    }

    /// Sends the deliveries of earlier connections again, as far as the window and the output have room.
    pub(super) async fn resend(&mut self, sent: &mut Sent) -> Result<(), End> {
        while self.output.room() > 0
            && self.outbound.has_room()
            && let Some(resend) = self.outbound.next_due().cloned()
        {
            let message = self.message_of(&resend).await;
            self.confirm_access().await?;
            let message = message.filter(|_| self.may_resume(&resend.subscription).is_ok());
            let fate = message.map(|message| {
                let outgoing = Outgoing {
                    resent_id: Some(resend.id),
                    ..Outgoing::unqueued(&message, resend.options())
                };
                self.offer(&outgoing, wall_ms(), sent)
            });
            if let Some(Fate::InFlight(_)) = fate {
                self.outbound.keep(resend);
            } else if self.outbound.give_up(resend.id) {
                self.encoder.ack(
                    AckKind::PubRel,
                    resend.id,
                    Reason::SUCCESS,
                    "",
                    self.output.buffer(),
                );
            }
        }
        Ok(())
    }

    /// `None` for a retained message that was replaced or deleted since. The session's queue has the newer one.
    async fn message_of(&self, resend: &Resend) -> Option<Message> {
        if let Some(copy) = &resend.copy {
            return copy.message(&resend.topic);
        }
        let retained = self
            .mqtt
            .retained
            .get(sessions::split(&self.key).0, &resend.topic)
            .await;
        retained.filter(|message| mark(0, message) == resend.mark)
    }

    /// Holds the returned messages of groups back, and asks whether a session has taken them. Other messages go on.
    pub(super) fn ask_about_returned(&mut self) {
        let Some(queues) = self.queues.as_mut().filter(|queues| queues.has_returns) else {
            return;
        };
        queues.has_returns = false;
        if !self.mqtt.stores_session_details() {
            return;
        }
        let mut marked = Vec::new();
        for delivery in std::mem::take(&mut queues.pending) {
            let receipt = delivery.receipt;
            let mut groups = queues.consumers.iter().filter(|of| of.shared.is_some());
            if delivery.redelivered
                && let Some(group) = groups.find(|of| of.consumer == receipt.consumer)
                && let Arrived { message, .. } = Arrived::of(&delivery, &self.mqtt.config.exchange)
                && message.qos == Qos::ExactlyOnce
            {
                marked.push((
                    delivery,
                    shared_mark(&group.queue, receipt.position, &message),
                ));
            } else {
                queues.pending.push_back(delivery);
            }
        }
        if !marked.is_empty() {
            let inquiries = queues.inquiries.get_or_insert_default();
            inquiries.spawn(inquire(self.mqtt.clone(), marked));
        }
    }

    /// A message that a session has taken is only acknowledged.
    pub(super) fn take_returned(&mut self, answered: Vec<Returned>) {
        let queues = self.queues();
        queues.inquiries.take_if(|inquiries| inquiries.is_empty());
        for Returned { delivery, is_taken } in answered.into_iter().rev() {
            match is_taken {
                true => queues.acknowledged.push(delivery.receipt),
                false => queues.pending.push_front(delivery),
            }
        }
    }
}

/// Asks until every coordinator has answered.
async fn inquire(mqtt: Arc<Mqtt>, marked: Vec<(Delivery, u64)>) -> Vec<Returned> {
    let limit = mqtt.front.config.operation_timeout;
    let taken = loop {
        let marks = marked.iter().map(|(_, mark)| *mark).collect();
        if let Ok(taken) = timeout(limit, mqtt.sessions.find_taken(marks)).await {
            break taken;
        }
    };
    let answer = |(delivery, mark)| Returned {
        delivery,
        is_taken: taken.contains(&mark),
    };
    marked.into_iter().map(answer).collect()
}

/// Several groups may have the same message at the same position.
pub(super) fn shared_mark(queue: &Queue, position: u64, message: &Message) -> u64 {
    let mut hasher = SipHasher13::new();
    hasher.write(&queue.id.to_be_bytes());
    hasher.write(&mark(position, message).to_be_bytes());
    hasher.finish()
}
