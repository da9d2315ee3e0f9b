//! The arithmetic of session windows (section 2.5.6) and link credit (section 2.6.7). Counters are 32-bit serial numbers.

use crate::performative::{Begin, Flow};
use crate::{Condition, Error};

/// The transfer frames that each side of a session may still send.
#[derive(Clone, Debug)]
pub struct Windows {
    pub(crate) next_incoming_id: u32,
    pub(crate) next_outgoing_id: u32,
    /// The transfers that the client may still send. Frames under way count also after the window was shut.
    incoming: u32,
    is_shut: bool,
    outgoing: u32,
}

/// A link at its sender. The counts do not wrap, so a limit can be repeated without harm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Allowance {
    /// Deliveries, and credit that was drained.
    pub count: u64,
    /// The count at which the credit ends.
    pub limit: u64,
}

/// A link at its receiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Credit {
    pub delivery_count: u32,
    pub left: u32,
}

// === impl Windows ===

impl Windows {
    /// Transfer frames that a client may send ahead.
    pub const INCOMING: u32 = 400;

    pub fn new(begin: &Begin) -> Self {
        Self {
            next_incoming_id: begin.next_outgoing_id,
            next_outgoing_id: 0,
            incoming: Self::INCOMING,
            is_shut: false,
            outgoing: begin.incoming_window,
        }
    }

    /// Counts a transfer frame of the client.
    #[inline]
    pub fn receive(&mut self) -> Result<(), Error> {
        const TEXT: &str = "a transfer exceeds the session's incoming window; wait for a flow";
        let left = self.incoming.checked_sub(1);
        self.incoming = left.ok_or_else(|| Condition::WindowViolation.because(TEXT))?;
        self.next_incoming_id = self.next_incoming_id.wrapping_add(1);
        Ok(())
    }

    /// Gives the client a whole window if it has used half, or had none. True if the client must be told.
    pub fn replenish(&mut self) -> bool {
        let is_due = self.is_shut || self.incoming <= Self::INCOMING / 2;
        if is_due {
            (self.incoming, self.is_shut) = (Self::INCOMING, false);
        }
        is_due
    }

    /// Takes the window away until [`Self::replenish`]. True if the client must be told.
    pub fn shut(&mut self) -> bool {
        !std::mem::replace(&mut self.is_shut, true)
    }

    pub(crate) fn announced(&self) -> u32 {
        if self.is_shut { 0 } else { self.incoming }
    }

    #[inline]
    pub fn can_send(&self) -> bool {
        self.outgoing > 0
    }

    /// Counts a transfer frame of the broker.
    #[inline]
    pub fn send(&mut self) {
        self.outgoing = self.outgoing.saturating_sub(1);
        self.next_outgoing_id = self.next_outgoing_id.wrapping_add(1);
    }

    /// Takes the client's window from its `flow`.
    pub fn follow(&mut self, flow: &Flow) -> Result<(), Error> {
        let (expected, next) = (flow.next_incoming_id.unwrap_or(0), self.next_outgoing_id);
        let Some(under_way) = distance(expected, next) else {
            return Err(Condition::WindowViolation.because(format!(
                "next-incoming-id from FLOW ({expected}) leads next-outgoing-id ({next})"
            )));
        };
        self.outgoing = flow.incoming_window.saturating_sub(under_way);
        Ok(())
    }
}

// === impl Credit ===

impl Credit {
    /// Counts a delivery. False if there was no credit for it.
    #[inline]
    pub fn spend(&mut self) -> bool {
        let had_credit = self.left > 0;
        self.left = self.left.saturating_sub(1);
        self.delivery_count = self.delivery_count.wrapping_add(1);
        had_credit
    }

    /// A sender may advance its count to give credit back.
    pub fn follow(&mut self, flow: &Flow) {
        if let Some(count) = flow.delivery_count
            && let Some(given_back) = distance(self.delivery_count, count)
        {
            self.delivery_count = count;
            self.left = self.left.saturating_sub(given_back);
        }
    }
}

// === impl Allowance ===

impl Allowance {
    pub fn delivery_count(self) -> u32 {
        self.count as u32
    }

    pub fn credit(self) -> u32 {
        u32::try_from(self.limit.saturating_sub(self.count)).unwrap_or(u32::MAX)
    }

    /// Takes the credit from the receiver's `flow`. Deliveries that the receiver had not seen count against it.
    pub fn follow(&mut self, flow: &Flow) {
        if let Some(credit) = flow.link_credit {
            let unseen = distance(flow.delivery_count.unwrap_or(0), self.delivery_count());
            self.limit = self.count.saturating_sub(unseen.unwrap_or(0).into()) + u64::from(credit);
        }
    }

    /// Uses up the credit without a delivery.
    pub fn drain(&mut self) {
        self.count = self.count.max(self.limit);
    }
}

/// How far `to` is ahead of `from` (RFC 1982). `None` if it is behind.
#[inline]
pub fn distance(from: u32, to: u32) -> Option<u32> {
    Some(to.wrapping_sub(from)).filter(|ahead| ahead.cast_signed() >= 0)
}

/// The runs of consecutive delivery ids among `ids`, in their order.
pub fn ranges(ids: &[u32]) -> impl Iterator<Item = (u32, u32)> {
    let runs = ids.chunk_by(|before, id| before.checked_add(1) == Some(*id));
    runs.filter_map(|run| Some((*run.first()?, *run.last()?)))
}

#[cfg(test)]
mod tests;
