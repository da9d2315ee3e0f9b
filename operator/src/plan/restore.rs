//! Restores of one object: the request for a `Restore`, its permission, and the status that follows from the job.

use api::admin::{self, Owner, RestoreJob, RestoreKind, RestoreState};
use crds::condition::Summary;
use crds::restore::{Phase, Restore, RestoreSpec, RestoreStatus};

use super::Refusal;
use crate::declared::Cause;
use crate::status::time;

#[cfg(test)]
mod tests;

/// The running jobs of one namespace other than the cluster's. The brokers run 16 for all namespaces.
pub(crate) const RUNNING_MAX: usize = 4;

/// The API server admits only a spec with a topic or a queue. The brokers refuse the request for any other.
#[must_use]
pub fn request(spec: &RestoreSpec) -> admin::RestoreSpec {
    let topic = spec.topic.as_ref().map(|of| (&of.name, &of.new_name));
    let queue = spec.queue.as_ref().map(|of| (&of.name, &of.new_name));
    let names = queue.or(topic).map(|(from, to)| (from.clone(), to.clone()));
    let (name, new_name) = names.unwrap_or_default();
    admin::RestoreSpec {
        kind: queue.map_or(RestoreKind::Topic, |_| RestoreKind::Queue),
        vhost: spec.queue.as_ref().map(|queue| queue.vhost.clone()),
        name,
        new_name,
        time_ms: spec.time.as_ref().map(|time| time.0.as_millisecond()),
        backup: spec.backup.clone(),
        timeline: spec.timeline.clone(),
    }
}

/// A restore reads data. Outside the cluster's namespace it may read only an object that `namespace` owned at the point.
/// `owner` is absent also for a resource of another Kubernetes cluster.
pub(crate) fn check_owner(
    restore: &Restore,
    namespace: &str,
    owner: Option<&Owner>,
) -> Result<(), Refusal> {
    if owner.is_some_and(|owner| owner.namespace == namespace) {
        return Ok(());
    }
    let request = request(&restore.spec);
    let (noun, name) = (noun(request.kind), request.name);
    let home = restore.spec.cluster_ref.namespace_or(namespace);
    Err(Refusal {
        field: noun,
        reason: "NotOwner",
        message: format!(
            "the namespace {namespace} did not own the {noun} '{name}' at the point: create the Restore in the \
             namespace that owned it, or in {home}"
        ),
    })
}

/// A stream with `x-topic` has the records of another topic. A plan does not name that topic, so a tenant's prefixes cannot be checked.
pub(crate) fn check_shown_topic(plan: &RestoreJob) -> Result<(), Refusal> {
    if plan.left_out.iter().all(|name| name != "x-topic") {
        return Ok(());
    }
    Err(Refusal {
        field: "queue",
        reason: "NotOwner",
        message: format!(
            "the stream '{}' showed a topic at the point, and a tenant may restore those records only as that topic: \
             name it in spec.topic",
            plan.spec.name
        ),
    })
}

/// Whether `namespace` may start another job. A job counts for the namespace that owned its object.
pub(crate) fn has_room(jobs: &[RestoreJob], namespace: &str) -> bool {
    let running = jobs.iter().filter(|job| job.state == RestoreState::Running);
    let owners = running.filter_map(|job| job.owner.as_ref());
    owners.filter(|of| of.namespace == namespace).count() < RUNNING_MAX
}

/// The latest job that has carried out `request` under another id.
pub(crate) fn predecessor(
    jobs: Vec<RestoreJob>,
    request: &admin::RestoreSpec,
) -> Option<RestoreJob> {
    let done = jobs.into_iter();
    done.filter(|job| job.state == RestoreState::Done && job.spec == *request)
        .max_by_key(|job| job.started_ms)
}

/// Each write of the status starts another reconcile, so the progress is in whole percent.
pub(crate) fn report(job: &RestoreJob) -> (RestoreStatus, Summary) {
    let (phase, percent) = match job.state {
        RestoreState::Planned => (Phase::Planned, None),
        RestoreState::Running | RestoreState::Unknown => (Phase::Running, Some(percent(job))),
        RestoreState::Done => (Phase::Completed, Some(100)),
        RestoreState::Failed => (Phase::Failed, None),
        RestoreState::Cancelled => (Phase::Cancelled, None),
    };
    let count = |n: u64| i64::try_from(n).unwrap_or(i64::MAX);
    let messages = job.messages.filter(|_| phase == Phase::Completed);
    let status = RestoreStatus {
        phase: Some(phase),
        point: time(job.point.time_ms),
        timeline: Some(job.point.timeline.clone()),
        bytes: Some(count(job.bytes_total)),
        percent,
        messages: messages.map(count),
        left_out: job.left_out.clone(),
        start_time: job.started_ms.and_then(time),
        end_time: job.ended_ms.and_then(time),
        ..RestoreStatus::default()
    };
    (status, summary(job, phase))
}

/// The object, the point and the new name, in words.
#[must_use]
pub fn subject(job: &RestoreJob) -> String {
    let admin::RestoreSpec { name, new_name, .. } = &job.spec;
    let point = time(job.point.time_ms).map(|time| time.0.to_string());
    let (noun, point) = (noun(job.spec.kind), point.unwrap_or_default());
    format!("the {noun} '{name}' of {point} as '{new_name}'")
}

fn summary(job: &RestoreJob, phase: Phase) -> Summary {
    let (subject, behind) = (subject(job), &job.point.behind);
    let caveat = match behind.count {
        0 => String::new(),
        _ => format!("; these are as of their last upload: {behind}"),
    };
    let again = "delete this resource, and create it again for another attempt";
    match (phase, job.problem.as_deref()) {
        (Phase::Planned, _) => Summary::Ready {
            reason: "Planned",
            message: format!("with dryRun false, this would restore {subject}{caveat}"),
        },
        (Phase::Completed, _) => Summary::Ready {
            reason: "Completed",
            message: format!("restored {subject}{caveat}"),
        },
        (Phase::Running, None) => {
            Cause::new("Restoring", format!("restoring {subject}")).reconciling()
        }
        (Phase::Running, Some(problem)) => {
            Cause::new("RestoreBlocked", format!("restoring {subject}; {problem}")).reconciling()
        }
        (Phase::Failed, problem) => {
            let problem = problem.unwrap_or("the restore has failed");
            Cause::new("Failed", format!("{problem}; {again}")).stalled()
        }
        (Phase::Cancelled, _) => {
            let message = format!("the restore was cancelled in the brokers; {again}");
            Cause::new("Cancelled", message).stalled()
        }
    }
}

fn percent(job: &RestoreJob) -> i32 {
    let share = (job.bytes_done.saturating_mul(100)).checked_div(job.bytes_total);
    i32::try_from(share.unwrap_or(0).min(100)).unwrap_or(100)
}

fn noun(kind: RestoreKind) -> &'static str {
    match kind {
        RestoreKind::Topic => "topic",
        RestoreKind::Queue => "queue",
    }
}
