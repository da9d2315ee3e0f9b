//! Messages that the queue has given up: kept until they are safe where they go, and handed over no faster
//! than that takes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use machine::queue::Reason;

use super::Hosted;
use crate::budget::Budget;
use crate::dead_letter::{Dead, Publisher, Tally};
use crate::inflight::Inflight;

/// Bytes of dead letters of one queue that are under way.
const UNDER_WAY_BYTES_MAX: usize = 4 << 20;

/// Dead letters of one queue.
pub(super) struct Letters {
    /// In the order in which they died.
    waiting: VecDeque<Died>,
    sent: BTreeMap<u64, Died>,
    under_way: Arc<Inflight>,
    pub(super) tally: Tally,
}

#[derive(Clone, Copy)]
pub(super) struct Died {
    pub(super) position: u64,
    pub(super) reason: Reason,
    pub(super) at_ms: i64,
    /// Bytes that limits count. A move does not carry it.
    pub(super) size: u32,
}

impl Letters {
    pub(super) fn new(budget: &Arc<Budget>) -> Self {
        Self {
            waiting: VecDeque::new(),
            sent: BTreeMap::new(),
            under_way: Arc::new(Inflight::new(UNDER_WAY_BYTES_MAX, budget.clone())),
            tally: Tally::default(),
        }
    }

    pub(super) fn add(&mut self, died: Died) {
        self.tally.add(died.reason, died.size, died.at_ms);
        self.waiting.push_back(died);
    }

    pub(super) fn len(&self) -> u64 {
        (self.waiting.len() + self.sent.len()) as u64
    }

    /// Whose bodies are still needed.
    pub(super) fn positions(&self) -> impl Iterator<Item = u64> + '_ {
        self.all().map(|died| died.position)
    }

    /// Those that are under way, then those that wait.
    pub(super) fn all(&self) -> impl Iterator<Item = Died> + '_ {
        self.sent.values().chain(&self.waiting).copied()
    }

    pub(super) fn are_under_way(&self) -> bool {
        !self.sent.is_empty()
    }

    /// The one that goes next, which needs its body for that.
    pub(super) fn next(&self) -> Option<u64> {
        self.waiting.front().map(|died| died.position)
    }

    /// Bytes of memory beside the bodies.
    pub(super) fn memory_bytes(&self) -> usize {
        self.waiting.capacity() * size_of::<Died>()
    }
}

impl Hosted {
    /// Hands over what has died, as far as there is room among what is under way.
    pub(in crate::classic) fn send_letters(&mut self, now_ms: i64, publisher: &Publisher) {
        while self.sends_letters()
            && let Some(letters) = &mut self.letters
            && letters.under_way.is_below_bound()
            && let Some(died) = letters.waiting.front().copied()
        {
            let message = match self.store.get(died.position) {
                Ok(message) => message,
                Err(error) => return self.fail(&error, now_ms),
            };
            letters.waiting.pop_front();
            if letters.waiting.is_empty() {
                // Whatever has expired at once gives its room back.
                letters.waiting = VecDeque::new();
            }
            let Some(message) = message else {
                letters.tally.remove(died.reason, died.size, died.at_ms);
                self.report_lost(died.position);
                self.store.settle(died.position);
                continue;
            };
            let message = message.unpack();
            let permit = letters.under_way.take(message.memory_bytes());
            let mut dead = Dead::new(
                &self.queue,
                self.machine.config(),
                message,
                died.reason,
                died.at_ms,
                died.position,
            );
            dead.permit = Some(permit);
            publisher.publish(dead);
            letters.sent.insert(died.position, died);
        }
    }

    /// A dead letter is safe where it went.
    pub(in crate::classic) fn buried(&mut self, position: u64) {
        if let Some(letters) = &mut self.letters
            && let Some(died) = letters.sent.remove(&position)
        {
            letters.tally.remove(died.reason, died.size, died.at_ms);
            self.store.settle(position);
        }
    }
}
