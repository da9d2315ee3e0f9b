//! A cluster that is restored from a backup: its status, and which of its pods may restart. Sends no request.
//!
//! The brokers refuse every change until the data is laid out, so the other kinds wait by themselves.

use api::admin::{self, ClusterRestore};
use crds::broker_cluster::{
    BrokerClusterStatus, RESTORE_HELD, RESTORED, RestorePhase, RestoreStatus,
};
use crds::condition::{Finding, Summary};
use k8s_openapi::api::core::v1::Pod;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{backup, store_config};
use crate::roller;

#[cfg(test)]
mod tests;

const RESTORING: &str = "Restoring";
const BLOCKED: &str = "RestoreBlocked";

/// By the brokers' last answer, which may be from an earlier reconcile.
pub(super) fn is_under_way(status: &BrokerClusterStatus) -> bool {
    let phase = status.restore.as_ref().map(|restore| restore.phase);
    matches!(phase, Some(RestorePhase::Preparing | RestorePhase::Copying))
}

/// Runs before the steps that wait for a restore.
pub(super) fn observe(pass: &mut Pass<'_>, view: &View) {
    if let Some(seen) = &view.restore {
        pass.status.restore = status(seen);
    } else if view.seen.is_some() && is_under_way(&pass.status) {
        pass.status.restore = None;
    }
}

/// Runs after the brokers' state is summed up, and replaces that while they restore.
pub(super) fn report(pass: &mut Pass<'_>, view: &View) {
    let problem = view.restore.as_ref().and_then(|of| of.problem.as_deref());
    if let Some(status) = &pass.status.restore {
        pass.findings.extend(findings(status, problem));
        if pending(view).is_some() {
            let (reason, message) = describe(status, problem);
            pass.state = Some(Summary::Reconciling { reason, message });
        }
    } else if pass.object.spec.restore.is_some() {
        pass.findings.push(Finding {
            kind: RESTORED,
            holds: None,
            reason: "NotObserved".to_owned(),
            message: "no broker tells of a restore; an image below feature level 10 makes none"
                .to_owned(),
        });
    }
}

/// While the brokers restore, an outdated pod restarts only if that may correct the restore. It then needs no permit,
/// because no broker serves.
pub(super) fn adjust(pod: &mut roller::Pod, real: &Pod, view: &View, deployed: &Deployed) {
    let Some(restore) = pending(view).filter(|_| !pod.is_idle()) else {
        return;
    };
    let files = view.file_of(real).zip(view.template_file(deployed));
    let has_other_keys = files.is_some_and(|(own, wanted)| {
        store_config::restore_keys(&own) != store_config::restore_keys(&wanted)
    });
    if !pod.ready && (has_other_keys || restore.problem.is_some()) {
        pod.started = false;
    } else {
        pod.target.clone_from(&deployed.target);
    }
}

/// The restore, if this reconcile has seen that it holds the brokers back.
fn pending(view: &View) -> Option<&ClusterRestore> {
    use admin::RestorePhase::{Copying, Preparing};
    let restore = view.restore.as_ref().filter(|_| view.seen.is_none());
    restore.filter(|of| matches!(of.phase, Preparing | Copying))
}

/// Each write of the status starts another reconcile, so the progress is in whole percent.
fn status(seen: &ClusterRestore) -> Option<RestoreStatus> {
    let share = (seen.bytes_done.saturating_mul(100)).checked_div(seen.bytes_total);
    let share = i32::try_from(share.unwrap_or(0)).unwrap_or(100);
    let (phase, percent) = match seen.phase {
        admin::RestorePhase::None | admin::RestorePhase::Unknown => return None,
        admin::RestorePhase::Ignored => (RestorePhase::Ignored, 0),
        admin::RestorePhase::Preparing => (RestorePhase::Preparing, 0),
        admin::RestorePhase::Copying => (RestorePhase::Copying, share),
        admin::RestorePhase::Held => (RestorePhase::Held, 100),
        admin::RestorePhase::Finished => (RestorePhase::Finished, 100),
    };
    Some(RestoreStatus {
        phase,
        percent,
        point: seen.point.as_ref().and_then(|of| backup::time(of.time_ms)),
    })
}

fn describe(status: &RestoreStatus, problem: Option<&str>) -> (&'static str, String) {
    let point = status.point.as_ref().map(|time| format!(" to {}", time.0));
    let (point, percent) = (point.unwrap_or_default(), status.percent);
    let (reason, message) = match status.phase {
        RestorePhase::Preparing => (RESTORING, "preparing the restore".to_owned()),
        RestorePhase::Copying => (
            RESTORING,
            format!("restoring the cluster{point}: {percent}%"),
        ),
        RestorePhase::Held | RestorePhase::Finished => {
            (RESTORED, format!("the cluster was restored{point}"))
        }
        RestorePhase::Ignored => (
            "HasOwnData",
            "the volumes had data, so nothing was restored".to_owned(),
        ),
    };
    match problem {
        Some(problem) => (BLOCKED, format!("{message}; {problem}")),
        None => (reason, message),
    }
}

fn findings(status: &RestoreStatus, problem: Option<&str>) -> Vec<Finding> {
    let (reason, message) = describe(status, problem);
    let is_held = status.phase == RestorePhase::Held;
    let mut findings = vec![Finding {
        kind: RESTORED,
        holds: Some(is_held || status.phase == RestorePhase::Finished),
        reason: reason.to_owned(),
        message,
    }];
    let held = "retention, TTLs and the expiry of offsets wait until `millrace restore finish`";
    findings.extend(is_held.then(|| Finding::warning(RESTORE_HELD, held.to_owned())));
    findings
}
