//! Moves messages from a session's outbox into transfer frames.

use std::vec;

use amqp10_wire::performative::reply::{self, TRANSFER_BYTES};
use amqp10_wire::{Condition, Error, frame};
use broker_net::socket::Parts;
use broker_queue::{Delivery, Event, Message, Packed};
use broker_vhost::metrics::Sent;
use bytes::{Buf as _, BufMut as _, BytesMut};
use machine::metadata::image::QueueKind;

use super::Session;
use super::outbox::{Item, Rest};
use crate::context::{Context, OUTPUT_BYTES_MAX};
use crate::convert::{self, Occasion};
use crate::link::{Link, Outgoing};

/// The settings of a link that a transfer needs.
#[derive(Clone, Copy)]
struct LinkSettings {
    handle: u32,
    is_presettled: bool,
    message_bytes_max: u64,
}

impl LinkSettings {
    fn of(handle: u32, link: &Outgoing) -> Self {
        Self {
            handle,
            is_presettled: link.is_presettled,
            message_bytes_max: link.message_bytes_max,
        }
    }

    #[inline]
    fn check_size(self, bytes: usize) -> Result<(), Error> {
        let max = self.message_bytes_max;
        if max > 0 && bytes as u64 > max {
            return Err(Condition::MessageSizeExceeded.because(format!(
                "message size ({bytes} bytes) > maximum message size ({max} bytes) of the link"
            )));
        }
        Ok(())
    }
}

impl Session {
    /// Takes an event of the link's consumer.
    pub(crate) fn enqueue(&mut self, cx: &mut Context, handle: u32, event: Event) {
        self.answer_attach(cx, handle);
        let Some((_, subscription)) = self.links.get(&handle).and_then(Link::subscription) else {
            return;
        };
        let queue = &subscription.queue;
        let named = || format!("queue '{}' in vhost '{}'", queue.name, queue.vhost);
        let item = match event {
            Event::Delivered { deliveries, .. } => Item::Deliveries(deliveries.into_iter()),
            Event::Notice { notice, .. } => Item::Notice(notice),
            Event::TimedOut { after_ms, .. } => Item::TimedOut(after_ms),
            Event::Cancelled { .. } => Item::Detach(
                Condition::ResourceDeleted
                    .because(format!("{} was deleted, or its home is down", named())),
            ),
            Event::Confirmed { .. } => return,
        };
        self.outbox.push(handle, item);
    }

    /// A direct reply is dropped if its link has no credit.
    pub(crate) fn enqueue_reply(&mut self, cx: &mut Context, handle: u32, reply: &Message) {
        let link = self.links.get_mut(&handle).and_then(Link::outgoing);
        let mut sent = Sent::default();
        if let Some(link) = link.filter(|link| link.allowance.credit() > 0) {
            let mut message = BytesMut::new();
            convert::write(
                &Packed::from(reply),
                Occasion::default(),
                &cx.config.mqtt_exchange,
                &mut message,
            );
            if self
                .outbox
                .push_own(cx, handle, Item::Message(message.freeze()))
                .is_ok()
            {
                link.allowance.count += 1;
                sent.count(true, false);
                return cx.client.front.metrics.delivered(sent);
            }
        }
        cx.client.front.metrics.replies_dropped.inc();
    }

    pub(crate) fn can_deliver(&self) -> bool {
        self.outbox.is_ready(self.windows.can_send())
    }

