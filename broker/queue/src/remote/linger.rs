//! How long a link to a shard waits for more before it sends what it has.
//!
//! Whoever is answered sends as much again: a publisher what was confirmed, a consumer the acknowledgements of its new
//! deliveries. So a link expects what it has just carried beside what waited meanwhile, and goes when that is there. Clients
//! that keep a window full fill each command with all of it, be it one message, and wait for no timer. Of others ever more is
//! expected, until the time is up first: they share a command for every `millrace.queue.linger.ms`. Timers end with a
//! whole millisecond, so up to one later than that.

use std::time::Duration;

use tokio::time::Instant;

/// No more messages are waited for, nor bytes of their memory. Clients with a larger window work on one part of it while the shard
/// works on another.
const COUNT_MAX: usize = 512;
const BYTES_MAX: usize = 64 << 10;

/// How much the next command waits for, and until when.
#[derive(Clone, Copy)]
pub(super) struct Linger {
    /// Messages and other requests.
    expected: usize,
    until: Instant,
}

impl Linger {
    /// A command of `carried` messages and other requests is answered `now`; so many have `waited` meanwhile.
    pub(super) fn after(carried: usize, waited: usize, now: Instant, limit: Duration) -> Self {
        Self {
            expected: (carried + waited).min(COUNT_MAX),
            until: now + limit,
        }
    }

    /// For how long a command of that size waits for more. `None`: it goes now.
    pub(super) fn left(self, count: usize, bytes: usize, now: Instant) -> Option<Duration> {
        let is_short = count < self.expected && bytes < BYTES_MAX;
        (is_short && now < self.until).then(|| self.until - now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_millis(2);

    #[test]
    fn a_command_waits_for_what_was_answered_and_what_had_waited() {
        let now = Instant::now();
        let linger = Linger::after(150, 50, now, LIMIT);
        assert_eq!(linger.left(199, 0, now + LIMIT / 2), Some(LIMIT / 2));
        assert_eq!(linger.left(200, 0, now), None);
        assert_eq!(linger.left(1, 0, now + LIMIT), None, "the time is up");
    }

    #[test]
    fn a_large_command_goes_whatever_is_expected() {
        let now = Instant::now();
        let linger = Linger::after(10_000, 0, now, LIMIT);
        assert_eq!(linger.left(COUNT_MAX - 1, BYTES_MAX - 1, now), Some(LIMIT));
        assert_eq!(linger.left(COUNT_MAX, 0, now), None);
        assert_eq!(linger.left(1, BYTES_MAX, now), None);
    }
}
