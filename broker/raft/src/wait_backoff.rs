//! Suspends the waits for a larger batch while they do not pay. Pure: the caller gives the time.
//!
//! Clients that send when they are answered come back at once, so a wait for them is short and saves a sync. Clients that keep
//! their own pace do not, and the wait only delays what is already there. Only the outcome of a wait tells the two apart.

use std::time::Duration;

use tokio::time::Instant;

const SUSPENSION_MIN: Duration = Duration::from_millis(4);
/// Clients that keep their own pace meet one wait in this time.
const SUSPENSION_MAX: Duration = Duration::from_secs(1);

/// A wait in vain suspends the waits, and doubles the next suspension. A useful wait shortens that by an eighth. So the suspensions
/// stay short while fewer than one wait in six is in vain.
#[derive(Clone, Copy, Debug)]
pub struct WaitBackoff {
    suspended_until: Option<Instant>,
    next_suspension: Duration,
}

impl Default for WaitBackoff {
    fn default() -> Self {
        Self {
            suspended_until: None,
            next_suspension: SUSPENSION_MIN,
        }
    }
}

impl WaitBackoff {
    pub fn allows_wait(self, now: Instant) -> bool {
        self.suspended_until.is_none_or(|until| until <= now)
    }

    /// A wait has ended `now`.
    pub fn record(&mut self, was_useful: bool, now: Instant) {
        if was_useful {
            self.next_suspension = (self.next_suspension * 7 / 8).max(SUSPENSION_MIN);
        } else {
            self.suspended_until = Some(now + self.next_suspension);
            self.next_suspension = (self.next_suspension * 2).min(SUSPENSION_MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The backoff after 20 waits in vain, each behind so many useful ones.
    fn after_rounds(useful: usize, now: Instant) -> WaitBackoff {
        let mut backoff = WaitBackoff::default();
        for _ in 0..20 {
            for _ in 0..useful {
                backoff.record(true, now);
            }
            backoff.record(false, now);
        }
        backoff
    }

    #[test]
    fn useful_waits_go_on() {
        let (mut backoff, now) = (WaitBackoff::default(), Instant::now());
        backoff.record(true, now);
        assert!(backoff.allows_wait(now));
    }

    #[test]
    fn a_rare_wait_in_vain_suspends_the_waits_briefly() {
        let now = Instant::now();
        let backoff = after_rounds(6, now);
        assert!(!backoff.allows_wait(now));
        assert!(backoff.allows_wait(now + SUSPENSION_MIN));
    }

    #[test]
    fn frequent_waits_in_vain_suspend_the_waits_up_to_the_limit() {
        let now = Instant::now();
        let backoff = after_rounds(1, now);
        assert!(!backoff.allows_wait(now + SUSPENSION_MAX / 2));
        assert!(backoff.allows_wait(now + SUSPENSION_MAX));
    }
}
