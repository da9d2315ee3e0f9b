//! Passes `spec.recovery` to the brokers, at most once for each name. The brokers decide and do all the recovering.
//!
//! A field that stays in a manifest must not force a later outage. So every request ends as started or refused while the
//! cluster is whole, and a request that comes with a new or restored resource is refused.

use api::admin::{RecoveryReport, RecoveryRequest, RecoveryState};
use api::client;
use crds::broker_cluster::{Recovery, RecoveryPhase, RecoveryStatus};
use crds::condition::shortened;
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
            ask(pass, deployed, request).await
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

/// A dry run is planned once for each edit of the spec, so that its plan holds still.
fn is_due(request: &Recovery, status: Option<&RecoveryStatus>, generation: Option<i64>) -> bool {
    status.is_none_or(|status| {
        !status.used_names.contains(&request.name)
            && (status.phase == RecoveryPhase::Waiting || status.generation != generation)
    })
}

/// Asks one broker after the other, ready or not, until one decides.
async fn ask(pass: &Pass<'_>, deployed: &Deployed, request: &Recovery) -> Outcome {
    let request = RecoveryRequest {
        name: request.name.clone(),
        cluster_id: request.cluster_id.clone(),
        dry_run: request.dry_run,
    };
    let mut waiting = (RecoveryPhase::Waiting, "no broker answers".to_owned());
    for admin in pass
        .desk
        .directory
        .each_admin(&deployed.namespace, &deployed.name)
    {
        match outcome_of(admin.recover(&request).await) {
            Some(outcome @ (RecoveryPhase::Waiting, _)) => waiting = outcome,
            Some(outcome) => return outcome,
            None => {}
        }
    }
    waiting
}

/// `None` if the broker gave no answer.
fn outcome_of(answer: Result<RecoveryReport, client::Error>) -> Option<Outcome> {
    match answer {
        Ok(report) if report.state == RecoveryState::Planned => {
            Some((RecoveryPhase::Planned, report.summary()))
        }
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
