//! Restores as the admin API shows them. Pure.

use api::admin::{
    ClusterRestore, Named, Owner, RestoreJob, RestoreKind, RestorePhase, RestoreSpec, RestoreState,
    RestoredPoint,
};
use machine::metadata::image::Image;
use machine::metadata::owner::Kind;
use machine::metadata::restore::Source;
use machine::metadata::restore::cluster::{Attempt, Phase};
use machine::metadata::restore::job::{Job, State};
use machine::metadata::restore::original::{EXPIRES, OVERFLOW};
use model::BrokerId;
use uuid::Uuid;

use super::participants::{self, absence, disagreement, loss, select_brokers};
use super::report::{Progress, Report, Reports};
use super::{Settings, jobs, standby};

const NOT_RESTORED: &str = "clients do not see the data of the backup; to restore them, empty the data directories of all brokers and start all of them with the millrace.restore keys, or else remove the keys";

/// RFC 3339.
pub(super) fn time(time_ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| format!("{time_ms} ms"), |time| time.to_string())
}

pub(super) fn point(source: &Source) -> RestoredPoint {
    RestoredPoint {
        timeline: source.timeline.to_string(),
        number: source.point.number,
        time_ms: source.point.time_ms,
        cluster_id: source.cluster_id.clone(),
        behind: Named {
            count: source.behind,
            first: source.first_behind.clone(),
        },
    }
}

pub(super) fn cluster(
    image: &Image,
    settings: Option<&Settings>,
    reports: &Reports,
    now_ms: i64,
) -> ClusterRestore {
    let follows = settings.is_none_or(|settings| settings.follows);
    if let Some(of) = image.restore.standby.as_deref().filter(|_| follows) {
        return standby::view::standby(of, settings, reports, now_ms);
    }
    let mut shown = restore(image, settings, reports);
    standby::view::note_take_over(&mut shown, image);
    shown.warning = reports.values().find_map(|of| of.former_primary.clone());
    if let Some(archive::At::Time(asked_ms)) = settings.map(|settings| &settings.selector.at)
        && let Some(point) = &shown.point
        && let Some(warning) = crate::distance_warning(*asked_ms, point.time_ms)
    {
        shown.message += &format!("; {warning}");
    }
    let fails_back = settings.is_some_and(|of| standby::failback::is_asked(image, of));
    if fails_back && shown.phase != RestorePhase::Preparing {
        shown.problem = reports.values().find_map(|report| report.failback.clone());
        shown.message += "; it becomes a standby of the cluster that takes over from it";
    }
    shown
}

fn restore(image: &Image, settings: Option<&Settings>, reports: &Reports) -> ClusterRestore {
    let is_current = |attempt: &&Attempt| {
        let has_keys = settings.is_none_or(|settings| settings.keys() == attempt.keys);
        !image.is_restoring() || (has_keys && image.staged_attempt().is_some())
    };
    if let Some(attempt) = image.restore.cluster.as_deref().filter(is_current) {
        return attempted(attempt, settings, reports);
    }
    // The keys of a failback reach the brokers one by one, and are not ignored.
    let mut plain = reports.values().filter(|report| report.follows.is_none());
    let ignored = || plain.find_map(|report| report.ignored.clone());
    let store = settings.map(Settings::store).or_else(ignored);
    let (phase, message) = match &store {
        None if image.is_restoring() => (RestorePhase::Preparing, "preparing a restore".to_owned()),
        None => (
            RestorePhase::None,
            "the cluster was not restored".to_owned(),
        ),
        Some(store) if settings.is_some_and(|of| awaits_loss(image, of)) => (
            RestorePhase::Finished,
            format!("the cluster started empty, and recovers from {store} if it loses its data"),
        ),
        Some(store) if image.is_blank() => (
            RestorePhase::Preparing,
            format!("preparing the restore from {store}"),
        ),
        Some(store) => (
            RestorePhase::Ignored,
            format!("the cluster has its own data, so nothing is restored from {store}"),
        ),
    };
    let problem = match phase {
        RestorePhase::Preparing => {
            let waiting = settings.and_then(|settings| awaited(image, settings, reports));
            waiting.or_else(|| preparing_problem(reports))
        }
        RestorePhase::Ignored => Some(NOT_RESTORED.to_owned()),
        RestorePhase::Finished => None,
        _ => (reports.iter().find(|(_, report)| report.keys.is_some())).map(|(id, _)| keyless(*id)),
    };
    let needs_edit = |of: &Report| of.needs_edit && of.problem.is_some() && of.problem == problem;
    ClusterRestore {
        id: None,
        warning: None,
        phase,
        message,
        needs_edit: reports.values().any(needs_edit),
        problem,
        store,
        point: None,
        bytes_done: 0,
        bytes_total: 0,
        lag_seconds: None,
    }
}

