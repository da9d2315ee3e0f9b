//! The events of queues on their way to the client, and the ACK and NACK that answer deliveries.

use std::io::Write as _;
use std::vec;

use amqp_wire::{Properties, ReplyCode};
use broker_net::socket::Parts;
use broker_queue::{Confirm, Consumer, Delivery, Event, Outcome};
use broker_vhost::consumer;
use broker_vhost::delivery::changed_properties;
use broker_vhost::metrics::Sent;
use bytes::Bytes;
use stomp_wire::{Command, Frame, Version, destination};

use super::Connection;
use crate::error::Error;
use crate::message;
use crate::subscription::Ack;
use crate::unacked::{self, SEPARATOR};

/// About what the headers of MESSAGE take beside those of the message.
const HEADERS_BYTES: usize = 256;

pub(super) enum Pending {
    Delivered(Consumer, vec::IntoIter<Delivery>),
    Cancelled(Consumer),
    TimedOut { after_ms: u64 },
}

impl Connection {
    pub(super) fn queue_events(&mut self, events: Vec<Event>) {
        for event in events {
            let pending = match event {
                Event::Confirmed { confirms, .. } => {
                    self.confirmed(&confirms);
                    continue;
                }
                Event::Delivered {
                    consumer,
                    deliveries,
                    ..
                } => Pending::Delivered(consumer, deliveries.into_iter()),
                Event::Cancelled { consumer, .. } => Pending::Cancelled(consumer),
                Event::TimedOut { after_ms, .. } => Pending::TimedOut { after_ms },
                Event::Notice { .. } => continue,
            };
            self.pending.push_back(pending);
        }
    }

    fn confirmed(&mut self, confirms: &[Confirm]) {
        for confirm in confirms {
            self.replies.complete(confirm.seq, confirm.ack);
        }
        let taken = confirms.iter().filter(|confirm| confirm.ack).count();
        let metrics = &self.client.front.metrics;
        metrics.messages_confirmed.inc_by(taken as u64);
        metrics
            .messages_refused
            .inc_by((confirms.len() - taken) as u64);
    }

    /// Moves the events of queues into the output, up to its bound.
    pub(super) fn deliver_pending(&mut self) -> Result<(), Error> {
        while self.framed.has_room() {
            match self.pending.pop_front() {
                Some(Pending::Delivered(consumer, deliveries)) => {
                    self.deliver(consumer, deliveries)
                }
                Some(Pending::Cancelled(consumer)) => self.cancelled(consumer)?,
                Some(Pending::TimedOut { after_ms }) => {
                    let text = format!(
                        "delivery acknowledgement timed out. Timeout value used: {after_ms} ms"
                    );
                    return Err(Error::coded(ReplyCode::PreconditionFailed, text));
                }
                None => {
                    broker_runtime::idle::release(&mut self.pending);
                    break;
                }
            }
        }
        Ok(())
    }

    /// Deliveries that do not fit the output go back to the front of `pending`.
    fn deliver(&mut self, consumer: Consumer, mut deliveries: vec::IntoIter<Delivery>) {
        let Some(subscription) = self.subscriptions.get(&consumer) else {
            return;
        };
        let (tag, ack) = (&subscription.tag, subscription.options.ack);
        let has_ack_header = ack != Ack::Auto && self.framed.version == Version::V12;
        let frame_bytes = |delivery: &Delivery| {
            delivery.message.encoded().len().min(Parts::BODY_BYTES_MIN) + HEADERS_BYTES
        };
        self.framed
            .reserve(deliveries.as_slice().iter().map(frame_bytes).sum());
        let (mut sent, mut scratch) = (Sent::default(), Vec::new());
        while self.framed.has_room()
            && let Some(delivery) = deliveries.next()
        {
            self.last_delivery += 1;
            let (head, body) = delivery.message.open();
            let encoded = changed_properties(&delivery, &head)
                .unwrap_or_else(|| Bytes::copy_from_slice(head.properties));
            // They were checked when the message was published.
            let properties = Properties::parse(encoded).unwrap_or_default();
            self.framed.send_message(&delivery, body, |frame| {
                if let Some(id) = tag.id() {
                    frame.header("subscription", id);
                }
                scratch.clear();
                destination::write(head.exchange(), head.routing_key(), &mut scratch);
                frame.header("destination", &scratch);
                scratch.clear();
                scratch.extend_from_slice(&tag.0);
                write!(
                    scratch,
                    "{SEPARATOR}{}{SEPARATOR}{}",
                    self.session_id, self.last_delivery
                )
                .expect("a vector takes every write");
                frame.header("message-id", &scratch);
                frame.header(
                    "redelivered",
                    if delivery.redelivered {
                        "true"
                    } else {
                        "false"
                    },
                );
                if has_ack_header {
                    frame.header("ack", &scratch);
                }
                message::write_headers(&properties, frame, &mut scratch);
            });
            if ack != Ack::Auto {
                (self.unacked).insert(self.last_delivery, delivery.receipt, ack == Ack::Cumulative);
            }
            sent.count(ack == Ack::Auto, delivery.redelivered);
        }
        self.client.front.metrics.delivered(sent);
        if !deliveries.as_slice().is_empty() {
            self.pending
                .push_front(Pending::Delivered(consumer, deliveries));
        }
    }

    /// A consumer's last event: after UNSUBSCRIBE, or because its queue is gone.
    fn cancelled(&mut self, consumer: Consumer) -> Result<(), Error> {
        let Some(subscription) = self.subscriptions.remove(&consumer) else {
            return Ok(());
        };
        self.client.front.metrics.consumers.dec();
        let tag = &subscription.tag;
        if self.active.get(tag) == Some(&consumer) {
            self.active.remove(tag);
            let detail = format!(
                "The server has canceled a subscription.\nNo more messages will be delivered for {}.\n",
                tag.describe()
            );
            let error = Error::new("Server cancelled subscription", detail);
            self.framed.send_error(&error, Some(tag.name()));
        }
        if let Some(number) = subscription.receipt {
            self.replies.complete(number, true);
        }
        self.flush()
    }

    /// ACK or NACK.
    pub(super) fn settle(&mut self, frame: &Frame) -> Result<(), Error> {
        let command = frame.command.name();
        let name = match self.framed.version {
            Version::V12 => "id",
            Version::V10 | Version::V11 => "message-id",
        };
        let id = frame.header(name).ok_or_else(|| {
            Error::new(
                "Missing header",
                format!("\"{command}\" must include the \"{name}\" header\n"),
            )
        })?;
        let (session_id, number) = unacked::parse_id(id).ok_or_else(|| {
            Error::new(
                "Invalid header",
                format!("\"{command}\" must include a valid \"{name}\" header\n"),
            )
        })?;
        // The same number names another message on each connection.
        if session_id != self.session_id.as_bytes() {
            return Err(unacked::not_found(number));
        }
        self.unacked.check(number)?;
        let outcome = match (&frame.command, frame.flag("requeue")) {
            (Command::Ack, _) => Outcome::Ack,
            (_, Some(false)) => Outcome::Reject,
            _ => Outcome::Requeue,
        };
        let front = &self.client.front;
        if let Some(id) = frame.header("transaction") {
            return self
                .transactions
                .add_settlement(front, id, (number, outcome));
        }
        let receipts = self.unacked.take(number).into_iter();
        consumer::settle(&mut self.session, receipts, outcome, &front.metrics);
        Ok(())
    }
}
