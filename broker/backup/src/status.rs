//! The backup's status, from the metadata and from what the controller has seen.

use api::admin::{
    BackupGap, BackupPoint, BackupState, BackupStatus, NamedBackup, NamedBackupState, TieringStatus,
};
use machine::metadata::archive::{Backup, LEVEL, Timeline};
use machine::metadata::feature;
use machine::metadata::image::Image;
use machine::metadata::tier::Tier;
use model::archive::{PointRef, Window};

use crate::clock;
use crate::controller::Observation;
use crate::settings::{Schedule, millis};

/// A problem counts once a point is this much later than its interval. Before that it may be one retried request.
const LATE_MS: i64 = 5_000;
const COLLIDED: &str = "a copy of this cluster, such as one from volume snapshots, writes to the same timeline; run `millrace backup new-timeline` on this cluster";

/// The cluster's timeline, unless another store or a forced recovery is about to end it.
pub(crate) fn timeline_in<'a>(image: &'a Image, store: Option<&str>) -> Option<&'a Timeline> {
    let timeline = image.archive.timeline.as_deref();
    timeline.filter(|of| Some(of.store.as_str()) == store && of.recoveries == image.recoveries)
}

/// Whether the cluster has tiered partitions, or has had some in its timeline.
pub(crate) fn has_tiered(image: &Image) -> bool {
    !image.archive.tiers.is_empty() || image.archive.claim.is_some()
}

/// Whether the partition reads an object outside the timeline.
pub(crate) fn inherits(tier: Tier, timeline: Option<&Timeline>) -> bool {
    let manifest = tier.manifest;
    manifest.is_some_and(|manifest| timeline.is_none_or(|of| !manifest.is_within(of.id)))
}

pub(crate) fn of(
    image: &Image,
    store: Option<&str>,
    schedule: Option<&Schedule>,
    seen: Observation,
    now_ms: i64,
) -> BackupStatus {
    let timeline = image.archive.timeline.as_deref();
    let timeline = timeline.filter(|of| Some(of.store.as_str()) == store);
    let unused = Window::default();
    let window = timeline.map_or(&unused, |timeline| &timeline.window);
    let tiering = tiering(image, store, &seen);
    let (state, problem) = match schedule {
        None if timeline.is_some_and(|of| of.has_collided) && has_tiered(image) => {
            (BackupState::Off, Some(COLLIDED.to_owned()))
        }
        None => (BackupState::Off, seen.problem.clone()),
        Some(_) if image.level < LEVEL => (BackupState::Failing, Some(level_too_low())),
        Some(schedule) => state(timeline, schedule, &seen, now_ms),
    };
    let newest = window.newest.filter(|_| schedule.is_some());
    let of_clock = newest.and_then(|newest| clock::disagreement(newest.time_ms, now_ms));
    let gap = |gap: &model::archive::Gap| BackupGap {
        from_ms: gap.from_ms,
        to_ms: gap.to_ms,
    };
    let backups = image.archive.backups.iter();
    let backups = backups.map(|(name, backup)| named(image, name, backup, now_ms));
    BackupStatus {
        state,
        problem: problem.or(seen.lasting).or(seen.store_fault).or(of_clock),
        store: store.map(str::to_owned),
        timeline: timeline.map(|timeline| timeline.id.to_string()),
        interval_ms: schedule.map_or(0, |of| millis(of.interval).unsigned_abs()),
        window_ms: schedule.map_or(0, |of| millis(of.window).unsigned_abs()),
        now_ms,
        oldest: window.oldest.map(point),
        newest: window.newest.map(point),
        newest_whole: window.newest_whole.map(point),
        gaps: window.gaps.iter().map(gap).collect(),
        behind: seen.behind,
        behind_count: seen.behind_count,
        incomplete_count: seen.incomplete_count,
        backups: backups.collect(),
        tiering,
        verified_ms: None,
        last_damage: None,
        last_damage_ms: None,
        unrestored: None,
        unmatched_excludes: schedule
            .map_or_else(Vec::new, |schedule| unmatched_excludes(image, schedule)),
    }
}

fn unmatched_excludes(image: &Image, schedule: &Schedule) -> Vec<String> {
    let topics = || image.topics.values().filter(|topic| !topic.internal);
    let patterns = schedule.exclude.iter();
    let unmatched = patterns.filter(|pattern| !topics().any(|topic| pattern.matches(&topic.name)));
    unmatched.map(ToString::to_string).collect()
}

/// Its problem is one that stops the uploads of all brokers.
fn tiering(image: &Image, store: Option<&str>, seen: &Observation) -> TieringStatus {
    let (archive, timeline) = (&image.archive, timeline_in(image, store));
    let mut status = TieringStatus::default();
    for tier in archive.tiers.keys().filter_map(|at| archive.tier(*at)) {
        status.partitions += 1;
        status.bytes += tier.manifest.map_or(0, |of| of.bytes);
        status.inherited_partitions += u64::from(inherits(tier, timeline));
    }
    status.problem = match timeline {
        _ if status.partitions == 0 => None,
        _ if store.is_none() => Some(
            "the cluster has tiered topics but no object store; set spec.objectStore or millrace.object.store.url again".to_owned(),
        ),
        Some(timeline) => timeline.has_collided.then(|| COLLIDED.to_owned()),
        None => seen.problem.clone(),
    };
    status
}