/// The keys name the cluster's own store, and have nothing to do yet. A cluster with data ignores any other keys.
pub(super) fn awaits_loss(image: &Image, settings: &Settings) -> bool {
    settings.recovers_itself() && (image.restore.has_started_empty || !image.is_blank())
}

pub(super) fn keyless(keyed: BrokerId) -> String {
    format!(
        "broker {keyed} is set to restore the cluster, and this broker is not; give all brokers the same millrace.restore keys, and restart them"
    )
}

/// A registered broker that does not answer is named, if the restore waits only for such brokers.
fn awaited(image: &Image, settings: &Settings, reports: &Reports) -> Option<String> {
    let silent = participants::silent(image.brokers.keys().copied(), reports);
    select_brokers(settings, reports, &[]).err()?;
    let other = select_brokers(settings, reports, &silent).err();
    other.or_else(|| Some(loss(*silent.first()?, Some(settings))))
}

fn preparing_problem(reports: &Reports) -> Option<String> {
    reports.values().find_map(|report| report.problem.clone())
}

fn attempted(attempt: &Attempt, settings: Option<&Settings>, reports: &Reports) -> ClusterRestore {
    let (time, total) = (time(attempt.source.point.time_ms), attempt.bytes);
    let mut shown = ClusterRestore {
        id: Some(attempt.id.to_string()),
        warning: None,
        needs_edit: false,
        phase: RestorePhase::Finished,
        message: format!("the cluster was restored to {time}"),
        problem: None,
        store: Some(attempt.store.clone()),
        point: Some(point(&attempt.source)),
        bytes_done: total,
        bytes_total: total,
        lag_seconds: None,
    };
    match attempt.phase {
        Phase::Finished => {}
        Phase::Held => {
            shown.phase = RestorePhase::Held;
            shown.message += " and is held: nothing expires until `millrace restore finish`";
        }
        Phase::Copying => {
            let done = total.min(progress(reports, attempt.id).map(|of| of.bytes).sum());
            let problem = |id: &BrokerId| match reports.get(id) {
                Some(of) if of.keys.as_ref() != Some(&attempt.keys) => {
                    Some(disagreement(*id, of.keys.as_deref(), &attempt.keys))
                }
                Some(_) => problem_of(reports, *id, attempt.id),
                None => Some(loss(*id, settings)),
            };
            let silent = participants::silent(attempt.brokers.iter().copied(), reports);
            let problem = silent.iter().chain(&attempt.brokers).find_map(problem);
            shown.phase = RestorePhase::Copying;
            shown.problem = problem.or_else(|| preparing_problem(reports));
            shown.bytes_done = done;
            shown.message = format!(
                "restoring the cluster to {time}: {} of {} MiB",
                done >> 20,
                total.div_ceil(1 << 20)
            );
        }
    }
    if attempt.source.behind > 0 {
        let behind = point(&attempt.source).behind;
        shown.message += &format!("; these are as of their last upload: {behind}");
    }
    shown
}

fn progress(reports: &Reports, work: Uuid) -> impl Iterator<Item = &Progress> {
    reports.values().filter_map(move |of| of.work.get(&work))
}

fn problem_of(reports: &Reports, id: BrokerId, work: Uuid) -> Option<String> {
    let Some(report) = reports.get(&id) else {
        return Some(absence(id));
    };
    let problem = report.work.get(&work)?.problem.as_ref()?;
    Some(format!("broker {id}: {problem}"))
}

/// A job needs a store on each broker that has work, and on the controller.
fn storeless(job: &Job, reports: &Reports, controller: Option<BrokerId>) -> Option<String> {
    let mut needed: Vec<BrokerId> = match &job.state {
        State::LayingOut(topic) => jobs::brokers(topic).into_iter().collect(),
        State::Publishing { filling, .. } => filling.iter().map(|of| of.by).collect(),
        _ => return None,
    };
    needed.extend(controller);
    let lacks_store = |id: &BrokerId| reports.get(id).is_some_and(|of| of.lacks_store);
    let id = needed.into_iter().find(lacks_store)?;
    Some(format!(
        "broker {id} has no object store; give it the millrace.object.store keys of the other brokers, and restart it"
    ))
}

