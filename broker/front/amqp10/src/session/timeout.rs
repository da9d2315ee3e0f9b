//! A consumer timeout releases a link's deliveries. The link gets no more until its client has settled them, as in RabbitMQ.
//!
//! The queue cancels the consumer, as it does for every protocol. The link goes on with a new one.

use std::ops::Range;

use amqp10_wire::performative::reply;
use amqp10_wire::{Error, flow};
use broker_queue::{Ask, Outcome};
use broker_vhost::consumer;
use broker_vhost::outage::Outage;
use tokio::time::timeout;

use super::Session;
use super::credit::{answer_without_queue, state};
use super::operation::Done;
use crate::context::Context;
use crate::fault::Fault;
use crate::link::Link;

impl Session {
    /// The queue does not say which deliveries were late, so all of them go back.
    pub(super) fn release_deliveries(&mut self, cx: &mut Context, handle: u32, after_ms: u64) {
        let Some((allowance, subscription)) =
            self.links.get_mut(&handle).and_then(Link::subscription_mut)
        else {
            return;
        };
        let held = self
            .unsettled
            .extract_if(.., |_, receipt| receipt.consumer == subscription.consumer);
        let (numbers, receipts): (Vec<u64>, Vec<_>) = held.unzip();
        let (peer, queue) = (
            cx.client.access.permissions.origin.address,
            &subscription.queue.name,
        );
        tracing::info!(%peer, ?queue, after_ms, "a consumer timeout has released the deliveries of an AMQP 1.0 link");
        cx.settle_accepted();
        cx.queues.settle(receipts, Outcome::Requeue);
        let ids: Vec<u32> = numbers.iter().map(|number| *number as u32).collect();
        for range in flow::ranges(&ids) {
            reply::release(&mut cx.out, self.channel, range);
        }
        if std::mem::take(&mut subscription.is_active) {
            let mut inactive = state(handle, *allowance);
            inactive.is_active = Some(false);
            reply::flow(&mut cx.out, self.channel, &self.windows, Some(inactive));
        }
        let ask = std::mem::replace(&mut subscription.ask, Ask::Nothing);
        if ask != Ask::Nothing {
            let answer = answer_without_queue(handle, allowance, ask == Ask::Drain);
            reply::flow(&mut cx.out, self.channel, &self.windows, Some(answer));
        }
        subscription.released = Some(numbers.len());
        if numbers.is_empty() {
            self.resumable.push(handle);
        }
        self.released
            .extend(numbers.into_iter().map(|number| (number, handle)));
    }

    /// The outcome does not matter, because the queue has the messages again.
    pub(super) fn settle_released(&mut self, numbers: Range<u64>) {
        for (_, handle) in self.released.extract_if(numbers, |_, _| true) {
            if let Some((_, subscription)) =
                self.links.get_mut(&handle).and_then(Link::subscription_mut)
                && let Some(left) = &mut subscription.released
            {
                *left -= 1;
                if *left == 0 {
                    self.resumable.push(handle);
                }
            }
        }
    }

    /// Attaches a new consumer for the next link whose released deliveries are settled.
    pub(super) fn resume_link(&mut self, cx: &mut Context) {
        if !self.is_busy
            && let Some(handle) = self.resumable.pop()
            && let Some((allowance, subscription)) =
                self.links.get_mut(&handle).and_then(Link::subscription_mut)
        {
            let attaching = cx.queues.attach_on_credit(subscription.request.clone());
            subscription.consumer = attaching.consumer;
            (subscription.released, subscription.counted_before) = (None, allowance.count);
            let (queue, bound) = (
                subscription.queue.clone(),
                cx.client.front.config.operation_timeout,
            );
            self.operate(cx, async move {
                let outcome = match timeout(bound, attaching.attached).await {
                    Ok(outcome) => {
                        outcome.map_err(|error| consumer::refused(&queue, &error).into())
                    }
                    Err(_elapsed) => Err(Outage::late(&queue, consumer::CONSUMING).into()),
                };
                Done::Resumed(handle, outcome)
            });
        }
    }

    pub(super) fn resumed(
        &mut self,
        cx: &mut Context,
        handle: u32,
        outcome: Result<(), Fault>,
    ) -> Result<(), Error> {
        let Some((link, subscription)) = self.links.get(&handle).and_then(Link::subscription)
        else {
            return Ok(());
        };
        if outcome.is_ok() && !self.outbox.is_paused {
            subscription.grant(&mut cx.queues, link.allowance);
        }
        self.bear(cx, handle, outcome)?;
        self.resume_link(cx);
        Ok(())
    }
}
