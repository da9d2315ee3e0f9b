//! Which records of a log with a delivery delay may be read by now (`millrace.delivery.delay.ms`).
//!
//! A record may be read once the delay has passed since it was appended and everything before it may be
//! read too: readers go by offset and never back. When it was appended its batch says, which the leader
//! stamped (`LogAppendTime`); a batch without such a stamp was written before the topic had a delay and
//! waits for nothing but its turn. So what is due follows from the log, the [`Delay`] and the clock, and every
//! replica finds the same after a restart or a change of leader. Owns no log: asks to be
//! told what lies ahead, a few batches at a time, however many wait.
//!
//! ```text
//! start ──── readable ──── due │ ahead: known, not due │ seen ──── not looked at ──── end
//! ```

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use model::{Offset, batch::Header};

/// Batches known ahead at most; those of the same millisecond count as one.
const AHEAD_MAX: usize = 256;

/// Milliseconds by which the controller's clock may be ahead of a broker's.
const SKEW_MS_MAX: i64 = 1_000;

/// The config of a topic that sets [`Delay::ms`].
pub const DELAY_KEY: &str = "millrace.delivery.delay.ms";

/// How long the records of a topic wait. All of it is metadata, and so the same for a replica that was away, or is new.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Delay {
    /// Milliseconds from append to delivery; 0 holds nothing back.
    pub ms: i64,
    /// What was appended up to then (milliseconds since 1970) was due by an earlier delay, and stays so.
    pub due_up_to_ms: Option<i64>,
}

/// A batch and when it was appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// Offset after its last record.
    pub next: Offset,
    /// Milliseconds since 1970; `i64::MIN` of a batch that its leader did not stamp.
    pub at_ms: i64,
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub struct Delivery {
    delay: Delay,
    /// Everything below is due.
    due: Offset,
    /// What follows it, by offset.
    ahead: VecDeque<Appended>,
    /// Everything below is due or known ahead.
    seen: Offset,
    /// The end of the log when a batch with a stamp from the future came first in line, and that moment. No batch below was
    /// appended later, whatever its stamp says.
    present: Option<Appended>,
}

// === impl Delay ===

impl Delay {
    /// Batches wait that were appended later than this (milliseconds since 1970). All that lies before the first of
    /// them is due.
    pub fn appended_after(self, now_ms: i64) -> i64 {
        let by_age = now_ms.saturating_sub(self.ms);
        // Taken from a clock that was far ahead, it would let everything through until this one has caught up.
        let earlier = self
            .due_up_to_ms
            .filter(|ms| *ms <= now_ms.saturating_add(SKEW_MS_MAX));
        earlier.map_or(by_age, |ms| ms.max(by_age))
    }
}

// === impl Appended ===

impl Appended {
    pub fn of(header: &Header) -> Self {
        Self {
            next: header.next_offset(),
            at_ms: if header.is_log_append_time() {
                header.max_timestamp
            } else {
                i64::MIN
            },
        }
    }
}

// === impl Delivery ===

impl Delivery {
    /// Starts over with this delay, for a log of which everything below `due` is due: see
    /// [`Delay::appended_after`].
    pub fn begin(&mut self, delay: Delay, due: Offset) {
        *self = Self {
            delay,
            due,
            ahead: VecDeque::new(),
            seen: due,
            present: None,
        };
    }

    /// Something may be held back.
    pub fn is_on(&self) -> bool {
        self.delay.ms > 0
    }

    /// What it was begun with.
    pub fn delay(&self) -> Delay {
        self.delay
    }

    /// Looks at the clock, for a log from `start` to `end`. `Some`: what lies at that offset has to be
    /// told with [`Self::found`] before more can be said.
    pub fn advance(&mut self, start: Offset, end: Offset, now_ms: i64) -> Option<Offset> {
        let appended_after = self.delay.appended_after(now_ms);
        while let Some(first) = self.ahead.front()
            && (first.next <= start || self.appended_ms(*first) <= appended_after)
        {
            self.due = first.next;
            self.ahead.pop_front();
        }
        if let Some(first) = self.ahead.front()
            && self.present.is_none_or(|present| present.next < first.next)
            && first.at_ms > now_ms.saturating_add(SKEW_MS_MAX)
        {
            self.present = Some(Appended {
                next: end,
                at_ms: now_ms,
            });
        }
        self.due = self.due.max(start);
        self.seen = self.seen.max(start);
        (self.ahead.is_empty() && self.seen < end).then_some(self.seen)
    }

    /// The first batches at and behind the offset that [`Self::advance`] asked for, at least one, of a log
    /// that ends at `end`. None: nothing is left between the two.
    pub fn found(&mut self, batches: impl IntoIterator<Item = Appended>, end: Offset) {
        let mut any = false;
        for batch in batches {
            if batch.next <= self.seen {
                continue;
            }
            any = true;
            let full = self.ahead.len() == AHEAD_MAX;
            match self.ahead.back_mut() {
                Some(last) if last.at_ms == batch.at_ms => last.next = batch.next,
                _ if full => return,
                _ => self.ahead.push_back(batch),
            }
            self.seen = batch.next;
        }
        if !any {
            (self.due, self.seen) = (end, end);
        }
    }

    /// The log was cut and ends at `end` now; other records may come there.
    pub fn cut(&mut self, end: Offset) {
        while self.ahead.back().is_some_and(|last| last.next > end) {
            self.ahead.pop_back();
        }
        self.present = self.present.filter(|present| present.next <= end);
        self.due = self.due.min(end);
        self.seen = self.ahead.back().map_or(self.due, |last| last.next);
    }

    /// Consumers may read what lies below, of a log that is committed up to `high_watermark`.
    pub fn readable_end(&self, high_watermark: Offset) -> Offset {
        if self.is_on() {
            self.due.min(high_watermark)
        } else {
            high_watermark
        }
    }

    /// When the next record is due, in milliseconds since 1970; `None` when none is known that waits.
    pub fn next_due(&self) -> Option<i64> {
        let first = self.ahead.front()?;
        Some(self.appended_ms(*first).saturating_add(self.delay.ms))
    }

    fn appended_ms(&self, batch: Appended) -> i64 {
        let present = self.present.filter(|present| batch.next <= present.next);
        present.map_or(batch.at_ms, |present| present.at_ms.min(batch.at_ms))
    }
}
