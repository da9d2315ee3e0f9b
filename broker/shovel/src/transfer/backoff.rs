//! Waits that double after each failure.

use std::time::Duration;

use tokio::time::Instant;

pub(super) struct Backoff {
    first: Duration,
    longest: Duration,
    next: Duration,
    until: Option<Instant>,
}

impl Backoff {
    pub(super) fn new(first: Duration, longest: Duration) -> Self {
        Self {
            first,
            longest: longest.max(first),
            next: first,
            until: None,
        }
    }

    /// Failures during one wait count as one.
    pub(super) fn fail(&mut self, now: Instant) {
        if self.waits_until(now).is_none() {
            self.until = Some(now + self.next);
            self.next = (self.next * 2).min(self.longest);
        }
    }

    /// The next failure gets the first wait again. A wait that has begun goes on.
    pub(super) fn succeed(&mut self) {
        self.next = self.first;
    }

    pub(super) fn waits_until(&self, now: Instant) -> Option<Instant> {
        self.until.filter(|until| *until > now)
    }
}
