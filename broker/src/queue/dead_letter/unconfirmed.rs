//! Dead letters that some of their queues have not confirmed yet. Each queue gets a publish of its own, so that a letter
//! which one refuses is tried again with that one alone: the others would get another copy for as long as it is full.

use std::collections::BTreeSet;

use machine::ring::Ring;

use super::Dead;
use crate::queue::protocol::QueueId;

/// Who gets a copy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Target {
    pub(super) queue: QueueId,
    /// A queue may get one copy at once and another after a delay.
    pub(super) is_delayed: bool,
}

/// A letter over all its tries.
pub(super) struct Pending {
    pub(super) dead: Box<Dead>,
    pub(super) confirmed: BTreeSet<Target>,
}

/// How a try has ended.
pub(super) enum Tried {
    Confirmed(Box<Dead>),
    Refused(Pending),
}

#[derive(Default)]
pub(super) struct Unconfirmed {
    /// By the sequence number of their first copy.
    tries: Ring<Try>,
    /// By sequence number, with that of their try.
    copies: Ring<(u64, Target)>,
    last: u64,
}

struct Try {
    pending: Pending,
    unanswered: usize,
    is_refused: bool,
}

impl From<Box<Dead>> for Pending {
    fn from(dead: Box<Dead>) -> Self {
        let confirmed = BTreeSet::new();
        Self { dead, confirmed }
    }
}

impl Unconfirmed {
    /// Begins a try with at least one target. The sequence number of the first copy; the others follow it.
    pub(super) fn open(&mut self, pending: Pending, targets: impl Iterator<Item = Target>) -> u64 {
        let (first, mut unanswered) = (self.last + 1, 0);
        for target in targets {
            self.last += 1;
            unanswered += 1;
            self.copies.insert(self.last, (first, target));
        }
        let open = Try {
            pending,
            unanswered,
            is_refused: false,
        };
        self.tries.insert(first, open);
        first
    }

    /// Takes the ack or nack of one copy. `None` while others of its try are unanswered, and for what is forgotten.
    pub(super) fn answer(&mut self, seq: u64, ack: bool) -> Option<Tried> {
        let (first, target) = self.copies.remove(seq)?;
        let mut open = self.tries.remove(first)?;
        open.unanswered -= 1;
        open.is_refused |= !ack;
        if open.unanswered == 0 && !open.is_refused {
            return Some(Tried::Confirmed(open.pending.dead));
        }
        if ack {
            open.pending.confirmed.insert(target);
        }
        if open.unanswered == 0 {
            return Some(Tried::Refused(open.pending));
        }
        self.tries.insert(first, open);
        None
    }

    /// Sequence numbers go on: answers to what is forgotten may still come.
    pub(super) fn forget(&mut self) {
        (self.tries, self.copies) = Default::default();
    }
}
