//! A log with a delivery delay: the end of what consumers may read moves as the clock goes on.
//!
//! Reads ahead of that end a few KiB at a time, and has nothing to do until the first batch that waits is
//! due.

use commitlog::{Error, Reader};
use machine::delivery::{Appended, Delay, Delivery};
use model::{Offset, batch};

use crate::Local;

/// Bytes of the log that are looked at in one go; a larger batch comes whole.
const LOOK_BYTES: usize = 16 << 10;
/// Times that one log is looked at before others have their turn.
const LOOKS_MAX: usize = 64;
/// Milliseconds after which the system's clock is asked again although nothing is due yet: somebody may
/// have set it, or the machine may have slept.
const CLOCK_TRUSTED_MS: i64 = 60_000;
/// Milliseconds after which a log that could not be read is tried again.
const LOOK_AGAIN_MS: i64 = 1000;

/// What of a log is due.
#[derive(Debug, Default)]
pub(crate) struct Delivering {
    pub(crate) due: Delivery,
    /// When to look at the clock.
    wake_ms: Option<i64>,
}

impl Delivering {
    /// The log is about to be cut at `end`, or ends there now.
    pub(crate) fn cut(&mut self, end: Offset) {
        self.due.cut(end);
    }

    /// When [`Local::deliver`] has something to do.
    pub(crate) fn next_look(&self) -> Option<i64> {
        self.wake_ms
    }
}

impl Local {
    /// Consumers may read what has waited for `delay`. To be told when the log was opened, and of every other delay.
    /// Reads the time index when the delay is another one.
    pub fn delay_delivery(&mut self, delay: Delay, wall_ms: i64) {
        if self.delivering.due.delay() == delay {
            return;
        }
        let mut due = match delay.ms {
            0 => self.reader.end_offset(),
            _ => first_waiting(delay, &self.reader, wall_ms),
        };
        if self.machine.is_leading() && self.delays_delivery() {
            // It has shown what became due until it heard of the change.
            due = due.max(self.readable_end());
        }
        self.delivering.due.begin(delay, due);
        self.delivering.wake_ms = None;
    }

    /// Records may have to wait.
    pub fn delays_delivery(&self) -> bool {
        self.delivering.due.is_on()
    }

    /// Consumers may read what lies below. As of the last [`Self::deliver`].
    pub fn readable_end(&self) -> Offset {
        let high_watermark = self.machine.high_watermark();
        self.delivering.due.readable_end(high_watermark)
    }

    /// Looks at the clock for what is due. Where the log is found damaged meanwhile is the answer.
    pub fn deliver(&mut self, now_ms: i64, wall_ms: i64) -> Option<Offset> {
        if !self.delays_delivery() {
            return None;
        }
        let (start, end) = (self.log.start_offset(), self.log.end_offset());
        // More than is looked at now goes on at once.
        self.delivering.wake_ms = Some(now_ms);
        for _ in 0..LOOKS_MAX {
            let Some(from) = self.delivering.due.advance(start, end, wall_ms) else {
                let next = self.delivering.due.next_due();
                let wait = |due_ms: i64| due_ms.saturating_sub(wall_ms).clamp(0, CLOCK_TRUSTED_MS);
                self.delivering.wake_ms = next.map(|due_ms| now_ms.saturating_add(wait(due_ms)));
                return None;
            };
            match ahead(&self.reader, from, end) {
                Ok(batches) => self.delivering.due.found(batches, end),
                Err(error) => {
                    self.delivering.wake_ms = Some(now_ms.saturating_add(LOOK_AGAIN_MS));
                    tracing::error!(
                        partition = %self.partition,
                        error = &error as &dyn std::error::Error,
                        "records wait beyond their delay: the log cannot be read and is tried again"
                    );
                    return match error {
                        Error::Corrupt { offset, .. } => Some(offset),
                        _ => None,
                    };
                }
            }
        }
        None
    }
}

/// The first batches from the one that holds `from` on.
fn ahead(reader: &Reader, from: Offset, end: Offset) -> Result<Vec<Appended>, Error> {
    let mut found = Vec::new();
    for run in reader.read_until(from, end, LOOK_BYTES)? {
        let batches = batch::split(run)?;
        found.extend(batches.iter().map(|batch| Appended::of(&batch.header)));
    }
    Ok(found)
}

/// The first batch that is not due by its age. Where the time index cannot say, all there is is looked at.
fn first_waiting(delay: Delay, reader: &Reader, wall_ms: i64) -> Offset {
    let appended_after = delay.appended_after(wall_ms);
    match reader.batch_for_time(appended_after.saturating_add(1)) {
        Ok(Some(batch)) => batch.header.base_offset,
        Ok(None) => reader.end_offset(),
        Err(error) => {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "what is due cannot be looked up by time"
            );
            reader.start_offset()
        }
    }
}
