//! The answers to a client's frames. They leave in the order of the frames, although confirms come in any order.

use std::collections::VecDeque;

use broker_queue::{Outcome, Receipt};
use broker_vhost::memory_charge::MemoryCharge;
use bytes::Bytes;

use crate::error::Error;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// `None` for a SEND of a transaction that asks for no receipt.
    Receipt(Option<Bytes>),
    Error(Box<Error>),
    /// The ACK or NACK of a transaction takes effect once the messages before it are confirmed.
    Settle(Vec<Receipt>, Outcome),
}

pub(crate) struct Replies {
    /// The replies, each with whether it is due.
    waiting: VecDeque<(Reply, bool)>,
    /// The number of the first of them.
    first: u64,
    pub(crate) charge: MemoryCharge,
}

impl Replies {
    pub(crate) fn new(charge: MemoryCharge) -> Self {
        Self {
            waiting: VecDeque::new(),
            first: 0,
            charge,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn open_len(&self) -> usize {
        self.waiting.iter().filter(|(_, is_due)| !is_due).count()
    }

    /// Adds a reply that waits only for those before it.
    pub(crate) fn push(&mut self, reply: Reply) {
        self.charge.add(reply.memory_bytes());
        self.waiting.push_back((reply, true));
    }

    /// Adds a receipt that also waits for [`Self::complete`] with the returned number.
    pub(crate) fn open(&mut self, receipt: Option<Bytes>) -> u64 {
        let reply = Reply::Receipt(receipt);
        self.charge.add(reply.memory_bytes());
        self.waiting.push_back((reply, false));
        self.first + self.waiting.len() as u64 - 1
    }

    /// Without `is_taken` the receipt turns into an error that closes the connection. A later receipt would tell the
    /// client that all its earlier frames have succeeded.
    pub(crate) fn complete(&mut self, number: u64, is_taken: bool) {
        let index = number
            .checked_sub(self.first)
            .and_then(|index| usize::try_from(index).ok());
        let Some((reply, is_due)) = index.and_then(|index| self.waiting.get_mut(index)) else {
            return;
        };
        *is_due = true;
        if let (Reply::Receipt(receipt), false) = (&*reply, is_taken) {
            let detail = "A queue did not take the message, because it is full or unavailable; send it again later";
            let error = Error {
                receipt: receipt.clone(),
                ..Error::new("Message refused", detail).fatal()
            };
            self.charge.remove(reply.memory_bytes());
            *reply = Reply::Error(Box::new(error));
            self.charge.add(reply.memory_bytes());
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Reply> {
        let (reply, _) = self.waiting.pop_front_if(|(_, is_due)| *is_due)?;
        self.first += 1;
        self.charge.remove(reply.memory_bytes());
        broker_runtime::idle::release(&mut self.waiting);
        Some(reply)
    }

    pub(crate) fn clear(&mut self) {
        self.first += self.waiting.len() as u64;
        self.waiting = VecDeque::new();
        self.charge.remove(self.charge.own());
    }
}

impl Reply {
    fn memory_bytes(&self) -> usize {
        let len = |receipt: &Option<Bytes>| receipt.as_ref().map_or(0, Bytes::len);
        size_of::<(Self, bool)>()
            + match self {
                Self::Receipt(receipt) => len(receipt),
                Self::Error(error) => size_of::<Error>() + error.detail.len() + len(&error.receipt),
                Self::Settle(receipts, _) => size_of_val(receipts.as_slice()),
            }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn replies_leave_in_order_and_a_refusal_takes_the_place_of_its_receipt() {
        let mut replies = Replies::new(MemoryCharge::of(&Arc::default()));
        let [first, second] = ["1", "2"].map(|id| replies.open(Some(id.into())));
        replies.push(Reply::Receipt(Some("3".into())));
        replies.complete(second, false);
        assert_eq!(replies.pop(), None);
        replies.complete(first, true);
        assert_eq!(replies.pop(), Some(Reply::Receipt(Some("1".into()))));
        let refusal = replies.pop();
        assert!(
            matches!(refusal, Some(Reply::Error(error)) if error.is_fatal && error.receipt == Some("2".into()))
        );
        assert_eq!(replies.pop(), Some(Reply::Receipt(Some("3".into()))));
        assert_eq!(replies.charge.total(), 0);
    }
}
