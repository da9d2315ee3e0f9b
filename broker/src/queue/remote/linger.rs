//! How long a link to a shard waits for more before it sends what it has.
//!
//! Whoever is answered sends as much again: a publisher what was confirmed, a consumer the acknowledgements of its new
//! deliveries. So a link expects what it has just carried beside what waited meanwhile, and goes when that is there. Clients
//! that wait for their answers fill each batch with their whole window, be it one message, and lose no time. For others ever more
//! is expected, until the time is up first: they share a batch for every `millrace.queue.linger.ms`.

use std::time::Duration;

use tokio::time::Instant;

/// So many messages, or bytes of them, are worth their syncs and round trips. Clients with a larger window work on one part of it
/// while the shard works on another.
const WORTH_COUNT: usize = 512;
const WORTH_BYTES: usize = 64 << 10;

/// Of the batch behind one that was answered.
#[derive(Clone, Copy)]
pub(super) struct Linger {
    /// Messages and other requests.
    expected: usize,
    until: Instant,
}

impl Linger {
    /// A batch of `carried` messages and other requests is answered `now`; so many have `waited` meanwhile.
    pub(super) fn after(carried: usize, waited: usize, now: Instant, limit: Duration) -> Self {
        Self {
            expected: (carried + waited).min(WORTH_COUNT),
            until: now + limit,
        }
    }

    /// For how long a batch of that size waits for more. `None`: it goes now.
    pub(super) fn left(self, count: usize, bytes: usize, now: Instant) -> Option<Duration> {
        let is_short = count < self.expected && bytes < WORTH_BYTES;
        (is_short && now < self.until).then(|| self.until - now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_millis(2);

    #[test]
    fn a_batch_waits_for_what_was_answered_and_what_had_waited() {
        let now = Instant::now();
        let linger = Linger::after(150, 50, now, LIMIT);
        assert_eq!(linger.left(199, 0, now + LIMIT / 2), Some(LIMIT / 2));
        assert_eq!(linger.left(200, 0, now), None);
        assert_eq!(linger.left(1, 0, now + LIMIT), None, "the time is up");
    }

    #[test]
    fn a_large_batch_goes_whatever_is_expected() {
        let now = Instant::now();
        let linger = Linger::after(10_000, 0, now, LIMIT);
        assert_eq!(
            linger.left(WORTH_COUNT - 1, WORTH_BYTES - 1, now),
            Some(LIMIT)
        );
        assert_eq!(linger.left(WORTH_COUNT, 0, now), None);
        assert_eq!(linger.left(1, WORTH_BYTES, now), None);
    }
}
