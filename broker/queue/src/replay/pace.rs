//! When the next letter of a replay with a rate is due.

use std::time::Duration;

use tokio::time::Instant;

/// A replay makes up for a delay of this length. A timer wakes up to a millisecond late, which is many letters at a high rate.
const LAG_MAX: Duration = Duration::from_millis(100);

pub(super) struct Pace {
    /// Between two letters.
    pub(super) pause: Duration,
    due: Instant,
}

impl Pace {
    /// `None` without a rate.
    pub(super) fn of(rate: Option<f64>, now: Instant) -> Option<Self> {
        let rate = rate.filter(|rate| *rate > 0.0)?;
        let pause = Duration::try_from_secs_f64(1.0 / rate).ok()?;
        Some(Self { pause, due: now })
    }

    /// Counts a letter. Returns until when it must wait, if at all.
    pub(super) fn next(&mut self, now: Instant) -> Option<Instant> {
        let due = self.due.max(now.checked_sub(LAG_MAX).unwrap_or(now));
        self.due = due + self.pause;
        (due > now).then_some(due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The letters of the second after `now`, with a timer that is always a millisecond late.
    fn in_a_second(pace: &mut Pace, mut now: Instant) -> u32 {
        let (end, mut count) = (now + Duration::from_secs(1), 0);
        loop {
            now = pace
                .next(now)
                .map_or(now, |due| due + Duration::from_millis(1));
            if now > end {
                return count;
            }
            count += 1;
        }
    }

    #[test]
    fn a_late_timer_does_not_lower_the_rate_and_a_stall_gives_only_a_short_burst() {
        let start = Instant::now();
        let mut pace = Pace::of(Some(8_000.0), start).unwrap();
        assert!((7_990..=8_001).contains(&in_a_second(&mut pace, start)));
        let later = start + Duration::from_secs(60);
        assert!((8_790..=8_801).contains(&in_a_second(&mut pace, later)));
    }
}
