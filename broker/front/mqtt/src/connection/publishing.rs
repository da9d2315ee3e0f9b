//! A client's PUBLISH, on its way to the queues and back as an acknowledgement.

use broker_queue::Confirm;
use broker_runtime::clock::wall_ms;
use broker_vhost::publish::Routed;
use broker_vhost::publisher::Publisher;
use mqtt_wire::{Ack, AckKind, Publish, Qos, Reason, Version, Violation};
use tokio::time::{Instant, timeout};

use super::end::violation;
use super::{Connection, End, REST_AFTER};
use crate::config::RETAINED_PAYLOAD_BYTES_MAX;
use crate::message::Message;
use crate::retained::LastWrite;
use crate::sessions;

/// A publish that is retained before it is routed, or that waits behind a retained one.
pub(super) struct Deferred {
    message: Message,
    /// `None` at QoS 0.
    number: Option<u64>,
}

impl Connection {
    pub(super) async fn await_lease(&mut self) {
        self.rests_at
            .get_or_insert_with(|| Instant::now() + REST_AFTER);
        let publisher = self
            .publisher
            .get_or_insert_with(|| Box::new(Publisher::new(&self.client)));
        publisher.await_lease(&self.client, self.received_at).await;
    }

    pub(super) fn publish(&mut self, publish: Publish) -> Result<(), End> {
        if publish.retain && publish.payload.len() > RETAINED_PAYLOAD_BYTES_MAX {
            let text = format!("a retained message has at most {RETAINED_PAYLOAD_BYTES_MAX} bytes");
            return Err(End::refused(Reason::PACKET_TOO_LARGE, text));
        }
        let message = Message {
            topic: self
                .aliases
                .resolve(publish.topic.as_str(), publish.alias)?,
            qos: publish.qos,
            retain: publish.retain,
            sender: self.subscriptions.sender(),
            expires_at_ms: Message::expiry(publish.expiry_s, wall_ms),
            forwarded: publish.forwarded,
            payload: publish.payload,
        };
        let routed = match self.route(&message) {
            Err(violation) if !concerns_only_the_message(&violation) => {
                return Err(violation.into());
            }
            routed => routed,
        };
        let number = match message.qos {
            Qos::AtMostOnce => None,
            qos => match self.inbound.enter(publish.packet_id, qos) {
                None => return Ok(()),
                number => number,
            },
        };
        match routed {
            Err(violation) => return self.refuse(number, violation),
            Ok(_) if message.retain || !self.deferred.is_empty() => {
                self.deferred.push_back(Deferred { message, number })
            }
            Ok(routed) => self.send(routed, number),
        }
        Ok(())
    }

    /// Stores the retained messages among the deferred publishes, and then routes them all in their order.
    pub(super) async fn release_deferred(&mut self) -> Result<(), End> {
        if self.deferred.is_empty() {
            return Ok(());
        }
        self.flush();
        // The write may be given up, and repeated while the connection ends.
        let last = std::mem::replace(&mut self.last_retained, LastWrite::Unanswered);
        let retained: Vec<&Message> = self
            .deferred
            .iter()
            .map(|deferred| &deferred.message)
            .filter(|message| message.retain)
            .collect();
        let scope = sessions::split(&self.key).0.into();
        let confirm_owner = || self.save(None, None);
        let writing =
            (self.mqtt.retained).write((&scope, &self.key), last, retained, confirm_owner);
        let written = timeout(self.client.front.config.operation_timeout, writing).await??;
        self.last_retained = written.last;
        let mut refusals = written.refusals.into_iter();
        // A subscriber that has missed the write was bound before now.
        self.received_at = Instant::now();
        self.await_lease().await;
        let mut outcome = Ok(());
        for Deferred { message, number } in std::mem::take(&mut self.deferred) {
            let routed = match message.retain.then(|| refusals.next()).flatten().flatten() {
                Some(full) => Err(Violation::new(Reason::QUOTA_EXCEEDED, full.to_string())),
                None => self.route(&message),
            };
            match routed {
                Ok(mut routed) => {
                    // It is kept for later subscribers, so it must raise no alert.
                    routed.is_unroutable &= !message.retain;
                    self.send(routed, number);
                }
                Err(violation) => {
                    let refused = self.refuse(number, violation);
                    outcome = outcome.and(refused);
                }
            }
        }
        outcome
    }

