//! How close a group is to losing its first unread record on a partition.
//!
//! Retention deletes whole segments, so the record goes at the calculated time or later.
#![allow(
    clippy::cast_precision_loss,
    reason = "times and counts are far below 2^52"
)]

use api::admin::GroupRisk;

use super::Position;
use super::progress::is_overtaken;

/// The time over which the rate of appends is averaged.
const RATE_WINDOW_S: f64 = 60.0;

/// What the coordinator remembers between two measurements.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Trend {
    last: Option<Sample>,
    records_per_s: Option<f64>,
    /// The last measurement with a new commit, without lag, or during a pause.
    moved_ms: i64,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    at_ms: i64,
    committed: i64,
    end: i64,
    was_behind: bool,
}

impl Trend {
    pub(super) fn observe(
        &mut self,
        committed: i64,
        position: Position,
        is_paused: bool,
        now_ms: i64,
    ) -> GroupRisk {
        let (end, lag) = (
            position.end.0,
            position.end.0.saturating_sub(committed.max(0)).max(0),
        );
        let last = self.last.replace(Sample {
            at_ms: now_ms,
            committed,
            end,
            was_behind: lag > 0,
        });
        if is_paused
            || lag == 0
            || last.is_none_or(|last| last.committed != committed || !last.was_behind)
        {
            self.moved_ms = now_ms;
        }
        if let Some(last) = last.filter(|last| last.at_ms < now_ms) {
            let seconds = seconds(now_ms - last.at_ms);
            let (rate, weight) = (
                (end - last.end).max(0) as f64 / seconds,
                (seconds / RATE_WINDOW_S).min(1.0),
            );
            self.records_per_s = Some(
                self.records_per_s
                    .map_or(rate, |before| before + weight * (rate - before)),
            );
        }
        let stalled = GroupRisk {
            stalled_seconds: seconds(now_ms - self.moved_ms),
            ..GroupRisk::default()
        };
        if is_overtaken(committed, position) {
            return stalled.worst(risk(1.0, Some(0.0)));
        }
        let by_time =
            position
                .retention
                .ms
                .map(|kept_ms| match position.written_ms.filter(|_| lag > 0) {
                    Some(written_ms) => {
                        let (age, kept) = (
                            seconds(now_ms.saturating_sub(written_ms)),
                            seconds(kept_ms.max(1)),
                        );
                        risk(age / kept, Some(kept - age))
                    }
                    None => risk(0.0, None),
                });
        let by_size = position.retention.records.map(|kept| {
            let rate = self.records_per_s.filter(|rate| lag > 0 && *rate > 0.001);
            risk(
                lag as f64 / kept.max(1) as f64,
                rate.map(|rate| (kept - lag) as f64 / rate),
            )
        });
        by_time
            .into_iter()
            .chain(by_size)
            .fold(stalled, GroupRisk::worst)
    }
}

fn risk(used: f64, seconds_to_loss: Option<f64>) -> GroupRisk {
    let seconds_to_loss = if used >= 1.0 {
        Some(0.0)
    } else {
        seconds_to_loss
    };
    GroupRisk {
        retention_used: Some(used.min(1.0)),
        seconds_to_loss,
        stalled_seconds: 0.0,
    }
}

/// A clock that steps back gives 0.
fn seconds(ms: i64) -> f64 {
    ms.max(0) as f64 / 1_000.0
}

#[cfg(test)]
mod tests {
    use model::Offset;

    use super::super::position::Retention;
    use super::*;

    /// The log starts at 5, and the first unread record was written at time 0.
    fn at(end: i64, ms: Option<i64>, records: Option<i64>) -> Position {
        Position {
            start: Some(Offset(5)),
            end: Offset(end),
            held_back: None,
            retention: Retention { ms, records },
            written_ms: Some(0),
        }
    }

    #[test]
    fn the_age_of_the_first_unread_record_uses_up_the_retention_time() {
        let first =
            |committed, ms| Trend::default().observe(committed, at(20, ms, None), false, 30_000);
        assert_eq!(first(10, Some(120_000)), risk(0.25, Some(90.0)));
        assert_eq!(first(10, Some(20_000)), risk(1.0, Some(0.0)));
        assert_eq!(first(20, Some(20_000)), risk(0.0, None));
        assert_eq!(first(10, None), GroupRisk::default());
        assert_eq!(first(4, None), risk(1.0, Some(0.0)));
    }

    #[test]
    fn appends_use_up_the_retention_size_and_the_nearer_limit_counts() {
        let (mut trend, position) = (Trend::default(), |end| {
            at(end, Some(1_000_000), Some(1_000))
        });
        assert_eq!(
            trend.observe(10, position(410), false, 0),
            risk(0.4, Some(1_000.0))
        );
        assert_eq!(
            trend.observe(20, position(520), false, 11_000),
            risk(0.5, Some(50.0))
        );
    }

    #[test]
    fn a_group_stalls_only_while_it_has_lag_no_new_commit_and_no_pause() {
        let mut trend = Trend::default();
        let steps = [
            (10, 10, false),
            (10, 11, false),
            (10, 11, false),
            (10, 12, false),
            (11, 12, false),
            (11, 12, true),
            (11, 12, false),
        ];
        let stalled = (0..)
            .zip(steps)
            .map(|(minute, (committed, end, is_paused))| {
                trend
                    .observe(committed, at(end, None, None), is_paused, minute * 60_000)
                    .stalled_seconds
            });
        assert_eq!(
            stalled.collect::<Vec<_>>(),
            [0.0, 0.0, 60.0, 120.0, 0.0, 0.0, 60.0]
        );
    }
}
