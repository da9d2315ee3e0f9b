//! `status.backup` and the condition `BackupHealthy`. Sends no request.

use api::admin::{self, BackupState};
use crds::broker_cluster::{BACKUP_HEALTHY, BackupStatus};
use crds::condition::{Finding, Summary};

use super::pass::Pass;
use super::view::View;
use crate::declared::Cause;
use crate::status::time;

/// Each write of the status starts another reconcile, so the times follow the points only this often.
const REFRESH_SECONDS: i64 = 300;

pub(super) fn report(pass: &mut Pass<'_>, view: &View) {
    if pass.object.spec.backup.is_none() {
        pass.status.backup = None;
        return;
    }
    if view.lacks_backup {
        let message =
            "the brokers' image ignores spec.backup: set a newer spec.image, or remove spec.backup";
        let cause = Cause::new("BackupUnsupported", message);
        pass.findings
            .push(cause.finding(BACKUP_HEALTHY, Some(false)));
        // A roll under way may bring the newer image.
        if matches!(pass.state, Some(Summary::Ready { .. })) {
            pass.state = Some(cause.stalled());
        }
        return;
    }
    if let Some(seen) = &view.backup {
        pass.status.backup = Some(window(pass.status.backup.take(), seen));
        if let Some(message) = &seen.unrestored
            && matches!(pass.state, Some(Summary::Ready { .. }))
        {
            pass.state = Some(Cause::new("StartedEmpty", message).stalled());
        }
    }
    pass.findings.push(finding(view.backup.as_ref()));
}

/// Both times are rounded into the window.
fn window(before: Option<BackupStatus>, seen: &admin::BackupStatus) -> BackupStatus {
    let now = BackupStatus {
        timeline: seen.timeline.clone(),
        oldest_point: seen
            .oldest
            .and_then(|of| time(of.time_ms.saturating_add(999))),
        newest_point: seen.newest.and_then(|of| time(of.time_ms)),
    };
    let newest = |of: &BackupStatus| Some(of.newest_point.as_ref()?.0.as_second());
    let is_advancing = matches!(seen.state, BackupState::Current | BackupState::Partial);
    let is_recent = |before: &BackupStatus| {
        let age = newest(&now)
            .zip(newest(before))
            .map(|(now, then)| now - then);
        before.timeline == now.timeline
            && age.is_some_and(|age| (0..REFRESH_SECONDS).contains(&age))
    };
    let kept = before.filter(|before| is_advancing && is_recent(before));
    kept.unwrap_or(now)
}

/// `Ready` names a backup that was not restored.
fn problem(seen: &admin::BackupStatus) -> Option<&String> {
    let problem = seen.problem.as_ref();
    problem.filter(|_| seen.problem != seen.unrestored)
}

fn finding(seen: Option<&admin::BackupStatus>) -> Finding {
    let state = seen.map_or(BackupState::Unknown, |seen| seen.state);
    let (reason, message) = match state {
        BackupState::Current => ("Current", "the newest point is recent and whole"),
        BackupState::Off => (
            "Starting",
            "a broker runs without spec.backup until it restarts",
        ),
        BackupState::Starting => ("Starting", "no point can be restored yet"),
        BackupState::Partial => (
            "Partial",
            "the newest point has some logs as of an earlier time",
        ),
        BackupState::Stale => ("Stale", "the newest point is overdue"),
        BackupState::Failing => ("Failing", "no recent point can be restored"),
        BackupState::Collided => ("Collided", "a copy of this cluster writes to its timeline"),
        BackupState::Unknown => ("NotObserved", "no broker tells the state of the backup"),
    };
    Finding {
        kind: BACKUP_HEALTHY,
        holds: (state != BackupState::Unknown).then_some(state == BackupState::Current),
        reason: reason.to_owned(),
        message: match seen.and_then(problem) {
            Some(problem) => format!("{message}; {problem}"),
            None => message.to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(state: BackupState, timeline: &str, time_ms: i64) -> admin::BackupStatus {
        let point = |time_ms| Some(admin::BackupPoint { number: 1, time_ms });
        admin::BackupStatus {
            state,
            timeline: Some(timeline.to_owned()),
            oldest: point(1_500),
            newest: point(time_ms),
            ..admin::BackupStatus::default()
        }
    }

    #[test]
    fn the_window_is_rewritten_rarely_while_points_are_taken() {
        let before = window(None, &seen(BackupState::Current, "a", 10_500));
        assert_eq!(before.oldest_point, time(2_000));
        for (state, timeline, time_ms, shown_ms) in [
            (BackupState::Current, "a", 309_000, 10_000),
            (BackupState::Current, "a", 310_000, 310_000),
            (BackupState::Current, "a", 5_000, 5_000),
            (BackupState::Current, "b", 20_000, 20_000),
            (BackupState::Failing, "a", 20_000, 20_000),
        ] {
            let after = window(Some(before.clone()), &seen(state, timeline, time_ms));
            assert_eq!(after.newest_point, time(shown_ms), "{state:?} at {time_ms}");
        }
    }

    #[test]
    fn only_a_current_backup_is_healthy_and_a_problem_is_quoted() {
        let mut status = seen(BackupState::Current, "a", 0);
        assert_eq!(finding(Some(&status)).holds, Some(true));
        (status.state, status.problem) = (BackupState::Failing, Some("no bucket".to_owned()));
        let failing = finding(Some(&status));
        assert_eq!(failing.holds, Some(false));
        assert!(failing.message.ends_with("no bucket"));
        assert_eq!(finding(None).holds, None);
    }
}
