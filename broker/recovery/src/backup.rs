//! Compares the brokers that a recovery keeps with the newest point of the backup, which may have more.

use std::time::Duration;

use api::admin::{Named, RecoveryReport};
use archive::{Overview, Store};
use machine::metadata::archive::Timeline;
use machine::metadata::image::Image;
use tokio::time::timeout;

/// A store that is away must not prevent a recovery.
const STORE_TIMEOUT: Duration = Duration::from_secs(8);

/// The text of [`RecoveryReport::backup`]. `None` if the cluster has no point.
pub(crate) async fn compare(
    store: &Store,
    image: &Image,
    report: &RecoveryReport,
) -> Option<String> {
    let own = image.archive.timeline.as_deref();
    let own = own.filter(|of| of.store == store.identity());
    let cause = match timeout(STORE_TIMEOUT, Box::pin(store.overviews(None))).await {
        Ok(Ok(all)) => return finding(own, &all, report),
        Ok(Err(error)) => error.to_string(),
        Err(_) => format!("the object store {} does not answer", store.identity()),
    };
    Some(format!(
        "unknown, and it may have more than the kept brokers ({cause})"
    ))
}

/// `own` is the timeline in the surviving metadata. The timeline with the newest point is the last of `all`.
fn finding(own: Option<&Timeline>, all: &[Overview], report: &RecoveryReport) -> Option<String> {
    let is_own = |of: &Overview| own.is_some_and(|own| own.id == of.summary.timeline);
    let ended_ms = all
        .iter()
        .find(|of| is_own(of))
        .map(|of| of.summary.point.time_ms);
    let ended_ms = ended_ms.max(own.map(|own| own.began_ms));
    // The lost brokers may have begun another timeline.
    let is_successor =
        |overview: &Overview| overview.succeeds(&report.cluster_id, ended_ms.unwrap_or(i64::MIN));
    let newest = all
        .iter()
        .rfind(|of| of.window.newest.is_some() && (is_own(of) || is_successor(of)))?;
    let (id, point) = (newest.summary.timeline, newest.window.newest?);
    let (at, known) = (time(point.time_ms), own.and_then(|own| own.recorded));
    // A point is in the store before the metadata record it.
    let is_ahead = !is_own(newest) || point.number > known.map_or(0, |known| known.number) + 1;
    let choice = format!("--timeline {id} --time {at}");
    if is_ahead {
        let known = known.map_or_else(
            || "no point".to_owned(),
            |known| format!("none after {}", time(known.time_ms)),
        );
        let mut names = Named::default();
        let later = newest
            .window
            .named
            .iter()
            .filter(|of| !own.is_some_and(|own| own.window.named.contains(of)));
        for named in later {
            names.add(|| &named.name);
        }
        let names = (names.count > 0).then(|| format!(" and of the named backups {names}"));
        return Some(format!(
            "newer than the kept brokers: its last point is of {at}, and they know {known}; a restore into a new cluster loses less, see `millrace restore cluster URL {choice} --dry-run`; after a recovery, keep that timeline, which has the only copy of the later writes{}",
            names.unwrap_or_default()
        ));
    }
    let losses = report.partitions_at_risk.count
        + report.partitions_lost.count
        + report.queues_at_risk.count
        + report.queues_lost.count;
    Some(match losses {
        0 => format!("not newer than the kept brokers: its last point is of {at}"),
        _ => format!(
            "its last point is of {at}, and may have what the partitions and queues above lose; after the recovery, bring that back with `millrace restore topic` or `queue` and `{choice}`"
        ),
    })
}

fn time(time_ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| format!("{time_ms} ms"), |time| time.to_string())
}

#[cfg(test)]
mod tests {
    use archive::Summary;
    use model::archive::{PointRef, Window};
    use uuid::Uuid;

    use super::*;

    /// Point `n` has the time `n`.
    fn point(number: u32) -> PointRef {
        PointRef {
            number: number.into(),
            time_ms: number.into(),
        }
    }

    fn overview((id, oldest, newest): (u128, u32, u32)) -> Overview {
        Overview {
            summary: Summary {
                timeline: Uuid::from_u128(id),
                cluster_id: String::new(),
                point: point(newest),
                writer: Uuid::nil(),
                level: 10,
                checkpoint: 1,
                first_needed: 1,
                incomplete: 0,
                behind: 0,
            },
            window: Window {
                oldest: Some(point(oldest)),
                newest: Some(point(newest)),
                ..Window::default()
            },
            damage: Vec::new(),
        }
    }

    #[test]
    fn only_later_points_of_the_same_cluster_make_the_backup_newer() {
        let own = Timeline {
            id: Uuid::from_u128(1),
            store: String::new(),
            began_ms: 0,
            recoveries: 0,
            writers: Vec::new(),
            recorded: Some(point(5)),
            window: Window::default(),
            has_collided: false,
        };
        let told = |all: &[(u128, u32, u32)], report: &RecoveryReport| {
            let all: Vec<_> = all.iter().copied().map(overview).collect();
            finding(Some(&own), &all, report).unwrap_or_default()
        };
        let mut report = RecoveryReport::default();
        for (all, expected) in [
            (&[(1, 1, 6)][..], "not newer"),
            (&[(1, 1, 7)], "newer"),
            (&[(1, 1, 5), (2, 6, 7)], "newer"),
            (&[(1, 1, 5), (2, 4, 9)], "not newer"),
        ] {
            assert!(told(all, &report).starts_with(expected), "{all:?}");
        }
        assert_eq!(told(&[], &report), "");
        report.partitions_lost.count = 1;
        assert!(told(&[(1, 1, 5)], &report).contains("millrace restore topic"));
    }
}
