//! A client's transfers, their outcomes, and the credit for more.

use std::sync::Arc;

use amqp10_wire::flow::ranges;
use amqp10_wire::performative::reply::{self, LinkState, Verdict};
use amqp10_wire::performative::{Flow, Transfer};
use amqp10_wire::{Condition, Error};
use broker_queue::{Confirm, Refusal};
use bytes::Bytes;

use super::Session;
use crate::assembly::assemble;
use crate::context::Context;
use crate::link::{Incoming, Link, Publish, Role};
use crate::routing::{reject, send};

impl Session {
    #[inline]
    pub(super) fn transfer(
        &mut self,
        cx: &mut Context,
        transfer: &Transfer,
        body: &Bytes,
    ) -> Result<(), Error> {
        self.windows.receive()?;
        let handle = transfer.handle;
        let Some(Link {
            channel,
            role: Role::Incoming(link),
            ..
        }) = self.links.get_mut(&handle)
        else {
            return self.ignore(handle);
        };
        let payload = body.slice(body.len() - transfer.payload_bytes..);
        let unfinished = |link: &Incoming| {
            link.partial
                .as_ref()
                .map_or(0, |partial| partial.bytes.len())
        };
        self.unfinished_bytes -= unfinished(link);
        let whole = assemble(
            link,
            transfer,
            payload,
            cx.client.front.config.message_bytes_max,
        );
        self.unfinished_bytes += unfinished(link);
        if link.runs_low_on_credit() {
            self.low_on_credit.push(handle);
        }
        let outcome = match whole {
            Ok(Some((publish, message))) if link.is_publisher() => {
                send(cx, self.channel, *channel, link, publish, &message)
            }
            Ok(Some((publish, request))) => self.manage(cx, handle, publish, &request),
            Ok(None) => Ok(()),
            Err(fault) => Err(fault),
        };
        self.bear(cx, handle, outcome)
    }

    /// Whether the next transfer on the link begins a message for queues.
    pub(crate) fn begins_publish(&self, handle: u32) -> bool {
        let role = self.links.get(&handle).map(|link| &link.role);
        matches!(role, Some(Role::Incoming(link)) if link.is_publisher() && link.partial.is_none())
    }

    pub(crate) fn confirm(&mut self, cx: &mut Context, handle: u32, confirms: &[Confirm]) {
        let mut accepted = Vec::with_capacity(confirms.len());
        for confirm in confirms.iter().filter(|confirm| !confirm.ack) {
            self.refuse(cx, handle, confirm.seq, None, Refusal::Unavailable);
        }
        let Some(link) = self.links.get_mut(&handle).and_then(Link::incoming) else {
            return;
        };
        let closed = confirms
            .iter()
            .filter_map(|confirm| link.close(confirm.seq));
        accepted.extend(
            closed
                .filter(|publish| !publish.is_settled)
                .map(|publish| publish.id),
        );
        accepted.sort_unstable();
        for range in ranges(&accepted) {
            reply::verdict(&mut cx.out, self.channel, range, Verdict::Accepted);
        }
        cx.client
            .front
            .metrics
            .messages_confirmed
            .inc_by(accepted.len() as u64);
    }

    /// A queue has not taken a publish.
    pub(crate) fn refuse(
        &mut self,
        cx: &mut Context,
        handle: u32,
        seq: u64,
        queue: Option<Arc<str>>,
        reason: Refusal,
    ) {
        let link = self.links.get_mut(&handle).and_then(Link::incoming);
        let Some(Publish {
            id,
            is_settled: false,
        }) = link.and_then(|link| link.close(seq))
        else {
            return;
        };
        let named = queue
            .as_ref()
            .map_or_else(|| "a queue".to_owned(), |name| format!("queue '{name}'"));
        let mut error = match reason {
            Refusal::MaxLen => {
                Condition::ResourceLimitExceeded.because(format!("{named} exceeded maximum length"))
            }
            Refusal::Unavailable => {
                Condition::PreconditionFailed.because(format!("{named} is unavailable"))
            }
        };
        error.refusal = queue.map(|name| Box::new((name.to_string(), reason.as_str())));
        reject(cx, self.channel, id, error);
    }

    /// Tops up the credit of links and the session's window. An alarm shuts the window of a session that publishes.
    pub(crate) fn grant_credit(&mut self, cx: &mut Context, has_capacity: bool, is_short: bool) {
        // A message that has begun may end, so that it holds no room for the length of the alarm.
        let mut must_tell = match is_short && self.publishers > 0 && self.unfinished_bytes == 0 {
            true => self.windows.shut(),
            false => self.windows.replenish(),
        };
        let mut low_on_credit = std::mem::take(&mut self.low_on_credit);
        low_on_credit.retain(|handle| {
            let link = self.links.get_mut(handle).and_then(Link::incoming);
            let is_renewed = link.is_some_and(|link| {
                (!link.is_publisher() || has_capacity && !is_short) && link.renew_credit()
            });
            if is_renewed {
                self.tell_credit(cx, *handle);
                must_tell = false;
            }
            !is_renewed
        });
        self.low_on_credit = low_on_credit;
        if must_tell {
            reply::flow(&mut cx.out, self.channel, &self.windows, None);
        }
    }

    /// Sends the state of the link if it is an incoming one.
    pub(super) fn tell_credit(&mut self, cx: &mut Context, handle: u32) {
        if let Some(link) = self.links.get_mut(&handle).and_then(Link::incoming) {
            let state = LinkState {
                handle,
                delivery_count: link.credit.delivery_count,
                credit: link.credit.left,
                ..LinkState::default()
            };
            reply::flow(&mut cx.out, self.channel, &self.windows, Some(state));
        }
    }

    pub(super) fn follow_sender(&mut self, cx: &mut Context, handle: u32, flow: &Flow) {
        if let Some(link) = self
            .links
            .get_mut(&handle)
            .and_then(Link::incoming)
            .filter(|link| link.partial.is_none())
        {
            link.credit.follow(flow);
            if link.runs_low_on_credit() {
                self.low_on_credit.push(handle);
            }
        }
        if flow.echo {
            self.tell_credit(cx, handle);
        }
    }
}
