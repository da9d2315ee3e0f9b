//! A clock for deadlines that are stored: it never goes back, and it never stands still.

use std::time::Instant;

/// While it is ahead of its source the clock loses one millisecond in this many, so that the source catches up.
const CATCH_UP: i64 = 100;

/// Milliseconds since 1970. Follows its source, or continues by the monotonic clock from the latest time it was shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct Steady(Option<(i64, Instant)>);

impl Steady {
    pub const fn new() -> Self {
        Self(None)
    }

    /// The time at `now`, which is at least `source_ms`.
    pub fn advance(&mut self, source_ms: i64, now: Instant) -> i64 {
        let own_ms = self.0.map(|(shown_ms, at)| {
            let elapsed = now.saturating_duration_since(at).as_millis();
            let elapsed = i64::try_from(elapsed).unwrap_or(i64::MAX);
            shown_ms.saturating_add(elapsed - elapsed / CATCH_UP)
        });
        match own_ms {
            Some(own_ms) if own_ms > source_ms => own_ms,
            _ => {
                self.0 = Some((source_ms, now));
                source_ms
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn time_passes_after_the_source_has_stepped_back_until_the_source_catches_up() {
        let (mut steady, began) = (Steady::new(), Instant::now());
        assert_eq!(steady.advance(HOUR_MS, began), HOUR_MS);
        let mut at = |ms: i64| steady.advance(ms, began + Duration::from_millis(ms.unsigned_abs()));
        let often: Vec<i64> = (0..=1_000).map(&mut at).collect();
        assert!(often.is_sorted());
        assert_eq!(often.last(), Some(&(HOUR_MS + 990)));
        assert_eq!(at(101 * HOUR_MS), 101 * HOUR_MS);
    }
}
