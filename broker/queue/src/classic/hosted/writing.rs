//! To the disk, and the confirms that wait for it.

use std::collections::VecDeque;

use machine::queue::Effect;

use super::Hosted;
use crate::budget::Budget;
use crate::classic::outage::Outage;
use crate::outbox::Outbox;
use crate::store;
use crate::sync::{Job, Unsynced};

/// Effects for which room is kept when none is pending.
const PENDING_KEPT: usize = 1_024;

impl Hosted {
    /// Writes what has gathered. The answer is what must be synced, and who waits for it.
    pub(in crate::classic) fn write(
        &mut self,
        now_ms: i64,
        budget: &Budget,
        outbox: &mut Outbox,
    ) -> Option<Job> {
        if self.outage.is_some() {
            let unsynced = std::mem::take(&mut self.unsynced);
            self.refuse(unsynced, outbox);
            self.plan_reclaim(now_ms);
            self.count_memory();
            return None;
        }
        let store = &mut self.store;
        let written = store.append().and_then(|_| {
            if self.unsynced.is_empty() && !store.wants_sync() {
                Ok(None)
            } else {
                store.begin_sync()
            }
        });
        let job = match written {
            Ok(Some(task)) => Some(Job {
                queue: self.queue.id,
                bodies: self.store.begin_sync_of_bodies(),
                task,
                waiting: std::mem::take(&mut self.unsynced),
            }),
            Ok(None) => {
                for unsynced in self.unsynced.drain(..) {
                    unsynced.confirm(outbox);
                }
                None
            }
            Err(error) => {
                self.fail(&error, now_ms);
                let unsynced = std::mem::take(&mut self.unsynced);
                self.refuse(unsynced, outbox);
                None
            }
        };
        self.store.trim_shared();
        self.plan_reclaim(now_ms);
        if self.outage.is_none() && self.machine.consumer_count() > 0 && !budget.is_tight() {
            self.store.read_on();
        }
        self.count_memory();
        job
    }

    /// Gives back the room that its largest turn needed.
    pub(in crate::classic) fn free_buffers(&mut self) {
        self.effects.shrink_to_fit();
        self.pending.shrink_to_fit();
        self.store.free_buffers();
        self.count_memory();
    }

    /// Bodies, and what is not carried out yet: that is much where dead letters find no room for long.
    fn count_memory(&mut self) {
        if self.pending.is_empty() && self.pending.capacity() > PENDING_KEPT {
            self.pending = VecDeque::new();
        }
        if self.effects.is_empty() && self.effects.capacity() > PENDING_KEPT {
            self.effects = Vec::new();
        }
        let letters = self
            .letters
            .as_ref()
            .map_or(0, |letters| letters.memory_bytes());
        let pending = self.pending.capacity() * size_of::<Effect>() + letters;
        self.memory.set(self.store.held_bytes() + pending);
    }

    /// A sync has failed that these waited for. The log may have been opened anew since.
    pub(in crate::classic) fn not_synced(
        &mut self,
        unsynced: Vec<Unsynced>,
        error: &store::Error,
        now_ms: i64,
        outbox: &mut Outbox,
    ) {
        if self.store.is_broken() {
            self.fail(error, now_ms);
        }
        self.refuse(unsynced, outbox);
    }

    /// Tells publishers that their messages are not taken, and takes them back where no consumer has them
    /// already.
    pub(super) fn refuse(&mut self, unsynced: Vec<Unsynced>, outbox: &mut Outbox) {
        let mut withdrawn = Vec::new();
        for unsynced in unsynced {
            withdrawn.extend(unsynced.positions().filter(|at| self.machine.withdraw(*at)));
            unsynced.refuse(outbox);
        }
        self.store.withdraw(&withdrawn);
    }

    /// The disk has failed. The driver's next timer tries again.
    pub(super) fn fail(&mut self, error: &store::Error, now_ms: i64) {
        if self.outage.is_none() {
            tracing::error!(
                queue = %self.queue.name,
                error = error as &dyn std::error::Error,
                "the disk has failed a queue: publishes are refused until it serves again"
            );
            // An append that failed is tried again later; a log that is in doubt is opened anew now.
            self.outage = Some(Outage::new(now_ms, self.store.is_broken()));
        }
    }
}