    /// Sends as much as the client's window and the output's bound allow.
    pub(crate) fn deliver(&mut self, cx: &mut Context) {
        while cx.has_room() && self.can_deliver() {
            if let Some(rest) = self.outbox.rest.take() {
                self.continue_message(cx, rest);
                continue;
            }
            // Growing step by step, the output would be copied as often.
            cx.out.reserve(
                self.outbox
                    .copied_bytes()
                    .min(OUTPUT_BYTES_MAX.saturating_sub(cx.out.len())),
            );
            let Some((handle, item)) = self.outbox.pop(cx) else {
                break;
            };
            match item {
                Item::Deliveries(deliveries) => self.send_deliveries(cx, handle, deliveries),
                Item::Notice(notice) => self.tell(cx, handle, &notice),
                Item::Detach(error) => self.fail_link(cx, handle, error),
                Item::TimedOut(after_ms) => self.release_deliveries(cx, handle, after_ms),
                Item::Flow(state) => {
                    reply::flow(&mut cx.out, self.channel, &self.windows, Some(state))
                }
                Item::Message(message) => {
                    if let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing) {
                        let settings = LinkSettings::of(handle, link);
                        self.begin_message(cx, settings, |cx| cx.out.extend_from_slice(&message));
                    }
                }
            }
        }
        self.resume_link(cx);
        self.pace_queues(cx);
    }

    fn send_deliveries(
        &mut self,
        cx: &mut Context,
        handle: u32,
        mut deliveries: vec::IntoIter<Delivery>,
    ) {
        let Some((link, subscription)) = self.links.get(&handle).and_then(Link::subscription)
        else {
            return;
        };
        let settings = LinkSettings::of(handle, link);
        let is_of_stream = matches!(subscription.queue.kind, QueueKind::Stream { .. });
        let (first, mut sent) = (self.deliveries, Sent::default());
        while cx.has_room()
            && self.windows.can_send()
            && self.outbox.rest.is_none()
            && let Some(delivery) = deliveries.next()
        {
            let occasion = Occasion {
                is_of_stream,
                redelivered: delivery.redelivered,
                delivery_count: delivery.delivery_count,
                acquired_count: delivery.acquired_count,
            };
            let write = |cx: &mut Context| {
                convert::write(
                    &delivery.message,
                    occasion,
                    &cx.config.mqtt_exchange,
                    &mut cx.out,
                )
            };
            let number = match delivery.message.encoded().len() < Parts::BODY_BYTES_MIN {
                true => self.begin_message(cx, settings, write),
                false => self.begin_shared(cx, settings, &delivery, occasion),
            };
            let Some(number) = number else {
                break;
            };
            sent.count(settings.is_presettled, delivery.redelivered);
            if !settings.is_presettled {
                self.unsettled.insert(number, delivery.receipt);
            }
        }
        cx.client.front.metrics.delivered(sent);
        if let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing) {
            link.allowance.count += self.deliveries - first;
            if !deliveries.as_slice().is_empty() {
                self.outbox.put_back(handle, deliveries);
            }
        }
    }

    /// Sends the first frame of a message, which `write` appends to the output. Returns the delivery's number, or
    /// `None` if the message is too large for the link, which is detached then.
    #[inline]
    fn begin_message(
        &mut self,
        cx: &mut Context,
        settings: LinkSettings,
        write: impl FnOnce(&mut Context),
    ) -> Option<u64> {
        let LinkSettings {
            handle,
            is_presettled: is_settled,
            ..
        } = settings;
        let (start, number, id) = (cx.out.len(), self.deliveries, self.deliveries as u32);
        reply::transfer(&mut cx.out, self.channel, handle, id, is_settled, false);
        write(cx);
        let bytes = cx.out.len() - start - TRANSFER_BYTES;
        if let Err(error) = settings.check_size(bytes) {
            cx.out.truncate(start);
            self.fail_link(cx, handle, error);
            return None;
        }
        self.deliveries += 1;
        if TRANSFER_BYTES + bytes <= cx.negotiated.frame_max as usize {
            frame::seal(&mut cx.out, start);
            self.windows.send();
        } else {
            // After a split the output is copied at its next write, so the smaller part is copied.
            let payload = if bytes < start {
                let payload = bytes::Bytes::copy_from_slice(&cx.out[start + TRANSFER_BYTES..]);
                cx.out.truncate(start);
                payload
            } else {
                cx.out.split_off(start).freeze().slice(TRANSFER_BYTES..)
            };
            self.continue_message(
                cx,
                Rest {
                    handle,
                    id,
                    is_settled,
                    payload: payload.into(),
                    is_shared: false,
                },
            );
        }
        Some(number)
    }

    /// As [`Self::begin_message`], without a copy of the delivery's body.
    fn begin_shared(
        &mut self,
        cx: &mut Context,
        settings: LinkSettings,
        delivery: &Delivery,
        occasion: Occasion,
    ) -> Option<u64> {
        let (body, mut payload, mut sections) =
            (delivery.shared_body(), Parts::default(), BytesMut::new());
        let share =
            |sections: &mut BytesMut, part: &[u8]| payload.share(sections, body.slice_ref(part));
        convert::write_with(
            &delivery.message,
            occasion,
            &cx.config.mqtt_exchange,
            &mut sections,
            share,
        );
        payload.push(sections.freeze());
        if let Err(error) = settings.check_size(payload.len()) {
            self.fail_link(cx, settings.handle, error);
            return None;
        }
        let number = self.deliveries;
        self.deliveries += 1;
        let rest = Rest {
            handle: settings.handle,
            id: number as u32,
            is_settled: settings.is_presettled,
            payload,
            is_shared: true,
        };
        self.continue_message(cx, rest);
        Some(number)
    }

    /// Sends one frame.
    fn continue_message(&mut self, cx: &mut Context, mut rest: Rest) {
        let bytes = rest
            .payload
            .len()
            .min(cx.negotiated.frame_max as usize - TRANSFER_BYTES);
        let (start, more) = (cx.out.len(), bytes < rest.payload.len());
        reply::transfer(
            &mut cx.out,
            self.channel,
            rest.handle,
            rest.id,
            rest.is_settled,
            more,
        );
        frame::seal_before(&mut cx.out, start, bytes);
        if rest.is_shared {
            cx.parts.share_from(&mut cx.out, &mut rest.payload, bytes);
        } else {
            cx.out.put((&mut rest.payload).take(bytes));
        }
        self.windows.send();
        self.outbox.rest = more.then_some(rest);
    }
}
