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
        if let Source::Queue(subscription) = &mut link.source {
            subscription.ask = match (flow.drain, flow.echo || subscription.ask == Ask::Echo) {
                (true, _) => Ask::Drain,
                (false, true) => Ask::Echo,
                (false, false) => Ask::Nothing,
            };
            if !self.outbox.is_paused {
                // A queue with a ledger or with group keys may deliver more once it has these.
                cx.settle_accepted();
                cx.queues.grant(
                    subscription.consumer,
                    link.allowance.limit,
                    subscription.ask,
                );
            }
            return Ok(());
        }
        if flow.drain {
            link.allowance.drain();
        } else if !flow.echo {
            return Ok(());
        }
        let state = LinkState {
            available: Some(0),
            drain: flow.drain,
            ..state(handle, link.allowance)
        };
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
                    count,
                    available,
                    drained,
                    ..
                },
                Source::Queue(subscription),
            ) => {
                link.allowance.count = count;
                if subscription.ask == Ask::Echo || (drained && link.allowance.credit() == 0) {
                    subscription.ask = Ask::Nothing;
                }
                LinkState {
                    available: Some(available.try_into().unwrap_or(u32::MAX)),
                    drain: drained,
                    ..state(handle, link.allowance)
                }
            }
            (&Notice::Active { is_active, .. }, _) => LinkState {
                is_active: Some(is_active),
                ..state(handle, link.allowance)
            },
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
                false => cx.queues.grant(
                    subscription.consumer,
                    link.allowance.limit,
                    subscription.ask,
                ),
            }
        }
    }
}

fn state(handle: u32, allowance: Allowance) -> LinkState {
    LinkState {
        handle,
        delivery_count: allowance.delivery_count(),
        credit: allowance.credit(),
        ..LinkState::default()
    }
}
