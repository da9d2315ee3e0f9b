//! How long a link to a shard waits for more before it sends what it has.
//!
//! Whoever is answered sends as much again: a publisher what was confirmed, a consumer the acknowledgements of its new
//! deliveries. So a link expects what it has just carried beside what waited meanwhile, and goes when that is there. Clients
//! that keep a window full fill each command with all of it, be it one message, and wait for no timer. Of others ever more is
//! expected, until the time is up first: they share a command for every `millrace.queue.linger.ms`. Timers end with a
//! whole millisecond, so up to one later than that.
//!
//! A quiet broker does not make its clients pay for that. There a link judges each wait that has held an awaited request, such as
//! a publish. After a wait in vain such requests go at once for a while ([`broker_raft::WaitBackoff`]). Settlements still wait, so they
//! share the sync of the next publish and are not in its way. Behind an awaited request they wait for the next one even if they are as
//! many as expected: otherwise lone publishes and their acknowledgements would take turns, each with a sync of its own.

use std::time::Duration;

use tokio::time::Instant;

/// No more messages are waited for, nor bytes of their memory. Clients with a larger window work on one part of it while the shard
/// works on another.
const COUNT_MAX: usize = 512;
const BYTES_MAX: usize = 64 << 10;

/// A wait of this length is useful however fast the shard answers. A client needs about as long to react.
const SHORT_WAIT: Duration = Duration::from_micros(250);

/// How much the next command waits for, and until when.
#[derive(Clone, Copy)]
pub(super) struct Linger {
    /// Messages and other requests.
    expected: usize,
    until: Instant,
    holds_awaited: bool,
    expects_awaited: bool,
}

impl Linger {
    /// A command of `carried` messages and other requests is answered `now`; so many have `waited` meanwhile.
    pub(super) fn after(carried: usize, waited: usize, now: Instant, limit: Duration) -> Self {
        Self {
            expected: (carried + waited).min(COUNT_MAX),
            until: now + limit,
            holds_awaited: true,
            expects_awaited: false,
        }
    }

    /// Unless `holds_awaited`, the wait ends with the first request that a client awaits.
    pub(super) fn holding_awaited(self, holds_awaited: bool) -> Self {
        Self {
            holds_awaited,
            ..self
        }
    }

    /// If `expects_awaited`, settlements do not fill the command: they wait for a request that a client awaits.
    pub(super) fn expecting_awaited(self, expects_awaited: bool) -> Self {
        Self {
            expects_awaited,
            ..self
        }
    }

    /// For how long a command of that size waits for more. `None`: it goes now.
    pub(super) fn left(
        self,
        count: usize,
        bytes: usize,
        is_awaited: bool,
        now: Instant,
    ) -> Option<Duration> {
        let is_short = self.is_short(count, bytes);
        let waits = if is_awaited {
            is_short && self.holds_awaited
        } else {
            is_short || (self.expects_awaited && count < COUNT_MAX)
        };
        (waits && now < self.until).then(|| self.until - now)
    }

    /// Whether a wait was useful that ended with a command of that size. `held` is how long it delayed an awaited request.
    /// It saves the later requests at most the `round_trip` of a command.
    pub(super) fn was_useful(
        self,
        count: usize,
        bytes: usize,
        held: Duration,
        round_trip: Duration,
    ) -> bool {
        !self.is_short(count, bytes) && held <= round_trip.max(SHORT_WAIT)
    }

    fn is_short(self, count: usize, bytes: usize) -> bool {
        count < self.expected && bytes < BYTES_MAX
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
        assert_eq!(linger.left(199, 0, true, now + LIMIT / 2), Some(LIMIT / 2));
        assert_eq!(linger.left(200, 0, true, now), None);
        assert_eq!(linger.left(1, 0, true, now + LIMIT), None, "the time is up");
    }

    #[test]
    fn a_large_command_goes_whatever_is_expected() {
        let now = Instant::now();
        let linger = Linger::after(10_000, 0, now, LIMIT);
        assert_eq!(
            linger.left(COUNT_MAX - 1, BYTES_MAX - 1, true, now),
            Some(LIMIT)
        );
        assert_eq!(linger.left(COUNT_MAX, 0, true, now), None);
        assert_eq!(linger.left(1, BYTES_MAX, true, now), None);
    }

    #[test]
    fn settlements_wait_also_while_awaited_requests_do_not() {
        let now = Instant::now();
        let linger = Linger::after(4, 0, now, LIMIT).holding_awaited(false);
        assert_eq!(linger.left(1, 0, false, now), Some(LIMIT));
        assert_eq!(linger.left(2, 0, true, now), None);
    }

    #[test]
    fn settlements_do_not_stand_in_for_an_expected_awaited_request() {
        let now = Instant::now();
        let linger = Linger::after(1, 0, now, LIMIT).expecting_awaited(true);
        assert_eq!(linger.left(1, 0, false, now), Some(LIMIT));
        assert_eq!(linger.left(1, 0, true, now), None);
        assert_eq!(linger.left(COUNT_MAX, 0, false, now), None);
        assert_eq!(linger.left(1, 0, false, now + LIMIT), None);
    }

    #[test]
    fn a_wait_is_useful_if_all_comes_within_a_round_trip() {
        let linger = Linger::after(4, 0, Instant::now(), LIMIT);
        assert!(linger.was_useful(4, 0, LIMIT, LIMIT));
        assert!(linger.was_useful(1, BYTES_MAX, LIMIT, LIMIT));
        assert!(linger.was_useful(4, 0, SHORT_WAIT, Duration::ZERO));
        assert!(
            !linger.was_useful(3, 0, SHORT_WAIT, LIMIT),
            "one is missing"
        );
        assert!(!linger.was_useful(4, 0, LIMIT, LIMIT / 2), "too late");
    }
}