pub(super) fn job(
    id: &str,
    job: &Job,
    reports: &Reports,
    controller: Option<BrokerId>,
) -> RestoreJob {
    let mut shown = planned(id, job);
    (shown.started_ms, shown.ended_ms) = (Some(job.started_ms), job.ended_ms);
    shown.state = RestoreState::Running;
    match &job.state {
        State::LayingOut(topic) => {
            let (work, factor) = (topic.id.0, topic.replicas.first().map_or(1, Vec::len));
            let bytes: u64 = progress(reports, work).map(|of| of.bytes).sum();
            let slabs: u64 = progress(reports, work).map(|of| of.slab_bytes).sum();
            let mut brokers = jobs::brokers(topic).into_iter();
            shown.bytes_done = job.bytes.min(slabs + bytes / factor.max(1) as u64);
            shown.problem = brokers.find_map(|id| problem_of(reports, id, work));
        }
        State::Publishing { filling: None, .. } => shown.messages = Some(0),
        State::Publishing {
            filling: Some(filling),
            ..
        } => {
            let work = jobs::work_of(*filling);
            let done = progress(reports, work).next().cloned().unwrap_or_default();
            shown.bytes_done = job.bytes.min(done.bytes);
            shown.messages = Some(done.messages);
            shown.problem = problem_of(reports, filling.by, work);
        }
        State::Done { messages } => {
            shown.state = RestoreState::Done;
            (shown.bytes_done, shown.messages) = (job.bytes, *messages);
        }
        State::Failed(reason) => {
            shown.state = RestoreState::Failed;
            shown.problem = Some(reason.clone());
        }
        State::Cancelled => shown.state = RestoreState::Cancelled,
    }
    shown.problem = storeless(job, reports, controller).or(shown.problem);
    shown
}

fn left_out(job: &Job) -> Vec<String> {
    let guarded = [
        (
            OVERFLOW,
            "publishes are refused until the queue is within its length limit",
        ),
        (EXPIRES, "until the queue has a consumer or is empty"),
    ];
    let guarded = guarded.iter().filter_map(|(name, effect)| {
        let is_guarded = job.guard.as_ref()?.overrides.contains_key(*name);
        is_guarded.then(|| format!("{name} ({effect})"))
    });
    job.left_out.iter().cloned().chain(guarded).collect()
}

pub(super) fn planned(id: &str, job: &Job) -> RestoreJob {
    let (order, is_queue) = (&job.order, job.order.object.kind == Kind::Queue);
    RestoreJob {
        id: id.to_owned(),
        spec: RestoreSpec {
            kind: match is_queue {
                true => RestoreKind::Queue,
                false => RestoreKind::Topic,
            },
            vhost: is_queue.then(|| order.object.vhost.clone()),
            name: order.object.name.clone(),
            new_name: order.new_name.clone(),
            time_ms: order.time_ms,
            backup: order.backup.clone(),
            timeline: order.timeline.map(|id| id.to_string()),
        },
        state: RestoreState::Planned,
        problem: None,
        point: point(&job.source),
        owner: job.owner.clone().map(|owner| Owner {
            installation: owner.installation,
            namespace: owner.namespace,
            name: owner.name,
            uid: owner.uid,
            created: owner.created,
        }),
        left_out: left_out(job),
        groups: (job.original.as_ref().map(|of| of.groups)).filter(|count| *count > 0),
        bytes_done: 0,
        bytes_total: job.bytes,
        messages: None,
        started_ms: None,
        ended_ms: None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::report::Report;
    use super::*;

    #[test]
    fn a_broker_that_lacks_the_keys_of_a_failback_reports_no_ignored_restore() {
        let report = Report {
            ignored: Some("s3://west".to_owned()),
            follows: Some("keys".to_owned()),
            ..Report::default()
        };
        let reports = Reports::from([(BrokerId(1), report)]);
        let shown = cluster(&Image::default(), None, &reports, 0);
        assert_eq!((shown.phase, shown.problem), (RestorePhase::None, None));
    }

    #[test]
    fn a_job_names_a_worker_or_a_controller_without_a_store() {
        let report = |lacks_store| Report {
            lacks_store,
            ..Report::default()
        };
        let reports = Reports::from([(BrokerId(0), report(false)), (BrokerId(1), report(true))]);
        let problem = |worker, controller| {
            let running = jobs::tests::job_on(BrokerId(worker));
            job("r", &running, &reports, Some(BrokerId(controller))).problem
        };
        assert_eq!(problem(0, 0), None);
        for problem in [problem(1, 0), problem(0, 1)] {
            assert!(problem.unwrap().starts_with("broker 1 has no object store"));
        }
    }
}
