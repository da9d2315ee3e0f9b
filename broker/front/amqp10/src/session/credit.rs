//! The credit of a receiver. A queue gets it as a limit of its deliveries, and answers `drain` and `echo` behind them.

use amqp10_wire::Error;
use amqp10_wire::flow::Allowance;
use amqp10_wire::performative::Flow;
use amqp10_wire::performative::reply::{self, LinkState};
use broker_queue::{Ask, Notice};

use super::Session;
use super::outbox::Item;
use crate::context::Context;
use crate::link::{Link, Source};

impl Session {
    pub(super) fn follow_receiver(
        &mut self,
        cx: &mut Context,
        handle: u32,
        flow: &Flow,
    ) -> Result<(), Error> {
        let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing) else {
            return Ok(());
        };
        link.allowance.follow(flow);
        if let Source::Queue(subscription) = &mut link.source
            && subscription.released.is_none()
        {
            subscription.ask = match (flow.drain, flow.echo || subscription.ask == Ask::Echo) {
                (true, _) => Ask::Drain,
                (false, true) => Ask::Echo,
                (false, false) => Ask::Nothing,
            };
            if !self.outbox.is_paused {
                // A queue with a ledger or with group keys may deliver more once it has these.
                cx.settle_accepted();
                subscription.grant(&mut cx.queues, link.allowance);
            }
            return Ok(());
        }
        if !flow.drain && !flow.echo {
            return Ok(());
        }
        let state = answer_without_queue(handle, &mut link.allowance, flow.drain);
        self.outbox.push_own(cx, handle, Item::Flow(state))
    }

    /// Passes a queue's notice on to the client, now that the deliveries before it are sent.
    pub(super) fn tell(&mut self, cx: &mut Context, handle: u32, notice: &Notice) {
        let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing) else {
            return;
        };
        let state = match (notice, &mut link.source) {
            (
                &Notice::Credit {
                    consumer,
                    count,
                    available,
                    drained,
                },
                Source::Queue(subscription),
            ) if subscription.is_served_by(consumer) => {
                link.allowance.count = subscription.counted_before + count;
                if subscription.ask == Ask::Echo || (drained && link.allowance.credit() == 0) {
                    subscription.ask = Ask::Nothing;
                }
                LinkState {
                    available: Some(available.try_into().unwrap_or(u32::MAX)),
                    drain: drained,
                    ..state(handle, link.allowance)
                }
            }
            (
                &Notice::Active {
                    consumer,
                    is_active,
                },
                Source::Queue(subscription),
            ) if subscription.is_served_by(consumer) => {
                subscription.is_active = is_active;
                LinkState {
                    is_active: Some(is_active),
                    ..state(handle, link.allowance)
                }
            }
            _ => return,
        };
        reply::flow(&mut cx.out, self.channel, &self.windows, Some(state));
    }

    /// A client with much credit and a shut window would make the broker hold its whole queue. So its queues lose the credit
    /// while deliveries wait for the window.
    pub(super) fn pace_queues(&mut self, cx: &mut Context) {
        let is_paused = match self.outbox.is_paused {
            true => !self.outbox.is_empty(),
            false => self.outbox.is_congested() && !self.windows.can_send(),
        };
        if std::mem::replace(&mut self.outbox.is_paused, is_paused) == is_paused {
            return;
        }
        for (link, subscription) in self.links.values().filter_map(Link::subscription) {
            match is_paused {
                true => cx.queues.grant(subscription.consumer, 0, Ask::Nothing),
                false => subscription.grant(&mut cx.queues, link.allowance),
            }
        }
    }
}

/// The answer to a drain or an echo on a link for which no queue has a message.
pub(super) fn answer_without_queue(
    handle: u32,
    allowance: &mut Allowance,
    drain: bool,
) -> LinkState {
    if drain {
        allowance.drain();
    }
    LinkState {
        available: Some(0),
        drain,
        ..state(handle, *allowance)
    }
}

pub(super) fn state(handle: u32, allowance: Allowance) -> LinkState {
    LinkState {
        handle,
        delivery_count: allowance.delivery_count(),
        credit: allowance.credit(),
        ..LinkState::default()
    }
}
