//! What queues say, on its way to the client: confirms, deliveries and cancelled consumers.

use std::vec;

use amqp_wire::method::basic;
use broker_net::socket::Parts;
use broker_queue::{self as queue, ChannelId, Confirm, Consumer, Delivery};

use super::{Connection, OUTPUT_BYTES_MAX};
use crate::channel::{Answer, Channel, Mode};
use crate::confirms::Told;
use crate::consume;
use crate::reply_code::Error;
use crate::transaction::{self, Committed};
use broker_vhost::direct_reply::Reply;
use broker_vhost::metrics::Sent;

/// About what the frames of a delivery take beside its message.
const FRAMES_BYTES: usize = 128;

pub(super) enum Pending {
    Confirmed(ChannelId, Vec<Confirm>),
    Delivered(ChannelId, Consumer, vec::IntoIter<Delivery>),
    Cancelled {
        channel: ChannelId,
        consumer: Consumer,
        by_client: bool,
    },
    TimedOut(ChannelId, Consumer, u64),
    Reply(Box<Reply>),
}

impl Connection {
    pub(super) fn queue_events(&mut self, events: Vec<queue::Event>) {
        for event in events {
            match event {
                queue::Event::Confirmed { channel, confirms } => {
                    self.pending
                        .push_back(Pending::Confirmed(channel, confirms));
                }
                queue::Event::Delivered {
                    channel,
                    consumer,
                    deliveries,
                } => {
                    // Growing step by step, the output would be copied as often.
                    let framed = |delivery: &Delivery| {
                        delivery.message.encoded().len().min(Parts::BODY_BYTES_MIN) + FRAMES_BYTES
                    };
                    let bytes: usize = deliveries.iter().map(framed).sum();
                    self.wire.output().reserve(bytes.min(OUTPUT_BYTES_MAX));
                    let delivered = Pending::Delivered(channel, consumer, deliveries.into_iter());
                    self.pending.push_back(delivered);
                }
                queue::Event::Cancelled {
                    channel,
                    consumer,
                    by_client,
                } => self.pending.push_back(Pending::Cancelled {
                    channel,
                    consumer,
                    by_client,
                }),
                queue::Event::TimedOut {
                    channel,
                    consumer,
                    after_ms,
                } => {
                    let timed_out = Pending::TimedOut(channel, consumer, after_ms);
                    self.pending.push_back(timed_out);
                }
                queue::Event::Notice { .. } => {}
            }
        }
    }

    /// Moves what queues said into the output, up to its bound.
    pub(super) fn deliver_pending(&mut self) {
        while self.wire.unsent_bytes() < OUTPUT_BYTES_MAX {
            let Some(pending) = self.pending.pop_front() else {
                broker_runtime::idle::release(&mut self.pending);
                return;
            };
            match pending {
                Pending::Confirmed(channel, confirms) => self.confirmed(channel, confirms),
                Pending::Delivered(channel, consumer, deliveries) => {
                    self.deliver(channel, consumer, deliveries);
                }
                Pending::Cancelled {
                    channel,
                    consumer,
                    by_client,
                } => self.cancelled(channel, consumer, by_client),
                Pending::TimedOut(channel, consumer, after_ms) => {
                    self.timed_out(channel, consumer, after_ms);
                }
                Pending::Reply(reply) => self.deliver_reply(&reply),
            }
        }
    }

    /// What the output has no room for is the next that is pending.
    fn deliver(
        &mut self,
        id: ChannelId,
        consumer: Consumer,
        mut deliveries: vec::IntoIter<Delivery>,
    ) {
        let Some((&number, channel)) = self.numbers.get(&id).and_then(|number| {
            let channel = self.channels.get_mut(number)?;
            Some((number, channel))
        }) else {
            return;
        };
        let channel = if is_attaching(channel, consumer) {
            self.attached(number);
            let Some(channel) = self.channels.get_mut(&number) else {
                return;
            };
            channel
        } else {
            channel
        };
        let mut sent = Sent::default();
        let mut outcome = Ok(());
        while outcome.is_ok()
            && self.wire.unsent_bytes() < OUTPUT_BYTES_MAX
            && let Some(delivery) = deliveries.next()
        {
            outcome = consume::deliver(
                &mut self.wire,
                number,
                channel,
                consumer,
                delivery,
                &mut sent,
            );
        }
        self.metrics.delivered(sent);
        match outcome {
            Err(error) => self.fail(number, Error::from(error).exception()),
            Ok(()) if deliveries.as_slice().is_empty() => {}
            Ok(()) => self
                .pending
                .push_front(Pending::Delivered(id, consumer, deliveries)),
        }
    }

