//! The output that a session sends in order with its transfers. It waits here only for the client's window or for the socket.

use std::collections::VecDeque;
use std::vec;

use amqp10_wire::performative::reply::LinkState;
use amqp10_wire::{Condition, Error};
use broker_net::socket::Parts;
use broker_queue::{Delivery, Notice};
use bytes::Bytes;

use crate::context::Context;

/// Bytes charged for each message or item, in addition to its size.
const ITEM_BYTES: usize = 128;
/// Above this many waiting bytes the queues of a session lose their credit, until the outbox is empty.
const PAUSE_BYTES: usize = 1 << 20;

#[derive(Default)]
pub(super) struct Outbox {
    /// The frames of a message that has begun.
    pub rest: Option<Rest>,
    /// Each item has the handle of its link.
    items: VecDeque<(u32, Item)>,
    /// The bytes of the deliveries among the items.
    delivery_bytes: usize,
    pub is_paused: bool,
}

pub(super) struct Rest {
    pub handle: u32,
    pub id: u32,
    pub is_settled: bool,
    pub payload: Parts,
    /// The payload has a large body, which is not copied into the output.
    pub is_shared: bool,
}

pub(super) enum Item {
    Deliveries(vec::IntoIter<Delivery>),
    Notice(Notice),
    /// The consumer's last event.
    Detach(Error),
    /// The same after a consumer timeout of so many milliseconds.
    TimedOut(u64),
    /// An encoded reply. Its link has counted it.
    Message(Bytes),
    Flow(LinkState),
}

impl Item {
    fn delivery_bytes(&self) -> usize {
        match self {
            Self::Deliveries(deliveries) => deliveries
                .as_slice()
                .iter()
                .map(|of| of.message.encoded().len() + ITEM_BYTES)
                .sum(),
            // A client can ask for any number of them behind a shut window.
            Self::Notice(_) => ITEM_BYTES,
            _ => 0,
        }
    }

    /// The bytes of an item that the front has made itself.
    fn own_bytes(&self) -> usize {
        match self {
            Self::Message(message) => message.len() + ITEM_BYTES,
            Self::Flow(_) => ITEM_BYTES,
            _ => 0,
        }
    }

    fn needs_window(&self) -> bool {
        matches!(self, Self::Deliveries(_) | Self::Message(_))
    }
}

impl Outbox {
    pub(super) fn is_empty(&self) -> bool {
        self.rest.is_none() && self.items.is_empty()
    }

    pub(super) fn is_congested(&self) -> bool {
        self.delivery_bytes > PAUSE_BYTES
    }

    /// About the bytes that its deliveries will take in the output. Large bodies take none.
    pub(super) fn copied_bytes(&self) -> usize {
        let is_large = |of: &Delivery| of.message.encoded().len() >= Parts::BODY_BYTES_MIN;
        match self.items.front() {
            Some((_, Item::Deliveries(next))) if next.as_slice().first().is_some_and(is_large) => 0,
            _ => self.delivery_bytes,
        }
    }

    /// Whether its next frame can go out, given whether the client's window is open.
    pub(super) fn is_ready(&self, has_window: bool) -> bool {
        match (&self.rest, self.items.front()) {
            (Some(_), _) => has_window,
            (None, Some((_, item))) => has_window || !item.needs_window(),
            (None, None) => false,
        }
    }

    /// Adds an event of a queue. Credit bounds these.
    pub(super) fn push(&mut self, handle: u32, item: Item) {
        self.delivery_bytes += item.delivery_bytes();
        self.items.push_back((handle, item));
    }

    /// Adds a reply or a flow of the front itself. `millrace.amqp.replies.bytes.max` bounds these.
    pub(super) fn push_own(
        &mut self,
        cx: &mut Context,
        handle: u32,
        item: Item,
    ) -> Result<(), Error> {
        let bytes_max = cx.client.front.config.replies_bytes_max;
        if cx.unsent_bytes >= bytes_max {
            return Err(Condition::ResourceLimitExceeded.because(format!(
                "more than {bytes_max} bytes of replies wait for the session's incoming window"
            )));
        }
        cx.unsent_bytes += item.own_bytes();
        self.items.push_back((handle, item));
        Ok(())
    }

    pub(super) fn pop(&mut self, cx: &mut Context) -> Option<(u32, Item)> {
        let (handle, item) = self.items.pop_front()?;
        self.delivery_bytes -= item.delivery_bytes();
        cx.unsent_bytes -= item.own_bytes();
        broker_runtime::idle::release(&mut self.items);
        Some((handle, item))
    }

    /// Deliveries that were popped and not sent are the next again.
    pub(super) fn put_back(&mut self, handle: u32, deliveries: vec::IntoIter<Delivery>) {
        let item = Item::Deliveries(deliveries);
        self.delivery_bytes += item.delivery_bytes();
        self.items.push_front((handle, item));
    }

    pub(super) fn forget(&mut self, cx: &mut Context, handle: u32) {
        self.rest.take_if(|rest| rest.handle == handle);
        self.items.retain(|(of, item)| {
            if *of == handle {
                self.delivery_bytes -= item.delivery_bytes();
                cx.unsent_bytes -= item.own_bytes();
            }
            *of != handle
        });
    }
}
