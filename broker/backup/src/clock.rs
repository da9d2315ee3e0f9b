//! The time of points.
//!
//! The metadata's clock never goes back, so it stays ahead for long after a wrong system clock. The deadlines of objects
//! are on that clock. Points, and the ages that are computed from them, have the system's time.

use broker_metadata::Handle;
use broker_runtime::clock::wall_ms;
use machine::metadata::feature::Level;

/// From this level on, the times of points may go back. Older builds search them as if they rose.
pub(crate) const BREAKS_LEVEL: Level = Level(11);
/// The clocks of brokers may differ by so much, and the times of points still rise.
pub(crate) const SKEW_MS_MAX: i64 = 5_000;
/// A user is told of a larger difference between two times.
const NOTABLE_MS: i64 = 60_000;

pub(crate) fn now_ms(metadata: &Handle) -> i64 {
    real_ms(metadata.now_ms())
}

/// The time at which the metadata's clock shows `metadata_ms`, which was read a moment ago.
pub(crate) fn real_ms(metadata_ms: i64) -> i64 {
    let wall_ms = wall_ms();
    match metadata_ms - wall_ms > SKEW_MS_MAX {
        true => wall_ms,
        false => metadata_ms,
    }
}

/// The problem of a newest point that lies in this broker's future.
pub(crate) fn disagreement(point_ms: i64, now_ms: i64) -> Option<String> {
    let lead = notable(point_ms.saturating_sub(now_ms))?;
    Some(format!(
        "the newest point is dated {lead:#} ahead of this broker's clock, so its age is not known; set the clocks of all brokers, which corrects later points from feature level {} on",
        BREAKS_LEVEL.0
    ))
}

/// The warning of a restore whose point lies far before the time that was asked for.
pub fn distance_warning(asked_ms: i64, point_ms: i64) -> Option<String> {
    let distance = notable(asked_ms.saturating_sub(point_ms))?;
    Some(format!(
        "the point is {distance:#} before the time that was asked for, and lacks the writes in between; `millrace backup list --points` shows the other points"
    ))
}

/// In whole seconds.
fn notable(difference_ms: i64) -> Option<jiff::SignedDuration> {
    (difference_ms > NOTABLE_MS).then(|| jiff::SignedDuration::from_secs(difference_ms / 1_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_difference_of_more_than_a_minute_is_told() {
        assert_eq!(disagreement(60_000, 0), None);
        assert_eq!(disagreement(0, 3_600_000), None);
        assert!(
            disagreement(3_600_000, 0)
                .unwrap()
                .contains("dated 1h ahead")
        );
        assert_eq!(distance_warning(60_000, 0), None);
        assert!(
            distance_warning(90_500, 0)
                .unwrap()
                .contains("is 1m 30s before")
        );
    }
}
