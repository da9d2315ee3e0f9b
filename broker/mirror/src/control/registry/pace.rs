//! Decides when the next request may go to the source's registry. It does no IO.

use std::time::Duration;

use jiff::fmt::rfc2822::DateTimeParser;
use tokio::time::Instant;

/// The gap between two requests after the first 429. Each further 429 doubles it.
const GAP_MIN: Duration = Duration::from_millis(25);
const GAP_MAX: Duration = Duration::from_secs(2);
/// The gap shrinks by a quarter after this time without a 429.
const SHRINK_INTERVAL: Duration = Duration::from_secs(60);
/// The pause after a request's first failure. Each further failure doubles it.
const BACKOFF_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// The default limits nothing.
#[derive(Debug, Default)]
pub(in crate::control) struct Pace {
    gap: Duration,
    gap_changed_at: Option<Instant>,
    /// No request goes out before this time.
    next_at: Option<Instant>,
}

/// An answer after which the request is worth repeating.
pub(super) struct Setback {
    pub(super) status: u16,
    pub(super) retry_after: Option<Duration>,
    pub(super) sent_at: Instant,
    /// The earlier failures of this request.
    pub(super) repeats: u32,
}

pub(super) fn is_transient(status: u16) -> bool {
    matches!(status, 408 | 429 | 500 | 502..=504)
}

/// The header has seconds or a date (RFC 9110, section 10.2.3).
pub(super) fn parse_retry_after(header: &str, wall_ms: i64) -> Option<Duration> {
    if let Ok(seconds) = header.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = DateTimeParser::new().parse_timestamp(header).ok()?;
    let left_ms = date.as_millisecond().saturating_sub(wall_ms);
    u64::try_from(left_ms).ok().map(Duration::from_millis)
}

impl Pace {
    /// Counts a request that goes out now. The error is the time to wait before the next call.
    pub(super) fn admit(&mut self, now: Instant) -> Result<(), Duration> {
        if let Some(next_at) = self.next_at.filter(|at| *at > now) {
            return Err(next_at - now);
        }
        if (self.gap_changed_at).is_some_and(|at| now >= at + SHRINK_INTERVAL) {
            let gap = self.gap * 3 / 4;
            self.gap = if gap < GAP_MIN { Duration::ZERO } else { gap };
            self.gap_changed_at = Some(now);
        }
        self.next_at = Some(now + self.gap);
        Ok(())
    }

    /// Pauses all requests. Those that were in flight together widen the gap only once.
    pub(super) fn back_off(&mut self, setback: &Setback, now: Instant) {
        let backoff = BACKOFF_MIN.saturating_mul(2_u32.saturating_pow(setback.repeats));
        let pause = backoff.max(setback.retry_after.unwrap_or_default());
        self.next_at = self.next_at.max(Some(now + pause.min(PAUSE_MAX)));
        if setback.status == 429 && self.gap_changed_at.is_none_or(|at| at <= setback.sent_at) {
            self.gap = (self.gap * 2).clamp(GAP_MIN, GAP_MAX);
            self.gap_changed_at = Some(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn setback(status: u16, retry_after_s: u64, sent_at: Instant) -> Setback {
        Setback {
            status,
            retry_after: Some(Duration::from_secs(retry_after_s)),
            sent_at,
            repeats: 0,
        }
    }

    /// The wait of the second of two requests.
    fn gap(pace: &mut Pace, now: Instant) -> Duration {
        pace.admit(now).unwrap();
        pace.admit(now).err().unwrap_or_default()
    }

    #[test]
    fn a_429_widens_the_gap_once_for_requests_in_flight_and_quiet_minutes_close_it() {
        let (mut pace, start) = (Pace::default(), Instant::now());
        assert_eq!(gap(&mut pace, start), Duration::ZERO);
        for _ in 0..8 {
            pace.back_off(&setback(429, 2, start), start + SECOND);
        }
        assert_eq!(pace.admit(start + SECOND), Err(SECOND * 2));
        let later = start + SECOND * 3;
        assert_eq!(gap(&mut pace, later), GAP_MIN);
        pace.back_off(&setback(429, 1, later), later);
        assert_eq!(gap(&mut pace, later + SECOND), GAP_MIN * 2);
        let gaps = [1, 2, 3].map(|minutes| gap(&mut pace, later + SHRINK_INTERVAL * minutes));
        assert_eq!(gaps.map(|gap| gap.as_millis()), [37, 28, 0]);
    }

    #[test]
    fn a_server_error_only_pauses_and_the_pause_is_bounded() {
        let now = Instant::now();
        for (retry_after_s, repeats, expected) in [
            (0, 0, BACKOFF_MIN),
            (0, 3, BACKOFF_MIN * 8),
            (u64::MAX, 0, PAUSE_MAX),
        ] {
            let (mut pace, mut setback) = (Pace::default(), setback(503, retry_after_s, now));
            setback.repeats = repeats;
            pace.back_off(&setback, now);
            assert_eq!(pace.admit(now), Err(expected));
            assert_eq!(gap(&mut pace, now + expected), Duration::ZERO);
        }
    }

    #[test]
    fn retry_after_has_seconds_or_a_date() {
        let date = "Thu, 01 Jan 1970 00:00:09 GMT";
        assert_eq!(parse_retry_after("3", 0), Some(SECOND * 3));
        assert_eq!(parse_retry_after(date, 2_000), Some(SECOND * 7));
        assert_eq!(parse_retry_after(date, 10_000), None);
        assert_eq!(parse_retry_after("soon", 0), None);
    }
}
