//! Dead letters that some of their queues have not confirmed yet.
//!
//! A nack does not say who refused, and a letter that is tried again with all its queues would give the others another copy for as
//! long as one is full. So queues that may fare differently get publishes of their own, and who has confirmed is left out later.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::ring::Ring;
use machine::routing::Routed;

use super::Dead;
use crate::protocol::QueueId;

/// Queues that have a message, each with whether its copy is a delayed one: a queue may get both.
pub type Copies = BTreeSet<(QueueId, bool)>;

/// A letter over all its tries.
pub(super) struct Pending {
    pub(super) dead: Box<Dead>,
    confirmed: Copies,
    was_refused: bool,
}

/// One publish of a message, to queues that fare alike.
#[derive(Debug)]
pub struct Publish {
    pub queues: Vec<Arc<Queue>>,
    pub delay_ms: Option<u64>,
}

impl Publish {
    pub fn copies(&self) -> impl Iterator<Item = (QueueId, bool)> {
        self.queues
            .iter()
            .map(|queue| (queue.id, self.delay_ms.is_some()))
    }
}

/// How a try has ended.
pub(super) enum Tried {
    Confirmed(Box<Dead>),
    Refused(Pending),
}

#[derive(Default)]
pub(super) struct Unconfirmed {
    /// By the sequence number of their first publish.
    tries: Ring<Try>,
    /// By sequence number, with that of their try.
    publishes: Ring<(u64, Publish)>,
    last: u64,
}

struct Try {
    pending: Pending,
    unanswered: usize,
    is_refused: bool,
}

// === impl Pending ===

impl From<Box<Dead>> for Pending {
    fn from(dead: Box<Dead>) -> Self {
        Self {
            dead,
            confirmed: BTreeSet::new(),
            was_refused: false,
        }
    }
}

impl Pending {
    /// The publishes of a try, to those of `targets` that have not confirmed the letter. At the first, classic queues of one broker
    /// that are `never_full` have one together, and so share the body on disk.
    pub(super) fn publishes(
        &self,
        targets: &Routed,
        never_full: impl Fn(&Queue) -> bool,
    ) -> Vec<Publish> {
        separate(targets, &self.confirmed, !self.was_refused, never_full)
    }
}

/// See [`Pending::publishes`].
pub(crate) fn separate(
    targets: &Routed,
    confirmed: &Copies,
    is_first_try: bool,
    never_full: impl Fn(&Queue) -> bool,
) -> Vec<Publish> {
    let later = targets
        .later
        .iter()
        .map(|later| (&later.queues, Some(later.delay_ms)));
    let mut publishes = Vec::new();
    for (queues, delay_ms) in later.chain([(&targets.queues, None)]) {
        let may_share = queues.len() > 1 && is_first_try;
        let lacks = |queue: &&Arc<Queue>| !confirmed.contains(&(queue.id, delay_ms.is_some()));
        let mut by_home: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for queue in queues.iter().filter(lacks).cloned() {
            match queue.kind {
                QueueKind::Classic { home } if may_share && never_full(&queue) => {
                    by_home.entry(home).or_default().push(queue);
                }
                _ => publishes.push(Publish {
                    queues: vec![queue],
                    delay_ms,
                }),
            }
        }
        publishes.extend(
            by_home
                .into_values()
                .map(|queues| Publish { queues, delay_ms }),
        );
    }
    publishes
}

// === impl Unconfirmed ===

impl Unconfirmed {
    /// Sequence number of the first publish of the next try; the others follow it.
    pub(super) fn next_seq(&self) -> u64 {
        self.last + 1
    }

    /// Begins a try of at least one publish.
    pub(super) fn open(&mut self, pending: Pending, publishes: Vec<Publish>) {
        let first = self.next_seq();
        let open = Try {
            pending,
            unanswered: publishes.len(),
            is_refused: false,
        };
        self.tries.insert(first, open);
        for publish in publishes {
            self.last += 1;
            self.publishes.insert(self.last, (first, publish));
        }
    }

    /// Takes the ack or nack of one publish. `None` while others of its try are unanswered, and for what is forgotten.
    pub(super) fn answer(&mut self, seq: u64, ack: bool) -> Option<Tried> {
        let (first, publish) = self.publishes.remove(seq)?;
        let mut open = self.tries.remove(first)?;
        open.unanswered -= 1;
        open.is_refused |= !ack;
        if open.unanswered == 0 && !open.is_refused {
            return Some(Tried::Confirmed(open.pending.dead));
        }
        if ack {
            open.pending.confirmed.extend(publish.copies());
        }
        if open.unanswered == 0 {
            open.pending.was_refused = true;
            return Some(Tried::Refused(open.pending));
        }
        self.tries.insert(first, open);
        None
    }

    /// Sequence numbers go on: answers to what is forgotten may still come.
    pub(super) fn forget(&mut self) {
        (self.tries, self.publishes) = Default::default();
    }
}