fn state(
    timeline: Option<&Timeline>,
    schedule: &Schedule,
    seen: &Observation,
    now_ms: i64,
) -> (BackupState, Option<String>) {
    if timeline.is_some_and(|timeline| timeline.has_collided) {
        return (BackupState::Collided, Some(COLLIDED.to_owned()));
    }
    let window = timeline.map(|timeline| &timeline.window);
    let newest = window.and_then(|window| window.newest);
    let age_ms = newest.map(|newest| now_ms - newest.time_ms);
    let is_late = age_ms.is_none_or(|age| age.abs() > millis(schedule.interval) + LATE_MS);
    let problem = seen.problem.clone();
    match age_ms {
        _ if is_late && problem.is_some() => (BackupState::Failing, problem),
        None => (BackupState::Starting, None),
        Some(age) if age > schedule.overdue_ms() => (BackupState::Stale, None),
        Some(_) if window.and_then(|of| of.newest_whole) != newest => {
            (BackupState::Partial, problem)
        }
        Some(_) => (BackupState::Current, None),
    }
}

fn level_too_low() -> String {
    let (name, level) = (feature::NAME, LEVEL.0);
    format!(
        "a backup needs level {level} of {name}; when every broker has the new build, raise it with kafka-features upgrade --feature {name}={level}"
    )
}

pub(crate) fn named(image: &Image, name: &str, backup: &Backup, now_ms: i64) -> NamedBackup {
    let timeline = image.archive.timeline.as_deref();
    let keep_until_ms = backup.taken.and_then(|(_, at)| backup.keep_until_ms(at));
    let is_kept = image.archive.keeps(name, backup.asked)
        && keep_until_ms.is_none_or(|until| until >= now_ms);
    let is_present = |id| timeline.is_some_and(|timeline| timeline.id == id);
    // An earlier timeline may have been swept until the present one began.
    let swept_until_ms = timeline.map_or(now_ms, |timeline| timeline.began_ms);
    let was_kept = keep_until_ms.is_none_or(|until| until >= swept_until_ms);
    let state = match backup.taken {
        None => NamedBackupState::Pending,
        Some((id, _)) if is_present(id) && !is_kept => NamedBackupState::Expired,
        Some((id, _)) if !is_present(id) && !was_kept => NamedBackupState::Expired,
        Some(_) if image.archive.damaged.contains_key(name) => NamedBackupState::Damaged,
        Some((id, _)) if is_present(id) => NamedBackupState::Ready,
        Some(_) => NamedBackupState::EarlierTimeline,
    };
    NamedBackup {
        name: name.to_owned(),
        state,
        timeline: backup.taken.map(|(timeline, _)| timeline.to_string()),
        point: backup.taken.map(|(_, at)| point(at)),
        keep_ms: backup.keep_ms,
        keep_until_ms,
    }
}

fn point(point: PointRef) -> BackupPoint {
    BackupPoint {
        number: point.number,
        time_ms: point.time_ms,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_backup_that_expired_before_its_timeline_ended_stays_expired() {
        let point = PointRef {
            number: 1,
            time_ms: 0,
        };
        let state = |keep_ms| {
            let backup = Backup {
                asked: 1,
                keep_ms,
                taken: Some((uuid::Uuid::nil(), point)),
            };
            named(&Image::default(), "first", &backup, 100).state
        };
        assert_eq!(state(Some(99)), NamedBackupState::Expired);
        assert_eq!(state(Some(101)), NamedBackupState::EarlierTimeline);
        assert_eq!(state(None), NamedBackupState::EarlierTimeline);
    }

    #[test]
    fn a_problem_counts_only_when_a_point_is_late() {
        let newest = Some(PointRef {
            number: 1,
            time_ms: 0,
        });
        let schedule = Schedule::read(&BTreeMap::new()).unwrap();
        let cases = [
            (None, None, 0, false, BackupState::Starting),
            (None, None, 0, true, BackupState::Failing),
            (newest, newest, 9_000, true, BackupState::Current),
            (newest, None, 9_000, false, BackupState::Partial),
            (newest, newest, 16_000, true, BackupState::Failing),
            (newest, newest, 16_000, false, BackupState::Current),
            (newest, newest, 61_000, false, BackupState::Stale),
        ];
        for (newest, newest_whole, now_ms, has_problem, expected) in cases {
            let timeline = Timeline {
                id: uuid::Uuid::nil(),
                store: String::new(),
                began_ms: 0,
                recoveries: 0,
                writers: Vec::new(),
                recorded: newest,
                window: Window {
                    newest,
                    newest_whole,
                    ..Window::default()
                },
                has_collided: false,
            };
            let seen = Observation {
                problem: has_problem.then(String::new),
                ..Observation::default()
            };
            assert_eq!(state(Some(&timeline), &schedule, &seen, now_ms).0, expected);
        }
    }
}
