//! Gathers the batches that a thread reads one by one into steps of the background budget.

use std::time::Duration;

use broker_runtime::background::{Pacer, STEP_BYTES};

#[derive(Debug)]
pub(super) struct Steps {
    pacer: Pacer,
    bytes: usize,
}

impl Steps {
    pub(super) fn new(pacer: Pacer) -> Self {
        Self { pacer, bytes: 0 }
    }

    /// The pause after a batch of `bytes`. Urgent work is only counted.
    pub(super) fn after(&mut self, bytes: usize, is_urgent: bool) -> Duration {
        self.bytes += bytes;
        if self.bytes < STEP_BYTES / 4 {
            return Duration::ZERO;
        }
        let step = std::mem::take(&mut self.bytes);
        if is_urgent {
            self.pacer.count(step);
            return Duration::ZERO;
        }
        self.pacer.after(step)
    }
}
