//! Passes `spec.recovery` to the brokers, at most once for each name. The brokers decide and do all the recovering.
//!
//! A field that stays in a manifest must not force a later outage. So every request ends as started or refused while the
//! cluster is whole, and a request that comes with a new or restored resource is refused.

use api::admin::{RecoveryReport, RecoveryRequest, RecoveryState};
use api::client;
use crds::broker_cluster::{Recovery, RecoveryPhase, RecoveryStatus};
use crds::condition::shortened;
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;

use super::deployed::Deployed;
use super::pass::Pass;
use super::view::View;
use super::{pods, trouble};
use crate::desk::Note;
use crate::directory::is_ready;
use crate::error::Error;

#[cfg(test)]
mod tests;

const USED_NAMES_MAX: usize = 100;
const MESSAGE_BYTES_MAX: usize = 8192;
/// The kubelet's longest back-off. After it, every pod has tried again by itself.
const BACK_OFF_SECONDS: i64 = 300;

/// A phase with its message.
type Outcome = (RecoveryPhase, String);

pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
) -> Result<(), Error> {
    let generation = pass.object.metadata.generation;
    let request = pass.object.spec.recovery.as_ref();
    if let Some(request) = request.filter(|r| is_due(r, pass.status.recovery.as_ref(), generation))
    {
        let is_new = pass.status.replicas.is_none();
        let answer = if is_new && !request.dry_run {
            let why = "the field was set before the operator had seen this cluster";
            (RecoveryPhase::Refused, why.to_owned())
        } else if pass.is_paused() {
            (RecoveryPhase::Waiting, "the cluster is paused".to_owned())
        } else {
            ask(pass, view, deployed, request).await
        };
        let outcome = settle(answer, is_whole(view, deployed));
        let status = record(
            pass.status.recovery.take(),
            request,
            outcome,
            generation,
            Time(pass.now),
        );
        let (phase, message) = (
            status.phase,
            format!("recovery {}: {}", status.name, status.message),
        );
        pass.status.recovery = Some(status);
        match phase {
            RecoveryPhase::Waiting => pass.working("Recovering", message),
            RecoveryPhase::Planned => pass.took(Note::normal("RecoveryPlanned", message)).await,
            RecoveryPhase::Started => pass.took(Note::warning("RecoveryStarted", message)).await,
            RecoveryPhase::Refused => pass.took(Note::warning("RecoveryRefused", message)).await,
        }
    }
    if request.is_none()
        && let Some(status) = &mut pass.status.recovery
    {
        withdraw(status, Time(pass.now));
    }
    let Some(status) = pass.status.recovery.clone().filter(|_| !pass.is_paused()) else {
        return Ok(());
    };
    for pod in &view.pods {
        if is_backing_off(pod, &status, pass.now.as_second())
            && pods::remove(&pass.desk.client, deployed, pod, false).await?
        {
            let message = format!(
                "deleted {}, so that its broker starts without a back-off",
                pod.name_any()
            );
            pass.took(Note::normal("RestartingBroker", message)).await;
        }
    }
    Ok(())
}

/// `spec.recovery` was removed.
fn withdraw(status: &mut RecoveryStatus, now: Time) {
    if status.phase == RecoveryPhase::Waiting {
        (status.phase, status.time) = (RecoveryPhase::Refused, now);
        "the request was removed".clone_into(&mut status.message);
    }
}

/// A dry run is planned once for each edit of the spec, so that its plan holds still.
fn is_due(request: &Recovery, status: Option<&RecoveryStatus>, generation: Option<i64>) -> bool {
    status.is_none_or(|status| {
        !status.used_names.contains(&request.name)
            && (status.phase == RecoveryPhase::Waiting || status.generation != generation)
    })
}

/// Asks every broker for its plan, ready or not. Only then does one of them get the real request.
async fn ask(pass: &Pass<'_>, view: &View, deployed: &Deployed, asked: &Recovery) -> Outcome {
    let mut request = RecoveryRequest {
        name: asked.name.clone(),
        cluster_id: asked.cluster_id.clone(),
        dry_run: true,
        keep: Vec::new(),
    };
    let directory = &pass.desk.directory;
    let admins = directory.each_admin(&deployed.namespace, &deployed.name);
    let answers = join_all(admins.iter().map(|admin| admin.recover(&request))).await;
    let (planner, plan) = match agreed_plan(answers, asked.dry_run) {
        Ok(agreed) => agreed,
        Err(outcome) => return outcome,
    };
    if let Some(outcome) = ready_but_fenced(&plan, |id| view.pod(id).is_some_and(is_ready)) {
        return outcome;
    }
    if asked.dry_run {
        return (RecoveryPhase::Planned, plan.summary());
    }
    (request.dry_run, request.keep) = (false, plan.kept);
    outcome_of(admins[planner].recover(&request).await).unwrap_or_else(unanswered)
}

