//! Retained messages, and shared ones with QoS 2, whose exchange outlasts a connection.
//!
//! A lasting session stores such a delivery before its PUBLISH. The queue of a group takes its message back all the same.
//! The member that gets it next finds that a session has taken it, and only acknowledges it.

use std::hash::Hasher as _;

use broker_runtime::clock::wall_ms;
use broker_vhost::checks;
use broker_vhost::metrics::Sent;
use machine::metadata::image::Queue;
use mqtt_wire::{AckKind, Qos, Reason};
use siphasher::sip::SipHasher13;

use super::delivering::{Fate, Outgoing, mark};
use super::{Connection, End, Replay};
use crate::message::{Arrived, Message};
use crate::outbound::Resend;
use crate::retained::Search;
use crate::sessions;

/// A longer message of a group is not copied into a session.
const COPY_BYTES_MAX: usize = 1 << 20;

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

    /// Goes on with the retained messages that the last connection did not send.
    pub(super) async fn resume_replays(&mut self, searches: Vec<Search>) {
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

    /// Acknowledges the returned messages of groups that a session has taken. The caller sets the deadline.
    pub(super) async fn skip_taken(&mut self) {
        let Some(queues) = &mut self.queues else {
            return;
        };
        let mut returned = Vec::new();
        for delivery in queues.pending.iter().filter(|of| of.redelivered) {
            let receipt = delivery.receipt;
            let mut groups = queues.consumers.iter().filter(|of| of.shared.is_some());
            if let Some(group) = groups.find(|of| of.consumer == receipt.consumer)
                && let Arrived { message, .. } = Arrived::of(delivery, &self.mqtt.config.exchange)
                && message.qos == Qos::ExactlyOnce
            {
                returned.push((
                    receipt,
                    shared_mark(&group.queue, receipt.position, &message),
                ));
            }
        }
        if !returned.is_empty() && self.mqtt.stores_session_details() {
            let marks = returned.iter().map(|(_, mark)| *mark).collect();
            let taken = self.mqtt.sessions.find_taken(marks).await;
            for (receipt, mark) in returned {
                if taken.contains(&mark) {
                    queues.pending.retain(|of| of.receipt != receipt);
                    queues.acknowledged.push(receipt);
                }
            }
        }
        queues.has_returns = false;
    }
}

/// Several groups may have the same message at the same position.
pub(super) fn shared_mark(queue: &Queue, position: u64, message: &Message) -> u64 {
    let mut hasher = SipHasher13::new();
    hasher.write(&queue.id.to_be_bytes());
    hasher.write(&mark(position, message).to_be_bytes());
    hasher.finish()
}