    fn route(&mut self, message: &Message) -> Result<Routed, Violation> {
        let publisher = self
            .publisher
            .get_or_insert_with(|| Box::new(Publisher::new(&self.client)));
        message
            .route((&self.client, publisher), &self.mqtt.config.exchange)
            .map_err(violation)
    }

    fn send(&mut self, routed: Routed, number: Option<u64>) {
        if let Some(number) =
            number.filter(|_| routed.to.queues.is_empty() && routed.to.later.is_none())
        {
            self.inbound.note_no_subscribers(number);
        }
        self.queues();
        if let (Some(publisher), Some(queues)) = (&mut self.publisher, &mut self.queues) {
            publisher.count_to_confirm(number.is_some());
            publisher.send(
                &self.client,
                &mut queues.session,
                queues.channel,
                number,
                routed,
            );
        }
    }

    /// Only an acknowledgement of MQTT 5 can carry a refusal. Any other client loses its connection.
    fn refuse(&mut self, number: Option<u64>, violation: Violation) -> Result<(), End> {
        self.client.front.metrics.messages_refused.inc();
        let is_in_answer = concerns_only_the_message(&violation);
        let reason = if is_in_answer {
            violation.reason
        } else {
            Reason::UNSPECIFIED_ERROR
        };
        number.inspect(|number| self.inbound.refuse(*number, reason, &violation.text));
        match is_in_answer && number.is_some() && self.encoder.version == Version::V5 {
            true => Ok(()),
            false => Err(violation.into()),
        }
    }

    pub(super) fn take_confirms(&mut self, confirms: &[Confirm]) {
        let mut refused = 0;
        for confirm in confirms {
            if confirm.ack {
                self.inbound.confirm(confirm.seq);
            } else {
                let text = "a queue has refused the message: it is full or not available";
                self.inbound
                    .refuse(confirm.seq, Reason::IMPLEMENTATION_SPECIFIC_ERROR, text);
                refused += 1;
            }
        }
        let metrics = &self.client.front.metrics;
        metrics
            .messages_confirmed
            .inc_by(confirms.len() as u64 - refused);
        metrics.messages_refused.inc_by(refused);
    }

    /// Puts the acknowledgements that are due into the output.
    pub(super) fn answer_publishes(&mut self) -> Result<(), End> {
        while let Some(answer) = self.inbound.next_answer() {
            let kind = if answer.qos == Qos::ExactlyOnce {
                AckKind::PubRec
            } else {
                AckKind::PubAck
            };
            let text = answer.text.as_deref().unwrap_or_default();
            if !self.encoder.ack(
                kind,
                answer.packet_id,
                answer.reason,
                text,
                self.output.buffer(),
            ) {
                self.inbound.stop_answering();
                return Err(End::refused(answer.reason, text.to_owned()));
            }
        }
        Ok(())
    }

    pub(super) fn take_pub_rel(&mut self, ack: &Ack) {
        let reason = if self.inbound.release(ack.packet_id) {
            Reason::SUCCESS
        } else {
            Reason::PACKET_IDENTIFIER_NOT_FOUND
        };
        self.encoder.ack(
            AckKind::PubComp,
            ack.packet_id,
            reason,
            "",
            self.output.buffer(),
        );
    }
}

/// Whether the connection can go on after this refusal of a publish.
fn concerns_only_the_message(violation: &Violation) -> bool {
    [
        Reason::PAYLOAD_FORMAT_INVALID,
        Reason::QUOTA_EXCEEDED,
        Reason::IMPLEMENTATION_SPECIFIC_ERROR,
    ]
    .contains(&violation.reason)
}
