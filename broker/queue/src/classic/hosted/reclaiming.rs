//! When a queue gives disk space back. A failure costs only space, so the queue stays in service.

use machine::queue::NEVER;

use super::Hosted;
use crate::store::{self, reclaim};

/// Between a change of the queue and the check of its log.
const DELAY_MS: i64 = 3_000;
/// A step that has failed may have read a whole segment.
const RETRY_DELAY_MS: i64 = 10_000;
/// Damage stays until the queue is salvaged, or has settled those messages.
const DAMAGE_DELAY_MS: i64 = 600_000;
/// In the place of a time: the check waits for its turn in the driver.
const WAITING: i64 = NEVER - 1;

impl Hosted {
    pub(super) fn plan_reclaim(&mut self, now_ms: i64) {
        if self.reclaim_at_ms == NEVER && self.store.wants_reclaim() {
            self.reclaim_at_ms = now_ms.saturating_add(DELAY_MS);
        }
    }

    pub(super) fn reclaim_timer(&self) -> i64 {
        if self.reclaim_at_ms == WAITING {
            NEVER
        } else {
            self.reclaim_at_ms
        }
    }

    /// Returns whether a check has become due. The driver then calls [`Self::reclaim`] once.
    pub(in crate::classic) fn take_due_reclaim(&mut self, now_ms: i64) -> bool {
        let is_due = self.reclaim_at_ms <= now_ms;
        if is_due {
            self.reclaim_at_ms = WAITING;
        }
        is_due
    }

    /// Returns whether the log needs a pass.
    pub(in crate::classic) fn reclaim(&mut self) -> bool {
        self.reclaim_at_ms = NEVER;
        let mut volume = self.machine.volume();
        volume.messages += self.letters.as_ref().map_or(0, |letters| letters.len());
        if let Err(error) = self.store.reclaim(volume) {
            self.report_unreclaimed(&error);
        }
        self.retry_at_once();
        self.store.has_pass()
    }

    pub(in crate::classic) fn begin_cleaning(&mut self) -> Option<reclaim::Step> {
        let step = self.store.begin_step();
        step.inspect_err(|error| self.report_unreclaimed(error))
            .ok()?
    }

    pub(in crate::classic) fn finish_cleaning(&mut self, outcome: reclaim::Outcome, now_ms: i64) {
        match self.store.finish_step(outcome) {
            Ok(()) => self.retry_at_once(),
            Err(error) if self.store.is_broken() => self.fail(&error, now_ms),
            Err(error) => {
                self.report_unreclaimed(&error);
                let delay_ms = if error.is_damage() {
                    DAMAGE_DELAY_MS
                } else {
                    RETRY_DELAY_MS
                };
                self.reclaim_at_ms = now_ms.saturating_add(delay_ms);
            }
        }
    }

    /// The freed space may end an outage. Blocked publishers resume soon, and must not find the queue waiting.
    fn retry_at_once(&mut self) {
        if let Some(outage) = &mut self.outage {
            outage.retry_at_ms = 0;
        }
    }

    fn report_unreclaimed(&self, error: &store::Error) {
        let (queue, error) = (&self.queue.name, error as &dyn std::error::Error);
        tracing::warn!(%queue, error, "settled messages of a queue remain on the disk; it is tried again");
    }
}
