//! Joins small reads or writes into steps, because a timer would lengthen each of their short pauses.

use std::time::Duration;

use super::{Pacer, STEP_BYTES};

const STEP_BYTES_MIN: usize = STEP_BYTES / 4;

/// A [`Pacer`] for work in small pieces, such as batches. The last bytes are counted when it is dropped.
#[derive(Debug)]
pub struct Steps {
    pacer: Pacer,
    bytes: usize,
}

impl Steps {
    pub fn new(pacer: Pacer) -> Self {
        Self { pacer, bytes: 0 }
    }

    /// The pause after a piece of `bytes`. Urgent work is only counted.
    #[must_use]
    pub fn after(&mut self, bytes: usize, is_urgent: bool) -> Duration {
        self.bytes += bytes;
        if self.bytes < STEP_BYTES_MIN {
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

impl Drop for Steps {
    fn drop(&mut self) {
        self.pacer.count(self.bytes);
    }
}
