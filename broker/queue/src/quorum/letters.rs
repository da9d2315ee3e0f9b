//! Messages that the queues of a shard have given up, and keep until they are safe where they go.

use std::sync::Arc;

use imbl::OrdMap;
use machine::queue::Reason;

use super::resends::Resends;
use super::{LEVEL_4, Shard};
use crate::dead_letter::{Dead, NO_EXCHANGE};
use crate::inflight::Inflight;
use crate::protocol::QueueId;

/// Letters that the leader reads and publishes again with one entry.
const RESENT_MAX: usize = 1_024;

/// From this level on letters have a size, and count against the length limits of their queue.
pub(super) const LIMITED_LEVEL: i16 = 10;

/// From this level on a dead letter carries the number of its failed deliveries.
pub(super) const FAILURES_LEVEL: i16 = 11;

/// By position. Cheap to clone.
pub(super) type Letters = OrdMap<u64, Letter>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Letter {
    pub(super) queue: QueueId,
    pub(super) reason: Reason,
    /// Milliseconds since 1970.
    pub(super) died_ms: i64,
    /// Bytes that limits count. 0 for a letter from below [`LIMITED_LEVEL`], where snapshots have no size.
    pub(super) size: u32,
    /// Deliveries of this queue that failed. 0 for a letter from below [`FAILURES_LEVEL`].
    pub(super) failures: u32,
}

impl Shard {
    /// A queue has given a message up. Without a place to go it is gone.
    pub(super) fn die(
        &mut self,
        id: QueueId,
        position: u64,
        reason: Reason,
        size: u32,
        delivery_count: u32,
        now_ms: i64,
    ) {
        let Some(hosted) = self.state.queues.get(&id) else {
            return;
        };
        let passes_on = hosted.machine.config().passes_on(reason);
        if !passes_on && self.leading {
            self.metrics.dropped(&hosted.labels, reason, NO_EXCHANGE);
        }
        let letter = Letter {
            queue: id,
            reason,
            died_ms: now_ms,
            size: if self.state.level >= LIMITED_LEVEL {
                size
            } else {
                0
            },
            failures: if self.state.level >= FAILURES_LEVEL {
                delivery_count.saturating_add((reason == Reason::Rejected).into())
            } else {
                0
            },
        };
        if passes_on && self.leading {
            self.send(position, letter, None);
        }
        if passes_on && self.state.level >= LEVEL_4 {
            self.state.letters.insert(position, letter);
            if let Some(hosted) = self.state.queues.get_mut(&id) {
                hosted.letters.add(reason, letter.size, now_ms);
            }
            return;
        }
        self.release(position);
    }

    /// The leader does, and again whoever leads next: that one may not have come to it.
    fn send(&mut self, position: u64, letter: Letter, under_way: Option<&Arc<Inflight>>) {
        let message = self.body(position);
        let hosted = self.state.queues.get(&letter.queue);
        if let (Some(hosted), Some(message)) = (hosted, message) {
            let mut message = message.unpack();
            if self.state.level >= FAILURES_LEVEL {
                message.add_failures(letter.failures);
            }
            let mut dead = Dead::new(
                &hosted.queue,
                hosted.machine.config(),
                message,
                letter.reason,
                letter.died_ms,
                position,
            );
            dead.permit = under_way.map(|of| of.take(dead.message.memory_bytes()));
            self.letters.publish(dead);
        }
    }

    pub(super) fn send_again(&mut self) {
        let (mut all, letters) = (Resends::default(), self.state.letters.iter());
        all.extend(letters.map(|(position, letter)| (letter.queue, *position)));
        *self.outlook.resends.lock() = all;
        self.resend();
    }

    /// Publishes the next of the letters that are due again. The keeper proposes entries while more are ready.
    pub(super) fn resend(&mut self) {
        if !self.leading {
            return;
        }
        for _ in 0..RESENT_MAX {
            let next = self.outlook.resends.lock().next(self.links.budget());
            let Some((position, under_way)) = next else {
                return;
            };
            if let Some(letter) = self.state.letters.get(&position).copied() {
                self.send(position, letter, Some(&under_way));
            }
        }
    }

    /// They are safe elsewhere.
    pub(super) fn bury(&mut self, positions: Vec<u64>) {
        for position in positions {
            if let Some(letter) = self.state.letters.remove(&position) {
                if let Some(hosted) = self.state.queues.get_mut(&letter.queue) {
                    hosted
                        .letters
                        .remove(letter.reason, letter.size, letter.died_ms);
                    self.touched.insert(letter.queue);
                }
                self.release(position);
            } else {
                self.retained(position);
            }
        }
    }

    /// Their queue is deleted.
    pub(super) fn forget_letters(&mut self, queue: QueueId) {
        let letters = self.state.letters.iter();
        let letters = letters.filter(|(_, letter)| letter.queue == queue);
        let letters: Vec<u64> = letters.map(|(position, _)| *position).collect();
        self.bury(letters);
    }
}
