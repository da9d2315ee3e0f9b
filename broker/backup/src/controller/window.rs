//! Computes the window after a point.

use std::sync::Arc;

use archive::Summary;
use machine::metadata::archive::Backup;
use model::archive::{Gap, NamedPoint, PointRef, Window};

use crate::settings::Schedule;

const GAPS_MAX: usize = 32;

/// `backups` are those of the metadata at the cut. `oldest` is a restorable point at which the window should begin.
pub(super) fn next<'a>(
    before: Option<&Window>,
    summary: &Summary,
    backups: impl IntoIterator<Item = (&'a Arc<str>, &'a Backup)>,
    oldest: Option<PointRef>,
    schedule: &Schedule,
) -> Window {
    let (mut window, point) = (before.cloned().unwrap_or_default(), summary.point);
    // After a step back of the clock, the rest of a gap lies in the future.
    window.gaps.retain_mut(|gap| {
        let has_ended = gap.to_ms <= point.time_ms;
        gap.to_ms = gap.to_ms.min(point.time_ms);
        has_ended || gap.to_ms - gap.from_ms > schedule.overdue_ms()
    });
    if summary.is_restorable() {
        let last = window.newest.replace(point);
        let late = last.filter(|last| point.time_ms - last.time_ms > schedule.overdue_ms());
        window.gaps.extend(late.map(|last| Gap {
            from_ms: last.time_ms,
            to_ms: point.time_ms,
        }));
        window.oldest.get_or_insert(point);
    }
    if summary.is_whole() {
        window.newest_whole = Some(point);
    }
    let first = window.oldest.map(|oldest| oldest.number);
    let proposed = oldest.filter(|of| first <= Some(of.number) && of.time_ms <= point.time_ms);
    let oldest = proposed.or(window.oldest).map(|oldest| PointRef {
        time_ms: oldest.time_ms.min(point.time_ms),
        ..oldest
    });
    window.oldest = oldest;
    window.newest_whole.take_if(|whole| Some(*whole) < oldest);
    let start_ms = oldest.map_or(i64::MIN, |oldest| oldest.time_ms);
    window.gaps.retain(|gap| gap.to_ms > start_ms);
    window
        .gaps
        .drain(..window.gaps.len().saturating_sub(GAPS_MAX));
    let named = backups.into_iter();
    let named = named.filter_map(|(name, backup)| name_point(&window, summary, name, backup));
    window.named = named.collect();
    window
}

fn name_point(
    window: &Window,
    summary: &Summary,
    name: &str,
    backup: &Backup,
) -> Option<NamedPoint> {
    let mut known = window.named.iter();
    let known = known.find(|named| named.asked == backup.asked && named.name == name);
    let is_due = backup.taken.is_none() && summary.is_whole();
    let point = known.map(|named| named.point);
    let point = point.or_else(|| is_due.then_some(summary.point))?;
    let keep_until_ms = backup.keep_until_ms(point);
    // A gap may be a jump of the clock, so it counts only when it has left the window.
    let gaps = window
        .gaps
        .iter()
        .filter(|gap| gap.from_ms >= point.time_ms);
    let gaps_ms: i64 = gaps.map(|gap| gap.to_ms - gap.from_ms).sum();
    let now_ms = window.newest.unwrap_or(summary.point).time_ms - gaps_ms;
    let is_kept = keep_until_ms.is_none_or(|until| until >= now_ms);
    is_kept.then(|| NamedPoint {
        name: name.to_owned(),
        asked: backup.asked,
        point,
        keep_until_ms,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use uuid::Uuid;

    use super::*;

    fn point(seconds: i64) -> PointRef {
        PointRef {
            number: seconds as u64,
            time_ms: seconds * 1000,
        }
    }

    /// The window after a point with so many incomplete logs and logs that are behind.
    fn after(
        before: &Window,
        seconds: i64,
        logs: (u64, u64),
        backup: Option<Backup>,
        oldest: i64,
    ) -> Window {
        let summary = Summary {
            timeline: Uuid::nil(),
            cluster_id: String::new(),
            point: point(seconds),
            writer: Uuid::nil(),
            level: 10,
            checkpoint: 1,
            first_needed: 1,
            incomplete: logs.0,
            behind: logs.1,
        };
        let backups: BTreeMap<Arc<str>, Backup> =
            backup.map(|of| ("b".into(), of)).into_iter().collect();
        let schedule = Schedule::read(&BTreeMap::new()).unwrap();
        let oldest = (oldest > 0).then(|| point(oldest));
        next(Some(before), &summary, &backups, oldest, &schedule)
    }

    #[test]
    fn points_that_cannot_be_restored_are_a_gap_until_the_window_has_passed_it() {
        let mut window = after(&Window::default(), 10, (0, 0), None, 0);
        window = after(&window, 50, (1, 0), None, 0);
        assert_eq!(window.newest, Some(point(10)));
        window = after(&window, 90, (0, 1), None, 0);
        let gap = Gap {
            from_ms: 10_000,
            to_ms: 90_000,
        };
        assert_eq!(
            (&window.gaps, window.newest_whole),
            (&vec![gap], Some(point(10)))
        );
        window = after(&window, 100, (0, 1), None, 90);
        assert_eq!((window.gaps, window.newest_whole), (vec![], None));
    }

    #[test]
    fn a_name_gets_the_first_whole_point_and_no_other_after_it_has_expired() {
        let mut backup = Backup {
            asked: 1,
            keep_ms: Some(15_000),
            taken: None,
        };
        let points = |window: &Window| window.named.iter().map(|of| of.point).collect::<Vec<_>>();
        let mut window = after(&Window::default(), 10, (0, 1), Some(backup), 0);
        assert_eq!(points(&window), []);
        for seconds in [20, 30] {
            window = after(&window, seconds, (0, 0), Some(backup), 0);
            assert_eq!(points(&window), [point(20)]);
        }
        backup.taken = Some((Uuid::nil(), point(20)));
        for seconds in [40, 50] {
            window = after(&window, seconds, (0, 0), Some(backup), 0);
            assert_eq!(points(&window), []);
        }
    }

    #[test]
    fn a_jump_ahead_expires_no_name_and_leaves_no_time_in_the_future() {
        let backup = Backup {
            asked: 1,
            keep_ms: Some(100_000),
            taken: None,
        };
        let mut window = after(&Window::default(), 10, (0, 0), Some(backup), 0);
        for (seconds, logs) in [(9_000, (1, 0)), (9_010, (0, 0)), (30, (0, 0))] {
            window = after(&window, seconds, logs, Some(backup), 0);
            assert_eq!(window.named[0].point, point(10), "{seconds}");
        }
        assert_eq!((window.gaps, window.oldest), (vec![], Some(point(10))));

        let mut window = after(&Window::default(), 9_000, (0, 0), None, 0);
        for seconds in [30, 40] {
            window = after(&window, seconds, (0, 0), None, 9_000);
            assert_eq!(window.oldest.unwrap().time_ms, 30_000);
        }
    }
}
