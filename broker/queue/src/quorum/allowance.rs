//! A shard delivers its backlogs as fast as its leader has memory for them.
//!
//! The allowance is replicated, so that all members deliver the same. The leader's keeper proposes the next one.

use super::Shard;
use crate::host::{UNLIMITED_PREFETCH, Window};
use crate::protocol::QueueId;

/// From this level on a consumer that attaches has [`WINDOW`], and a snapshot has the allowance.
pub(super) const LEVEL: i16 = 11;

/// No key sets it, because all members need the same.
pub(crate) const WINDOW: Window = Window {
    deliveries: UNLIMITED_PREFETCH,
    bytes: 8 << 20,
};

impl Shard {
    pub(super) fn window(&self) -> Window {
        if self.state.level >= LEVEL {
            WINDOW
        } else {
            Window::default()
        }
    }

    /// With 0 bytes, the leader has no memory.
    pub(super) fn allow(&mut self, bytes: u64, now_ms: i64) {
        self.state.allowance = bytes;
        for id in Vec::from_iter(self.held_back.keys().copied()) {
            let mut effects = Vec::new();
            if let Some(hosted) = self.state.queues.get_mut(&id).filter(|_| bytes == 0) {
                hosted.machine.deliver_out_of_turn(now_ms, &mut effects);
            }
            self.carry_effects(id, effects, now_ms);
        }
    }

    /// Ends each entry. Afterwards no queue waits for a message that the allowance covers.
    pub(super) fn deliver_held_back(&mut self, index: u64, now_ms: i64) {
        while self.state.allowance > 0 {
            let covered = self.touched.iter().filter(|id| self.is_covered(**id));
            let mut covered: Vec<QueueId> = covered.copied().collect();
            let Some(first) = index.checked_rem(covered.len() as u64) else {
                return;
            };
            // The queues take turns in going first.
            covered.rotate_left(usize::try_from(first).unwrap_or(0));
            for id in covered {
                if self.is_covered(id)
                    && let Some(hosted) = self.state.queues.get_mut(&id)
                {
                    let (allowance, mut effects) = (&mut self.state.allowance, Vec::new());
                    hosted
                        .machine
                        .deliver_within(now_ms, allowance, &mut effects);
                    self.carry_effects(id, effects, now_ms);
                }
            }
        }
    }

    /// Tells the keeper the largest message that waits.
    pub(super) fn publish_held_back(&mut self, touched: impl Iterator<Item = QueueId>) {
        for id in touched {
            match self.held_back_bytes(id) {
                Some(bytes) => self.held_back.insert(id, bytes),
                None => self.held_back.remove(&id),
            };
        }
        let wanted = self.held_back.values().max();
        self.outlook.set_wanted_bytes(wanted.copied());
    }

    fn is_covered(&self, id: QueueId) -> bool {
        self.held_back_bytes(id)
            .is_some_and(|bytes| bytes <= self.state.allowance)
    }

    fn held_back_bytes(&self, id: QueueId) -> Option<u64> {
        self.state.queues.get(&id)?.machine.held_back_bytes()
    }
}