/// The plan on which the brokers agree, with the index of a broker that made it.
///
/// A broker that is cut off sees no majority, and plans a recovery. So one refusal outweighs all plans.
fn agreed_plan(
    answers: Vec<Result<RecoveryReport, client::Error>>,
    is_dry_run: bool,
) -> Result<(usize, RecoveryReport), Outcome> {
    let (mut plans, mut outcomes) = (Vec::new(), Vec::new());
    for (index, answer) in answers.into_iter().enumerate() {
        match answer {
            Ok(report) if report.state == RecoveryState::Planned => plans.push((index, report)),
            Ok(_) if is_dry_run => {
                let why = "a recovery of this name has already started";
                return Err((RecoveryPhase::Refused, why.to_owned()));
            }
            answer => outcomes.extend(outcome_of(answer)),
        }
    }
    let with_phase = |phase| outcomes.iter().find(|outcome| outcome.0 == phase).cloned();
    if let Some(decided) =
        with_phase(RecoveryPhase::Started).or_else(|| with_phase(RecoveryPhase::Refused))
    {
        return Err(decided);
    }
    let mut plans = plans.into_iter();
    let Some(first) = plans.next() else {
        return Err(with_phase(RecoveryPhase::Waiting).unwrap_or_else(unanswered));
    };
    match plans.find(|(_, other)| other.kept != first.1.kept) {
        Some((_, other)) => Err((
            RecoveryPhase::Waiting,
            format!(
                "the brokers {:?} and {:?} have data and do not reach each other; repair the network, or stop one side",
                first.1.kept, other.kept
            ),
        )),
        None => Ok(first),
    }
}

/// A broker whose pod is ready may serve in a majority that neither the operator nor the planning broker reaches.
fn ready_but_fenced(plan: &RecoveryReport, is_ready: impl Fn(i32) -> bool) -> Option<Outcome> {
    let ready: Vec<_> = plan.fenced.iter().filter(|id| is_ready(**id)).collect();
    (!ready.is_empty()).then(|| {
        let message = format!(
            "the recovery would fence the brokers {ready:?}, whose pods are ready; repair the network, or stop them"
        );
        (RecoveryPhase::Waiting, message)
    })
}

fn unanswered() -> Outcome {
    (RecoveryPhase::Waiting, "no broker answers".to_owned())
}

/// `None` if the broker gave no answer.
fn outcome_of(answer: Result<RecoveryReport, client::Error>) -> Option<Outcome> {
    match answer {
        Ok(report) => Some((RecoveryPhase::Started, report.summary())),
        Err(client::Error::Refused { status, body }) => Some(match status {
            404 => (
                RecoveryPhase::Refused,
                "the brokers are too old for a recovery".to_owned(),
            ),
            // A refused login is no decision about the request.
            401 | 403 | 500.. => (RecoveryPhase::Waiting, body.to_string()),
            _ => (RecoveryPhase::Refused, body.to_string()),
        }),
        Err(_) => None,
    }
}

/// No request may wait in a cluster that needs no recovery.
fn settle(answer: Outcome, is_whole: bool) -> Outcome {
    match answer {
        (RecoveryPhase::Waiting, _) if is_whole => {
            (RecoveryPhase::Refused, "the cluster serves".to_owned())
        }
        answer => answer,
    }
}

/// The metadata has a leader, and no partition or queue is down.
fn is_whole(view: &View, deployed: &Deployed) -> bool {
    let ready = view.pods.iter().filter(|pod| is_ready(pod)).count();
    ready * 2 > usize::try_from(deployed.replicas).unwrap_or_default()
        && view
            .seen
            .as_ref()
            .is_some_and(|seen| seen.controller.is_some())
        && (view.health.as_ref()).is_some_and(|h| h.offline.count + h.queues_unavailable.count == 0)
}

fn record(
    before: Option<RecoveryStatus>,
    request: &Recovery,
    (phase, mut message): Outcome,
    generation: Option<i64>,
    now: Time,
) -> RecoveryStatus {
    let same = before
        .as_ref()
        .filter(|b| b.name == request.name && b.phase == phase);
    let time = same.map_or(now, |before| before.time.clone());
    let mut used_names = before.map(|before| before.used_names).unwrap_or_default();
    if !request.dry_run && phase != RecoveryPhase::Waiting {
        used_names.push(request.name.clone());
        used_names.drain(..used_names.len().saturating_sub(USED_NAMES_MAX));
        if phase == RecoveryPhase::Refused {
            message.push_str("; this name is not tried again, so give a new request another name");
        }
    }
    RecoveryStatus {
        name: request.name.clone(),
        phase,
        message: shortened(&message, MESSAGE_BYTES_MAX),
        time,
        generation,
        used_names,
    }
}

/// Whether `pod` crashed while it waited for the recovery. Its successor is younger than the recovery, and stays.
fn is_backing_off(pod: &Pod, status: &RecoveryStatus, now_seconds: i64) -> bool {
    let started = status.time.0.as_second();
    status.phase == RecoveryPhase::Started
        && now_seconds - started < BACK_OFF_SECONDS
        && pod
            .creation_timestamp()
            .is_some_and(|made| made.0.as_second() < started)
        && trouble::has_crashed(pod)
}
