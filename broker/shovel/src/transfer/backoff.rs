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
        self.fail_up_to(self.longest, now);
    }

    /// As [`Self::fail`], with another longest wait.
    pub(super) fn fail_up_to(&mut self, longest: Duration, now: Instant) {
        if self.waits_until(now).is_none() {
            let wait = self.next.min(longest);
            self.until = Some(now + wait);
            self.next = wait * 2;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_failure_brings_its_own_longest_wait() {
        let (second, mut now) = (Duration::from_secs(1), Instant::now());
        let mut backoff = Backoff::new(second, second * 2);
        for (longest, wait) in [(2, 1), (2, 2), (2, 2), (9, 4), (9, 8), (9, 9), (2, 2)] {
            backoff.fail_up_to(second * longest, now);
            assert_eq!(backoff.waits_until(now), Some(now + second * wait));
            now += second * wait;
        }
    }
}
