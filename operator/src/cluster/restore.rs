//! A cluster that is restored from a backup: its status, and which of its pods may restart. Sends no request.
//!
//! The other kinds wait until `status.restore` says that the cluster serves the restored data.

use api::admin::{self, ClusterRestore};
use crds::broker_cluster::{
    BrokerClusterStatus, RESTORE_HELD, RESTORED, RestorePhase, RestoreStatus,
};
use crds::condition::{Finding, Summary};
use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{build, store_config};
use crate::declared::Cause;
use crate::roller;
use crate::status::{time, whole_seconds};

#[cfg(test)]
mod tests;

const RESTORING: &str = "Restoring";
const FOLLOWING: &str = "Following";
const BLOCKED: &str = "RestoreBlocked";
const HAS_OWN_DATA: &str = "HasOwnData";
const REFRESH_SECONDS: i64 = 20;
/// The exit code of a command line that the program does not understand.
const USAGE_ERROR: i32 = 2;

/// By the brokers' last answer, which may be from an earlier reconcile.
pub(super) fn is_under_way(status: &BrokerClusterStatus) -> bool {
    let phase = status.restore.as_ref().map(|restore| restore.phase);
    matches!(
        phase,
        Some(RestorePhase::Preparing | RestorePhase::Copying | RestorePhase::Following)
    )
}

/// Whether the cluster serves restored data.
pub(super) fn is_open(status: &BrokerClusterStatus) -> bool {
    let phase = status.restore.as_ref().map(|restore| restore.phase);
    matches!(phase, Some(RestorePhase::Held | RestorePhase::Finished))
}

/// Runs before the steps that wait for a restore.
pub(super) fn observe(pass: &mut Pass<'_>, view: &View) {
    if let Some(seen) = &view.restore {
        let before = pass.status.restore.take();
        pass.status.restore = status(seen).map(|now| steadied(before, now, pass.now));
    } else if view.seen.is_some() && is_under_way(&pass.status) {
        pass.status.restore = None;
    } else if let Some(status) = &mut pass.status.restore
        && status.observed_at.take().is_some()
    {
        status.lag_seconds = None;
    }
}

/// Each write of the status starts another reconcile, so the figures of a standby are kept for a while.
fn steadied(before: Option<RestoreStatus>, seen: RestoreStatus, now: Timestamp) -> RestoreStatus {
    if seen.phase != RestorePhase::Following {
        return seen;
    }
    let is_recent =
        |at: &Time| (0..REFRESH_SECONDS).contains(&(now.as_second() - at.0.as_second()));
    let kept = before.filter(|before| before.observed_at.as_ref().is_some_and(is_recent));
    kept.unwrap_or_else(|| RestoreStatus {
        observed_at: time(now.as_millisecond()),
        ..seen
    })
}

/// Runs after the brokers' state is summed up. A cluster with `spec.restore` is not ready without the restored data.
pub(super) fn report(pass: &mut Pass<'_>, view: &View) {
    let is_asked = pass.object.spec.restore.is_some();
    // `standby` reports a cluster that waits for its failback.
    let fails_back = super::standby::follows(pass.object) && !is_under_way(&pass.status);
    let problem = view.restore.as_ref().and_then(|of| of.problem.as_deref());
    let warning = view.restore.as_ref().and_then(|of| of.warning.as_deref());
    let problem = problem.filter(|_| !fails_back).or(warning);
    let unsupported = unsupported(view).filter(|_| is_asked);
    if let Some(status) = &pass.status.restore {
        pass.findings.extend(findings(status, problem));
        let (reason, message) = describe(status, problem);
        if pending(view).is_some_and(|of| of.needs_edit) {
            pass.state = Some(Cause::new(reason, message).stalled());
        } else if pending(view).is_some() {
            pass.state = Some(Summary::Reconciling { reason, message });
        } else if is_asked && !fails_back && status.phase == RestorePhase::Ignored {
            let message = format!(
                "{message}; remove spec.restore to keep that data, or restore into a BrokerCluster with another name"
            );
            pass.state = Some(Cause::new(HAS_OWN_DATA, message).stalled());
        }
    } else if let Some(cause) = &unsupported {
        pass.findings.push(cause.finding(RESTORED, Some(false)));
    } else if is_asked {
        let cause = Cause::new("NotObserved", "no broker tells of the restore");
        pass.findings.push(cause.finding(RESTORED, None));
        if matches!(pass.state, Some(Summary::Ready { .. })) {
            pass.state = Some(Cause::new(RESTORING, cause.message).reconciling());
        }
    }
    if let Some(cause) = unsupported {
        pass.state = Some(cause.stalled());
    }
}