    fn confirmed(&mut self, id: ChannelId, mut confirms: Vec<Confirm>) {
        let Some(&number) = self.numbers.get(&id) else {
            return;
        };
        let Some(channel) = self.channels.get_mut(&number) else {
            return;
        };
        if let Some(repeats) = &mut channel.repeats {
            let now = tokio::time::Instant::now();
            let answers = confirms
                .into_iter()
                .filter_map(|of| repeats.answer(of, now));
            confirms = answers.collect();
        }
        match &mut channel.mode {
            Mode::Plain => {}
            Mode::Confirm(open) => {
                for told in open.settle(&confirms) {
                    match told {
                        Told::Ack(ack) => self.wire.send(number, &ack),
                        Told::Nack(nack) => self.wire.send(number, &nack),
                    }
                }
                let refused = confirms.iter().filter(|confirm| !confirm.ack).count() as u64;
                self.metrics.messages_refused.inc_by(refused);
                self.metrics
                    .messages_confirmed
                    .inc_by(confirms.len() as u64 - refused);
            }
            Mode::Transaction(transaction) => {
                let answered = confirms
                    .iter()
                    .filter_map(|confirm| transaction.answered(confirm.seq, confirm.ack));
                if let Some(committed) = answered.last() {
                    self.committed(number, committed);
                }
            }
        }
    }

    /// Ends a commit: its settlements are carried out and the client is told.
    pub(super) fn committed(&mut self, number: u16, committed: Committed) {
        let Some(channel) = self.channels.get_mut(&number) else {
            return;
        };
        let Mode::Transaction(transaction) = &mut channel.mode else {
            return;
        };
        consume::settle_committed(&mut self.session, transaction, &self.metrics);
        match committed {
            Committed::Done => {
                let ok = amqp_wire::method::tx::CommitOk {};
                self.wire.send(number, &ok);
                consume::deliver_held(&mut self.wire, number, channel, &self.metrics);
            }
            Committed::Partly => {
                let error = Error::from(transaction::Error::Partial).exception();
                self.fail(number, error.caused_by_ids(90, 20));
            }
        }
    }

    /// A client that cannot be told that its consumer is cancelled loses the channel, as in RabbitMQ.
    fn timed_out(&mut self, id: ChannelId, consumer: Consumer, after_ms: u64) {
        let number = self.numbers.get(&id).copied();
        self.cancelled(id, consumer, false);
        if let Some(channel) = number
            && !self.wire.client_can("consumer_cancel_notify")
        {
            let error = consume::Error::TimedOut { channel, after_ms };
            self.fail(channel, Error::from(error).exception());
        }
    }

    fn cancelled(&mut self, id: ChannelId, consumer: Consumer, by_client: bool) {
        let Some(&number) = self.numbers.get(&id) else {
            return;
        };
        if self
            .channels
            .get(&number)
            .is_some_and(|channel| is_attaching(channel, consumer))
        {
            self.attached(number);
        }
        let Some(channel) = self.channels.get_mut(&number) else {
            return;
        };
        let Some(known) = channel.consumers.remove(&consumer) else {
            return;
        };
        consume::give_back_held(&mut self.session, channel, consumer);
        self.metrics.consumers.dec();
        let consumer_tag = amqp_wire::ShortStr::from(&*known.tag);
        // Its queue may have gone while its cancel was under way: the client waits all the same.
        if by_client || known.cancel.is_some() {
            if known.cancel == Some(Answer::Wanted) {
                self.wire.send(number, &basic::CancelOk { consumer_tag });
            }
        } else if self.wire.client_can("consumer_cancel_notify") {
            let cancel = basic::Cancel {
                consumer_tag,
                no_wait: true,
            };
            match &mut channel.cancels_after_delete {
                Some(cancels) => cancels.push(cancel),
                None => self.wire.send(number, &cancel),
            }
        }
    }
}

/// Whoever hears of a consumer knows that its host has it, before the host's own answer has come.
fn is_attaching(channel: &Channel, consumer: Consumer) -> bool {
    let attaching = channel.attaching.as_ref();
    attaching.is_some_and(|(attaching, ..)| *attaching == consumer)
}
