//! Deliveries of one channel that wait for the client's word, by delivery tag.

use std::collections::BTreeSet;

use broker_queue::{Consumer, Receipt};
use machine::ring::Ring;

/// No such delivery is waiting: RabbitMQ's 406.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown delivery tag {0}")]
pub(super) struct UnknownTag(pub(super) u64);

#[derive(Debug, Default)]
pub(super) struct Unacked {
    /// Tags of a channel start at 1 and are never used again.
    last_tag: u64,
    waiting: Ring<Receipt>,
    /// The consumers that stand for `basic.get`, one per queue.
    getters: BTreeSet<Consumer>,
    /// How many of `waiting` came by `basic.get`.
    got: usize,
}

impl Unacked {
    /// A tag for a delivery that needs no word (`no_ack`).
    pub(super) fn next_tag(&mut self) -> u64 {
        self.last_tag += 1;
        self.last_tag
    }

    /// A tag under which `receipt` waits.
    #[inline]
    pub(super) fn wait(&mut self, receipt: Receipt) -> u64 {
        let tag = self.next_tag();
        self.waiting.insert(tag, receipt);
        tag
    }

    /// As [`Self::wait`], for the answer to a `basic.get`.
    pub(super) fn wait_got(&mut self, receipt: Receipt) -> u64 {
        self.getters.insert(receipt.consumer);
        self.got += 1;
        self.wait(receipt)
    }

    /// Deliveries to consumers. A prefetch counts only these.
    pub(super) fn pushed_len(&self) -> usize {
        self.waiting.len() - self.got
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Takes out one delivery, or with `multiple` all up to it. The tag itself must be waiting, but
    /// for tag 0 with `multiple`: everything, even if that is nothing.
    pub(super) fn take(
        &mut self,
        tag: u64,
        multiple: bool,
    ) -> Result<Vec<(u64, Receipt)>, UnknownTag> {
        let mut taken = Vec::new();
        self.take_each(tag, multiple, |tag, receipt| taken.push((tag, receipt)))?;
        Ok(taken)
    }

    /// As [`Self::take`], into `each`.
    #[inline]
    pub(super) fn take_each(
        &mut self,
        tag: u64,
        multiple: bool,
        mut each: impl FnMut(u64, Receipt),
    ) -> Result<(), UnknownTag> {
        if !multiple {
            each(tag, self.remove(tag).ok_or(UnknownTag(tag))?);
            return Ok(());
        }
        if tag != 0 && self.waiting.get(tag).is_none() {
            return Err(UnknownTag(tag));
        }
        let taken = self.waiting.numbers();
        let taken: Vec<u64> = taken.take_while(|at| tag == 0 || *at <= tag).collect();
        for tag in taken {
            if let Some(receipt) = self.remove(tag) {
                each(tag, receipt);
            }
        }
        Ok(())
    }

    /// Everything, in the order of delivery.
    pub(super) fn take_all(&mut self) -> Vec<(u64, Receipt)> {
        self.take(0, true).unwrap_or_default()
    }

    /// Puts back what a rolled back transaction had taken.
    pub(super) fn put_back(&mut self, taken: impl IntoIterator<Item = (u64, Receipt)>) {
        self.waiting
            .extend(taken.into_iter().inspect(|(_, receipt)| {
                self.got += usize::from(self.getters.contains(&receipt.consumer));
            }));
    }

    #[inline]
    fn remove(&mut self, tag: u64) -> Option<Receipt> {
        let receipt = self.waiting.remove(tag)?;
        if self.got > 0 && self.getters.contains(&receipt.consumer) {
            self.got -= 1;
        }
        Some(receipt)
    }
}