/// An image without restores refuses an argument of the init container, before a broker can start empty.
fn unsupported(view: &View) -> Option<Cause> {
    let statuses = view.pods.iter().filter_map(|pod| pod.status.as_ref());
    let mut inits = statuses.flat_map(|status| status.init_container_statuses.iter().flatten());
    let has_refused = |container: &ContainerStatus| {
        let mut states = container.state.iter().chain(&container.last_state);
        let end = states.find_map(|state| state.terminated.as_ref());
        container.name == build::AWAIT_RACK && end.is_some_and(|end| end.exit_code == USAGE_ERROR)
    };
    let image = &inits.find(|container| has_refused(container))?.image;
    let message = format!(
        "the image {image} cannot restore a cluster, so its brokers do not start: remove spec.image, or set a newer one"
    );
    Some(Cause::new("RestoreUnsupported", message))
}

/// While the brokers restore, an outdated pod restarts only if that may correct the restore. It then needs no permit,
/// because no broker serves. A standby never ends by itself, so its outdated pods restart at once.
pub(super) fn adjust(pod: &mut roller::Pod, real: &Pod, view: &View, deployed: &Deployed) {
    let Some(restore) = pending(view).filter(|_| !pod.is_idle()) else {
        return;
    };
    let files = view.file_of(real).zip(view.template_file(deployed));
    let has_other_keys = files.is_some_and(|(own, wanted)| {
        store_config::restore_keys(&own) != store_config::restore_keys(&wanted)
    });
    if is_following(view) || (!pod.ready && (has_other_keys || restore.problem.is_some())) {
        pod.started = false;
    } else {
        pod.target.clone_from(&deployed.target);
    }
}

/// The pods of a standby are ready, although no broker describes the cluster.
pub(super) fn is_following(view: &View) -> bool {
    pending(view).is_some_and(|of| of.phase == admin::RestorePhase::Following)
}

/// The restore, if this reconcile has seen that it holds the brokers back.
fn pending(view: &View) -> Option<&ClusterRestore> {
    use admin::RestorePhase::{Copying, Following, Preparing};
    let restore = view.restore.as_ref().filter(|_| view.seen.is_none());
    restore.filter(|of| matches!(of.phase, Preparing | Copying | Following))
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
        admin::RestorePhase::Following => (RestorePhase::Following, 100),
        admin::RestorePhase::Held => (RestorePhase::Held, 100),
        admin::RestorePhase::Finished => (RestorePhase::Finished, 100),
    };
    Some(RestoreStatus {
        id: seen.id.clone(),
        phase,
        percent,
        point: seen.point.as_ref().and_then(|of| time(of.time_ms)),
        lag_seconds: seen.lag_seconds.map(whole_seconds),
        observed_at: None,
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
        RestorePhase::Following => (FOLLOWING, "the cluster is a standby".to_owned()),
        RestorePhase::Finished if status.point.is_none() => (
            RESTORED,
            "the cluster started empty, and recovers from its store if it loses its data"
                .to_owned(),
        ),
        RestorePhase::Held | RestorePhase::Finished => {
            (RESTORED, format!("the cluster was restored{point}"))
        }
        RestorePhase::Ignored => (
            HAS_OWN_DATA,
            "the volumes had data, so nothing was restored".to_owned(),
        ),
    };
    match problem {
        Some(problem) if matches!(reason, HAS_OWN_DATA | RESTORED) => {
            (reason, format!("{message}; {problem}"))
        }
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
    let by_field = (status.id.as_ref()).map(|id| format!("set spec.finishRestore to {id}, or "));
    let held = format!(
        "retention, TTLs and the expiry of offsets wait; {}run `millrace restore finish`",
        by_field.unwrap_or_default()
    );
    findings.extend(is_held.then(|| Finding::warning(RESTORE_HELD, held)));
    findings
}
